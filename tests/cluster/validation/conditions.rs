//! Which writes the chart's match conditions send to `/validate`.

use serde_json::{Value, json};

use super::fixture::{Fixture, Writers, path, send};
use crate::support::builders::Build as _;
use crate::support::endpoint::{With as _, spread};
use crate::support::objects::{TOPOLOGY_MODE, no_selector, service, slice};
use crate::support::wait::eventually;

pub async fn only_annotated_or_hinted_objects_are_sent(fixture: &Fixture<'_>) {
    let ns = &fixture.ns;
    let replica = fixture
        .env
        .another_replica("counting")
        .with("--validation", "warn")
        .with("--controller", "false");
    replica.start().await;
    fixture.validate_with(&replica, Writers::People).await;
    let reviews = || replica.admissions(&[("webhook", "validate")]);
    eventually("the API server asks this replica", async || {
        let written = fixture.typo().await;
        if reviews() > 0.0 {
            Ok(())
        } else {
            Err(format!("{written:?}"))
        }
    })
    .await;
    // How many reviews a user's write causes.
    let raises = async |method: &str, path: &str, object: &Value| {
        let before = reviews();
        let written = send(&fixture.env.client, method, path, object).await;
        assert!(written.code < 300, "{written:?}");
        reviews() - before
    };

    let services = path(ns, "services");
    let web = format!("{services}/web");
    let annotated = |key: &str, value: &str| json!({"metadata": {"annotations": {key: value}}});
    let plain = json!(service("web", &[no_selector()]));
    not_sent(raises("POST", &services, &plain).await);
    let theirs = annotated("example.com/topology-mode", "Auto");
    not_sent(raises("PATCH", &web, &theirs).await);
    sent(raises("PATCH", &web, &annotated(TOPOLOGY_MODE, "Overlap")).await);
    let removed = json!({"metadata": {"annotations": {TOPOLOGY_MODE: null}}});
    sent(raises("PATCH", &web, &removed).await);
    sent(raises("PATCH", &web, &annotated(TOPOLOGY_MODE, "Overlap")).await);
    let namespace = format!("/api/v1/namespaces/{}", ns.namespace);
    not_sent(raises("PATCH", &namespace, &theirs).await);
    let observe = annotated("zonewise.dev/mode", "Observe");
    sent(raises("PATCH", &namespace, &observe).await);

    let slices = path(ns, "endpointslices");
    let web = format!("{slices}/web-1");
    let bare = spread("10.9.0", [1, 1, 1]);
    let empty = json!(slice("web-2", "web", &[], &[])).without("/endpoints");
    not_sent(raises("POST", &slices, &empty).await);
    let without = serde_json::to_value(slice("web-1", "web", &bare, &[])).expect("it is JSON");
    not_sent(raises("POST", &slices, &without).await);
    let hinted: Vec<_> = bare.iter().map(|e| e.clone().hinted("zone-a")).collect();
    sent(raises("PATCH", &web, &json!({"endpoints": hinted})).await);
    sent(raises("PATCH", &web, &json!({"endpoints": bare})).await);
    // With a stale cache, the API server first applies the patch to the version that has hints.
    eventually("a slice without hints is not sent", async || {
        let reviews = raises("PATCH", &web, &json!({"endpoints": bare[..1]})).await
            + raises("PATCH", &web, &json!({"endpoints": bare[..2]})).await;
        if reviews < 0.5 {
            Ok(())
        } else {
            Err(format!("{reviews} reviews"))
        }
    })
    .await;
    fixture.warns().await;
}

/// With a stale cache, the API server retries a patch and sends more than one review.
#[track_caller]
fn sent(reviews: f64) {
    assert!(reviews > 0.5, "{reviews} reviews, not one or more");
}

#[track_caller]
fn not_sent(reviews: f64) {
    assert!(reviews.abs() < 0.5, "{reviews} reviews, not none");
}
