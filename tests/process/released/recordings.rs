//! The form of the recordings themselves.

use std::collections::BTreeSet;

use zonewise_test_support::released::{recording, releases};

#[test]
fn a_release_stores_only_its_changes() {
    if let Some(release) = recording() {
        return release.remove_repeats();
    }
    for release in releases() {
        assert_eq!(release.repeats(), [""; 0], "{release:?}");
    }
}

#[test]
fn every_folder_is_checked() {
    let mut folders = BTreeSet::new();
    for entry in std::fs::read_dir("tests/released").unwrap() {
        let entry = entry.unwrap();
        if entry.path().is_dir() {
            folders.insert(entry.file_name().into_string().unwrap());
        }
    }
    let listed = releases().into_iter().map(|release| release.name).collect();
    assert_eq!(
        folders, listed,
        "tests/released/order.txt names each folder"
    );
}

#[test]
fn a_release_has_the_facts_of_earlier_ones_unless_it_lost_them() {
    let releases = releases();
    let having = |fact: &str| -> Vec<bool> {
        let first_five = releases[..5].iter();
        let has = first_five.map(|it| it.facts("flags.txt")["serve"].contains(fact));
        has.collect()
    };
    assert_eq!(having("accepts --mode=Off"), [true; 5]);
    let hidden_since = having("accepts --default-heuristic=Overlap");
    assert_eq!(hidden_since, [true, false, false, false, false]);
}
