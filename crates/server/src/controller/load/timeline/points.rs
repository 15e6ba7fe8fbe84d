//! Keeps a day of readings in a fixed number of points, without losing a peak.
//!
//! A new timeline has steps of about a window. Whenever it is full, each two points become one, until a step is 16 minutes
//! long. After that, the oldest point goes. So a leader of one hour shows minutes, and a leader of a week shows the last day.

use std::time::Duration;

use super::reading::Reading;
use super::{Percent, time};
use zonewise_client::status_api::timeline::TimelinePoint;

/// With the longest step, these are 25 hours.
const POINTS: usize = 96;

/// In seconds. Doubling the first leads to the second.
const SHORTEST_STEP: u32 = 15;
const LONGEST_STEP: u32 = 16 * 60;

#[derive(Debug)]
pub(super) struct Points {
    /// The Unix second at which the first point begins.
    start: i64,
    step: u32,
    all: [Point; POINTS],
    /// The point of the newest reading.
    last: usize,
    /// The sum and the number of the means in that point.
    means: (f64, f64),
}

/// Without padding, a point has five bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(Rust, packed)]
struct Point {
    mean_cpu: Percent,
    peak_cpu: Percent,
    /// The lowest percentage of traffic in its zone. An unknown one is above all others.
    in_zone: u8,
}

impl Point {
    const EMPTY: Self = Self {
        mean_cpu: Percent::UNKNOWN,
        peak_cpu: Percent::UNKNOWN,
        in_zone: u8::MAX,
    };

    /// The point for both steps.
    fn merged(self, other: Self) -> Self {
        let mean = match (self.mean_cpu.fraction(), other.mean_cpu.fraction()) {
            (Some(one), Some(other)) => Some(f64::midpoint(one, other)),
            (one, other) => one.or(other),
        };
        Self {
            mean_cpu: Percent::of(mean),
            peak_cpu: self.peak_cpu.max(other.peak_cpu),
            in_zone: self.in_zone.min(other.in_zone),
        }
    }

    fn in_zone_share(self) -> Option<f64> {
        if self.in_zone == Self::EMPTY.in_zone {
            return None;
        }
        Some(f64::from(self.in_zone) / 100.0)
    }
}

impl Points {
    pub(super) fn new(start: i64, window: Duration) -> Self {
        let mut step = SHORTEST_STEP;
        while step < LONGEST_STEP && u64::from(step) < window.as_secs() {
            step *= 2;
        }
        Self {
            start,
            step,
            all: [Point::EMPTY; POINTS],
            last: 0,
            means: (0.0, 0.0),
        }
    }

    pub(super) fn step(&self) -> u32 {
        self.step
    }

    pub(super) fn add(&mut self, reading: &Reading) {
        self.advance(reading.time.as_second());
        let point = &mut self.all[self.last];
        point.peak_cpu = point.peak_cpu.max(Percent::of(reading.busiest_cpu));
        if let Some(percent) = Percent::of(reading.in_zone_share).whole() {
            point.in_zone = point.in_zone.min(u8::try_from(percent).unwrap_or(100));
        }

        // Glances come only while pods are fuller than usual, so they would raise the mean.
        if !reading.is_glance
            && let Some(mean) = reading.mean_cpu
        {
            let (sum, count) = &mut self.means;
            *sum += mean;
            *count += 1.0;
            point.mean_cpu = Percent::of(Some(*sum / *count));
        }
    }

    /// Makes the point for this Unix second the last one. If the clock was set back, the last point stays.
    fn advance(&mut self, second: i64) {
        while self.index(second) >= POINTS && self.step < LONGEST_STEP {
            self.double_step();
        }
        let index = self.index(second);
        if index <= self.last {
            return;
        }

        let expired = index.saturating_sub(POINTS - 1);
        let dropped = expired.min(POINTS);
        self.all.rotate_left(dropped);
        self.all[POINTS - dropped..].fill(Point::EMPTY);
        self.start += i64::try_from(expired).unwrap_or_default() * i64::from(self.step);
        self.last = index - expired;
        self.means = (0.0, 0.0);
    }

    fn index(&self, second: i64) -> usize {
        usize::try_from((second - self.start) / i64::from(self.step)).unwrap_or(0)
    }

    fn double_step(&mut self) {
        for index in 0..POINTS / 2 {
            self.all[index] = self.all[2 * index].merged(self.all[2 * index + 1]);
        }
        self.all[POINTS / 2..].fill(Point::EMPTY);
        self.step *= 2;
        self.last /= 2;
    }

    pub(super) fn report(&self) -> Vec<TimelinePoint> {
        let mut points = Vec::new();
        for (point, number) in self.all.into_iter().zip(0..) {
            if point != Point::EMPTY {
                points.push(TimelinePoint {
                    time: time(self.start + number * i64::from(self.step)),
                    in_zone_share: point.in_zone_share(),
                    mean_cpu: point.mean_cpu.fraction(),
                    peak_cpu: point.peak_cpu.fraction(),
                });
            }
        }
        points
    }
}
