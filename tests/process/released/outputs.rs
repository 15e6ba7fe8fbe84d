//! The exit codes, JSON keys, routes and counters of rejections of the last release.

use serde_json::{Value, json};
use zonewise_test_support::released::{Facts, Interface, json_keys, recording, series};
use zonewise_test_support::workloads::{Workload, dump, nodes};

use crate::binary::{Serve, Setup};
use crate::cluster;
use crate::dumps::Folder;
use crate::program::zonewise;
use crate::wait::blocking::until;

/// They run in a folder with the inputs of the release.
const CALLS: [&str; 39] = [
    "explain -A -f cluster.yaml -o json",
    "explain -A -f cluster.yaml -o slices",
    "explain -A -f cluster.yaml --fail-on strip",
    "explain -n shop web -f cluster.yaml",
    "explain -n shop no-such-service -f cluster.yaml",
    "demo --once -f cluster.yaml",
    "simulate --trace trace.jsonl -o json",
    "simulate --seed 7 --seeds 2 --events 20 --heuristic Auto,Overlap,PreferZone -o json",
    "completions bash",
    "version --client -o json",
    "explain -A -f cluster.yaml ./cluster.yaml",
    "explain -A -f cluster.yaml,./cluster.yaml",
    "demo --once -f cluster.yaml ./cluster.yaml",
    "simulate --trace trace.jsonl trace.jsonl",
    "explain -A -f cluster.yaml,measured-load.yaml -o json --sort overload",
    "explain -A -f cluster.yaml,measured-load.yaml -o json --limit 3",
    "explain -A -f cluster.yaml,measured-load.yaml --fail-on overload",
    "explain -A -f cluster.yaml --fail-on overload",
    "isolate zone-a -f cluster.yaml --dry-run -o json",
    "isolate no-such-zone -f cluster.yaml --dry-run",
    "simulate --demand cpu --services 4 --windows 20 -o json",
    "simulate --demand callers --services 4 --windows 20 -o json",
    "explain -A -f cluster.yaml --fail-on invalid",
    "isolate -f cluster.yaml -o json",
    "simulate --demand day --services 2 --windows 20 -o json",
    "simulate --demand lost-zone --services 4 --windows 20 -o json",
    "simulate --demand together --connection-minutes 5 --services 4 --windows 20 -o json",
    "simulate --demand together --utilization 0.5 --services 4 --windows 20 -o json",
    "explain -A -f demo.yaml --safety-net -o json",
    "explain -A -f demo.yaml --safety-net --fail-on overload",
    "recommend -f demo.yaml -o json",
    "recommend -f demo.yaml -o kubectl",
    "recommend -f demo.yaml -n shop -o kustomize",
    "recommend -f demo.yaml shop/web -o values",
    "recommend -f demo.yaml shop/no-such-service",
    "recommend -f demo.yaml --fail-on actions",
    "explain -A -f demo.yaml -o json",
    "recommend -f demo.yaml -o wide",
    "recommend -f demo.yaml --own-settings -o kubectl",
];

/// A call or a route that is gone has lost its exit code or its status, so it needs an upgrade
/// step. That step covers its keys.
fn keys_of_deleted(release: &Interface, file: &str, subject: &str) -> Facts {
    assert!(recording().is_none(), "zonewise refuses {subject}");
    let mut facts = release.facts(file).remove(subject).unwrap_or_default();
    facts.retain(|fact| fact.starts_with('.'));
    facts
}

#[test]
fn released_calls_keep_their_exit_code_and_json_keys() {
    let release = Interface::last();
    release.assert_kept("calls.txt", &CALLS, |call| {
        let inputs = release.inputs();
        let mut program = zonewise();
        let output = program.args(call.split(' ')).current_dir(inputs.path());
        let output = output.output().unwrap();
        // Only clap refers to `--help`: the program does not know this call.
        if crate::binary::stderr(&output).contains("try '--help'") {
            return keys_of_deleted(&release, "calls.txt", call);
        }
        let mut facts = json_keys(&serde_json::from_slice(&output.stdout).unwrap_or_default());
        facts.insert(format!("exit code {}", output.status.code().unwrap()));
        facts
    });
}

/// The recorded calls leave out these keys, because the input decides which of them appear.
#[test]
fn the_changes_of_the_actions_keep_their_names() {
    let loaded = |key| Workload::new(key, [2; 3], 450);
    let kafka = json!({"spec": {"ports": [{"name": "kafka", "port": 9092}]}});
    let guess = Workload::new("shop/guess", [2; 3], 100).merged(&kafka);
    let grpc = json!({"spec": {"ports": [{"name": "grpc", "port": 80}]}});
    let workloads = [
        loaded("shop/loaded"),
        guess.annotated("recommend.zonewise.dev/follows-hints", "true"),
        Workload::new("shop/quiet", [2; 3], 90).merged(&grpc),
    ];
    let folder = Folder::with("a", dump(&nodes([8; 3]), &workloads));
    let output = folder.run("recommend loaded guess quiet -o json -f a");
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let of_loaded = json!({
        "service.kubernetes.io/topology-mode": "zonewise.dev/Overlap",
    });
    let of_quiet = json!({"zonewise.dev/safety-net": "true"});
    assert_eq!(report["services"][0]["change"]["annotations"], of_loaded);
    assert_eq!(report["services"][1]["change"]["annotations"], of_loaded);
    assert_eq!(report["services"][2]["change"]["annotations"], of_quiet);
    assert!(report["services"][2]["change"]["trafficDistribution"].is_string());
}

const ROUTES: [&str; 22] = [
    "webhook POST /mutate",
    "webhook POST /validate",
    "webhook GET /healthz",
    "webhook GET /readyz",
    "metrics GET /healthz",
    "metrics GET /readyz",
    "metrics GET /metrics",
    "status GET /",
    "status GET /api/v1/summary",
    "status GET /api/v1/nodes",
    "status GET /api/v1/services",
    "status GET /api/v1/services/shop/web",
    "status GET /api/v1/services?sort=endpoints&reverse=true&limit=1&offset=0&detail=rows",
    "status GET /api/v1/services?problems=true&search=check&labelSelector=!legacy&sort=in-zone",
    "status GET /api/v1/services?namespace=shop&names=web&sort=name&after=shop/a&detail=full",
    "status GET /api/v1/services?sort=overload",
    "status GET /api/v1/services?detail=fallbacks",
    "status GET /api/v1/services?unprotected=true",
    "status GET /api/v1/services?borrowing=true",
    "status GET /api/v1/services?lentPods=true",
    "status GET /api/v1/services?category=Skipped",
    "status GET /api/v1/savings",
];

#[test]
fn released_routes_answer_with_their_json_keys() {
    let release = Interface::last();
    let serve = Setup::new().cluster(&release.read("cluster.yaml")).start();
    release.assert_kept("routes.txt", &ROUTES, |route| {
        let words: Vec<&str> = route.split(' ').collect();
        let answer = match words[..] {
            ["webhook", "POST", path] => {
                let review = cluster::review("CREATE", &cluster::balanced(), None);
                serve.connect().post(path, review.to_string().as_bytes())
            }
            ["webhook", "GET", path] => serve.connect().get(path),
            ["metrics", "GET", path] => serve.get(path),
            ["status", "GET", path] => {
                until("the status is complete", || {
                    let summary = serve.status().get("/api/v1/summary").json();
                    summary["synced"] == true
                });
                serve.status().get(path)
            }
            _ => panic!("unknown kind of route: {route}"),
        };
        if answer.status == 400 && answer.text().contains("unknown ") {
            return keys_of_deleted(&release, "routes.txt", route);
        }
        let mut facts = json_keys(&serde_json::from_str(answer.text()).unwrap_or_default());
        facts.insert(format!("status {}", answer.status));
        facts
    });
}

/// These metrics have no series until a limit applies.
#[test]
fn released_metrics_count_rejections() {
    let serve = Serve::with(&[("--max-body-bytes", "1Ki"), ("--max-connections", "2")]);
    assert_eq!(serve.connect().post("/mutate", &[b' '; 2000]).status, 413);
    let idle = [(); 3].map(|()| std::net::TcpStream::connect(serve.webhook).unwrap());
    let rejections = || {
        let mut facts = series(serve.get("/metrics").text());
        facts.retain(|fact| fact.contains("_rejected_"));
        facts
    };
    until("a connection is closed", || rejections().len() >= 4);
    drop(idle);
    Interface::last().assert_kept("rejections.txt", &["/metrics"], |_| rejections());
}
