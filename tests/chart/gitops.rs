//! The manual's steps for a user's own chart under Argo CD or Flux.
//!
//! Both tools render a chart with Helm, and patch it with Kustomize. So do these tests.

use std::process::{Command, Output};

use serde_json::{Value, json};
use zonewise_test_support::builders::Build as _;
use zonewise_test_support::dumps::Folder;
use zonewise_test_support::workloads::{SAFETY_NET, TOPOLOGY_MODE, Workload, dump, nodes};

use super::helm::{Helm, Release, output_of, text};
use super::program::{binary, unconfigured};
use super::tools::{copy, root, text_of, tool};

const CHART: &str = "tests/chart/gitops/web";
const GITOPS: &str = "With Argo CD or Flux";

/// The Service `shop/web`, and what `recommend` changes on it.
struct Case {
    action: &'static str,
    workload: Workload,
    change: Value,
}

/// Overlap skips a gRPC Service, so a quiet one gets `PreferSameZone`.
fn quiet() -> Workload {
    let grpc = json!({"spec": {"ports": [{"name": "grpc", "port": 80}]}});
    Workload::new("shop/web", [2; 3], 100).merged(&grpc)
}

fn cases() -> [Case; 3] {
    let net = json!({}).annotated(SAFETY_NET, "true");
    [
        Case {
            action: "PreferSameZone",
            workload: quiet(),
            change: net.clone().distribution("PreferClose"),
        },
        Case {
            action: "Overlap",
            workload: Workload::new("shop/web", [2; 3], 450),
            change: json!({}).annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap"),
        },
        Case {
            action: "SafetyNet",
            workload: quiet().in_same_zone(),
            change: net,
        },
    ]
}

/// The blocks of code in this language, in a section of the page on `recommend`.
fn blocks(heading: &str, language: &str) -> Vec<String> {
    let page = text_of("docs/recommend.md");
    let (_, rest) = page.split_once(&format!("### {heading}\n")).unwrap();
    let (section, _) = rest.split_once("\n##").unwrap();
    let fence = format!("```{language}\n");
    let starts = section.split(&fence).skip(1);
    let blocks = starts.map(|it| it.split_once("```").unwrap().0);
    blocks.map(str::to_owned).collect()
}

fn parse(yaml: &str) -> Value {
    serde_saphyr::from_str(yaml).unwrap()
}

/// A folder with the cluster in `dump.json`.
fn cluster(workload: &Workload) -> Folder {
    let workloads = std::slice::from_ref(workload);
    Folder::with("dump.json", dump(&nodes([8; 3]), workloads))
}

/// Runs commands of the manual in a shell whose `zonewise` reads the dump.
fn paste(folder: &Folder, commands: &str) -> Output {
    let script =
        format!("zonewise() {{ \"$0\" \"$@\" -f dump.json --safety-net=false; }}\n{commands}");
    let mut shell = unconfigured(Command::new("sh"));
    shell.args(["-c", &script]).arg(binary());
    shell.current_dir(&folder.0).output().unwrap()
}

fn print_values(folder: &Folder) -> Output {
    paste(folder, &blocks(GITOPS, "sh")[0])
}

fn values_for(case: &Case) -> Value {
    let printed = output_of(&print_values(&cluster(&case.workload))).unwrap();
    parse(&printed)
}

/// The chart's only object.
fn render(values: &Value) -> Value {
    let release = Release {
        chart: root().join(CHART),
        ..Release::new("web", "shop")
    };
    parse(&Helm::four().template(&release, values).unwrap())
}

/// The only object that the `kustomization` builds in the folder.
fn kustomize(folder: &Folder, kustomization: &Value, flags: &[&str]) -> Value {
    folder.add("kustomization.yaml", kustomization.to_string());
    let program = tool("ZONEWISE_KUSTOMIZE", "kustomize", "v5.7.", "kustomize");
    let mut command = Command::new(program);
    command.arg("build").args(flags).current_dir(&folder.0);
    parse(&output_of(&command.output().unwrap()).unwrap())
}

fn advice(workload: &Workload) -> Value {
    let output =
        cluster(workload).run("recommend shop/web -f dump.json -o json --safety-net=false");
    let mut report: Value = serde_json::from_str(&output_of(&output).unwrap()).unwrap();
    report["services"][0].take()
}

/// Asserts that the `service` is the chart's with just the change, which settles the action.
#[track_caller]
fn assert_changed(case: &Case, service: &Value) {
    let expected = render(&json!({})).merged(&case.change);
    assert_eq!(*service, expected, "{}", case.action);

    assert_eq!(advice(&case.workload)["action"], case.action);
    let settings = service.clone().without("/spec/ports");
    let after = advice(&case.workload.clone().merged(&settings));
    assert_eq!(after["action"], "None", "{after}");
}

/// The operations of a JSON patch for these chart values, by the manual's rule.
fn operations(values: &Value) -> Value {
    let mut operations = Vec::new();
    if let Some(value) = values["service"].get("trafficDistribution") {
        operations.push(json!({"op": "add", "path": "/spec/trafficDistribution", "value": value}));
    }
    for (key, value) in values["service"]["annotations"].as_object().unwrap() {
        let path = format!("/metadata/annotations/{}", key.replace('/', "~1"));
        operations.push(json!({"op": "add", "path": path, "value": value}));
    }
    operations.into()
}

#[test]
fn the_printed_values_give_a_chart_each_change() {
    for case in cases() {
        assert_changed(&case, &render(&values_for(&case)));
    }
}

#[test]
fn the_printed_check_shows_each_service_that_the_values_reach() {
    let [_, Case { workload, .. }, _] = cases();
    let folder = cluster(&workload.annotated("meta.helm.sh/release-name", "store"));
    let printed = output_of(&print_values(&folder)).unwrap();
    folder.add("new.yaml", &printed);
    folder.add("old.yaml", "{}");
    copy(&root().join(CHART), folder.0.path());

    let check = printed.lines().find(|it| it.contains("diff ")).unwrap();
    let check = check
        .trim_start_matches('#')
        .replace("CHART", "./web")
        .replace("VALUES", "old.yaml")
        .replace("THIS_FILE", "new.yaml");
    let run_check = || {
        let script = format!("helm() {{ \"$0\" \"$@\"; }}\n{check}");
        let mut shell = unconfigured(Command::new("bash"));
        shell.args(["-c", &script]).arg(Helm::four().program());
        let output = shell.current_dir(&folder.0).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    let opt_in = format!("\n+    {TOPOLOGY_MODE}: ");
    let diff = run_check();
    assert_eq!(diff.matches(&opt_in).count(), 1, "{diff}");

    let template = text_of(format!("{CHART}/templates/service.yaml"));
    let twin = template.replace("name: web", "name: ledger");
    folder.add("web/templates/ledger.yaml", twin);
    let diff = run_check();
    assert_eq!(diff.matches(&opt_in).count(), 2, "{diff}");
    assert!(diff.contains("name: ledger"), "{diff}");
}

#[test]
fn the_manual_shows_the_values_that_are_printed() {
    let [same_zone, overlap, _] = cases();
    let shown = blocks(GITOPS, "yaml");
    assert_eq!(parse(&shown[0]), values_for(&same_zone));
    assert_eq!(parse(&shown[1]), values_for(&overlap));
}

#[test]
fn the_command_fails_and_prints_no_values_without_a_change() {
    let done = quiet().in_same_zone().annotated(SAFETY_NET, "true");
    let other = Workload::new("shop/other", [2; 3], 100);
    for (folder, cause) in [
        (cluster(&done), "no change"),
        (cluster(&other), "no Service web"),
        (Folder::new(), "dump.json"),
    ] {
        let output = print_values(&folder);
        let error = output_of(&output).unwrap_err();
        assert!(error.contains(cause), "{error}");
        assert!(output.stdout.is_empty(), "{output:?}");
    }
}

#[test]
fn values_are_for_one_service() {
    let done = Workload::new("shop/done", [2; 3], 100).in_same_zone();
    let workloads = [quiet(), done.annotated(SAFETY_NET, "true")];
    let folder = Folder::with("dump.json", dump(&nodes([8; 3]), &workloads));
    let output = paste(&folder, "zonewise recommend -n shop -o values");
    let error = output_of(&output).unwrap_err();
    assert!(error.contains("has a change: shop/web"), "{error}");
    assert!(!error.contains("shop/done"), "{error}");
    assert!(output.stdout.is_empty(), "{output:?}");
}

/// Flux builds a kustomization that has Helm's output and the post-renderer's `patches`.
#[test]
#[ignore = "needs kustomize: make ci"]
fn a_post_renderer_of_flux_gives_a_chart_each_change() {
    let spec = parse(&blocks(GITOPS, "yaml")[2]);
    let shown = &spec["postRenderers"][0]["kustomize"]["patches"][0];
    for case in cases() {
        let operations = operations(&values_for(&case));
        let mut patch = shown.clone();
        if case.action == "PreferSameZone" {
            assert_eq!(parse(patch["patch"].as_str().unwrap()), operations);
        } else {
            patch["patch"] = operations.to_string().into();
        }

        let folder = Folder::with("rendered.yaml", render(&json!({})).to_string());
        let kustomization = json!({"resources": ["rendered.yaml"], "patches": [patch]});
        assert_changed(&case, &kustomize(&folder, &kustomization, &[]));
    }
}

#[test]
#[ignore = "needs helm 3: make ci"]
fn a_kustomization_for_argo_cd_gives_a_chart_each_change() {
    // Kustomize 5.7 can't run Helm 4.
    let helm = text(Helm::three().program());
    let flags = ["--enable-helm", "--helm-command", &helm];
    let mut kustomization = parse(&blocks("With Kustomize", "yaml")[0]).without("/resources");
    kustomization["helmCharts"] = json!([{"name": "web", "releaseName": "web"}]);

    for mut case in cases() {
        let folder = cluster(&case.workload);
        let charts = folder.0.path().join("charts");
        std::fs::create_dir(&charts).unwrap();
        copy(&root().join(CHART), &charts);
        output_of(&paste(&folder, &blocks("With Kustomize", "sh")[0])).unwrap();

        // The file also repeats the field that the Service has.
        if let Some(field) = case.workload.service["spec"]["trafficDistribution"].as_str() {
            case.change = case.change.distribution(field);
        }
        case.change = case.change.in_namespace("shop");
        assert_changed(&case, &kustomize(&folder, &kustomization, &flags));
    }
}
