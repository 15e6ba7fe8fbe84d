//! Lists the files of a folder that can contain objects.

use std::path::{Path, PathBuf};

use walkdir::{DirEntry, WalkDir};

use super::decode::STANDARD_INPUT;
use super::error::{FileError, unreadable};

/// Which files of a folder to list.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Level {
    Top,
    /// All subfolders, except hidden ones and links. A link could form a loop or leave the folder.
    Below,
}

#[derive(Default)]
pub(super) struct Listing {
    /// Sorted by path.
    pub files: Vec<PathBuf>,
    pub other_files: Vec<PathBuf>,
    /// The subfolders that [`Level::Below`] would list.
    pub subfolders: Vec<PathBuf>,
    pub errors: Vec<FileError>,
}

pub(super) fn is_folder(path: &Path) -> bool {
    path != Path::new(STANDARD_INPUT) && path.is_dir()
}

/// Sorts the entries of `folder` at this `level` into files to read, other files, subfolders and errors.
pub(super) fn list(folder: &Path, level: Level) -> Listing {
    let (min_depth, max_depth) = match level {
        Level::Top => (1, 1),
        Level::Below => (2, usize::MAX),
    };
    let walk = WalkDir::new(folder)
        .max_depth(max_depth)
        .sort_by_file_name();
    let mut listing = Listing::default();
    // walkdir's own `min_depth` would keep `filter_entry` from seeing the hidden folders at the top level.
    for entry in walk
        .into_iter()
        .filter_entry(|entry| !is_hidden_folder(entry))
    {
        match entry {
            Ok(entry) if entry.depth() < min_depth => {}
            Ok(entry) if entry.file_type().is_dir() => listing.subfolders.push(entry.into_path()),
            Ok(entry) if has_objects(entry.path()) => listing.files.push(entry.into_path()),
            Ok(entry) => listing.other_files.push(entry.into_path()),
            Err(error) => {
                let path = error.path().unwrap_or(folder).to_owned();
                if let Some(source) = error.into_io_error() {
                    listing.errors.push(unreadable(&path, source));
                }
            }
        }
    }
    listing
}

/// Such as `.git`, or the `..data` of a ConfigMap volume.
fn is_hidden_folder(entry: &DirEntry) -> bool {
    let is_hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
    // Depth 0 is the folder that the user named, which is read even if it is hidden.
    entry.depth() > 0 && is_hidden && entry.path().is_dir()
}

/// Whether the name of a file promises YAML or JSON.
fn has_objects(path: &Path) -> bool {
    let has_extension = |path: &Path, wanted: &str| {
        let extension = path.extension();
        extension.is_some_and(|extension| extension.eq_ignore_ascii_case(wanted))
    };

    // macOS adds a file `._NAME` for each file in an archive.
    let name = path.file_name().unwrap_or_default();
    if name.as_encoded_bytes().starts_with(b"._") {
        return false;
    }

    let mut plain = path.to_owned();
    if has_extension(path, "gz") {
        plain = path.with_extension("");
        // Next to `nodes.yaml`, `nodes.yaml.gz` is taken for a copy.
        if plain.exists() {
            return false;
        }
    }
    let is_document = ["yaml", "yml", "json"]
        .iter()
        .any(|wanted| has_extension(&plain, wanted));
    is_document && path.is_file()
}

/// Lists the `.yaml`, `.yml` and `.json` files of a directory, sorted by name. The extension may be in any case, and
/// may be followed by `.gz`. Any other path is returned unchanged.
///
/// # Errors
/// [`FileError::Read`] if the directory can't be listed.
pub fn expand(path: &Path) -> Result<Vec<PathBuf>, FileError> {
    if !is_folder(path) {
        return Ok(vec![path.to_owned()]);
    }
    let mut listing = list(path, Level::Top);
    match listing.errors.pop() {
        Some(error) => Err(error),
        None => Ok(listing.files),
    }
}

/// Every file that reading `path` can open, also in subfolders.
pub fn reachable(path: &Path) -> Vec<PathBuf> {
    let mut files = expand(path).unwrap_or_else(|_| vec![path.to_owned()]);
    if is_folder(path) {
        files.extend(list(path, Level::Below).files);
    }
    files
}
