//! The list of `zonewise explain`, its flags, and now and after.

use std::collections::HashSet;
use std::process::Output;

use serde_json::Value;
use zonewise_files::Objects;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::settings::Settings;
use zonewise_hints::words::share;
use zonewise_report::{Depth, Reporter};
use zonewise_server::controller::evaluation::evaluate;

use crate::binary::{run_with_input, stderr, stdout};
use crate::builders::{Build as _, node, service, zoneless_node};
use crate::cluster::{self, ZONES, document, endpoints, hinted, slice_of};
use crate::commands::{assert_failure, assert_success, repository, unwrapped, yaml};
use crate::program::zonewise;

fn example() -> String {
    std::fs::read_to_string(repository("examples/cluster.yaml")).unwrap()
}

fn explain(input: &str, arguments: &str) -> Output {
    let all = ["explain", "-f", "-"]
        .into_iter()
        .chain(arguments.split_whitespace());
    run_with_input(&all.collect::<Vec<_>>(), input)
}

/// The listed Services, in order.
fn listed(input: &str, arguments: &str) -> String {
    let output = explain(input, arguments);
    let lines = assert_success(&output).lines();
    let names = lines.filter_map(|line| line.strip_prefix("shop/")?.split(' ').next());
    // The long form names a Service twice, first in its verdict.
    let names = names.filter(|name| !name.ends_with(':'));
    names.collect::<Vec<_>>().join(" ")
}

/// The example, and a Service with a `trafficDistribution` and one endpoint per zone.
fn with_feed(hints: &[&str]) -> String {
    let service = service("feed").labelled("team", "news");
    let service = service.distribution("PreferSameZone");
    let slice = hinted(&slice_of("feed", endpoints(&ZONES)), hints);
    [example(), yaml(&service), yaml(&slice)].join("---\n")
}

#[test]
fn a_limit_shortens_the_list_but_not_the_totals_or_the_check() {
    let input = example();
    assert_eq!(listed(&input, "--problems --limit 2"), "cart checkout");
    let report = explain(&input, "--problems --limit 1 -o json");
    let report: Value = serde_json::from_str(assert_success(&report)).unwrap();
    assert_eq!(report["services"].as_array().unwrap().len(), 1);
    assert_eq!(report["totals"]["services"], 9);
    for output in ["table", "json"] {
        let arguments = format!("--sort name --limit 1 --fail-on strip -o {output}");
        assert_eq!(explain(&input, &arguments).status.code(), Some(1));
    }
    assert_failure(&explain(&input, "--limit 0"), 2, &["--limit"]);
}

#[test]
fn the_list_has_one_line_per_service_and_arrows_only_for_changes() {
    let output = explain(&with_feed(&ZONES), "--safety-net=false");
    let lines: Vec<_> = assert_success(&output).lines().map(unwrapped).collect();
    for line in [
        "NAMESPACE/NAME OPT-IN DECISION IN ZONE BUSIEST WHY",
        "shop/checkout zonewise's Auto No hints 35% even needs 2 more pods",
        "shop/cart zonewise's Auto Strip 75% → 38% +25% → even drifted; less stays in zone; needs 2 more pods",
        "shop/blog - - 33% even not opted in",
        "shop/feed PreferSameZone - 100% +50% left to Kubernetes; planned overload; try 1 more pod (100% in zone)",
    ] {
        assert!(lines.iter().any(|own| own == line), "{line} in {lines:#?}");
    }
    let start = "shop/web IPv6 zonewise's Auto Hints 33% → 83% even drifted; ";
    let advice = lines.iter().find_map(|line| line.strip_prefix(start));
    let placements_and_share = vec![4, 4, 4, 6, 3, 3, 100];
    assert_eq!(
        advice.map(crate::binary::numbers),
        Some(placements_and_share),
        "{lines:#?}"
    );
}

#[test]
fn a_narrow_list_has_every_word_of_the_advice() {
    let list = |columns: &str| {
        let mut command = crate::program::zonewise();
        command.args(["explain", "-f", &repository("examples/cluster.yaml")]);
        unwrapped(assert_success(
            &command.env("COLUMNS", columns).output().unwrap(),
        ))
    };
    let report = explain(&example(), "-o json");
    let report: serde_json::Value = serde_json::from_str(assert_success(&report)).unwrap();
    for text in ["60", "80"].map(list) {
        for service in report["services"].as_array().unwrap() {
            assert!(text.contains(service["why"].as_str().unwrap()), "{text}");
        }
    }
}

#[test]
fn flags_select_and_order_services() {
    let input = with_feed(&ZONES);
    for (arguments, expected) in [
        (
            "--problems --safety-net=false",
            "cart checkout console partners orders api search web web feed legacy",
        ),
        (
            "--problems --mode Observe --safety-net=false",
            "cart checkout console partners orders feed",
        ),
        ("-l team=news", "feed"),
        ("-l team!=news shop/feed svc/api", "api"),
        ("--sort name cart api", "api cart"),
        ("--sort in-zone agent cart search", "cart search agent"),
        (
            "--sort busiest api cart feed --safety-net=false",
            "feed api cart",
        ),
        ("--sort endpoints api cart search", "search api cart"),
    ] {
        assert_eq!(listed(&input, arguments), expected, "{arguments}");
    }
    assert_eq!(
        stderr(&explain(&input, "-l a=b")),
        "no Service matches the selector\n"
    );
    let mistyped = explain(&input, "web crat");
    assert_failure(&mistyped, 2, &["crat", "cart"]);
    assert!(
        !stderr(&mistyped).contains("checkout"),
        "only the closest name: {mistyped:?}"
    );
}

#[test]
fn the_list_names_the_caveats_of_a_service() {
    for (case, caveat) in [
        ("sticky", "sticky"),
        ("tainted-pool", "--capacity-node-selector"),
        ("pods-on-control-plane", "--excluded-node-labels"),
        ("all-control-plane", "--excluded-node-labels"),
        ("load-balancer-local", "Local"),
    ] {
        let file = repository(&format!("crates/core/tests/cases/{case}.yaml"));
        let output = explain(&std::fs::read_to_string(file).unwrap(), "");
        let list = assert_success(&output);
        let row = list.lines().find(|line| line.starts_with("shop/web"));
        assert!(row.is_some_and(|it| it.contains(caveat)), "{list}");
    }
}

#[test]
fn only_a_service_with_stored_hints_would_be_stripped() {
    for (form, expected) in [
        ("", "shop/cart shop/legacy"),
        ("cart checkout", "shop/cart"),
    ] {
        let output = explain(&example(), &format!("--mode Observe {form}"));
        let lines = assert_success(&output).lines();
        let stripped = lines.filter(|line| line.contains("strip"));
        let names: Vec<_> = stripped.filter_map(|it| it.split(' ').next()).collect();
        assert_eq!(names.join(" "), expected);
    }
}

#[test]
fn a_namespace_may_be_named_services() {
    let input = example() + &document(&service("web").in_namespace("services"));
    assert_eq!(listed(&input, "services/web shop/api"), "api");
}

#[test]
fn fail_on_exits_with_1_after_the_output() {
    for (arguments, failing) in [
        ("kept", Some(("shop/orders", "kept"))),
        (
            "strip checkout web -o json",
            Some(("shop/checkout", "strip")),
        ),
        ("kept,drift checkout web", Some(("shop/web", "drift"))),
        ("strip,kept legacy blog", None),
        ("drift --mode Observe", None),
        ("strip,kept,drift --mode Off checkout web", None),
    ] {
        let output = explain(&example(), &format!("--fail-on {arguments}"));
        let error = failing.map(|(name, condition)| {
            format!("error: --fail-on matches {name}\n  {name}: {condition}: ")
        });
        assert_eq!(
            output.status.code(),
            Some(error.is_some().into()),
            "{arguments}"
        );
        let text = stderr(&output);
        assert!(
            error.map_or(text.is_empty(), |it| text.starts_with(&it)),
            "{text}"
        );
        assert!(stdout(&output).contains("shop"));
    }
}

#[test]
fn the_report_and_the_controller_agree_on_drift() {
    let input = with_feed(&["zone-b", "zone-a", "zone-c"]);
    let mut objects = Objects::default();
    objects.add_text("test".as_ref(), &input).unwrap();
    let writer = objects.load(StoreRules::default(), jiff::Timestamp::now());
    let (cluster, settings) = (writer.cluster(), Settings::default());
    let reporter = Reporter::new(&cluster, &settings, Depth::Decisions);
    for name in cluster.service_names() {
        let evaluation = evaluate(&cluster, &settings, &name, &HashSet::new()).unwrap();
        let drifted = reporter.rows(&name).iter().any(|row| row.drifted);
        assert_eq!(drifted, !evaluation.drifted.is_empty(), "{name}");
    }
    let feed = reporter.rows("shop/feed").remove(0);
    let shares = [feed.now, feed.after].map(|quality| share(quality.in_zone_share));
    assert_eq!(shares, ["25%", "100%"], "Kubernetes replaces stale hints");
    assert_success(&run_with_input(&["demo", "--once", "-f", "-"], &input));
}

#[test]
fn json_and_yaml_have_the_same_full_records_with_or_without_a_name() {
    let text = |arguments| assert_success(&explain(&example(), arguments)).to_owned();
    // JSON is also YAML. One parser reads all numbers the same way.
    let [all, as_yaml, named] = ["-o json", "-o yaml", "-o json checkout"]
        .map(|arguments| serde_saphyr::from_str::<Value>(&text(arguments)).unwrap());
    assert_eq!(all, as_yaml);
    let checkout = &named["services"][0];
    assert_eq!(checkout["remedies"][0]["endpoints"], 2);
    assert!(all["services"].as_array().unwrap().contains(checkout));
}

#[test]
fn a_node_problem_appears_once() {
    let node = &document(&zoneless_node("n7", 1));
    for arguments in ["", "-o wide", "web api"] {
        let output = explain(&(example() + node), arguments);
        let text = assert_success(&output);
        let counts = ["InsufficientNodeInfo", "n7"].map(|part| text.matches(part).count());
        assert_eq!(counts, [1, 1], "{text}");
    }
}

#[test]
fn output_uses_the_width_and_stays_within_it() {
    for (output, columns) in [
        ("table", 60),
        ("table", 80),
        ("table", 100),
        ("wide", 80),
        ("wide", 120),
    ] {
        let arguments = [
            "explain",
            "-o",
            output,
            "-f",
            &repository("examples/cluster.yaml"),
        ];
        let output = zonewise()
            .args(arguments)
            .env("COLUMNS", columns.to_string())
            .output()
            .unwrap();
        let text = assert_success(&output);
        let widest = text.lines().map(|line| line.chars().count()).max().unwrap();
        assert!((columns - 10..=columns).contains(&widest), "{text}");
    }
}

#[test]
fn control_characters_in_zone_and_port_names_are_escaped() {
    let zone = "zone-\u{1b}[2J\u{9b}";
    let node = node("n7", zone, 4);
    let mut slice = slice_of("web", endpoints(&[zone]));
    slice["metadata"]["name"] = "web-other".into();
    slice["ports"][0]["name"] = zone.into();
    let documents = [node, slice, cluster::balanced()].map(|object| yaml(&object));
    let input = cluster::sample() + "---\n" + &documents.join("---\n");
    for arguments in ["web", "-o wide"] {
        let output = explain(&input, arguments);
        let text = assert_success(&output);
        assert!(text.contains(r"zone-\u{1b}[2J\u{9b}"), "{text}");
        assert!(
            text.chars().all(|c| c == '\n' || !c.is_control()),
            "{text:?}"
        );
    }
}

#[test]
fn only_the_wide_output_has_legends_and_no_remark_is_beside_the_point() {
    let demo = std::fs::read_to_string(repository("examples/demo.yaml")).unwrap();
    let text = |arguments| unwrapped(assert_success(&explain(&demo, arguments)));
    let [list, wide] = ["-A", "-A -owide"].map(text);
    for legend in ["An arrow", "shares are planned", "--prometheus-url"] {
        assert!(wide.contains(legend) && !list.contains(legend), "{legend}");
    }
    assert!(!list.contains("rewrite"), "{list}");
    assert!(!text("shop/payments").contains("use trafficDistribution"));
}
