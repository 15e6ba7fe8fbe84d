//! Seeded random numbers.

use std::f64::consts::TAU;

use zonewise_hints::planner::counts::ratio;

/// SplitMix64, so that a seed gives the same trace in every version and on every machine.
pub(super) struct SplitMix64(pub u64);

impl SplitMix64 {
    pub(super) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    pub(super) fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.next() % bound as u64).expect("less than a usize")
    }

    /// Both bounds are included.
    pub(super) fn between(&mut self, min: usize, max: usize) -> usize {
        min + self.below(max - min + 1)
    }

    pub(super) fn choose<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    pub(super) fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in 1..items.len() {
            let other = self.below(last + 1);
            items.swap(last, other);
        }
    }

    /// Uniform in (0, 1). It is never 0, so its logarithm is finite.
    pub(super) fn fraction(&mut self) -> f64 {
        const STEPS: u64 = 1 << 32;
        ratio(self.next() % STEPS + 1, STEPS + 1)
    }

    /// A factor with the median 1, whose logarithm is normal with the standard deviation `spread` (Box-Muller).
    pub(super) fn factor(&mut self, spread: f64) -> f64 {
        let radius = (-2.0 * self.fraction().ln()).sqrt();
        let angle = TAU * self.fraction();
        (spread * radius * angle.cos()).exp()
    }
}
