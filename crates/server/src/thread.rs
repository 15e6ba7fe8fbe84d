//! Runs long-lived work on a thread of its own.

use std::io;

use tokio::sync::oneshot;

/// Runs `work` on a new thread and waits for it. `spawn_blocking` would delay the runtime's shutdown.
pub(crate) async fn on_thread(name: &str, work: impl FnOnce() -> io::Result<()> + Send + 'static) {
    let (sender, ended) = oneshot::channel();
    let thread = std::thread::Builder::new().name(name.to_owned());
    let spawned = thread.spawn(move || sender.send(work()));
    let result = match spawned {
        // A thread that panics sends no result, and the panic hook has logged it.
        Ok(_) => ended.await.unwrap_or(Ok(())),
        Err(error) => Err(error),
    };
    if let Err(error) = result {
        tracing::error!(name, %error, "a thread failed");
    }
}

/// Like [`on_thread`], with a single-threaded runtime for `task`.
pub(crate) async fn on_runtime(
    name: &str,
    task: impl Future<Output = io::Result<()>> + Send + 'static,
) {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    on_thread(name, move || runtime.enable_all().build()?.block_on(task)).await;
}
