//! Dumps that lack a kind of object, or that were saved in parts.

use super::*;
use crate::dumps::list;

fn folder(objects: &[Value]) -> Folder {
    Folder::with("a", list("List", objects).to_string())
}

#[test]
fn a_dump_without_slices_or_nodes_allows_no_verdict() {
    let workloads = [
        loaded("shop/api").in_same_zone(),
        loaded("shop/off").annotated(TOPOLOGY_MODE, "Disabled"),
        loaded("shop/web"),
    ];
    for kind in ["EndpointSlice", "Node"] {
        let mut objects = nodes(EQUAL_ZONES);
        objects.extend(workloads.iter().flat_map(Workload::objects));
        objects.retain(|it| it["kind"] != kind);
        let report = recommend(&folder(&objects), "");
        assert_eq!(
            outcomes(&report),
            "api=not enough data, off=opted out, web=not enough data"
        );
        let message = report["services"][2]["message"].as_str().unwrap();
        assert!(message.contains(kind), "{message}");
        assert!(!report["caveats"].to_string().contains("zone"), "{report}");

        let output = folder(&objects).run("recommend -f a");
        let words: Vec<_> = stdout(&output).split_whitespace().collect();
        let text = words.join(" ");
        assert!(text.contains("or other data is missing"), "{text}");
        assert!(!text.contains("The totals leave out"), "{text}");
    }
}

#[test]
fn each_namespace_may_be_saved_at_another_time() {
    let mut objects = nodes(EQUAL_ZONES);
    for (key, minute) in [("blog/web", 10), ("pay/api", 20), ("shop/cart", 30)] {
        for mut object in loaded(key).objects() {
            if object["kind"] == "PodMetrics" {
                object["timestamp"] = format!("2026-01-01T01:{minute}:00Z").into();
            }
            objects.push(object);
        }
    }
    let report = recommend(&folder(&objects), "");
    assert_eq!(outcomes(&report), "web=Overlap, api=Overlap, cart=Overlap");
    assert_eq!(report["input"]["complete"], true);
}
