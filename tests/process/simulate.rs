//! `zonewise simulate` on the command line.

use std::path::Path;
use std::process::Output;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::program::zonewise;

fn simulate(arguments: &[&str]) -> Output {
    let mut command = zonewise();
    command.arg("simulate").args(arguments).output().unwrap()
}

fn text(bytes: &[u8]) -> &str {
    std::str::from_utf8(bytes).unwrap()
}

fn succeeded(arguments: &[&str]) -> String {
    let output = simulate(arguments);
    assert!(output.status.success(), "{}", text(&output.stderr));
    assert_eq!(text(&output.stderr), "", "no progress outside a terminal");
    text(&output.stdout).to_owned()
}

fn refused(arguments: &[&str]) -> String {
    let output = simulate(arguments);
    assert_eq!(output.status.code(), Some(2), "{}", text(&output.stdout));
    text(&output.stderr).to_owned()
}

fn measured(arguments: &[&str]) -> Value {
    let arguments = [arguments, &["-o", "json"]].concat();
    serde_json::from_str(&succeeded(&arguments)).unwrap()
}

fn example() -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    root.join("examples/trace.jsonl").display().to_string()
}

fn with_callers(name: &str) -> String {
    let root = env!("CARGO_MANIFEST_DIR");
    format!("{root}/examples/callers/{name}.jsonl")
}

#[test]
fn the_example_has_the_measures_that_can_be_worked_out_by_hand() {
    let outcome = measured(&["--trace", &example()]);
    let auto = &outcome["heuristics"][0];
    // The new pod serves the zone that lost one, so no stored hint changes. Two zones with a 2:1 ratio can split five
    // endpoints, but not four. With one zone left there are no hints.
    let counts = json!({
        "events": 5, "hintChanges": 10, "movedHints": 0, "flips": 3, "hintedStates": 2, "violations": 0, "unsettledStates": 0,
    });
    for (name, expected) in counts.as_object().unwrap() {
        assert_eq!(&auto[name], expected, "{name}");
    }
    let of = |kind: &str| auto["byEvent"][kind]["hintChanges"].as_u64();
    assert_eq!(
        [
            "podReplaced",
            "nodeResized",
            "podAdded",
            "zoneLost",
            "zoneBack"
        ]
        .map(of),
        [0, 4, 4, 2, 0].map(Some)
    );
    let shares = [
        3.0 / 4.0,
        5.0 / 12.0,
        (2.0 / 3.0) * (2.0 / 3.0) + 1.0 / 3.0,
        1.0,
        2.0 / 3.0,
    ];
    let mean = auto["meanInZoneShare"].as_f64().unwrap();
    assert!(
        (mean - shares.iter().sum::<f64>() / 5.0).abs() < 1e-9,
        "{mean}"
    );
}

#[test]
fn a_trace_that_is_written_and_read_again_measures_the_same() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("three.jsonl").display().to_string();
    let of_seeds = [
        "--seed",
        "5",
        "--seeds",
        "3",
        "--events",
        "40",
        "--slice-size",
        "20",
    ];
    let played = measured(&[&of_seeds[..], &["--write-trace", &path]].concat());
    assert_eq!([&played["traces"], &played["firstSeed"]], [3, 5]);
    assert_eq!(played["heuristics"][0]["events"], 120);
    assert_eq!(measured(&["--trace", &path, "--slice-size", "20"]), played);
}

#[test]
fn regions_are_generated_written_and_measured() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("regions.jsonl").display().to_string();
    let played = measured(&[
        "--regions=3",
        "--region-overload=1",
        "--events=10",
        "--pods=60-90",
        "--write-trace",
        &path,
    ]);
    let share = played["heuristics"][0]["meanInRegionShare"].as_f64();
    assert!((share.unwrap() - 1.0).abs() < 1e-9, "{played}");
    assert_eq!(measured(&["--trace", &path, "--region-overload=1"]), played);
    assert!(succeeded(&["--trace", &path]).contains("traffic in its region, mean"));
    assert!(!succeeded(&["--trace", &example()]).contains("region"));
}

#[test]
fn callers_send_the_traffic_whichever_weights_the_plan_uses() {
    // Twelve endpoints, four in each zone. The results are the worst overload and the in-zone share.
    for (name, flag, expected) in [
        ("two-zones", "--ignore-callers", [0.5, 1.0]),
        ("two-zones", "--heuristic=Auto", [0.0, 4.0 / 6.0]),
        ("ingress", "--ignore-callers", [2.0, 1.0]),
        ("ingress", "--heuristic=Auto", [0.0, 4.0 / 12.0]),
    ] {
        let result = &measured(&["--trace", &with_callers(name), flag])["heuristics"][0];
        assert_eq!(result["violations"], 0);
        for (key, expected) in ["worstOverload", "meanInZoneShare"].iter().zip(expected) {
            let value = result[key].as_f64().unwrap();
            assert!((value - expected).abs() < 1e-9, "{name} {flag}: {result}");
        }
    }
}

#[test]
fn settling_trades_overload_for_fewer_changes_of_plan() {
    let trace = with_callers("moving");
    let settled = &measured(&["--trace", &trace])["heuristics"][0];
    let eager = &measured(&["--trace", &trace, "--callers-settle=0s"])["heuristics"][0];
    assert_eq!(settled["planChanges"], 3);
    assert!(settled["worstOverload"].as_f64().unwrap() > 0.5);
    assert!(eager["planChanges"].as_u64().unwrap() > 10);
    assert!(eager["worstOverload"].as_f64().unwrap() < 0.2 + 1e-9);
}

#[test]
fn the_default_output_is_a_table() {
    let table = succeeded(&["--trace", &example()]);
    let has = |line: &str| {
        table
            .lines()
            .any(|l| l.split_whitespace().eq(line.split_whitespace()))
    };
    for line in [
        "1 trace, 5 events",
        "hint changes on existing endpoints 10",
        "from one zone to another 0",
        "hints turned on or off 3",
        "violations of the guarantee 0",
        "traffic in its zone, mean 72.22%",
        "nodeResized 4 in 1 event",
    ] {
        assert!(has(line), "{line} is missing in\n{table}");
    }
    assert!(
        table
            .lines()
            .all(|line| line.trim_end() == line && line.len() <= 80),
        "{table}"
    );
}

#[test]
fn a_chart_shows_one_trace() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("chart.svg").display().to_string();
    succeeded(&["--trace", &example(), "--svg", &path]);
    let chart = std::fs::read_to_string(&path).unwrap();
    assert!(chart.starts_with("<svg ") && chart.ends_with("</svg>\n"));
    assert!(chart.contains("<title id=\"title\">5 events of a trace</title>"));
    assert_eq!(
        refused(&["--seeds", "2", "--events", "1", "--svg", &path]),
        "error: --svg draws one trace, but there are 2\n"
    );
    for flag in ["--svg", "--write-trace"] {
        assert_eq!(
            refused(&[flag, "-"]),
            format!("error: {flag} needs a file name: the results go to standard output\n")
        );
    }
}

#[test]
fn endless_zeros_are_refused_and_trace_text_is_escaped() {
    let refusal = refused(&["--trace", "/dev/zero"]);
    assert!(refusal.contains("/dev/zero: this is not text"), "{refusal}");
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("bad.jsonl").display().to_string();
    let bad = [
        json!({"header": {"version": 1, "zones": ["a"]}}),
        json!({"start": {"nodes": [{"node": "n\nerror: x", "zone": "\u{1b}[31m", "milliCpu": 1}], "pods": []}}),
    ];
    std::fs::write(&path, bad.map(|line| line.to_string()).join("\n")).unwrap();
    let refusal = refused(&["--trace", &path]);
    assert_eq!(refusal.lines().count(), 1, "{refusal}");
    assert!(!refusal.contains('\u{1b}'), "{refusal}");
}

#[test]
fn a_chart_overwrites_no_trace() {
    let folder = TempDir::new().unwrap();
    let trace = folder.path().join("same").display().to_string();
    assert!(refused(&["--svg", &trace, "--write-trace", &trace]).contains("name the same file"));
    assert!(!Path::new(&trace).exists());

    std::fs::create_dir(folder.path().join("inner")).unwrap();
    let other_path = folder.path().join("inner/../same").display().to_string();
    let refusal = refused(&["--svg", &other_path, "--write-trace", &trace]);
    assert!(refusal.contains("would overwrite the trace"), "{refusal}");

    let content = std::fs::read(&trace).unwrap();
    let link = folder.path().join("link").display().to_string();
    std::fs::hard_link(&trace, &link).unwrap();
    let refusal = refused(&["--svg", &link, "--trace", &trace]);
    assert!(refusal.contains("would overwrite the trace"), "{refusal}");
    assert_eq!(std::fs::read(&trace).unwrap(), content);

    for earlier in ["", "<svg/>"] {
        let chart = folder.path().join("chart.svg").display().to_string();
        std::fs::write(&chart, earlier).unwrap();
        succeeded(&["--svg", &chart, "--trace", &trace]);
    }
}

#[test]
fn an_invalid_trace_is_reported_with_file_line_and_field() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("bad.jsonl").display().to_string();
    let good = std::fs::read_to_string(example()).unwrap();
    std::fs::write(
        &path,
        good.replace(
            "\"podAdded\":{\"pod\":\"web-6\"",
            "\"podAdded\":{\"pod\":\"web-1\"",
        ),
    )
    .unwrap();
    assert_eq!(
        refused(&["--trace", &path]),
        format!("error: {path}:5: podAdded.pod: the name web-1 was already used\n")
    );
    assert!(
        refused(&["--trace", "nowhere.jsonl"]).starts_with("error: can't read nowhere.jsonl: ")
    );
    assert!(refused(&["--trace", &path, "--seed", "1"]).contains("cannot be used with"));
    assert!(
        refused(&["--heuristic", "Best"])
            .contains("\"Best\" is not a heuristic; use one of Auto, Overlap, PreferZone")
    );
}

#[test]
fn true_demand_is_played_with_weights_from_capacity_and_from_load() {
    let small = ["--demand", "callers", "--services", "9", "--windows", "15"];
    let outcomes = &measured(&small)["scenarios"][0];
    let peak = |weights: &str| outcomes[weights]["peakOverload"].as_f64().unwrap();
    assert!(peak("load") < peak("capacity"), "{outcomes}");
    assert_eq!(outcomes["capacity"]["mostPlanChanges"], 0);
    let of_each = |weights: &str, key: &str| -> Vec<_> {
        let population = outcomes[weights]["population"].as_array().unwrap();
        population.iter().map(|it| it[key].clone()).collect()
    };
    assert_eq!(of_each("load", "pods").len(), 9);
    for key in ["pods", "demand"] {
        assert_eq!(of_each("load", key), of_each("capacity", key));
    }
    assert_eq!(succeeded(&small), succeeded(&small));
    assert!(refused(&["--idle", "0.5"]).contains("--demand"));
    assert!(refused(&["--demand", "cpu", "--seeds", "2"]).contains("--seeds"));
}

#[test]
fn the_share_without_hints_is_the_same_for_all_heuristics_and_lower() {
    let arguments = ["--events", "30", "--heuristic", "Auto,Overlap"];
    let outcome = measured(&arguments);
    let [auto, overlap] = [0, 1].map(|index| &outcome["heuristics"][index]);
    let without = auto["meanInZoneShareWithoutHints"].as_f64().unwrap();
    assert_eq!(overlap["meanInZoneShareWithoutHints"], without);
    assert!((0.2..overlap["meanInZoneShare"].as_f64().unwrap()).contains(&without));
    let table = succeeded(&arguments);
    let row = table
        .lines()
        .find(|it| it.contains("without hints"))
        .unwrap();
    assert!(row.ends_with(&format!("{:.2}%", 100.0 * without)), "{row}");
}
