//! Encodings and layouts of one file.

use serde_json::{Value, json};
use zonewise_files::{FileError, Problem, Warning};

use super::{assert_clean, read_file, report, try_read_file};
use crate::builders::Build as _;
use crate::cluster::{ZONES, endpoints, slice_of};
use crate::dumps::{documents, gzip, list, objects, utf16, yaml};

#[test]
fn every_form_gives_the_same_report() {
    let all = objects();
    let plain = documents(&all);
    let each = |write: &dyn Fn(&Value) -> String| all.iter().map(write).collect::<String>();
    let merges = "- {<<: *first, name: other}\n".repeat(20_000);
    let comments = "  # - old\n".repeat(100);
    let texts = [
        ("array", format!("{:#}", json!(all))),
        ("YAML array", yaml(&json!(all))),
        ("JSON lines", each(&|it| format!("{it}\n"))),
        ("appended JSON", each(&|it| format!("\n{it:#}"))),
        (
            "JSON with a mark",
            format!("\u{feff}{}", each(&Value::to_string)),
        ),
        ("YAML with a mark", format!("\u{feff}{plain}")),
        ("JSON after ---", each(&|it| format!("---\n{it:#}\n"))),
        (
            "KYAML",
            format!("---\n{{\n  kind: \"Pod\",\n}}\n---\n{plain}"),
        ),
        (
            "null items",
            format!("{plain}---\nitems: null\nkind: NodeList\n"),
        ),
        (
            "not a list",
            format!("{plain}---\nkind: AllowList\nitems: [a]\n"),
        ),
        ("unquoted status", plain.replace("\"True\"", "True")),
        ("lowercase status", plain.replace("\"True\"", "\"true\"")),
        ("each object twice", format!("{plain}---\n{plain}")),
        (
            "unusual values",
            format!("{plain}---\nkind: Pod\n80: [.inf, {{1: 12e4567}}]\n"),
        ),
        (
            "comments",
            format!("{plain}---\nkind: Pod\nspec:\n-\n{comments}  a: b\n"),
        ),
        (
            "one anchor",
            format!("{plain}---\nkind: Pod\nspec:\n- &first {{a: b}}\n{merges}"),
        ),
    ];
    let encoded = [
        ("UTF-16", utf16(&plain)),
        ("gzip", gzip(&plain)),
        (
            "JSON in UTF-16 and gzip",
            gzip(utf16(&each(&Value::to_string))),
        ),
    ];
    let texts = texts.map(|(name, text)| (name, text.into_bytes()));
    for (name, bytes) in texts.into_iter().chain(encoded) {
        assert_clean(&read_file(bytes), name);
    }
}

/// The line and the problem of a file that is refused.
#[track_caller]
fn refusal(bytes: impl AsRef<[u8]>) -> (u64, String) {
    match try_read_file(bytes).unwrap_err() {
        FileError::Content { line, problem, .. } => (line, problem),
        error => panic!("{error}"),
    }
}

#[test]
fn yaml_that_starts_with_a_bracket_needs_a_first_separator() {
    let node = r#"{"kind": "Node", "metadata": {"name": "a"}}"#;
    for (text, line) in [
        ("{kind: Node, metadata: {name: a}}".to_owned(), 1),
        ("\n[{kind: Node, metadata: {name: a}}]".to_owned(), 2),
        (format!("{node}\n---\n{node}"), 2),
    ] {
        let (found, problem) = refusal(&text);
        assert_eq!(found, line, "{problem}");
        assert!(problem.contains("first line `---`"), "{problem}");
        assert_eq!(read_file(format!("---\n{text}")).objects.nodes.len(), 1);
    }
}

#[test]
fn invalid_text_is_refused_with_its_line() {
    let as_yaml = "kind: Node\nmetadata: {name: a, labels: {zone: '?'}}\n";
    let as_json = "{\"kind\": \"Node\",\n\"metadata\": {\"name\": \"a\", \"uid\": \"?\"}}";
    for text in [as_yaml, as_json] {
        let mut latin = text.as_bytes().to_vec();
        latin[text.find('?').unwrap()] = 0xfc;
        let (line, problem) = refusal(latin);
        assert_eq!(line, 2, "{problem}");
        assert!(problem.contains("UTF-8"), "{problem}");
    }
}

#[test]
fn an_error_names_its_line_and_quotes_a_part_of_it() {
    let long = "x".repeat(10_000);
    let node = "kind: Node\nmetadata: {name: a}\n";
    for (text, line, quoted) in [
        (format!("$ kubectl get nodes\n{node}"), 2, "line above"),
        (
            "kind:\u{a0}Node\nmetadata: {}\n".to_owned(),
            2,
            "plain space",
        ),
        (format!("{node}me@host:~$ exit\n{node}"), 3, "me@host"),
        (format!("Warning: a: b\n{node}"), 1, "Warning"),
        (
            "{}\n==== START logs for a ====\n".to_owned(),
            2,
            "START logs",
        ),
        (format!("{node}\u{feff}spec: {{}}\n"), 3, "byte order mark"),
        ("{}\n\u{feff}{}".to_owned(), 2, "byte order mark"),
        (format!("{node}spec:\n  a: 1\n  a: 2\n"), 5, "twice"),
        (format!("{node}---\nkind: Ｓｅｒｖｉｃｅ\n"), 4, "ASCII"),
        ("kind: Ｌｉｓｔ\nitems: []\n".to_owned(), 1, "ASCII"),
        (format!("{node}spec:\n- ***HIDDEN***\n"), 4, "HIDDEN"),
        (format!("{node}spec: {{{{ .Values.spec }}}}\n"), 3, "Values"),
        (
            format!("{{\"a\": \"{long}\" \"b\": \"{long}\"}}"),
            1,
            "\"b\"",
        ),
        (
            format!("kind: Node\nmetadata: {{name: {long}}}\n"),
            1,
            "xxx",
        ),
        (format!("{node}spec:\n- a: b\n\tc: d\n"), 4, "next line"),
        (
            "{\"a\": 1,\n// old\n\"kind\": \"Pod\"}".to_owned(),
            2,
            "// old",
        ),
        ("NAME STATUS\nnode-1 Ready\n".to_owned(), 1, ""),
        (
            "apiVersion: v1\nitems:\n- {kind: Node, metadata: {name: a}}\n".to_owned(),
            1,
            "",
        ),
        (
            "[\n{\"kind\": \"Pod\"},\n{\"kind\": \"Node\"}]".to_owned(),
            3,
            "",
        ),
    ] {
        let (found, problem) = refusal(text);
        assert_eq!(found, line, "{problem}");
        assert!(problem.contains(quoted), "{problem}");
        assert!(
            problem.len() < 225 && problem.lines().count() == 1,
            "{problem}"
        );
    }
}

#[test]
fn a_masked_pod_in_two_slices_counts_once() {
    let masked = endpoints(&ZONES)
        .into_iter()
        .map(|it| it.with("/addresses", json!(["x"])));
    let first = slice_of("web", masked.collect());
    let second = first.clone().with("/metadata/name", "second");
    let all = [&objects()[..4], &[first, second]].concat();
    let report = report(&read_file(documents(&all)));
    assert_eq!(report["services"][0]["readyEndpoints"], 3);
}

#[test]
fn an_unquoted_annotation_is_named_and_quotes_fix_it() {
    const KEY: &str = "zonewise.dev/overload-threshold";
    let report = |value: Value| {
        let mut all = objects();
        all[3]["metadata"]["annotations"][KEY] = value;
        report(&read_file(documents(&all)))["services"][0].take()
    };
    assert!(
        report(json!(0.5))["notes"][0]
            .as_str()
            .unwrap()
            .contains(KEY)
    );
    assert_eq!(report(json!("0.5"))["threshold"], 0.5);
}

#[test]
fn numbers_and_booleans_are_read_however_they_are_quoted() {
    for port in [json!("8080"), json!(8080.0), json!(" 8080.0")] {
        let mut all = objects();
        all[3]["spec"]["ports"] = json!([{"nodePort": "0"}]);
        all[4]["ports"][0]["port"] = port.clone();
        all[4]["endpoints"][0]["conditions"] = json!({"ready": "True", "terminating": "false"});
        assert_clean(&read_file(json!(all).to_string()), &port.to_string());
    }
}

#[test]
fn a_port_that_is_no_number_is_named() {
    for port in [
        json!("http"),
        json!(80.5),
        json!("8,080"),
        json!("８０８０"),
    ] {
        let mut all = objects();
        all[4]["ports"][0]["port"] = port;
        let sentences = Warning::sentences(&read_file(json!(all).to_string()).warnings);
        assert!(
            sentences[0].ends_with("ports of EndpointSlice shop/web-1."),
            "{sentences:?}"
        );
    }
}

#[test]
fn a_kind_in_other_letters_is_not_skipped_silently() {
    // The first starts with a Cyrillic letter.
    for kind in ["Ѕervice", "Service\u{3000}"] {
        let mut all = objects();
        all.push(
            all[3]
                .clone()
                .with("/metadata/name", "api")
                .with("/kind", kind),
        );
        let input = read_file(list("List", &all).to_string());
        let problems: Vec<_> = input.warnings.iter().map(|it| it.problem).collect();
        assert_eq!(problems, [Problem::OtherVersion], "{kind}");
    }
}

fn web(objects: &[Value]) -> Value {
    report(&read_file(json!(objects).to_string()))["services"][0].take()
}

#[test]
fn ready_endpoints_without_a_port_number_are_not_called_unready() {
    for ports in [
        json!([{"port": null}]),
        json!([{"name": "http"}]),
        json!([]),
    ] {
        let mut all = objects();
        all[4]["ports"] = ports;
        let opted_in = web(&all);
        assert_eq!(opted_in["why"], "no port number in its EndpointSlices");
        assert!(
            opted_in["cause"]
                .as_str()
                .unwrap()
                .contains("no port number")
        );
        all[3]["metadata"]["annotations"].take();
        assert_eq!(
            web(&all)["why"],
            "not opted in; no port number in its EndpointSlices"
        );
    }
}

/// The only sentence about the `objects`.
#[track_caller]
fn only_warning(objects: &[Value]) -> String {
    let warnings = read_file(json!(objects).to_string()).warnings;
    let [sentence] = Warning::sentences(&warnings).try_into().unwrap();
    sentence
}

#[test]
fn an_absent_or_misspelt_address_type_is_named_and_taken_from_the_addresses() {
    for written in [Value::Null, json!("ipv4"), json!(""), json!("IP")] {
        let mut all = objects();
        all[4]["addressType"] = written;
        let warning = only_warning(&all);
        assert!(
            warning.contains("addressType of EndpointSlice shop/web-1"),
            "{warning}"
        );
        let web = web(&all);
        assert_eq!([&web["addressType"], &web["decision"]], ["IPv4", "Hints"]);
    }
}

#[test]
fn a_malformed_field_of_a_node_is_named() {
    for field in ["allocatable", "conditions"] {
        let mut all = objects();
        all[0]["status"][field] = "4".into();
        let warning = only_warning(&all);
        assert!(warning.contains(&format!("status.{field} of Node node-zone-a")));
        assert!(web(&all)["notes"].to_string().contains(&warning));
    }
}

#[test]
fn a_slice_without_ports_is_named_once_unless_its_service_is_headless() {
    let mut all = objects();
    let other = all[4].clone().with("/metadata/name", "web-2");
    all.push(other.with("/ports", json!([])));
    assert!(only_warning(&all).contains("ports of EndpointSlice shop/web-2"));

    // The objects of a cluster come without warnings.
    let from_files = read_file(json!(all).to_string());
    let mut from_cluster = read_file(json!(all).to_string());
    from_cluster.warnings.clear();
    for input in [from_files, from_cluster] {
        let notes = report(&input)["services"][0]["notes"].to_string();
        assert_eq!(notes.matches("web-2").count(), 1, "{notes}");
    }

    all[3]["spec"]["clusterIP"] = "None".into();
    assert_eq!(read_file(json!(all).to_string()).warnings, []);
}

#[test]
fn a_record_names_each_malformed_slice_once() {
    let mut all = objects();
    all[4]["ports"][0]["port"] = "http".into();
    all.push(all[4].clone().with("/metadata/name", "web-2"));
    let web = web(&all);
    let text = format!("{} {}", web["message"], web["notes"]);
    for slice in ["web-1", "web-2"] {
        assert_eq!(text.matches(slice).count(), 1, "{text}");
    }
}

#[test]
fn a_skipped_node_or_namespace_withdraws_the_decisions_that_depend_on_it() {
    for (kind, name, decision) in [
        ("Nodes", "a", "Kept"),
        ("Namespaces", "shop", "Kept"),
        ("Namespaces", "other", "Hints"),
    ] {
        let mut all = objects();
        all.push(json!({"kind": kind, "metadata": {"name": name}}));
        let web = web(&all);
        assert_eq!(web["decision"], decision, "{kind} {name}");
        assert_eq!(web["notes"].to_string().contains(kind), decision == "Kept");
    }
}

#[test]
fn a_misspelt_route_or_sample_is_not_skipped_silently() {
    for (kind, version, meant) in [
        ("Ingres", "networking.k8s.io/v1", "Ingress"),
        ("Ingress", "extensions/v1beta1", "Ingress"),
        ("GRPCRoutes", "gateway.networking.k8s.io/v1", "GRPCRoute"),
        ("UDPRoute", "gateway.networking.k8s.oi/v1", "UDPRoute"),
        ("PodMetric", "metrics.k8s.io/v1beta1", "PodMetrics"),
    ] {
        let mut all = objects();
        all.push(json!({"apiVersion": version, "kind": kind, "metadata": {"name": "a"}}));
        let warnings = read_file(json!(all).to_string()).warnings;
        let [sentence] = Warning::sentences(&warnings).try_into().unwrap();
        assert!(
            sentence.contains(&format!("reads {meant} in")),
            "{sentence}"
        );
        assert!(!warnings[0].problem.is_gap());
    }
}

#[test]
fn the_answer_to_a_failed_request_makes_the_input_incomplete() {
    let status = json!({"kind": "Status", "status": "Failure", "message": "forbidden"});
    let input = read_file(format!("{}{status}", list("List", &objects())));
    let [sentence] = Warning::sentences(&input.warnings).try_into().unwrap();
    assert!(sentence.contains("forbidden") && input.warnings[0].problem.is_gap());
    let alone = try_read_file(status.to_string()).unwrap_err().to_string();
    assert!(alone.contains("forbidden"), "{alone}");
}
