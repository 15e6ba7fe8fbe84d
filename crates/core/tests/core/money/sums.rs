//! The totals of random Services whose pods overlap.

use std::collections::BTreeSet;

use serde_json::json;
use zonewise_report::{ServiceRow, Totals};

use super::{MB, MODE, assert_has, by_pod, cluster, copy_slice, report};
use crate::decisions::annotate;
use crate::dice::Dice;
use crate::for_all::cases;

const NAMES: [&str; 4] = ["s0", "s1", "s2", "s3"];

#[test]
fn totals_count_each_pod_once_in_any_order_and_selection() {
    let pods: Vec<String> = (0..16)
        .map(|i| format!("{}{i}", ["a", "b", "c"][i % 3]))
        .collect();
    for seed in cases(400) {
        let dice = &mut Dice(u64::from(seed));
        let (mut unused, may_share) = (
            pods.iter().map(String::as_str).collect::<Vec<_>>(),
            seed % 2 == 0,
        );
        let backends = NAMES.map(|_| {
            dice.shuffle(&mut unused);
            let own = unused[..=dice.below(if may_share { 8 } else { 4 })].to_vec();
            unused.retain(|pod| may_share || !own.contains(pod));
            own
        });
        let services: Vec<_> = NAMES
            .into_iter()
            .zip(backends.iter().map(|it| &it[..]))
            .collect();
        let (mut objects, mut is_headless) = (cluster(&services), [false; 4]);
        for (index, is_headless) in is_headless.iter_mut().enumerate() {
            match dice.below(6) {
                0 => {
                    objects.services[index]["spec"]["clusterIP"] = "None".into();
                    *is_headless = true;
                }
                1 | 2 => annotate(&mut objects.services[index], MODE, "Auto"),
                3 => copy_slice(&mut objects, index, dice.pick(&["IPv4", "IPv6"])),
                _ => {}
            }
        }
        let rate = |pod| {
            Some((
                pod,
                dice.pick(&[None, Some(0.0), Some(1.5), Some(7.0), Some(40.0)])?,
            ))
        };
        let rates: Vec<_> = pods.iter().map(String::as_str).filter_map(rate).collect();
        let full = report(&objects, &by_pod(&rates));
        dice.shuffle(&mut objects.services);
        dice.shuffle(&mut objects.slices);
        let shuffled = report(&objects, &by_pod(&rates));
        assert_eq!(shuffled.totals.traffic, full.totals.traffic, "seed {seed}");

        // Select some rows, and read them from JSON as `explain --live` does.
        let selected: Vec<usize> = (0..NAMES.len()).filter(|_| !dice.one_in(4)).collect();
        let rows = full.services.iter().map(|it| &it.row);
        let rows = rows.filter(|row| selected.iter().any(|index| NAMES[*index] == &*row.name));
        let text = serde_json::to_string(&rows.collect::<Vec<_>>()).unwrap();
        let mut rows: Vec<ServiceRow> = serde_json::from_str(&text).unwrap();
        dice.shuffle(&mut rows);
        let eligible = selected.iter().filter(|index| !is_headless[**index]);
        let distinct: BTreeSet<_> = eligible.flat_map(|index| &backends[*index]).collect();
        let measured = rates.iter().filter(|(pod, _)| distinct.contains(pod));
        let bytes = measured.map(|(_, rate)| rate * MB).reduce(|a, b| a + b);
        let totals = Totals::of(rows.iter()).traffic;
        assert_has(&json!(totals.map(|it| it.bytes_per_second)), &json!(bytes));

        let Some(totals) = totals else { continue };
        let cost = totals.monthly_cost;
        let difference = cost.after.unwrap() - cost.possible.unwrap();
        let first = rows.iter().filter(|row| row.address_type == "IPv4");
        let savings = first
            .flat_map(|row| &row.traffic)
            .map(|it| it.monthly_saving);
        let savings: f64 = savings.sum();
        assert_has(&json!(totals.monthly_saving), &json!(difference));
        assert_has(&json!(savings), &json!(difference));
        let from_now = cost.now.unwrap() - cost.possible.unwrap();
        assert_has(&json!(totals), &json!({"monthlySavingFromNow": from_now}));
    }
}
