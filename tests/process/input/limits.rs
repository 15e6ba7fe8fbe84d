//! Input beyond a limit is refused within a small amount of memory.

use std::fmt::Write as _;
use std::process::{Command, Output};

use serde_json::json;

use super::assert_clean;
use crate::binary::stderr;
use crate::builders::{Build as _, slice};
use crate::dumps::{Folder, documents, gzip, objects};
use crate::program::binary;

/// Runs a command that may use so many MiB of address space. The limit applies only on Linux, because macOS refuses it.
fn within(mebibytes: u32, folder: &Folder, arguments: &str) -> Output {
    let mut script = String::from("exec \"$0\" \"$@\"");
    if cfg!(target_os = "linux") {
        script = format!("ulimit -v {} && {script}", mebibytes * 1024);
    }
    Command::new("sh")
        .args(["-c", &script])
        .arg(binary())
        .args(arguments.split(' '))
        .current_dir(&folder.0)
        .output()
        .unwrap()
}

/// The error of a command that may use 600 MiB.
fn refusal(folder: &Folder, arguments: &str) -> String {
    let output = within(600, folder, arguments);
    assert_eq!(output.status.code(), Some(2), "{}", stderr(&output));
    stderr(&output).to_owned()
}

/// Each level has nine aliases of the one before.
fn nested_aliases(first: &str, levels: usize) -> String {
    let mut text = format!("---\nkind: Service\nmetadata: {{name: a}}\na0: &a0 {first}\n");
    for level in 1..=levels {
        let aliases = format!("*a{},", level - 1).repeat(9);
        writeln!(text, "a{level}: &a{level} [{aliases}]").unwrap();
    }
    text
}

#[test]
#[ignore = "expands aliases for 10 s"]
fn aliases_have_a_limit_for_the_whole_file() {
    for text in [
        nested_aliases(&"x".repeat(20_000), 6),
        nested_aliases("x", 12),
        nested_aliases("{a: {a: {}}}", 12),
        nested_aliases("x", 5).repeat(1000),
    ] {
        let error = refusal(&Folder::with("a", text), "explain -f a");
        assert!(error.contains("1000000 values or 64 MiB"), "{error}");
    }
}

#[test]
fn nesting_has_the_same_limit_in_json_and_yaml() {
    let nested = |levels: usize| {
        let (open, close) = ("[".repeat(levels - 1), "]".repeat(levels - 1));
        format!("{{\"kind\": \"Pod\", \"spec\": {open}{close}}}")
    };
    for start in ["", "---\n"] {
        let folder = Folder::with("a", documents(&objects()));
        folder.add("b", format!("{start}{}", nested(127)));
        assert_clean(&folder.report("-f a -f b"), start);
        for levels in [128, 100_000] {
            folder.add("b", format!("{start}{}", nested(levels)));
            let error = refusal(&folder, "explain -f b");
            assert!(error.contains("127 levels"), "{error}");
        }
    }
}

#[test]
fn a_large_file_is_refused_before_it_is_read() {
    let folder = Folder::new();
    let file = std::fs::File::create(folder.add("a", "")).unwrap();
    file.set_len((1 << 30) + 1).unwrap();
    for command in ["explain -f a", "demo -f a", "simulate --trace a"] {
        assert!(refusal(&folder, command).contains("1 GiB"), "{command}");
    }
}

#[test]
fn a_file_of_tiny_values_is_refused_before_it_is_parsed() {
    let folder = Folder::with("a", format!("[{}0]", "0,".repeat(1_000_000)));
    for command in ["explain -f a", "simulate --trace a"] {
        assert!(refusal(&folder, command).contains("500000"), "{command}");
    }
}

#[test]
fn a_file_of_tiny_nested_objects_or_lists_is_refused() {
    for (open, close) in [("{\"\":", "}"), ("[", "]")] {
        let nested = format!("{}0{},", open.repeat(50), close.repeat(50));
        let folder = Folder::with("a", format!("{{\"x\":[{}0]}}", nested.repeat(60_000)));
        let output = within(1024, &folder, "explain -f a");
        assert_eq!(output.status.code(), Some(2), "{}", stderr(&output));
        assert!(stderr(&output).contains("objects and lists"), "{output:?}");
    }
}

#[test]
fn one_object_with_too_many_maps_is_refused_however_it_is_padded() {
    let nested = format!(
        "{}0{},{}",
        "{\"\":".repeat(50),
        "}".repeat(50),
        " ".repeat(600)
    );
    let text = format!(
        "{{\"kind\":\"Service\",\"x\":[{}0]}}",
        nested.repeat(30_000)
    );
    let error = refusal(&Folder::with("a", text), "explain -f a");
    assert!(error.contains("250000 maps and lists"), "{error}");
}

#[test]
fn an_integer_beyond_64_bits_in_another_kind_is_no_error() {
    let folder = Folder::with("a", documents(&objects()));
    for number in ["18446744073709551616", "-9223372036854775809"] {
        folder.add("b", format!("kind: ConfigMap\nx: {number}\n"));
        assert_clean(&folder.report("-f a -f b"), number);
    }
}

#[test]
fn a_long_chain_of_merge_keys_is_refused_and_many_short_ones_are_read() {
    let with_merges = |count: usize, anchor_of: fn(usize) -> usize| {
        let mut text = String::from("kind: ConfigMap\na0: &a0 {k: v}\n");
        for number in 1..count {
            let anchor = anchor_of(number);
            writeln!(
                text,
                "a{number}: &a{number} {{<<: *a{anchor}, k{number}: v}}"
            )
            .unwrap();
        }
        let folder = Folder::with("a", documents(&objects()));
        folder.add("b", text);
        folder
    };
    let error = refusal(&with_merges(120, |it| it - 1), "explain -f a -f b");
    assert!(error.contains("merge keys"), "{error}");
    assert_clean(
        &with_merges(3_000, |it| 2.min(it - 1)).report("-f a -f b"),
        "",
    );
}

#[test]
#[ignore = "decompresses 1 GiB"]
fn a_large_content_of_gzip_is_refused_before_it_is_stored() {
    let folder = Folder::with("a", gzip(vec![b' '; 1 << 20]).repeat(2048));
    assert!(refusal(&folder, "explain -f a").contains("1 GiB"));
}

/// The trees of these objects would take more than 400 MiB.
#[test]
fn a_list_keeps_nothing_of_the_fields_that_it_does_not_need() {
    let padding = json!(vec![json!({"f:a": {"f:b": {}}}); 300]);
    let mut text = json!(objects()).to_string();
    for number in 0..1000 {
        let slice = slice(format!("s{number}"), format!("s{number}"), []);
        text += &slice
            .with("/metadata/managedFields", padding.clone())
            .to_string();
    }
    let folder = Folder::with("a", text);
    for arguments in ["explain -f a", "explain -f a shop/web"] {
        let output = within(300, &folder, arguments);
        assert!(output.status.success(), "{}", stderr(&output));
    }
}
