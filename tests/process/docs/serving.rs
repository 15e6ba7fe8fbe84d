//! The commands of examples/README.md that send the example reviews.

use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use zonewise_test_support::replica::Replica;

use super::examples::block;
use super::repository::read;
use crate::program::{binary, folder, unconfigured};

fn shell(dir: &Path, commands: &str) -> String {
    let script = format!("zonewise() {{ \"$0\" \"$@\"; }}\n{commands}");
    let mut bash = unconfigured(Command::new("bash"));
    bash.args(["-eo", "pipefail", "-c", &script]).arg(binary());
    let output = bash.current_dir(dir).output().unwrap();
    assert!(output.status.success(), "{commands}\n{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[tokio::test]
async fn curl_gets_complete_hints_for_one_review_and_a_strip_for_the_other() {
    let folder = folder();
    let dir = folder.path();
    let examples = Path::new("examples").canonicalize().unwrap();
    symlink(examples, dir.join("examples")).unwrap();
    let page = read("examples/README.md");
    let start = block(&page, "sh\n");
    let (generate, flags) = start.split_once("zonewise serve ").unwrap();
    shell(dir, generate);
    let mut replica = Replica::bare("serve", dir).after_shell(&format!("cd '{}'", dir.display()));
    for flag in flags.split_whitespace() {
        replica = replica.with_argument(flag);
    }
    replica.start().await;

    // Only the ports differ from the page, because others may use the default ones.
    let page = page
        .replace(":8443", &format!(":{}", replica.webhook_port))
        .replace(":8080", &format!(":{}", replica.metrics_port));
    let (_, rest) = page.split_once("In another terminal").unwrap();
    let patches: Vec<Value> = shell(dir, block(rest, "sh\n"))
        .lines()
        .filter(|line| line.starts_with('['))
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(patches.len(), 2);
    let expected = [
        ("hints", json!(["zone-a", "zone-b", "zone-a", "zone-c"])),
        ("strip", json!([null, null])),
    ];
    for (patch, (name, zones)) in patches.into_iter().zip(expected) {
        let review = read(format!("examples/reviews/{name}.json"));
        let mut review: Value = serde_json::from_str(&review).unwrap();
        let slice = &mut review["request"]["object"];
        let patch: json_patch::Patch = serde_json::from_value(patch).unwrap();
        json_patch::patch(slice, &patch).unwrap();
        let endpoints = slice["endpoints"].as_array().unwrap().iter();
        let hinted = endpoints.map(|it| it["hints"]["forZones"][0]["name"].clone());
        assert_eq!(hinted.collect::<Value>(), zones);
    }

    let (_, rest) = rest.split_once("The log and the metrics").unwrap();
    assert_eq!(shell(dir, block(rest, "sh\n")), block(rest, "text\n"));
}
