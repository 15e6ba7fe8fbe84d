//! Restores the stored trigger time if a write changes nothing else. The API server then skips the write.

use crate::cluster::loose::{Pairs, WireText};
use crate::cluster::wire::EndpointSlice;
use crate::decide::{Action, Decision};
use crate::patch::{Patch, is_stored};

/// The annotation that the EndpointSlice controller changes with each of its writes.
pub const TRIGGER_TIME: &str = "endpoints.kubernetes.io/last-change-trigger-time";

const PATH: &str = "/metadata/annotations/endpoints.kubernetes.io~1last-change-trigger-time";

/// A write that changes only hints, the trigger time and the timestamps in managedFields.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Idle<'a> {
    /// The JSON of `metadata.managedFields` as stored.
    pub managed_fields: Option<&'a str>,
}

/// Adds to the patch what makes the trigger time that of the `stored` slice, where `stored` has the hints that were decided and the
/// write is idle. That is asked only where it matters.
pub fn restore<'a, T: WireText>(
    patch: &mut Patch,
    decision: &Decision,
    sent: &EndpointSlice<T>,
    stored: Option<&EndpointSlice<T>>,
    idle: impl FnOnce() -> Option<Idle<'a>>,
) {
    if !matches!(decision.action, Action::Leave)
        && let Some(stored) = stored
        && trigger_time(sent) != trigger_time(stored)
        && is_stored(decision, sent, stored)
        && let Some(idle) = idle()
    {
        add_operations(patch, sent, stored, idle);
    }
}

/// If the patch adds or removes the annotation, it must also restore managedFields. The API server computes that list
/// before it calls the webhook.
fn add_operations<T: WireText>(
    patch: &mut Patch,
    sent: &EndpointSlice<T>,
    stored: &EndpointSlice<T>,
    idle: Idle<'_>,
) {
    let time = trigger_time(stored);
    if (trigger_time(sent).is_none() || time.is_none())
        && let Some(managed_fields) = idle.managed_fields
    {
        patch.add("add", "/metadata/managedFields", Some(managed_fields));
    }
    match time.map(serde_json::Value::from) {
        None => patch.add("remove", PATH, None),
        Some(time) if annotations(sent).is_some() => {
            patch.add("add", PATH, Some(&time.to_string()));
        }
        Some(time) => {
            let annotations = serde_json::json!({TRIGGER_TIME: time}).to_string();
            patch.add("add", "/metadata/annotations", Some(&annotations));
        }
    }
}

fn annotations<T: WireText>(slice: &EndpointSlice<T>) -> Option<&Pairs<T>> {
    slice.metadata.get()?.annotations.get()
}

fn trigger_time<T: WireText>(slice: &EndpointSlice<T>) -> Option<&str> {
    annotations(slice)?.get(TRIGGER_TIME)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::patch::patch;
    use crate::planner::reason::Reason;

    type Slice = EndpointSlice<Box<str>>;

    fn slice(annotations: &str, hints: &str) -> Slice {
        let json = format!(
            r#"{{"metadata":{{"annotations":{annotations}}},"endpoints":[{{"addresses":["10.0.0.1"]{hints}}}]}}"#
        );
        serde_json::from_str(&json).unwrap()
    }

    const HINTED: &str = r#","hints":{"forZones":[{"name":"a"}]}"#;
    const ONE: &str = r#"{"endpoints.kubernetes.io/last-change-trigger-time":"1"}"#;
    const TWO: &str = r#"{"endpoints.kubernetes.io/last-change-trigger-time":"2"}"#;
    const IDLE: Option<Idle<'_>> = Some(Idle {
        managed_fields: Some(r#"[{"manager":"m"}]"#),
    });

    /// The patch where every hint is to go, and the write is idle or not.
    fn stripped(sent: &Slice, stored: &Slice, idle: Option<Idle<'_>>) -> String {
        let bare = Decision::bare(Reason::OptedOut);
        let mut patch = patch(&bare, sent, Some(stored), None);
        restore(&mut patch, &bare, sent, Some(stored), || idle);
        let patch = patch.finish().unwrap_or_default();
        String::from_utf8(patch).unwrap()
    }

    #[test]
    fn the_trigger_time_is_put_back_when_nothing_else_changes() {
        let (sent, stored) = (slice(TWO, HINTED), slice(ONE, ""));
        let patch = stripped(&sent, &stored, IDLE);
        let operation = format!(r#"{{"op":"add","path":"{PATH}","value":"1"}}"#);
        assert!(patch.contains("/endpoints/0/hints"), "{patch}");
        assert!(patch.contains(&operation), "{patch}");
        assert!(!patch.contains("managedFields"), "{patch}");
        let changes_hints = stripped(&sent, &slice(ONE, HINTED), IDLE);
        assert!(!changes_hints.contains("trigger-time"), "{changes_hints}");
        let busy = stripped(&sent, &stored, None);
        assert!(!busy.contains("trigger-time"), "{busy}");
    }

    #[test]
    fn a_slice_that_is_left_keeps_its_trigger_time() {
        let leave = Decision {
            action: Action::Leave,
            ..Decision::bare(Reason::NotOptedIn)
        };
        let (sent, stored) = (slice(TWO, ""), slice(ONE, ""));
        let mut patch = Patch::default();
        restore(&mut patch, &leave, &sent, Some(&stored), || IDLE);
        assert_eq!(patch.finish(), None);
    }

    #[test]
    fn a_trigger_time_that_comes_back_or_goes_takes_its_manager_along() {
        const MANAGED: &str =
            r#"{"op":"add","path":"/metadata/managedFields","value":[{"manager":"m"}]}"#;
        let back = stripped(&slice("null", ""), &slice(ONE, ""), IDLE);
        let operation = format!(r#"{{"op":"add","path":"/metadata/annotations","value":{ONE}}}"#);
        assert_eq!(back, format!("[{MANAGED},{operation}]"));
        let gone = stripped(&slice(ONE, ""), &slice("{}", ""), IDLE);
        let operation = format!(r#"{{"op":"remove","path":"{PATH}"}}"#);
        assert_eq!(gone, format!("[{MANAGED},{operation}]"));
    }

    #[test]
    fn a_trigger_time_comes_back_where_nobody_manages_fields() {
        let idle = Some(Idle {
            managed_fields: None,
        });
        let back = stripped(&slice("{}", ""), &slice(ONE, ""), idle);
        let operation = format!(r#"{{"op":"add","path":"{PATH}","value":"1"}}"#);
        assert_eq!(back, format!("[{operation}]"));
    }
}
