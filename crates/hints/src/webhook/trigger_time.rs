//! Restores the stored `last-change-trigger-time` annotation if a write changes nothing else. The API server then skips
//! the write.
//!
//! The webhook also undoes the change in `metadata.managedFields`. The API server would otherwise store a new version of
//! the slice, and send it to every kube-proxy.

use crate::cluster::parse::loose::{Pairs, WireText};
use crate::cluster::parse::wire::EndpointSlice;
pub use crate::cluster::records::slice::TRIGGER_TIME;
use crate::decide::{Action, Decision};
use crate::patch::{Patch, is_stored};

/// The annotation as a JSON pointer, in which `~1` stands for a slash.
const PATH: &str = "/metadata/annotations/endpoints.kubernetes.io~1last-change-trigger-time";

/// A write that changes only hints, the trigger time and the timestamps in managedFields.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NoOp<'a> {
    /// The JSON of `metadata.managedFields` as stored.
    pub managed_fields: Option<&'a str>,
}

/// Restores the stored trigger time if the patched write would change nothing else. `no_op` compares the whole slices,
/// so it runs only if the cheaper checks pass.
pub fn restore<'a, T: WireText>(
    patch: &mut Patch,
    decision: &Decision,
    sent: &EndpointSlice<T>,
    stored: Option<&EndpointSlice<T>>,
    no_op: impl FnOnce() -> Option<NoOp<'a>>,
) {
    // zonewise must not change a slice that it leaves alone, not even its trigger time.
    if !matches!(decision.action, Action::Leave)
        && let Some(stored) = stored
        && trigger_time(sent) != trigger_time(stored)
        && is_stored(decision, sent, stored)
        && let Some(no_op) = no_op()
    {
        add_operations(patch, sent, stored, no_op);
    }
}

/// If the patch adds or removes the annotation, it must also restore managedFields. The API server computes
/// managedFields before it calls the webhook.
fn add_operations<T: WireText>(
    patch: &mut Patch,
    sent: &EndpointSlice<T>,
    stored: &EndpointSlice<T>,
    no_op: NoOp<'_>,
) {
    let time = trigger_time(stored);
    if (trigger_time(sent).is_none() || time.is_none())
        && let Some(managed_fields) = no_op.managed_fields
    {
        patch.add("add", "/metadata/managedFields", Some(managed_fields));
    }
    match time.map(serde_json::Value::from) {
        None => patch.add("remove", PATH, None),
        Some(time) if annotations(sent).is_some() => {
            patch.add("add", PATH, Some(&time.to_string()));
        }
        // A JSON patch can't add a key to a map that does not exist.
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
    const NO_OP: Option<NoOp<'_>> = Some(NoOp {
        managed_fields: Some(r#"[{"manager":"m"}]"#),
    });

    /// The patch for a decision that removes all hints.
    fn stripped(sent: &Slice, stored: &Slice, no_op: Option<NoOp<'_>>) -> String {
        let bare = Decision::bare(Reason::OptedOut);
        let mut patch = patch(&bare, sent, Some(stored), None);
        restore(&mut patch, &bare, sent, Some(stored), || no_op);
        let patch = patch.finish().unwrap_or_default();
        String::from_utf8(patch).unwrap()
    }

    #[test]
    fn the_trigger_time_is_put_back_when_nothing_else_changes() {
        let sent = slice(TWO, HINTED);
        let stored = slice(ONE, "");
        let patch = stripped(&sent, &stored, NO_OP);
        let operation = format!(r#"{{"op":"add","path":"{PATH}","value":"1"}}"#);
        assert!(patch.contains("/endpoints/0/hints"), "{patch}");
        assert!(patch.contains(&operation), "{patch}");
        assert!(!patch.contains("managedFields"), "{patch}");
        let changes_hints = stripped(&sent, &slice(ONE, HINTED), NO_OP);
        assert!(!changes_hints.contains("trigger-time"), "{changes_hints}");
        let changes = stripped(&sent, &stored, None);
        assert!(!changes.contains("trigger-time"), "{changes}");
    }

    #[test]
    fn an_untouched_slice_keeps_its_trigger_time() {
        let leave = Decision {
            action: Action::Leave,
            ..Decision::bare(Reason::NotOptedIn)
        };
        let sent = slice(TWO, "");
        let stored = slice(ONE, "");
        let mut patch = Patch::default();
        restore(&mut patch, &leave, &sent, Some(&stored), || NO_OP);
        assert_eq!(patch.finish(), None);
    }

    #[test]
    fn adding_or_removing_the_trigger_time_restores_managed_fields() {
        const MANAGED: &str =
            r#"{"op":"add","path":"/metadata/managedFields","value":[{"manager":"m"}]}"#;
        let back = stripped(&slice("null", ""), &slice(ONE, ""), NO_OP);
        let operation = format!(r#"{{"op":"add","path":"/metadata/annotations","value":{ONE}}}"#);
        assert_eq!(back, format!("[{MANAGED},{operation}]"));
        let gone = stripped(&slice(ONE, ""), &slice("{}", ""), NO_OP);
        let operation = format!(r#"{{"op":"remove","path":"{PATH}"}}"#);
        assert_eq!(gone, format!("[{MANAGED},{operation}]"));
    }

    #[test]
    fn the_trigger_time_is_restored_without_managed_fields() {
        let no_op = Some(NoOp {
            managed_fields: None,
        });
        let back = stripped(&slice("{}", ""), &slice(ONE, ""), no_op);
        let operation = format!(r#"{{"op":"add","path":"{PATH}","value":"1"}}"#);
        assert_eq!(back, format!("[{operation}]"));
    }
}
