//! What `explain` and `recommend` say about the steps of the load loop, by one sample.

use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;

use super::actions::EVEN_WEIGHTS;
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
    with_decided_hints(web)
}

fn with_decided_hints(mut web: Workload) -> Workload {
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
fn the_equal_hints_of_a_start_are_no_saving_even_if_they_spare_a_zone() {
    for tuning in [
        "spread=100,cause=start",
        "spread=100,cause=start,except=zone-c",
    ] {
        let web = stored(Workload::new("shop/web", TWO_EACH, 450), tuning, 20);
        let report = recommend(&cluster(&[], &[web]), "");
        assert_eq!(steps(&report["totals"]["inZone"])[0], "33", "{tuning}");
        for figure in ["now", "uncounted"] {
            assert_eq!(
                report["savings"]["total"][figure]["inZone"], 0.0,
                "{tuning}"
            );
        }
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
fn a_gain_is_a_second_figure_until_it_counts() {
    let percent = |share: &Value| format!("{:.0}", 100.0 * share.as_f64().unwrap_or(0.0));
    for (tuning, counted, uncounted) in [
        ("spread=0", "100", "0"),
        ("spread=0,unanswered=35", "65", "35"),
        ("spread=0,unanswered=75", "33", "67"),
        ("spread=65,cause=start,unanswered=10", "40", "10"),
    ] {
        let web = stored(Workload::new("shop/web", TWO_EACH, 450), tuning, 20);
        let folder = cluster(&[], &[web]);
        let report = recommend(&folder, "");
        let [now, _, end] = steps(&report["totals"]["inZone"]);
        assert_eq!([now, end], [counted, "100"], "{tuning}");
        let saving = &report["savings"]["total"]["uncounted"];
        assert_eq!(percent(&saving["inZone"]), uncounted, "{tuning}");

        let report = folder.report("shop/web -f a");
        for figures in [&report["services"][0], &report["totals"]] {
            assert_eq!(percent(&figures["now"]["inZoneShare"]), counted);
            assert_eq!(percent(&figures["uncountedInZone"]), uncounted);
        }
        assert_eq!(report["services"][0]["verdict"]["state"], "Healthy");
    }
}

#[test]
fn each_report_names_an_uncounted_gain_once() {
    for (tuning, times) in [("spread=0", 0), ("spread=0,unanswered=35", 1)] {
        let web = stored(Workload::new("shop/web", TWO_EACH, 450), tuning, 20);
        let folder = cluster(&[], &[web]);
        for command in [
            "explain -n shop",
            "explain shop/web",
            "recommend",
            "recommend shop/web",
        ] {
            let text = in_one_line(stdout(&folder.run(&format!("{command} -f a"))));
            let found = text.matches("planned, not yet counted").count();
            assert_eq!(found, times, "{command}: {text}");
        }
    }
}

#[test]
fn a_gain_is_no_saving_if_the_share_of_a_zone_without_pods_is_unknown() {
    let web = || Workload::new("shop/web", [2, 2, 0], 100);
    let saved = |web: Workload| {
        let report = recommend(&cluster(&[], &[web]), "");
        ["now", "uncounted"].map(|it| report["savings"]["total"][it]["inZone"].as_f64().unwrap())
    };
    for tuning in ["spread=0", "spread=0,unanswered=20"] {
        let web = stored(web(), tuning, 20);
        assert_ne!(steps(&advice_for(web.clone())["inZone"])[0], "33");
        assert_eq!(saved(web), [0.0; 2], "{tuning}");
    }

    let stated = web()
        .annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap")
        .annotated("zonewise.dev/zone-weights", "zone-a=1,zone-b=1,zone-c=1");
    let [now, _] = saved(with_decided_hints(stated));
    assert!((now - 1.0 / 3.0).abs() < 1e-6, "{now}");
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
    assert!(!record.to_string().contains("This first step"), "{record}");
}

#[test]
fn a_start_that_is_too_hot_for_its_next_step_says_so() {
    for (millicores, expected) in [
        (200, "more stays in zone step by step"),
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
