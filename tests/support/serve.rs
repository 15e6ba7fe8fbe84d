//! What `zonewise serve` needs to start on loopback.

use std::path::Path;

use super::program::zonewise;

/// Generates `ca.crt`, `tls.crt` and `tls.key` for `localhost` and 127.0.0.1 in `dir`, with more `flags` of `certs generate`.
pub fn generate_certificates(dir: &Path, flags: &[&str]) {
    let mut program = zonewise();
    program.args(["certs", "generate", "--dns=localhost", "--dns=127.0.0.1"]);
    program.args(flags).arg("--dir").arg(dir);
    let output = program.output().expect("zonewise runs");
    assert!(
        output.status.success(),
        "certs generate: {}",
        String::from_utf8_lossy(&output.stderr)
    );
}

/// The flags to serve the certificate in a folder, listen on the webhook and metrics ports, and log JSON.
pub fn flags(certificates: &Path, ports: [u16; 2]) -> [(&'static str, String); 5] {
    let file = |name: &str| certificates.join(name).display().to_string();
    let [webhook, metrics] = ports.map(|port| format!("127.0.0.1:{port}"));
    [
        ("--tls-cert-file", file("tls.crt")),
        ("--tls-private-key-file", file("tls.key")),
        ("--webhook-bind-address", webhook),
        ("--metrics-bind-address", metrics),
        ("--log-format", "json".to_owned()),
    ]
}
