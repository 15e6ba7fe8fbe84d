//! Why the application can't start.

use std::io;

use zonewise_files::FileError;

#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error(transparent)]
    Files(#[from] FileError),
    #[error("self-managed certificates need the controller")]
    NoController,
    #[error(transparent)]
    Tls(#[from] rustls::Error),
    #[error(transparent)]
    Listen(#[from] io::Error),
    #[error("{0}; change --status-bind-address, or pass --status-api false")]
    StatusAddress(#[source] io::Error),
}
