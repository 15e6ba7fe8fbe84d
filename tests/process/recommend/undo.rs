//! The command that undoes a script, as the manual and the script's heading give it.

use std::fs;

use super::report::paste;
use super::*;

const SCRIPT: &str = "recommended.sh";
const PAGE: &str = "docs/recommend.md";

/// The line that reads the undo from a script.
fn command_in(text: &str) -> &str {
    let line = text.lines().find(|it| it.contains("s/^# undo: //p"));
    line.expect("the text has the command")
}

/// The command of the manual, and the one in the heading of this script.
fn commands_for(script: &str) -> Vec<String> {
    let in_heading = command_in(script).strip_prefix("# ").unwrap();
    let page = fs::read_to_string(PAGE).unwrap();
    let in_manual = command_in(&page).to_owned();
    vec![in_heading.replace("FILE", SCRIPT), in_manual]
}

fn script_for(flags: &str) -> String {
    let folder = cluster(&[], &[quiet("shop/search"), loaded("shop/web")]);
    output(&folder, &format!("{flags} -o kubectl"))
}

/// The arguments of each `kubectl patch` that has run in the folder.
fn patches(folder: &Folder) -> Vec<String> {
    let calls = fs::read_to_string(folder.0.path().join("calls")).unwrap();
    let patches = calls.lines().filter(|it| it.contains("patch "));
    patches.map(str::to_owned).collect()
}

#[test]
fn the_undo_fails_and_names_the_script_if_that_is_missing() {
    for command in commands_for(&script_for("-A")) {
        let output = paste(&Folder::with("other.sh", ""), &command);
        assert!(!output.status.success(), "{command}");
        assert!(stderr(&output).contains(SCRIPT), "{output:?}");
    }
}

#[test]
fn the_undo_patches_each_service_and_keeps_backslashes() {
    let script = script_for(r"--context domain\name");
    for command in commands_for(&script) {
        let folder = Folder::with(SCRIPT, &script);
        let output = paste(&folder, &command);
        assert!(output.status.success(), "{output:?}");

        let patches = patches(&folder);
        assert_eq!(patches.len(), 2, "{patches:?}");
        for name in ["svc/search", "svc/web"] {
            let patch = patches.iter().find(|it| it.contains(name)).unwrap();
            assert!(patch.contains(":null"), "{patch}");
        }
        let contexts = fs::read_to_string(folder.0.path().join("calls")).unwrap();
        assert_eq!(contexts.matches(r"domain\name").count(), 4, "{contexts}");
    }
}

#[test]
fn the_undo_stops_at_the_first_error() {
    let script = format!("# undo: false\n{}", script_for("-A"));
    for command in commands_for(&script) {
        let folder = Folder::with(SCRIPT, &script);
        assert!(!paste(&folder, &command).status.success(), "{command}");
        assert!(!folder.0.path().join("calls").exists(), "{command}");
    }
}

/// Linux passes at most 128 KiB in one argument.
#[test]
fn the_undo_can_be_longer_than_an_argument() {
    let padding = "# undo: true\n".repeat(30_000);
    let script = format!("{padding}{}", script_for("-A"));
    for command in commands_for(&script) {
        let folder = Folder::with(SCRIPT, &script);
        assert!(paste(&folder, &command).status.success(), "{command}");
        assert_eq!(patches(&folder).len(), 2, "{command}");
    }
}
