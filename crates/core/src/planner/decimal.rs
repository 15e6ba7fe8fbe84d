//! Parses decimals into integer millionths, which avoids rounding.

/// Parses an unsigned decimal with up to six decimal places into millionths. Returns `None` if the text is invalid or
/// the decimal exceeds `max`.
pub fn millionths(text: &str, max: u32) -> Option<u64> {
    const PLACES: usize = 6;
    let (integer, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let is_decimal = !integer.is_empty() && digits(integer) && digits(fraction);
    if !is_decimal || integer.len() > 9 || fraction.len() > PLACES {
        return None;
    }
    let padding = std::iter::repeat_n(b'0', PLACES - fraction.len());
    let all = integer.bytes().chain(fraction.bytes()).chain(padding);
    let millionths = all.fold(0, |number, digit| number * 10 + u64::from(digit - b'0'));
    (millionths <= u64::from(max) * 1_000_000).then_some(millionths)
}

#[cfg(test)]
mod tests {
    use super::*;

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
