//! The `zonewise` binary.

fn main() -> std::process::ExitCode {
    zonewise::cli::main()
}
