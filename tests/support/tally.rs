//! Counts how often random cases cover each situation of interest.

use std::cell::RefCell;
use std::collections::BTreeMap;

use super::for_all::is_often;

#[derive(Debug, Default)]
pub struct Tally(RefCell<BTreeMap<&'static str, u32>>);

impl Tally {
    pub fn add(&self, situations: impl IntoIterator<Item = &'static str>) {
        for situation in situations {
            *self.0.borrow_mut().entry(situation).or_default() += 1;
        }
    }

    /// Prints the counts, and asserts that each situation exceeds `more_than`, scaled by `CASES`.
    pub fn assert_often(&self, situations: &[&str], more_than: u32) {
        let counts = self.0.borrow();
        println!("{counts:?}");
        for situation in situations {
            let times = counts.get(situation).copied().unwrap_or_default();
            assert!(is_often(times, more_than), "{situation} is rare");
        }
    }
}
