//! What every command needs: its failure, its runtime and signals, and the shell's quoting.

pub(super) mod plugin;

use std::fmt;

#[cfg(unix)]
use tokio::signal::unix::{Signal as Interrupt, Signal as Terminate, SignalKind, signal};
#[cfg(windows)]
use tokio::signal::windows::{CtrlBreak as Terminate, CtrlC as Interrupt, ctrl_break, ctrl_c};

pub(super) use crate::warning::warn;

/// The error and the exit status of a command.
///
/// Only the outermost error is printed, so its message must include what the user needs of its causes.
#[derive(Debug)]
pub(super) enum Failure {
    /// The command could not run: exit status 2. This is what `?` makes of any error.
    Usage(anyhow::Error),
    /// The command ran and found a failure: exit status 1.
    Failed(anyhow::Error),
}

impl Failure {
    pub(super) fn usage(message: impl Into<String>) -> Self {
        Self::Usage(anyhow::Error::msg(message.into()))
    }

    pub(super) fn failed(message: impl Into<String>) -> Self {
        Self::Failed(anyhow::Error::msg(message.into()))
    }
}

impl<E: Into<anyhow::Error>> From<E> for Failure {
    fn from(error: E) -> Self {
        Self::Usage(error.into())
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Usage(error) | Self::Failed(error)) = self;
        write!(formatter, "{error}")
    }
}

pub(super) fn block_on<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Runtime::new()?;
    runtime.block_on(work)
}

/// A command that a user can paste into a shell.
pub(super) fn shell_line(words: &[&str]) -> String {
    let quoter = shlex::Quoter::new().allow_nul(true);
    quoter.join(words.iter().copied()).expect("NUL is allowed")
}

/// A reader such as `head` may close the pipe early.
pub(super) fn ignore_closed_pipe(error: std::io::Error) -> Result<(), Failure> {
    if error.kind() == std::io::ErrorKind::BrokenPipe {
        Ok(())
    } else {
        Err(error.into())
    }
}

/// The stop signals: Ctrl-C and SIGTERM. Windows uses Ctrl-Break instead of SIGTERM.
pub(super) struct Signals {
    terminate: Terminate,
    interrupt: Interrupt,
}

impl Signals {
    #[cfg(windows)]
    pub(super) fn new() -> std::io::Result<Self> {
        Ok(Self {
            terminate: ctrl_break()?,
            interrupt: ctrl_c()?,
        })
    }

    #[cfg(unix)]
    pub(super) fn new() -> std::io::Result<Self> {
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
        })
    }

    pub(super) async fn next(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }
}

/// Escapes what could steer a terminal, and keeps the line breaks.
pub(in crate::cli) fn printable_lines(text: &str) -> String {
    let lines = text.split('\n').map(zonewise_hints::words::printable);
    lines.collect::<Vec<_>>().join("\n")
}
