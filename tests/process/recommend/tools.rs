//! Which cluster the script reaches, and when the script and the file are refused.

use std::os::unix::process::CommandExt as _;
use std::process::{Command, Output};

use zonewise_test_support::kubeconfig;

use super::installed::serving;
use super::*;
use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::program::unconfigured;

/// Runs `recommend` in the folder, while this runtime goes on serving.
async fn run(folder: &Folder, arguments: &str) -> Output {
    let mut command = crate::program::zonewise();
    command.current_dir(&folder.0).env("KUBECONFIG", "config");
    command.arg("recommend").args(arguments.split(' '));
    let output = tokio::task::spawn_blocking(move || command.output().unwrap());
    output.await.unwrap()
}

/// Runs the script and its undo with a `kubectl` that only notes the values of `--context`.
fn contexts_of(folder: &Folder, script: &str) -> Vec<String> {
    let kubectl = r#"kubectl() {
        while [ $# -gt 0 ]; do
            case $1 in
                --context) printf '%s\n' "$2" >&2 ;;
                --context=*) printf '%s\n' "${1#*=}" >&2 ;;
            esac
            shift
        done
        echo service/web
    }"#;
    let script = format!("{kubectl}\n{}", script.replace("# undo: ", ""));
    let mut shell = unconfigured(Command::new("sh"));
    shell.current_dir(&folder.0).args(["-ec", &script]);
    let output = shell.output().unwrap();
    assert!(output.status.success(), "{script}");
    stderr(&output).lines().map(str::to_owned).collect()
}

#[tokio::test]
async fn each_command_names_the_context_that_was_read() {
    let server = serving(&[quiet("shop/web")]).start();
    let odd = "it's \"a\" $(echo b) `echo c`); #\\";
    for (name, flags, expected) in [
        ("prod", "", "prod"),
        ("prod", " --context other", "other"),
        ("prod", " --context=", "prod"),
        ("-a", "", "-a"),
        (odd, "", odd),
        // A line break would end the comment that holds the undo.
        ("a\necho b >&2", "", "CONTEXT"),
    ] {
        let mut config = kubeconfig::on_port(server.port());
        let context = config["contexts"][0]["context"].take();
        config["contexts"] = [name, "other"]
            .map(|name| json!({"name": name, "context": context}))
            .into();
        config["current-context"] = name.into();
        let folder = Folder::with("config", config.to_string());
        let output = run(&folder, &format!("-o kubectl{flags}")).await;
        // The undo looks for the Service before it changes it.
        assert_eq!(contexts_of(&folder, stdout(&output)), [expected; 3]);
        let asks_for_name = stderr(&output).contains("replace CONTEXT");
        assert_eq!(asks_for_name, expected == "CONTEXT");
    }
}

#[tokio::test]
async fn the_script_and_its_undo_read_the_same_kubeconfig_in_another_shell_and_folder() {
    let server = serving(&[quiet("shop/web")]).start();
    let folder = Folder::with("it's mine", kubeconfig::on_port(server.port()).to_string());
    let own = folder.0.path().canonicalize().unwrap().join("it's mine");
    let own = own.to_str().unwrap();
    let home = &folder.0.path().canonicalize().unwrap();
    std::fs::create_dir(home.join(".kube")).unwrap();
    std::fs::copy(own, home.join(".kube/config")).unwrap();
    for (variable, flag, expected) in [
        ("", "-A", format!("{}/.kube/config ", home.display())),
        ("it's mine", "-A", format!("{own} ")),
        ("/no/file::it's mine", "-A", format!("/no/file:{own} ")),
        (
            "other",
            "--kubeconfig=it's mine",
            format!("elsewhere {own}"),
        ),
    ] {
        let mut command = crate::program::zonewise();
        command.current_dir(&folder.0).env("KUBECONFIG", variable);
        command.env("HOME", home);
        command.args(["recommend", "-okubectl", flag]);
        let output = tokio::task::spawn_blocking(move || command.output().unwrap());
        let script = stdout(&output.await.unwrap()).replace("# undo: ", "");

        let kubectl = r#"kubectl() {
            while [ $# -gt 0 ] && [ "$1" != --kubeconfig ]; do shift; done
            echo "$KUBECONFIG $2" >&2; echo service/web
        }"#;
        let mut shell = unconfigured(Command::new("sh"));
        shell.current_dir("/").env("KUBECONFIG", "elsewhere");
        let output = shell
            .args(["-ec", &format!("{kubectl}\n{script}")])
            .output();
        let read: Vec<_> = stderr(output.as_ref().unwrap()).lines().collect();
        assert_eq!(read, [&*expected; 3], "{script}");
    }
}

#[tokio::test]
async fn the_heading_says_where_a_colleague_must_replace_the_kubeconfig() {
    let server = serving(&[quiet("shop/web")]).start();
    let folder = cluster(&[], &[quiet("shop/web")]);
    let config = kubeconfig::on_port(server.port()).to_string();
    std::fs::write(folder.0.path().join("config"), config).unwrap();
    for (flags, expected) in [
        ("--kubeconfig config", Some("--kubeconfig")),
        ("-f a --kubeconfig config", Some("--kubeconfig")),
        ("-A", Some("KUBECONFIG")),
        ("-f a", None),
    ] {
        let output = run(&folder, &format!("{flags} -o kubectl")).await;
        let script = stdout(&output);
        let (heading, commands) = script.split_once("\n\n").unwrap();
        for setting in ["--kubeconfig", "KUBECONFIG"] {
            let is_used = expected == Some(setting);
            assert_eq!(commands.contains(setting), is_used, "{script}");
            let advice = format!("value of {setting}");
            assert_eq!(heading.contains(&advice), is_used, "{script}");
        }
    }
}

#[test]
fn the_heading_warns_unless_the_commands_name_a_context() {
    let folder = cluster(&[], &[quiet("shop/web")]);
    for (flags, warns) in [
        ("-A", true),
        ("--kubeconfig config", true),
        ("--context=", true),
        ("--kubeconfig config --context test", false),
    ] {
        let script = output(&folder, &format!("{flags} -o kubectl"));
        assert_eq!(script.contains("no context"), warns, "{script}");
    }
}

#[tokio::test]
async fn the_check_before_an_undo_asks_the_cluster_of_the_script() {
    const REFUSAL: &str = "this cluster hides its replicas";
    let fault = Fault::Answer(400, json!({"message": REFUSAL, "code": 400}).to_string());
    let server = serving(&[quiet("shop/web")]);
    let server = server
        .with_fault("/api/v1/namespaces/ops/pods", fault)
        .start();
    let folder = Folder::with("config", kubeconfig::on_port(server.port()).to_string());
    let installation = "--zonewise-namespace ops --zonewise-selector pilot";
    for flags in ["-A", "--kubeconfig config"] {
        let output = run(&folder, &format!("{flags} {installation} -o kubectl")).await;
        let mut lines = stdout(&output).lines();
        let check = lines.find(|it| it.contains("--live")).unwrap();
        let check = check.strip_prefix("# ").unwrap();
        assert!(check.contains(installation), "{check}");

        let mut shell = unconfigured(Command::new("sh"));
        shell.current_dir("/").env("KUBECONFIG", "elsewhere");
        shell.env("PROGRAM", crate::program::binary());
        shell.args([
            "-c",
            &check.replace("zonewise explain", r#""$PROGRAM" explain"#),
        ]);
        let output = tokio::task::spawn_blocking(move || shell.output().unwrap());
        let output = output.await.unwrap();
        assert!(stderr(&output).contains(REFUSAL), "{}", stderr(&output));
    }
}

#[test]
fn the_plugin_writes_the_check_before_an_undo_as_a_command_of_kubectl() {
    let folder = cluster(&[], &[quiet("shop/web")]);
    let mut command = crate::program::zonewise();
    command.arg0("kubectl-zonewise").current_dir(&folder.0);
    command.args(["recommend", "-f", "a", "-o", "kubectl"]);
    let output = command.output().unwrap();
    let script = stdout(&output);
    assert!(script.contains("# kubectl zonewise explain "), "{script}");
}

/// A store in which the pods of `shop/web` use 0.6 cores at each day's peak.
fn store(warnings: &[&str]) -> FixedServer {
    let peak = json!({"namespace": "shop", "workload": "web", "container": "app"});
    let whole_day = peak.clone().with("/fact", "whole_day");
    let rows = [peak, whole_day].map(|labels| json!({"metric": labels, "value": [0, "0.6"]}));
    let data = json!({"resultType": "vector", "result": rows});
    let answer = json!({"status": "success", "data": data, "warnings": warnings});
    FixedServer::new().with("/api/v1/query", &answer)
}

/// A store that answers for so many days, and is then too busy.
fn busy_after(days: usize) -> FixedServer {
    store(&[]).start_failing_after(days, Fault::Answer(429, "too many requests".into()))
}

async fn with_store(store: FixedServer, format: &str) -> Output {
    let folder = cluster(&on_cilium(), &[quiet("shop/web")]);
    let url = format!("http://127.0.0.1:{}", store.port());
    run(&folder, &format!("-f a --prometheus-url {url} -o {format}")).await
}

#[tokio::test]
async fn the_script_and_the_file_need_an_answer_for_each_day() {
    let empty = json!({"status": "success", "data": {"resultType": "vector", "result": []}});
    for format in ["kubectl", "kustomize"] {
        for (store, status) in [
            (busy_after(0), 2),
            (busy_after(6), 2),
            (store(&["a store did not answer"]).start(), 2),
            // The query for bytes comes last, and decides no action.
            (busy_after(7), 0),
            // A new Prometheus has no history to lose.
            (FixedServer::new().with("/api/v1/query", &empty).start(), 0),
        ] {
            let output = with_store(store, format).await;
            assert_eq!(output.status.code(), Some(status), "{}", stderr(&output));
            assert_eq!(output.stdout.is_empty(), status == 2);
        }
    }
}

#[tokio::test]
async fn the_report_uses_the_days_that_it_has_read() {
    for (days, expected) in [
        (0, "web=PreferSameZone"),
        (1, "web=Overlap"),
        (6, "web=Overlap"),
    ] {
        let output = with_store(busy_after(days), "json").await;
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(outcomes(&report), expected);
        assert!(report["caveats"].to_string().contains("429"), "{report}");
    }
}

#[tokio::test]
async fn a_service_without_bytes_is_named() {
    let labels = json!({"namespace": "shop", "service": "web"});
    let data = json!({"resultType": "vector", "result": [{"metric": labels, "value": [0, "9"]}]});
    let answer = json!({"status": "success", "data": data});
    let store = FixedServer::new().with("/api/v1/query", &answer).start();
    let folder = cluster(&[], &[quiet("shop/web"), loaded("shop/ledger")]);
    let url = format!("http://127.0.0.1:{}", store.port());
    let arguments = format!("-f a --prometheus-url {url} --traffic-query bytes -o json");
    let report: Value = serde_json::from_slice(&run(&folder, &arguments).await.stdout).unwrap();
    let caveats = report["caveats"].to_string();
    assert!(caveats.contains("leave out shop/ledger."), "{caveats}");
}
