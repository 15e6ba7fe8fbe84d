//! EndpointSlice writes in the API server's audit log.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Seek as _, SeekFrom};
use std::path::PathBuf;
use std::sync::Mutex;

use serde::Deserialize;

use super::env::say;

const ENDPOINT_SLICE_CONTROLLER: &str =
    "system:serviceaccount:kube-system:endpointslice-controller";

/// Whether this response means that the client left first, after its own timeout or because its
/// process ended. The API server has then rejected nothing.
pub fn is_abandoned(code: u64, message: &str) -> bool {
    [499, 500, 504].contains(&code) && message.ends_with("context canceled")
}

/// A write of an EndpointSlice.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Write {
    verb: String,
    user: User,
    impersonated_user: Option<User>,
    object_ref: ObjectRef,
    response_status: Status,
    #[serde(default)]
    annotations: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Deserialize)]
struct User {
    username: String,
}

#[derive(Debug, Clone, Deserialize)]
struct ObjectRef {
    resource: String,
    #[serde(default)]
    namespace: String,
    #[serde(default)]
    name: String,
}

#[derive(Debug, Clone, Deserialize)]
struct Status {
    code: u16,
    #[serde(default)]
    message: String,
}

impl Write {
    /// The writer's name. For an impersonated service account, this omits the prefix.
    #[must_use]
    pub fn by(&self) -> &str {
        let user = self.impersonated_user.as_ref().unwrap_or(&self.user);
        user.username.rsplit(':').next().unwrap_or_default()
    }

    /// The verb: `create`, `update`, `patch` or `delete`.
    #[must_use]
    pub fn verb(&self) -> &str {
        &self.verb
    }

    /// The slice, `namespace/name`.
    #[must_use]
    pub fn slice(&self) -> String {
        format!("{}/{}", self.object_ref.namespace, self.object_ref.name)
    }

    /// The HTTP status of the response.
    #[must_use]
    pub fn code(&self) -> u16 {
        self.response_status.code
    }

    /// Whether the writer stopped waiting. The leader does so after 4 s, which a write can take on
    /// a busy machine.
    #[must_use]
    pub fn is_abandoned(&self) -> bool {
        is_abandoned(self.code().into(), &self.response_status.message)
    }

    /// Whether the API server rejected the write. Conflicts and `NotFound` are routine for controllers and don't count.
    /// A JSON patch that tests a stale version is a conflict too.
    fn is_refused(&self) -> bool {
        let code = self.response_status.code;
        let is_other_version = self.verb == "patch" && code == 422;
        code >= 400 && code != 404 && code != 409 && !is_other_version && !self.is_abandoned()
    }

    /// The webhook that failed open, if any.
    fn failed_open(&self) -> Option<&str> {
        let mut annotations = self.annotations.iter();
        let found = annotations.find(|(key, _)| key.starts_with("failed-open."));
        found.map(|(_, value)| value.as_str())
    }

    /// Describes the write if it was rejected or bypassed a webhook.
    fn fault(&self) -> Option<String> {
        let without = self.failed_open();
        let without = without.map(|webhook| format!("{self}, without {webhook}"));
        without.or_else(|| self.is_refused().then(|| self.to_string()))
    }

    /// Whether the writer is the `zonewise` service account of another namespace.
    fn is_by_other_leader(&self, namespace: &str) -> bool {
        let user = self.impersonated_user.as_ref().unwrap_or(&self.user);
        let account = user.username.strip_prefix("system:serviceaccount:");
        let account = account.and_then(|account| account.strip_suffix(":zonewise"));
        account.is_some_and(|account| account != namespace)
    }

    fn is_update_by_controller(&self, namespace: &str, name: &str) -> bool {
        self.verb == "update"
            && self.user.username == ENDPOINT_SLICE_CONTROLLER
            && self.object_ref.namespace == namespace
            && self.object_ref.name == name
            && self.response_status.code < 300
    }
}

impl std::fmt::Display for Write {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (verb, slice, by) = (self.verb(), self.slice(), self.by());
        let Status { code, message } = &self.response_status;
        write!(f, "{verb} of {slice} by {by}: {code} {message}")
    }
}

/// Reads the log incrementally.
#[derive(Debug)]
pub struct AuditLog {
    path: PathBuf,
    /// The offset at which the entries of the current test begin.
    start: u64,
    read: Mutex<(u64, Vec<Write>)>,
}

impl AuditLog {
    #[must_use]
    pub fn at(path: PathBuf) -> Self {
        Self {
            path,
            start: 0,
            read: Mutex::default(),
        }
    }

    /// Forgets all entries so far.
    pub fn skip_to_end(&mut self) {
        self.start = self.path.metadata().expect("the audit log is there").len();
        self.read = Mutex::new((self.start, Vec::new()));
    }

    /// How often the EndpointSlice controller updated a slice, whether or not that changed anything.
    #[must_use]
    pub fn updates_by_controller(&self, namespace: &str, slice: &str) -> usize {
        self.with_writes(|writes| {
            writes
                .iter()
                .filter(|write| write.is_update_by_controller(namespace, slice))
                .count()
        })
    }

    /// Writes that were rejected or bypassed the webhook, in one namespace or in all. Ignores other tests' leaders:
    /// they may resubmit a slice after its own test stopped the webhook.
    ///
    /// Prints the abandoned writes, because a webhook that hangs leaves no other trace.
    #[must_use]
    pub fn faults(&self, namespace: Option<&str>) -> Vec<String> {
        self.with_writes(|writes| {
            let ours = writes.iter().filter(|write| {
                namespace.is_none_or(|namespace| {
                    write.object_ref.namespace == namespace && !write.is_by_other_leader(namespace)
                })
            });
            for write in ours.clone().filter(|write| write.is_abandoned()) {
                say(&format!("         abandoned: {write}"));
            }
            ours.filter_map(Write::fault).collect()
        })
    }

    /// Why calls of webhooks failed open. Only the API server's own log says that.
    pub fn failed_calls(&self) -> Vec<String> {
        let path = self.path.with_file_name("kube-apiserver.log");
        let text = std::fs::read_to_string(path).expect("the API server's log is there");
        let lines = text.lines().filter(|line| line.contains("failing open"));
        lines.map(str::to_owned).collect()
    }

    /// All entries that contain `part`.
    pub fn entries_with(&self, part: &str) -> Vec<serde_json::Value> {
        let text = self.text();
        let lines = text.lines().filter(|line| line.contains(part));
        lines
            .filter_map(|line| serde_json::from_str(line).ok())
            .collect()
    }

    /// The whole log.
    pub fn text(&self) -> String {
        self.text_from(self.start)
    }

    fn text_from(&self, offset: u64) -> String {
        let mut file = File::open(&self.path).expect("the audit log is there");
        file.seek(SeekFrom::Start(offset))
            .expect("the audit log only grows");
        std::io::read_to_string(file).expect("the audit log is text")
    }

    /// The writes from index `mark` on.
    #[must_use]
    pub fn writes_from(&self, mark: usize) -> Vec<Write> {
        self.with_writes(|writes| writes[mark..].to_vec())
    }

    /// How many writes there were.
    #[must_use]
    pub fn writes(&self) -> usize {
        self.with_writes(Vec::len)
    }

    fn with_writes<T>(&self, visit: impl FnOnce(&Vec<Write>) -> T) -> T {
        let mut read = self
            .read
            .lock()
            .unwrap_or_else(std::sync::PoisonError::into_inner);
        let (offset, writes) = &mut *read;
        let text = self.text_from(*offset);
        // The last line may be incomplete.
        let complete = text.rfind('\n').map_or(0, |end| end + 1);
        writes.extend(text[..complete].lines().filter_map(slice_write));
        *offset += complete as u64;
        visit(writes)
    }
}

fn slice_write(line: &str) -> Option<Write> {
    if !line.contains(r#""resource":"endpointslices""#) {
        return None;
    }
    let write: Write = serde_json::from_str(line).ok()?;
    let is_write = ["create", "update", "patch", "delete"].contains(&write.verb.as_str());
    (is_write && write.object_ref.resource == "endpointslices").then_some(write)
}
