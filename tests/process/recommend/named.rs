//! In the report for people, a name explains, and overrules nothing.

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
    let workloads = [without_start(loaded("shop/web")), quiet("shop/other")];
    let report = output(&cluster(&[], &workloads), "web");
    for figure in ["135%", "66%", "68%"] {
        assert!(report.contains(figure), "{figure} in {report}");
    }
    assert!(!report.contains("shop/other"), "{report}");
}

#[test]
fn a_guess_or_an_owner_ends_with_the_command_that_overrules_it() {
    let folder = mixed();
    for name in ["data/kafka", "kube-system/dns"] {
        let report = output(&folder, name);
        assert!(
            report.starts_with(&format!("{name}: no change")),
            "{report}"
        );
        let command = format!("zonewise recommend -f a {name} -o kubectl");
        assert_eq!(commands(&report), [command.as_str()]);
        assert!(report.trim_end().ends_with(&command), "{report}");
        let script = paste(&folder, &command);
        assert!(stdout(&script).contains(&format!("PreferSameZone: {name}")));
    }
}

#[test]
fn the_json_differs_from_the_report_only_where_it_names_what_was_overruled() {
    let folder = mixed();
    for (name, action, overruled) in [
        ("shop/web", "PreferSameZone", None),
        ("data/kafka", "PreferSameZone", Some("may be Kafka")),
        ("kube-system/dns", "PreferSameZone", Some("in kube-system")),
        ("data/single", "None", None),
    ] {
        let service = recommend(&folder, name)["services"][0].take();
        assert_eq!(service["action"], action);
        let report = output(&folder, name);
        let reason = service["reason"].as_str().unwrap();
        let title = format!("{name}: {} ({reason})", action.replace("None", "no change"));
        assert_eq!(report.starts_with(&title), overruled.is_none(), "{report}");
        assert_eq!(report.contains("-o json"), overruled.is_some(), "{report}");
        match overruled {
            Some(sign) => assert!(service["overruled"].to_string().contains(sign), "{service}"),
            None => assert_eq!(service["overruled"], json!([])),
        }
    }
    for service in recommend(&folder, "")["services"].as_array().unwrap() {
        assert_eq!(service["overruled"], json!([]));
    }
}

#[test]
fn the_json_also_names_an_overruled_guess_that_changes_only_the_reason() {
    let kafka = json!({"spec": {"ports": [{"name": "kafka", "port": 9092}]}});
    let mut objects = quiet("data/kafka").merged(&kafka).objects();
    objects.retain(|it| it["kind"] != "PodMetrics");
    let folder = cluster(&objects, &[]);
    let report = output(&folder, "data/kafka");
    assert!(
        report.starts_with("data/kafka: no change (may be Kafka"),
        "{report}"
    );
    let service = recommend(&folder, "data/kafka")["services"][0].take();
    assert_eq!(service["action"], "None");
    assert_eq!(outcome(&service), "not enough data");
    assert!(
        service["overruled"].to_string().contains("Kafka"),
        "{service}"
    );
}

#[test]
fn a_guess_offers_neither_a_command_nor_a_remedy_if_another_obstacle_remains() {
    let folder = mixed();
    assert_eq!(commands(&output(&folder, "data/single")), [""; 0]);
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
    for (name, status) in [("kafka", 1), ("dns", 1), ("single", 0)] {
        for format in ["table", "json"] {
            let line = format!("recommend -f a {name} --fail-on actions -o {format}");
            assert_eq!(folder.status(&line), status, "{line}");
        }
    }
}

#[test]
fn the_report_and_the_script_name_all_that_a_name_overrules() {
    let kafka = json!({"spec": {"ports": [{"name": "kafka", "port": 9092}]}});
    let owned = json!({"metadata": {"ownerReferences": [{"controller": true}]}});
    let web = quiet("shop/web").merged(&kafka).merged(&owned);
    let folder = cluster(&[super::bypass::ingress("web")], &[web]);
    let report = output(&folder, "web").replace("\n ", "");
    let script = folder.run("recommend -f a web -o kubectl");
    for (in_report, in_warning) in [
        ("Ingress", "may pick pods itself"),
        ("may be Kafka", "may be Kafka"),
        ("revert a change", "a controller owns it"),
    ] {
        assert!(report.contains(in_report), "{report}");
        assert!(stderr(&script).contains(in_warning), "{script:?}");
        assert!(stdout(&script).contains(in_warning), "{script:?}");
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
        assert_eq!(report.contains("their age"), !is_kafka, "{report}");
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
