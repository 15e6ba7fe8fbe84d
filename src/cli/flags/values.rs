//! Parsers for flag values.

use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use clap::builder::{PossibleValue, PossibleValuesParser, RangedU64ValueParser, TypedValueParser};
use zonewise_client::duration::HumanDuration;
use zonewise_client::prometheus::load_query;
use zonewise_hints::cluster::metadata::annotations::{CpuTarget, parse_overload_threshold};
use zonewise_hints::cluster::parse::selector;
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::capacity::Measure;
use zonewise_hints::planner::decimal;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::settings::{Mode, Validation, WeightsFrom};

pub(in crate::cli) struct NamedValue<T> {
    name: &'static str,
    value: T,
    help: &'static str,
}

pub(in crate::cli) const MODES: &[NamedValue<Mode>] = &[
    NamedValue {
        name: "Active",
        value: Mode::Active,
        help: "Decide and patch",
    },
    NamedValue {
        name: "Observe",
        value: Mode::Observe,
        help: "Decide, count and explain, but patch nothing",
    },
    NamedValue {
        name: "Off",
        value: Mode::Off,
        help: "Leave every slice alone",
    },
];

pub(in crate::cli) const VALIDATIONS: &[NamedValue<Validation>] = &[
    NamedValue {
        name: "off",
        value: Validation::Off,
        help: "Do not check them",
    },
    NamedValue {
        name: "warn",
        value: Validation::Warn,
        help: "Return a warning",
    },
    NamedValue {
        name: "enforce",
        value: Validation::Enforce,
        help: "Deny a write that introduces an invalid value",
    },
];

pub(in crate::cli) const MEASURES: &[NamedValue<Measure>] = &[
    NamedValue {
        name: "cpu",
        value: Measure::Cpu,
        help: "The allocatable CPU of the zone's nodes",
    },
    NamedValue {
        name: "nodes",
        value: Measure::Nodes,
        help: "The number of the zone's nodes",
    },
];

/// Parses one of `choices`. Case is ignored if the flag sets `ignore_case`.
pub(in crate::cli) fn one_of<T>(
    choices: &'static [NamedValue<T>],
) -> impl TypedValueParser<Value = T>
where
    T: Copy + Send + Sync + 'static,
{
    let names = choices
        .iter()
        .map(|choice| PossibleValue::new(choice.name).help(choice.help));
    PossibleValuesParser::new(names)
        .map(|name| named(choices, &name).expect("clap accepts only these names"))
}

/// The value with this name, ignoring case.
pub(in crate::cli) fn named<T: Copy>(choices: &[NamedValue<T>], name: &str) -> Option<T> {
    let chosen = choices
        .iter()
        .find(|choice| choice.name.eq_ignore_ascii_case(name))?;
    Some(chosen.value)
}

pub(in crate::cli) fn weights_from(text: &str) -> Result<WeightsFrom> {
    WeightsFrom::parse(text).context("expected load or capacity")
}

/// A duration such as `15s`, `5m` or `1h30m`. The limit of 100 years prevents overflow in clock arithmetic.
pub(in crate::cli) fn duration(text: &str) -> Result<Duration> {
    const MAX: Duration = Duration::from_hours(100 * 365 * 24);
    let parsed: jiff::SignedDuration = text
        .parse()
        .with_context(|| format!("{text:?} is not a duration; write it like 15s, 5m or 1h30m"))?;
    let duration = Duration::try_from(parsed).with_context(|| format!("{text:?} is negative"))?;
    ensure!(duration <= MAX, "{text} is longer than a hundred years");
    Ok(duration)
}

pub(in crate::cli) fn duration_in(text: &str, min: Duration, max: Duration) -> Result<Duration> {
    let duration = duration(text)?;
    ensure!(
        (min..=max).contains(&duration),
        "{text} is not between {} and {}",
        HumanDuration(min),
        HumanDuration(max)
    );
    Ok(duration)
}

pub(in crate::cli) fn delay(text: &str) -> Result<Duration> {
    duration_in(text, Duration::ZERO, Duration::from_mins(10))
}

pub(in crate::cli) fn resync_period(text: &str) -> Result<Duration> {
    duration_in(text, Duration::from_secs(10), Duration::from_hours(24))
}

pub(in crate::cli) fn isolation(text: &str) -> Result<Duration> {
    duration_in(text, Duration::from_secs(1), Duration::from_hours(168))
}

pub(in crate::cli) fn load_window(text: &str) -> Result<Duration> {
    duration_in(text, Duration::from_secs(1), load_query::MAX_WINDOW)
}

pub(in crate::cli) fn prometheus_interval(text: &str) -> Result<Duration> {
    duration_in(text, Duration::from_secs(1), Duration::from_hours(24))
}

pub(in crate::cli) fn idle_duration(text: &str) -> Result<Duration> {
    let min = Duration::from_mins(2);
    let duration = duration(text)?;
    ensure!(
        duration >= min,
        "API servers keep idle connections for 90s, so this must be at least 120s"
    );
    Ok(duration)
}

/// A number of bytes such as `65536`, `64Ki` or `16Mi`.
pub(in crate::cli) fn bytes(text: &str) -> Result<usize> {
    let units = [("Ki", 1 << 10), ("Mi", 1 << 20), ("Gi", 1 << 30), ("", 1)];
    for (suffix, unit) in units {
        if let Some(count) = text.strip_suffix(suffix)
            && let Ok(count) = count.parse::<usize>()
            && let Some(bytes) = count.checked_mul(unit)
        {
            return Ok(bytes);
        }
    }
    bail!("{text:?} is not a number of bytes; write it like 65536, 64Ki or 16Mi")
}

pub(in crate::cli) fn qps(text: &str) -> Result<f64> {
    number(text, 0.001, 1e6)
}

/// A number from 0 to 1, such as `0.55` or `55%`.
pub(in crate::cli) fn fraction(text: &str) -> Result<f64> {
    // Only `tolerance` reads percentages, and only `number` reads more than six decimal places.
    match tolerance(text) {
        Ok(millionths) => Ok(f64::from(millionths) / 1e6),
        Err(_) => number(text, 0.0, 1.0),
    }
}

fn number(text: &str, min: f64, max: f64) -> Result<f64> {
    let parsed: f64 = text
        .parse()
        .with_context(|| format!("{text:?} is not a number"))?;
    let is_within = (min..=max).contains(&parsed);
    ensure!(is_within, "{text} is not between {min} and {max}");
    Ok(parsed)
}

/// An integer from 1 to `max`.
pub(in crate::cli) fn up_to<T: TryFrom<u64>>(max: u64) -> RangedU64ValueParser<T> {
    RangedU64ValueParser::new().range(1..=max)
}

/// An inclusive range of pod counts, such as `2-14`.
pub(in crate::cli) fn pods(text: &str) -> Result<(usize, usize)> {
    const MAX: usize = 1000;
    if let Some((min, max)) = text.split_once('-')
        && let Ok(min) = min.parse()
        && let Ok(max) = max.parse()
        && 1 <= min
        && min <= max
        && max <= MAX
    {
        return Ok((min, max));
    }
    bail!("{text:?} is not MIN-MAX between 1 and {MAX}, as in 2-14")
}

pub(in crate::cli) fn heuristic(text: &str) -> Result<Heuristic> {
    for heuristic in Heuristic::ALL {
        if heuristic.as_str().eq_ignore_ascii_case(text) {
            return Ok(heuristic);
        }
    }
    let names = Heuristic::ALL.map(Heuristic::as_str).join(", ");
    bail!("{text:?} is not a heuristic; use one of {names}")
}

/// For flags that accept the literal `None`. The alias keeps clap from treating the flag as optional.
pub(in crate::cli) type OptionalHeuristic = Option<Heuristic>;

pub(in crate::cli) fn optional_heuristic(text: &str) -> Result<OptionalHeuristic> {
    if text.eq_ignore_ascii_case("None") {
        return Ok(None);
    }
    let heuristic = heuristic(text).map_err(|problem| anyhow!("{problem}, or None"));
    heuristic.map(Some)
}

/// An empty string means no label.
pub(in crate::cli) fn label_key(text: &str) -> Result<String> {
    if text.is_empty() {
        return Ok(String::new());
    }
    selector::parse_key(text)
        .map_err(|problem| anyhow!("{problem}; write it like example.com/pool"))
}

/// An empty string means no label.
pub(in crate::cli) fn label_value(text: &str) -> Result<String> {
    ensure!(
        text.is_empty() || selector::is_name(text),
        "{text:?} is not a label value; use at most 63 letters, digits, dashes, underscores and dots"
    );
    Ok(text.to_owned())
}

/// A decimal between 0 and 1, in millionths.
pub(in crate::cli) fn tolerance(text: &str) -> Result<u32> {
    let millionths = decimal::typed(text, 1).and_then(|millionths| millionths.try_into().ok());
    millionths.with_context(|| {
        format!("{text:?} is not a decimal between 0 and 1 with at most six decimal places, such as 0.05 or 5%")
    })
}

pub(in crate::cli) fn threshold(text: &str) -> Result<Threshold> {
    Threshold::parse(text).with_context(|| format!("{text:?} is not a {}", Threshold::FORM))
}

pub(in crate::cli) fn overload_threshold(text: &str) -> Result<Threshold> {
    parse_overload_threshold(text).map_err(|problem| anyhow!("{text:?} is {problem}"))
}

pub(in crate::cli) fn cpu_target(text: &str) -> Result<CpuTarget> {
    CpuTarget::parse(text).with_context(|| format!("{text:?} is not a {}", CpuTarget::FORM))
}

/// A [`fraction`] that leaves a finite limit.
pub(in crate::cli) fn share_of_limit(text: &str) -> Result<f64> {
    let share = fraction(text)?;
    ensure!(share >= 0.01, "{text} is below 0.01");
    Ok(share)
}

/// A Service as `namespace/name`.
pub(in crate::cli) fn service_name(text: &str) -> Result<String> {
    let parts: Vec<&str> = text.split('/').collect();
    ensure!(
        parts.len() == 2 && !parts.contains(&""),
        "{text:?} is not a Service; write it as NAMESPACE/NAME"
    );
    Ok(text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_bytes_and_fractions_are_read() {
        assert_eq!(duration("1m30s").ok(), Some(Duration::from_secs(90)));
        assert_eq!(duration("0s").ok(), Some(Duration::ZERO));
        assert!(duration("5").is_err() && duration("-5s").is_err());
        assert!(duration("876000h").is_ok() && duration("876001h").is_err());
        assert!(duration("9223372036854775807s").is_err());
        assert!(idle_duration("90s").is_err());
        assert!(resync_period("10s").is_ok() && resync_period("9.9s").is_err());
        assert!(resync_period("24h").is_ok() && resync_period("0s").is_err());
        assert_eq!(delay("0s").ok(), Some(Duration::ZERO));
        assert_eq!(
            delay("10m1s").unwrap_err().to_string(),
            "10m1s is not between 0s and 10m"
        );
        assert_eq!(bytes("16Mi").ok(), Some(16 << 20));
        assert_eq!(bytes("100").ok(), Some(100));
        assert!(bytes("Mi").is_err() && bytes("16MB").is_err());
        assert_eq!(label_key("").ok(), Some(String::new()));
        assert!(label_key("example.com/pool").is_ok() && label_key("a=b").is_err());
        assert_eq!(tolerance("0.05").ok(), Some(50_000));
        assert!(tolerance("1.000001").is_err() && tolerance("0.0000001").is_err());
        assert_eq!(tolerance(" 5%").ok(), Some(50_000));
        assert_eq!(fraction("55%").ok(), Some(0.55));
        assert_eq!(fraction("0.1234567").ok(), Some(0.123_456_7));
        assert_eq!(
            ["20%", ".2"].map(|text| threshold(text).unwrap()),
            [Threshold::KUBERNETES; 2]
        );
        assert_eq!(threshold("10").ok(), Some(Threshold::MAX));
        assert!(threshold("10.000001").is_err() && threshold("-0.1").is_err());
        assert_eq!(optional_heuristic("none").ok(), Some(None));
        assert_eq!(
            optional_heuristic("overlap").ok(),
            Some(Some(Heuristic::Overlap))
        );
        assert!(
            optional_heuristic("Nothing")
                .is_err_and(|problem| problem.to_string().ends_with("or None"))
        );
        assert!(fraction("1.5").is_err() && fraction("NaN").is_err());
        assert!(service_name("zonewise").is_err());
        assert_eq!(pods("2-14").ok(), Some((2, 14)));
        assert!(pods("14-2").is_err() && pods("0-2").is_err() && pods("2").is_err());
    }
}
