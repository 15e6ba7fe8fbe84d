//! The flags, defaults and variables of the last release.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use zonewise_test_support::released::{Facts, Interface, recording};

use crate::binary::{kubeconfig, replace, run, stderr, stdout};
use crate::port::Port;
use crate::program::{folder, zonewise};

const COMMANDS: [&str; 11] = [
    "serve",
    "demo",
    "recommend",
    "explain",
    "dashboard",
    "check",
    "isolate",
    "strip",
    "simulate",
    "certs generate",
    "version",
];

#[test]
fn released_flags_and_variables_are_accepted() {
    let release = Interface::last();
    release.assert_kept("flags.txt", &COMMANDS, |command| {
        if recording().is_some() {
            return facts_to_record(command);
        }
        let offered = offered_in_help(command);
        let mut facts = release.facts("flags.txt")[command].clone();
        facts.retain(|fact| match fact.split_once(' ').unwrap() {
            ("accepts", flag) => accepts(command, flag),
            ("reads", variable) => reads(command, variable),
            ("default", _) => offered.contains(fact),
            _ => panic!("unknown kind of fact: {fact}"),
        });
        facts
    });
}

#[test]
fn the_probes_detect_what_is_not_offered() {
    assert!(!accepts("serve", "--no-such-flag=1"));
    assert!(!accepts("serve", "--mode=Enforce"));
    assert!(!reads("explain", "ZONEWISE_NO_SUCH_FLAG"));
}

fn with_help(command: &str, flags: &[&str]) -> std::process::Output {
    let words: Vec<&str> = command.split(' ').collect();
    run(&[&words, flags, &["--help"]].concat())
}

/// clap parses each flag and its value before it reaches `--help`.
fn accepts(command: &str, flag: &str) -> bool {
    with_help(command, &[flag]).status.success()
}

/// Each flag refuses either an empty value or one that is not UTF-8.
fn reads(command: &str, variable: &str) -> bool {
    let (folder, closed) = (folder(), Port::reserve());
    let file = folder.path().join("kubeconfig");
    replace(&file, kubeconfig(closed.number()).to_string());
    [&b"\xff"[..], b""].into_iter().any(|value| {
        let mut program = zonewise();
        program.args(command.split(' ')).current_dir(folder.path());
        program.env("KUBECONFIG", &file);
        let output = program.env(variable, OsStr::from_bytes(value)).output();
        let starts = ["error: invalid ", "error: a value is required"];
        let output = output.unwrap();
        starts.iter().any(|it| stderr(&output).starts_with(it))
    })
}

/// A made-up value can be invalid, and the next version would then have to accept it. So each is tried first.
fn facts_to_record(command: &str) -> Facts {
    let facts = offered_in_help(command);
    for flag in facts.iter().filter_map(|it| it.strip_prefix("accepts ")) {
        assert!(accepts(command, flag), "zonewise {command} refuses {flag}");
    }
    facts
}

fn offered_in_help(command: &str) -> Facts {
    let mut flags: Vec<(&str, Vec<&str>)> = Vec::new();
    let output = with_help(command, &[]);
    for line in stdout(&output).lines() {
        if line.starts_with("  -") || line.starts_with("      --") {
            flags.push((line, Vec::new()));
        } else if let Some(((_, lines), line)) =
            flags.last_mut().zip(line.strip_prefix("          "))
        {
            lines.push(line.trim());
        }
    }
    let flags = flags.iter().filter(|(head, _)| !head.contains("--help"));
    flags
        .flat_map(|(head, lines)| facts_of(head, lines))
        .collect()
}

/// `head` is a line such as `-o, --output <OUTPUT>`, and `lines` describe that flag.
fn facts_of(head: &str, lines: &[&str]) -> Vec<String> {
    let text = lines.join(" ");
    let note = |name: &str| Some(text.split_once(&format!("[{name}: "))?.1);
    let (names, placeholder) = head.split_once('<').unwrap_or((head, ""));
    let names: Vec<&str> = names
        .split([' ', ',', '['])
        .filter(|it| it.starts_with('-'))
        .collect();
    let long = names.last().unwrap();

    // A default such as `[::]:8443` has brackets of its own.
    let default = note("default").and_then(|rest| rest.split(' ').next()?.strip_suffix(']'));
    let inline = note("possible values").and_then(|rest| rest.split(']').next());
    let listed = lines
        .iter()
        .filter_map(|line| line.strip_prefix("- ")?.split(':').next());
    let choices = inline.into_iter().flat_map(|list| list.split(", "));
    let mut values: Vec<&str> = choices.chain(listed).chain(default).collect();
    if values.is_empty() {
        values.push(match placeholder.split('>').next().unwrap() {
            "ADDRESS" => "127.0.0.1:0",
            "DURATION" => "2m",
            "FRACTION" | "DECIMAL" => "0.5",
            "MATCHERS" => r#"a="b""#,
            "NAMESPACE/NAME" => "shop/web",
            "PERCENT" => "80%",
            _ => "7",
        });
    }

    let mut facts = Vec::new();
    for name in &names {
        if placeholder.is_empty() || head.contains("[<") {
            facts.push(format!("accepts {name}"));
        }
        if !placeholder.is_empty() {
            facts.extend(values.iter().map(|value| format!("accepts {name}={value}")));
        }
    }
    facts.extend(default.map(|value| format!("default {long}={value}")));
    let variable = note("env").and_then(|rest| rest.split(['=', ']']).next());
    facts.extend(variable.map(|name| format!("reads {name}")));
    facts
}
