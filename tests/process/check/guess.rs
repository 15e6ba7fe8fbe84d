//! `check` and `explain` make the same guess about the data plane, from a cluster and from files.

use std::process::Output;

use serde_json::{Value, json};

use super::{CONFIG, finding_with, run_on, version};
use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::binary::{Setup, run_with_input, stderr, stdout};
use crate::builders::{Build as _, TOPOLOGY_MODE, hints};
use crate::wait::blocking::until;

const DAEMON_SETS: &str = "/apis/apps/v1/daemonsets";
const HEURISTIC: &str = "zonewise.dev/heuristic";
const OVERLAP: &str = "zonewise.dev/Overlap";

/// The objects of a file in `cases`. In most, the only Service is `media/thumbs`.
#[derive(Clone)]
struct Case(Vec<Value>);

impl Case {
    fn read(name: &str) -> Self {
        let text = std::fs::read_to_string(format!("tests/process/check/cases/{name}.yaml"));
        let text = text.unwrap();
        let objects = text.lines().filter(|line| line.starts_with('{'));
        Self(
            objects
                .map(|it| serde_json::from_str(it).unwrap())
                .collect(),
        )
    }

    fn object(&mut self, kind: &str) -> &mut Value {
        self.0.iter_mut().find(|it| it["kind"] == kind).unwrap()
    }

    fn annotated(mut self, kind: &str, key: &str, value: &str) -> Self {
        let object = self.object(kind);
        *object = object.take().annotated(key, value);
        self
    }

    /// Replaces the data plane's agent.
    fn running(mut self, name: &str, tag: &str) -> Self {
        let agent = self.object("DaemonSet");
        agent["metadata"]["name"] = name.into();
        let container = &mut agent["spec"]["template"]["spec"]["containers"][0];
        container["image"] = format!("{name}:{tag}").into();
        if name != "cilium" {
            container["name"] = name.into();
        }
        self
    }

    /// Hints each endpoint for its own zone, as zonewise does.
    fn hinted(mut self) -> Self {
        let endpoints = self.object("EndpointSlice")["endpoints"].as_array_mut();
        for endpoint in endpoints.unwrap() {
            endpoint["hints"] = hints(endpoint["zone"].as_str());
        }
        self
    }

    /// Sets the `topology-mode` that the warning about an unseen opt-in names.
    async fn repaired(self) -> Self {
        let (record, warnings) = self.explain(&[]).await;
        assert_eq!(doubts(&record), ["UnseenOptIn"]);
        let needs_auto = warnings[0].contains("needs topology-mode: Auto");
        self.annotated(
            "Service",
            TOPOLOGY_MODE,
            if needs_auto { "Auto" } else { OVERLAP },
        )
    }

    fn server(&self) -> FixedServer {
        self.added_to(FixedServer::new())
    }

    /// The answers that `server` has already take precedence.
    fn added_to(&self, mut server: FixedServer) -> FixedServer {
        let of = |kind: &str| -> Vec<Value> {
            let objects = self.0.iter().filter(|it| it["kind"] == kind);
            objects.cloned().collect()
        };
        for (kind, path) in [
            ("Node", "/api/v1/nodes"),
            ("Namespace", "/api/v1/namespaces"),
            ("Service", "/api/v1/services"),
            ("EndpointSlice", "/apis/discovery.k8s.io/v1/endpointslices"),
            ("DaemonSet", DAEMON_SETS),
            (
                "CiliumNodeConfig",
                "/apis/cilium.io/v2/namespaces/kube-system/ciliumnodeconfigs",
            ),
        ] {
            server = server.with_list(path, &of(kind));
        }
        for config in of("ConfigMap") {
            server = server.with(CONFIG, &config);
        }
        server.with("/version", &version())
    }

    async fn check(&self, flags: &[&str]) -> Value {
        finding_with(self.server(), "data-plane", &[&["--pre"], flags].concat()).await
    }

    fn explain_files(&self, flags: &[&str]) -> Output {
        let list = json!({"kind": "List", "items": self.0});
        run_with_input(
            &[&["explain", "-f", "-"], flags].concat(),
            &list.to_string(),
        )
    }

    /// The record of the Service and the warnings about hints, which must be the same for the cluster and for its files.
    async fn explain(&self, flags: &[&str]) -> (Value, Vec<String>) {
        let flags = [&["-A", "-o", "json"], flags].concat();
        let of_cluster = run_on(self.server(), &[&["explain"], &flags[..]].concat()).await;
        let [of_cluster, of_files] = [of_cluster, self.explain_files(&flags)].map(|output| {
            let report: Value = serde_json::from_str(stdout(&output)).unwrap();
            (report["services"][0].clone(), warnings(&output))
        });
        assert_eq!(of_cluster.1, of_files.1);
        for key in ["doubts", "now", "after", "placement"] {
            assert_eq!(of_cluster.0[key], of_files.0[key]);
        }
        of_cluster
    }
}

fn warnings(output: &Output) -> Vec<String> {
    let lines = stderr(output).lines();
    let about_hints = lines.filter(|it| it.starts_with("warning") && it.contains("ignores"));
    about_hints.map(str::to_owned).collect()
}

fn doubts(record: &Value) -> Vec<&str> {
    let all = record["doubts"].as_array().unwrap().iter();
    all.map(|doubt| doubt["kind"].as_str().unwrap()).collect()
}

fn has(line: &Value, key: &str, part: &str) -> bool {
    line[key].as_str().unwrap().contains(part)
}

#[tokio::test]
async fn check_calls_its_answer_a_guess() {
    let line = Case::read("cilium-gains").check(&[]).await;
    assert_eq!(line["status"], "ok", "{line:#}");
    assert!(has(&line, "message", "guess") && has(&line, "message", "helm test"));
}

#[tokio::test]
async fn check_names_the_services_that_resets_leave_unprotected() {
    let by_packet = json!({"enable-service-topology": "true"});
    let by_socket = by_packet.clone().with("/kube-proxy-replacement", "true");
    let node_port =
        json!({"spec": {"type": "NodePort", "ports": [{"port": 80, "nodePort": 30080}]}});
    let excluded = json!({}).annotated("zonewise.dev/safety-net", "false");
    let opted_in = json!({}).mode(OVERLAP);
    for (settings, change, remedy) in [
        (&by_packet, json!({}), Some("socketLB")),
        (&by_packet, excluded, None),
        (&by_packet, opted_in, None),
        (&by_socket, json!({}), None),
        (&by_socket, node_port, Some("without node ports")),
    ] {
        let mut case = Case::read("cilium-gains").hinted();
        case.object("ConfigMap")["data"] = settings.clone();
        let service = case.object("Service");
        *service = service.take().distribution("PreferClose").merged(&change);
        let slice = case.object("EndpointSlice");
        *slice = slice.take().by_controller();
        for flag in ["--pre", "--safety-net"] {
            let line = finding_with(case.server(), "safety-net", &[flag]).await;
            assert_eq!(has(&line, "message", "reset"), remedy.is_some(), "{line:#}");
            let Some(remedy) = remedy else { continue };
            assert_eq!(line["status"], "warning");
            assert_eq!(line["services"], json!(["media/thumbs"]));
            assert!(has(&line, "advice", remedy));
        }
    }
}

#[tokio::test]
async fn before_an_installation_check_names_each_namespace_with_only_auto() {
    let namespace = |name: &str| json!({"kind": "Namespace", "metadata": {"name": name}});
    let mut case = Case::read("cilium-gains");
    case.0.extend([
        namespace("old").annotated("service.kubernetes.io/topology-aware-hints", "auto"),
        namespace("auto").mode("Auto"),
        namespace("chosen")
            .mode("Auto")
            .annotated(HEURISTIC, "Auto"),
        namespace("disabled").mode("Disabled"),
    ]);
    let line = finding_with(case.server(), "existing-opt-ins", &["--pre"]).await;
    assert_eq!(line["status"], "warning", "{line:#}");
    let message = line["message"].as_str().unwrap();
    assert!(message.ends_with(" in auto, old"), "{message}");
    assert!(has(&line, "advice", &format!("{TOPOLOGY_MODE}-")));
}

#[tokio::test]
async fn a_decision_is_firm_if_the_data_plane_sees_its_opt_in() {
    let case = Case::read("cilium-gains").annotated("Service", TOPOLOGY_MODE, OVERLAP);
    let (record, warnings) = case.explain(&[]).await;
    assert_eq!((doubts(&record).len(), warnings.len()), (0, 0));
    assert_eq!(record["after"]["inZoneShare"], 1.0);
}

#[tokio::test]
async fn an_opt_in_that_the_data_plane_does_not_see_saves_nothing() {
    let cilium = Case::read("cilium-gains").hinted();
    let by_key = cilium.clone().annotated("Service", HEURISTIC, "Overlap");
    let by_namespace = cilium.clone().annotated("Namespace", HEURISTIC, "Overlap");
    for (case, flags) in [
        (by_key, &[][..]),
        (by_namespace, &[]),
        (cilium, &["--default-mode=Overlap"]),
        (Case::read("kube-proxy-behind").hinted(), &[]),
    ] {
        let line = case.check(flags).await;
        assert_eq!(line["status"], "warning", "{line:#}");
        assert_eq!(line["services"], json!(["media/thumbs"]));
        let (record, warnings) = case.explain(flags).await;
        assert_eq!(doubts(&record), ["UnseenOptIn"]);
        assert_eq!(record["now"]["inZoneShare"], 0.5);
        assert_eq!(record["after"]["inZoneShare"], 0.5);
        assert!(warnings.len() == 1 && warnings[0].contains("media/thumbs"));

        // Only `recommend` knows whether the setting is safe.
        assert!(
            has(&line, "advice", "zonewise recommend") && !has(&line, "advice", "topology-mode")
        );
        let repaired = case.annotated("Service", TOPOLOGY_MODE, OVERLAP);
        assert_eq!(repaired.check(flags).await["status"], "ok");
        let (record, warnings) = repaired.explain(flags).await;
        assert_eq!((doubts(&record).len(), warnings.len()), (0, 0));
        assert_eq!(record["now"]["inZoneShare"], 1.0);
    }
}

#[tokio::test]
async fn an_old_kube_proxy_is_one_warning_of_both_commands() {
    let by_image = Case::read("kube-proxy-behind").hinted();
    // A static pod has no DaemonSet, so the oldest node tells its version.
    let mut by_node = by_image.clone();
    by_node.0.retain(|it| it["kind"] != "DaemonSet");
    by_node.object("Node")["status"]["nodeInfo"]["kubeletVersion"] = "v1.30.9-gke.1".into();

    for case in [by_image, by_node] {
        let cause = "kube-proxy 1.30 needs topology-mode on the Service itself";
        let line = case.check(&[]).await;
        assert!(has(&line, "message", cause), "{line:#}");
        let versions = finding_with(case.server(), "versions", &["--pre"]).await;
        assert_eq!(versions["status"], "ok", "{versions:#}");

        let (record, warnings) = case.explain(&[]).await;
        assert_eq!(doubts(&record), ["UnseenOptIn"]);
        assert!(warnings.len() == 1 && warnings[0].contains(cause));
    }
}

#[tokio::test]
async fn the_data_plane_sees_what_the_warning_names() {
    let cilium = Case::read("cilium-gains");
    let antrea = cilium.clone().running("antrea-agent", "v2.1.0");
    let by_key = |case: &Case| {
        case.clone()
            .hinted()
            .annotated("Service", HEURISTIC, "Overlap")
    };
    for case in [by_key(&cilium), by_key(&antrea)] {
        let (record, warnings) = case.repaired().await.explain(&[]).await;
        assert_eq!((doubts(&record).len(), warnings.len()), (0, 0));
        assert_eq!(record["heuristic"], "Overlap");
        assert_eq!(record["after"]["inZoneShare"], 1.0);
    }
}

#[tokio::test]
async fn check_warns_of_the_rewrites_that_the_default_mode_would_cause() {
    let mut case = Case::read("cilium-gains");
    let service = case.object("Service").clone();
    let slice = case.object("EndpointSlice").clone().by_controller();
    for number in 0..201 {
        let name = format!("web-{number}");
        case.0.push(service.clone().with("/metadata/name", &*name));
        let slice = slice.clone().with("/metadata/name", &*name);
        case.0
            .push(slice.labelled("kubernetes.io/service-name", name));
    }
    for (mode, status) in [("None", Value::Null), ("Overlap", json!("warning"))] {
        let flags = ["--pre", "--default-mode", mode];
        let line = finding_with(case.server(), "rewrites", &flags).await;
        assert_eq!(line["status"], status, "{line:#}");
    }
}

#[tokio::test]
async fn an_unseen_opt_in_keeps_its_heuristic_beside_the_needed_setting() {
    let case = Case::read("cilium-gains").hinted();
    let case = case.annotated("Service", HEURISTIC, "Auto");
    let (record, warnings) = case.clone().repaired().await.explain(&[]).await;
    assert_eq!((doubts(&record).len(), warnings.len()), (0, 0));
    assert_eq!(record["heuristic"], "Auto");

    let problems = case.explain_files(&["--problems", "--fail-on", "strip,kept"]);
    assert!(problems.status.success() && stdout(&problems).contains("media/thumbs"));
    assert!(stdout(&case.explain_files(&["media/thumbs"])).contains("data plane"));
}

#[tokio::test]
async fn a_lent_pod_is_a_problem_where_the_data_plane_drops_its_traffic() {
    let mut case = Case::read("cilium-gains").annotated("Service", TOPOLOGY_MODE, "Auto");
    case.object("Service")["spec"]["type"] = "NodePort".into();
    case.object("Service")["spec"]["ports"][0]["nodePort"] = 30080.into();
    // With 3/1 pods, Auto lends one to the other zone.
    let endpoints = case.object("EndpointSlice")["endpoints"]
        .as_array_mut()
        .unwrap();
    let last = endpoints
        .iter_mut()
        .find(|it| it["zone"] == "west")
        .unwrap();
    last["zone"] = "east".into();
    last["nodeName"] = "east-0".into();
    assert_eq!(case.check(&[]).await["status"], "ok");
    let long = case.explain_files(&["media/thumbs"]);
    assert!(
        stdout(&long).contains("Auto hints pod 10.2.2.3"),
        "{long:?}"
    );

    let old = case.running("cilium", "v1.19.3");
    assert_eq!(old.explain(&[]).await.0["problem"], true);
    let line = old.check(&[]).await;
    assert_eq!(line["status"], "warning", "{line:#}");
    assert_eq!(line["services"], json!(["media/thumbs"]));
    let repaired = old.annotated("Service", HEURISTIC, "Overlap");
    assert_eq!(repaired.check(&[]).await["status"], "ok");
}

#[tokio::test]
async fn a_node_config_with_a_selector_may_apply_to_no_node() {
    let mut case = Case::read("cilium-override");
    case.object("CiliumNodeConfig")["spec"]["nodeSelector"] = json!({"matchLabels": {"x": "y"}});
    assert!(has(&case.check(&[]).await, "message", "may ignore"));
}

#[tokio::test]
async fn no_figure_is_firm_on_a_data_plane_that_ignores_hints() {
    let case = Case::read("cilium-managed");
    let (record, warnings) = case.explain(&[]).await;
    assert_eq!(doubts(&record), ["DataPlane"]);
    assert_eq!(warnings.len(), 1);

    assert!(stderr(&case.explain_files(&[])).starts_with(&warnings[0]));
    assert!(stdout(&case.explain_files(&["media/thumbs"])).contains("ignores"));
}

#[tokio::test]
async fn no_setting_is_advised_for_a_cilium_that_aks_manages() {
    let line = Case::read("cilium-managed").check(&[]).await;
    assert_eq!(line["status"], "warning", "{line:#}");
    assert!(has(&line, "advice", "AKS"), "{line:#}");
    assert!(!has(&line, "advice", "Helm") && !has(&line, "advice", "kubectl"));
}

#[tokio::test]
async fn a_node_config_overrides_the_config_map() {
    let mut case = Case::read("cilium-override");
    let line = case.check(&[]).await;
    assert_eq!(line["status"], "warning", "{line:#}");
    assert!(has(&line, "advice", "kube-system/no-zones"), "{line:#}");

    case.object("CiliumNodeConfig")["spec"]["defaults"]["enable-service-topology"] = "true".into();
    assert_eq!(case.check(&[]).await["status"], "ok");
}

#[tokio::test]
async fn explain_warns_of_a_data_plane_that_it_can_not_read_and_only_a_refusal_leaves_no_doubt() {
    const OVERRIDES: &str = "/apis/cilium.io/v2/namespaces/kube-system/ciliumnodeconfigs";
    let case = Case::read("cilium-gains");
    let forbidden = || Fault::status(403, "Forbidden");
    let failing = || Fault::status(500, "InternalError");
    for (path, fault, is_firm) in [
        (DAEMON_SETS, forbidden(), true),
        (CONFIG, forbidden(), true),
        (DAEMON_SETS, Fault::Silence, false),
        (DAEMON_SETS, Fault::Answer(200, "{".into()), false),
        (CONFIG, failing(), false),
        (OVERRIDES, failing(), false),
    ] {
        let server = case.added_to(FixedServer::new().with_fault(path, fault));
        let output = run_on(server, &["explain", "-A", "--safety-net", "-ojson"]).await;
        assert!(output.status.success());
        assert!(stderr(&output).contains("data plane is unknown"), "{path}");
        let report: Value = serde_json::from_str(stdout(&output)).unwrap();
        assert_eq!(doubts(&report["services"][0]).is_empty(), is_firm, "{path}");
    }
}

#[test]
fn advice_comes_with_the_risks_of_the_data_plane() {
    let mut without_settings = Case::read("cilium-gains");
    without_settings.0.retain(|it| it["kind"] != "ConfigMap");
    let without_fallback = Case::read("cilium-gains").running("cilium", "v1.18.0");
    for (case, risk) in [
        (without_settings, "may ignore"),
        (without_fallback, "1.18.0"),
    ] {
        let advice = case.explain_files(&["media/thumbs"]);
        assert!(stderr(&advice).contains(risk), "{advice:?}");
        assert!(!stderr(&case.explain_files(&["-A"])).contains(risk));
    }
}

#[tokio::test]
async fn a_malformed_daemon_set_is_a_doubt_only_if_it_may_be_the_data_plane() {
    for (name, expected) in [("cilium", &["DataPlane"][..]), ("logs", &[])] {
        let mut case = Case::read("cilium-gains").running(name, "v1.20.0");
        case.object("DaemonSet")["spec"]["template"] = 7.into();
        assert_eq!(doubts(&case.explain(&[]).await.0), expected);
    }
}

#[tokio::test]
async fn a_field_that_cilium_does_not_see_keeps_nothing_in_zone() {
    let (record, warnings) = Case::read("gain-denied-on-cilium").explain(&[]).await;
    assert_eq!(record["now"], record["withoutHints"]);
    assert_eq!((doubts(&record), warnings.len()), (vec!["UnseenOptIn"], 1));
}

#[tokio::test]
async fn ignored_hints_overload_no_pod_and_moved_pods_gain_nothing() {
    let (record, _) = Case::read("overload-of-ignored-hints")
        .explain(&["--safety-net=false"])
        .await;
    assert_eq!(record["problem"], false);
    assert_eq!(record["after"]["worstOverload"], 0.0);
    assert_eq!(record["placement"], Value::Null);
}

#[test]
fn every_sentence_names_the_opt_in_that_an_old_antrea_sees() {
    let output = Case::read("opt-in-for-old-antrea").explain_files(&["-ojson"]);
    assert!(stdout(&output).contains("topology-mode: Auto"));
    assert!(!stdout(&output).contains("zonewise.dev/Overlap"));
}

#[test]
fn a_replica_and_explain_agree_on_each_data_plane() {
    let cilium = "requirement=AnnotationOrPreferClose&dropsLentPods=true";
    for (name, query, expected) in [
        (
            "replica-and-explain-differ",
            "",
            &["OpenConnections", "", "PodTargets", "OpenConnections", ""][..],
        ),
        ("gain-denied-on-cilium", cilium, &["UnseenOptIn"]),
        ("overload-of-ignored-hints", cilium, &["UnseenOptIn"]),
        (
            "opt-in-for-old-antrea",
            "requirement=Auto",
            &["OneZone UnseenOptIn"],
        ),
        ("cilium-managed", "ignoringNodes=All", &["DataPlane"]),
    ] {
        let case = Case::read(name);
        let list = json!({"kind": "List", "items": case.0});
        let serve = Setup::new().cluster(&list.to_string()).start();
        let get = |path: &str| serve.status().get(&format!("/api/v1/{path}")).json();
        until("the replica is synced", || get("summary")["synced"] == true);
        let [full, rows] =
            ["full", "rows"].map(|it| get(&format!("services?sort=name&detail={it}&{query}")));

        let explained =
            case.explain_files(&["-ojson", "--safety-net=false", "--weights-from=capacity"]);
        let mut explained: Value = serde_json::from_str(stdout(&explained)).unwrap();
        for (index, expected) in expected.iter().enumerate() {
            let record = &mut explained["services"][index];
            assert_eq!(doubts(record).join(" "), *expected, "{name}");
            // A replica keeps too little of a slice for its patch.
            record["slices"][0]["patch"] = Value::Null;
            assert_eq!(full["services"][index], *record, "{name}");
            for key in ["doubts", "now", "after", "placement", "why"] {
                assert_eq!(rows["services"][index][key], record[key], "{name}");
            }
        }
        assert!(get("services?problems=true&requirement=Auto")["error"].is_string());
    }
}
