//! Keeps the store in sync with the files of `--from-files`.

use std::collections::HashMap;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use zonewise_files::{FileError, LeanObjects, Warning, reachable};
use zonewise_hints::cluster::facts::data_plane::DataPlane;
use zonewise_hints::cluster::facts::signs::ProxiedServices;
use zonewise_hints::cluster::store::{Cluster, ClusterOptions, Writer};
use zonewise_hints::cluster::usage::sampling::Sampling;
use zonewise_hints::cluster::{by_namespace, split};
use zonewise_hints::picks::{SeenPods, Sightings, SignSources};
use zonewise_load::{NamespaceLoad, PodReadings};
use zonewise_report::{measure_once, service_cores};

use crate::change_log::ChangeLog;
use crate::controller::state::Picking;
use crate::file_watch::FileWatch;
use crate::status::StatusState;

/// Files whose objects are in the store.
pub(crate) struct FileSync {
    paths: Vec<PathBuf>,
    stamps: FileStamps,
    writer: Writer,
    proxied: ProxiedServices,
    sampling: Option<Sampling>,
    warnings: Vec<Warning>,
}

impl FileSync {
    /// Reads the files into a new store.
    pub(crate) fn read(
        paths: Vec<PathBuf>,
        mut options: ClusterOptions,
    ) -> Result<Self, FileError> {
        // An edit to a file is deliberate. If it removes a node's zone, region or CPU, forget the old value at once.
        options.store.nodes.loss_grace = Duration::ZERO;
        let mut writer = Writer::with_options(options);
        // The stamps come first, so that an edit during the read counts as a change.
        let stamps = FileStamps::of(&paths);
        let mut objects = LeanObjects::read(&paths)?;
        let proxied = objects.take_proxied();
        let sampling = objects.take_sampling();
        let warnings = objects.warnings().to_vec();
        objects.apply(&mut writer, Timestamp::now());
        Ok(Self {
            paths,
            stamps,
            writer,
            proxied,
            sampling,
            warnings,
        })
    }

    pub(crate) fn cluster(&self) -> Arc<Cluster> {
        self.writer.cluster()
    }

    /// Reloads the files whenever they change, until the process exits. A failed read leaves the store unchanged.
    pub(crate) async fn run(self, status: Arc<StatusState>) {
        let Self {
            paths,
            stamps,
            mut writer,
            proxied,
            sampling,
            warnings,
        } = self;

        status.set_input_warnings(&warnings);
        measure(&status, proxied, sampling.as_ref());
        drop((sampling, warnings));
        let mut watch = FileWatch::new(&paths);
        let mut last = LastRead {
            stamps,
            problem: None,
            log: ChangeLog::default(),
            status,
        };

        loop {
            let now = Timestamp::now();
            // A grace period or an isolation can end without a change to the files, so the loop also wakes for that.
            let due = writer
                .update_capacity(now)
                .and_then(|at| Duration::try_from(at.duration_since(now)).ok());

            // Large files and pipes can block, which must not delay requests.
            let from = paths.clone();
            let task = tokio::task::spawn_blocking(move || {
                last.reload(&from, LeanObjects::read, &mut writer);
                (last, writer)
            });
            match task.await {
                Ok(back) => (last, writer) = back,
                // Only the end of the process cancels the task.
                Err(error) if error.is_cancelled() => return,
                Err(error) => return tracing::error!(%error, "reading the files failed"),
            }

            tokio::select! {
                () = watch.changed() => {}
                () = tokio::time::sleep(due.unwrap_or(Duration::from_hours(1))) => {}
            }
        }
    }
}

/// Gives the status API the load and the signs that the files show.
pub fn measure(status: &StatusState, proxied: ProxiedServices, sampling: Option<&Sampling>) {
    add_signs(status, proxied, sampling);
    let store = &status.controller.loads;
    let loads = measure_once(&status.cluster, &status.settings, sampling, &store.cpu);
    store.cpu.keep_only(loads.keys().map(|name| &**name));
    store.retain(|service| loads.contains_key(service));
    for (service, load) in loads {
        store.set(&service, load);
        let pods = sampling.and_then(|it| pod_readings(status, &service, it));
        store.set_pods(&service, pods.unwrap_or_default());
    }
    let names = status.cluster.service_names();
    store.retain_cores(&names);
    for (namespace, services) in by_namespace(&names) {
        let samples = sampling.and_then(|it| it.samples.get(namespace));
        let cores = samples.map(|it| service_cores(&status.cluster, services, it));
        store.set_cores(namespace, cores.unwrap_or_default());
    }
}

/// Gives the status API the data plane that the files show. Call it after [`measure`].
pub fn set_data_plane(status: &StatusState, data_plane: DataPlane) {
    let picking = Picking {
        data_plane,
        ..Picking::clone(&status.controller.picking.load())
    };
    status.controller.set_picking(&status.cluster, picking);
}

/// Gives the status API what the routes and the pods show.
fn add_signs(status: &StatusState, proxied: ProxiedServices, sampling: Option<&Sampling>) {
    let cluster = &status.cluster;
    let sources = SignSources::new(&proxied, sampling);
    let mut pods = HashMap::new();
    for name in cluster.service_names() {
        let state = cluster.service(&name).unwrap_or_default();
        let signs = sources.of(cluster, &name, state.slices.iter());
        let seen = SeenPods {
            cores: None,
            signs: signs.pods,
            probes: signs.probes,
        };
        pods.insert(name, seen);
    }
    let picking = Picking {
        sightings: Arc::new(Sightings::new(proxied, pods)),
        ..Picking::default()
    };
    status.controller.set_picking(cluster, picking);
}

/// `None` if the Service's namespace has no samples.
fn pod_readings(status: &StatusState, service: &str, sampling: &Sampling) -> Option<PodReadings> {
    let samples = sampling.samples.get(split(service).0)?;
    let load = NamespaceLoad::new(&status.cluster, &status.settings, samples);
    let now = load.timing(service, sampling).moment.now;
    let utilization = status.controller.loads.cpu.get(service);
    Some(PodReadings::of(
        &load.service(service, now),
        utilization,
        None,
    ))
}

#[derive(Debug)]
struct LastRead {
    stamps: FileStamps,
    /// Why the files with these stamps are invalid.
    problem: Option<Arc<String>>,
    log: ChangeLog,
    status: Arc<StatusState>,
}

impl LastRead {
    /// Reads the files again if their stamps have changed. A problem is logged only when it is new.
    fn reload(
        &mut self,
        paths: &[PathBuf],
        read: impl FnOnce(&[PathBuf]) -> Result<LeanObjects, FileError>,
        writer: &mut Writer,
    ) {
        let current = FileStamps::of(paths);
        // An I/O error can clear while the stamps stay the same. Forgetting the problem lets the log report it if it returns.
        if current == self.stamps {
            self.log.is_new("files", None);
            self.status.input_problem.store(self.problem.clone());
            return;
        }

        match read(paths) {
            Ok(mut objects) => {
                let proxied = objects.take_proxied();
                let sampling = objects.take_sampling();
                self.status.set_input_warnings(objects.warnings());
                objects.apply(writer, Timestamp::now());
                measure(&self.status, proxied, sampling.as_ref());
                self.status.input_problem.store(None);
                tracing::info!("files reloaded");
                self.log.is_new("files", None);
            }
            Err(error) => {
                if self.log.is_new("files", Some(&error.to_string())) {
                    tracing::warn!(%error, "the files can't be read; keeping the previous state");
                }
                let problem = Arc::new(error.to_string());
                self.status.input_problem.store(Some(problem));
                // An I/O error can clear without a change to the files. Keep the old stamps to force a retry.
                if let FileError::Read { source, .. } = &error
                    && source.kind() != ErrorKind::InvalidData
                {
                    return;
                }
            }
        }
        self.stamps = current;
        self.problem = self.status.input_problem.load_full();
    }
}

/// File metadata that reveals a change without reading the files.
#[derive(Debug, Clone, PartialEq, Eq)]
struct FileStamps(Vec<(PathBuf, Option<FileState>)>);

/// Inode, length, and ctime in seconds and nanoseconds.
#[cfg(unix)]
type FileState = (u64, u64, i64, i64);

/// Length and time of the last write.
#[cfg(windows)]
type FileState = (u64, Option<std::time::SystemTime>);

impl FileStamps {
    fn of(paths: &[PathBuf]) -> Self {
        #[cfg(unix)]
        use std::os::unix::fs::MetadataExt as _;
        let files = paths.iter().flat_map(|path| reachable(path));
        let stamps = |file: PathBuf| {
            let metadata = std::fs::metadata(&file).ok();
            #[cfg(windows)]
            let stamps = metadata.map(|m| (m.len(), m.modified().ok()));
            #[cfg(unix)]
            let stamps = metadata.map(|m| (m.ino(), m.len(), m.ctime(), m.ctime_nsec()));
            (file, stamps)
        };
        Self(files.map(stamps).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_read_is_retried() {
        let folder = tempfile::tempdir().unwrap();
        let paths = [folder.path().join("cluster.yaml")];
        std::fs::write(&paths[0], "kind: Service\nmetadata: {name: web}\n").unwrap();
        let mut writer = Writer::default();
        let mut last = LastRead {
            stamps: FileStamps(Vec::new()),
            problem: None,
            log: ChangeLog::default(),
            status: StatusState::new(writer.cluster(), Arc::default()),
        };
        for _ in 0..2 {
            let fails = |paths: &[PathBuf]| {
                Err(FileError::Read {
                    path: paths[0].clone(),
                    source: std::io::ErrorKind::Interrupted.into(),
                })
            };
            last.reload(&paths, fails, &mut writer);
            assert_eq!(writer.cluster().service_names(), []);
            assert!(last.status.input_problem.load().is_some());
        }
        last.reload(&paths, LeanObjects::read, &mut writer);
        assert!(last.status.input_problem.load().is_none());
        assert_eq!(writer.cluster().service_names(), ["default/web".into()]);
        last.reload(&paths, |_| panic!("nothing changed"), &mut writer);
    }
}
