//! What `explain` says about a pod behind a load balancer that could be hinted only for other zones.

use zonewise_files::Objects;

use super::{KEY, MODE, assert_names, case, doubts, figures, web};
use crate::builders::hints;
use crate::decisions::annotate;

const LENT: &str = "LentPod";

fn door() -> Objects {
    case("node-port-loses-its-zone")
}

#[test]
fn overlap_keeps_each_pod_in_its_own_zone() {
    let service = web(&door());
    assert_eq!(figures(service.row.after), "75% +17%");
    assert!(!doubts(&service).contains(&LENT));
}

#[test]
fn where_auto_lends_a_pod_overlap_ends_the_risk() {
    let mut objects = door();
    objects.services[0]["metadata"]["annotations"] = serde_json::json!({MODE: "Auto"});
    let service = web(&objects);
    assert_eq!(figures(service.row.after), "83% even");
    assert!(doubts(&service).contains(&LENT));
    assert_names(&service.row.why, &["external traffic"]);
    let facts = ["10.2.0.3", "Calico"];
    assert_names(&service.notes.concat(), &facts);

    let mut inside = objects.clone();
    inside.services[0]["spec"] = serde_json::json!({"clusterIP": "10.96.0.10"});
    assert!(!doubts(&web(&inside)).contains(&LENT));

    annotate(&mut objects.services[0], KEY, "Overlap");
    let service = web(&objects);
    assert_eq!(figures(service.row.after), "75% +17%");
    assert!(!doubts(&service).contains(&LENT));
}

#[test]
fn stored_hints_that_lend_a_pod_explain_why_less_stays_in_zone() {
    let mut objects = door();
    let endpoints = objects.slices[0]["endpoints"].as_array_mut().unwrap();
    for (endpoint, zone) in endpoints.iter_mut().zip("aacbbc".chars()) {
        endpoint["hints"] = hints([zone]);
    }
    let service = web(&objects);
    let figures = [service.row.now, service.row.after].map(figures);
    assert_eq!(figures, ["83% even", "75% +17%"]);
    assert!(doubts(&service).contains(&"StoredLentPod"));
    assert_names(&service.notes.concat(), &["stored hints", "10.2.0.3"]);
}

#[test]
fn a_remedy_under_which_auto_would_lend_a_pod_has_a_warning() {
    // Auto has no plan for 3/1/1 pods. One more gives 3/2/1, where it lends a pod of the first zone.
    let mut objects = door();
    objects.services[0]["metadata"]["annotations"] = serde_json::json!({MODE: "Auto"});
    let with_added_pod = web(&objects);
    assert!(doubts(&with_added_pod).contains(&LENT));
    assert!(!doubts(&with_added_pod).contains(&"LendingRemedy"));

    let endpoints = objects.slices[0]["endpoints"].as_array_mut().unwrap();
    endpoints.remove(3);
    let service = web(&objects);
    assert!(doubts(&service).contains(&"LendingRemedy"));
    assert_names(&service.notes.concat(), &["added pods", "Calico"]);

    objects.services[0]["spec"] = serde_json::json!({"clusterIP": "10.96.0.10"});
    assert!(!doubts(&web(&objects)).contains(&"LendingRemedy"));
}
