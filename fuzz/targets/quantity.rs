//! CPU quantities: the result equals that of integer arithmetic, or of floats where integers overflow.
#![cfg_attr(fuzzing, no_main)]

use zonewise_hints::planner::quantity::{Millicores, parse_cpu};

zonewise_fuzz::target!(check);

#[expect(
    clippy::cast_precision_loss,
    reason = "millicores have at most 13 digits"
)]
fn check(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let parsed = parse_cpu(&text).map(|cpu| cpu.0);
    let text = text.trim_matches(|c: char| c.is_whitespace() && c >= ' ');
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let suffix = unsigned.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
    let number = &unsigned[..unsigned.len() - suffix.len()];
    if matches!(number, "" | ".") {
        return assert_eq!(parsed.unwrap_or(0), 0, "{text:?} has no digits");
    }
    let Some((factor, exponent)) = scale(suffix).filter(|_| number.parse::<f64>().is_ok()) else {
        return assert!(parsed.is_err(), "{text:?} is accepted");
    };
    let parsed = parsed.expect("the quantity is valid");
    if text.starts_with('-') {
        assert_eq!(parsed, 0);
    } else if let Some(exact) = exact(number, factor, exponent + 3) {
        assert_eq!(
            u128::from(parsed),
            exact.min(Millicores::MAX.0.into()),
            "{text:?}"
        );
    } else {
        let float: f64 = format!("{number}e{}", exponent + 3)
            .parse()
            .expect("it is a number");
        let rounding = parsed as f64 - (float * factor as f64).min(Millicores::MAX.0 as f64);
        assert!(
            (-0.001..1.001).contains(&rounding),
            "{text:?} gives {parsed}"
        );
    }
}

/// The factor and the decimal exponent of a suffix.
fn scale(suffix: &str) -> Option<(u128, i64)> {
    let rank = |letters: &str, letter| {
        (1..)
            .zip(letters.bytes())
            .find(|it| it.1 == letter)
            .map(|it: (i64, u8)| it.0)
    };
    Some(match *suffix.as_bytes() {
        [] => (1, 0),
        [letter, b'i'] => (1 << (10 * rank("KMGTPE", letter)?), 0),
        [letter] => (
            1,
            3 * rank("kMGTPE", letter).or_else(|| Some(-rank("mun", letter)?))?,
        ),
        [b'e' | b'E', ..] => {
            let exponent: i64 = suffix[1..].parse().ok()?;
            (1, exponent.clamp(i32::MIN.into(), i32::MAX.into()))
        }
        _ => return None,
    })
}

/// `number × factor × 10^exponent`, rounded up. `None` on overflow.
fn exact(number: &str, factor: u128, exponent: i64) -> Option<u128> {
    let (integer, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits = factor.checked_mul([integer, fraction].concat().parse().ok()?)?;
    let exponent = exponent - i64::try_from(fraction.len()).ok()?;
    let power = 10u128.checked_pow(exponent.abs().try_into().ok()?)?;
    if exponent < 0 {
        Some(digits.div_ceil(power))
    } else {
        digits.checked_mul(power)
    }
}
