//! Reads the files and folders that a user names, and records what it skips.

use std::io::{self, BufRead, Cursor, Read as _};
use std::path::{Path, PathBuf};

use zonewise_hints::cluster::facts::signs::ProxiedServices;
use zonewise_hints::cluster::store::Resource;
use zonewise_hints::words::{count, short_list};

use super::data_plane::DataPlaneObjects;
use super::entry::{Contents, FromObject};
use super::error::{FileError, NOTHING_FOUND, as_text, unreadable};
use super::folder::{self, Level, is_folder};
use super::metrics::PodUsage;
use super::pods::PodCpu;
use super::source::{Source, read_whole};
use super::warning::{Problem, Warning};
use super::{decode, json, yaml};

/// How to read folders.
#[derive(Debug, Clone, Copy, Default)]
pub struct FolderRules {
    /// Read subfolders even if the input is complete without them.
    pub recursive: bool,
    /// A broken file in a folder gives a [`Warning`] instead of an error.
    pub skip_broken: bool,
}

/// The parts of folders that were not used.
#[derive(Debug, Clone, Default)]
pub struct Skipped {
    /// Links to folders, and files that contain no object that zonewise reads.
    pub files: Vec<PathBuf>,
    /// Subfolders that were not read.
    pub folders: Vec<PathBuf>,
}

impl Skipped {
    /// One line that counts everything and names a few; `None` if nothing was skipped.
    pub fn sentence(&self) -> Option<String> {
        let mut parts = Vec::new();
        for (paths, noun) in [
            (&self.files, "unrelated file"),
            (&self.folders, "subfolder"),
        ] {
            if paths.is_empty() {
                continue;
            }
            let names = paths.iter().filter_map(|path| path.file_name());
            let names: Vec<_> = names.map(|name| name.to_string_lossy()).collect();
            parts.push(format!(
                "{} ({})",
                count(paths.len(), noun),
                short_list(&names)
            ));
        }
        if parts.is_empty() {
            return None;
        }
        Some(format!("Skipped {}.", parts.join(" and ")))
    }
}

/// The objects of each file. One growing list would leave large holes in the heap.
pub(super) type ObjectsByFile<T> = Vec<Vec<(Resource, T)>>;

#[derive(Debug)]
pub(super) struct Reading<T> {
    /// Of two objects with the same name, the later one counts.
    pub objects: ObjectsByFile<T>,
    pub usages: Vec<PodUsage>,
    pub pods: Vec<PodCpu>,
    proxied: ProxiedServices,
    pub data_plane: DataPlaneObjects,
    pub warnings: Vec<Warning>,
    pub skipped: Skipped,
    broken: Vec<FileError>,
    /// Whether the files have a Kubernetes object of any kind.
    has_any_kind: bool,
}

impl<T: FromObject> Reading<T> {
    /// Also reads subfolders if a kind in `needed` is missing without them. Unless it `takes_any_kind`, it fails
    /// without a Node, a Service or a slice.
    pub fn of(
        paths: &[impl AsRef<Path>],
        rules: FolderRules,
        needed: &[Resource],
        takes_any_kind: bool,
    ) -> Result<Self, FileError> {
        let paths: Vec<&Path> = paths.iter().map(AsRef::as_ref).collect();
        let mut reading = Self::empty();
        // Each folder, with the position of its first file in `reading.objects`.
        let mut folders = Vec::new();
        for &path in &paths {
            if is_folder(path) {
                folders.push((path, reading.objects.len()));
                reading.add_folder(path, Level::Top, rules)?;
            } else {
                let contents = read_file(path)?;
                reading.add(only_objects(contents, path)?);
            }
        }

        let is_complete = needed.iter().all(|resource| reading.has(*resource));
        if rules.recursive || !is_complete {
            // Later objects win, so the subfolders go before the top level of their folder. Starting with the last folder
            // keeps the positions of the others valid.
            for (folder, start) in folders.into_iter().rev() {
                let later = reading.objects.split_off(start);
                reading.add_folder(folder, Level::Below, rules)?;
                reading.objects.extend(later);
            }
            // The subfolders have now been read, so none counts as skipped.
            reading.skipped.folders.clear();
        }
        reading.finish(&paths, takes_any_kind)
    }

    /// `path` only appears in errors.
    pub fn of_text(path: &Path, text: &str) -> Result<Self, FileError> {
        let mut reading = Self::empty();
        reading.add(only_objects(read_text(path, text)?, path)?);
        reading.finish(&[path], false)
    }

    /// Takes out what the routes and the Pods show. Those without a namespace are in `namespace`.
    pub fn take_proxied(&mut self, namespace: &str) -> ProxiedServices {
        let mut proxied = std::mem::take(&mut self.proxied).in_namespace(namespace);
        for pod in &self.pods {
            pod.add_signs(&mut proxied, namespace);
        }
        proxied
    }

    fn empty() -> Self {
        Self {
            objects: Vec::new(),
            usages: Vec::new(),
            pods: Vec::new(),
            proxied: ProxiedServices::default(),
            data_plane: DataPlaneObjects::default(),
            warnings: Vec::new(),
            skipped: Skipped::default(),
            broken: Vec::new(),
            has_any_kind: false,
        }
    }

    fn has(&self, resource: Resource) -> bool {
        self.objects
            .iter()
            .flatten()
            .any(|(kind, _)| *kind == resource)
    }

    fn add(&mut self, contents: Contents<T>) {
        self.has_any_kind |= contents.has_other_kind || contents.is_used();
        self.objects.push(contents.objects);
        self.usages.extend(contents.usages);
        self.pods.extend(contents.pods);
        self.proxied.extend(contents.proxied);
        self.data_plane.extend(contents.data_plane);
        self.warnings.extend(contents.warnings);
    }

    /// Reads the files of a folder at one `level`. A file with nothing that zonewise uses is skipped, and is no error.
    fn add_folder(
        &mut self,
        path: &Path,
        level: Level,
        rules: FolderRules,
    ) -> Result<(), FileError> {
        let mut listing = folder::list(path, level);
        self.skipped.files.extend(listing.other_files);
        self.skipped.folders.extend(listing.subfolders);
        for file in listing.files {
            match read_file(&file) {
                Ok(contents) if !contents.is_used() => {
                    self.has_any_kind |= contents.has_other_kind;
                    self.skipped.files.push(file);
                }
                Ok(contents) => match only_objects(contents, &file) {
                    Ok(contents) => self.add(contents),
                    Err(error) => listing.errors.push(error),
                },
                Err(error) => listing.errors.push(error),
            }
        }

        if !rules.skip_broken && !listing.errors.is_empty() {
            return Err(listing.errors.swap_remove(0));
        }
        self.broken.extend(listing.errors);
        Ok(())
    }

    /// Adds the warnings about the whole input. Fails if there is nothing to show.
    fn finish(mut self, paths: &[&Path], takes_any_kind: bool) -> Result<Self, FileError> {
        const NEEDED: [(Resource, Problem); 3] = [
            (Resource::Nodes, Problem::NoNodes),
            (Resource::Services, Problem::NoServices),
            (Resource::EndpointSlices, Problem::NoSlices),
        ];
        let mut missing = Vec::new();
        for (resource, problem) in NEEDED {
            if !self.has(resource) {
                missing.push(Warning::new(problem, String::new()));
            }
        }

        let broken = self.broken.drain(..);
        let broken = broken.map(|error| Warning::new(Problem::BrokenFile, error.to_string()));
        self.warnings.extend(broken);
        // What was skipped may be the only Service.
        let has_gap = self.warnings.iter().any(|it| it.problem.is_gap());
        let is_enough = takes_any_kind && self.has_any_kind && !has_gap;
        if missing.len() == NEEDED.len() && !is_enough {
            return Err(self.why_empty(paths));
        }
        self.warnings.extend(missing);
        Ok(self)
    }

    /// Says that the input has no objects, and then what was skipped. A broken file may have nothing to do with
    /// Kubernetes, so it is not given as the cause.
    fn why_empty(&self, paths: &[&Path]) -> FileError {
        let files: Vec<String> = paths.iter().map(|path| decode::label(path)).collect();
        let files = files.join(", ");
        let gaps = self
            .warnings
            .iter()
            .filter(|warning| warning.problem.is_gap());
        let skipped = Warning::sentences(gaps);
        if skipped.is_empty() {
            return FileError::Empty { files };
        }
        let problem = format!("{NOTHING_FOUND}. {}", skipped.join(" "));
        unreadable(Path::new(&files), decode::invalid(problem))
    }
}

/// Fails if the file also has data that is not a Kubernetes object.
pub(super) fn only_objects<T>(
    mut contents: Contents<T>,
    path: &Path,
) -> Result<Contents<T>, FileError> {
    match contents.unrelated.take() {
        Some(error) => Err(error.in_file(path)),
        None => Ok(contents),
    }
}

fn read_file<T: FromObject>(path: &Path) -> Result<Contents<T>, FileError> {
    if path != Path::new(decode::STANDARD_INPUT) && path.is_file() {
        return parse(path, Source::File(path));
    }
    // A pipe can't be read again to locate an error, so its text is kept.
    let text = read_whole(path).map_err(|error| unreadable(path, error))?;
    parse(path, Source::Memory(&text))
}

/// `path` only appears in errors.
pub(super) fn read_text<T: FromObject>(path: &Path, text: &str) -> Result<Contents<T>, FileError> {
    parse(path, Source::Memory(text.as_bytes()))
}

/// Text that starts with a bracket or with the slash of a comment is JSON, and any other is YAML.
fn parse<T: FromObject>(path: &Path, source: Source<'_>) -> Result<Contents<T>, FileError> {
    let failed = |error| unreadable(path, error);
    let mut stream = source.stream().map_err(failed)?;
    let start = through_first_character(&mut stream).map_err(failed)?;
    if matches!(start.last(), Some(b'{' | b'[' | b'/')) {
        let stream = Cursor::new(start).chain(stream);
        return json::read(path, stream, source, array_kind(path));
    }
    // The stream of a gzip file holds all compressed bytes.
    drop(stream);

    let bytes = source.whole().map_err(failed)?;
    decode::check_density(&bytes).map_err(failed)?;
    let contents = as_text(&bytes).and_then(|text| yaml::read(text, array_kind(path)));
    contents.map_err(|error| error.in_file(path))
}

/// Reads the leading white space, and one more byte.
fn through_first_character(text: impl BufRead) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    for byte in text.bytes() {
        let byte = byte?;
        start.push(byte);
        if !byte.is_ascii_whitespace() {
            break;
        }
    }
    Ok(start)
}

/// Support bundles of troubleshoot.sh can have arrays of objects without a kind. The path then gives the kind.
fn array_kind(path: &Path) -> &'static str {
    let path = std::path::absolute(path).unwrap_or_default();
    // The last three parts of the path, the file's name first.
    let parts = path.iter().rev().take(3);
    let parts: Vec<&str> = parts
        .map(|part| part.to_str().unwrap_or_default())
        .collect();
    match parts[..] {
        // These files are in the same folders, but list error messages instead of objects.
        [name, ..] if name.ends_with("-errors.json") => "",
        ["nodes.json", "cluster-resources", ..] => "Node",
        ["namespaces.json", "cluster-resources", ..] => "Namespace",
        [_, "pods", "cluster-resources"] => "Pod",
        [_, "services", "cluster-resources"] => "Service",
        [_, "endpointslices", "cluster-resources"] => "EndpointSlice",
        _ => "",
    }
}
