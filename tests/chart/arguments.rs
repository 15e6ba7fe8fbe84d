//! Runs the real program with the arguments of the rendered container.

use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::Stdio;

use serde_json::{Value, json};
use tempfile::TempDir;
use zonewise_test_support::kubeconfig;
use zonewise_test_support::replica::Certificates;

use super::helm::{Helm, Release, expanded, flags, output_of, variables};
use super::program::{folder, zonewise};
use super::refusals::{refused, refused_by_schema};
use super::switches::switches;
use super::tools::root;
use super::values::{at, certificates, variants};

/// The files of a pod, and a kubeconfig for an unreachable cluster.
struct Pod {
    files: TempDir,
}

impl Pod {
    fn new() -> Self {
        let files = folder();
        Certificates::generate(files.path());
        let unreachable = kubeconfig::unverified("https://127.0.0.1:1");
        let unreachable = kubeconfig::in_namespace(unreachable, "zonewise");
        kubeconfig::write(&files.path().join("kubeconfig"), &unreachable);
        Self { files }
    }

    /// Rewrites an argument so that it works outside a pod.
    fn outside(&self, argument: &str) -> String {
        let at = |name: &str| self.files.path().join(name).display().to_string();
        match argument.split_once('=') {
            Some((flag, _)) if flag.ends_with("-bind-address") => {
                format!("{flag}=127.0.0.1:0")
            }
            Some((flag @ "--log-format", _)) => format!("{flag}=json"),
            Some((flag, path))
                if path.starts_with("/certificates/") || path.starts_with("/client-ca/") =>
            {
                let name = if path.starts_with("/client-ca/") {
                    "ca.crt"
                } else {
                    file_name(path)
                };
                format!("{flag}={}", at(name))
            }
            _ => argument.to_owned(),
        }
    }

    /// The first line on stderr: a log line or a usage error.
    fn first_line(&self, arguments: &[&str], container: &Value) -> String {
        let mut child = zonewise()
            .envs(variables(container))
            .args(
                arguments
                    .iter()
                    .map(|argument| self.outside(&expanded(argument))),
            )
            .arg("--kubeconfig")
            .arg(self.files.path().join("kubeconfig"))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .expect("zonewise starts");
        let mut line = String::new();
        let stderr = child.stderr.take().expect("standard error is piped");
        BufReader::new(stderr)
            .read_line(&mut line)
            .expect("it prints a line");
        let _ = child.kill();
        child.wait().expect("it ends");
        line
    }
}

fn file_name(path: &str) -> &str {
    Path::new(path)
        .file_name()
        .and_then(|name| name.to_str())
        .unwrap_or_default()
}

/// Asserts that the program starts with the arguments that these values give.
fn assert_starts(pod: &Pod, values: &Value) {
    let objects = Helm::four().objects(&Release::usual(), values);
    let arguments = objects.arguments();
    let line = pod.first_line(&arguments, objects.container());
    let logged: Result<Value, _> = serde_json::from_str(&line);
    assert!(logged.is_ok(), "{arguments:?}: {line}");
}

#[test]
fn the_program_starts_in_every_variant() {
    let pod = Pod::new();
    for values in variants() {
        assert_starts(&pod, &values);
    }
}

#[test]
fn the_program_starts_with_each_value_overridden() {
    let pod = Pod::new();
    let usual = Helm::four().objects(&Release::usual(), &json!({}));
    for switch in switches() {
        let [_, values] = switch.values();
        let objects = Helm::four().objects(&Release::usual(), &values);
        if flags(objects.container()) != flags(usual.container()) {
            assert_starts(&pod, &values);
        }
    }
}

#[test]
fn the_cleanup_job_logs_a_failure_and_succeeds_before_its_deadline() {
    let values = json!({"cleanup": {"enabled": true}, "ignoredSliceManagers": ["mesh", "mirror"]});
    let objects = Helm::four().objects(&Release::usual(), &values);
    let job = objects.hooks().into_iter().find(|it| it["kind"] == "Job");
    let job = &job.expect("there is a Job")["spec"];
    assert_eq!(job["activeDeadlineSeconds"], 120);
    let arguments = job["template"]["spec"]["containers"][0]["args"].as_array();
    let arguments = arguments.into_iter().flatten().filter_map(Value::as_str);
    assert!(
        arguments
            .clone()
            .any(|it| it == "--ignored-slice-managers=mesh,mirror")
    );
    let pod = Pod::new();
    let output = zonewise()
        .args(arguments.map(|it| it.replace("--timeout=90s", "--timeout=1s")))
        .env("KUBECONFIG", pod.files.path().join("kubeconfig"))
        .output();
    let log = output_of(&output.expect("zonewise runs")).expect("the exit status is 0");
    assert!(
        log.contains("cleanup failed: not finished after 1s\n"),
        "{log}"
    );
}

#[test]
fn callers_in_other_namespaces_count_only_on_request() {
    for (values, expected) in [
        (json!({}), "false"),
        (json!({"callersAcrossNamespaces": null}), "false"),
        (json!({"callersAcrossNamespaces": true}), "true"),
    ] {
        let objects = Helm::four().objects(&Release::usual(), &values);
        let flag = objects.flag("--callers-across-namespaces");
        assert_eq!(flag, Some(expected), "{values}");
    }
}

#[test]
fn an_unknown_flag_is_detected() {
    let pod = Pod::new();
    let objects = Helm::four().objects(&Release::usual(), &certificates("provided"));
    let mut arguments = objects.arguments();
    arguments.push("--no-such-flag=1");
    let line = pod.first_line(&arguments, objects.container());
    assert!(line.contains("error: unexpected argument '--"), "{line}");
}

/// Boundary values that the chart accepts, with the other values that they require.
fn edges() -> Vec<Value> {
    let lifetimes = |lifetime: &str, ca_lifetime: &str| {
        at(
            "certificates.selfManaged",
            json!({"certificateLifetime": lifetime, "caLifetime": ca_lifetime}),
        )
    };
    let prometheus = |window, price| {
        at(
            "prometheus",
            json!({"url": "http://127.0.0.1:1", "window": window, "pricePerGB": price}),
        )
    };
    let mut edges = vec![
        prometheus("1m", "0"),
        prometheus("744h", "99.999999"),
        prometheus("31d", "0.02"),
        lifetimes("1h", "2h"),
        lifetimes("438000h", "876000h"),
        lifetimes("99999h", "799999h"),
        json!({"shutdownDelaySeconds": 0}),
        json!({"shutdownDelaySeconds": 86400, "terminationGracePeriodSeconds": 86411}),
        json!({"excludedNodeLabels": []}),
        json!({"excludedNodeLabels": ["a", "b.example/c_D"]}),
        json!({"ignoredSliceManagers": ["A", "endpointslice-mesh-controller.cilium.io", "a_b-c.d"]}),
        json!({"ports": {"webhook": 1, "metrics": 65535}}),
    ];
    edges.extend(each(
        "nodeGrace",
        [
            "0h",
            "0s",
            "0ms",
            "00s",
            "90m",
            "1h30m",
            "1m30s500ms",
            "99999h",
            "9999999m",
            "999999999s",
            "999999999999ms",
            "99999h9999999m999999999s999999999999ms",
        ],
    ));
    edges.extend(each(
        "overloadThreshold",
        [0.0, 0.000_001, 0.001, 0.123_456, 1.0, 9.999_999],
    ));
    edges.extend(each("overloadThreshold", ["10%", "200%", "1000%"]));
    edges.extend(each(
        "trafficDistribution",
        ["None", "Auto", "Overlap", "PreferZone"],
    ));
    edges.extend(each(
        "defaultMode",
        ["None", "Auto", "Overlap", "PreferZone"],
    ));
    edges.extend(each("capacity", ["cpu", "nodes"]));
    edges.extend(each(
        "capacityNodeSelector",
        [
            "pool",
            "!spot",
            "a=b,c!=d",
            "pool in (web,api)",
            "b.example/pool notin (a, b), x==",
            "pool in ()",
        ],
    ));
    edges.extend(each("callersAcrossNamespaces", [true]));
    edges.extend(each("callersSettleSeconds", [0, 600]));
    edges.extend(each("measureLoad", [false]));
    edges.extend(each("targetCpuUtilization", ["1%", "100%", "0.01", "None"]));
    edges.extend(each("weightsFrom", ["capacity", "load"]));
    edges.extend(each("loadWindowSeconds", [1, 3600]));
    edges.extend(each("nodeInfoTolerance", [0.0, 0.000_001, 0.05, 1.0]));
    edges.extend(each("regionLabel", ["", "b.example/c_D"]));
    edges.extend(each("regionOverload", [0.0, 0.000_001, 10.0]));
    edges.extend(each("freezeNotReady", [0.0, 0.001, 1.0 / 3.0, 1.0]));
    edges.extend(each("listenAddress", ["[::]", "0.0.0.0"]));
    edges.extend(each("mode", ["Active", "Observe", "Off"]));
    edges.extend(each("log.format", ["json", "text"]));
    edges.extend(each(
        "log.level",
        [
            "off",
            "trace",
            "debug,kube_client::client=off",
            "zonewise=debug,kube=warn,a-b:c=error",
        ],
    ));
    edges
}

fn each<T: Into<Value>>(path: &str, values: impl IntoIterator<Item = T>) -> Vec<Value> {
    let values = values.into_iter();
    values.map(|value| at(path, value.into())).collect()
}

/// The stderr of `zonewise serve`. It reports the missing certificate only if all flags parse.
fn serve_without_certificate(flags: &[&str], variables: &[(&str, &str)]) -> String {
    let output = zonewise()
        .arg("serve")
        .args(flags)
        .envs(variables.to_vec())
        .output();
    String::from_utf8_lossy(&output.expect("zonewise runs").stderr).into_owned()
}

const NO_CERTIFICATE: &str = "no certificate: pass ";

fn is_a_certificate(argument: &str) -> bool {
    let flags = ["--certificate-secret=", "--tls-"];
    flags.iter().any(|flag| argument.starts_with(flag))
}

#[test]
fn the_program_accepts_the_boundary_values_of_the_chart() {
    let pod = Pod::new();
    for values in edges() {
        let objects = Helm::four().objects(&Release::usual(), &values);
        let mut flags = objects.arguments().split_off(1);
        flags.retain(|flag| !is_a_certificate(flag));
        let output = serve_without_certificate(&flags, &variables(objects.container()));
        assert!(output.contains(NO_CERTIFICATE), "{values}: {output}");
        if values.get("certificates").is_some() {
            assert_starts(&pod, &values);
        }
    }
}

each_helm!(the_chart_refuses_what_the_program_cannot_read);

fn the_chart_refuses_what_the_program_cannot_read(helm: &Helm) {
    for (path, value, flag) in [
        ("nodeGrace", json!("30s1m"), "--node-grace=30s1m"),
        ("nodeGrace", json!(""), "--node-grace="),
        (
            "ignoredSliceManagers",
            json!(["example.com/mesh"]),
            "--ignored-slice-managers=example.com/mesh",
        ),
        ("nodeGrace", json!("876001h"), "--node-grace=876001h"),
        (
            "overloadThreshold",
            json!(0.123_456_7),
            "--overload-threshold=0.1234567",
        ),
        (
            "certificates.selfManaged.caLifetime",
            json!("876001h"),
            "--ca-lifetime=876001h",
        ),
        (
            "certificates.selfManaged.certificateLifetime",
            json!("1000000h"),
            "--certificate-lifetime=1000000h",
        ),
        (
            "listenAddress",
            json!("1.2.3"),
            "--webhook-bind-address=1.2.3:8443",
        ),
        (
            "listenAddress",
            json!("[1:2]"),
            "--webhook-bind-address=[1:2]:8443",
        ),
        (
            "capacityNodeSelector",
            json!("pool>1"),
            "--capacity-node-selector=pool>1",
        ),
        (
            "capacityNodeSelector",
            json!("pool=web,"),
            "--capacity-node-selector=pool=web,",
        ),
        (
            "capacityNodeSelector",
            json!("a b"),
            "--capacity-node-selector=a b",
        ),
        (
            "capacityNodeSelector",
            json!("pool==web=x"),
            "--capacity-node-selector=pool==web=x",
        ),
        (
            "capacityNodeSelector",
            json!("a in (x) b"),
            "--capacity-node-selector=a in (x) b",
        ),
        (
            "capacityNodeSelector",
            json!("!"),
            "--capacity-node-selector=!",
        ),
        ("log.level", json!("verbose"), "--log-level=verbose"),
        (
            "log.level",
            json!("zonewise=loud"),
            "--log-level=zonewise=loud",
        ),
        ("mode", json!("Enforce"), "--mode=Enforce"),
        ("freezeNotReady", json!(1.1), "--freeze-not-ready=1.1"),
    ] {
        let output = serve_without_certificate(&[flag], &[]);
        assert!(!output.contains(NO_CERTIFICATE), "{flag}: {output}");
        // The schema checks enums.
        match path {
            "mode" | "listenAddress" => refused_by_schema(helm, &at(path, value), path),
            _ => refused(helm, &at(path, value), path),
        }
    }
    let output = serve_without_certificate(&[], &[]);
    assert!(output.contains(NO_CERTIFICATE), "{output}");
}

#[test]
fn control_plane_nodes_count_without_excluded_labels() {
    let counted = |values: &Value| {
        let objects = Helm::four().objects(&Release::usual(), values);
        let output = zonewise()
            .envs(variables(objects.container()))
            .args(["explain", "-o", "json", "-f"])
            .arg(root().join("tests/chart/control_plane_node.yaml"))
            .output()
            .expect("zonewise runs");
        let report: Value = serde_json::from_slice(&output.stdout).expect("a report is JSON");
        report["capacity"]["zones"][0]["nodes"].clone()
    };
    assert_eq!(counted(&json!({})), Value::Null);
    assert_eq!(counted(&json!({"excludedNodeLabels": []})), 1);
}

#[test]
fn the_default_status_port_yields() {
    for (ports, status) in [
        (json!({"metrics": 8081}), "127.0.0.1:8082"),
        (json!({"webhook": 8081, "metrics": 8082}), "127.0.0.1:8083"),
    ] {
        let objects = Helm::four().objects(&Release::usual(), &json!({"ports": ports}));
        assert_eq!(objects.flag("--status-bind-address"), Some(status));
    }
}
