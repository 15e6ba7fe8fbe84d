//! The exit code of `make test`, the commands of `make image`, and the list of `make help`.

use std::fs;
use std::os::unix::fs::PermissionsExt;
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

/// The real build takes minutes, so a script that prints its arguments stands for buildah.
#[test]
fn make_image_pushes_with_the_credentials_of_the_build() {
    let folder = tempfile::tempdir().unwrap();
    let buildah = folder.path().join("buildah");
    fs::write(&buildah, "#!/bin/sh\necho \"$@\"\n").unwrap();
    fs::set_permissions(&buildah, fs::Permissions::from_mode(0o755)).unwrap();
    for credentials in ["--authfile=a.json", "--authfile a.json", "--creds a:b"] {
        let output = Command::new("make")
            .args(["image", "IMAGE=shop", "TAG=1", "PLATFORMS="])
            .arg(format!("CONTAINER_TOOL={}", buildah.display()))
            .arg(format!("IMAGE_ARGS={credentials} --push"))
            .env_remove("MAKEFLAGS")
            .output()
            .unwrap();
        let push = format!("\npush {credentials} shop:1 docker://shop:1\n");
        assert!(stdout(&output).contains(&push), "{output:?}");
    }
}

/// The Makefile, and the files that it includes.
fn whole_makefile() -> String {
    let mut text = fs::read_to_string("Makefile").unwrap();
    for file in fs::read_dir("make").unwrap() {
        let path = file.unwrap().path();
        if path.extension().is_some_and(|it| it == "mk") {
            text += &fs::read_to_string(path).unwrap();
        }
    }
    text
}

#[test]
fn make_help_lists_each_described_target_once() {
    let makefile = whole_makefile();
    let rules = makefile.lines().filter(|line| line.contains(" ## "));
    let rules = rules.filter_map(|line| line.split_once(':'));
    let mut described: Vec<&str> = rules.map(|(target, _)| target).collect();
    described.sort_unstable();

    let help = Command::new("make").arg("help").output();
    let help = help.unwrap();
    let (groups, _) = stdout(&help).split_once("Variables").unwrap();
    let rows = groups.lines().filter_map(|line| line.strip_prefix("  "));
    let mut listed: Vec<&str> = rows.filter_map(|row| row.split(' ').next()).collect();
    listed.sort_unstable();
    assert_eq!(listed, described);
}
