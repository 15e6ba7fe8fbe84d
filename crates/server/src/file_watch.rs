//! Detects changes to files.

use std::path::{Path, PathBuf};
use std::time::Duration;

use notify::event::{AccessKind, AccessMode};
use notify::{EventKind, RecommendedWatcher, RecursiveMode, Watcher as _};
use tokio::sync::mpsc;
use tokio::task::JoinError;
use tower::BoxError;

/// Some volumes send no notifications, so files are also polled.
const POLL: Duration = Duration::from_secs(5);

/// How long to wait for a burst of changes to end.
const DEBOUNCE: Duration = Duration::from_millis(50);

fn is_only_read(kind: EventKind) -> bool {
    const WRITTEN: EventKind = EventKind::Access(AccessKind::Close(AccessMode::Write));
    kind.is_access() && kind != WRITTEN
}

/// The directory `path`, or the directory that contains the file `path`.
fn folder_to_watch(path: &Path) -> &Path {
    if path.is_dir() {
        return path;
    }
    match path.parent() {
        // The parent of a bare file name is empty.
        Some(parent) if parent != Path::new("") => parent,
        _ => Path::new("."),
    }
}

/// Signals when files may have changed.
///
/// It watches directories, not files. A watch on a file misses the swap of the `..data` symlink in a Secret or
/// ConfigMap volume. It also misses a file that is deleted and recreated.
#[derive(Debug)]
pub(crate) struct FileWatch {
    notices: mpsc::Receiver<()>,
    /// Dropping the watcher stops notifications. With `None`, only polling remains.
    _watcher: Option<RecommendedWatcher>,
}

impl FileWatch {
    /// `paths` may be files or directories.
    pub(crate) fn new(paths: &[PathBuf]) -> Self {
        let (sender, notices) = mpsc::channel(1);
        // If the channel is full, a notice is already waiting, so the new one can be dropped.
        let wake = move |event: notify::Result<notify::Event>| {
            // Ignore reads, or each reload would trigger the next.
            if !event.is_ok_and(|event| is_only_read(event.kind)) {
                let _ = sender.try_send(());
            }
        };
        let mut watcher = notify::recommended_watcher(wake).ok();

        for path in paths {
            let folder = folder_to_watch(path);
            let is_watched = match &mut watcher {
                Some(watcher) => watcher.watch(folder, RecursiveMode::NonRecursive).is_ok(),
                None => false,
            };
            if !is_watched {
                tracing::warn!(folder = %folder.display(), "can't be watched; polling every 5 s instead");
            }
        }
        Self {
            notices,
            _watcher: watcher,
        }
    }

    /// Waits until something may have changed.
    pub(crate) async fn changed(&mut self) {
        tokio::select! {
            notice = self.notices.recv() => {
                // Without a watcher there is never a notice.
                let pause = if notice.is_some() { DEBOUNCE } else { POLL };
                tokio::time::sleep(pause).await;
            }
            () = tokio::time::sleep(POLL) => {}
        }
    }
}

/// Calls `read` whenever the files may have changed, until the process exits. Calls `on_change` if the bytes or the
/// error differ from the previous read. `seen` holds the initial bytes.
pub(crate) async fn reload<T: Send + 'static, E: Into<BoxError>>(
    paths: &[PathBuf],
    seen: Vec<u8>,
    read: impl Fn() -> Result<(Vec<u8>, T), E> + Clone + Send + 'static,
    on_change: impl Fn(Result<T, BoxError>),
) {
    let mut watch = FileWatch::new(paths);
    let mut seen = Ok(seen);
    loop {
        // A slow volume must not delay requests.
        let read = read.clone();
        let read = tokio::task::spawn_blocking(move || read().map_err(E::into)).await;
        // Only the end of the process cancels the task.
        if read.as_ref().is_err_and(JoinError::is_cancelled) {
            return;
        }
        let (bytes, next) = match read.unwrap_or_else(|error| Err(error.into())) {
            Ok((bytes, next)) => (Ok(bytes), Ok(next)),
            Err(error) => (Err(error.to_string()), Err(error)),
        };
        if bytes != seen {
            on_change(next);
            seen = bytes;
        }
        watch.changed().await;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(30);

    #[test]
    fn reading_a_file_is_no_change() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("cluster.yaml");
        std::fs::write(&file, "one").unwrap();
        let (sender, events) = mpsc::channel();
        let mut watcher = notify::recommended_watcher(sender).unwrap();
        watcher
            .watch(folder.path(), RecursiveMode::NonRecursive)
            .unwrap();
        for _ in 0..3 {
            std::fs::read(&file).unwrap();
        }
        // Events arrive in order, so the first change must be this removal.
        std::fs::remove_file(&file).unwrap();
        let kinds = std::iter::from_fn(|| events.recv_timeout(TIMEOUT).ok());
        let mut changes = kinds
            .map(|event| event.unwrap().kind)
            .filter(|kind| !is_only_read(*kind));
        let first = changes.next().unwrap();
        assert!(first.is_remove() || first.is_modify(), "{first:?}");
    }

    #[tokio::test]
    async fn a_change_sends_a_notification_without_polling() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("cluster.yaml");
        let mut watch = FileWatch::new(std::slice::from_ref(&file));
        std::fs::write(&file, "one").unwrap();
        let notice = tokio::time::timeout(TIMEOUT, watch.notices.recv()).await;
        assert_eq!(notice, Ok(Some(())));
    }
}
