//! What `explain` and `recommend` say about the first step from equal hints, by one sample.

use zonewise_core::cluster::tuning::TUNING;
use zonewise_core::cluster::weights::WEIGHTS;
use zonewise_core::load::SpreadWait;

use super::actions::EVEN_WEIGHTS;
use super::*;

const OF_START: &str = "spread=83,cause=start,hints=test";
const AFTER_HELP: &str = "spread=83,hints=test";

/// `web` with the hints for this `tuning`, which was stored so many `minutes` before the samples.
fn stored(web: Workload, tuning: &str, minutes: u32) -> Workload {
    let web = web.annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap");
    let mut web = web.annotated("zonewise.dev/weights-from", "load");
    let time = format!("2026-01-01T00:{:02}:00Z", 60 - minutes);
    web.annotations = json!({
        WEIGHTS: format!("{time} {EVEN_WEIGHTS}"),
        TUNING: format!("{time} {tuning}"),
    });
    let decided = cluster(&[], std::slice::from_ref(&web)).run("explain -o slices -f a");
    web.take_hints(&serde_saphyr::from_multiple(stdout(&decided)).unwrap());
    web
}

/// The long form as one line. The Service must not be overloaded.
#[track_caller]
fn explain(web: Workload) -> String {
    let output = cluster(&[], &[web]).run("explain shop/web --fail-on overload -f a");
    assert!(output.status.success(), "{}", stderr(&output));
    let words: Vec<_> = stdout(&output).split_whitespace().collect();
    words.join(" ")
}

#[test]
fn a_first_step_with_traffic_is_reported_after_fifteen_minutes() {
    let wait = SpreadWait::NoEffect.to_string();
    for (tuning, minutes, millicores, is_reported) in [
        (OF_START, 15, 450, true),
        (AFTER_HELP, 15, 450, true),
        (OF_START, 14, 450, false),
        (OF_START, 60, 1, false),
        ("spread=65,cause=start", 60, 450, false),
    ] {
        let web = Workload::new("shop/web", TWO_EACH, millicores);
        let web = stored(web, tuning, minutes);
        let advice = advice_for(web.clone());
        let message = advice["message"].as_str().unwrap();
        assert_eq!(message.contains(&wait), is_reported, "{advice}");
        assert_ne!(outcome(&advice), "fine as it is");
        if is_reported {
            let [now, _, end] = steps(&advice["inZone"]);
            assert_eq!(now, end);
        }
        let text = explain(web);
        assert_eq!(text.contains(&wait), is_reported, "{text}");
    }
}

#[test]
fn only_a_load_beyond_the_first_step_is_an_overload() {
    // Two pods have the most uneven first step.
    for (tuning, millicores, is_overloaded) in [
        ("spread=50,cause=start,hints=test", vec![300, 100], false),
        ("spread=50,cause=start", vec![300, 100], true),
        ("spread=66,hints=test", vec![400, 250, 250], false),
        (OF_START, vec![360, 360, 360, 240, 240, 240], false),
        (OF_START, vec![600, 600, 600, 100, 100, 100], true),
    ] {
        let pods = [0, 1, 2].map(|zone| (millicores.len() + 2 - zone) / 3);
        let mut web = stored(Workload::new("shop/web", pods, 0), tuning, 5);
        for (pod, millicores) in web.pods.iter_mut().zip(millicores) {
            pod.1 = millicores;
        }
        let report = cluster(&[], &[web]).report("shop/web -f a");
        let record = &report["services"][0];
        assert_eq!(record["measured"]["overloaded"], is_overloaded, "{record}");
        assert_eq!(record["problem"], is_overloaded, "{record}");
    }
}

#[test]
fn no_start_claims_that_its_shares_follow_the_load() {
    for (tuning, is_claimed) in [
        (OF_START, false),
        ("spread=65,cause=start", false),
        ("spread=65", true),
    ] {
        let text = explain(stored(loaded("shop/web"), tuning, 5));
        let has_claim = text.contains("follow the measured load");
        assert_eq!(has_claim, is_claimed, "{text}");
    }
}

#[test]
fn a_start_that_is_too_hot_for_its_next_step_says_so() {
    for (millicores, expected) in [
        (200, "the loop narrows its spread"),
        (850, "no step is safe"),
    ] {
        let web = Workload::new("shop/web", TWO_EACH, millicores);
        let advice = advice_for(stored(web, "spread=65,cause=start", 5));
        assert_eq!(outcome(&advice), expected);
    }
}
