//! On a tie, Overlap lets a zone without endpoints use all of them.

use super::*;

fn overlap() -> Fixture {
    Fixture::new(json!({}).annotated("zonewise.dev/heuristic", "Overlap"))
}

/// The hints after a write of endpoints in `zones`, whose stored hints are `stored`.
fn after(zones: &str, stored: &str) -> String {
    let mut old = slice(zones);
    let endpoints = old["endpoints"].as_array_mut().unwrap();
    for (endpoint, hint) in endpoints.iter_mut().zip(stored.split_whitespace()) {
        endpoint["hints"] = builders::hints(hint.chars());
    }
    overlap().stored_hints(&slice(zones), Some(&old))
}

#[test]
fn no_endpoints_are_reserved_for_an_empty_zone_without_a_gain() {
    let own = "a a a a a a b b b b b b";
    assert_eq!(after("aaaaaabbbbbb", ""), own);
    assert_eq!(after("aaaaaabbbbbb", "a a a a c c b b b b c c"), own);
    assert_eq!(after("aab", ""), "a c b", "this keeps more in zone");
}

#[test]
fn hints_rest_after_each_step_of_scaling_up() {
    for first in 1..8 {
        let (mut zones, mut hints) = ("a".repeat(first), String::new());
        for zone in "bbabbabbbaab".chars() {
            zones.push(zone);
            hints = after(&zones, &hints).replace('-', "");
            if !hints.trim().is_empty() {
                assert_eq!(after(&zones, &hints), hints, "{zones}");
            }
        }
    }
}

#[test]
fn new_endpoints_leave_the_stored_hints_alone() {
    let (mut zones, mut hints) = (
        "aaaaaabbbbbb".to_owned(),
        "a a a a a a b b b b b b".to_owned(),
    );
    for zone in "abbaab".chars() {
        zones.push(zone);
        let next = after(&zones, &hints);
        assert_eq!(next, format!("{hints} {zone}"));
        hints = next;
    }
}
