//! Removes what kubectl prints between objects: the logs of `cluster-info dump`, and warnings.

use super::decode::without_marks;
use super::error::ContentError;

const LOGS_START: &[u8] = b"==== START logs for ";
const LOGS_END: &[u8] = b"==== END logs for ";
const MESSAGES: [&[u8]; 3] = [
    b"Warning: ",
    b"Cluster info dumped to ",
    b"No resources found",
];

/// Returns the YAML or JSON. Removed lines stay as empty lines, so that errors name the right line. Logs may contain
/// any bytes.
pub(super) fn documents(mut bytes: Vec<u8>) -> Result<String, ContentError> {
    // The lines move to the front of the same buffer, because a file can have up to a gibibyte.
    let mut read = 0;
    let mut written = 0;
    // The end marker of the current log, and where the log starts in the result.
    let mut log: Option<(Vec<u8>, usize)> = None;
    while read < bytes.len() {
        let end = match memchr::memchr(b'\n', &bytes[read..]) {
            Some(offset) => read + offset,
            None => bytes.len(),
        };
        let line = without_marks(&bytes[read..end]);

        let is_kept = if let Some((marker, _)) = &log {
            // The marker follows a log without a final newline on the same line.
            if line.trim_ascii_end().ends_with(marker) {
                log = None;
            }
            false
        } else if let Some(container) = line.strip_prefix(LOGS_START) {
            log = Some(([LOGS_END, container.trim_ascii_end()].concat(), written));
            false
        } else {
            !MESSAGES.iter().any(|message| line.starts_with(message))
        };

        // Of a removed line, only the newline is copied.
        let start = if is_kept { end - line.len() } else { end };
        read = bytes.len().min(end + 1);
        bytes.copy_within(start..read, written);
        written += read - start;
    }
    bytes.truncate(written);

    if let Some((_, start)) = log {
        let problem = "this log has no end, so the dump is cut off; create it again";
        return Err(error_after(&bytes[..start], problem));
    }
    String::from_utf8(bytes).map_err(|invalid| {
        let before = &invalid.as_bytes()[..invalid.utf8_error().valid_up_to()];
        error_after(before, "not UTF-8 text; save the whole file as UTF-8")
    })
}

/// An error at the position that follows the text `before`.
fn error_after(before: &[u8], problem: &str) -> ContentError {
    let before = String::from_utf8_lossy(before);
    let line = before.matches('\n').count() as u64 + 1;
    ContentError::at(&before, line, problem.to_owned())
}
