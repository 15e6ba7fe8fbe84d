//! What a team sees that may read only its own Namespace.

use std::fmt::Write as _;
use std::process::Output;

use zonewise_test_support::{assert_generated, text_of};

use super::installed::serving;
use super::*;
use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;

const SLICES: &str = "/apis/discovery.k8s.io/v1";

/// Runs zonewise as a user with the role `admin` in `shop`.
async fn as_team(workloads: &[Workload], line: &str) -> Output {
    let objects: Vec<Value> = workloads.iter().flat_map(Workload::objects).collect();
    let of_kind = |kind| Vec::from_iter(objects.iter().filter(|it| it["kind"] == kind).cloned());
    let event = |time: &str, reason: &str, message: &str| json!({"metadata": {"name": reason}, "involvedObject": {}, "eventTime": time, "reason": reason, "message": message});
    let events = [
        event(
            "2026-01-01T10:20:00.000000Z",
            "BorrowingEnded",
            "No zone has borrowed pods.",
        ),
        event(
            "2026-01-01T10:00:00.000000Z",
            "BorrowingStarted",
            "zone-a borrows 1 from zone-b.",
        ),
    ];
    let mut server = FixedServer::new()
        .with(
            "/api/v1/namespaces/shop",
            &json!({"metadata": {"name": "shop"}}),
        )
        .with_list("/api/v1/namespaces/shop/services", &of_kind("Service"))
        .with_list(
            &format!("{SLICES}/namespaces/shop/endpointslices"),
            &of_kind("EndpointSlice"),
        )
        .with_list("/api/v1/namespaces/shop/events", &events);
    for path in [
        "/api/v1/nodes",
        "/api/v1/namespaces",
        "/api/v1/services",
        &format!("{SLICES}/endpointslices"),
    ] {
        server = server.with_fault(path, Fault::status(403, "Forbidden"));
    }
    let server = server.before(serving(workloads)).start();

    let mut command = crate::program::zonewise();
    command
        .env("KUBECONFIG", "no/such/file")
        .args(line.split(' '));
    command.arg(format!("--server=127.0.0.1:{}", server.port()));
    let output = tokio::task::spawn_blocking(move || command.output().unwrap());
    output.await.unwrap()
}

fn with_overlap() -> Workload {
    let web =
        Workload::new("shop/web", TWO_EACH, 400).annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap");
    let mut web = web.storing(actions::EVEN_WEIGHTS, "spread=0");
    web.hint_own_zones();
    web
}

#[tokio::test]
async fn the_commands_of_the_page_for_teams_work_without_nodes() {
    let page = text_of("docs/your-service.md");
    assert!(page.split_whitespace().count() <= 400);
    let lines = page
        .lines()
        .filter_map(|it| it.strip_prefix("zonewise explain "));
    let mut reports = String::new();
    for line in lines {
        let output = as_team(&[with_overlap()], &format!("explain {line}")).await;
        assert!(output.status.success(), "{}", stderr(&output));
        assert!(stderr(&output).contains("may not list nodes"));
        writeln!(reports, "$ zonewise explain {line}\n{}", stdout(&output)).unwrap();
    }
    for part in ["zone-a", "zone-c", "Events of shop/web"] {
        assert!(reports.contains(part), "{part} in {reports}");
    }
    assert_generated(
        "tests/process/golden/team-text.txt",
        &reports,
        "golden-reports",
    );
}

#[tokio::test]
async fn guessed_zones_show_no_drift_and_no_capacity() {
    // Kubernetes' Auto gives these hints if zone a has half of the nodes.
    let mut web = Workload::new("shop/web", [4, 2, 2], 300).annotated(TOPOLOGY_MODE, "Auto");
    web.hint_own_zones();
    let output = as_team(&[web], "explain -n shop web -o json").await;
    let report: Value = serde_json::from_str(stdout(&output)).unwrap();
    let record = &report["services"][0];
    assert_eq!(record["reason"], "IncompleteInput");
    assert_eq!(record["drifted"], false);
    assert_eq!(record["verdict"]["state"], "NotMeasured");
    assert_eq!(report["capacity"]["zones"], json!([]));
    assert_eq!(
        report["events"]["shop/web"][0]["reason"],
        "BorrowingStarted"
    );
}

#[tokio::test]
async fn no_gate_and_no_plan_rests_on_guessed_zones() {
    for line in [
        "explain -n shop --fail-on drift",
        "explain -n shop --safety-net",
        "recommend -n shop",
    ] {
        let output = as_team(&[with_overlap()], line).await;
        assert_eq!(output.status.code(), Some(2), "{line}");
    }
}

#[tokio::test]
async fn pods_in_one_zone_say_nothing_about_the_cluster() {
    let web = Workload::new("shop/web", [3, 0, 0], 300).in_same_zone();
    let output = as_team(&[web], "explain -n shop web").await;
    let report = in_one_line(stdout(&output));
    assert!(
        !report.contains("counted nodes") && !report.contains("can't protect"),
        "{report}"
    );
    assert!(report.contains("are a guess"), "{report}");
    for claim in ["All is well", "add 1 pod", "Moving pods"] {
        assert!(!report.contains(claim), "{report}");
    }
}

#[tokio::test]
async fn the_list_shows_a_full_pod_under_hints_that_need_nodes() {
    let mut web = Workload::new("shop/web", [4, 2, 2], 990).annotated(TOPOLOGY_MODE, "Auto");
    web.hint_own_zones();
    let output = as_team(&[web], "explain -n shop").await;
    let report = in_one_line(stdout(&output));
    assert!(
        report.contains("a pod is overloaded; input lacks Nodes"),
        "{report}"
    );
}
