//! Made-up pod counters for the sample cluster, priced as those of the default query are.

use std::collections::BTreeMap;

use jiff::Timestamp;
use zonewise_files::Objects;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::cluster::usage::byte_rates::ByteRates;
use zonewise_report::{Price, TrafficTable};

/// MB a second of each pod, by the start of its name.
const MEGABYTES: [(&str, f64); 6] = [
    ("search-", 12.0),
    ("web-", 5.0),
    ("cart-", 2.0),
    ("catalog-", 1.0),
    ("checkout-", 1.0),
    ("payments-", 1.0),
];

pub(super) fn table(sample: &Objects) -> TrafficTable {
    let mut rates = BTreeMap::new();
    for slice in &sample.slices {
        for endpoint in slice["endpoints"].as_array().into_iter().flatten() {
            let pod = endpoint["targetRef"]["name"].as_str().unwrap_or_default();
            let rate = MEGABYTES.iter().find(|(prefix, _)| pod.starts_with(prefix));
            if let Some((_, megabytes)) = rate {
                rates.insert(PodId::of(pod), megabytes * 1e6);
            }
        }
    }
    let writer = sample.load(StoreRules::default(), Timestamp::now());
    let rates = ByteRates::Pods([("shop".into(), rates)].into());
    TrafficTable::new(&writer.cluster(), &rates, Price::default())
}
