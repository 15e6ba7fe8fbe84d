//! The preview of `--traffic-distribution`, with and without a CPU target.

use crate::binary::{stderr, stdout};
use crate::dumps::Folder;

const EVEN_LOAD: &str = include_str!("cases/even-load-on-uneven-nodes.yaml");
const NET: &str = "-A --traffic-distribution Overlap --target-cpu-utilization 80% -f a";

#[test]
fn without_a_target_the_plan_is_judged_by_the_measured_demand() {
    let report = Folder::with("a", EVEN_LOAD).report("--traffic-distribution Overlap -f a");
    let service = &report["services"][0];
    let overload = |stage: &str| service[stage]["worstOverload"].as_f64().unwrap();
    assert!(
        overload("now").abs() < 0.01 && (overload("after") - 0.5).abs() < 0.01,
        "{service}"
    );
    assert_eq!(service["doubts"][0]["kind"], "TakeoverOverloads");
}

#[test]
fn with_a_target_it_starts_with_the_services_that_would_borrow() {
    let answer = |objects: &str| {
        stdout(&Folder::with("a", objects).run(&format!("explain {NET}"))).to_owned()
    };
    assert!(answer(EVEN_LOAD).starts_with("Not judged: shop/cart"));

    let sized = EVEN_LOAD.replace(
        r#""annotations": {}"#,
        r#""annotations": {"zonewise.dev/cpu-capacity": "1"}"#,
    );
    for (cpu, start) in [
        ("750m", "0 of 1 Service would borrow pods.\n\n"),
        ("880m", "1 of 1 Service would borrow pods: shop/cart.\n\n"),
    ] {
        let text = answer(&sized.replacen("\"350m", &format!("\"{cpu}"), 3));
        assert!(text.starts_with(start), "{text}");
    }
}

#[test]
fn a_pipeline_also_learns_what_was_not_judged() {
    let command = format!("explain {NET} --fail-on overload -o json");
    let output = Folder::with("a", EVEN_LOAD).run(&command);
    assert!(
        stderr(&output).contains("Not judged: shop/cart"),
        "{output:?}"
    );
}
