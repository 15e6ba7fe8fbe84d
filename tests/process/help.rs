//! The help and the version flag of the program.

use crate::binary::{run, stderr};
use crate::commands::assert_success;

#[test]
fn the_help_of_each_command_has_examples() {
    for command in [
        &["--help"][..],
        &["explain", "--help"],
        &["demo", "--help"],
        &["certs", "generate", "--help"],
        &["dashboard", "--help"],
        &["completions", "--help"],
    ] {
        let output = run(command);
        assert!(
            assert_success(&output).contains("Examples:\n  "),
            "{command:?}"
        );
    }
}

#[test]
fn the_help_of_each_command_has_its_exit_codes() {
    let output = run(&["--help"]);
    let (_, list) = assert_success(&output).split_once("Commands:\n").unwrap();
    let rows = list.lines().take_while(|it| !it.is_empty());
    // A description that wraps has a deeper indent.
    for row in rows.filter(|it| !it.starts_with("   ")) {
        let command = match row.split_whitespace().next().unwrap() {
            "help" => continue,
            "certs" => vec!["certs", "generate", "--help"],
            name => vec![name, "--help"],
        };
        let output = run(&command);
        assert!(assert_success(&output).contains("Exit status:"), "{row}");
    }
}

#[test]
fn running_without_arguments_prints_help() {
    let output = run::<&str>(&[]);
    assert_eq!(output.status.code(), Some(2));
    for word in ["serve", "demo", "explain", "certs", "completions"] {
        assert!(
            stderr(&output).contains(word),
            "{word:?} in {}",
            stderr(&output)
        );
    }
    let output = run(&["--version"]);
    assert_eq!(
        assert_success(&output),
        concat!("zonewise ", env!("CARGO_PKG_VERSION"), "\n")
    );
}
