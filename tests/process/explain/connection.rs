//! What `explain` says if it can't read a cluster.

use std::io::{Read as _, Write as _};
use std::process::Output;

use tempfile::TempDir;
use zonewise_test_support::kubeconfig;

use crate::binary::{run, stderr};
use crate::commands::{Folder, assert_failure};
use crate::port::Port;
use crate::program::zonewise;

fn kubeconfig(server: &str) -> Folder {
    let cluster = serde_json::json!({"server": server});
    let config = kubeconfig::of(&cluster, &serde_json::json!({"token": "secret"}));
    Folder::with("kubeconfig", &config.to_string())
}

/// Asserts that the error is one sentence on one line.
fn assert_one_line(output: &Output) {
    let text = stderr(output);
    assert_eq!(text.lines().count(), 1, "{text}");
}

#[test]
fn an_unreachable_api_server_is_reported_with_every_cause() {
    let closed = Port::reserve();
    let server = format!("http://127.0.0.1:{}", closed.number());
    let folder = kubeconfig(&server);
    let output = run(&["explain", "--kubeconfig", &folder.path("kubeconfig")]);
    assert_failure(
        &output,
        2,
        &[
            &format!("can't list nodes from {server}"),
            "Connection refused",
            "--kubeconfig",
            "-f",
        ],
    );
    assert_one_line(&output);
}

#[test]
fn an_api_error_is_reported_with_the_server_and_its_message() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let server = format!("http://{}", listener.local_addr().unwrap());
    let folder = kubeconfig(&server);
    let refuse = |mut stream: std::net::TcpStream| {
        let status = r#"{"kind":"Status","apiVersion":"v1","status":"Failure","message":"services is forbidden","reason":"Forbidden","code":403}"#;
        let _ = stream.read(&mut [0; 4096]).unwrap();
        let length = status.len();
        let head = format!(
            "HTTP/1.1 403 Forbidden\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: {length}\r\n\r\n"
        );
        stream.write_all((head + status).as_bytes()).unwrap();
    };
    // The search for an installation comes first.
    std::thread::spawn(move || listener.incoming().map_while(Result::ok).for_each(refuse));
    let output = run(&["explain", "--kubeconfig", &folder.path("kubeconfig")]);
    assert_failure(
        &output,
        2,
        &[
            &server,
            "refuses to list services: services is forbidden (403)",
        ],
    );
    assert_one_line(&output);
}

#[test]
fn a_missing_kubeconfig_is_reported_with_a_remedy() {
    let home = TempDir::new().unwrap();
    let explain = |arguments: &[&str], variables: &[(&str, &str)]| {
        let mut command = zonewise();
        command
            .env("HOME", home.path())
            .env_remove("KUBECONFIG")
            .env_remove("KUBERNETES_SERVICE_HOST");
        command.envs(variables.iter().copied());
        command.arg("explain").args(arguments).output().unwrap()
    };
    let output = explain(&[], &[]);
    assert_failure(
        &output,
        2,
        &[
            "no cluster: there is no kubeconfig ",
            "/.kube/config; pass --kubeconfig",
        ],
    );
    assert_one_line(&output);
    let folder = Folder::with("wrong", "a: [\n");
    let output = explain(&[], &[("KUBECONFIG", &folder.path("wrong"))]);
    assert_failure(&output, 2, &["/wrong: it is not valid YAML", "line 1"]);
    assert_one_line(&output);
    let output = explain(&["--kubeconfig", "no/such"], &[]);
    assert_failure(&output, 2, &["error: kubeconfig no/such: No such file"]);
    assert_one_line(&output);
}
