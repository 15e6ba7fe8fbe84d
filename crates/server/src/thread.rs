//! Runs long-lived work on a thread of its own.

use std::io;

use tokio::sync::oneshot;

/// Starts `work` on a new thread at once. The result waits for it. `spawn_blocking` would delay the
/// runtime's shutdown.
pub(crate) fn on_thread(
    name: &'static str,
    work: impl FnOnce() -> io::Result<()> + Send + 'static,
) -> impl Future<Output = ()> {
    let (sender, ended) = oneshot::channel();
    let thread = std::thread::Builder::new().name(name.to_owned());
    let spawned = thread.spawn(move || sender.send(work()));
    async move {
        let result = match spawned {
            // A thread that panics sends no result, and the panic hook has logged it.
            Ok(_) => ended.await.unwrap_or(Ok(())),
            Err(error) => Err(error),
        };
        if let Err(error) = result {
            tracing::error!(name, %error, "a thread failed");
        }
    }
}

/// Like [`on_thread`], with a single-threaded runtime for `task`.
pub(crate) fn on_runtime(
    name: &'static str,
    task: impl Future<Output = io::Result<()>> + Send + 'static,
) -> impl Future<Output = ()> {
    // A runtime needs file descriptors. Once the webhook listens, its clients can use them all.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    on_thread(name, move || runtime?.block_on(task))
}
