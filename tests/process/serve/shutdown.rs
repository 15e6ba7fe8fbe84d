//! Graceful shutdown after a signal.

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use crate::binary::{Serve, Setup, apply, write};
use crate::builders::{Build as _, endpoint, slice};
use crate::client::{Connection, head, request};
use crate::cluster::{ZONES, balanced, hinted, review};
use crate::wait::blocking::until;

fn create() -> Vec<u8> {
    review("CREATE", &balanced(), None).to_string().into_bytes()
}

/// Waits until `/readyz` on both ports reports the shutdown.
fn wait_until_not_ready(serve: &Serve) {
    until("/readyz of the plain server says no", || {
        serve.get("/readyz").status == 503
    });
    let answer = serve.connect().get("/readyz");
    assert_eq!((answer.status, answer.text()), (503, "shutting down\n"));
    assert!(answer.is_last());
    let plain = serve.get("/readyz");
    assert_eq!((plain.status, plain.text()), (503, "shutting down\n"));
}

#[test]
fn after_sigterm_it_keeps_serving_with_connection_close() {
    let serve = Serve::with(&[("--shutdown-delay-duration", "5m")]);
    let mut before = serve.connect();
    assert!(!before.post("/mutate", &create()).is_last());
    serve.signal("TERM");
    wait_until_not_ready(&serve);
    for (what, mut connection) in [("from before", before), ("from after", serve.connect())] {
        let answer = connection.post("/mutate", &create());
        assert_eq!(
            apply(&answer, &balanced()).stored,
            hinted(&balanced(), &ZONES),
            "{what}"
        );
        assert!(answer.is_last(), "{what}");
        connection.expect_end();
    }
    assert_eq!(serve.get("/healthz").status, 200, "it is alive");
    assert_eq!(serve.get("/metrics").status, 200, "metrics still work");
}

#[test]
fn the_probe_of_the_chart_fails_in_a_drain_unless_the_pod_is_terminating() {
    const PROBE: &str = "/readyz?exclude=terminating";
    let endpoints = [
        endpoint("10.0.0.1").of_pod("evicted"),
        endpoint("10.0.0.2")
            .of_pod("deleted")
            .ready(false)
            .terminating(true),
    ];
    let own = slice("zonewise-1", "zonewise", endpoints);
    for (pod, status) in [("deleted", 200), ("evicted", 503), ("unlisted", 503)] {
        let serve = Setup::new()
            .cluster(&format!("{own}\n"))
            .flag("--own-service", "shop/zonewise")
            .flag("--replica-name", pod)
            .flag("--shutdown-delay-duration", "5m")
            .start();
        assert_eq!(serve.get(PROBE).status, 200, "{pod}");
        serve.signal("TERM");
        wait_until_not_ready(&serve);
        assert_eq!(serve.get(PROBE).status, status, "{pod}");
    }
}

#[test]
fn it_exits_cleanly_after_the_delay() {
    let mut serve = Serve::with(&[("--shutdown-delay-duration", "1s")]);
    let start = Instant::now();
    serve.signal("TERM");
    assert_eq!(serve.wait().code(), Some(0));
    assert!(start.elapsed() >= Duration::from_secs(1), "not before");
    let log = serve.log();
    let messages: Vec<_> = log
        .iter()
        .map(|line| line["message"].as_str().unwrap())
        .collect();
    let expected = [
        "serving",
        "shutting down: /readyz now fails, draining for 1s; a second signal ends the process at once",
        "ended",
    ];
    assert_eq!(messages, expected);
}

#[test]
fn a_request_in_flight_is_finished_even_after_the_delay() {
    let mut serve = Serve::with(&[("--shutdown-delay-duration", "0s")]);
    let mut idle = serve.connect();
    assert_eq!(idle.get("/healthz").status, 200);
    let mut slow = serve.connect();
    let body = create();
    slow.send(
        head("/mutate", body.len())
            .replace("\r\n\r\n", "\r\nExpect: 100-continue\r\n\r\n")
            .as_bytes(),
    );
    assert_eq!(slow.answer().status, 100, "the request has begun");
    slow.send(&body[..100]);
    serve.signal("TERM");
    until("no connection is taken any more", || {
        Connection::plain(serve.webhook).is_err()
    });
    idle.expect_end();
    std::thread::sleep(Duration::from_millis(500));
    assert!(serve.runs(), "it waits for the request");
    slow.send(&body[100..]);
    let answer = slow.answer();
    assert_eq!(
        apply(&answer, &balanced()).stored,
        hinted(&balanced(), &ZONES)
    );
    assert!(answer.is_last());
    assert_eq!(serve.wait().code(), Some(0));
}

#[test]
fn a_stalled_request_does_not_block_shutdown() {
    let mut serve = Serve::with(&[
        ("--request-timeout", "1s"),
        ("--first-request-timeout", "1s"),
    ]);
    let mut stuck = serve.connect_with_retries();
    let _ = stuck.try_send(head("/mutate", 100).as_bytes());
    let mut mute = serve.connect_with_retries();
    let _ = mute.try_send(b"GET /read");
    let _handshake = Connection::plain(serve.webhook).unwrap();
    serve.signal("TERM");
    assert_eq!(serve.wait().code(), Some(0));
}

#[test]
fn a_second_signal_ends_it_at_once() {
    for (first, second) in [("TERM", "TERM"), ("INT", "TERM")] {
        let mut serve = Serve::with(&[("--shutdown-delay-duration", "5m")]);
        serve.signal(first);
        wait_until_not_ready(&serve);
        assert!(serve.runs());
        serve.signal(second);
        assert_eq!(serve.wait().code(), Some(1), "{first}, then {second}");
        let message = "error: received a second signal; any requests in flight were aborted";
        assert!(
            serve.log_text().lines().any(|line| line == message),
            "{}",
            serve.log_text()
        );
    }
}

#[test]
fn no_request_fails_before_the_delay_is_over() {
    const DELAY: Duration = Duration::from_secs(2);
    let mut serve = Serve::with(&[("--shutdown-delay-duration", "2s")]);
    let signalled = OnceLock::new();
    let may_be_late = || {
        signalled
            .get()
            .is_some_and(|at: &Instant| at.elapsed() >= DELAY)
    };
    std::thread::scope(|scope| {
        let clients = [(); 3].map(|()| scope.spawn(|| write_until_refused(&serve, may_be_late)));
        serve.wait_for_count("zonewise_open_connections", &[("server", "webhook")], 3);
        until("the clients write", || serve.admitted(&[]) > 30);
        signalled.set(Instant::now()).unwrap();
        serve.signal("TERM");
        for client in clients {
            client.join().unwrap();
        }
    });
    assert_eq!(serve.wait().code(), Some(0));
}

/// Writes until the server stops listening, and reuses each connection until `Connection: close`. A request may go
/// unanswered only after the delay: by then the server closes idle connections, and a busy machine may have kept this
/// thread from sending.
fn write_until_refused(serve: &Serve, may_be_late: impl Fn() -> bool) {
    let tls = serve.tls();
    let slice = balanced();
    while let Ok(mut connection) = tls.connect(serve.webhook) {
        loop {
            let _ = connection.try_send(&request("/mutate", &create()));
            let Some(answer) = connection.next_answer() else {
                assert!(may_be_late(), "a connection ended too early");
                return;
            };
            assert_eq!(apply(&answer, &slice).stored, hinted(&slice, &ZONES));
            if answer.is_last() {
                break;
            }
        }
    }
    assert!(may_be_late(), "no connection was taken any more, too early");
}

#[test]
fn a_request_after_connection_close_gets_no_response() {
    let serve = Serve::with(&[("--shutdown-delay-duration", "5m")]);
    serve.signal("TERM");
    wait_until_not_ready(&serve);
    let mut connection = serve.connect();
    let slice = balanced();
    write(&mut connection, "CREATE", &slice, None);
    let _ = connection.try_send(b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n");
    assert!(connection.next_answer().is_none());
}
