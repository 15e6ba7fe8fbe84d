//! A name selects and explains. It overrules nothing, in any format.

use super::report::{commands, paste};
use super::*;

/// One Service has an action. A guess, an owner and a fact keep the others from one.
fn mixed() -> Folder {
    let kafka = json!({"spec": {"ports": [{"name": "kafka", "port": 9092}]}});
    let workloads = [
        quiet("shop/web"),
        quiet("data/kafka").merged(&kafka),
        quiet("kube-system/dns"),
        Workload::new("data/single", [3, 0, 0], 100).merged(&kafka),
    ];
    cluster(&[], &workloads)
}

#[test]
fn a_name_gets_the_figures_behind_its_action() {
    let workloads = [loaded("shop/web"), quiet("shop/other")];
    let report = output(&cluster(&[], &workloads), "web");
    for figure in ["135%", "33%", "100%"] {
        assert!(report.contains(figure), "{figure} in {report}");
    }
    assert!(!report.contains("shop/other"), "{report}");
}

#[test]
fn every_format_refuses_a_named_service_and_offers_the_annotation() {
    let with_port = |name: &str, port: u16| {
        let ports = json!({"spec": {"ports": [{"name": name, "port": port}]}});
        loaded(&format!("shop/{name}")).merged(&ports)
    };
    let workloads = [
        with_port("grpc", 9000),
        with_port("postgres", 5432),
        loaded("shop/blog"),
        loaded("kube-system/dns"),
    ];
    let ingress = [super::bypass::ingress("blog")];
    let folder = cluster(&ingress, &workloads);
    let annotated = cluster(
        &ingress,
        &workloads.map(|it| it.annotated(FOLLOWS_HINTS, "true")),
    );
    for name in ["grpc", "postgres", "blog", "dns"] {
        for format in ["table", "json", "kubectl", "kustomize", "values"] {
            let arguments = format!("{name} -o {format}");
            let refusal = folder.run(&format!("recommend -f a {arguments}"));
            assert_eq!(refusal.status.success(), format != "values", "{refusal:?}");
            assert!(!stdout(&refusal).contains("Overlap"), "{refusal:?}");
            let text = [stdout(&refusal), stderr(&refusal)].concat();
            assert!(text.contains(&format!("{FOLLOWS_HINTS}=true")), "{text}");
            assert!(
                output(&annotated, &arguments).contains("Overlap"),
                "{arguments}"
            );
        }
    }
}

#[test]
fn a_name_changes_neither_the_action_nor_its_reason() {
    let folder = mixed();
    for service in recommend(&folder, "")["services"].as_array().unwrap() {
        let named = recommend(&folder, service["name"].as_str().unwrap());
        for key in ["action", "reason", "message", "change"] {
            assert_eq!(named["services"][0][key], service[key]);
        }
    }
}

#[test]
fn a_guess_offers_neither_a_command_nor_a_remedy_if_another_obstacle_remains() {
    let folder = mixed();
    assert_eq!(commands(&output(&folder, "data/single")), [""; 0]);
    let advice = recommend(&folder, "data/single")["services"][0].to_string();
    assert!(!advice.contains("know better"), "{advice}");
    let report = output(&folder, "-n data");
    let row = report.lines().find(|it| it.starts_with("data/single"));
    assert!(row.unwrap().ends_with("too few pods in a zone"), "{report}");
}

#[test]
fn the_script_for_several_names_has_only_the_changes_that_the_report_shows() {
    let folder = mixed();
    let report = output(&folder, "shop/web data/kafka kube-system/dns");
    assert!(!report.contains("kustomize"), "{report}");
    assert!(paste(&folder, &commands(&report)[0]).status.success());
    let calls = std::fs::read_to_string(folder.0.path().join("calls")).unwrap();
    assert!(
        calls.lines().count() == 1 && calls.contains("svc/web"),
        "{calls}"
    );
}

#[test]
fn fail_on_judges_a_name_alike_in_every_format() {
    let folder = mixed();
    for (name, status) in [("web", 1), ("kafka", 0), ("dns", 0), ("single", 0)] {
        for format in ["table", "json"] {
            let line = format!("recommend -f a {name} --fail-on actions -o {format}");
            assert_eq!(folder.status(&line), status, "{line}");
        }
    }
}

#[test]
fn a_refusal_names_all_that_the_annotation_would_overrule() {
    let kafka = json!({"spec": {"ports": [{"name": "kafka", "port": 9092}]}});
    let owned = json!({"metadata": {"ownerReferences": [{"controller": true}]}});
    let web = quiet("shop/web").merged(&kafka).merged(&owned);
    let folder = cluster(&[super::bypass::ingress("web")], &[web]);
    let report = output(&folder, "web").replace("\n ", "");
    let script = folder.run("recommend -f a web -o kubectl");
    for sign in [
        "a proxy or a load balancer",
        "may be Kafka",
        "revert a change",
    ] {
        assert!(report.contains(sign), "{report}");
        assert!(stderr(&script).contains(sign), "{script:?}");
    }
}

#[test]
fn only_kafka_gets_no_advice_to_limit_the_age_of_connections() {
    for (port, is_kafka) in [
        (json!({"name": "tcp-kafka", "port": 9093}), true),
        (json!({"name": "clients", "port": 9092}), true),
        (json!({"appProtocol": "kafka", "port": 9094}), true),
        (json!({"name": "grpc", "port": 9092}), false),
        (json!({"name": "postgres", "port": 5432}), false),
    ] {
        let ports = json!({"spec": {"ports": [port]}});
        let folder = cluster(&[], &[loaded("shop/web").merged(&ports)]);
        let report = output(&folder, "-n shop");
        assert_eq!(report.contains("Kafka"), is_kafka, "{report}");
        assert_eq!(report.contains("Limit the age"), !is_kafka, "{report}");
        let explanation = folder.run("explain -f a shop/web");
        let explained = stdout(&explanation);
        assert_eq!(explained.contains("Kafka"), is_kafka, "{explained}");
        assert!(!is_kafka || !explained.contains("a minute"), "{explained}");
    }
}

#[test]
fn an_invalid_annotation_is_the_reason_with_or_without_an_opt_in() {
    let mistyped = || loaded("shop/web").annotated("zonewise.dev/spread", "lots");
    let opted_in = mistyped().annotated("zonewise.dev/heuristic", "Overlap");
    for workload in [mistyped(), opted_in] {
        let report = output(&cluster(&[], &[workload]), "web");
        assert!(report.contains("(an annotation is invalid)"), "{report}");
        assert!(report.contains("zonewise.dev/spread"), "{report}");
    }
}
