//! What the tests, benchmarks and fuzz targets of zonewise share.
#![allow(
    clippy::missing_errors_doc,
    clippy::new_without_default,
    clippy::return_self_not_must_use,
    reason = "these lints are for published interfaces"
)]

pub mod builders;
pub mod cluster;
pub mod dice;
pub mod dumps;
pub mod for_all;
pub mod geography;
pub mod loads;
pub mod tally;
pub mod workloads;

#[cfg(feature = "fuzz")]
pub mod fuzz;

#[cfg(feature = "programs")]
pub mod chart;
#[cfg(feature = "programs")]
pub mod client;
#[cfg(feature = "programs")]
pub mod documented;
#[cfg(feature = "programs")]
pub mod http;
#[cfg(feature = "programs")]
pub mod kubeconfig;
#[cfg(feature = "programs")]
pub mod metrics;
#[cfg(feature = "programs")]
pub mod port;
#[cfg(feature = "programs")]
pub mod program;
#[cfg(feature = "programs")]
pub mod prometheus;
#[cfg(feature = "programs")]
pub mod released;
#[cfg(feature = "programs")]
pub mod replica;
#[cfg(feature = "programs")]
pub mod wait;

use std::collections::BTreeSet;
use std::path::Path;

/// The root of the repository.
pub fn root() -> &'static Path {
    let mut folders = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    folders.nth(2).expect("this crate is in tests/support")
}

/// Reads a file. A relative path starts at the root of the repository.
pub fn text_of(path: impl AsRef<Path>) -> String {
    let path = root().join(path);
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Asserts that the file at `path` has the generated `text`. With `GOLDEN_WRITE=1`, which `make target` sets, writes it first.
#[track_caller]
pub fn assert_generated(path: &str, text: &str, target: &str) {
    if std::env::var_os("GOLDEN_WRITE").is_some_and(|it| it == "1") {
        std::fs::write(root().join(path), text).expect("the file can be written");
    }
    let stored = text_of(path);
    let [new, old] = [text, &stored].map(|text| text.lines().collect::<BTreeSet<_>>());
    let changed: Vec<_> = new.symmetric_difference(&old).collect();
    assert!(
        text == stored,
        "run `make {target}`: {path} differs in {changed:#?}"
    );
}
