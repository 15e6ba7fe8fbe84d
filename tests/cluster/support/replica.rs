//! A zonewise process, as it would run in a pod.

use std::fs::{File, OpenOptions};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Mutex, MutexGuard};

use serde::Deserialize;
use zonewise_test_support::serve;

use super::port::Port;
use super::program::zonewise;
use super::wait::eventually;
use super::{http, metrics};

/// Certificates from `zonewise certs generate`.
#[derive(Debug, Clone)]
pub struct Certificates {
    dir: PathBuf,
}

impl Certificates {
    /// Generates a certificate and key for loopback in `dir`.
    #[must_use]
    pub fn generate(dir: &Path) -> Self {
        serve::generate_certificates(dir, &[]);
        Self {
            dir: dir.to_owned(),
        }
    }

    /// Uses the existing `tls.crt` and `tls.key` in `dir`.
    #[must_use]
    pub fn at(dir: &Path) -> Self {
        Self {
            dir: dir.to_owned(),
        }
    }

    /// The CA certificate, PEM.
    #[must_use]
    pub fn ca(&self) -> Vec<u8> {
        std::fs::read(self.dir.join("ca.crt")).expect("certs generate wrote ca.crt")
    }
}

/// A log line about a changed decision.
#[derive(Debug, Clone, Deserialize)]
pub struct LoggedDecision {
    /// `namespace/name` of the Service.
    pub service: String,
    /// `IPv4` or `IPv6`.
    pub address_type: String,
    pub decision: String,
    /// Empty if the decision is `Hints`.
    pub reason: String,
    pub message: String,
}

/// A replica that keeps its ports and its log across restarts.
#[derive(Debug)]
pub struct Replica {
    /// Serves `/mutate`.
    pub webhook_port: u16,
    /// Serves `/metrics` and `/readyz`.
    pub metrics_port: u16,
    /// Serves `/api/v1`.
    pub status_port: u16,
    /// Keeps the ports reserved while the process is down.
    _ports: [Port; 3],
    log: PathBuf,
    arguments: Vec<String>,
    variables: Vec<(String, String)>,
    child: Mutex<Option<Child>>,
}

impl Replica {
    /// Describes a replica whose log will be in `dir`; nothing runs yet.
    #[must_use]
    pub fn new(name: &str, dir: &Path, kubeconfig: &Path, certificates: &Certificates) -> Self {
        Self::by(name, dir, Vec::new(), |ports| {
            Self::usual(ports, kubeconfig, certificates)
        })
    }

    /// Like [`Self::new`], with custom environment variables and `serve` arguments. `arguments` receives the webhook
    /// port and the metrics port.
    #[must_use]
    pub fn by(
        name: &str,
        dir: &Path,
        variables: Vec<(String, String)>,
        arguments: impl FnOnce([u16; 2]) -> Vec<String>,
    ) -> Self {
        let ports = [Port::reserve(), Port::reserve(), Port::reserve()];
        let [webhook_port, metrics_port, status_port] = ports.each_ref().map(Port::number);
        let mut arguments = arguments([webhook_port, metrics_port]);
        arguments.retain(|argument| !argument.starts_with("--status-bind-address="));
        arguments.push(format!("--status-bind-address=127.0.0.1:{status_port}"));
        Self {
            webhook_port,
            metrics_port,
            status_port,
            _ports: ports,
            log: dir.join(format!("{name}.log")),
            arguments,
            variables,
            child: Mutex::new(None),
        }
    }

    fn usual(ports: [u16; 2], kubeconfig: &Path, certificates: &Certificates) -> Vec<String> {
        let arguments = [
            ("--kubeconfig", kubeconfig.display().to_string()),
            ("--mode", "Active".to_owned()),
            ("--traffic-distribution", "Overlap".to_owned()),
            ("--shutdown-delay-duration", "2s".to_owned()),
            // Tests expect new nodes to count immediately.
            ("--node-grace", "0s".to_owned()),
        ];
        serve::flags(&certificates.dir, ports)
            .into_iter()
            .chain(arguments)
            .flat_map(|(flag, value)| [flag.to_owned(), value])
            .collect()
    }

    /// Sets or replaces a flag.
    #[must_use]
    pub fn with(mut self, flag: &str, value: &str) -> Self {
        match self.arguments.iter().position(|known| known == flag) {
            Some(index) => value.clone_into(&mut self.arguments[index + 1]),
            None => self.arguments.extend([flag, value].map(ToOwned::to_owned)),
        }
        self
    }

    /// Sets an environment variable.
    #[must_use]
    pub fn with_variable(mut self, name: &str, value: &str) -> Self {
        self.variables.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Removes a flag.
    #[must_use]
    pub fn without(mut self, flag: &str) -> Self {
        if let Some(index) = self.arguments.iter().position(|known| known == flag) {
            self.arguments.drain(index..index + 2);
        }
        self
    }

    /// Starts it and waits until it is ready.
    pub async fn start(&self) {
        self.begin();
        self.until_ready().await;
    }

    /// Starts the process without waiting.
    pub fn begin(&self) {
        let log = OpenOptions::new()
            .create(true)
            .append(true)
            .open(&self.log)
            .expect("the log can be written");
        let child = spawn(&self.arguments, &self.variables, log);
        *self.child() = Some(child);
    }

    /// Waits until it is ready.
    pub async fn until_ready(&self) {
        eventually("zonewise is ready", async || {
            if let Some(Ok(Some(status))) = self.child().as_mut().map(Child::try_wait) {
                panic!(
                    "zonewise ended with {status}; the end of its log:\n{}",
                    self.end_of_log()
                );
            }
            if self.is_ready() {
                Ok(())
            } else {
                Err("/readyz does not say 200".into())
            }
        })
        .await;
    }

    pub fn pid(&self) -> u32 {
        self.child().as_ref().expect("it runs").id()
    }

    /// Sends a signal, by its name.
    pub fn signal(&self, signal: &str) {
        let process = self.pid().to_string();
        let sent = Command::new("kill").args(["-s", signal, &process]).status();
        assert!(
            sent.is_ok_and(|status| status.success()),
            "kill -s {signal} failed"
        );
    }

    /// Sends SIGTERM and waits for the exit.
    pub async fn stop(&self) -> ExitStatus {
        self.signal("TERM");
        let mut child = self.child().take().expect("it runs");
        let status = eventually("zonewise ends after SIGTERM", async || {
            child
                .try_wait()
                .map_err(|error| error.to_string())?
                .ok_or_else(|| "it runs on".to_owned())
        });
        status.await
    }

    /// Sends SIGKILL.
    pub fn kill(&self) {
        let mut child = self.child().take().expect("it runs");
        child.kill().expect("it can be killed");
        child.wait().expect("it ends");
    }

    /// Whether `/readyz` returns 200.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        is_ready(self.metrics_port)
    }

    /// The metrics in Prometheus' text format.
    pub fn metrics(&self) -> Result<String, String> {
        match http::get(self.metrics_port, "/metrics")? {
            (200, text) => Ok(text),
            (status, text) => Err(format!("/metrics says {status}: {text}")),
        }
    }

    /// How many reviews it answered with these labels.
    #[must_use]
    pub fn admissions(&self, labels: &[(&str, &str)]) -> f64 {
        let text = self.metrics().unwrap_or_else(|error| panic!("{error}"));
        metrics::sum(&text, "zonewise_admission_requests_total", labels)
    }

    /// The changed decisions logged from line `mark` on.
    #[must_use]
    pub fn logged_decisions(&self, mark: usize) -> Vec<LoggedDecision> {
        let lines = self.log_lines();
        lines
            .iter()
            .skip(mark)
            .filter_map(|line| serde_json::from_str(line).ok())
            .collect()
    }

    /// How many lines its log has.
    #[must_use]
    pub fn log_mark(&self) -> usize {
        self.log_lines().len()
    }

    /// The last lines of its log.
    #[must_use]
    pub fn end_of_log(&self) -> String {
        const LINES: usize = 30;
        let lines = self.log_lines();
        lines[lines.len().saturating_sub(LINES)..].join("\n")
    }

    #[must_use]
    pub fn log_lines(&self) -> Vec<String> {
        std::fs::read_to_string(&self.log)
            .unwrap_or_default()
            .lines()
            .map(str::to_owned)
            .collect()
    }

    fn child(&self) -> MutexGuard<'_, Option<Child>> {
        self.child
            .lock()
            .unwrap_or_else(std::sync::PoisonError::into_inner)
    }
}

impl Drop for Replica {
    fn drop(&mut self) {
        if let Some(mut child) = self.child().take() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// Whether `/readyz` on a metrics port returns 200.
#[must_use]
pub fn is_ready(metrics_port: u16) -> bool {
    http::get(metrics_port, "/readyz").is_ok_and(|(status, _)| status == 200)
}

fn spawn(arguments: &[String], variables: &[(String, String)], log: File) -> Child {
    let mut command = zonewise();
    command
        .arg("serve")
        .args(arguments)
        .envs(variables.iter().map(|(name, value)| (name, value)))
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(log);
    command.spawn().expect("zonewise starts")
}
