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
        let text = in_one_line(stdout(&output));
        assert!(text.contains("or other data is missing"), "{text}");
        assert!(!text.contains("The totals leave out"), "{text}");
    }
}

#[test]
fn a_service_that_can_not_be_judged_is_not_said_to_gain_nothing() {
    let services = [
        loaded("shop/web"),
        loaded("shop/web").in_same_zone(),
        loaded("shop/web").annotated(TOPOLOGY_MODE, "Auto"),
    ];
    // A fault without a field leaves the objects of its kind out.
    let faults = [
        ("Node", None),
        ("EndpointSlice", None),
        ("Service", Some("/spec/ports")),
        ("EndpointSlice", Some("/addressType")),
        ("EndpointSlice", Some("/metadata/labels/version")),
    ];
    for (number, service) in services.iter().enumerate() {
        for (kind, field) in faults {
            let all = nodes(EQUAL_ZONES).into_iter().chain(service.objects());
            let damaged = all.filter_map(|it| match field {
                _ if it["kind"] != kind => Some(it),
                Some(field) => Some(it.with(field, 5)),
                None => None,
            });
            let report = recommend(&folder(&damaged.collect::<Vec<_>>()), "");
            let case = format!("Service {number}, {kind} {field:?}: {report}");
            assert_eq!(report["withoutAnnotation"][0]["reason"], "NoData", "{case}");
            let row = &report["services"][0];
            assert_eq!(row["action"], "None", "{case}");
            assert!(row["message"].to_string().contains(kind), "{case}");
        }
    }
}

#[test]
fn no_annotation_takes_over_a_service_that_can_not_be_judged() {
    let auto = loaded("shop/api").annotated(TOPOLOGY_MODE, "Auto");
    let mut objects = nodes(EQUAL_ZONES);
    objects.extend(loaded("shop/web").objects());
    for object in auto.objects() {
        objects.push(match object["kind"].as_str() {
            Some("EndpointSlice") => object.with("/ports", "http"),
            _ => object,
        });
    }
    let report = recommend(&folder(&objects), "");
    assert_eq!(outcomes(&report), "web=Overlap, api=malformed object");

    let output = folder(&objects).run("recommend -f a");
    let text = in_one_line(stdout(&output));
    let expected = "No annotation for shop: it would give Overlap to shop/api, whose objects";
    assert!(text.contains(expected), "{text}");
}

#[test]
fn a_malformed_address_type_leaves_the_other_slices_without_advice() {
    let mut objects = nodes(EQUAL_ZONES);
    objects.extend(loaded("shop/web").objects());
    let slice = objects.iter().find(|it| it["kind"] == "EndpointSlice");
    let other = slice.unwrap().clone().with("/metadata/name", "other");
    objects.push(other.with("/addressType", 5));
    let output = folder(&objects).run("explain -f a shop/web -o json");
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let mut rows = report["services"].as_array().unwrap().iter();
    let row = rows.find(|it| it["addressType"] == "IPv4").unwrap();
    assert_eq!(row["measured"]["reason"], "IncompleteInput", "{report}");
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
