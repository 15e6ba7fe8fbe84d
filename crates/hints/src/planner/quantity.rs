//! CPU quantities, as `k8s.io/apimachinery/pkg/api/resource` parses them.

use super::counts::ratio;

/// Thousandths of a CPU core.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Millicores(pub u64);

impl Millicores {
    /// The cap for one node: 10^12 millicores, a billion cores.
    ///
    /// It exceeds any real machine, and is low enough that exact arithmetic over a cluster never overflows.
    pub const MAX: Self = Self(1_000_000_000_000);
}

/// An invalid quantity. The variants match apimachinery's three errors.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum QuantityError {
    /// The text is empty or has unexpected characters.
    #[error("it is not a number with an optional suffix")]
    Format,
    /// The part before the suffix has no digits.
    #[error("its numeric part does not parse")]
    Numeric,
    /// The suffix is not one of n u m k M G T P E Ki Mi Gi Ti Pi Ei, or `e` or `E` with an integer.
    #[error("its suffix is unknown")]
    Suffix,
}

/// The base and exponent of a suffix.
#[derive(Clone, Copy)]
enum Scale {
    Decimal(i32),
    Binary(u32),
}

/// Parses a CPU quantity into millicores, rounded up and capped at [`Millicores::MAX`]. Negative values give zero.
///
/// Follows `Quantity.UnmarshalJSON` of apimachinery 0.38. That function trims white space, but not tabs or newlines,
/// because they are still JSON-escaped at that point.
///
/// # Errors
/// If `ParseQuantity` rejects the text.
pub fn parse_cpu(text: &str) -> Result<Millicores, QuantityError> {
    parse(text, MILLI).map(Millicores)
}

/// Like [`parse_cpu`], in cores with the precision of a nanocore. The cap is 1,000 cores.
///
/// # Errors
/// If `ParseQuantity` rejects the text.
pub fn parse_cores(text: &str) -> Result<f64, QuantityError> {
    parse_nanocores(text).map(|nanocores| ratio(nanocores, NANOCORES))
}

/// The nanocores in one core.
pub(crate) const NANOCORES: u64 = 1_000_000_000;

pub(crate) fn parse_nanocores(text: &str) -> Result<u64, QuantityError> {
    parse(text, 9)
}

/// Parses a quantity into units with this many decimal `places`.
fn parse(text: &str, places: i64) -> Result<u64, QuantityError> {
    let text = text.trim_matches(|c: char| c.is_whitespace() && c >= ' ');
    if text.is_empty() {
        return Err(QuantityError::Format);
    }
    let parts = split(text)?;
    let scale = interpret_suffix(parts.suffix)?;
    if !parts.has_digits && !fits_fast_path(scale) {
        return Err(QuantityError::Numeric);
    }
    if parts.negative {
        return Ok(0);
    }

    // The number stays a list of decimal digits, because a quantity can be longer than any integer type.
    let digits = parts.integer.bytes().chain(parts.fraction.bytes());
    let mut digits: Vec<u8> = digits.map(|digit| digit - b'0').collect();
    let fraction = signed(parts.fraction.len());
    let exponent = match scale {
        Scale::Decimal(exponent) => i64::from(exponent),
        Scale::Binary(doublings) => {
            for _ in 0..doublings {
                double(&mut digits);
            }
            0
        }
    };
    Ok(round_up(&digits, exponent - fraction + places))
}

/// Decimal places of a millicore.
const MILLI: i64 = 3;

fn signed(length: usize) -> i64 {
    i64::try_from(length).unwrap_or(i64::MAX)
}

struct Parts<'a> {
    negative: bool,
    /// Digits before the point without leading zeros.
    integer: &'a str,
    /// Digits after the point.
    fraction: &'a str,
    suffix: &'a str,
    /// Whether the numeric part has any digit, leading zeros included.
    has_digits: bool,
}

fn split(text: &str) -> Result<Parts<'_>, QuantityError> {
    let (negative, unsigned) = match text.as_bytes()[0] {
        b'-' => (true, &text[1..]),
        b'+' => (false, &text[1..]),
        _ => (false, text),
    };
    let (padded, rest) = take_digits(unsigned);
    let (fraction, suffix) = match rest.strip_prefix('.') {
        Some(after_point) => take_digits(after_point),
        None => ("", rest),
    };

    // A suffix of the wrong shape is a `Format` error. One of the right shape may still be unknown, which is a `Suffix`
    // error.
    let exponent = suffix.trim_start_matches(|c| "eEinumkKMGTP".contains(c));
    let exponent = exponent.strip_prefix(['-', '+']).unwrap_or(exponent);
    if !exponent.bytes().all(|b| b.is_ascii_digit()) {
        return Err(QuantityError::Format);
    }
    Ok(Parts {
        negative,
        integer: padded.trim_start_matches('0'),
        fraction,
        suffix,
        // A lone sign is read as zero.
        has_digits: !padded.is_empty() || !fraction.is_empty() || unsigned.is_empty(),
    })
}

fn take_digits(text: &str) -> (&str, &str) {
    text.split_at(text.bytes().take_while(u8::is_ascii_digit).count())
}

fn interpret_suffix(suffix: &str) -> Result<Scale, QuantityError> {
    let mut decimal = (-9..)
        .step_by(3)
        .zip(["n", "u", "m", "", "k", "M", "G", "T", "P", "E"]);
    if let Some((exponent, _)) = decimal.find(|(_, known)| *known == suffix) {
        return Ok(Scale::Decimal(exponent));
    }
    let mut binary = (10..).step_by(10).zip(["Ki", "Mi", "Gi", "Ti", "Pi", "Ei"]);
    if let Some((doublings, _)) = binary.find(|(_, known)| *known == suffix) {
        return Ok(Scale::Binary(doublings));
    }

    let exponent = suffix
        .strip_prefix(['e', 'E'])
        .ok_or(QuantityError::Suffix)?;
    let exponent: i64 = exponent.parse().map_err(|_| QuantityError::Suffix)?;
    // Kubernetes saturates the exponent at 32 bits.
    let limit = if exponent < 0 { i32::MIN } else { i32::MAX };
    Ok(Scale::Decimal(exponent.try_into().unwrap_or(limit)))
}

/// Whether apimachinery takes its fast path for small numbers. That path reads a number without digits as zero.
fn fits_fast_path(scale: Scale) -> bool {
    const NANO: i32 = -9;
    match scale {
        Scale::Decimal(exponent) => exponent >= NANO,
        // `Pi` is 2^50, so `Pi` and `Ei` need digits.
        Scale::Binary(doublings) => doublings < 50,
    }
}

/// Doubles a number that is written as decimal digits.
fn double(digits: &mut Vec<u8>) {
    let mut carry = 0;
    for digit in digits.iter_mut().rev() {
        let doubled = *digit * 2 + carry;
        *digit = doubled % 10;
        carry = doubled / 10;
    }
    if carry > 0 {
        digits.insert(0, carry);
    }
}

/// The number of digits in [`Millicores::MAX`].
const CAP_DIGITS: usize = 13;

/// `digits × 10^exponent`, rounded up and capped.
fn round_up(digits: &[u8], exponent: i64) -> u64 {
    let Some(first) = digits.iter().position(|&d| d != 0) else {
        return 0;
    };
    let digits = &digits[first..];
    let int_digits = signed(digits.len()).saturating_add(exponent);
    if int_digits <= 0 {
        // The value is above 0 and below 1.
        return 1;
    }
    let int_digits = usize::try_from(int_digits).unwrap_or(usize::MAX);
    if int_digits > CAP_DIGITS {
        return Millicores::MAX.0;
    }

    // A positive exponent pads the digits with zeros.
    let padded = digits.iter().copied().chain(std::iter::repeat(0));
    let integer = padded
        .take(int_digits)
        .fold(0, |sum, digit| sum * 10 + u64::from(digit));
    let has_fraction = digits.iter().skip(int_digits).any(|&digit| digit != 0);
    (integer + u64::from(has_fraction)).min(Millicores::MAX.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn milli(text: &str) -> Option<u64> {
        parse_cpu(text).ok().map(|m| m.0)
    }

    #[test]
    fn parses_common_quantities() {
        assert_eq!(milli("4"), Some(4000));
        assert_eq!(milli("3920m"), Some(3920));
        assert_eq!(milli("0.5"), Some(500));
        assert_eq!(milli("1E3"), Some(1_000_000));
        assert_eq!(milli("2k"), Some(2_000_000));
        assert_eq!(milli("5."), Some(5000));
        assert_eq!(milli("100u"), Some(1));
        assert_eq!(milli("1Ei"), Some(Millicores::MAX.0));
    }

    #[test]
    fn rejects_the_same_quantities_as_kubernetes() {
        assert_eq!(parse_cpu("1e3m"), Err(QuantityError::Format));
        assert_eq!(parse_cpu("12e"), Err(QuantityError::Suffix));
        assert_eq!(parse_cpu("1m5"), Err(QuantityError::Suffix));
        assert_eq!(parse_cpu("four"), Err(QuantityError::Format));
        assert_eq!(parse_cpu(""), Err(QuantityError::Format));
        assert_eq!(parse_cpu("e-30"), Err(QuantityError::Numeric));
    }

    #[test]
    fn a_fraction_of_a_millicore_counts_as_one() {
        assert_eq!(milli("0.0000000001"), Some(1));
        assert_eq!(milli("1.0000001"), Some(1001));
        assert_eq!(milli("-1"), Some(0));
    }
}
