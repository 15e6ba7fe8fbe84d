//! What a Service's hints have reached, and what holds the rest of its traffic.

use super::actions::EVEN_WEIGHTS;
use super::*;

/// The entry of a Service with Overlap and these stored values, once it has the decided hints.
fn settled(web: Workload, weights: &str, tuning: &str) -> Value {
    let web = web.annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap");
    let mut web = web.storing(weights, tuning);
    let folder = cluster(&[], std::slice::from_ref(&web));
    let decided = folder.run("explain -o slices --weights-from load -f a");
    web.take_hints(&serde_saphyr::from_multiple(stdout(&decided)).unwrap());
    advice_for(web)
}

#[track_caller]
fn assert_says(advice: &Value, parts: &[&str]) {
    let message = advice["message"].as_str().unwrap();
    for part in parts {
        assert!(message.contains(part), "{part} in {advice}");
    }
}

#[test]
fn only_hints_that_keep_nearly_all_in_zone_are_fine_as_they_are() {
    let advice = settled(loaded("shop/web"), EVEN_WEIGHTS, "spread=0");
    assert_eq!(outcome(&advice), "fine as it is");
    assert_says(&advice, &["100%"]);
}

#[test]
fn a_zone_with_more_traffic_than_pods_holds_the_rest() {
    let learned = "zone-a=64.0,zone-b=18.0,zone-c=18.0";
    let advice = settled(loaded("shop/web"), learned, "spread=0");
    assert_eq!(outcome(&advice), "a zone borrows pods", "{advice}");
    let [now, _, end] = steps(&advice["inZone"]);
    assert_eq!(now, end);
    let reached = format!("{now}% in zone");
    assert_says(
        &advice,
        &[
            &reached,
            "measured load",
            "zone-a sends 64%",
            "2 of the 6 pods",
        ],
    );
}

#[test]
fn a_fixed_spread_holds_the_rest() {
    let web = loaded("shop/web").annotated(SPREAD, "66%");
    let advice = settled(web, EVEN_WEIGHTS, "spread=66");
    assert_eq!(outcome(&advice), "its spread holds the rest", "{advice}");
    assert_eq!(steps(&advice["inZone"]), ["50"; 3]);
    assert_says(&advice, &["50% in zone", SPREAD, "66%"]);
}
