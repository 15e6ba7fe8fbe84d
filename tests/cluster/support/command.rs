//! Runs zonewise commands and captures their output.

use std::path::Path;
use std::process::{Child, Output, Stdio};

use serde_json::Value;

use crate::support::env::TestEnv;
use crate::support::program::zonewise;
use crate::support::wait::eventually;

#[derive(Debug)]
pub struct CommandOutput {
    pub code: Option<i32>,
    pub out: String,
    pub err: String,
}

impl From<Output> for CommandOutput {
    fn from(output: Output) -> Self {
        let text = |bytes| String::from_utf8(bytes).expect("text");
        Self {
            code: output.status.code(),
            out: text(output.stdout),
            err: text(output.stderr),
        }
    }
}

/// Runs a command to completion without blocking the runtime.
pub async fn run(arguments: &[&str]) -> CommandOutput {
    let mut command = zonewise();
    command.args(arguments);
    let ended = tokio::task::spawn_blocking(move || command.output());
    let output = ended.await.expect("no panic");
    output.expect("zonewise runs").into()
}

/// Starts a command in the background.
pub fn start(arguments: &[&str]) -> Child {
    let mut command = zonewise();
    command
        .args(arguments)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    command.spawn().expect("zonewise starts")
}

pub async fn wait(child: Child) -> CommandOutput {
    let ended = tokio::task::spawn_blocking(move || child.wait_with_output());
    let output = ended.await.expect("no panic");
    output.expect("zonewise ends").into()
}

/// The output of `zonewise check -o json`.
#[derive(Debug)]
pub struct CheckOutput {
    pub output: CommandOutput,
    pub json: Value,
}

impl CheckOutput {
    fn of(output: CommandOutput) -> Self {
        let json = serde_json::from_str(&output.out);
        let json = json.unwrap_or_else(|error| panic!("{error}: {output:?}"));
        Self { output, json }
    }

    pub fn line(&self, name: &str) -> &Value {
        let mut lines = self.json["checks"].as_array().expect("a list").iter();
        let line = lines.find(|line| line["name"] == name);
        line.unwrap_or_else(|| panic!("no line {name}: {:#}", self.json))
    }

    pub fn status(&self, name: &str) -> &str {
        self.line(name)["status"].as_str().expect("a status")
    }

    pub fn message(&self, name: &str) -> &str {
        self.line(name)["message"].as_str().expect("a message")
    }

    /// Returns the names of the checks with this status.
    pub fn with_status(&self, status: &str) -> Vec<&str> {
        let lines = self.json["checks"].as_array().expect("a list").iter();
        let matching = lines.filter(|line| line["status"] == status);
        matching.filter_map(|line| line["name"].as_str()).collect()
    }

    /// Asserts that the check `name` has this status and that its message contains `fragment`.
    pub fn assert(&self, name: &str, status: &str, fragment: &str) {
        let message = self.message(name);
        assert!(
            self.status(name) == status && message.contains(fragment),
            "{name} is {}: {message}; not {status}: {fragment}",
            self.status(name)
        );
    }
}

/// Runs a check with an administrator's kubeconfig.
pub async fn check(env: &TestEnv, more: &[&str]) -> CheckOutput {
    check_as(env.kubeconfig(), more).await
}

pub async fn check_as(kubeconfig: &Path, more: &[&str]) -> CheckOutput {
    let kubeconfig = kubeconfig.display().to_string();
    let arguments = [
        "check",
        "--kubeconfig",
        &kubeconfig,
        "--node-grace",
        "0s",
        "-o",
        "json",
    ];
    CheckOutput::of(run(&[&arguments[..], more].concat()).await)
}

/// Repeats the command until the check `name` has this status. The API server applies a changed webhook configuration
/// with a short delay.
pub async fn check_until(env: &TestEnv, name: &str, status: &str, more: &[&str]) -> CheckOutput {
    eventually(&format!("{name} is {status}"), async || {
        let report = check(env, more).await;
        if report.status(name) == status {
            Ok(report)
        } else {
            Err(report.message(name).to_owned())
        }
    })
    .await
}
