//! Lets `zonewise check` and the leader verify that the API server calls the webhook. They write a
//! slice with [`LABEL`] as a dry run. The webhook replies with a warning, which the API server
//! forwards. Its wording must stay, because a replica of another version can answer.

use super::review::Request;
use super::warnings::MAX_CHARS;
use crate::VERSION;
use crate::cluster::parse::selector::is_name;
use crate::cluster::parse::wire::Wire as _;

/// Marks a slice as a probe. The value is a nonce, which the warning repeats.
pub const LABEL: &str = "zonewise.dev/check";

/// The reply to a probe. `None` unless the request is a dry run with a valid nonce.
pub fn warning(request: &Request<'_>, replica: &str) -> Option<String> {
    if !request.is_dry_run() {
        return None;
    }
    let nonce = request.slice()?.metadata()?.label(LABEL)?;
    // The warning repeats the nonce, so it must be short and free of quotes and control characters.
    if !is_name(nonce) {
        return None;
    }
    Some(message(replica, nonce))
}

/// The warning for a probe. It has only printable characters and fits the length limit, so that it arrives whole.
fn message(replica: &str, nonce: &str) -> String {
    let render = |replica: &str| format!("zonewise {VERSION} ({replica}) answered check {nonce}");
    let max_len = MAX_CHARS - render("").len();
    let name: Vec<char> = replica.chars().filter(char::is_ascii_graphic).collect();
    if name.len() <= max_len {
        return render(&name.iter().collect::<String>());
    }
    // Keep the end of the name, which distinguishes the pods of a Deployment.
    let end: String = name[name.len() + DOTS.len() - max_len..].iter().collect();
    render(&format!("{DOTS}{end}"))
}

const DOTS: &str = "...";

/// The replica that answered a probe.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Responder {
    /// The zonewise version.
    pub version: String,
    /// The replica's name. A long name is truncated at the front.
    pub replica: String,
}

/// Parses a `Warning` header. `None` unless it is the reply to the probe with this nonce.
pub fn read(warning: &str, nonce: &str) -> Option<Responder> {
    let (before, _) = warning.split_once(&format!(") answered check {nonce}\""))?;
    let (_, rest) = before.split_once("\"zonewise ")?;
    let (version, replica) = rest.split_once(" (")?;
    Some(Responder {
        version: version.to_owned(),
        replica: replica.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::webhook::review;

    fn probe(dry_run: bool, label: &str) -> Option<String> {
        let body = serde_json::json!({"request": {
            "uid": "1",
            "kind": {"group": "discovery.k8s.io", "version": "v1", "kind": "EndpointSlice"},
            "operation": "CREATE",
            "dryRun": dry_run,
            "object": {"metadata": {"labels": {LABEL: label}}},
        }});
        let body = body.to_string();
        warning(&review::parse(body.as_bytes()).unwrap(), "zonewise-1")
    }

    #[test]
    fn only_a_dry_run_with_a_valid_nonce_gets_the_warning() {
        let text = format!("zonewise {VERSION} (zonewise-1) answered check a-1.b_2");
        assert_eq!(probe(true, "a-1.b_2"), Some(text));
        assert_eq!(probe(false, "a-1.b_2"), None);
        for no_nonce in ["", "-a", "a-", "a b", "a\"", "ä", &"a".repeat(64)] {
            assert_eq!(probe(true, no_nonce), None, "{no_nonce}");
        }
    }

    #[test]
    fn a_long_replica_name_is_truncated_and_the_nonce_is_not() {
        let nonce = "n".repeat(63);
        let text = message(&format!("{}-abcde", "zonewise".repeat(30)), &nonce);
        assert_eq!(text.len(), MAX_CHARS);
        assert!(text.contains(" (...") && text.contains("-abcde)"), "{text}");
        assert!(text.ends_with(&nonce));
        assert_eq!(message("a\n\"é", "n"), message("a\"", "n"));
    }

    #[test]
    fn an_answer_is_read_back() {
        let header = format!("299 - \"{}\"", message("zonewise-1", "n1"));
        let responder = Responder {
            version: VERSION.to_owned(),
            replica: "zonewise-1".to_owned(),
        };
        assert_eq!(read(&header, "n1"), Some(responder));
        assert_eq!(read(&header, "n"), None);
        assert_eq!(read("299 - \"something else\"", "n1"), None);
    }
}
