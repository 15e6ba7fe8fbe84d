//! The statistics of the traffic tests. They need no cluster, so they are outside the module that `make ci` skips.

use crate::support::dice::Dice;
use crate::traffic::bound::{meets_ceiling, share_tolerance};
use crate::traffic::counts::CountedLoad;

#[test]
fn the_bounds_at_an_average_of_ten_thousand() {
    let average = 10_000.0;
    let results = [11_909.0, 11_910.0, 12_643.0, 12_644.0]
        .map(|count| meets_ceiling([CountedLoad { count, average }]));
    assert_eq!(results, [Some(true), None, None, Some(false)]);
    assert_eq!(format!("{:.1}", share_tolerance(12_000)), "2.6");
}

#[test]
fn random_counts_pass_at_the_ceiling_and_fail_five_points_above() {
    let mut dice = Dice(1);
    // The busiest of five endpoints gets `percent` of the connections.
    for (percent, passes) in [(24, true), (25, false)].repeat(100) {
        let (mut count, mut average) = (0.0, 0.0);
        let result = loop {
            count += f64::from(
                (0..500)
                    .map(|_| u32::from(dice.below(100) < percent))
                    .sum::<u32>(),
            );
            average += 100.0;
            if let Some(result) = meets_ceiling([CountedLoad { count, average }]) {
                break result;
            }
        };
        assert_eq!(result, passes, "{count} at an average of {average}");
    }
}
