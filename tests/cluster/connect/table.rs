//! The cases of `cases.yaml`, and what a single request can't show.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::net::TcpListener;
use std::process::{Command, Stdio};

use base64::prelude::*;
use futures::StreamExt as _;
use serde::Deserialize;
use serde_json::{Value, json};

use super::env::{Env, Home, finish, key_file, user_seen};
use super::tunnel::Tunnel;
use crate::support::env::say;
use crate::support::plane::program;
use crate::support::port::Port;
use crate::support::program::binary;
use crate::support::replica::{Certificates, Replica};
use crate::support::wait::eventually;

const V1: &str = "client.authentication.k8s.io/v1";

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Case {
    name: String,
    cluster: Option<Value>,
    user: Option<Value>,
    files: BTreeMap<String, String>,
    env: BTreeMap<String, String>,
    args: String,
    pod: bool,
    terminal: bool,
    r#as: String,
    kubectl: Option<String>,
    proxied: bool,
    runs: usize,
    says: Vec<String>,
}

struct Table<'a> {
    env: &'a Env,
    /// The values of `$NAME`.
    values: BTreeMap<&'static str, String>,
}

impl Table<'_> {
    /// Returns how kubectl or zonewise differ from the case.
    async fn run(&self, case: Value) -> Vec<String> {
        let tunnel = Tunnel::start(&self.env.file("")).await;
        let mut text = case.to_string().replace("$PROXY", &tunnel.address);
        for (name, value) in &self.values {
            let quoted = json!(value).to_string();
            text = text.replace(&format!("${name}"), &quoted[1..quoted.len() - 1]);
        }
        let case: Case = serde_json::from_str(&text).expect(&text);
        let home = self.home(&case);
        let (Some(kubectl), Some(zonewise)) = (
            self.command(
                &case,
                &home,
                program().as_os_str(),
                "kubectl get --raw /api/v1/nodes",
            ),
            self.command(&case, &home, &binary(), "explain -A"),
        ) else {
            say(&format!(
                "SKIPPED: {}, because ZONEWISE_NO_TRAFFIC=1",
                case.name
            ));
            return Vec::new();
        };
        let mut faults = Vec::new();
        let mut expect = |holds: bool, what: &str, text: &str| {
            faults.extend((!holds).then(|| format!("{}: {what}\n{text}", case.name)));
        };
        let judge = finish(kubectl).await;
        let (judge_proxied, judge_runs) = (tunnel.take_count() > 0, home.take_plugin_runs());
        expect(
            user_seen(&judge) == case.kubectl.as_ref().unwrap_or(&case.r#as),
            "kubectl's user",
            &judge.1,
        );
        expect(judge_proxied == case.proxied, "kubectl's proxy", &judge.1);
        let own = finish(zonewise).await;
        let (proxied, runs) = (tunnel.take_count() > 0, home.take_plugin_runs());
        expect(user_seen(&own) == case.r#as, "the user", &own.1);
        expect(proxied == case.proxied, "the proxy", &own.1);
        expect(runs.len() == case.runs, "the plugin's runs", &own.1);
        expect(
            runs.first() == judge_runs.first(),
            "the plugin's input",
            &format!("{runs:?}\n{judge_runs:?}"),
        );
        expect(
            case.says.iter().all(|part| own.1.contains(part)),
            "the message",
            &own.1,
        );
        let secrets = [
            "hunter2",
            "panicked",
            &self.values["ANN"],
            &self.values["BOB"],
        ];
        expect(
            !secrets.iter().any(|secret| own.1.contains(secret)),
            "a secret",
            &own.1,
        );
        faults
    }

    fn home(&self, case: &Case) -> Home {
        let ann = json!({"token": self.values["ANN"]});
        let mut config = self.env.kubeconfig(case.user.as_ref().unwrap_or(&ann));
        let usual = config["clusters"][0]["cluster"].clone();
        config["clusters"][0]["cluster"] = case.cluster.clone().unwrap_or_else(|| usual.clone());
        for (list, entry) in [
            (
                "contexts",
                json!({"name": "bob", "context": {"cluster": "bob", "user": "bob"}}),
            ),
            ("clusters", json!({"name": "bob", "cluster": usual})),
            (
                "users",
                json!({"name": "bob", "user": {"token": self.values["BOB"]}}),
            ),
        ] {
            config[list].as_array_mut().unwrap().push(entry);
        }
        let (home, config) = (
            self.env.home(&ann),
            serde_saphyr::to_string(&config).unwrap(),
        );
        home.write("config", &config);
        for (name, text) in &case.files {
            let text = text.replace("$CONFIG", &config);
            if name.contains("utf16") {
                let units = std::iter::once(0xFEFF).chain(text.encode_utf16());
                home.write(name, units.flat_map(u16::to_le_bytes).collect::<Vec<_>>());
            } else {
                home.write(name, text);
            }
        }
        home
    }

    fn command(&self, case: &Case, home: &Home, program: &OsStr, verb: &str) -> Option<Command> {
        let arguments = format!("{verb} {}", case.args);
        let mut command = match (case.pod, case.terminal) {
            (true, _) => self.env.in_pod(home, &self.values["POD"], program)?,
            (_, true) => home.command("script"),
            _ => home.command(program),
        };
        if case.terminal {
            command.args([
                "-qec",
                &format!("'{}' {arguments}", program.display()),
                "/dev/null",
            ]);
        } else {
            command.args(arguments.split_whitespace());
        }
        // kubectl's last resort is otherwise port 8080, which is not the test's.
        command.env(
            "KUBERNETES_MASTER",
            format!("http://127.0.0.1:{}", self.values["CLOSED"]),
        );
        command.envs(&case.env);
        Some(command)
    }
}

pub async fn kubectl_and_zonewise_reach_the_server_as_the_same_user() {
    let env = Env::shared().await;
    let bob = env.account("bob").await;
    let (closed, kubectl_proxy) = (Port::reserve(), Port::reserve());
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();

    // kubectl reaches a server that zonewise can't.
    let home = env.home(&json!({"token": bob}));
    let flags = "--certificate-authority own-ca.pem --tls-server-name own-ca.test";
    let mut proxy = home.kubectl(&format!("proxy --port {} {flags}", kubectl_proxy.number()));
    let mut proxy = proxy.stdout(Stdio::null()).spawn().unwrap();
    let kubectl_proxy = format!("127.0.0.1:{}", kubectl_proxy.number());
    eventually("kubectl proxy listens", async || {
        std::net::TcpStream::connect(&kubectl_proxy).map_err(|error| error.to_string())
    })
    .await;

    let ca = BASE64_STANDARD.encode(std::fs::read(env.file("ca.crt")).unwrap());
    let lines = ca
        .as_bytes()
        .chunks(76)
        .map(|line| String::from_utf8_lossy(line) + "\n");
    let client = std::fs::read_to_string(key_file("client.pem")).unwrap();
    let values = BTreeMap::from([
        ("ADMIN", env.admin_token.clone()),
        ("ANN", env.account("ann").await),
        ("BOB", bob),
        ("CA_WRAPPED", lines.collect()),
        (
            "CLIENT_STATUS",
            json!({"clientCertificateData": client, "clientKeyData": client}).to_string(),
        ),
        ("CLOSED", closed.number().to_string()),
        ("FAR", format!("https://0.0.0.0:{}", env.port)),
        ("KUBECTL_PROXY", kubectl_proxy),
        ("POD", env.account("pod").await),
        ("PORT", env.port.to_string()),
        ("SERVER", env.server()),
        ("SILENT", silent.local_addr().unwrap().port().to_string()),
        ("V1", V1.to_owned()),
    ]);
    let table = Table { env: &env, values };
    let cases = std::fs::read_to_string(key_file("../cases.yaml")).unwrap();
    let cases: Vec<Value> = serde_saphyr::from_str(&cases).unwrap();
    assert!(cases.len() > 100);
    let faults = futures::stream::iter(cases)
        .map(|case| table.run(case))
        .buffered(3)
        .concat()
        .await;
    proxy.kill().unwrap();
    proxy.wait().unwrap();
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

pub async fn strip_refuses_the_cluster_of_its_pod_if_kubeconfig_is_missing() {
    let env = Env::shared().await;
    let home = env.home(&json!({}));
    for (kubeconfig, expected) in [("gone", "refused"), ("", "allowed")] {
        let Some(mut strip) = env.in_pod(&home, &env.admin_token, binary()) else {
            return say("SKIPPED: strip in a pod, because ZONEWISE_NO_TRAFFIC=1");
        };
        strip
            .args(["strip", "-A", "--yes"])
            .env("KUBECONFIG", kubeconfig);
        let ended = finish(strip).await;
        assert_eq!(user_seen(&ended), expected, "{}", ended.1);
    }
}

fn plugin(status: &Value) -> Value {
    json!({"exec": {"apiVersion": V1, "command": "./plugin", "interactiveMode": "Never", "args": [status.to_string()]}})
}

fn replica(home: &Home) -> Replica {
    let certificates = Certificates::generate(&home.path("certificates"));
    Replica::new(
        "replica",
        &home.path(""),
        &home.path("config"),
        &certificates,
    )
}

pub async fn a_plugin_runs_once_for_all_lists_and_clients() {
    let env = Env::shared().await;
    let soon = jiff::Timestamp::now() + jiff::SignedDuration::from_mins(10);
    let home = env.home(&plugin(
        &json!({"token": env.admin_token, "expirationTimestamp": soon.to_string()}),
    ));
    for command in ["explain -A", "check --pre", "version", "strip -A --dry-run"] {
        let (_, text) = finish(home.zonewise(command)).await;
        assert_eq!(home.take_plugin_runs().len(), 1, "{command}: {text}");
    }
    let replica = replica(&home);
    replica.start().await;
    eventually("the replica leads", async || {
        let metrics = replica.metrics()?;
        metrics
            .contains("\nzonewise_leader 1")
            .then_some(())
            .ok_or(metrics)
    })
    .await;
    assert_eq!(home.take_plugin_runs().len(), 1);
    assert_ne!(
        env.plane.audit.entries_with("\"userAgent\":\"zonewise/"),
        [] as [Value; 0]
    );
}

pub async fn a_replica_fetches_a_rejected_credential_again() {
    let env = Env::shared().await;
    let home = env.home(&json!({"tokenFile": "token"}));
    home.write("token", "revoked");
    let replica = replica(&home).with("--controller", "false");
    replica.begin();
    eventually("the token is rejected", async || {
        let log = replica.end_of_log();
        log.contains("(401)").then_some(()).ok_or(log)
    })
    .await;
    home.write("token", &env.admin_token);
    replica.until_ready().await;
}
