//! Invalid and oversized requests, and their effect on the connection.

use serde_json::{Value, json};
use zonewise_hints::webhook::review::{BadReview, parse};

use super::overload::{announce, assert_completes, hold_budget};
use crate::binary::{Serve, apply, numbers, write};
use crate::builders::Build as _;
use crate::client::{Answer, Connection, head, request};
use crate::cluster::{ZONES, balanced, hinted, review};

const REJECTED: &str = "zonewise_rejected_requests_total";

fn assert_sentence(answer: &Answer, status: u16, part: &str) {
    let text = answer.text();
    assert_eq!(answer.status, status, "{text}");
    assert!(text.contains(part), "{part:?} in {text:?}");
    assert!(
        text.ends_with('\n') && text.len() > 20 && text.lines().count() == 1,
        "one sentence: {text:?}"
    );
}

/// The core's message for a body that is not JSON, or has a field of another type.
fn json_error(body: &[u8]) -> String {
    match parse(body).err() {
        Some(error @ BadReview::Json(_)) => error.to_string(),
        other => panic!("{other:?}"),
    }
}

fn create() -> Vec<u8> {
    review("CREATE", &balanced(), None).to_string().into_bytes()
}

/// Asserts that the server still answers normally.
fn assert_unharmed(serve: &Serve) {
    assert_eq!(
        serve.create(&balanced()).stored,
        hinted(&balanced(), &ZONES)
    );
}

#[test]
fn an_invalid_review_gets_an_error_and_the_connection_stays_open() {
    let serve = Serve::sample();
    let mut connection = serve.connect();
    let with =
        |change: &dyn Fn(Value) -> Value| change(review("CREATE", &balanced(), None)).to_string();
    let malformed = |body: &str| (body.to_owned(), json_error(body.as_bytes()));
    let no_request = |body: &str| (body.to_owned(), BadReview::NoRequest.to_string());
    let no_uid = |body: &str| (body.to_owned(), BadReview::NoUid.to_string());
    let bodies = [
        malformed(""),
        malformed("{"),
        malformed("endpoints: []"),
        malformed("[]"),
        malformed("null"),
        malformed(&(with(&|review| review) + "x")),
        malformed(&with(&|review| review.with("/request/uid", json!(7)))),
        no_request("{}"),
        no_request(r#"{"request":null}"#),
        no_request(&with(&|review| review.without("/request"))),
        no_uid(&with(&|review| review.without("/request/uid"))),
        no_uid(&with(&|review| review.with("/request/uid", json!("")))),
    ];
    let count = bodies.len() as u64;
    for (body, part) in bodies {
        let answer = connection.post("/mutate", body.as_bytes());
        assert_sentence(&answer, 400, &part);
        assert!(!answer.is_last(), "{body:?}");
    }
    let slice = balanced();
    assert_eq!(
        write(&mut connection, "CREATE", &slice, None).stored,
        hinted(&slice, &ZONES)
    );
    serve.wait_for_count(REJECTED, &[("limit", "review")], count);
    serve.wait_for_count("zonewise_admission_requests_total", &[], 1);
}

#[test]
fn invalid_utf_8_does_no_harm() {
    let serve = Serve::sample();
    let mut body = create();
    let at = body
        .windows(8)
        .position(|window| window == b"\"zone-b\"")
        .unwrap();
    body[at + 1] = 0xff;
    assert_sentence(
        &serve.connect().post("/mutate", &body),
        400,
        &json_error(&body),
    );
    assert_unharmed(&serve);
}

#[test]
fn errors_for_unknown_paths_and_methods_name_the_valid_ones() {
    let serve = Serve::sample();
    let mut connection = serve.connect();
    for answer in [
        connection.get("/"),
        connection.get("/metrics"),
        connection.post("/mutate/", b"{}"),
    ] {
        assert_sentence(&answer, 404, "not found; the paths are /mutate, /validate");
    }
    let wrong = connection.get("/mutate");
    assert_eq!((wrong.status, wrong.header("allow")), (405, Some("POST")));
    let wrong = connection.post("/healthz", b"");
    assert_eq!(wrong.status, 405);
    for path in ["/healthz", "/readyz"] {
        let answer = connection.get(path);
        assert_eq!((answer.status, answer.text()), (200, "ok\n"), "{path}");
        let answer = serve.get(path);
        assert_eq!(
            (answer.status, answer.text()),
            (200, "ok\n"),
            "{path} of the plain server"
        );
    }
    assert_eq!(serve.get("/mutate").status, 404);
}

#[test]
fn a_body_of_unknown_length_is_refused_with_411() {
    let serve = Serve::sample();
    let mut connection = serve.connect();
    let body = create();
    let head = head("/mutate", 0).replace("Content-Length: 0", "Transfer-Encoding: chunked");
    connection.send(format!("{head}{:x}\r\n", body.len()).as_bytes());
    connection.send(&[&body, b"\r\n0\r\n\r\n".as_slice()].concat());
    assert_sentence(&connection.answer(), 411, "Content-Length");
    assert_unharmed(&serve);
    serve.wait_for_count(REJECTED, &[("limit", "content-length")], 1);
}

#[test]
fn a_body_over_the_limit_is_refused_with_413_and_one_at_the_limit_is_not() {
    let body = create();
    let serve = Serve::with(&[("--max-body-bytes", &body.len().to_string())]);
    let longer = [&body, b" ".as_slice()].concat();
    let answer = serve.connect().post("/mutate", &longer);
    let sentence = format!(
        "the body has {} bytes, but the limit is {}; see --max-body-bytes",
        longer.len(),
        body.len()
    );
    assert_sentence(&answer, 413, &sentence);
    assert_eq!(
        apply(&serve.connect().post("/mutate", &body), &balanced()).stored,
        hinted(&balanced(), &ZONES)
    );
    serve.wait_for_count(REJECTED, &[("limit", "body-bytes")], 1);
}

#[test]
fn a_body_over_the_limit_is_refused_before_it_is_sent() {
    let serve = Serve::sample();
    let mut connection = serve.connect();
    connection.send(head("/mutate", 17 << 20).as_bytes());
    let answer = connection.answer();
    assert_sentence(&answer, 413, "--max-body-bytes");
    assert_eq!(numbers(answer.text()), [17 << 20, 16 << 20]);
}

fn padded(length: usize) -> Vec<u8> {
    let mut body = create();
    body.resize(length, b' ');
    body
}

#[test]
fn the_oldest_body_over_the_memory_budget_is_refused_with_503() {
    let serve = Serve::with(&[
        ("--max-body-bytes", "64Ki"),
        ("--max-in-flight-bytes", "64Ki"),
    ]);
    let (mut held, mut older, refused) = hold_budget(&serve, 40_000);
    assert!(refused.is_last() || is_usable(&mut older));
    assert_sentence(&refused, 503, "--max-in-flight-bytes");
    assert!(serve.count(REJECTED, &[("limit", "in-flight-bytes")]) > 0);
    assert_unharmed(&serve);
    assert_completes(&mut held);
}

#[test]
fn a_client_that_disconnects_mid_body_frees_its_budget() {
    let serve = Serve::with(&[
        ("--max-body-bytes", "64Ki"),
        ("--max-in-flight-bytes", "64Ki"),
    ]);
    // The oldest request can't evict, so it needs free budget.
    let mut oldest = announce(&serve, 60_000);
    drop(hold_budget(&serve, 60_000));
    serve.wait_for_count("zonewise_open_connections", &[("server", "webhook")], 1);
    oldest.send(&padded(60_000));
    assert_eq!(oldest.answer().status, 200);
}

#[test]
fn deep_nesting_does_no_harm() {
    const DEPTH: usize = 200_000;
    let serve = Serve::sample();
    let places = [
        "/request/options/deep",
        "/request/object/deep",
        "/request/object/metadata/managedFields",
        "/kind",
        "/request/uid",
        "/request/kind",
        "/request/operation",
        "/request/object",
        "/request/object/metadata",
        "/request/object/metadata/labels",
        "/request/object/metadata/annotations",
        "/request/object/endpoints",
        "/request/object/endpoints/0/hints",
        "/request/object/endpoints/0/zone",
        "/request/object/ports",
        "/request/oldObject",
    ];
    let nests = [("[", "]"), (r#"{"a":"#, "}"), (r#"[{"forZones":"#, "}]")];
    for (open, close) in nests {
        let nest = open.repeat(DEPTH) + "0" + &close.repeat(DEPTH);
        let admit = |pointer: &str| {
            // Use a placeholder, because a `Value` can't be nested this deeply.
            let mut review = review("CREATE", &balanced(), None);
            match review.pointer_mut(pointer) {
                Some(field) => *field = json!("HERE"),
                None => review = review.with(pointer, json!("HERE")),
            }
            serve.connect().post(
                "/mutate",
                review.to_string().replace("\"HERE\"", &nest).as_bytes(),
            )
        };
        for pointer in places {
            assert_sentence(&admit(pointer), 400, "too many levels of lists and objects");
        }
    }
    assert_unharmed(&serve);
    assert_eq!(serve.admitted(&[("reason", "Panic")]), 0);
}

#[test]
fn endless_headers_are_refused_and_close_the_connection() {
    let serve = Serve::sample();
    let mut connection = serve.connect();
    // Exactly the limit for a head. With more bytes in flight, the server's close would reset the connection.
    let mut endless = b"GET /readyz HTTP/1.1\r\nHost: localhost\r\nX-Long: ".to_vec();
    endless.resize(64 << 10, b'x');
    connection.send(&endless);
    let answer = connection.answer();
    assert_eq!((answer.status, answer.is_last()), (431, true), "{answer:?}");
    connection.expect_end();
    assert_unharmed(&serve);
}

#[test]
fn malformed_http_is_refused_and_closes_the_connection() {
    let serve = Serve::sample();
    for nonsense in [
        "NONSENSE\r\n\r\n",
        "GET / HTTP/1.1\r\nno colon\r\n\r\n",
        "\0\0\r\n\r\n",
    ] {
        let mut connection = serve.connect();
        connection.send(nonsense.as_bytes());
        let answer = connection.answer();
        assert_eq!(
            (answer.status, answer.is_last()),
            (400, true),
            "{nonsense:?}: {answer:?}"
        );
        connection.expect_end();
    }
    assert_unharmed(&serve);
}

/// Whether the connection is still usable. Clients rely on this unless the response has `Connection: close`.
fn is_usable(connection: &mut Connection) -> bool {
    connection
        .try_get("/healthz")
        .is_ok_and(|answer| answer.status == 200)
}

#[test]
fn a_refusal_reaches_its_client_and_says_so_if_it_ends_the_connection() {
    let serve = Serve::with(&[("--max-body-bytes", "1Mi")]);
    // The size of a review with 100 endpoints.
    let body = vec![b' '; 63_000];
    let chunked = {
        let head = head("/mutate", 0).replace("Content-Length: 0", "Transfer-Encoding: chunked");
        [
            format!("{head}{:x}\r\n", body.len()).as_bytes(),
            &body,
            b"\r\n0\r\n\r\n",
        ]
        .concat()
    };
    let cases = [
        (
            "too long, and not sent",
            413,
            head("/mutate", 3 << 20).into_bytes(),
        ),
        ("chunked", 411, chunked),
        ("another path", 404, request("/mutation", &body)),
        ("another method", 405, request("/healthz", &body)),
    ];
    let wrong = cases.into_iter().filter_map(|(what, status, bytes)| {
        let mut connection = serve.connect();
        if connection.try_send(&bytes).is_err() {
            return Some((what, "it is cut off while it sends"));
        }
        let Some(answer) = connection.next_answer() else {
            return Some((what, "there is no answer"));
        };
        assert_eq!(answer.status, status, "{what}");
        let said = answer.is_last() || is_usable(&mut connection);
        (!said).then_some((what, "the connection ends without a word"))
    });
    assert_eq!(wrong.collect::<Vec<_>>(), []);
}
