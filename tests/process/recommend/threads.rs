//! The statement `cpu.zonewise.dev/threads` in the commands, and what it would add.

use zonewise_hints::cluster::metadata::annotations::THREADS;

use super::actions::EVEN_WEIGHTS;
use super::*;

/// The objects of a Service whose pods have a limit of two cores.
pub(super) fn with_two_cores(workload: &Workload) -> Vec<Value> {
    let mut objects = workload.objects();
    for pod in objects.iter_mut().filter(|it| it["kind"] == "Pod") {
        pod["spec"]["containers"][0]["resources"]["limits"]["cpu"] = "2".into();
    }
    objects
}

/// With one thread, its pods have no headroom for a step.
pub(super) fn held_back() -> Workload {
    Workload::new("shop/web", TWO_EACH, 800)
}

fn namespace(value: &str) -> Value {
    json!({"kind": "Namespace", "metadata": {"name": "shop"}}).annotated(THREADS, value)
}

fn end(report: &Value) -> f64 {
    report["totals"]["inZone"]["end"].as_f64().unwrap()
}

#[test]
fn the_named_gain_is_what_the_statement_then_adds() {
    let overlap = held_back().annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap");
    let overlap = overlap.with_even_hints();
    for web in [held_back(), overlap.storing(EVEN_WEIGHTS, "spread=100")] {
        let objects = with_two_cores(&web);
        let before = recommend(&cluster(&objects, &[loaded("shop/cart")]), "");
        let caveats = before["caveats"].to_string();
        for part in ["shop/web", THREADS, "43 points", "Node.js", "Python"] {
            assert!(caveats.contains(part), "{part} in {caveats}");
        }
        let gain = before["totals"]["threadsGain"]["inZone"].as_f64().unwrap();

        let on_service = with_two_cores(&web.annotated(THREADS, "several"));
        let on_namespace = [objects, vec![namespace("several")]].concat();
        for objects in [on_service, on_namespace] {
            let after = recommend(&cluster(&objects, &[loaded("shop/cart")]), "");
            assert!((end(&after) - end(&before) - gain).abs() < 1e-9, "{after}");
            assert!(!after.to_string().contains("thread"), "{after}");
        }
    }
}

#[test]
fn a_spread_that_only_the_guess_holds_halfway_has_the_gain_too() {
    let mut web = Workload::new("shop/web", TWO_EACH, 880);
    web.hints = ["ab", "ab", "bc", "bc", "ac", "ac"]
        .map(|zones| zones.chars().map(|it| format!("zone-{it}")).collect())
        .into();
    let web = web.annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap");
    let web = web.storing(EVEN_WEIGHTS, "spread=66");
    let before = recommend(&cluster(&with_two_cores(&web), &[]), "");
    let gain = before["services"][0]["threadsGain"]["inZone"].as_f64();
    assert!(gain > Some(0.3), "{before}");

    let stated = with_two_cores(&web.annotated(THREADS, "several"));
    assert!(end(&recommend(&cluster(&stated, &[]), "")) > 0.99);
}

#[test]
fn no_output_makes_the_statement() {
    let folder = cluster(&with_two_cores(&held_back()), &[]);
    for format in ["kubectl", "kustomize"] {
        let text = output(&folder, &format!("-n shop -o {format}"));
        assert!(text.contains("zonewise.dev/Overlap"), "{text}");
        let mut lines = text.lines().filter(|it| !it.starts_with('#'));
        assert!(lines.all(|it| !it.contains(THREADS)), "{text}");
    }
}

#[test]
fn no_gain_is_named_if_it_is_small_or_the_guess_is_not_the_obstacle() {
    let overruled = with_two_cores(&held_back().annotated(THREADS, "auto"));
    let with_capacity = held_back().annotated("zonewise.dev/cpu-capacity", "1");
    let large = Workload::new("shop/large", [200; 3], 450).objects();
    for objects in [
        held_back().objects(),
        with_two_cores(&loaded("shop/web")),
        with_two_cores(&with_capacity),
        [overruled, vec![namespace("several")]].concat(),
        [with_two_cores(&held_back()), large].concat(),
    ] {
        let report = recommend(&cluster(&objects, &[]), "");
        assert!(
            !report["caveats"].to_string().contains("points"),
            "{report}"
        );
    }
}

#[test]
fn the_statement_makes_a_candidate_in_both_commands() {
    let web = Workload::new("shop/web", TWO_EACH, 600);
    for (value, action, candidates) in [("several", "PreferSameZone", 1), ("auto", "Overlap", 0)] {
        let objects = with_two_cores(&web.clone().annotated(THREADS, value));
        let folder = cluster(&[objects, on_cilium()].concat(), &[]);
        assert_eq!(outcome(&recommend(&folder, "")["services"][0]), action);
        let preview = &folder.report("-A --safety-net -f a")["safetyNetPreview"];
        assert_eq!(preview["candidates"].as_array().unwrap().len(), candidates);
    }
}

#[test]
fn an_unknown_value_gets_a_warning_and_counts_as_auto() {
    let plain = with_two_cores(&held_back());
    let expected = recommend(&cluster(&plain, &[]), "");
    let on_service = with_two_cores(&held_back().annotated(THREADS, "many"));
    for objects in [on_service, [plain, vec![namespace("many")]].concat()] {
        let folder = cluster(&objects, &[]);
        let report = recommend(&folder, "");
        assert_eq!(report["services"], expected["services"]);

        let gate = folder.run("explain -A -f a --fail-on invalid");
        assert!(gate.status.success(), "{}", stderr(&gate));
        let record = folder.report("shop/web -f a");
        for text in [
            &report["caveats"].to_string(),
            stderr(&gate),
            &record["services"][0]["notes"].to_string(),
        ] {
            assert!(text.contains(THREADS) && text.contains("many"), "{text}");
        }
    }
}

#[test]
fn a_mistyped_key_names_the_right_one() {
    for key in ["zonewise.dev/threads", "cpu.zonewise.dev/thread"] {
        let folder = cluster(&[], &[held_back().annotated(key, "several")]);
        let gate = folder.run("explain -A -f a --fail-on invalid");
        assert_eq!(gate.status.code(), Some(1));
        assert!(stderr(&gate).contains(THREADS), "{}", stderr(&gate));
    }
}
