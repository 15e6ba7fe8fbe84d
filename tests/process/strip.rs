//! What `strip` selects and says. The cluster tests check its writes.

use serde_json::{Value, json};
use zonewise_test_support::workloads::{SPREAD, TOPOLOGY_MODE, Workload, nodes};

use crate::api_server::fixed::FixedServer;
use crate::binary::{stderr, stdout};
use crate::builders::Build as _;
use crate::check::run_on;

const OVERLAP: &str = "zonewise.dev/Overlap";

/// Each pod serves its own zone.
fn hinted(key: &str, pods: [usize; 3], mode: &str) -> Workload {
    let mut workload = Workload::new(key, pods, 100).annotated(TOPOLOGY_MODE, mode);
    workload.hint_own_zones();
    workload
}

/// A cluster without zonewise. It answers each patch with a slice that has no hints.
fn uninstalled(workloads: &[Workload]) -> FixedServer {
    with_namespaces(workloads, &[])
}

fn with_namespaces(workloads: &[Workload], namespaces: &[Value]) -> FixedServer {
    let mut server = FixedServer::new()
        .with_list("/api/v1/nodes", &nodes([8; 3]))
        .with_list("/api/v1/namespaces", namespaces);
    let objects = workloads.iter().flat_map(Workload::objects);
    let objects: Vec<Value> = objects
        .map(|it| it.with("/metadata/resourceVersion", "1"))
        .collect();
    for (kind, group, plural) in [
        ("Service", "/api/v1", "services"),
        (
            "EndpointSlice",
            "/apis/discovery.k8s.io/v1",
            "endpointslices",
        ),
    ] {
        let mut all = objects.clone();
        all.retain(|it| it["kind"] == kind);
        server = server.with_list(&format!("{group}/{plural}"), &all);
        for object in &all {
            let [space, name] =
                ["namespace", "name"].map(|it| object["metadata"][it].as_str().unwrap());
            let mut neighbours = all.clone();
            neighbours.retain(|it| it["metadata"]["namespace"] == space);
            let path = format!("{group}/namespaces/{space}/{plural}");
            server = server.with_list(&path, &neighbours).with(
                &format!("{path}/{name}"),
                &object.clone().without("/endpoints"),
            );
        }
    }
    server
}

/// The slices that would lose hints, and standard error.
async fn dry_run(server: FixedServer, arguments: &str) -> (String, String) {
    let line = format!("strip --dry-run {arguments}");
    let output = run_on(server, &line.split(' ').collect::<Vec<_>>()).await;
    let lines = stdout(&output).lines();
    let slices = lines.filter_map(|it| Some(it.split_once(" would lose")?.0));
    (
        slices.collect::<Vec<_>>().join(" "),
        stderr(&output).to_owned(),
    )
}

#[tokio::test]
async fn a_name_may_have_its_namespace() {
    let workloads =
        ["blog/api", "blog/web", "shop/api", "shop/web"].map(|it| hinted(it, [2; 3], OVERLAP));
    for (arguments, expected, error) in [
        ("shop/web", "shop/web-0", ""),
        ("-n shop web svc/api", "shop/api-0 shop/web-0", ""),
        ("shop/web blog/api", "blog/api-0 shop/web-0", ""),
        ("-A web shop/api", "blog/web-0 shop/api-0 shop/web-0", ""),
        ("shop/web pay/web", "", "no Service pay/web"),
        ("-n blog shop/web", "", "-n names blog"),
        ("/web", "", "not a valid"),
    ] {
        let (slices, text) = dry_run(uninstalled(&workloads), arguments).await;
        assert_eq!(slices, expected, "{arguments}: {text}");
        assert!(text.contains(error), "{arguments}: {text}");
    }
}

#[tokio::test]
async fn the_hints_of_kubernetes_auto_stay_and_no_setting_is_added() {
    let lending = |key, pods, lent: usize, zone: usize| {
        let mut workload = hinted(key, pods, "Auto");
        workload.hints[lent] = vec![crate::cluster::ZONES[zone].to_owned()];
        workload
    };
    let workloads = [
        hinted("shop/even", [2; 3], "Auto"),
        lending("shop/lends", [3, 2, 1], 0, 2),
        // Kubernetes would write other hints for these two, and none for the last.
        lending("shop/moved", [2; 3], 0, 2),
        hinted("shop/skewed", [3, 2, 1], "Auto"),
        hinted("shop/tiny", [1, 1, 0], "Auto"),
    ];
    let (slices, text) = dry_run(uninstalled(&workloads), "-A").await;
    assert_eq!(slices, "shop/moved-0 shop/skewed-0 shop/tiny-0", "{text}");
    assert!(
        text.contains("kubectl patch") && !text.contains("zonewise.dev"),
        "{text}"
    );
}

#[tokio::test]
async fn a_spread_that_remains_is_named() {
    let workloads = [
        Workload::new("shop/web", [2; 3], 100).annotated(SPREAD, "100%"),
        Workload::new("shop/api", [2; 3], 100),
        Workload::new("blog/site", [2; 3], 100),
    ];
    let blog = [json!({"metadata": {"name": "blog"}}).annotated(SPREAD, "50%")];
    let server = || with_namespaces(&workloads, &blog);
    let (_, text) = dry_run(server(), "-A").await;
    assert!(
        text.contains("spread stays on Namespace blog, shop/web."),
        "{text}"
    );
    let (_, text) = dry_run(server(), "shop/api").await;
    assert!(!text.contains(SPREAD), "{text}");
}
