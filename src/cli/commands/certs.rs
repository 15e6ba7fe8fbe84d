//! `zonewise certs`.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use zonewise_client::certs;

use crate::cli::flags::values;
use crate::cli::support::Failure;

/// Generate certificates
#[derive(Debug, clap::Subcommand)]
pub(in crate::cli) enum CertsCommand {
    Generate(GenerateArgs),
}

/// Generate a CA and a server certificate for development
///
/// Writes ca.crt, tls.crt and tls.key. The CA's private key is discarded, so each run creates a new CA.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  zonewise certs generate --dns localhost 127.0.0.1
  zonewise certs generate --dns zonewise.zonewise.svc --dir certs --lifetime 720h

Exit status:
  0  success
  2  a file can't be written, or the arguments are wrong")]
pub(in crate::cli) struct GenerateArgs {
    /// Output directory; created if it is missing
    #[arg(long, default_value = "certs", value_name = "DIR")]
    dir: PathBuf,
    /// DNS names or IP addresses of the server
    #[arg(long, required = true, num_args = 1.., value_delimiter = ',', value_name = "NAME")]
    dns: Vec<String>,
    /// Lifetime of both certificates
    #[arg(long, default_value = "8760h", value_parser = values::duration, value_name = "DURATION")]
    lifetime: Duration,
}

pub(super) fn run(command: &CertsCommand) -> Result<(), Failure> {
    let CertsCommand::Generate(args) = command;
    if let Some(name) = args.dns.iter().find(|name| !certs::is_server_name(name)) {
        return Err(Failure::usage(format!(
            "--dns {name:?}: neither a DNS name nor an IP address"
        )));
    }
    let lifetime = time::Duration::try_from(args.lifetime)
        .map_err(|_| Failure::usage("--lifetime is too long"))?;
    let bundle = certs::generate(&args.dns, lifetime)?;
    fs::create_dir_all(&args.dir).map_err(|error| failed(&args.dir, &error))?;
    let mut paths = Vec::new();
    for (name, text, mode) in [
        ("ca.crt", &bundle.ca, 0o644),
        ("tls.crt", &bundle.certificate, 0o644),
        ("tls.key", &bundle.key, 0o600),
    ] {
        let path = args.dir.join(name);
        write(&path, text, mode).map_err(|error| failed(&path, &error))?;
        paths.push(path.display().to_string());
    }
    // Printing comes last, so that its failure can't leave a new CA beside an old certificate.
    writeln!(std::io::stdout(), "{}", paths.join("\n"))
        .or_else(crate::cli::support::ignore_closed_pipe)
}

/// Writes a temporary file and renames it, so a server never reads a partial file.
#[cfg_attr(windows, expect(unused_variables, reason = "files have no mode"))]
fn write(path: &Path, text: &str, mode: u32) -> std::io::Result<()> {
    let temporary = path.with_extension("tmp");
    let mut options = fs::OpenOptions::new();
    options.write(true).create(true).truncate(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, mode);
    options.open(&temporary)?.write_all(text.as_bytes())?;
    fs::rename(&temporary, path)
}

fn failed(path: &Path, error: &std::io::Error) -> Failure {
    Failure::usage(format!("{}: {error}", path.display()))
}
