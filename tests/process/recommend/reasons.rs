//! What the report says about Kafka and about annotations, and how it breaks its command.

use super::installed::{ask_json, serving};
use super::*;

fn with_port(workload: Workload, name: &str, port: u16) -> Workload {
    workload.merged(&json!({"spec": {"ports": [{"name": name, "port": port}]}}))
}

#[test]
fn only_a_broker_s_port_counts_as_kafka() {
    const KAFKA: &str = "may be Kafka, which ignores hints";
    for (name, port, expected) in [
        ("kafka-connect", 8083, "Overlap"),
        ("http-kafka-bridge", 8080, "Overlap"),
        ("kafka-metrics", 9308, "Overlap"),
        ("kafka-internal", 9093, KAFKA),
        ("tcp-kafka", 9093, KAFKA),
        ("broker", 9092, KAFKA),
        ("http-grpc", 8080, "open connections"),
    ] {
        let web = with_port(Workload::new("shop/web", TWO_EACH, 200), name, port);
        assert_eq!(outcome(&advice_for(web)), expected, "{name}");
    }
}

#[test]
fn a_broker_counts_as_without_hints_and_its_row_has_the_remedy_whatever_its_settings() {
    let broker = |millicores| Workload::new("shop/web", TWO_EACH, millicores);
    let mut twin = broker(100)
        .merged(&json!({"spec": {"clusterIP": "None"}}))
        .objects();
    twin.retain(|it| it["kind"] == "Service" || it["kind"] == "EndpointSlice");
    twin[0]["metadata"]["name"] = "twin".into();
    twin[1]["metadata"]["name"] = "twin".into();
    twin[1]["metadata"]["labels"]["kubernetes.io/service-name"] = "twin".into();
    for (others, web) in [
        (Vec::new(), broker(100)),
        (Vec::new(), broker(950)),
        (twin, broker(100)),
        (Vec::new(), broker(100).in_same_zone()),
        (
            Vec::new(),
            broker(100).in_same_zone().annotated(SAFETY_NET, "true"),
        ),
    ] {
        let folder = cluster(&others, &[with_port(web, "broker", 9092)]);
        assert_eq!(
            steps(&recommend(&folder, "")["totals"]["inZone"]),
            ["33"; 3]
        );
        let report = in_one_line(&output(&folder, ""));
        assert!(
            report.contains("Kafka") && report.contains("client.rack"),
            "{report}"
        );
    }
}

#[tokio::test]
async fn a_misspelt_annotation_is_a_caveat_in_files_and_in_a_cluster() {
    let web = [quiet("shop/web").annotated("zonewise.dev/safety-nett", "false")];
    let folder = cluster(&[], &web);
    for report in [
        in_one_line(&output(&folder, "")),
        stderr(&folder.run("recommend -f a -o kubectl")).to_owned(),
        ask_json(serving(&web)).await["caveats"].to_string(),
    ] {
        let caveat = "shop/web: unknown annotation zonewise.dev/safety-nett; the closest is";
        assert!(report.contains(caveat), "{report}");
    }
}

#[test]
fn the_printed_command_keeps_each_flag_beside_its_value() {
    let folder = cluster(&[], &[quiet("shop/web")]);
    for length in (1..50).step_by(3) {
        let report = output(
            &folder,
            &format!("shop/web --context {}", "x".repeat(length)),
        );
        assert!(report.contains("-o kubectl"), "{report}");
        assert!(report.contains("> recommended.sh"), "{report}");
    }
}
