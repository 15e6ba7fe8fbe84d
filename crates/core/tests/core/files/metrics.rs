//! PodMetrics in files.

use serde_json::json;

use super::{read, read_file, report};
use crate::dumps::{
    Folder, documents, gzip, hinted, is_doubled, list, metrics, old, raw, utf16, yaml,
};

#[test]
fn pod_metrics_are_read_in_each_form_and_position() {
    let (items, cluster) = (old(400), documents(&hinted()));
    let repeated = [metrics(400, "2026-01-01T01:01:00Z"), old(100)].concat();
    let forms = [
        yaml(&list("List", &items)).into_bytes(),
        list("List", &items).to_string().into_bytes(),
        documents(&repeated).into_bytes(),
        utf16(&documents(&items)),
        gzip(raw(&items).to_string()),
    ];
    for (index, form) in forms.iter().enumerate() {
        let folder = Folder::with("all/cluster.yaml", &cluster);
        folder.add("all/metrics.yaml", form);
        for files in [&["all"][..], &["all/metrics.yaml", "all/cluster.yaml"]] {
            let input = read(&folder, files);
            let report = report(&input);
            assert!(is_doubled(&report), "form {index}: {report}");
            assert_eq!(input.warnings, []);
        }
    }
}

#[test]
fn files_may_have_either_version() {
    for version in ["metrics.k8s.io/v1", "metrics.k8s.io/v1beta1"] {
        let mut items = old(400);
        let mut whole = raw(&items);
        for object in items.iter_mut().chain([&mut whole]) {
            object["apiVersion"] = json!(version);
        }
        for metrics in [items, vec![whole]] {
            let report = report(&read_file(documents(&[hinted(), metrics].concat())));
            assert!(is_doubled(&report), "{version}: {report}");
        }
    }
}
