//! The report that the README shows.

use super::*;
use crate::prometheus_server::{Prometheus, cadvisor};

fn with_port(workload: Workload, name: &str, port: u16) -> Workload {
    workload.merged(&json!({"spec": {"ports": [{"name": name, "port": port}]}}))
}

#[test]
fn the_readme_shows_lines_that_recommend_prints_with_prometheus() {
    // Each Service has so many pods without hints, and each pod has so many bytes a second.
    let services = [
        (Workload::new("shop/web", [3, 3, 2], 550), 8, 10e6),
        (quiet("shop/search"), 6, 4e6),
        (with_port(loaded("shop/orders"), "grpc", 50051), 6, 3e6),
    ];
    let mut series = Vec::new();
    for (workload, pods, bytes) in &services {
        for pod in 0..*pods {
            let name = format!("{}-p{pod}", workload.name());
            series.extend(cadvisor("shop", &name, *bytes));
        }
    }
    let Some(prometheus) = Prometheus::with(&series).start() else {
        return;
    };
    let folder = cluster(&[], &services.map(|(workload, ..)| workload));
    let report = output(&folder, &format!("--prometheus-url {}", prometheus.url()));

    let page = std::fs::read_to_string("README.md").unwrap();
    let (_, rest) = page.split_once("```text\n").unwrap();
    let (shown, _) = rest.split_once("```").unwrap();
    assert!(shown.contains('$'), "{shown}");
    for line in shown.lines() {
        assert!(
            report.lines().any(|it| it == line),
            "{line}\nis not in\n{report}"
        );
    }
}
