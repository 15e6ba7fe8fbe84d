//! `zonewise certs`.

use std::collections::BTreeSet;

use tempfile::TempDir;

use crate::binary::{generate_certificates, run};
use crate::commands::{assert_failure, assert_ok_with_closed_pipe};

#[test]
fn certificates_for_development_fit_together_and_the_key_is_private() {
    use std::os::unix::fs::PermissionsExt as _;
    let folder = TempDir::new().unwrap();
    let dir = folder.path().join("new/folder");
    generate_certificates(&dir, "24h");
    let mode = |name: &str| {
        std::fs::metadata(dir.join(name))
            .unwrap()
            .permissions()
            .mode()
            & 0o777
    };
    assert_eq!(
        ["ca.crt", "tls.crt", "tls.key"].map(mode),
        [0o644, 0o644, 0o600]
    );
    let names: BTreeSet<_> = std::fs::read_dir(&dir)
        .unwrap()
        .map(|entry| entry.unwrap().file_name())
        .collect();
    assert_eq!(names.len(), 3, "{names:?}");
    assert_failure(
        &run(&["certs", "generate", "--dns", "not a name"]),
        2,
        &["--dns", "\"not a name\""],
    );
    assert_failure(&run(&["certs", "generate"]), 2, &["--dns"]);
}

#[test]
fn a_closed_pipe_does_not_stop_certs_generate() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().to_str().unwrap();
    assert_ok_with_closed_pipe(&["certs", "generate", "--dns=localhost", "--dir", dir]);
    for name in ["ca.crt", "tls.crt", "tls.key"] {
        assert!(folder.path().join(name).exists(), "{name}");
    }
}
