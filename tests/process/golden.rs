//! What the reports print for the examples. `make golden-reports` renews the files in `golden/`.

use std::fmt::Write as _;
use std::process::Output;

use serde_json::Value;
use zonewise_test_support::{assert_generated, text_of};

use crate::api_server::fixed::FixedServer;
use crate::binary::{stderr, stdout};
use crate::program::zonewise;

/// Each has a name, its files, and a Service to name.
const EXAMPLES: [(&str, &[&str], &str); 3] = [
    ("demo", &["demo"], "shop/search"),
    (
        "measured-load",
        &["cluster", "measured-load"],
        "shop/payments",
    ),
    ("callers-and-regions", &["callers-and-regions"], "shop/api"),
];

const TEXTS: [&str; 6] = [
    "explain -A",
    "explain -A -o wide",
    "explain SERVICE",
    "explain -A --safety-net",
    "recommend",
    "recommend SERVICE",
];

const DOCUMENTS: [&str; 3] = [
    "explain -A -o json",
    "explain -A --safety-net -o json",
    "recommend -o json",
];

fn run(line: &str) -> Output {
    let mut command = zonewise();
    command.env("KUBECONFIG", "no/such/file");
    command.args(line.split(' ')).output().unwrap()
}

fn record(file: &mut String, line: &str, output: &Output, printed: &str) {
    writeln!(file, "$ zonewise {line}\n{printed}").unwrap();
    for line in stderr(output).lines() {
        writeln!(file, "stderr: {line}").unwrap();
    }
    writeln!(file, "exit status {}\n", output.status.code().unwrap()).unwrap();
}

/// One line for each key, and for each key of a Service, so that a diff shows what has changed.
fn by_keys(document: &Value) -> String {
    let mut lines = Vec::new();
    for (key, value) in document.as_object().unwrap() {
        if key != "services" {
            lines.push(format!("{key}: {value}"));
            continue;
        }
        for service in value.as_array().unwrap() {
            let name = service["name"].as_str().unwrap();
            let keys = service.as_object().unwrap().iter();
            lines.extend(keys.map(|(key, value)| format!("{name}.{key}: {value}")));
        }
    }
    lines.join("\n")
}

/// What `strip --dry-run` prints against a server that has the objects of the `files`.
async fn strip(files: &[&str]) -> Output {
    let mut objects: Vec<Value> = Vec::new();
    for file in files {
        let text = text_of(format!("examples/{file}.yaml"));
        objects.extend(serde_saphyr::from_multiple::<Value>(&text).unwrap());
    }
    let mut server = FixedServer::new();
    for (kind, path) in [
        ("Node", "/api/v1/nodes"),
        ("Namespace", "/api/v1/namespaces"),
        ("Service", "/api/v1/services"),
        ("EndpointSlice", "/apis/discovery.k8s.io/v1/endpointslices"),
    ] {
        let items = objects.iter().filter(|it| it["kind"] == kind);
        server = server.with_list(path, &items.cloned().collect::<Vec<_>>());
    }
    for slice in objects.iter().filter(|it| it["kind"] == "EndpointSlice") {
        let name = slice["metadata"]["name"].as_str().unwrap();
        let path = format!("/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices/{name}");
        let mut stripped = slice.clone();
        for endpoint in stripped["endpoints"].as_array_mut().into_iter().flatten() {
            endpoint.as_object_mut().unwrap().remove("hints");
        }
        server = server.with(&path, &stripped);
    }
    let server = server.start();
    let address = format!("127.0.0.1:{}", server.port());
    let line = format!("strip -A --dry-run --server={address}");
    let output = tokio::task::spawn_blocking(move || run(&line));
    let mut output = output.await.unwrap();
    output.stderr = stderr(&output).replace(&address, "SERVER").into();
    output
}

#[tokio::test]
async fn the_reports_on_the_examples_are_as_recorded() {
    for (name, files, service) in EXAMPLES {
        let flags: Vec<_> = files
            .iter()
            .map(|it| format!("-f examples/{it}.yaml"))
            .collect();
        let line = |command: &str| {
            format!(
                "{} {}",
                command.replace("SERVICE", service),
                flags.join(" ")
            )
        };

        let mut texts = String::new();
        for line in TEXTS.map(line) {
            let output = run(&line);
            record(&mut texts, &line, &output, stdout(&output));
        }
        let output = strip(files).await;
        record(&mut texts, "strip -A --dry-run", &output, stdout(&output));

        let mut documents = String::new();
        for line in DOCUMENTS.map(line) {
            let output = run(&line);
            let document = serde_json::from_slice(&output.stdout).unwrap();
            record(&mut documents, &line, &output, &by_keys(&document));
        }
        for (kind, recorded) in [("text", texts), ("json", documents)] {
            let path = format!("tests/process/golden/{name}-{kind}.txt");
            assert_generated(&path, &recorded, "golden-reports");
        }
    }
}
