//! The flags and environment variables of `serve`.

use std::net::TcpListener;

use crate::binary::{Setup, run, stdout};
use crate::client::head;
use crate::cluster::{self, ZONES, balanced, hinted};
use crate::wait::blocking::until;

fn fail(flag: &str, value: &str) -> (Option<i32>, String) {
    Setup::new().flag(flag, value).fail()
}

fn assert_refused((status, text): &(Option<i32>, String), code: i32, parts: &[&str]) {
    assert_eq!(*status, Some(code), "{text}");
    assert!(text.starts_with("error: "), "{text}");
    assert!(!text.contains('\u{1b}'), "no colours in a file: {text:?}");
    assert!(!text.contains("panicked"), "{text}");
    for part in parts {
        assert!(text.contains(part), "{part:?} in {text}");
    }
}

#[test]
fn a_missing_file_is_named() {
    for flag in [
        "--from-files",
        "--tls-cert-file",
        "--tls-private-key-file",
        "--client-ca-file",
    ] {
        assert_refused(
            &fail(flag, "no/such/file.yaml"),
            2,
            &["no/such/file.yaml: No such file"],
        );
    }
}

#[test]
fn an_invalid_file_is_named_with_its_error() {
    let setup = Setup::new().cluster("kind: Node\nmetadata: {name: [\n");
    let cluster = format!("{}:", setup.path("cluster.yaml").display());
    assert_refused(&setup.fail(), 2, &[&cluster]);
    let setup = Setup::new().cluster("kind: ConfigMap\n");
    assert_refused(
        &setup.fail(),
        2,
        &["cluster.yaml: ", "Node", "EndpointSlice"],
    );
    let setup = Setup::new();
    let certificate = setup.path("cluster.yaml").display().to_string();
    let setup = setup.flag("--tls-cert-file", &certificate);
    assert_refused(
        &setup.fail(),
        2,
        &[&format!("{certificate}: no PEM certificate found")],
    );
}

#[test]
fn an_invalid_value_is_refused_with_a_message() {
    let cases = [
        (
            "--mode",
            "Sometimes",
            "[possible values: Active, Observe, Off]",
        ),
        ("--request-timeout", "5", "write it like 15s, 5m or 1h30m"),
        (
            "--idle-timeout",
            "90s",
            "API servers keep idle connections for 90s, so this must be at least 120s",
        ),
        (
            "--max-body-bytes",
            "16MB",
            "write it like 65536, 64Ki or 16Mi",
        ),
        (
            "--max-in-flight-bytes",
            "many",
            "write it like 65536, 64Ki or 16Mi",
        ),
        ("--max-connections", "many", "--max-connections"),
        ("--own-service", "web", "write it as NAMESPACE/NAME"),
        (
            "--webhook-bind-address",
            "localhost",
            "--webhook-bind-address",
        ),
        (
            "--log-level",
            "zonewise=loud",
            "use error, warn, info, debug or trace",
        ),
        ("--log-level", "inof", "\"inof\" is not a level"),
        ("--log-format", "xml", "[possible values: text, json]"),
        ("--kubeconfig", "config", "--from-files"),
        ("--no-such-flag", "1", "--no-such-flag"),
    ];
    for (flag, value, part) in cases {
        assert_refused(&fail(flag, value), 2, &[part]);
    }
}

#[test]
fn a_value_out_of_range_is_refused_with_the_bounds() {
    for (flag, value, bounds) in [
        ("--resync-period", "0s", ["10s", "24h"]),
        ("--drift-quiet-period", "11m", ["0s", "10m"]),
        ("--freeze-not-ready", "55", ["0", "1"]),
        ("--overload-threshold", "-1", ["0", "10"]),
        ("--overload-threshold", "10", ["10%", "1000%"]),
    ] {
        let output = fail(flag, value);
        assert_refused(&output, 2, &[flag, value]);
        let words: Vec<_> = output.1.split_whitespace().collect();
        assert!(bounds.iter().all(|it| words.contains(it)), "{output:?}");
    }
}

/// Runs `serve` with only these flags. Returns its exit code and output.
fn fail_with(flags: &str) -> (Option<i32>, String) {
    let output = run(&[&["serve"], &*flags.split(' ').collect::<Vec<_>>()].concat());
    (
        output.status.code(),
        crate::binary::stderr(&output).to_owned(),
    )
}

#[test]
fn certificate_flags_must_name_one_complete_source() {
    let cases = [
        (
            "--mode Off",
            "no certificate: pass --tls-cert-file and --tls-private-key-file, or --certificate-secret",
        ),
        ("--tls-cert-file a", "no certificate: pass "),
        (
            "--certificate-secret a --tls-cert-file a",
            "use the Secret or the files, not both",
        ),
        (
            "--certificate-secret a",
            "--certificate-secret needs --own-service or --certificate-names",
        ),
        (
            "--certificate-secret a --certificate-names a_b",
            "--certificate-names \"a_b\": neither a DNS name nor an IP address",
        ),
        (
            "--certificate-secret a --own-service a/b --from-files a",
            "--certificate-secret needs a cluster, not --from-files",
        ),
        (
            "--certificate-secret a --own-service a/b --controller false",
            "--certificate-secret needs the controller, which --controller false switches off",
        ),
        (
            "--certificate-secret a --own-service a/b",
            "--certificate-secret needs --webhook-configuration or --validating-webhook-configuration",
        ),
        ("--client-subject-names a", "--client-ca-file <FILE>"),
    ];
    for (flags, part) in cases {
        assert_refused(&fail_with(flags), 2, &[part]);
    }
    let lifetimes =
        "--certificate-secret a --own-service a/b --certificate-lifetime 60h --ca-lifetime 119h";
    let parts = ["--certificate-lifetime", "--ca-lifetime", "60h", "119h"];
    assert_refused(&fail_with(lifetimes), 2, &parts);
}

/// Starts `serve` with a huge value, which it may reject or accept but must not panic on.
fn assert_no_panic(flag: &str, value: &str) {
    let mut serve = Setup::new().flag(flag, value).spawn();
    let mut serves = false;
    until("it serves or has ended", || {
        let connection = serve.tls().connect(serve.webhook);
        serves = connection.is_ok_and(|mut connection| connection.get("/healthz").status == 200);
        serves || !serve.runs()
    });
    assert!(
        !serve.log_text().contains("panic"),
        "{flag} {value}: {}",
        serve.log_text()
    );
    if !serves {
        assert_eq!(serve.wait().code(), Some(2), "{flag} {value}");
    }
}

#[test]
fn a_huge_number_never_causes_a_panic() {
    assert_no_panic("--max-in-flight-bytes", "18446744073709551615");
    for flag in [
        "--first-request-timeout",
        "--request-timeout",
        "--idle-timeout",
        "--shutdown-delay-duration",
        "--max-connection-age",
        "--node-grace",
        "--drift-debounce",
        "--drift-quiet-period",
        "--resync-period",
    ] {
        assert_no_panic(flag, "9223372036854775807s");
    }
}

#[test]
fn any_connection_limit_is_accepted() {
    assert_no_panic("--max-connections", "18446744073709551615");
}

#[test]
fn an_address_that_is_taken_is_named() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap().to_string();
    let output = fail("--webhook-bind-address", &address);
    assert_refused(&output, 2, &[&format!("can't listen on {address}: ")]);
}

#[test]
fn help_sorts_flags_under_headings_and_says_which_take_commas() {
    let output = run(&["serve", "--help"]);
    let text = stdout(&output);
    let under = |heading: &str| -> Vec<&str> {
        let lines = text.lines().skip_while(|line| *line != heading).skip(1);
        let lines = lines.take_while(|line| line.is_empty() || line.starts_with(' '));
        // Descriptions are indented further, and may wrap before a flag's name.
        let flags = lines.filter_map(|line| line.strip_prefix("      --"));
        flags.filter_map(|flag| flag.split(' ').next()).collect()
    };
    let expected = [
        ("Addresses:", "webhook-bind-address metrics-bind-address"),
        (
            "Certificates:",
            "tls-cert-file tls-private-key-file certificate-secret certificate-names certificate-lifetime \
             ca-lifetime client-ca-file client-subject-names",
        ),
        ("Status:", "status-api status-bind-address service-metrics"),
        (
            "Cluster:",
            "kubeconfig context cluster user token as as-group from-files",
        ),
        (
            "Limits:",
            "max-body-bytes max-in-flight-bytes max-connections max-connection-age \
             first-request-timeout request-timeout idle-timeout",
        ),
        ("Logs:", "log-level log-format"),
        ("Shutdown:", "shutdown-delay-duration"),
    ];
    for (heading, flags) in expected {
        assert_eq!(under(heading).join(" "), flags, "{heading}");
    }
    for list in [
        "--from-files <PATH,...>",
        "--excluded-node-labels <LABEL,...>",
        "--certificate-names <NAME,...>",
        "--client-subject-names <NAME,...>",
    ] {
        let about = text.split_once(list).expect(list).1;
        assert!(about[..200].contains("commas"), "{list}");
    }
}

#[test]
fn environment_variables_set_flags() {
    let serve = Setup::new()
        .variable("ZONEWISE_MODE", "Observe")
        .variable("ZONEWISE_MAX_BODY_BYTES", "64Ki")
        .start();
    assert_eq!(
        serve.create(&hinted(&balanced(), &["zone-c"; 3])).patch,
        None
    );
    let mut connection = serve.connect();
    connection.send(head("/mutate", 65_537).as_bytes());
    assert_eq!(connection.answer().status, 413);
    assert_eq!(serve.admitted(&[("decision", "Hints")]), 1);
}

#[test]
fn a_flag_overrides_the_environment() {
    let serve = Setup::new()
        .variable("ZONEWISE_MODE", "Off")
        .flag("--mode", "Active")
        .start();
    assert_eq!(
        serve.create(&balanced()).stored,
        hinted(&balanced(), &ZONES)
    );
}

#[test]
fn a_body_may_be_no_larger_than_all_bodies_together() {
    let output = Setup::new()
        .flag("--max-body-bytes", "2Mi")
        .flag("--max-in-flight-bytes", "1Mi");
    assert_refused(&output.fail(), 2, &["--max-in-flight-bytes"]);
}

#[test]
fn port_zero_picks_a_free_port_and_logs_it() {
    let serve = Setup::new()
        .flag("--webhook-bind-address", "127.0.0.1:0")
        .start();
    let line = serve.wait_for_log("where it serves", |line| line["message"] == "serving");
    let address: std::net::SocketAddr = line["webhook"].as_str().unwrap().parse().unwrap();
    assert_ne!(address.port(), 0, "{line}");
    assert_eq!(
        serve.tls().connect(address).unwrap().get("/healthz").status,
        200
    );
}

#[test]
fn a_limit_of_zero_is_refused() {
    for (flag, zero) in [
        ("--request-timeout", "0s"),
        ("--first-request-timeout", "0s"),
        ("--max-connections", "0"),
        ("--max-body-bytes", "0Mi"),
        ("--max-in-flight-bytes", "0"),
    ] {
        assert_refused(&Setup::new().flag(flag, zero).fail(), 2, &[flag]);
    }
}

/// Nothing would narrow the spread of a start here.
#[test]
fn the_safe_start_has_no_effect_without_a_leader() {
    let overlap = cluster::service("near", "zonewise.dev/Overlap");
    let serve = Setup::new()
        .cluster(&(cluster::sample() + &overlap))
        .flag("--weights-from", "load")
        .start();
    let slice = cluster::slice_of("near", cluster::endpoints(&ZONES));
    assert_eq!(serve.create(&slice).stored, hinted(&slice, &ZONES));
}
