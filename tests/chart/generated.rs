//! Generates files of the chart. `make chart-files` writes them.

use serde_json::{Value, json};
use zonewise_test_support::assert_generated;
use zonewise_test_support::dumps::yaml;

use super::values::{at, defaults, merged, paths};

const FALLBACK_HEADER: &str = "\
# `make chart-files` generates this file from values.yaml, by the rules in tests/chart/generated.rs.
#
# What a missing value becomes, for templates/_normalize.tpl. A value is missing if the user leaves its key empty, or if
# `helm upgrade --reuse-values` replaces values.yaml with that of an older chart.
";

const FLAGS_HEADER: &str = "# `make chart-files` generates this list of the flags of `zonewise serve`, for templates/_validate.tpl.\n";

/// Lists and maps become empty, and other values keep their default.
fn emptied_defaults() -> Value {
    let mut values = defaults();
    for path in paths() {
        let value = values.pointer_mut(&format!("/{}", path.replace('.', "/")));
        match value.expect("it has a default") {
            Value::Array(list) => list.clear(),
            // A Deployment needs a strategy.
            Value::Object(map) if path != "strategy" => map.clear(),
            _ => {}
        }
    }
    values
}

#[test]
fn the_fallback_values_follow_from_the_defaults() {
    let mut values = emptied_defaults();
    for exception in [
        // An empty key means none.
        at("image.registry", json!("")),
        at("podDisruptionBudget.enabled", json!(false)),
        at("helmTest.enabled", json!(false)),
        at("measureLoad", json!(false)),
        at("weightsFrom", json!("capacity")),
    ] {
        values = merged(&values, &exception);
    }
    let text = format!("{FALLBACK_HEADER}{}", yaml(&values));
    let path = "charts/zonewise/files/fallback-values.yaml";
    assert_generated(path, &text, "chart-files");
}

#[test]
fn the_chart_knows_every_flag() {
    let command = zonewise::cli::command();
    let serve = command.find_subcommand("serve").expect("it is a command");
    let shown = serve.get_arguments().filter(|arg| !arg.is_hide_set());
    let flags = shown.filter_map(clap::Arg::get_long);
    let mut flags: Vec<String> = flags.map(|flag| format!("- --{flag}\n")).collect();
    flags.sort();
    let text = format!("{FLAGS_HEADER}{}", flags.concat());
    assert_generated("charts/zonewise/files/flags.yaml", &text, "chart-files");
}
