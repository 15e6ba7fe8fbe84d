//! `zonewise demo`.

use std::io::{BufRead as _, BufReader};
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};

use serde_json::Value;
use tempfile::TempDir;
use zonewise_test_support::http;

use crate::binary::{run, run_with_input, stderr};
use crate::builders::Build as _;
use crate::cluster::{self, ZONES, balanced, hinted};
use crate::commands::{
    Folder, assert_failure, assert_ok_with_closed_pipe, assert_success, cluster_with_slices,
    narrow_list, repository, unwrapped, web_in_b, yaml,
};
use crate::port::Port;
use crate::program::zonewise;

#[test]
fn the_demo_begins_with_the_rescue_that_the_preview_forecasts() {
    let played = run(&["demo", "--once"]);
    let played = assert_success(&played);
    let (rescue, _) = played.split_once("\n\n").unwrap();
    let shares: Vec<_> = rescue
        .split(' ')
        .filter(|word| word.ends_with('%'))
        .collect();
    // zone-c spreads 120% over five pods, four of which have 60% of their own.
    assert_eq!(shares, ["60%", "120%", "84%"], "{played}");
    assert_eq!(rescue.matches("replace /endpoints/").count(), 4, "{played}");

    let preview = unwrapped(&narrow_list("-f examples/demo.yaml --safety-net"));
    assert!(
        preview.contains("shop/checkout 2/2/2 60% 120% in zone-c 84%"),
        "{preview}"
    );
}

#[test]
fn the_demo_ends_with_what_recommend_says_about_its_sample() {
    let played = run(&["demo", "--once"]);
    let (_, end) = assert_success(&played).rsplit_once("it says:\n").unwrap();
    let report = run(&["recommend", "-f", &repository("examples/demo.yaml")]);
    assert!(end.contains("shop/web"), "{end}");
    for paragraph in end.split("\n\n") {
        assert!(assert_success(&report).contains(paragraph), "{end}");
    }
}

#[test]
fn the_demo_prices_no_cluster_of_the_user() {
    let played = run(&["demo", "--once", "-f", "examples/cluster.yaml"]);
    assert!(!assert_success(&played).contains('$'));
}

#[test]
fn the_demo_names_a_port_that_is_in_use() {
    let taken = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let port = taken.local_addr().unwrap().port().to_string();
    assert_failure(
        &run(&["demo", "--port", &port]),
        2,
        &[&port, "another --port"],
    );
}

/// A running `zonewise demo`, killed on drop.
struct Demo(Child);

impl Demo {
    /// Starts the demo and waits for its last line. Also returns the lines before that.
    fn start() -> (Self, String) {
        Self::start_as(&mut zonewise())
    }

    fn start_as(command: &mut Command) -> (Self, String) {
        let mut child = command
            .arg("demo")
            .stdout(Stdio::piped())
            .spawn()
            .expect("the demo starts");
        let out = BufReader::new(child.stdout.take().unwrap());
        let demo = Self(child);
        let lines = out.lines().map(Result::unwrap);
        let lines: Vec<_> = lines
            .take_while(|line| !line.starts_with("Status page: "))
            .collect();
        (demo, lines.join("\n"))
    }
}

impl Demo {
    fn end(&mut self, signal: &str) -> ExitStatus {
        let id = self.0.id().to_string();
        let sent = Command::new("kill").args([signal, &id]).status();
        assert!(sent.is_ok_and(|status| status.success()));
        self.0.wait().unwrap()
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The text between two markers.
fn between<'a>(text: &'a str, before: &str, after: &str) -> &'a str {
    let (_, rest) = text.split_once(before).unwrap();
    rest.split_once(after).unwrap().0
}

#[test]
fn the_request_that_the_demo_suggests_returns_a_patch() {
    let temporary = TempDir::with_prefix("it's mine").unwrap();
    let (mut demo, manual) = Demo::start_as(zonewise().env("TMPDIR", temporary.path()));
    let curl = format!("curl {}", between(&manual, "  curl ", "| jq"));
    let closed = Port::reserve();
    let mut shell = Command::new("sh");
    shell.env(
        "https_proxy",
        format!("http://127.0.0.1:{}", closed.number()),
    );
    shell.env_remove("no_proxy").env_remove("NO_PROXY");
    let output = shell.args(["-c", &curl]).output().unwrap();
    let answer: Value = serde_json::from_str(assert_success(&output)).unwrap();
    assert!(answer["response"]["patch"].is_string(), "{answer}");
    assert!(demo.end("-INT").success());
}

#[test]
fn the_demo_shows_both_answers_in_60_lines_and_serves_the_routes_that_it_names() {
    let (_demo, printed) = Demo::start();
    assert!(printed.lines().count() < 60, "{printed}");
    assert_eq!(printed.matches("  add /endpoints/").count(), 4);
    assert_eq!(printed.matches("  remove /endpoints/").count(), 2);
    assert!(printed.contains("2 ready endpoints for 3 zones"));
    for (path, expected) in [("/healthz", "ok"), ("/metrics", "decision=\"Hints\"")] {
        let (before, _) = printed.split_once(path).unwrap();
        let port = before.rsplit(':').next().unwrap().parse().unwrap();
        let (status, body) = http::get(port, path).unwrap();
        assert_eq!(status, 200);
        assert!(body.contains(expected), "{body}");
    }
}

#[test]
fn the_demo_removes_its_files_on_exit() {
    for signal in ["-INT", "-TERM"] {
        let (mut demo, manual) = Demo::start();
        let ca = Path::new(between(&manual, "--cacert ", " "));
        assert!(ca.exists());
        assert!(demo.end(signal).success(), "{signal}");
        assert!(!ca.exists(), "{signal}");
    }
}

#[test]
fn the_demo_accepts_other_files_and_reports_a_missing_one() {
    let folder = Folder::with("cluster.yaml", &cluster_with_slices());
    let output = run(&["demo", "--once", "-f", &folder.path("cluster.yaml")]);
    let text = assert_success(&output);
    assert!(
        text.contains("2 slices were sent to https://localhost:"),
        "{text}"
    );
    assert!(
        text.contains("Would hint") && !text.contains("patched"),
        "{text}"
    );
    let one = cluster::sample() + "---\n" + &yaml(&balanced());
    let played = run_with_input(&["demo", "--once", "-f", "-"], &one);
    let text = assert_success(&played);
    assert!(text.contains("\n1 slice was sent to https://"), "{text}");
    assert_failure(
        &run(&["demo", "--once", "-f", "no/such.yaml"]),
        2,
        &["error: no/such.yaml: No such file"],
    );
}

/// Runs the demo on the sample cluster with these slices, in order, and checks that the responses match the plan.
fn assert_demo(slices: &[Value]) {
    let documents: Vec<String> = slices.iter().map(yaml).collect();
    let input = cluster::sample() + "---\n" + &documents.join("---\n");
    assert_success(&run_with_input(&["demo", "--once", "-f", "-"], &input));
}

#[test]
fn the_demo_accepts_a_patch_of_the_stored_weights() {
    let weights = "2026-01-01T00:00:00Z zone-a=1,zone-b=1,zone-c=1";
    assert_demo(&[balanced().annotated("zonewise.dev/weights", weights)]);
    // Together, these files give cart two slices, of which only one has weights.
    let output = run(&["demo", "--once", "-f", "examples"]);
    assert!(output.status.success(), "{}", stderr(&output));
}

#[test]
fn the_demo_sends_slices_in_the_order_in_which_they_are_planned() {
    let second = web_in_b("web-2");
    assert_demo(&[second, hinted(&balanced(), &ZONES)]);
}

#[test]
fn the_report_and_the_webhook_use_the_same_slices() {
    let malformed = web_in_b("web-2").with("/addressType", 7);
    assert_demo(&[balanced(), malformed]);
}

#[test]
fn a_closed_pipe_is_not_an_error_for_the_demo() {
    assert_ok_with_closed_pipe(&["demo", "--once"]);
}
