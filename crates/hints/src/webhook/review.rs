//! Parses an AdmissionReview, borrowing from the request body, and writes the response.

use std::borrow::Cow;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use strum::IntoStaticStr;

use super::json::{self, ErrorKind, RawError, Reader};
use super::person::{self, User};
use super::sent::SentSlice;
use super::trigger_time::NoOp;
use crate::cluster::parse::loose::{Loose, Text};
use crate::cluster::parse::wire::{EndpointSlice, Metadata};

/// Why a body is not a valid review. The client receives the message.
#[derive(Debug, thiserror::Error)]
pub enum BadReview {
    /// The body is not JSON, or a field has the wrong type.
    #[error("the body is not an AdmissionReview: {0}")]
    Json(#[from] json::Error),
    /// `request` is missing.
    #[error(
        "the AdmissionReview has no request; this endpoint answers reviews that an API server sends"
    )]
    NoRequest,
    /// `request.uid` is missing, and a response must repeat it.
    #[error("the request of the AdmissionReview has no uid")]
    NoUid,
}

/// An AdmissionRequest. Absent strings are empty.
#[derive(Debug, Default)]
pub struct Request<'a> {
    api_version: Cow<'a, str>,
    uid: Cow<'a, str>,
    kind: GroupVersionKind<'a>,
    operation: Cow<'a, str>,
    namespace: Cow<'a, str>,
    sub_resource: Cow<'a, str>,
    dry_run: bool,
    /// The client that sent the write.
    pub user: User<'a>,
    /// The object as it is about to be written, read as a slice.
    pub object: SentSlice<'a>,
    /// The object as it is stored, read as a slice.
    pub old_object: SentSlice<'a>,
    /// The raw JSON of `object`.
    object_json: &'a str,
    /// The raw JSON of `oldObject`.
    old_object_json: &'a str,
}

#[derive(Debug, Default)]
struct GroupVersionKind<'a> {
    group: Cow<'a, str>,
    version: Cow<'a, str>,
    kind: Cow<'a, str>,
}

/// The `operation` of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, IntoStaticStr)]
#[strum(serialize_all = "UPPERCASE")]
pub enum Operation {
    /// `CREATE`.
    Create,
    /// `UPDATE`.
    Update,
    /// Any other operation; zonewise ignores it.
    Other,
}

impl Operation {
    /// The label value in metrics.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The `apiVersion` of the response if the request has none.
const V1: &str = "admission.k8s.io/v1";

/// Parses an AdmissionReview and returns its request.
///
/// # Errors
/// [`BadReview`] if the body is malformed, or has no request or uid.
pub fn parse(body: &[u8]) -> Result<Request<'_>, BadReview> {
    let read = || {
        let mut reader = Reader::of_bytes(body)?;
        let review = read_review(&mut reader)?;
        reader.end()?;
        Ok(review)
    };
    let (api_version, request) = read().map_err(|error: RawError| error.locate(body))?;
    let request = request.ok_or(BadReview::NoRequest)?;
    if request.uid.is_empty() {
        return Err(BadReview::NoUid);
    }
    Ok(Request {
        api_version,
        ..request
    })
}

/// Reads an `AdmissionReview` of admission.k8s.io/v1: its version and its request.
fn read_review<'a>(reader: &mut Reader<'a>) -> json::Result<(Cow<'a, str>, Option<Request<'a>>)> {
    let mut api_version = Cow::default();
    let mut request = None;
    if reader.peek()? != b'{' {
        return Err(type_error(reader, "it", "an object"));
    }
    reader.object(|reader, key| {
        match &*key {
            "apiVersion" => api_version = text(reader, "apiVersion")?,
            "request" => request = read_request(reader)?,
            _ => reader.skip()?,
        }
        Ok(())
    })?;
    Ok((api_version, request))
}

fn read_request<'a>(reader: &mut Reader<'a>) -> json::Result<Option<Request<'a>>> {
    let mut request = Request::default();
    let is_present = object_or_null(reader, "request", |reader, key| {
        match key {
            "uid" => request.uid = text(reader, "request.uid")?,
            "kind" => request.kind = read_kind(reader)?,
            "operation" => request.operation = text(reader, "request.operation")?,
            "namespace" => request.namespace = text(reader, "request.namespace")?,
            "subResource" => request.sub_resource = text(reader, "request.subResource")?,
            "dryRun" => request.dry_run = flag(reader, "request.dryRun")?,
            "userInfo" => request.user = read_user(reader)?,
            // Whichever of the two comes second can reuse the endpoints of the first.
            "object" => {
                let (slice, json) = read_object(reader, &request.old_object)?;
                request.object = slice;
                request.object_json = json;
            }
            "oldObject" => {
                let (slice, json) = read_object(reader, &request.object)?;
                request.old_object = slice;
                request.old_object_json = json;
            }
            _ => reader.skip()?,
        }
        Ok(())
    })?;
    Ok(if is_present { Some(request) } else { None })
}

/// Reads `object` or `oldObject`. Returns it as a slice, and as raw JSON for the other kinds.
fn read_object<'a>(
    reader: &mut Reader<'a>,
    other: &SentSlice<'a>,
) -> json::Result<(SentSlice<'a>, &'a str)> {
    // Peeking skips white space, so that the JSON starts at the value.
    reader.peek()?;
    let start = reader.offset();
    let slice = SentSlice::read(reader, other)?;
    Ok((slice, reader.since(start)))
}

fn read_user<'a>(reader: &mut Reader<'a>) -> json::Result<User<'a>> {
    let mut user = User::default();
    object_or_null(reader, "request.userInfo", |reader, key| {
        match key {
            "username" => user.name = text(reader, "request.userInfo.username")?,
            "groups" => user.in_system_group = person::read_groups(reader)?,
            _ => reader.skip()?,
        }
        Ok(())
    })?;
    Ok(user)
}

fn read_kind<'a>(reader: &mut Reader<'a>) -> json::Result<GroupVersionKind<'a>> {
    let mut kind = GroupVersionKind::default();
    object_or_null(reader, "request.kind", |reader, key| {
        match key {
            "group" => kind.group = text(reader, "request.kind.group")?,
            "version" => kind.version = text(reader, "request.kind.version")?,
            "kind" => kind.kind = text(reader, "request.kind.kind")?,
            _ => reader.skip()?,
        }
        Ok(())
    })?;
    Ok(kind)
}

/// Reads an object (returns true) or `null` (returns false).
fn object_or_null<'a>(
    reader: &mut Reader<'a>,
    name: &'static str,
    mut member: impl FnMut(&mut Reader<'a>, &str) -> json::Result<()>,
) -> json::Result<bool> {
    match reader.peek()? {
        b'{' => reader
            .object(|reader, key| member(reader, &key))
            .map(|()| true),
        b'n' => reader.null().map(|()| false),
        _ => Err(type_error(reader, name, "an object")),
    }
}

fn text<'a>(reader: &mut Reader<'a>, name: &'static str) -> json::Result<Cow<'a, str>> {
    match reader.peek()? {
        b'"' => reader.string()?.ok_or(reader.error(ErrorKind::Memory)),
        b'n' => reader.null().map(|()| Cow::default()),
        _ => Err(type_error(reader, name, "a string")),
    }
}

fn flag(reader: &mut Reader<'_>, name: &'static str) -> json::Result<bool> {
    match reader.peek()? {
        b't' | b'f' => reader.bool(),
        b'n' => reader.null().map(|()| false),
        _ => Err(type_error(reader, name, "true or false")),
    }
}

/// The error for a value of the wrong type. A syntax error in the value takes precedence.
fn type_error(reader: &mut Reader<'_>, name: &'static str, wanted: &'static str) -> RawError {
    let error = reader.error(ErrorKind::Type(name, wanted));
    reader.skip().err().unwrap_or(error)
}

impl<'a> Request<'a> {
    /// The version of the review, which the answer repeats.
    pub fn api_version(&self) -> &str {
        if self.api_version.is_empty() {
            V1
        } else {
            &self.api_version
        }
    }

    /// The uid that the answer repeats.
    pub fn uid(&self) -> &str {
        &self.uid
    }

    /// Whether nothing will be stored.
    pub fn is_dry_run(&self) -> bool {
        self.dry_run
    }

    /// The kind of write.
    pub fn operation(&self) -> Operation {
        match &*self.operation {
            "CREATE" => Operation::Create,
            "UPDATE" => Operation::Update,
            _ => Operation::Other,
        }
    }

    /// The namespace of the request. It is set even if the object omits it.
    pub fn namespace(&self) -> &str {
        &self.namespace
    }

    /// The new slice, if the request creates or updates a discovery.k8s.io/v1 EndpointSlice.
    pub fn slice(&self) -> Option<&EndpointSlice<Text<'a>>> {
        if !self.writes("discovery.k8s.io", "EndpointSlice") {
            return None;
        }
        self.object.slice.get()
    }

    /// The raw JSON of `object` and `oldObject`. `None` unless the request creates or updates this core/v1 `kind`.
    pub fn core_json(&self, kind: &str) -> Option<[&'a str; 2]> {
        if !self.writes("", kind) {
            return None;
        }
        Some([self.object_json, self.old_object_json])
    }

    /// Whether the request creates or updates a v1 object of this kind. Subresources do not count.
    fn writes(&self, group: &str, kind: &str) -> bool {
        let is_main = self.sub_resource.is_empty();
        self.is_about(group, kind) && is_main && self.operation() != Operation::Other
    }

    fn is_about(&self, group: &str, kind: &str) -> bool {
        self.kind.group == group && self.kind.version == "v1" && self.kind.kind == kind
    }

    /// The object's `namespace/name`, or a Namespace's name. The name is empty if it has not been generated yet.
    pub fn object_name(&self) -> String {
        let name = self.metadata().and_then(|metadata| metadata.name.text());
        let name = name.unwrap_or_default();
        // The API server gives a Namespace's own name as the namespace of the request.
        if self.is_about("", "Namespace") {
            return name.to_owned();
        }
        format!("{}/{name}", self.namespace)
    }

    /// Whether the object has a deletionTimestamp.
    pub fn is_being_deleted(&self) -> bool {
        let metadata = self.metadata();
        metadata.is_some_and(|metadata| metadata.deletion_timestamp != Loose::Absent)
    }

    fn metadata(&self) -> Option<&Metadata<Text<'a>>> {
        self.object.slice.get()?.metadata.get()
    }

    /// The slice in `oldObject`.
    pub fn stored(&self) -> Option<&EndpointSlice<Text<'a>>> {
        self.old_object.slice.get()
    }

    /// `Some` if the write changes only hints and bookkeeping, such as timestamps. See [`SentSlice::no_op`].
    pub fn no_op(&self) -> Option<NoOp<'a>> {
        self.object.no_op(&self.old_object)
    }
}

/// Builds a response that allows the request, with an optional JSON patch (RFC 6902) and warnings.
pub fn allow(request: &Request<'_>, patch: Option<&[u8]>, warnings: &[String]) -> Vec<u8> {
    // Base64 needs four bytes for every three. Knowing the length lets the patch be encoded in place.
    let length = patch.map_or(0, |patch| patch.len().div_ceil(3) * 4);
    let mut answer = begin(request, length);
    answer.extend_from_slice(br#","allowed":true"#);
    if let Some(patch) = patch {
        answer.extend_from_slice(br#","patchType":"JSONPatch","patch":""#);
        let start = answer.len();
        answer.resize(start + length, 0);
        BASE64
            .encode_slice(patch, &mut answer[start..])
            .expect("base64 has four bytes for each three");
        answer.push(b'"');
    }
    end(answer, warnings)
}

/// Builds a response that denies the request with status 403.
pub fn deny(request: &Request<'_>, message: &str, warnings: &[String]) -> Vec<u8> {
    let mut answer = begin(request, message.len());
    let refused = br#","allowed":false,"status":{"code":403,"reason":"Forbidden","message":"#;
    answer.extend_from_slice(refused);
    json::write_string(&mut answer, message);
    answer.push(b'}');
    end(answer, warnings)
}

/// Writes the response up to its uid, and reserves `length` bytes for the patch or message.
fn begin(request: &Request<'_>, length: usize) -> Vec<u8> {
    // This is room for the fixed JSON, the version and the uid.
    const OVERHEAD: usize = 256;
    let mut answer = Vec::with_capacity(OVERHEAD + length);
    answer.extend_from_slice(br#"{"apiVersion":"#);
    json::write_string(&mut answer, request.api_version());
    answer.extend_from_slice(br#","kind":"AdmissionReview","response":{"uid":"#);
    json::write_string(&mut answer, request.uid());
    answer
}

fn end(mut answer: Vec<u8>, warnings: &[String]) -> Vec<u8> {
    if !warnings.is_empty() {
        answer.extend_from_slice(br#","warnings":"#);
        for (index, warning) in warnings.iter().enumerate() {
            answer.push(if index == 0 { b'[' } else { b',' });
            json::write_string(&mut answer, warning);
        }
        answer.push(b']');
    }
    answer.extend_from_slice(b"}}");
    answer
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(body: &str) -> String {
        parse(body.as_bytes()).unwrap_err().to_string()
    }

    #[test]
    fn an_invalid_review_is_rejected_with_the_cause() {
        assert!(message("{").starts_with("the body is not an AdmissionReview: EOF"));
        assert!(message("[]").ends_with("it is not an object at line 1 column 1"));
        assert!(message("{}").contains("no request"));
        assert!(message(r#"{"request":null}"#).contains("no request"));
        assert!(message(r#"{"request":{"operation":"CREATE"}}"#).contains("no uid"));
        assert!(message(r#"{"request":{"uid":null}}"#).contains("no uid"));
    }

    #[test]
    fn a_field_of_another_type_is_named() {
        for (request, expected) in [
            (
                r#"{"uid":7}"#,
                "request.uid is not a string at line 1 column 19",
            ),
            (r#"{"kind":[]}"#, "request.kind is not an object"),
            (
                r#"{"kind":{"group":1}}"#,
                "request.kind.group is not a string",
            ),
            (r#"{"operation":{}}"#, "request.operation is not a string"),
            (r#"{"dryRun":"yes"}"#, "request.dryRun is not true or false"),
            ("7", "request is not an object"),
        ] {
            let message = message(&format!(r#"{{"request":{request}}}"#));
            assert!(message.contains(expected), "{message}");
        }
        let invalid = message(r#"{"request":{"uid":[01]}}"#);
        assert!(invalid.contains("invalid number"), "{invalid}");
    }

    #[test]
    fn errors_do_not_quote_the_body() {
        let long = "x".repeat(100_000);
        for body in [
            format!(r#"{{"request":{{"uid":["{long}"]}}}}"#),
            format!(r#"{{"request":"{long}"}}"#),
            format!(r#"{{"{long}":{long}}}"#),
            long.clone(),
            format!("\"{long}\""),
        ] {
            assert!(message(&body).len() < 200);
        }
    }

    #[test]
    fn the_last_duplicate_key_wins() {
        let body = r#"{"request":{"uid":"1","uid":"2","dryRun":true,"dryRun":null,
            "object":{"addressType":"IPv4"},"object":{"addressType":"IPv6"}}}"#;
        let request = parse(body.as_bytes()).unwrap();
        assert_eq!(request.uid(), "2");
        assert!(!request.is_dry_run());
        let slice = request.object.slice.get().unwrap();
        assert_eq!(slice.address_type.text(), Some("IPv6"));
    }

    #[test]
    fn slice_requires_a_create_or_update_of_an_endpoint_slice() {
        let slice = |kind: &str, operation: &str| {
            let body = format!(
                r#"{{"request":{{"uid":"u","kind":{{"group":"discovery.k8s.io","version":"v1","kind":"{kind}"}},
                    "operation":"{operation}","object":{{"metadata":{{"name":"x"}}}}}}}}"#
            );
            parse(body.as_bytes()).unwrap().slice().is_some()
        };
        assert!(slice("EndpointSlice", "CREATE") && slice("EndpointSlice", "UPDATE"));
        assert!(!slice("Service", "CREATE") && !slice("EndpointSlice", "DELETE"));
    }

    #[test]
    fn an_answer_repeats_uid_and_version() {
        let answer = |body: &str, patch: Option<&[u8]>, warnings: &[&str]| -> serde_json::Value {
            let request = parse(body.as_bytes()).unwrap();
            let warnings: Vec<String> = warnings.iter().map(ToString::to_string).collect();
            serde_json::from_slice(&allow(&request, patch, &warnings)).unwrap()
        };
        assert_eq!(
            answer(r#"{"request":{"uid":"u\"\u00011"}}"#, Some(b"[]"), &[]),
            serde_json::json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",
                "response": {"uid": "u\"\u{1}1", "allowed": true, "patchType": "JSONPatch", "patch": "W10="}})
        );
        assert_eq!(
            answer(
                r#"{"apiVersion":"v9","request":{"uid":"é"}}"#,
                None,
                &["a \"b\"", "c"]
            ),
            serde_json::json!({"apiVersion": "v9", "kind": "AdmissionReview",
                "response": {"uid": "é", "allowed": true, "warnings": ["a \"b\"", "c"]}})
        );
    }

    #[test]
    fn a_refusal_says_why() {
        let request = parse(br#"{"request":{"uid":"1"}}"#).unwrap();
        let denied = deny(&request, "no \"x\"", &["and y".to_owned()]);
        let denied: serde_json::Value = serde_json::from_slice(&denied).unwrap();
        assert_eq!(
            denied["response"],
            serde_json::json!({"uid": "1", "allowed": false, "warnings": ["and y"],
                "status": {"code": 403, "reason": "Forbidden", "message": "no \"x\""}})
        );
    }

    #[test]
    fn core_json_requires_the_kind_and_no_subresource() {
        let written = |kind: &str, part: &str| {
            format!(
                r#"{{"request":{{"uid":"u","kind":{{"version":"v1","kind":"{kind}"}},"subResource":"{part}",
                    "operation":"UPDATE","namespace":"shop","object": {{"metadata":{{"name":"web"}}}} ,"oldObject":null}}}}"#
            )
        };
        let object = r#"{"metadata":{"name":"web"}}"#;
        for (kind, name) in [("Service", "shop/web"), ("Namespace", "web")] {
            let body = written(kind, "");
            let request = parse(body.as_bytes()).unwrap();
            assert_eq!(request.core_json(kind), Some([object, "null"]));
            assert_eq!(request.core_json("Pod"), None);
            assert_eq!(request.object_name(), name);
            let body = written(kind, "status");
            assert_eq!(parse(body.as_bytes()).unwrap().core_json(kind), None);
        }
    }
}
