//! Parses the annotations that say how much CPU a Service's pods can take, how much of it they may
//! use, how far their load must be spread, and whether the safety net watches them.

use super::{CPU_CAPACITY, ParseResult, SPREAD, TARGET_CPU, THREADS, invalid};
use crate::planner::counts::ratio;
use crate::planner::decimal;
use crate::planner::quantity::{NANOCORES, parse_nanocores};

/// The share of its CPU request that the busiest pod may use before its Service's traffic has to cross zones.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct CpuTarget {
    millionths: Option<u32>,
}

impl CpuTarget {
    /// Describes the valid format, for error messages.
    pub const FORM: &str = "percentage from 1% to 100%, such as 80%, or none";

    /// Parses `80%`, `0.8` or `none`.
    pub fn parse(text: &str) -> Option<Self> {
        if text.trim().eq_ignore_ascii_case("none") {
            return Some(Self::default());
        }
        let millionths = u32::try_from(decimal::typed(text, 1)?).ok()?;
        if millionths < 10_000 {
            return None;
        }
        Some(Self {
            millionths: Some(millionths),
        })
    }

    /// The target as a fraction; `None` if the threshold stays as it is configured.
    pub fn share(self) -> Option<f64> {
        Some(f64::from(self.millionths?) / 1e6)
    }
}

/// The CPU that one pod can take.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct CpuCapacity {
    nanocores: u64,
}

impl CpuCapacity {
    pub fn cores(self) -> f64 {
        ratio(self.nanocores, NANOCORES)
    }
}

pub(super) fn read_capacity(value: &str) -> ParseResult<CpuCapacity> {
    /// No pod has this many cores. `parse_nanocores` reads any larger value as this one.
    const MAX: u64 = 1000 * NANOCORES;
    /// So many cores most likely lack their `m`. A pod that is so large can say `128000m`.
    const MAX_PLAIN: u64 = 100 * NANOCORES;
    let text = value.trim();
    let problem = match parse_nanocores(text) {
        Ok(MAX_PLAIN..) if !text.ends_with('m') => {
            "100 cores or more; write millicores: 500m is half a core, and 128000m is 128 cores"
        }
        Ok(nanocores @ 1..MAX) => return Ok(CpuCapacity { nanocores }),
        _ => "not a CPU quantity above 0 and below 1000 cores, such as 500m or 2",
    };
    Err(invalid(CPU_CAPACITY, value, problem).into())
}

pub(super) fn read_target(value: &str) -> ParseResult<CpuTarget> {
    let problem = || format!("not a {}", CpuTarget::FORM);
    CpuTarget::parse(value).ok_or_else(|| invalid(TARGET_CPU, value, problem()).into())
}

/// Rounds up to a whole percent, so that the bound of the written value holds.
pub(in crate::cluster) fn read_spread(value: &str) -> ParseResult<u8> {
    if value.trim().eq_ignore_ascii_case("none") {
        return Ok(0);
    }
    let millionths = decimal::typed(value, 1);
    let percent = millionths.and_then(|it| u8::try_from(it.div_ceil(10_000)).ok());
    let problem = "not a percentage from 0% to 100%, such as 60%, or none";
    percent.ok_or_else(|| invalid(SPREAD, value, problem).into())
}

pub(super) fn read_threads(value: &str) -> ParseResult<bool> {
    let problem = "expected several or auto; any other value counts as auto";
    match value.trim().to_ascii_lowercase().as_str() {
        "several" => Ok(true),
        "auto" => Ok(false),
        _ => Err(invalid(THREADS, value, problem).into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_is_a_share_or_none() {
        for text in ["80%", " 80 % ", "0.8", ".8"] {
            assert_eq!(read_target(text).unwrap().share(), Some(0.8), "{text}");
        }
        assert_eq!(read_target("None").unwrap().share(), None);
        for text in ["", "80", "0", "0.8%", "101%", "-80%", "much"] {
            assert!(read_target(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_spread_is_a_share_that_rounds_up_to_a_whole_percent() {
        for (percent, texts) in [
            (60, ["60%", " 60 % ", "0.6", "59.01%"]),
            (100, ["100%", "1", "1.0", "99.9%"]),
            (0, ["0", "0%", "none", " None\n"]),
        ] {
            for text in texts {
                assert_eq!(read_spread(text), Ok(percent), "{text}");
            }
        }
        for text in ["", "60", "100", "101%", "-60%", "0,6", "all"] {
            assert!(read_spread(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_capacity_is_a_quantity_that_a_pod_can_have() {
        assert_eq!(read_capacity(" 500m ").map(CpuCapacity::cores), Ok(0.5));
        assert_eq!(read_capacity("2").map(CpuCapacity::cores), Ok(2.0));
        assert_eq!(read_capacity("128000m").map(CpuCapacity::cores), Ok(128.0));
        for text in [
            "", "0", "-1", "100", "500.0", "5e2", "500M", "1000000m", "80%", "1 core",
        ] {
            assert!(read_capacity(text).is_err(), "{text}");
        }
    }
}
