//! Programs and files that `make` provides.

use std::path::{Path, PathBuf};
use std::process::Command;

pub use crate::{root, text_of};

pub fn chart() -> PathBuf {
    root().join("charts/zonewise")
}

/// Copies a folder.
pub fn copy(from: &Path, to: &Path) {
    let copied = Command::new("cp").arg("-R").arg(from).arg(to).status();
    assert!(
        copied.is_ok_and(|status| status.success()),
        "cp -R {} failed",
        from.display()
    );
}

/// Copies the chart into `folder`, with another values.yaml.
pub fn chart_with_values(folder: &Path, values: &Path) -> PathBuf {
    copy(&chart(), folder);
    let chart = folder.join("zonewise");
    copy(values, &chart.join("values.yaml"));
    chart
}

/// The file that `variable` names, or else the newest `.cache/FOLDER/VERSION…/NAME`.
///
/// # Panics
/// If that file does not exist.
pub fn tool(variable: &str, folder: &str, version: &str, name: &str) -> PathBuf {
    let set = std::env::var_os(variable).filter(|path| !path.is_empty());
    if let Some(path) = set.map(PathBuf::from) {
        assert!(
            path.exists(),
            "{variable} names {}, which does not exist",
            path.display()
        );
        return path;
    }
    newest(&root().join(".cache").join(folder), version, name).unwrap_or_else(|| {
        panic!("{folder} {version} is not built: run `make controlplane chart-tools`, or set {variable}")
    })
}

fn newest(folder: &Path, version: &str, name: &str) -> Option<PathBuf> {
    let versions = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let of_version =
        versions.filter(|entry| entry.file_name().to_string_lossy().starts_with(version));
    let paths = of_version.map(|entry| entry.path().join(name));
    let built = paths.filter(|path| path.exists());
    built.max_by_key(|path| path.metadata().and_then(|found| found.modified()).ok())
}
