//! Prices the bytes that Prometheus reports, for `explain` and for a replica.

use zonewise_hints::cluster::store::Cluster;
use zonewise_report::{Price, TrafficTable};

use crate::prometheus::traffic::{Rates, TrafficSource};
use crate::samples::source::SourceError;

/// The price that is `set`, or else that of the cluster's cloud. Also says where it comes from.
pub fn price_for(set: Option<Price>, cluster: &Cluster) -> (Price, String) {
    match (set, Price::listed(cluster)) {
        (Some(price), _) => (price, "as set".into()),
        (None, Some((price, cloud))) => (price, format!("list price of {cloud}")),
        (None, None) => (Price::default(), "assumed".into()),
    }
}

/// Maps `rates` to the Services of `cluster`. It fails if no rate belongs to one.
pub fn table(
    source: &TrafficSource,
    cluster: &Cluster,
    rates: &Rates,
    price: Price,
) -> Result<TrafficTable, SourceError> {
    let table = match rates {
        Rates::Pods(flows) => TrafficTable::of_pods(cluster, flows, price),
        Rates::Custom(rates) => TrafficTable::new(cluster, rates, price),
    };
    if table.is_empty() {
        return Err(source.no_match());
    }
    Ok(table)
}
