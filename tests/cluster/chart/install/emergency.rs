//! Runs the emergency stop of docs/incident.md in bash.

use std::os::unix::fs::symlink;
use std::process::Command;

use k8s_openapi::api::core::v1::{Pod, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::ResourceExt as _;
use kube::api::{Api, ListParams, PostParams};
use serde_json::{Value, json};

use super::env::{InstallEnv, NAMESPACE, json_of};
use super::hints::{add_pods, are_hinted, create_services, is_starting, write};
use super::lifecycle::chart_with;
use super::pods::roll_out;
use crate::chart::helm::{output_of, text};
use crate::chart::tools::text_of;
use crate::support::endpoint::{With as _, of_pods, ready, uneven};
use crate::support::objects::{no_selector, service, slice};
use crate::support::program::{binary, unconfigured};
use crate::support::wait::eventually;
use crate::support::{plane, port_forward, slices};

/// The slices whose hints are another controller's. The webhook's selectors exclude them.
const FOREIGN: [&str; 2] = ["default/elsewhere", "shop/skipped"];

/// How the manual selects the webhook configurations. The notes know their name.
const BY_LABEL: &str = "-l zonewise.dev/part=webhook";

/// The first blocks of commands after a heading of the manual.
pub fn commands<const N: usize>(page: &str, heading: &str) -> [Vec<String>; N] {
    let page = text_of(format!("docs/{page}"));
    let (_, section) = page
        .split_once(&format!("## {heading}\n"))
        .expect("a section");
    let mut blocks = section.split("```sh\n").skip(1);
    [(); N].map(|()| {
        let lines = blocks.next().expect("there are commands").lines();
        let lines = lines.take_while(|line| *line != "```");
        lines.map(str::to_owned).collect()
    })
}

/// Runs a line of the manual in bash.
async fn shell(env: &InstallEnv, line: &str) -> Result<String, String> {
    const PROGRAMS: &str = r#"kubectl() { "$PLANE" kubectl "$@"; }; helm() { "$HELM" "$@"; }; zonewise() { "$BINARY" "$@"; }"#;
    let mut bash = unconfigured(Command::new("bash"));
    bash.args(["-c", &format!("set -o pipefail; {PROGRAMS}; {line}")])
        .current_dir(env.dir())
        .env("HOME", env.dir())
        .env("KUBECONFIG", env.kubeconfig())
        .env("PLANE", plane::program())
        .env("HELM", env.helm.command(&[]).get_program())
        .env("BINARY", binary());
    let output = tokio::task::spawn_blocking(move || bash.output()).await;
    output_of(&output.expect("the task ends").expect("bash runs"))
}

/// Returns the last command's standard output and error.
pub async fn run(env: &InstallEnv, lines: &[impl AsRef<str>]) -> String {
    let mut last = String::new();
    for line in lines.iter().map(AsRef::as_ref) {
        let output = shell(env, &format!("{line} 2>&1")).await;
        last = output.unwrap_or_else(|error| panic!("{line}: {error}"));
    }
    last
}

/// Installs the chart from where the manual's commands expect it. Returns the notes.
pub fn install(env: &InstallEnv, values: &Value) -> String {
    let charts = env.dir().join("charts");
    std::fs::create_dir(&charts).expect("a folder can be made");
    let chart = chart_with(env, "0.1.0", &env.url());
    symlink(&chart, charts.join("zonewise")).expect("a link can be made");
    let values = format!("--values={}", text(&env.helm.values_file(values)));
    env.helm(&[
        "-nzonewise",
        "install",
        "zonewise",
        &chart,
        "--create-namespace",
        &values,
    ])
}

/// Creates `plain` and `manual`, which only the default mode opts in, and the Services of [`FOREIGN`].
async fn create_unannotated(env: &InstallEnv) {
    let parameters = PostParams::default();
    let plain = env.api().create(&parameters, &service("plain", &[])).await;
    plain.expect("the Service is created");
    for (node, count) in [("node-a", 4), ("node-b", 4), ("node-c", 1)] {
        add_pods(env, "plain", node, count).await;
    }
    let theirs = of_pods(vec![ready("10.9.0.1", "zone-a").hinted("zone-b")]);
    for (namespace, name, labels, endpoints) in [
        ("shop", "manual", json!({}), of_pods(uneven())),
        ("shop", "skipped", json!({"skip": "yes"}), theirs.clone()),
        ("default", "elsewhere", json!({}), theirs),
    ] {
        let services = Api::<Service>::namespaced(env.client.clone(), namespace);
        let created = services
            .create(&parameters, &service(name, &[no_selector()]))
            .await;
        created.expect("the Service is created");
        let slice = slice(
            name,
            name,
            &endpoints,
            &[json!({"metadata": {"labels": labels}})],
        );
        let slices = Api::<EndpointSlice>::namespaced(env.client.clone(), namespace);
        slices
            .create(&parameters, &slice)
            .await
            .expect("the slice is created");
    }
}

/// The sorted names of the Services that have a hint.
async fn hinted(env: &InstallEnv) -> Vec<String> {
    let all = Api::<EndpointSlice>::all(env.client.clone());
    let all = all.list(&ListParams::default()).await.expect("slices");
    let hinted = all
        .iter()
        .filter(|it| json_of(&it.endpoints).to_string().contains("forZones"));
    let name = |it: &EndpointSlice| {
        let service = &it.labels()["kubernetes.io/service-name"];
        format!("{}/{service}", it.namespace().unwrap_or_default())
    };
    let mut names: Vec<_> = hinted.map(name).collect();
    names.sort();
    names
}

async fn explain_agrees_with_the_replicas(env: &InstallEnv) {
    let pods = env.own::<Pod>().list(&ListParams::default()).await;
    for pod in pods.expect("pods are listed") {
        let port = env.pods.running()[0].status_port;
        port_forward::forward(&env.client, [NAMESPACE, &pod.name_any()], 8081, port).await;
    }
    let decisions = async |flag: &str| {
        let report = shell(env, &format!("zonewise explain -A -o json {flag}")).await?;
        let report: Value = serde_json::from_str(&report).expect("it is JSON");
        let keys = [
            "namespace",
            "name",
            "optIn",
            "heuristic",
            "threshold",
            "decision",
            "reason",
            "category",
            "after",
            "drifted",
        ];
        let services = report["services"].as_array().expect("a list").iter();
        Ok::<Vec<_>, String>(
            services
                .map(|it| json!(keys.map(|key| &it[key])).to_string())
                .collect(),
        )
    };
    let agreed = eventually("explain decides like the replicas", async || {
        let (own, live) = (decisions("").await?, decisions("--live").await?);
        (own == live)
            .then(|| own.concat())
            .ok_or_else(|| format!("{own:#?}\n{live:#?}"))
    });
    let agreed = agreed.await;
    assert_eq!(
        agreed.matches("Excluded").count(),
        FOREIGN.len(),
        "{agreed}"
    );
    assert!(
        agreed.contains(r#""plain","default-mode","Overlap",0.3,"Hints""#),
        "{agreed}"
    );
}

/// The viewer role stays in mode Off, and is enough to read the installation.
async fn a_viewer_reads_the_settings(env: &InstallEnv) {
    run(env, &[
        "kubectl create clusterrole lister --verb=list --resource=nodes,namespaces,services,endpointslices",
        "kubectl create clusterrolebinding lister --clusterrole=lister --user=viewer",
    ])
    .await;
    let says = async |part: &str| {
        eventually(&format!("explain says {part}"), async || {
            let text = shell(env, "zonewise explain -A --as=viewer 2>&1").await?;
            text.contains(part).then_some(()).ok_or(text)
        })
        .await;
    };
    says("permission to list deployments.apps").await;
    run(
        env,
        &["kubectl -n zonewise create rolebinding viewer --role=zonewise-viewer --user=viewer"],
    )
    .await;
    says("2 excluded by selectors").await;
}

pub async fn the_emergency_stop_takes_the_hints_out_of_effect() {
    let mut env = InstallEnv::start().await;
    let values = json!({"defaultMode": "Overlap", "overloadThreshold": 0.3, "shutdownDelaySeconds": 0,
        "rbac": {"viewerRole": true}, "webhook": {
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "shop"}},
        "objectSelector": {"matchExpressions": [{"key": "skip", "operator": "DoesNotExist"}]},
    }});
    let notes = install(&env, &values);
    roll_out(&mut env).await;
    create_services(&env).await;
    create_unannotated(&env).await;
    let (hinted_by_default, by_kubernetes) = (
        ["shop/manual", "shop/plain"],
        ["shop/left", "shop/near", "shop/web"],
    );
    let are_all_hinted = async |env: &InstallEnv| {
        eventually("every Service has hints", async || {
            let names = hinted(env).await;
            let has_all = hinted_by_default
                .iter()
                .chain(&by_kubernetes)
                .all(|it| names.iter().any(|name| name == it));
            has_all.then_some(()).ok_or_else(|| format!("{names:?}"))
        })
        .await;
        are_hinted(env, "by-hand", [3, 3, 3]).await;
    };
    are_all_hinted(&env).await;
    is_starting(&env, "near", 9).await;
    explain_agrees_with_the_replicas(&env).await;
    // This test leaves Kubernetes' settings in place, to see that it takes over.
    let [preview, stop, start] = commands("incident.md", "Stop in an emergency");
    assert!(notes.contains(&preview[0]), "{notes}");
    let in_notes = stop.join("\n  ").replace("charts/zonewise", "CHART");
    let in_notes = in_notes.replace(BY_LABEL, "zonewise --ignore-not-found");
    assert!(notes.contains(&in_notes), "{notes}");

    // The replicas keep running, like pods that are slow to terminate.
    run(&env, &stop[..1]).await;
    are_hinted(&env, "by-hand", [3, 3, 3]).await;
    let stripped = run(&env, &stop[1..]).await;
    assert!(
        stripped.contains("Deployment zonewise/zonewise"),
        "{stripped}"
    );
    assert!(
        stripped.contains(&format!("2 slices:\n  {}\n", FOREIGN.join("\n  "))),
        "{stripped}"
    );
    // These are Kubernetes' own hints for `PreferSameZone`. It may also hint `web`, which says Auto.
    are_hinted(&env, "near", [4, 4, 1]).await;
    slices::lack_stored_values(&env.slices("near").await).expect("the start is gone");
    are_hinted(&env, "left", [2, 0, 1]).await;
    let not_by_kubernetes = async |env: &InstallEnv| {
        let mut names = hinted(env).await;
        names.retain(|name| !by_kubernetes.contains(&name.as_str()));
        names
    };
    assert_eq!(not_by_kubernetes(&env).await, FOREIGN);
    slices::assert_unhinted(&[write(&env, 1).await]);
    a_viewer_reads_the_settings(&env).await;

    env.pods.end();
    env.pods.ended().await;
    run(&env, &start).await;
    roll_out(&mut env).await;
    are_all_hinted(&env).await;

    // After an uninstall without the cleanup Job, nothing knows the default mode.
    let stripped = run(&env, &["helm -n zonewise uninstall zonewise --no-hooks"]).await;
    env.pods.end();
    env.pods.ended().await;
    assert!(stripped.contains("uninstalled"), "{stripped}");
    let stripped = eventually("the installation is gone", async || {
        let text = shell(&env, "zonewise strip -n shop --yes 2>&1").await?;
        if text.contains("Settings from") || text.contains("selectors") {
            Err(text)
        } else {
            Ok(text)
        }
    })
    .await;
    assert!(stripped.contains("\n  shop/manual\n"), "{stripped}");
    let remedy = stripped.lines().last().expect("a command");
    run(&env, &[format!("{remedy} --yes")]).await;
    assert_eq!(not_by_kubernetes(&env).await, FOREIGN[..1]);
    are_hinted(&env, "left", [2, 0, 1]).await;
}

pub async fn the_emergency_stop_finds_a_release_of_any_name() {
    const KINDS: &str = "mutatingwebhookconfiguration,validatingwebhookconfiguration";
    let env = InstallEnv::start().await;
    let renamed =
        r"nameOverride=hints,webhook.labels.zonewise\.dev/part=a,commonLabels.zonewise\.dev/part=b";
    for (release, values) in [("zonewise-zonewise", "mode=Active"), ("prod", renamed)] {
        let install = format!(
            "-nzonewise install {release} charts/zonewise --create-namespace --set {values}"
        );
        env.helm(&install.split(' ').collect::<Vec<_>>());
    }

    let [_, stop] = commands("incident.md", "Stop in an emergency");
    let printed = run(&env, &stop[..1]).await;
    assert!(
        printed.starts_with("mutatingwebhookconfiguration"),
        "{printed}"
    );
    assert_eq!(printed.matches(" deleted").count(), 4, "{printed}");
    assert_eq!(run(&env, &stop[..1]).await.trim(), "No resources found");
    assert_eq!(
        run(&env, &[format!("kubectl get {KINDS} -o name")]).await,
        ""
    );
}

/// The field managers that own an annotation of `object`, which is given as kubectl's arguments.
async fn managers_of(env: &InstallEnv, object: &str, annotation: &str) -> Vec<Value> {
    let get = format!("kubectl get {object} --show-managed-fields -o json");
    let object: Value = serde_json::from_str(&run(env, &[get]).await).expect("it is JSON");
    let mut managers = Vec::new();
    for entry in object["metadata"]["managedFields"]
        .as_array()
        .expect("a list")
    {
        let owned = &entry["fieldsV1"]["f:metadata"]["f:annotations"];
        if owned.get(format!("f:{annotation}")).is_some() {
            managers.push(entry["manager"].clone());
        }
    }
    managers
}

/// Flux removes the fields that kubectl's own managers hold.
pub async fn kubectl_does_not_own_the_annotations_of_an_incident() {
    const WEB: &str = "-n shop service web";
    let env = InstallEnv::start().await;
    install(&env, &json!({}));
    env.create(&service("web", &[])).await;

    let [spread, end] = commands("incident.md", "A Service is slow");
    run(&env, &spread).await;
    assert_eq!(
        managers_of(&env, WEB, "zonewise.dev/spread").await,
        ["zonewise"]
    );
    run(&env, &end).await;
    assert_eq!(
        managers_of(&env, WEB, "zonewise.dev/spread").await,
        [] as [Value; 0]
    );

    let [isolate] = commands("cli.md", "Without the command");
    let owners = async || managers_of(&env, "namespace zonewise", "zonewise.dev/isolate").await;
    run(&env, &isolate[..1]).await;
    assert_eq!(owners().await, ["zonewise"]);
    run(&env, &isolate[1..]).await;
    assert_eq!(owners().await, [] as [Value; 0]);
}
