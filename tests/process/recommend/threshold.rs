//! The default threshold, which follows the need up to a limit, and what a higher one would add.

use super::*;

const THRESHOLD: &str = "zonewise.dev/overload-threshold";
const HEADROOM: &str = "a quarter of headroom";

fn in_the_end(workload: Workload) -> String {
    let [_, _, end] = steps(&advice_for(workload)["inZone"]);
    end
}

#[test]
fn the_limit_keeps_four_eight_and_eleven_quiet_pods_in_their_zones() {
    for pods in [[2, 1, 1], [3, 3, 2], [4, 4, 3]] {
        let web = Workload::new("shop/web", pods, 100);
        assert_eq!(in_the_end(web.clone()), "100", "{pods:?}");
        assert_ne!(
            in_the_end(web.annotated(THRESHOLD, "20%")),
            "100",
            "{pods:?}"
        );
    }
}

#[test]
fn the_threshold_follows_the_need() {
    assert_eq!(in_the_end(Workload::new("shop/web", [3, 3, 2], 500)), "100");
    assert_ne!(in_the_end(Workload::new("shop/web", [3, 3, 2], 600)), "100");
}

#[test]
fn pods_without_a_limit_get_the_limit_by_the_usual_guess() {
    let mut objects = Workload::new("shop/web", [2, 1, 1], 60).objects();
    for pod in objects.iter_mut().filter(|it| it["kind"] == "Pod") {
        pod["spec"]["containers"][0]["resources"] = json!({"requests": {"cpu": "80m"}});
    }
    let report = recommend(&cluster(&objects, &[]), "");
    assert_eq!(steps(&report["totals"]["inZone"])[2], "100", "{report}");
}

#[test]
fn a_plan_with_the_raised_threshold_names_the_headroom_and_the_setting() {
    let web = || Workload::new("shop/web", [2, 1, 1], 160);
    for (workload, is_raised) in [
        (web(), true),
        (web().annotated(THRESHOLD, "20%"), false),
        (Workload::new("shop/web", TWO_EACH, 700), false),
    ] {
        let folder = cluster(&[], &[workload]);
        for arguments in ["", "shop/web"] {
            let text = in_one_line(&output(&folder, arguments));
            assert_eq!(text.contains(HEADROOM), is_raised, "{text}");
            assert_eq!(text.contains(THRESHOLD), is_raised, "{text}");
        }
    }
}

#[test]
fn a_higher_threshold_gains_what_the_report_says() {
    let web = Workload::new("shop/web", [2, 2, 1], 160);
    let advice = advice_for(web.clone());
    let gain = &advice["thresholdGain"];
    assert_eq!(gain["threshold"], 0.7, "{advice}");
    let text = in_one_line(&output(
        &cluster(&[], std::slice::from_ref(&web)),
        "-o wide",
    ));
    assert!(text.contains("70% on shop/web adds 25 points"), "{text}");

    let promised = advice["inZone"]["end"].as_f64().unwrap() + gain["inZone"].as_f64().unwrap();
    let then = advice_for(web.annotated(THRESHOLD, "70%"));
    let reached = then["inZone"]["end"].as_f64().unwrap();
    assert!((reached - promised).abs() < 1e-9, "{then}");
    assert_eq!(then["thresholdGain"], Value::Null);
}

#[test]
fn no_higher_threshold_is_shown_to_pods_that_lack_the_cpu_or_have_a_setting() {
    let web = |millicores| Workload::new("shop/web", [2, 2, 1], millicores);
    for workload in [web(600), web(160).annotated(THRESHOLD, "20%")] {
        assert_eq!(advice_for(workload)["thresholdGain"], Value::Null);
    }
}
