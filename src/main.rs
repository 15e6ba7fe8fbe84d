//! The `zonewise` binary.
//!
//! It uses the system's allocator, without tuning. Other allocators save little memory, and tuning needs environment
//! variables or `unsafe`.

fn main() -> std::process::ExitCode {
    zonewise::cli::main()
}
