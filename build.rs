//! Tells `zonewise version` the commit of the build, if it is known.

use std::path::Path;
use std::process::Command;

/// The compiler reads the commit from this variable. Where git knows none, as in the build of the image, the caller may set it.
const VARIABLE: &str = "COMMIT_OF_ZONEWISE";

fn main() {
    println!("cargo::rerun-if-env-changed={VARIABLE}");
    if let Some(commit) = commit_from_git() {
        println!("cargo::rustc-env={VARIABLE}={commit}");
    }
}

fn commit_from_git() -> Option<String> {
    // Without this check, sources inside another project's repository would show that project's commit.
    if !Path::new(".git").exists() {
        return None;
    }
    // A checkout changes HEAD, and a commit appends to its log.
    for file in ["HEAD", "logs/HEAD"] {
        let path = git(&["rev-parse", "--git-path", file])?;
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "HEAD"])
}

/// The line that git prints. `None` if git is missing or fails.
fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    if !output.status.success() {
        return None;
    }
    let line = String::from_utf8(output.stdout).ok()?;
    Some(line.trim().to_owned())
}
