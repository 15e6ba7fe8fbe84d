//! Text that can be read twice: as a stream for the JSON parser, and again to locate an error.

use std::borrow::Cow;
use std::io::{self, BufRead, Read as _};
use std::path::Path;

use super::decode;

#[derive(Clone, Copy)]
pub(super) enum Source<'a> {
    /// A regular file, which is opened for each use.
    File(&'a Path),
    /// Text that is decoded already.
    Memory(&'a [u8]),
}

impl<'a> Source<'a> {
    pub fn stream(self) -> io::Result<Box<dyn BufRead + 'a>> {
        match self {
            Self::File(path) => Ok(Box::new(decode::open(path)?)),
            Self::Memory(text) => Ok(Box::new(text)),
        }
    }

    pub fn whole(self) -> io::Result<Cow<'a, [u8]>> {
        match self {
            Self::File(path) => read_whole(path).map(Cow::Owned),
            Self::Memory(text) => Ok(Cow::Borrowed(text)),
        }
    }
}

pub(super) fn read_whole(path: &Path) -> io::Result<Vec<u8>> {
    let mut text = decode::open(path)?;
    // A buffer that grows would take up to twice the memory.
    let size = path.metadata().map_or(0, |metadata| metadata.len());
    let mut bytes = Vec::new();
    bytes.try_reserve_exact(usize::try_from(size).unwrap_or(0))?;
    text.read_to_end(&mut bytes)?;
    Ok(bytes)
}
