//! No report hides a full pod, or invents a problem.

use serde_json::{Value, json};

use super::net_state::{LENT, UNEVEN, objects, with_need};
use crate::binary::{stderr, stdout};
use crate::builders::Build as _;
use crate::dumps::{Folder, documents};

const SWITCH: &str = "zonewise.dev/safety-net";
const CAPACITY: &str = "zonewise.dev/cpu-capacity";
const C_IS_FULL: &[(&str, u32)] = &[("a", 600), ("a", 600), ("b", 600), ("b", 600), ("c", 1000)];
const C_LENDS: &[(&str, u32)] = &[
    ("a", 300),
    ("b", 600),
    ("b", 600),
    ("ca", 700),
    ("ca", 700),
    ("ca", 700),
];

/// The exit status, and the output as one line.
fn run(objects: &[Value], line: &str) -> (i32, String) {
    let output = Folder::with("a", documents(objects)).run(&format!("{line} -f a"));
    let words: Vec<_> = stdout(&output).split_whitespace().collect();
    (output.status.code().unwrap(), words.join(" "))
}

fn annotated(mut objects: Vec<Value>, key: &str, value: Option<&str>) -> Vec<Value> {
    objects[0] = objects[0].take().annotated(key, value);
    objects
}

fn with_c_isolated(mut objects: Vec<Value>) -> Vec<Value> {
    let own = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "zonewise"}});
    objects.push(own.annotated("zonewise.dev/isolate", "c until 2999-01-01T00:00:00Z"));
    objects
}

#[test]
fn a_full_pod_in_an_isolated_zone_is_an_overload() {
    let objects = with_c_isolated(objects(C_IS_FULL));
    let (status, text) = run(&objects, "explain web --fail-on overload");
    assert!(text.contains("uses 100%"), "{text}");
    assert_eq!(status, 1);
}

#[test]
fn pods_that_fail_their_probes_are_a_problem_even_if_all_do() {
    for failing in [1, 2] {
        let mut objects = objects(&[("a", 0), ("b", 0)]);
        let endpoints = objects[1]["endpoints"].as_array_mut().unwrap();
        for endpoint in &mut endpoints[..failing] {
            endpoint["conditions"] = json!({"ready": true, "serving": false});
        }
        let (_, text) = run(&objects, "explain web");
        assert!(text.contains(&format!("to {failing} dead pod")), "{text}");
    }
}

#[test]
fn a_load_is_uneven_only_if_the_pods_are_known_to_have_headroom() {
    for (capacity, is_uneven) in [(Some("1"), true), (Some("105m"), false), (None, false)] {
        let objects = annotated(
            annotated(objects(UNEVEN), SWITCH, Some("false")),
            CAPACITY,
            capacity,
        );
        let (status, list) = run(&objects, "explain --fail-on overload");
        assert_eq!(status, 1);
        assert_eq!(list.contains("uneven"), is_uneven, "{list}");
        assert_eq!(list.contains("overloads: none"), is_uneven, "{list}");
        assert_eq!(
            list.to_lowercase().contains("overloaded"),
            !is_uneven,
            "{list}"
        );
        let (_, json) = run(&objects, "explain -ojson");
        assert!(json.contains(r#""overloaded": true"#), "{json}");
    }
}

#[test]
fn an_uneven_load_beyond_the_limit_is_no_overload() {
    let objects = annotated(objects(UNEVEN), SWITCH, Some("false"));
    let mut objects = annotated(objects, CAPACITY, Some("1"));
    let mut first = objects[0].clone();
    first["metadata"]["name"] = json!("api");
    objects.push(first);
    for form in ["-A", "-A -owide"] {
        let (_, list) = run(&objects, &format!("explain {form} --sort name --limit 1"));
        assert!(list.contains("overloads: none"), "{list}");
        assert!(list.contains("1 uneven"), "{list}");
    }
}

#[test]
fn the_gate_calls_a_load_what_the_totals_call_it() {
    for (capacity, cause) in [("1", "shop/web: uneven"), ("105m", "shop/web: overload")] {
        let objects = annotated(objects(UNEVEN), SWITCH, Some("false"));
        let folder = Folder::with(
            "a",
            documents(&annotated(objects, CAPACITY, Some(capacity))),
        );
        for form in ["-A", "web", "-owide", "-ojson", "web -oslices"] {
            let output = folder.run(&format!("explain {form} --fail-on overload -f a"));
            assert_eq!(output.status.code(), Some(1), "{form}");
            assert!(stderr(&output).contains(cause), "{}", stderr(&output));
        }
    }
}

#[test]
fn a_cordoned_zone_is_to_be_isolated_only_if_that_keeps_other_zones_away() {
    let lending = || with_need(objects(C_LENDS));
    for (mut objects, flags, is_advised) in [
        (lending(), "", true),
        (lending(), " --mode Observe", false),
        (with_c_isolated(lending()), "", false),
        (annotated(lending(), SWITCH, Some("false")), "", false),
        (with_need(objects(LENT)), "", false),
        (objects(C_IS_FULL), "", false),
    ] {
        objects[4]["spec"]["unschedulable"] = true.into();
        let (_, text) = run(&objects, &format!("explain web{flags}"));
        assert!(text.contains("Every node in c is cordoned"), "{text}");
        assert_eq!(text.contains("isolate c --for"), is_advised, "{text}");
    }
}

#[test]
fn isolate_begins_with_the_pods_that_it_would_fill() {
    // Each zone needs 1.2 cores.
    for (pods, capacity, start) in [
        (
            LENT,
            Some("1"),
            "The isolation would fill a pod of shop/web in c (120% ",
        ),
        (
            C_LENDS,
            Some("800m"),
            "The isolation would fill a pod of shop/web outside c",
        ),
        (LENT, None, "Worst case"),
        (LENT, Some("2"), "Worst case"),
    ] {
        let objects = annotated(with_need(objects(pods)), CAPACITY, capacity);
        let (_, text) = run(&objects, "isolate c --dry-run");
        assert!(text.starts_with(start), "{text}");
        assert_eq!(text.contains("unknown"), capacity.is_none(), "{text}");
    }
}

#[test]
fn the_list_claims_a_spread_only_if_the_slices_have_it() {
    for (is_stored, words) in [(false, "lack the spread"), (true, "spreads the traffic")] {
        let mut objects = with_need(objects(C_IS_FULL));
        if is_stored {
            for pod in objects[1]["endpoints"].as_array_mut().unwrap() {
                *pod = pod.take().hinted(["a", "b", "c"]);
            }
        }
        let tuning = "2026-01-01T00:00:00Z spread=100,need=5";
        objects[1] = objects[1].take().annotated("zonewise.dev/tuning", tuning);
        let (_, list) = run(&objects, "explain");
        assert!(list.contains(words), "{list}");
    }
}
