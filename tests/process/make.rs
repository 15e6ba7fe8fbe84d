//! The exit code of `make test`, the commands of `make image`, and the list of `make help`.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Output};

use crate::binary::{stderr, stdout};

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

/// Runs `make image`. The real build takes minutes, so a script of this name stands for the tool.
/// It runs `commands`, and then prints its arguments.
fn make_image(tool: &str, commands: &str, variables: &[&str]) -> Output {
    let folder = tempfile::tempdir().unwrap();
    let tool = folder.path().join(tool);
    fs::write(&tool, format!("#!/bin/sh\n{commands}\necho \"$@\"\n")).unwrap();
    fs::set_permissions(&tool, fs::Permissions::from_mode(0o755)).unwrap();
    Command::new("make")
        .args(["image", "IMAGE=shop", "TAG=1", "PLATFORMS="])
        .arg(format!("CONTAINER_TOOL={}", tool.display()))
        .args(variables)
        .env_remove("MAKEFLAGS")
        .env_remove("BUILDX_BUILDER")
        .output()
        .unwrap()
}

const PUSH_OF_TWO_PLATFORMS: [&str; 3] = [
    "IMAGE=registry.example.com/shop",
    "PLATFORMS=linux/amd64,linux/arm64",
    "IMAGE_ARGS=--push",
];

#[test]
fn make_image_pushes_with_the_credentials_of_the_build() {
    for credentials in ["--authfile=a.json", "--authfile a.json", "--creds a:b"] {
        let arguments = format!("IMAGE_ARGS={credentials} --push");
        let output = make_image("buildah", "", &[&arguments]);
        let push = format!("\npush {credentials} shop:1 docker://shop:1\n");
        assert!(stdout(&output).contains(&push), "{output:?}");
    }
}

#[test]
fn make_image_passes_push_only_to_a_docker_that_is_not_podman() {
    let behind_a_script = "[ $1 != --version ] || exec echo podman version 4.3.1";
    let behind_a_link = "[ $1 != version ] || exec echo 'Client:       Podman Engine'";
    for podman in [behind_a_script, behind_a_link] {
        let output = make_image("docker", podman, &PUSH_OF_TWO_PLATFORMS);
        let printed = stdout(&output);
        assert!(printed.contains("\nmanifest push --all "), "{output:?}");
        assert!(!printed.contains("--push"), "{output:?}");
    }

    let output = make_image("docker", "", &PUSH_OF_TWO_PLATFORMS);
    assert!(stdout(&output).contains(" --push .\n"), "{output:?}");
}

#[test]
fn a_failed_push_of_the_own_builder_says_how_to_trust_a_private_ca() {
    let advises = |output: &Output| stderr(output).contains("[registry.\"registry.example.com\"]");
    let fails = "[ $1 != build ] || exit 1";
    let output = make_image("docker", fails, &PUSH_OF_TWO_PLATFORMS);
    assert!(!output.status.success() && advises(&output), "{output:?}");

    let output = make_image("docker", "", &PUSH_OF_TWO_PLATFORMS);
    assert!(output.status.success() && !advises(&output), "{output:?}");

    let [image, platforms, push] = PUSH_OF_TWO_PLATFORMS;
    for without_push_or_own_builder in [[image, platforms], [image, push]] {
        let output = make_image("docker", fails, &without_push_or_own_builder);
        assert!(!output.status.success() && !advises(&output), "{output:?}");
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
