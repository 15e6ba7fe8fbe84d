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

/// Each command with the words that run it, also those that are hidden or nested.
fn commands(command: &clap::Command, path: &[String]) -> Vec<(Vec<String>, clap::Command)> {
    let nested = command.get_subcommands().flat_map(|it| {
        let name = it.get_name().to_owned();
        commands(it, &[path, &[name]].concat())
    });
    nested.chain([(path.to_vec(), command.clone())]).collect()
}

fn help(path: &[String], flag: &str) -> String {
    let mut program = zonewise();
    let output = program.args(path).arg(flag).env("COLUMNS", "80").output();
    stdout(&output.unwrap()).to_owned()
}

#[test]
fn the_short_help_of_each_command_fits_a_screen_and_points_to_the_long_one() {
    for (path, _) in commands(&zonewise::cli::command(), &[]) {
        let short = help(&path, "-h");
        assert!(short.lines().count() <= 30, "{short}");
        // clap does not wrap the usage.
        let mut lines = short.lines().filter(|line| !line.starts_with("Usage: "));
        assert!(lines.all(|line| line.len() <= 80), "{short}");
        let pointer = format!("{} --help`", path.join(" "));
        assert!(short.lines().last().unwrap().contains(&pointer), "{short}");
    }
}

#[test]
fn the_long_help_has_every_flag_and_few_outside_a_group() {
    let commands = commands(&zonewise::cli::command(), &[]).into_iter();
    for (path, command) in commands.filter(|(_, it)| !it.is_hide_set()) {
        let long = help(&path, "--help");
        let flags = command.get_arguments().filter(|it| !it.is_hide_set());
        let mut ungrouped = 0;
        for (flag, name) in flags.filter_map(|it| Some((it, it.get_long()?))) {
            assert!(long.contains(&format!(" --{name}")), "--{name} in {long}");
            ungrouped += usize::from(flag.get_help_heading().is_none());
        }
        assert!(ungrouped <= 8, "{long}");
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
    for (flag, code) in [("--client", 0), ("--kubeconfig=no/such/file", 2)] {
        let output = run(&["version", flag]);
        assert_eq!(output.status.code(), Some(code));
        let words: Vec<_> = stdout(&output).split_whitespace().take(2).collect();
        assert_eq!(words, ["Client:", env!("CARGO_PKG_VERSION")]);
    }
}

#[test]
fn a_build_in_a_checkout_knows_its_commit() {
    let mut git = std::process::Command::new("git");
    // A copy of the sources may lie inside another project's repository.
    git.env(
        "GIT_CEILING_DIRECTORIES",
        std::fs::canonicalize("..").unwrap(),
    );
    git.args(["rev-parse", "HEAD"]);
    let head = git.output().expect("git runs");
    let expected = stdout(&head).lines().next();

    let output = run(&["version", "--client", "-o", "json"]);
    let report: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(report["clientCommit"].as_str(), expected);
    let table = run(&["version", "--client"]);
    assert!(stdout(&table).contains(expected.unwrap_or_default()));
}
