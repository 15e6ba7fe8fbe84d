//! Credentials from a program: the `exec` entry of a kubeconfig user.
//!
//! The program writes to zonewise's standard error, because it may print a login address and wait.
//!
//! kube 5.0 runs the program three times to build one client. Its errors quote the program's
//! arguments, environment and output.

use std::io::{self, ErrorKind, IsTerminal as _};
use std::process::{Command, ExitStatus, Stdio};

use base64::prelude::*;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tower::BoxError;

use super::credential::{Credential, bearer};
use super::kubeconfig::{self, Exec, find, is_set};
use super::target::Target;
use super::tls;

const V1: &str = "client.authentication.k8s.io/v1";
const V1_BETA_1: &str = "client.authentication.k8s.io/v1beta1";

/// Why the `exec` entry is invalid.
#[derive(Debug, thiserror::Error)]
pub(super) enum ExecError {
    #[error("exec has no command")]
    NoCommand,
    #[error("an entry of exec.env has no name")]
    UnnamedVariable,
    #[error("exec.interactiveMode must be Never, IfAvailable or Always")]
    InteractiveMode,
    #[error("exec.apiVersion must be {V1} or {V1_BETA_1}")]
    ApiVersion,
}

#[derive(Debug, thiserror::Error)]
#[error("{}", format!("the credential plugin {command} {source}\n{hint}").trim_end())]
pub(super) struct PluginError {
    command: String,
    /// The kubeconfig's `installHint`.
    hint: String,
    source: RunError,
}

#[derive(Debug, thiserror::Error)]
enum RunError {
    #[error("needs a terminal (interactiveMode: Always), but standard input is none")]
    NoTerminal,
    #[error("is not installed, or not in PATH")]
    NotFound,
    #[error("can't be started: {0}")]
    Start(#[source] io::Error),
    #[error("failed ({0}); its own messages are above")]
    Failed(ExitStatus),
    #[error("printed no usable ExecCredential: {0}")]
    Output(#[source] BoxError),
}

pub(super) struct Plugin {
    exec: Exec,
    /// What the program is given with `provideClusterInfo`.
    cluster: Value,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct ExecCredential {
    api_version: String,
    status: Status,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Status {
    token: String,
    client_certificate_data: String,
    client_key_data: String,
    expiration_timestamp: Option<String>,
}

impl Plugin {
    pub(super) fn new(exec: &Exec, target: &Target) -> Result<Self, ExecError> {
        if !is_set(&exec.command) {
            return Err(ExecError::NoCommand);
        }
        if exec.env.iter().any(|variable| variable.name.is_empty()) {
            return Err(ExecError::UnnamedVariable);
        }
        match (&*exec.api_version, &*exec.interactive_mode) {
            // Only v1beta1 has a default for the mode.
            (V1 | V1_BETA_1, "Never" | "IfAvailable" | "Always") | (V1_BETA_1, "") => Ok(Self {
                exec: exec.clone(),
                cluster: cluster_info(target),
            }),
            (V1 | V1_BETA_1, _) => Err(ExecError::InteractiveMode),
            _ => Err(ExecError::ApiVersion),
        }
    }

    pub(super) async fn run(&self) -> Result<Credential, PluginError> {
        let credential = match self.output().await {
            Ok(output) => self.credential(&output).map_err(RunError::Output),
            Err(error) => Err(error),
        };
        credential.map_err(|source| PluginError {
            command: self.shown_command(),
            hint: self.exec.install_hint.clone(),
            source,
        })
    }

    /// The command, for a message. If no such file exists, the user may have put the arguments into it by mistake. They
    /// can hold a credential, so only the first word is shown.
    fn shown_command(&self) -> String {
        let command = self.exec.command.to_string_lossy();
        if !self.exec.command.exists()
            && let Some((first_word, _)) = command.split_once(' ')
        {
            return first_word.to_owned();
        }
        command.into_owned()
    }

    /// The standard output of a successful run.
    async fn output(&self) -> Result<Vec<u8>, RunError> {
        let exec = &self.exec;
        let interactive = exec.interactive_mode != "Never" && std::io::stdin().is_terminal();
        if exec.interactive_mode == "Always" && !interactive {
            return Err(RunError::NoTerminal);
        }

        let mut info = json!({"kind": "ExecCredential", "apiVersion": exec.api_version, "spec": {"interactive": interactive}});
        if exec.provide_cluster_info {
            info["spec"]["cluster"] = self.cluster.clone();
        }
        let mut command = Command::new(&exec.command);
        command
            .args(&exec.args)
            .envs(
                exec.env
                    .iter()
                    .map(|variable| (&variable.name, &variable.value)),
            )
            .env("KUBERNETES_EXEC_INFO", info.to_string())
            .stdin(if interactive {
                Stdio::inherit()
            } else {
                Stdio::null()
            })
            .stderr(Stdio::inherit());

        // This is a plain thread, because tokio would wait for a blocking task before it lets the process exit.
        let (sender, receiver) = oneshot::channel();
        std::thread::spawn(move || sender.send(command.output()));
        match receiver.await.expect("the thread sends once") {
            Ok(output) if output.status.success() => Ok(output.stdout),
            Ok(output) => Err(RunError::Failed(output.status)),
            Err(error) if error.kind() == ErrorKind::NotFound => Err(RunError::NotFound),
            Err(error) => Err(RunError::Start(error)),
        }
    }

    /// Reads the `ExecCredential` that the program has printed.
    fn credential(&self, output: &[u8]) -> Result<Credential, BoxError> {
        let ExecCredential {
            api_version,
            status,
        } = kubeconfig::typed(kubeconfig::document(output)?)?;
        if api_version != self.exec.api_version {
            let expected = &self.exec.api_version;
            return Err(format!("its apiVersion must be {expected}, as in the kubeconfig").into());
        }
        let certificate = match (&*status.client_certificate_data, &*status.client_key_data) {
            ("", "") if status.token.is_empty() => {
                return Err("it has neither a token nor a certificate".into());
            }
            ("", "") => None,
            (chain, key) => Some(tls::identity(chain.as_bytes(), key.as_bytes())?),
        };
        let authorization = match &*status.token {
            "" => None,
            token => Some(bearer(token)?),
        };
        let expires = match status.expiration_timestamp.map(|text| text.parse()) {
            Some(Ok(time)) => Some(time),
            Some(Err(_)) => return Err("its expirationTimestamp is not an RFC 3339 time".into()),
            None => None,
        };
        Ok(Credential {
            authorization,
            certificate,
            expires,
        })
    }
}

/// The `Cluster` of `client.authentication.k8s.io`, without its empty fields.
fn cluster_info(target: &Target) -> Value {
    let cluster = &target.cluster;
    let mut info = json!({
        "server": cluster.server,
        "tls-server-name": cluster.tls_server_name,
        "insecure-skip-tls-verify": cluster.insecure_skip_tls_verify,
        "certificate-authority-data": BASE64_STANDARD.encode(target.authority.as_deref().unwrap_or_default()),
        "proxy-url": cluster.proxy_url,
        "disable-compression": cluster.disable_compression,
        "config": find(&cluster.extensions, "client.authentication.k8s.io/exec"),
    });
    let fields = info.as_object_mut().expect("it is an object");
    fields.retain(|_, value| *value != "" && *value != false);
    info
}
