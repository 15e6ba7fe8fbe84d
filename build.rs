//! Tells `zonewise version` the commit of the build, if it is known.

use std::path::Path;
use std::process::Command;

/// Names the commit where the sources have no repository, as in the build of the image.
const COMMIT_VARIABLE: &str = "ZONEWISE_BUILD_COMMIT";

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if let Some(commit) = commit() {
        println!("cargo::rustc-env=BUILD_COMMIT={commit}");
    }
}

fn commit() -> Option<String> {
    // Without this check, sources inside another project's repository would show that project's commit.
    if Path::new(".git").exists() {
        // A checkout changes HEAD, and a commit appends to its log.
        for file in ["HEAD", "logs/HEAD"] {
            let path = git(&["rev-parse", "--git-path", file])?;
            if Path::new(&path).exists() {
                println!("cargo::rerun-if-changed={path}");
            }
        }
        return git(&["rev-parse", "HEAD"]);
    }

    println!("cargo::rerun-if-env-changed={COMMIT_VARIABLE}");
    let revision = std::env::var(COMMIT_VARIABLE).ok()?;
    if revision.is_empty() {
        return None;
    }
    Some(revision)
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
