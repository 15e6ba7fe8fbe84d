//! `zonewise recommend`. The cluster tests apply its output with the real Kustomize and kubectl.

mod actions;
mod advisor;
mod bypass;
mod cilium_mesh;
mod comparison;
mod fargate;
mod grpc;
mod input;
mod installed;
mod kubelets;
mod like_explain;
mod named;
mod namespaces;
mod one_step;
mod plan;
mod ports_and_routes;
mod protocols;
mod random;
mod readme;
mod reasons;
mod remedies;
mod report;
mod resets;
mod savings;
mod steps;
mod team;
mod threads;
mod threshold;
mod tools;
mod undo;
mod values;
mod weighing;

use serde_json::{Value, json};
use zonewise_test_support::workloads::{SAFETY_NET, SPREAD, TOPOLOGY_MODE, Workload, dump, nodes};

use crate::binary::{stderr, stdout};
use crate::builders::Build as _;
use crate::dumps::Folder;

const FOLLOWS_HINTS: &str = "recommend.zonewise.dev/follows-hints";
const WITHOUT_NET: &str = "--safety-net=false";
const EQUAL_ZONES: [u32; 3] = [8, 8, 8];
const TWO_EACH: [usize; 3] = [2, 2, 2];

/// Even its smallest zone could carry all of its traffic.
fn quiet(key: &str) -> Workload {
    Workload::new(key, TWO_EACH, 100)
}

/// All of its traffic in one zone would need 135 % of a pod.
fn loaded(key: &str) -> Workload {
    Workload::new(key, TWO_EACH, 450)
}

/// With weights that do not follow the load, a Service gets no safe start.
fn without_start(workload: Workload) -> Workload {
    workload.annotated("zonewise.dev/weights-from", "capacity")
}

/// A folder with the cluster in the file `a`.
fn cluster(others: &[Value], workloads: &[Workload]) -> Folder {
    let others = [&nodes(EQUAL_ZONES), others].concat();
    Folder::with("a", dump(&others, workloads))
}

/// A data plane that no Namespace's annotation reaches, so that a candidate gets `PreferSameZone`.
fn on_cilium() -> Vec<Value> {
    resets::cilium(&["bpf-lb-sock"])
}

#[track_caller]
fn output(folder: &Folder, arguments: &str) -> String {
    let output = folder.run(format!("recommend -f a {arguments}").trim_end());
    assert!(output.status.success(), "{}", stderr(&output));
    stdout(&output).to_owned()
}

#[track_caller]
fn recommend(folder: &Folder, arguments: &str) -> Value {
    let arguments = format!("-o json {arguments}");
    serde_json::from_str(&output(folder, &arguments)).unwrap()
}

/// The entry of a cluster's only Service.
#[track_caller]
fn advice_for(workload: Workload) -> Value {
    recommend(&cluster(&[], &[workload]), "")["services"][0].take()
}

/// The action, or else the reason for none.
fn outcome(service: &Value) -> &str {
    let key = if service["action"] == "None" {
        "reason"
    } else {
        "action"
    };
    service[key].as_str().unwrap()
}

/// `name=outcome` for each Service.
fn outcomes(report: &Value) -> String {
    let services = report["services"].as_array().unwrap().iter();
    let items = services.map(|it| format!("{}={}", it["name"].as_str().unwrap(), outcome(it)));
    items.collect::<Vec<_>>().join(", ")
}

/// The words of a text, with one space between them.
fn in_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The percentages now, after the first step and in the end.
fn steps(figures: &Value) -> [String; 3] {
    ["now", "firstStep", "end"].map(|key| format!("{:.0}", 100.0 * figures[key].as_f64().unwrap()))
}
