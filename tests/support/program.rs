//! The program under test.

use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;

use tempfile::TempDir;

/// The binary, with no terminal. The environment of the test run does not configure it.
#[must_use]
pub fn zonewise() -> Command {
    unconfigured(Command::new(binary()))
}

/// The path of the binary. `ZONEWISE_TEST_BINARY` names another build of it, such as the release build.
pub fn binary() -> OsString {
    const VARIABLE: &str = "ZONEWISE_TEST_BINARY";
    let set = std::env::var_os(VARIABLE).filter(|path| !path.is_empty());
    let path = set.unwrap_or_else(built);
    assert!(
        Path::new(&path).is_file(),
        "{VARIABLE} names {}, which does not exist",
        path.display()
    );
    path
}

/// The binary that cargo built for this test program.
fn built() -> OsString {
    std::env::var_os("CARGO_BIN_EXE_zonewise").expect("cargo runs the test program")
}

/// A shell that removes temporary folders and kills child processes, even if this test program is killed.
///
/// It waits for EOF on its standard input, which only this program holds open. It then kills its own process group,
/// because process IDs may have been reused.
struct Watchdog {
    shell: Child,
    folders: PathBuf,
}

static WATCHDOG: LazyLock<Watchdog> = LazyLock::new(|| {
    let folders = tempfile::Builder::new().prefix("zonewise-tests-").tempdir();
    let folders = folders.expect("a temporary folder can be made").keep();
    let mut shell = Command::new("sh");
    shell
        .args(["-c", "read -r _; rm -rf \"$0\"; kill -KILL 0"])
        .arg(&folders)
        .process_group(0)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    let shell = shell.spawn().expect("sh starts");
    Watchdog { shell, folders }
});

/// A temporary folder that is removed even when the test program is killed.
pub fn folder() -> TempDir {
    TempDir::new_in(&WATCHDOG.folders).expect("a temporary folder can be made")
}

/// A command with no terminal and without the variables that configure zonewise. It is killed when the test program ends.
pub fn unconfigured(mut command: Command) -> Command {
    const OTHERS: [&str; 5] = [
        "COLUMNS",
        "KUBECONFIG",
        "NO_COLOR",
        "RUST_BACKTRACE",
        "RUST_LOG",
    ];
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("ZONEWISE_") || text.starts_with("CLICOLOR") || OTHERS.contains(&&*text)
        {
            command.env_remove(&name);
        }
    }
    let group = i32::try_from(WATCHDOG.shell.id()).expect("process IDs are small");
    command.stdin(Stdio::null()).process_group(group);
    command
}
