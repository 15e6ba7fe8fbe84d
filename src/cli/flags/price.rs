//! The flag that prices traffic, shared between subcommands.

use anyhow::Context as _;
use zonewise_report::Price;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct PriceArgs {
    /// Dollars for a GB (10^9 bytes) that crosses zones, both directions together. By default, the list price of the nodes'
    /// cloud, or else 0.02
    #[arg(long, value_parser = parse, allow_negative_numbers = true, value_name = "DOLLARS")]
    pub price_per_gb: Option<Price>,
}

fn parse(text: &str) -> anyhow::Result<Price> {
    let price = text.parse().ok().and_then(Price::new);
    price.with_context(|| {
        let max = Price::MAX;
        format!("expected a number of dollars from 0 to {max}, such as 0.02")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_price_is_a_number_in_range() {
        for (text, price) in [("0", 0.0), ("0.01", 0.01), ("100", 100.0)] {
            assert_eq!(parse(text).map(Price::per_gb).ok(), Some(price));
        }
        for text in ["-0.01", "NaN", "inf", "101", "$0.02", "0,02", ""] {
            assert!(parse(text).is_err(), "{text:?}");
        }
    }
}
