//! What all commands share: help, the plugin's name and environment variables.

use std::os::unix::process::CommandExt as _;

use crate::binary::{run, stderr, stdout};
use crate::program::zonewise;

#[test]
fn the_plugin_names_kubectl_in_usage_and_examples() {
    for program in ["/bin/kubectl-zonewise", "kubectl-zonewise.exe"] {
        let output = zonewise()
            .arg0(program)
            .args(["check", "-h"])
            .output()
            .unwrap();
        let help = stdout(&output);
        assert!(help.contains("Usage: kubectl zonewise check "), "{help}");
        assert!(help.contains("\n  kubectl zonewise check --pre"), "{help}");
    }
    assert!(!stdout(&run(&["check", "-h"])).contains("kubectl zonewise"));
}

#[test]
fn decision_flags_are_only_in_the_long_help() {
    for command in ["explain", "check"] {
        let has_flag = |help| stdout(&run(&[command, help])).contains("--node-grace");
        assert_eq!((has_flag("-h"), has_flag("--help")), (false, true));
    }
}

#[test]
fn explain_in_a_replica_reads_only_the_decision_variables() {
    let arguments = ["explain", "shop/web", "-f", "examples/cluster.yaml"];
    let variables = [
        ("ZONEWISE_MODE", "Off"),
        ("ZONEWISE_REPLICA_NAME", "zonewise-0"),
        ("ZONEWISE_NAMESPACE", "zonewise"),
        ("ZONEWISE_OUTPUT", "xml"),
        ("ZONEWISE_PORT", "tcp://10.96.0.7:443"),
        ("ZONEWISE_SERVICE_HOST", "10.96.0.7"),
    ];
    let in_pod = zonewise().args(arguments).envs(variables).output().unwrap();
    assert!(in_pod.status.success(), "{}", stderr(&in_pod));
    let by_flag = run(&[&arguments[..], &["--mode=Off"]].concat());
    assert_eq!(stdout(&in_pod), stdout(&by_flag));
    assert_ne!(stdout(&in_pod), stdout(&run(&arguments)));
}

#[test]
fn the_client_version_needs_no_cluster() {
    let line = concat!("Client:     ", env!("CARGO_PKG_VERSION"), "\n");
    for (flag, code) in [("--client", 0), ("--kubeconfig=no/such/file", 2)] {
        let output = run(&["version", flag]);
        assert_eq!((output.status.code(), stdout(&output)), (Some(code), line));
    }
}
