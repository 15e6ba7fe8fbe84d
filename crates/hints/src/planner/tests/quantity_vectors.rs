//! CPU quantities against apimachinery's own parser: `tests/quantities` wrote the expected values.

use serde::Deserialize;

use crate::planner::quantity::{Millicores, parse_cpu};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Vector {
    text: String,
    #[serde(rename = "milliCPU")]
    milli_cpu: Option<String>,
}

/// Clamps an exact value to the range of `Millicores`.
fn clamp(exact: &str) -> Millicores {
    if exact.starts_with('-') {
        return Millicores(0);
    }
    Millicores(exact.parse().unwrap_or(u64::MAX)).min(Millicores::MAX)
}

#[test]
fn five_thousand_strings_parse_as_apimachinery_parses_them() {
    let lines: Vec<&str> = include_str!("../../../tests/vectors/quantities.jsonl")
        .lines()
        .collect();
    assert_eq!(lines.len(), 5000);
    for line in lines {
        let vector: Vector = serde_json::from_str(line).unwrap();
        let expected = vector.milli_cpu.as_deref().map(clamp);
        assert_eq!(parse_cpu(&vector.text).ok(), expected, "{:?}", vector.text);
    }
}

#[test]
fn huge_exponents_saturate() {
    assert_eq!(parse_cpu("1e4294967296"), Ok(Millicores::MAX));
    assert_eq!(parse_cpu("1e-4294967293"), Ok(Millicores(1)));
    assert_eq!(parse_cpu("1e2147483647"), Ok(Millicores::MAX));
    assert_eq!(parse_cpu("1e-2147483648"), Ok(Millicores(1)));
}
