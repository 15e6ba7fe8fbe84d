//! What `explain` and `recommend` say about the first step from equal hints, by one sample.

use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;
use zonewise_load::SpreadWait;

use super::actions::EVEN_WEIGHTS;
use super::installed::{ask_json, installed_with, serving};
use super::*;

const OF_START: &str = "spread=83,cause=start,hints=test";
const AFTER_HELP: &str = "spread=83,hints=test";

/// `web` with the hints for this `tuning`, which was stored so many `minutes` before the samples.
fn stored(web: Workload, tuning: &str, minutes: u32) -> Workload {
    stored_with(web, EVEN_WEIGHTS, tuning, minutes)
}

fn stored_with(web: Workload, weights: &str, tuning: &str, minutes: u32) -> Workload {
    let web = web.annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap");
    let mut web = web.annotated("zonewise.dev/weights-from", "load");
    let time = format!("2026-01-01T00:{:02}:00Z", 60 - minutes);
    web.annotations = json!({
        WEIGHTS: format!("{time} {weights}"),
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
    in_one_line(stdout(&output))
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
fn a_first_step_counts_as_no_saving() {
    for (tuning, in_zone) in [(OF_START, "33"), ("spread=65,cause=start", "50")] {
        let web = stored(Workload::new("shop/web", TWO_EACH, 450), tuning, 20);
        let report = recommend(&cluster(&[], std::slice::from_ref(&web)), "");
        assert_eq!(steps(&report["totals"]["inZone"])[0], in_zone);
        assert_eq!(explain(web).contains("All is well"), tuning != OF_START);
    }
}

#[test]
fn a_first_step_counts_as_no_saving_beside_a_new_or_an_invalid_setting() {
    for (key, value) in [
        (SPREAD, "100%"),
        ("zonewise.dev/overload-threshold", "much"),
    ] {
        let web = stored(Workload::new("shop/web", TWO_EACH, 450), OF_START, 20);
        let report = recommend(&cluster(&[], &[web.annotated(key, value)]), "");
        assert_eq!(steps(&report["totals"]["inZone"])[0], "33", "{key}");
    }
}

#[test]
fn quiet_pods_that_all_work_keep_their_forecast() {
    let mut web = Workload::new("shop/web", TWO_EACH, 0);
    for (pod, millicores) in web.pods.iter_mut().zip([16, 9, 13, 12, 14, 11]) {
        pod.1 = millicores;
    }
    let advice = advice_for(stored(web, "spread=100,cause=start", 5));
    assert_eq!(steps(&advice["inZone"])[2], "100", "{advice}");
}

#[test]
fn a_start_with_one_working_pod_says_so_and_expects_no_gain() {
    let mut web = Workload::new("shop/web", TWO_EACH, 1);
    web.pods[0].1 = 60;
    let web = stored(web, "spread=100,cause=start", 5);
    let advice = advice_for(web.clone());
    assert_eq!(outcome(&advice), "some pods are idle");
    assert_eq!(steps(&advice["inZone"]), ["33"; 3]);
    let report = cluster(&[], &[web]).report("shop/web -f a").to_string();
    assert!(report.contains("only an elected pod listens"), "{report}");
}

#[test]
fn a_later_step_counts_only_as_far_as_the_load_has_followed() {
    for (tuning, in_zone) in [
        ("spread=0", "100"),
        ("spread=0,unanswered=35", "65"),
        ("spread=0,unanswered=75", "33"),
        ("spread=65,cause=start,unanswered=10", "40"),
    ] {
        let web = stored(Workload::new("shop/web", TWO_EACH, 450), tuning, 20);
        let report = recommend(&cluster(&[], std::slice::from_ref(&web)), "");
        let [now, _, end] = steps(&report["totals"]["inZone"]);
        assert_eq!([now, end], [in_zone; 2]);
        let is_answered = tuning == "spread=0";
        let advice = advice_for(web.clone());
        assert_eq!(outcome(&advice) == "fine as it is", is_answered, "{advice}");
        assert_eq!(explain(web).contains("All is well"), is_answered);
    }
}

#[test]
fn explain_names_an_unanswered_gain_and_compares_no_plan_with_the_lowered_share() {
    for (tuning, is_unanswered) in [("spread=0", false), ("spread=0,unanswered=35", true)] {
        let web = stored(Workload::new("shop/web", TWO_EACH, 450), tuning, 20);
        let list = cluster(&[], std::slice::from_ref(&web)).run("explain -n shop -f a");
        let list = stdout(&list);
        assert_eq!(list.contains("may not follow"), is_unanswered, "{list}");

        let text = explain(web);
        assert_eq!(text.contains("up to 35 points"), is_unanswered, "{text}");
        assert!(text.contains("no move of the clients"), "{text}");
        let compares = text.contains("with the present settings");
        assert_ne!(compares, is_unanswered, "{text}");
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
        assert_eq!(record["uneven"] == true, is_overloaded, "{record}");
        assert_eq!(record["problem"], false, "every pod has headroom: {record}");
    }
}

#[test]
fn shares_follow_the_load_only_if_something_was_learned() {
    let learned = "zone-a=36.6,zone-b=31.7,zone-c=31.7";
    for (weights, tuning, expected) in [
        (EVEN_WEIGHTS, OF_START, "are provisional"),
        (learned, "spread=65,cause=start", "are provisional"),
        (EVEN_WEIGHTS, "spread=100", "follow capacity"),
        (EVEN_WEIGHTS, "spread=65", "follow capacity"),
        (learned, "spread=100", "follow the measured load"),
        (learned, "spread=65", "follow the measured load"),
    ] {
        let text = explain(stored_with(loaded("shop/web"), weights, tuning, 5));
        assert!(text.contains(&format!("Shares {expected}")), "{text}");
    }
}

/// The slices keep `hints=test` until the leader writes them again.
#[test]
fn a_fixed_spread_that_is_as_wide_ends_the_first_step_in_every_report() {
    let mut web = loaded("shop/web").annotated(SPREAD, "83%");
    for (pod, millicores) in web.pods.iter_mut().zip([400, 400, 250, 250, 250, 250]) {
        pod.1 = millicores;
    }
    let report = cluster(&[], &[stored(web, AFTER_HELP, 30)]).report("shop/web -f a");
    let record = &report["services"][0];
    assert_eq!(record["spread"]["firstStep"], Value::Null, "{record}");
    assert_eq!(record["measured"]["overloaded"], true, "{record}");
    for claim in ["This first step", &SpreadWait::NoEffect.to_string()] {
        assert!(!record.to_string().contains(claim), "{record}");
    }
}

#[tokio::test]
async fn the_long_wait_counts_the_windows_of_the_installation() {
    for (window, minutes, is_reported) in [("15s", 5, true), ("60s", 5, false), ("300s", 30, false)]
    {
        let mut web = stored(Workload::new("shop/web", TWO_EACH, 450), OF_START, 1);
        let second = jiff::Timestamp::now().as_second() - 60 * minutes;
        let time = jiff::Timestamp::from_second(second).unwrap();
        web.annotations = json!({
            WEIGHTS: format!("{time} {EVEN_WEIGHTS}"),
            TUNING: format!("{time} {OF_START}"),
        });
        let flag = format!("--load-window={window}");
        let report = ask_json(installed_with(serving(&[web]), &[&flag], 1)).await;
        let message = report["services"][0]["message"].as_str().unwrap();
        let wait = SpreadWait::NoEffect.to_string();
        assert_eq!(message.contains(&wait), is_reported, "{window}: {message}");
    }
}

#[test]
fn a_start_that_is_too_hot_for_its_next_step_says_so() {
    for (millicores, expected) in [
        (200, "the loop narrows its spread"),
        (870, "no step is safe"),
    ] {
        let web = Workload::new("shop/web", TWO_EACH, millicores);
        let advice = advice_for(stored(web, "spread=65,cause=start", 5));
        assert_eq!(outcome(&advice), expected);
    }
}

#[test]
fn a_start_without_metrics_waits_for_them() {
    let web = Workload::new("shop/web", TWO_EACH, 200);
    let mut objects = stored(web, "spread=100,cause=start", 30).objects();
    objects.retain(|it| it["kind"] != "PodMetrics");
    let report = recommend(&cluster(&objects, &[]), "");
    assert_eq!(outcomes(&report), "web=not enough data");
    let message = report["services"][0]["message"].as_str().unwrap();
    assert!(message.contains("its spread stays"), "{message}");
}
