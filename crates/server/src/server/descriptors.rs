//! The file descriptor limit. Each connection uses one descriptor.

#[cfg(unix)]
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Raises the soft limit of open files to the hard limit. The soft limit is often 1,024, for programs that use
/// `select`. Returns the resulting limit, or `None` if unlimited.
#[cfg(unix)]
pub fn raise_limit() -> Option<usize> {
    let limit = getrlimit(Resource::Nofile);
    if limit.current != limit.maximum {
        let raised = Rlimit {
            current: limit.maximum,
            maximum: limit.maximum,
        };
        if let Err(error) = setrlimit(Resource::Nofile, raised) {
            tracing::warn!(%error, "can't raise the limit of open files");
        }
    }
    let current = getrlimit(Resource::Nofile).current?;
    Some(usize::try_from(current).unwrap_or(usize::MAX))
}

/// Windows has no such limit.
#[cfg(windows)]
pub fn raise_limit() -> Option<usize> {
    None
}
