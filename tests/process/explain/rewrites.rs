//! `explain` in clusters with many Services: the limit on rewrites, and caveats by port.

use std::process::Output;

use serde_json::{Value, json};

use crate::binary::{run_with_input, stderr, stdout};
use crate::builders::{self, Build as _};

const ZONES: [&str; 3] = ["a", "b", "c"];
const OVERLAP: &str = "zonewise.dev/Overlap";

struct Cluster(Vec<Value>);

impl Cluster {
    fn new() -> Self {
        Self(ZONES.map(|zone| builders::node(zone, zone, 4)).to_vec())
    }

    /// Adds the Services `name-0`, `name-1` and so on, with these `pods` in each zone.
    fn with(
        mut self,
        name: &str,
        count: usize,
        pods: [usize; 3],
        change: fn(Value) -> Value,
    ) -> Self {
        for number in 0..count {
            let name = format!("{name}-{number}");
            let zones = ZONES.iter().zip(pods);
            let zones = zones.flat_map(|(zone, pods)| std::iter::repeat_n(zone, pods));
            let endpoint =
                |(zone, host)| builders::endpoint(format!("10.0.0.{host}")).in_zone(zone);
            let endpoints = zones.zip(1..).map(endpoint);
            self.0.push(change(builders::service(&name)));
            self.0
                .push(builders::slice(&name, &name, endpoints).by_controller());
        }
        self
    }

    fn plain(self, name: &str, count: usize, pods: [usize; 3]) -> Self {
        self.with(name, count, pods, |service| service)
    }

    fn run(&self, arguments: &[&str]) -> Output {
        let list = json!({"kind": "List", "items": self.0});
        let output = run_with_input(arguments, &list.to_string());
        assert!(output.status.success(), "{}", stderr(&output));
        output
    }

    fn explain(&self, flags: &str) -> Output {
        let line = format!("explain -A -f - {flags}");
        self.run(&line.split_whitespace().collect::<Vec<_>>())
    }
}

fn warns(output: &Output) -> bool {
    stderr(output).contains("would rewrite")
}

#[test]
fn every_output_warns_if_the_decisions_pass_the_limit() {
    let opted_in = |count| Cluster::new().with("web", count, [1; 3], |it| it.mode(OVERLAP));
    for format in ["table", "wide", "json"] {
        let flags = format!("-o {format}");
        let all = opted_in(201).explain(&flags);
        assert!(stderr(&all).contains("about 201 slices"), "{format}");
        assert!(stdout(&all).contains("web-99"), "{format}");
        assert!(!warns(&opted_in(200).explain(&flags)), "{format}");
    }
}

#[test]
fn the_default_mode_and_a_namespace_get_the_same_warning_unless_zonewise_keeps_the_limit() {
    for (heuristic, passes_limit) in [("Auto", true), ("Overlap", false)] {
        let mut cluster = Cluster::new().plain("web", 201, [1; 3]);
        assert!(!warns(&cluster.explain("")));
        let by_default = cluster.explain(&format!("--default-mode {heuristic}"));
        assert_eq!(warns(&by_default), passes_limit);
        let namespace = json!({"kind": "Namespace", "metadata": {"name": "shop"}});
        let namespace = namespace.annotated("zonewise.dev/heuristic", heuristic);
        cluster.0.push(namespace);
        assert_eq!(warns(&cluster.explain("")), passes_limit);
    }
}

fn doubts(service: &Value, slice: &Value) -> Value {
    let mut cluster = Cluster::new().plain("web", 1, [1; 3]);
    cluster.0[3]["spec"]["ports"] = json!([service]);
    cluster.0[4]["ports"] = json!([slice]);
    let report: Value = serde_json::from_str(stdout(&cluster.explain("-o json"))).unwrap();
    let doubts = report["services"][0]["doubts"].as_array().into_iter();
    doubts.flatten().map(|it| it["kind"].clone()).collect()
}

#[test]
fn app_protocol_http_lifts_the_doubt_and_istiod_has_it() {
    let pods = json!({"name": "api", "port": 9092});
    let plain = json!({"name": "api", "port": 80});
    assert_eq!(doubts(&plain, &pods), json!(["Kafka", "OpenConnections"]));
    let http = plain.with("/appProtocol", "http");
    assert_eq!(doubts(&http, &pods), json!([]));
    let istiod = json!({"name": "https-dns", "port": 15012});
    assert_eq!(doubts(&istiod, &istiod), json!(["OpenConnections"]));
}

#[test]
fn an_opted_in_service_hears_of_the_pod_that_it_lacks() {
    let mut cluster = Cluster::new().with("web", 1, [2, 1, 0], |it| it.mode(OVERLAP));
    cluster.0.remove(2);
    let list = cluster.explain("");
    assert!(stdout(&list).contains("1 more pod"), "{list:?}");
}
