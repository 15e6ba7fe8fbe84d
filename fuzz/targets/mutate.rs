//! `/mutate`: the patch applies and changes only hints, hints are complete or absent, and the guarantee holds.
#![cfg_attr(fuzzing, no_main)]

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Value, json};
use zonewise_files::typed_slice;
use zonewise_fuzz::harness::next_operation;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;
use zonewise_hints::cluster::records::slice::TRIGGER_TIME;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::repair::rounds::MAX_ROUNDS;
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::settings::Settings;
use zonewise_hints::webhook::mutate::mutate;
use zonewise_test_support::fuzz::choices::Choices;
use zonewise_test_support::fuzz::cluster::{ChosenCluster, EXAMPLE, items, load, remove};
use zonewise_test_support::fuzz::review::{exchange, review};
use zonewise_test_support::geography::Target;

zonewise_fuzz::target!(check);

fn check(data: &[u8]) {
    let mut settings = Settings::default();
    let Some(choices) = &mut Choices::of(data) else {
        return check_body(data, &settings);
    };
    let threshold = choices.pick(&[200_000, 0, 1, 333_333, 500_000, 1_000_000, 10_000_000]);
    settings.threshold = Threshold::from_millionths(threshold);
    let (is_corrupt, changes) = (choices.one_in(2), choices.below(4));
    let mut chosen = ChosenCluster::new(choices);
    let mut writer = load(&chosen.objects);
    if is_corrupt {
        let sent = chosen.changed_slice(choices, 0);
        let mut body = review("EndpointSlice", &sent, chosen.objects.slices.first());
        choices.corrupt(&mut body["request"]);
        admit(body.to_string().as_bytes(), &writer.cluster(), &settings);
        return;
    }
    // Returns whether the stored slice changes.
    let mut write = |chosen: &mut ChosenCluster, number: usize, sent: Option<Value>| {
        let stored = &mut chosen.objects.slices[number];
        let body = review(
            "EndpointSlice",
            sent.as_ref().unwrap_or(stored),
            Some(stored),
        )
        .to_string();
        let slice =
            admit(body.as_bytes(), &writer.cluster(), &settings).expect("the review is valid");
        writer.apply_slice(&typed_slice(&slice).expect("it is an object"));
        let is_changed = slice != *stored;
        *stored = slice;
        check_guarantee(chosen, number, threshold);
        is_changed
    };
    for _ in 0..=changes {
        let number = choices.below(chosen.slices);
        let sent = chosen.changed_slice(choices, number);
        write(&mut chosen, number, Some(sent));
        let round = |_| {
            (0..chosen.slices)
                .filter(|&number| write(&mut chosen, number, None))
                .count()
        };
        let converges = (0..=MAX_ROUNDS).map(round).any(|changed| changed == 0);
        assert!(converges, "hints keep changing: {}", describe(&chosen));
    }
}

/// The parser has shortcuts for the API server's text. A space before the first key turns them off.
fn check_body(body: &[u8], settings: &Settings) {
    let patched = admit(body, &EXAMPLE, settings);
    if let Ok(text) = std::str::from_utf8(body) {
        let space =
            |text: &str, key| text.replace(&format!(r#"{{"{key}":"#), &format!(r#"{{ "{key}":"#));
        let spaced = space(&space(text, "addresses"), "forZones");
        let again = admit(spaced.as_bytes(), &EXAMPLE, settings);
        let endpoints = |slice: Option<Value>| slice.map(|slice| slice["endpoints"].clone());
        assert_eq!(endpoints(patched), endpoints(again));
    }
}

/// Returns the patched object. `None` if the body is not a review.
fn admit(body: &[u8], cluster: &Cluster, settings: &Settings) -> Option<Value> {
    next_operation();
    let answer = mutate(body, cluster, settings);
    let [request, response] = exchange(body, answer.as_ref())?;
    assert_eq!(response["allowed"], true);
    let (sent, mut slice) = (&request["object"], request["object"].clone());
    if let Some(patch) = response["patch"].as_str() {
        let patch = BASE64.decode(patch).expect("the patch is base64");
        let patch: json_patch::Patch = serde_json::from_slice(&patch).expect("it is a JSON patch");
        let applied = json_patch::patch(&mut slice, &patch);
        assert!(applied.is_ok(), "{patch} does not apply to {sent}");
        assert_eq!(foreign_fields(slice.clone()), foreign_fields(sent.clone()));
    }
    let endpoints = || items(&slice["endpoints"]).iter();
    let is_absent = endpoints().all(|endpoint| hints(endpoint).is_empty());
    let is_complete =
        endpoints().all(|endpoint| !is_ready(endpoint) || !hints(endpoint).is_empty());
    let has_number = |port: &Value| port["port"].as_i64().is_some_and(|number| number != 0);
    let has_unready_duplicate = |endpoint: &Value| {
        endpoints().any(|it| !is_ready(it) && it["addresses"][0] == endpoint["addresses"][0])
    };
    let may_be_unused = endpoints()
        .filter(|it| is_ready(it))
        .all(has_unready_duplicate);
    let decision = answer.ok()?.decision;
    let holds = match decision {
        // kube-proxy ignores a slice without a port number.
        "Hints" if !items(&slice["ports"]).iter().any(has_number) => is_absent,
        // If duplicates hide every ready endpoint from kube-proxy, there may be no zone to hint.
        "Hints" if may_be_unused && is_absent => true,
        "Hints" => is_complete && endpoints().all(|endpoint| hints(endpoint).len() <= 8),
        "Strip" => is_absent,
        "Kept" => is_complete || is_absent,
        _ => slice["endpoints"] == sent["endpoints"],
    };
    assert!(holds, "{decision} leads to {slice}");
    Some(slice)
}

/// What a patch must not change. It may change the order of the endpoints.
fn foreign_fields(mut slice: Value) -> Value {
    if let Some(Value::Array(endpoints)) = slice.get_mut("endpoints") {
        for endpoint in &mut *endpoints {
            remove(endpoint, "hints");
        }
        endpoints.sort_by_cached_key(Value::to_string);
    }
    remove(&mut slice["metadata"], "managedFields");
    if let annotations @ (Value::Null | Value::Object(_)) = &mut slice["metadata"]["annotations"] {
        (annotations[WEIGHTS], annotations[TRIGGER_TIME]) = Default::default();
    }
    slice
}

fn is_ready(endpoint: &Value) -> bool {
    endpoint["conditions"]["ready"] != false
}

fn hints(endpoint: &Value) -> Vec<&str> {
    let zones = items(&endpoint["hints"]["forZones"]).iter();
    zones.filter_map(|zone| zone["name"].as_str()).collect()
}

/// Checks the ports on which the written slice has an endpoint, if kube-proxy follows their hints.
fn check_guarantee(chosen: &ChosenCluster, number: usize, threshold: u32) {
    let (slices, geography) = (&chosen.objects.slices[..chosen.slices], &chosen.geography);
    for port in items(&slices[number]["ports"]) {
        let ready = ready_behind(slices, &port["name"]).unwrap_or_default();
        if ready.iter().all(|(slice, _)| *slice != number)
            || ready.iter().any(|(_, it)| hints(it).is_empty())
        {
            continue;
        }
        let target =
            |(_, endpoint)| geography.target(endpoint, |zone| hints(endpoint).contains(&zone));
        let targets: Vec<Target> = ready.into_iter().map(target).collect();
        let holds = geography.loads_in_cluster(&targets).meets(threshold);
        assert!(
            holds,
            "slice {number} exceeds {threshold} millionths on {port}: {}",
            describe(chosen)
        );
    }
}

/// The ready endpoints behind a port, each with its slice. `None` if they depend on the duplicate that kube-proxy picks.
fn ready_behind<'a>(slices: &'a [Value], name: &Value) -> Option<Vec<(usize, &'a Value)>> {
    let mut by_address: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (number, slice) in slices.iter().enumerate() {
        for port in items(&slice["ports"])
            .iter()
            .filter(|port| port["name"] == *name)
        {
            for endpoint in items(&slice["endpoints"]) {
                let address = (endpoint["addresses"][0].as_str(), port["port"].as_u64());
                by_address
                    .entry(address)
                    .or_default()
                    .push((number, endpoint));
            }
        }
    }
    let is_terminating = |endpoint: &Value| endpoint["conditions"]["terminating"] == true;
    let mut ready = Vec::new();
    for duplicates in by_address.values() {
        let &(number, picked) = duplicates.iter().min_by_key(|(_, it)| is_terminating(it))?;
        if duplicates
            .iter()
            .any(|(_, it)| is_terminating(it) == is_terminating(picked) && *it != picked)
        {
            return None;
        }
        ready.extend(is_ready(picked).then_some((number, picked)));
    }
    Some(ready)
}

fn describe(chosen: &ChosenCluster) -> String {
    let slices = json!(chosen.objects.slices[..chosen.slices]);
    format!(
        "{}\n{}\n{slices}",
        chosen.geography, chosen.objects.services[0]
    )
}
