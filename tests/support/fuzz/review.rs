//! Builds AdmissionReviews, and checks what holds for the answers of both webhooks.

use serde_json::value::RawValue;
use serde_json::{Value, json};
use zonewise_hints::webhook::answer::Answer;
use zonewise_hints::webhook::review::BadReview;

use super::cluster::items;

/// A person's write in the namespace `shop`.
pub fn review(kind: &str, object: &Value, stored: Option<&Value>) -> Value {
    let group = if kind == "EndpointSlice" {
        "discovery.k8s.io"
    } else {
        ""
    };
    json!({"request": {"uid": "u", "namespace": "shop", "userInfo": {"username": "alice"},
        "kind": {"group": group, "version": "v1", "kind": kind},
        "operation": stored.map_or("CREATE", |_| "UPDATE"), "object": object, "oldObject": stored}})
}

/// Returns the request and the response as `serde_json` reads them. `None` if it or the webhook rejects the body.
pub fn exchange(body: &[u8], answer: Result<&Answer, &BadReview>) -> Option<[Value; 2]> {
    let answer = &answer.ok()?.body;
    let mut answer: Value = serde_json::from_slice(answer).expect("the answer is JSON");
    let body: &RawValue = serde_json::from_slice(body).expect("only JSON is answered");
    // serde_json builds no `Value` from out-of-range numbers or lone surrogates, and treats its private keys specially.
    let text = Some(body.get()).filter(|text| !text.contains("$serde_json::private"))?;
    let mut body: Value = serde_json::from_str(text).ok()?;
    let (request, response) = (body["request"].take(), answer["response"].take());
    assert_eq!(response["uid"], request["uid"]);
    for warning in items(&response["warnings"]) {
        let warning = warning.as_str().expect("a warning is text");
        let is_forwarded = warning.chars().count() <= 120 && !warning.contains(char::is_control);
        assert!(is_forwarded, "{warning:?}");
    }
    Some([request, response])
}
