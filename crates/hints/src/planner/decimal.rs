//! Parses decimals into integer millionths, which avoids rounding.

/// Parses an unsigned decimal with up to six decimal places into millionths. Returns `None` if the text is invalid or
/// the decimal exceeds `max`.
pub fn millionths(text: &str, max: u32) -> Option<u64> {
    let (integer, fraction) = text.split_once('.').unwrap_or((text, ""));
    join(integer, fraction).filter(|millionths| *millionths <= u64::from(max) * 1_000_000)
}

/// Like [`millionths`], for a number that a person typed. Also accepts white space around it, `+0.2`, `.2`, `20%` and
/// zeros after the sixth place. A comma is refused, because `1,000` has two readings.
pub fn typed(text: &str, max: u32) -> Option<u64> {
    let text = text.trim();
    let (number, divisor) = match text.strip_suffix('%') {
        Some(number) => (number.trim_end(), 100),
        None => (text, 1),
    };
    let number = number.strip_prefix('+').unwrap_or(number);
    let (integer, fraction) = number.split_once('.').unwrap_or((number, ""));
    // `.2` means `0.2`, but a point alone is no number.
    let integer = match (integer, fraction) {
        ("", "") => return None,
        ("", _) => "0",
        _ => integer,
    };
    let scaled = join(integer, fraction.trim_end_matches('0'))?;

    // A percentage such as `0.00001%` is finer than a millionth.
    if !scaled.is_multiple_of(divisor) {
        return None;
    }
    let millionths = scaled / divisor;
    if millionths > u64::from(max) * 1_000_000 {
        return None;
    }
    Some(millionths)
}

/// The millionths of a decimal, given its digits before and after the point.
fn join(integer: &str, fraction: &str) -> Option<u64> {
    const PLACES: usize = 6;
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let is_decimal = !integer.is_empty() && digits(integer) && digits(fraction);
    // The limit on the length keeps the sum below from overflowing.
    if !is_decimal || integer.len() > 9 || fraction.len() > PLACES {
        return None;
    }
    let padding = std::iter::repeat_n(b'0', PLACES - fraction.len());
    let all = integer.bytes().chain(fraction.bytes()).chain(padding);
    Some(all.fold(0, |number, digit| number * 10 + u64::from(digit - b'0')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typed_numbers_may_have_spaces_a_bare_point_or_a_percent_sign() {
        for fifth in [
            "0.2",
            " 0.2\n",
            ".2",
            "+.20",
            "0.20000000",
            "20%",
            " 20.0 % ",
        ] {
            assert_eq!(typed(fifth, 1), Some(200_000), "{fifth:?}");
        }
        assert_eq!(typed(".0001%", 10), Some(1));
        assert_eq!(typed("1000%", 10), Some(10_000_000));
        for bad in [
            "", ".", "%", ".%", "+", "0,2", "20%%", "%20", "2 0", "-0.2", "20", "1001%",
            "0.00001%", "1e1", "1.2.0",
        ] {
            assert_eq!(typed(bad, 10), None, "{bad:?}");
        }
    }

    #[test]
    fn accepts_six_decimal_places_but_not_seven() {
        assert_eq!(millionths("0.333334", 10), Some(333_334));
        assert_eq!(millionths("1000000", 1_000_000), Some(1_000_000_000_000));
        assert_eq!(millionths("2.", 10), Some(2_000_000));
        for bad in [
            "",
            ".2",
            "-1",
            "+1",
            "10.1",
            "0.1234567",
            "1e1",
            "nan",
            "٣",
            "1.2.3",
            " 1",
        ] {
            assert_eq!(millionths(bad, 10), None, "{bad}");
        }
    }
}
