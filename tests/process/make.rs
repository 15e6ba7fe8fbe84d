//! The exit code of `make test`.

use std::fs;
use std::process::{Command, Output};

use crate::binary::stdout;

/// Runs `make test` with one step, which has this recipe. Like make 3.81 on macOS, it passes only `-c` to the shell.
fn make_test(recipe: &str) -> Output {
    let folder = tempfile::tempdir().unwrap();
    let step = folder.path().join("step.mk");
    fs::write(&step, format!("one-step: ; @{recipe}\n")).unwrap();
    Command::new("make")
        .args(["test", ".SHELLFLAGS=-c", "TEST_STEPS=one-step"])
        .env_remove("MAKEFLAGS")
        .env("MAKEFILES", step)
        .env("CARGO_TARGET_DIR", folder.path())
        .output()
        .unwrap()
}

#[test]
fn make_test_fails_if_any_command_of_a_step_fails() {
    let passes = "echo 'test result: ok. 1 passed; 0 failed; 0 ignored'";
    let output = make_test(passes);
    assert!(output.status.success(), "{output:?}");

    for fails in [
        "false",
        "false | cat",
        "for it in false true; do $$it; done",
    ] {
        let output = make_test(&format!("{passes}; {fails}"));
        assert!(!output.status.success(), "{fails}");
        assert!(stdout(&output).contains("FAILED: one-step"), "{output:?}");
    }
}
