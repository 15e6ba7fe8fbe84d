//! `recommend` and `explain` have the same defaults, the same forecast and the same verdict.

use super::*;

fn inheriting(millicores: u32, others: &[Value]) -> Folder {
    let shop = json!({"kind": "Namespace", "metadata": {"name": "shop"}});
    let shop = shop.annotated("zonewise.dev/heuristic", "Overlap");
    let web = Workload::new("shop/web", TWO_EACH, millicores);
    cluster(&[&[shop], others].concat(), &[web])
}

#[test]
fn both_assume_the_defaults_of_the_chart() {
    // Only weights that follow the load can do without this node's zone.
    let folder = inheriting(100, &[crate::builders::zoneless_node("spare", 1)]);
    assert_eq!(
        folder.report("-A -f a")["services"][0]["category"],
        "Hinted"
    );
    assert_eq!(recommend(&folder, "")["services"][0]["action"], "None");

    let folder = cluster(&[], &[quiet("shop/web").in_same_zone()]);
    for (flag, is_covered) in [("", true), (" --safety-net=false", false)] {
        let row = folder.report(&format!("-A -f a{flag}"))["services"][0].take();
        assert_eq!(row["safetyNet"].is_object(), is_covered, "{row}");
        let action = recommend(&folder, flag.trim())["services"][0]["action"].take();
        assert_eq!(action, if is_covered { "None" } else { "SafetyNet" });
        assert_eq!(row["recommended"]["action"] == "SafetyNet", !is_covered);
    }
}

#[test]
fn explain_promises_what_recommend_forecasts() {
    for (millicores, expected) in [(100, "100"), (800, "33")] {
        let folder = inheriting(millicores, &[]);
        let [_, _, end] = steps(&recommend(&folder, "")["services"][0]["inZone"]);
        assert_eq!(end, expected);
        for flags in ["-A", "-A --mode Active"] {
            let row = folder.report(&format!("{flags} -f a"))["services"][0].take();
            let after = row["after"]["inZoneShare"].as_f64().unwrap();
            assert_eq!(format!("{:.0}", 100.0 * after), expected, "{flags}");
        }
    }
}

#[test]
fn a_service_without_an_action_shows_its_verdict() {
    for (millicores, reason) in [
        ([300; 3], "fine as it is"),
        ([990; 3], "too busy"),
        ([990, 300, 300], "its hints overload a pod"),
    ] {
        let mut web = quiet("shop/web").in_same_zone();
        for (number, pod) in web.pods.iter_mut().enumerate() {
            pod.1 = millicores[number / 2];
        }
        let folder = cluster(&[], &[web]);
        let advice = recommend(&folder, "")["services"][0].take();
        assert_eq!(outcome(&advice), reason);
        let verdict = folder.report("-A -f a")["services"][0]["verdict"].take();
        let message = advice["message"].as_str().unwrap();
        assert!(message.starts_with(verdict["message"].as_str().unwrap()));
    }
}

#[test]
fn the_gate_needs_the_load_of_a_service_of_unknown_protocol() {
    let mut objects = nodes(EQUAL_ZONES);
    objects.extend(quiet("shop/web").without_probe().objects());
    objects.retain(|it| it["kind"] != "PodMetrics");
    objects.extend(quiet("shop/cart").in_same_zone().objects());
    let folder = Folder::with("a", dump(&objects, &[]));
    assert_eq!(folder.status("recommend --fail-on actions -f a"), 2);
}
