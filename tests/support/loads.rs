//! The loads that hints put on endpoints, in exact arithmetic.

#![expect(clippy::cast_precision_loss, reason = "the ceiling uses no floats")]

/// The least common multiple of 1 to 40, so that a zone's traffic divides evenly over up to 40 endpoints.
const PARTS: u128 = 5_342_931_457_063_200;

/// The traffic that results from hints, in integers. The total is `PARTS · total weight`.
pub struct Loads {
    /// The busiest endpoint carries `max / average` times its average.
    pub max: u128,
    pub average: u128,
    pub in_zone: u128,
    all: u128,
}

impl Loads {
    /// An endpoint is a pair of its zone, if any, and its hints as a bit set. All endpoints have the same average.
    pub fn of(weights: &[u64], endpoints: &[(Option<usize>, u32)]) -> Self {
        let total = weights.iter().sum::<u64>().into();
        Self::against(weights, endpoints, |_| (total, endpoints.len() as u128))
    }

    /// `average` returns the average for the endpoint at an index, as a weight and a divisor.
    pub fn against(
        weights: &[u64],
        endpoints: &[(Option<usize>, u32)],
        average: impl Fn(usize) -> (u128, u128),
    ) -> Self {
        let count = endpoints.len() as u128;
        let mut loads = vec![0; endpoints.len()];
        let mut in_zone = 0;
        for (zone, &weight) in weights.iter().enumerate() {
            let is_named_by = |&&(_, hints): &&(Option<usize>, u32)| hints & (1 << zone) != 0;
            let named = endpoints.iter().filter(is_named_by).count() as u128;
            let users = if named == 0 { count } else { named };
            let part = PARTS / users * u128::from(weight);
            for (load, endpoint) in loads.iter_mut().zip(endpoints) {
                if named == 0 || is_named_by(&endpoint) {
                    *load += part;
                    in_zone += if endpoint.0 == Some(zone) { part } else { 0 };
                }
            }
        }
        let mut busiest = (0, 1);
        for (index, load) in loads.into_iter().enumerate() {
            let (weight, divisor) = average(index);
            if load * divisor * busiest.1 > busiest.0 * weight {
                busiest = (load * divisor, weight);
            }
        }
        Self {
            max: busiest.0,
            average: PARTS * busiest.1,
            in_zone,
            all: PARTS * u128::from(weights.iter().sum::<u64>()),
        }
    }

    /// Whether the most loaded endpoint is within the threshold, in millionths of the average.
    pub fn meets(&self, threshold: u32) -> bool {
        self.max * 1_000_000 <= self.average * (1_000_000 + u128::from(threshold))
    }

    pub fn in_zone(&self) -> f64 {
        self.in_zone as f64 / self.all as f64
    }

    pub fn worst_overload(&self) -> f64 {
        self.max as f64 / self.average as f64 - 1.0
    }
}
