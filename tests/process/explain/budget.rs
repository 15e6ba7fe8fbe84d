//! `explain --gains` in a cluster with more gains than the limit on rewrites allows.

use std::process::{Command, Output};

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

    fn budget(&self) -> Value {
        let report: Value = serde_json::from_str(stdout(&self.explain("--gains -o json"))).unwrap();
        report["budget"].clone()
    }
}

/// The arguments of the command that ends a table, if it has one.
fn last_command(table: &Output) -> Option<Vec<&str>> {
    let line = stdout(table).lines().last()?.strip_prefix("  zonewise ")?;
    let (arguments, _file) = line.rsplit_once(" > ")?;
    Some(arguments.split(' ').collect())
}

fn warns(output: &Output) -> bool {
    stderr(output).contains("would rewrite")
}

#[test]
fn the_last_command_writes_the_best_gains_that_fit_beside_the_present_opt_ins() {
    let mut cluster = Cluster::new()
        .with("opted", 150, [1; 3], |it| it.mode(OVERLAP))
        .with("near", 5, [1; 3], |it| {
            it.distribution("PreferSameZone")
                .annotated("zonewise.dev/heuristic", "Overlap")
        })
        .with("stream", 5, [3; 3], |it| {
            it.with("/spec/ports", json!([{"port": 80, "appProtocol": "grpc"}]))
        })
        .plain("large", 50, [2; 3])
        .plain("small", 20, [1; 3]);
    // The best 50 gain 4 pods each, and the others 2.
    let budget = cluster.budget();
    let counts = ["present", "steps", "fitting", "withFitting"].map(|key| &budget[key]);
    assert_eq!(counts, [150, 70, 50, 200]);
    assert!((budget["gainShare"].as_f64().unwrap() - 200.0 / 240.0).abs() < 1e-6);

    let table = cluster.explain("--gains --sort name");
    assert!(warns(&table) && stdout(&table).starts_with("For the 75 Services"));
    assert_eq!(stdout(&table).matches("kubectl annotate").count(), 75);
    let patch = cluster.run(&last_command(&table).unwrap());
    assert!(!warns(&patch) && stderr(&patch).contains("shop/stream-0"));

    let services = serde_saphyr::from_multiple::<Value>(stdout(&patch)).unwrap();
    for service in &services {
        let name = service["metadata"]["name"].as_str().unwrap();
        assert!(!name.starts_with("small") && !name.starts_with("stream"));
        let mut stored = cluster.0.iter_mut();
        let stored = stored.find(|it| it["metadata"]["name"] == name).unwrap();
        json_patch::merge(stored, service);
    }
    let budget = cluster.budget();
    assert_eq!([&budget["present"], &budget["fitting"]], [200, 0]);
    assert_eq!(last_command(&cluster.explain("--gains")), None);
    assert!(!warns(&cluster.explain("")));
}

#[test]
fn every_output_keeps_each_gain_and_warns_past_the_limit() {
    let cluster = Cluster::new().plain("web", 201, [1; 3]);
    for format in ["table", "patch", "json"] {
        let all = cluster.explain(&format!("--gains -o {format}"));
        assert!(stderr(&all).contains("about 201 slices"), "{format}");
        assert!(stdout(&all).contains("web-99"), "{format}");
        assert!(!warns(
            &cluster.explain(&format!("--gains -o {format} --limit 200"))
        ));
    }
}

#[test]
fn a_patch_that_fits_needs_no_limit() {
    let table = Cluster::new().plain("web", 2, [1; 3]).explain("--gains");
    assert!(stdout(&table).starts_with("NAMESPACE/NAME"));
    let expected = ["explain", "-A", "--gains", "-f", "-", "-o", "patch"];
    assert_eq!(last_command(&table).unwrap(), expected);

    let without_gain = Cluster::new().plain("web", 2, [1, 0, 0]).explain("--gains");
    assert_eq!(last_command(&without_gain), None);
}

#[test]
fn the_default_mode_and_a_namespace_get_the_same_warning() {
    let mut cluster = Cluster::new().plain("web", 201, [1; 3]);
    assert!(!warns(&cluster.explain("")));
    assert!(warns(&cluster.explain("--default-mode Overlap")));
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}});
    cluster
        .0
        .push(namespace.annotated("zonewise.dev/heuristic", "Overlap"));
    assert!(warns(&cluster.explain("")));
}

#[test]
fn a_long_table_has_no_small_moves() {
    let moves = |count| {
        let cluster = Cluster::new()
            .plain("few", count, [4, 3, 2])
            .plain("skewed", 1, [4, 1, 1]);
        stdout(&cluster.explain("--gains"))
            .matches("moving pods")
            .count()
    };
    assert_eq!([moves(19), moves(20)], [20, 1]);
}

fn gain_doubts(service: &Value, slice: &Value) -> Value {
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
    assert_eq!(
        gain_doubts(&plain, &pods),
        json!(["Kafka", "OpenConnections"])
    );
    let http = plain.with("/appProtocol", "http");
    assert_eq!(gain_doubts(&http, &pods), json!([]));
    let istiod = json!({"name": "https-dns", "port": 15012});
    assert_eq!(gain_doubts(&istiod, &istiod), json!(["OpenConnections"]));
}

#[test]
fn the_budget_of_a_selection_counts_the_whole_cluster() {
    let mut cluster = Cluster::new()
        .with("opted", 200, [1; 3], |it| it.mode(OVERLAP))
        .plain("new", 1, [1; 3]);
    let budget = |cluster: &Cluster| {
        let output = cluster.explain("--gains -o json blog/new-0");
        let report: Value = serde_json::from_str(stdout(&output)).unwrap();
        json!(["present", "fitting", "complete"].map(|key| &report["budget"][key]))
    };
    assert_eq!(cluster.budget()["complete"], false);
    for object in cluster.0.iter_mut().rev().take(2) {
        object["metadata"]["namespace"] = json!("blog");
    }
    assert_eq!(budget(&cluster), json!([200, 0, true]));
    let table = cluster.explain("--gains");
    assert!(warns(&table) && !stderr(&table).contains("--limit"));

    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}});
    cluster
        .0
        .push(namespace.annotated("zonewise.dev/mode", "Off"));
    assert_eq!(budget(&cluster), json!([0, 1, true]));
}

#[test]
fn the_last_command_repeats_no_pipe_or_line_break_and_overwrites_no_file() {
    let cluster = Cluster::new().plain("web", 1, [1; 3]);
    let list = json!({"kind": "List", "items": cluster.0}).to_string();
    for (file, flags, end) in [
        ("hints.yaml", "-f .", "-f . -o patch > new-hints.yaml"),
        ("hints.yaml", "-f hints.yaml", "> new-hints.yaml"),
        ("hints.yaml", "-f - <hints.yaml", "> new-hints.yaml"),
        ("a", "-f - <a", "-f - -o patch > hints.yaml"),
        ("a", "-f <(cat a)", "-f FILE -o patch > hints.yaml"),
        ("a\nb", "-f 'a\nb'", "-f FILE -o patch > hints.yaml"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(file), &list).unwrap();
        let line = format!("\"$0\" explain --gains {flags}");
        let mut shell = Command::new("bash");
        shell.args(["-c", &line, env!("CARGO_BIN_EXE_zonewise")]);
        let output = shell.current_dir(folder.path()).output().unwrap();
        assert!(stdout(&output).trim_end().ends_with(end), "{output:?}");
        let says_why = stdout(&output).contains("hints.yaml exists");
        assert_eq!(says_why, file == "hints.yaml", "{output:?}");
    }
}

#[test]
fn an_opted_in_service_without_a_gain_hears_of_the_pod_that_it_lacks() {
    let mut cluster = Cluster::new().with("web", 1, [2, 1, 0], |it| it.mode(OVERLAP));
    cluster.0.remove(2);
    assert!(stderr(&cluster.explain("--gains")).contains("1 more pod"));
}
