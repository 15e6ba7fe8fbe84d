//! Slow clients, large bodies and many connections must not affect other clients.

use std::time::Duration;

use serde_json::{Value, json};

use crate::binary::{Serve, Setup, apply, write};
use crate::builders::Build as _;
use crate::client::{Answer, Connection, head, request};
use crate::cluster::{self, ZONES, balanced, endpoint, endpoints, hinted, review, slice_of, web};
use crate::wait::blocking::{eventually, until};

const REJECTED: &str = "zonewise_rejected_requests_total";

const EVICTED: &str = "zonewise_rejected_connections_total";

/// A path with a timeout that no test reaches.
const PATIENT: &str = "/mutate?timeout=300s";

fn create() -> Vec<u8> {
    review("CREATE", &balanced(), None).to_string().into_bytes()
}

/// A review padded with spaces to `length`.
fn padded(length: usize) -> Vec<u8> {
    let mut body = create();
    assert!(body.len() <= length);
    body.resize(length, b' ');
    body
}

/// A slice of `shop/web` at the limits for restoring hints: endpoint count, hint count and name length.
fn largest() -> Value {
    let names = |length: usize| -> Vec<Value> {
        let name = |number: usize| json!({"name": format!("{number}{}", "x".repeat(length - 1))});
        (0..8).map(name).collect()
    };
    let hints = json!({"forZones": names(253), "forNodes": names(253)});
    let endpoint =
        |number: usize| endpoint(number, ZONES[number % 3]).with("/hints", hints.clone());
    web((0..1000).map(endpoint).collect())
}

fn assert_serves(connection: &mut Connection) {
    let slice = balanced();
    assert_eq!(
        write(connection, "CREATE", &slice, None).stored,
        hinted(&slice, &ZONES)
    );
}

/// Asserts that the server answers a review the size of a 100-endpoint slice.
fn assert_serves_a_usual_length(serve: &Serve) {
    let answer = serve.connect().post(PATIENT, &padded(62_000));
    assert_eq!(
        apply(&answer, &balanced()).stored,
        hinted(&balanced(), &ZONES)
    );
}

/// Sends the headers of a request, and waits until the server reads its body.
pub fn announce(serve: &Serve, length: usize) -> Connection {
    let mut connection = serve.connect();
    let head = head(PATIENT, length).replace("\r\n\r\n", "\r\nExpect: 100-continue\r\n\r\n");
    connection.send(head.as_bytes());
    assert_eq!(connection.answer().status, 100);
    connection
}

/// Sends a padded review except for its last byte.
fn hold(serve: &Serve, length: usize) -> Connection {
    let mut connection = announce(serve, length);
    connection.send(&padded(length)[..length - 1]);
    connection
}

/// Completes the request of [`hold`], and asserts its answer.
pub fn assert_completes(held: &mut Connection) {
    held.send(b" ");
    assert_eq!(
        apply(&held.answer(), &balanced()).stored,
        hinted(&balanced(), &ZONES)
    );
}

/// Holds a body, so that an older request of the same length exceeds the budget. Returns the holder, and the older
/// connection with its answer.
pub fn hold_budget(serve: &Serve, length: usize) -> (Connection, Connection, Answer) {
    eventually("the older request exceeds the budget", || {
        let mut older = announce(serve, length);
        let mut held = hold(serve, length);
        assert!(!held.is_readable(Duration::from_millis(50)));
        let _ = older.try_send(&padded(length));
        match older.next_answer() {
            Some(answer) if answer.status == 503 => Ok((held, older, answer)),
            _ => Err("the server read the older body first".into()),
        }
    })
}

/// Waits until the server has closed or answered all these connections.
fn expect_ended(connections: &mut [Connection]) {
    for connection in connections {
        assert!(connection.next_answer().is_none_or(|it| it.status == 503));
    }
}

#[test]
fn bare_tcp_connections_do_not_evict_a_request() {
    let serve = Serve::with(&[("--max-connections", "4")]);
    let mut held = hold(&serve, 256 << 10);
    let _flood = [(); 8].map(|()| Connection::plain(serve.webhook).unwrap());
    serve.wait_for_count(EVICTED, &[("limit", "connections")], 5);
    assert_completes(&mut held);
}

#[test]
fn stalled_small_bodies_do_not_shut_others_out() {
    let serve = Serve::with(&[
        ("--max-body-bytes", "1Mi"),
        ("--max-in-flight-bytes", "1Mi"),
    ]);
    let mut stalled = [(); 6].map(|()| hold(&serve, 256 << 10));
    expect_ended(&mut stalled[..2]);
    assert_serves_a_usual_length(&serve);
    assert_completes(&mut stalled[5]);
    assert_eq!(serve.connect().post(PATIENT, &padded(1 << 20)).status, 200);
    expect_ended(&mut stalled[2..5]);
}

#[test]
fn announced_but_unsent_bodies_use_no_budget() {
    let serve = Serve::sample();
    let idle = [(); 8].map(|()| announce(&serve, 16 << 20));
    assert_serves_a_usual_length(&serve);
    assert_eq!(serve.count(REJECTED, &[]), 0);
    assert_eq!(serve.count(EVICTED, &[("limit", "in-flight-bytes")]), 0);
    drop(idle);
}

#[test]
fn stalled_large_bodies_leave_budget_for_small_ones() {
    let serve = Serve::with(&[
        ("--max-body-bytes", "1Mi"),
        ("--max-in-flight-bytes", "2Mi"),
    ]);
    let mut small = hold(&serve, 256 << 10);
    let mut large = [(); 4].map(|()| hold(&serve, 1 << 20));
    expect_ended(&mut large[..3]);
    assert_serves_a_usual_length(&serve);
    assert_completes(&mut small);
    assert_completes(&mut large[3]);
}

#[test]
fn an_unread_response_holds_its_budget_until_a_newer_request_needs_it() {
    let bad = web(endpoints(&ZONES))
        .with("/metadata/name", json!("web-2"))
        .with("/endpoints/0/conditions/ready", json!("yes"));
    let serve = Setup::new()
        .cluster(&format!("{}---\n{bad}\n", cluster::sample()))
        .flag("--max-body-bytes", "8Mi")
        .flag("--max-in-flight-bytes", "12Mi")
        .start();
    // The response must overflow the buffers on both sides. A malformed sibling prevents planning, so the patch
    // restores all stored hints.
    let stored = largest();
    let sent = web((0..1000)
        .map(|number| endpoint(number, ZONES[number % 3]))
        .collect());
    let body = review("UPDATE", &sent, Some(&stored))
        .to_string()
        .into_bytes();
    let mut older = announce(&serve, body.len());
    let mut deaf = serve.connect();
    deaf.shrink_buffer();
    deaf.send(&request(PATIENT, &body));
    serve.wait_for_count(
        "zonewise_admission_requests_total",
        &[("reason", "UnreadableObject")],
        1,
    );
    older.send(&body);
    assert_eq!(older.answer().status, 503, "there is an answer to keep");
    let other = slice_of("api", endpoints(&ZONES));
    assert_eq!(serve.create(&other).stored, hinted(&other, &ZONES));
    assert_eq!(serve.connect().post(PATIENT, &body).status, 200);
    serve.wait_for_count(EVICTED, &[("limit", "in-flight-bytes")], 1);
}

#[test]
fn a_panic_on_a_large_body_affects_only_its_request() {
    let serve = Serve::with(&[("--panic-on-service", "shop/api")]);
    let doomed = slice_of("api", endpoints(&ZONES));
    let mut body = review("CREATE", &doomed, None).to_string().into_bytes();
    body.resize(300 << 10, b' ');
    let mut connection = serve.connect();
    for _ in 0..2 {
        let answer = connection.post(PATIENT, &body);
        assert_eq!(apply(&answer, &doomed).patch, None);
    }
    assert_serves(&mut connection);
    assert_eq!(serve.admitted(&[("reason", "Panic")]), 2);
}

#[test]
fn a_request_past_its_deadline_is_not_processed() {
    let serve = Serve::sample();
    let mut connection = serve.connect();
    let body = create();
    let head = head("/mutate?timeout=1s", body.len());
    connection.send(
        head.replace("\r\n\r\n", "\r\nExpect: 100-continue\r\n\r\n")
            .as_bytes(),
    );
    assert_eq!(connection.answer().status, 100, "its time runs");
    serve.stop();
    // If the signal came late, the server has already answered and closed the connection.
    let _ = connection.try_send(&body);
    std::thread::sleep(Duration::from_millis(1100));
    serve.signal("CONT");
    let answer = connection.answer();
    // Reading the body races with the deadline.
    assert!([408, 504].contains(&answer.status), "{}", answer.text());
    assert_eq!(serve.admitted(&[]), 0);
    assert_eq!(serve.count(REJECTED, &[]), 1);
    assert_serves(&mut serve.connect());
}

#[test]
fn the_limit_of_open_files_is_raised_as_far_as_it_goes() {
    let serve = Setup::new().open_files(256, 2500).start();
    assert_eq!(serve.count("process_max_fds", &[]), 2500);
    let message = serve.log_text();
    assert!(!message.contains("open files"), "that is enough: {message}");
}

#[test]
fn running_out_of_file_descriptors_is_logged_and_survived() {
    let serve = Setup::new().open_files(64, 128).start();
    let line = serve.wait_for_log("that the limit is too low", |line| line["limit"] == 128);
    assert_eq!(line["needed"], 2064, "{line}");
    let message = line["message"].as_str().unwrap();
    assert!(message.starts_with("--max-connections 1000 "), "{message}");
    let many: Vec<_> = (0..200)
        .map(|_| Connection::plain(serve.webhook).unwrap())
        .collect();
    let is_it = |line: &Value| {
        let message = line["message"].as_str().unwrap_or_default();
        message == "can't accept connections, retrying"
    };
    serve.wait_for_log("that it can't accept", is_it);
    drop(many);
    until("it serves again", || {
        serve
            .tls()
            .connect(serve.webhook)
            .is_ok_and(|mut connection| connection.get("/healthz").status == 200)
    });
    assert_serves(&mut serve.connect());
    let times = serve.log().iter().filter(|line| is_it(line)).count();
    assert!(times < 20, "{times} lines about one lack");
}
