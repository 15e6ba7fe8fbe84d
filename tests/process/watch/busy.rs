//! Lists and watches against a busy API server, for a replica and for a command.

use std::process::Output;
use std::time::Duration;

use serde_json::Value;

use super::objects::{node, service};
use super::usual;
use super::zonewise::Zonewise;
use crate::api_server::Fault;
use crate::api_server::watches::Resource::{self, Nodes, Services};
use crate::api_server::watches::{ApiServer, Verb};
use crate::binary::{stderr, stdout};
use crate::program::{binary, unconfigured, zonewise};

/// For each list request, its limit and the offset in its continue token.
fn pages(api: &ApiServer, resource: Resource) -> Vec<String> {
    let lists = api.requests(resource, Verb::List);
    let pages = lists.iter().map(|request| {
        let offset = request
            .parameter("continue")
            .split_once('-')
            .map_or("0", |it| it.1);
        format!("{} from {offset}", request.parameter("limit"))
    });
    pages.collect()
}

/// The usual server, with this many Nodes in all.
fn with_nodes(count: usize) -> ApiServer {
    let api = usual();
    api.put_all(
        Nodes,
        (3..count)
            .map(|i| node(&format!("z-{i}"), "c", 4))
            .collect(),
    );
    api
}

async fn explain(api: &ApiServer, arguments: &[&str]) -> Output {
    let mut command = zonewise();
    command.env("KUBECONFIG", "no/such/file");
    command
        .args([
            "explain",
            "-A",
            "--server",
            &format!("127.0.0.1:{}", api.port()),
        ])
        .args(arguments);
    tokio::task::spawn_blocking(move || command.output().unwrap())
        .await
        .unwrap()
}

#[tokio::test]
async fn a_replica_repeats_a_throttled_page_after_the_time_that_the_server_names() {
    let api = with_nodes(120);
    api.next(Nodes, Verb::List, [Fault::Nothing, Fault::Throttle(3)]);
    api.start();
    Zonewise::start_ready(&api).await;
    assert_eq!(
        pages(&api, Nodes),
        ["50 from 0", "50 from 50", "50 from 50", "50 from 100"]
    );
    let lists = api.requests(Nodes, Verb::List);
    assert!(lists[2].received - lists[1].received >= Duration::from_secs(3));
}

#[tokio::test]
async fn throttled_watches_cause_no_relist() {
    let api = usual();
    api.next(Nodes, Verb::Watch, vec![Fault::Throttle(1); 3]);
    api.start();
    let zonewise = Zonewise::start_ready(&api).await;
    api.put(Nodes, node("n-a", "a", 16));
    zonewise.wait_for_shares("a 67, b 17, c 17").await;
    assert_eq!(pages(&api, Nodes), ["50 from 0"]);
}

#[tokio::test]
async fn a_page_that_keeps_failing_starts_the_list_again() {
    let api = with_nodes(60);
    api.next(Nodes, Verb::List, [Fault::Nothing]);
    api.next(Nodes, Verb::List, vec![Fault::status(400, "BadRequest"); 3]);
    api.start();
    Zonewise::start_ready(&api).await;
    assert_eq!(
        pages(&api, Nodes)[3..],
        ["50 from 50", "50 from 0", "50 from 50"]
    );
}

#[tokio::test]
async fn pages_grow_while_continue_tokens_expire() {
    let api = with_nodes(600);
    let expired = Fault::status(410, "Expired");
    api.next(
        Nodes,
        Verb::List,
        [Fault::Nothing, expired.clone(), Fault::Nothing, expired],
    );
    api.start();
    Zonewise::start_ready(&api).await;
    assert_eq!(
        pages(&api, Nodes),
        [
            "50 from 0",
            "50 from 50",
            "500 from 0",
            "500 from 500",
            " from 0"
        ]
    );
}

#[tokio::test]
async fn a_command_repeats_pages_and_sees_each_object_once() {
    let api = usual();
    api.put_all(
        Services,
        (1..600).map(|i| service(&format!("web-{i}"))).collect(),
    );
    let faults = [
        Fault::RetryAfter(0),
        Fault::Nothing,
        Fault::Throttle(1),
        Fault::status(410, "Expired"),
    ];
    api.next(Services, Verb::List, faults);
    api.start();
    let output = explain(&api, &["-o", "json"]).await;
    assert_eq!(stderr(&output), "");
    let report: Value = serde_json::from_str(stdout(&output)).unwrap();
    assert_eq!(report["services"].as_array().unwrap().len(), 600);
    assert_eq!(
        pages(&api, Services),
        [
            "500 from 0",
            "500 from 0",
            "500 from 500",
            "500 from 500",
            "5000 from 0"
        ]
    );
}

#[tokio::test]
async fn a_command_gives_up_after_ten_retries_or_at_its_timeout() {
    for (seconds, requests) in [(0, 11), (50, 1)] {
        let api = usual();
        api.always(Nodes, Verb::List, Fault::Throttle(seconds));
        api.start();
        let output = explain(&api, &["--request-timeout", "45s"]).await;
        assert_eq!(
            (output.status.code(), pages(&api, Nodes).len()),
            (Some(2), requests)
        );
        assert!(stderr(&output).contains("(429)"), "{}", stderr(&output));
    }
}

#[tokio::test]
async fn a_redirect_is_named_and_not_repeated() {
    let api = usual();
    api.always(Nodes, Verb::List, Fault::Answer(307, String::new()));
    api.start();
    let output = explain(&api, &[]).await;
    assert_eq!(
        (output.status.code(), pages(&api, Nodes).len()),
        (Some(2), 1)
    );
    assert!(stderr(&output).contains("307"), "{}", stderr(&output));
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_long_list_shows_its_progress_on_a_terminal() {
    let api = with_nodes(600);
    api.next(Nodes, Verb::List, [Fault::Nothing, Fault::Throttle(3)]);
    api.start();
    let line = format!(
        "'{}' explain -A --server 127.0.0.1:{}",
        binary().display(),
        api.port()
    );
    let mut command = unconfigured(std::process::Command::new("script"));
    command
        .args(["-qec", &line, "/dev/null"])
        .env("TERM", "xterm")
        .env("KUBECONFIG", "no/such/file");
    let output = tokio::task::spawn_blocking(move || command.output().unwrap())
        .await
        .unwrap();
    assert!(stdout(&output).contains("listing nodes: 500"), "{output:?}");
}
