//! `zonewise completions`.

use crate::binary::run;
use crate::commands::{assert_failure, assert_ok_with_closed_pipe, assert_success};

#[test]
fn completions_are_printed_for_each_shell() {
    for (shell, part) in [
        ("bash", "complete -F _zonewise"),
        ("zsh", "#compdef zonewise"),
        ("fish", "complete -c zonewise"),
    ] {
        let output = run(&["completions", shell]);
        let text = assert_success(&output);
        assert!(text.contains(part), "{part:?} in the script for {shell}");
        for word in ["serve", "explain", "demo", "certs", "from-files"] {
            assert!(text.contains(word), "{word:?} in the script for {shell}");
        }
    }
    assert_failure(&run(&["completions", "tcsh"]), 2, &["bash"]);
}

#[test]
fn a_closed_pipe_is_not_an_error_for_completions() {
    assert_ok_with_closed_pipe(&["completions", "bash"]);
}
