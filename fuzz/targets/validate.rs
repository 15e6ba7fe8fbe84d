//! `/validate`: only `enforce` denies, only a change by a person is denied, and `warn` reports the same writes.
#![cfg_attr(fuzzing, no_main)]

use serde_json::Value;
use zonewise_hints::cluster::metadata::annotations::{
    CALLERS, MODE, OVERLOAD_THRESHOLD, TOPOLOGY_MODE, ZONE_WEIGHTS,
};
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::settings::{Settings, Validation};
use zonewise_hints::webhook::validate::validate;
use zonewise_test_support::fuzz::choices::Choices;
use zonewise_test_support::fuzz::cluster::{ChosenCluster, EXAMPLE, load};
use zonewise_test_support::fuzz::review::{exchange, review};

zonewise_fuzz::target!(check);

fn check(data: &[u8]) {
    let Some(choices) = &mut Choices::of(data) else {
        return check_body(data, &EXAMPLE);
    };
    let kind = choices.pick(&["EndpointSlice", "Service", "Namespace"]);
    let keys = [
        TOPOLOGY_MODE,
        OVERLOAD_THRESHOLD,
        ZONE_WEIGHTS,
        CALLERS,
        MODE,
        "zonewise.dev/caller",
    ];
    let annotations = choices.list(4, |choices| (choices.pick(&keys), choices.text()));
    let chosen = ChosenCluster::new(choices);
    let (mut object, stored) = match kind {
        "EndpointSlice" => (chosen.changed_slice(choices, 0), &chosen.objects.slices[0]),
        _ => (
            chosen.objects.services[0].clone(),
            &chosen.objects.services[0],
        ),
    };
    for (key, value) in annotations {
        object["metadata"]["annotations"][key] = value.into();
    }
    let mut body = review(
        kind,
        &object,
        choices.pick(&[Some(stored), Some(&object), None]),
    );
    choices.corrupt(&mut body["request"]);
    check_body(
        body.to_string().as_bytes(),
        &load(&chosen.objects).cluster(),
    );
}

fn check_body(body: &[u8], cluster: &Cluster) {
    let exchanges = [Validation::Off, Validation::Warn, Validation::Enforce].map(|validation| {
        let settings = Settings {
            validation,
            ..Settings::default()
        };
        exchange(body, validate(body, cluster, &settings).as_ref())
    });
    let [Some([request, off]), Some([_, warn]), Some([_, enforce])] = &exchanges else {
        return assert_eq!(exchanges, [None, None, None]);
    };
    assert_eq!(
        *off,
        serde_json::json!({"uid": request["uid"], "allowed": true})
    );
    assert_eq!(
        (&warn["allowed"], &warn["patch"]),
        (&Value::Bool(true), &Value::Null)
    );
    if enforce["allowed"] == true {
        return assert_eq!(enforce, warn);
    }
    assert!(
        warn["warnings"].is_array(),
        "only enforce reports {enforce}"
    );
    assert_eq!(enforce["status"]["code"], 403);
    assert!(
        request["object"] != request["oldObject"],
        "{request} changes nothing: {enforce}"
    );
    let user = request["userInfo"]["username"]
        .as_str()
        .expect("a person has a name");
    assert!(
        user == "system:admin" || !user.starts_with("system:"),
        "{user} is denied"
    );
}
