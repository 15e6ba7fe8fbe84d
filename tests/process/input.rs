//! Files as people have them, through `explain`, `demo`, `simulate` and `serve --from-files`.

mod arguments;
mod folders;
mod forms;
mod gaps;
mod limits;
mod metrics;

use serde_json::{Value, json};

use crate::dumps::{Folder, documents, objects};

/// Asserts that a report is that of [`objects`], without warnings.
#[track_caller]
fn assert_clean(report: &Value, case: &str) {
    static CLEAN: std::sync::LazyLock<Value> =
        std::sync::LazyLock::new(|| Folder::with("a", documents(&objects())).report("-f a"));
    assert_eq!(CLEAN["services"][0]["decision"], "Hints");
    assert_eq!(report["input"]["warnings"], json!([]), "{case}");
    for key in ["capacity", "services"] {
        assert_eq!(report[key], CLEAN[key], "{case}");
    }
}
