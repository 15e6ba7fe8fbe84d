//! Files as people have them, through `explain`, `demo`, `simulate` and `serve --from-files`.

mod arguments;
mod folders;
mod forms;
mod gaps;
mod gate;
mod limits;
mod lists;
mod metrics;
mod patch;

use std::process::Output;

use serde_json::{Value, json};

use crate::binary::{stderr, stdout};
use crate::dumps::{Folder, documents, objects};
use crate::program::zonewise;

/// Commands run in the folder.
impl Folder {
    fn run(&self, arguments: &str) -> Output {
        let mut command = zonewise();
        command.current_dir(&self.0).args(arguments.split(' '));
        command.output().unwrap()
    }

    fn status(&self, arguments: &str) -> i32 {
        self.run(arguments).status.code().unwrap()
    }

    fn report(&self, arguments: &str) -> Value {
        let output = self.run(&format!("explain -o json {arguments}"));
        assert!(output.status.success(), "{}", stderr(&output));
        serde_json::from_str(stdout(&output)).unwrap()
    }
}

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
