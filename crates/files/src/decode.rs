//! Turns the bytes of a file into UTF-8: gzip, UTF-16, byte order marks and the size limit.
//!
//! The content decides, not the file's name. An error of kind [`ErrorKind::InvalidData`] is about the content, so
//! reading the file again does not help.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read, Seek as _};
use std::path::Path;

use encoding_rs_io::DecodeReaderBytesBuilder;
use flate2::read::MultiGzDecoder;

/// The path that selects standard input.
pub const STANDARD_INPUT: &str = "-";

/// The most bytes that a file may have, before and after decompression.
const MAX_BYTES: u64 = 1 << 30;

/// A text may have this many list items, and one more for every [`BYTES_PER_ITEM`] bytes.
const FREE_ITEMS: usize = 500_000;

/// The most compact JSON of Kubernetes' objects and of traces has 13 bytes for each comma.
const BYTES_PER_ITEM: usize = 10;

/// The same for objects and lists that are not empty. Compact JSON of Kubernetes' objects has about
/// 20 bytes or more for each.
const BYTES_PER_CONTAINER: usize = 16;

/// Refuses text such as `[0,0,…]` or `{"":{"":…}}` before it is parsed. However short they are, a
/// value takes up to a hundred bytes of memory, and an object over six hundred.
///
/// # Errors
/// If the text has too many items for its size.
pub fn check_density(text: &[u8]) -> io::Result<()> {
    let mut density = Density::default();
    density.add(text);
    density.check()
}

#[derive(Default)]
struct Density {
    items: usize,
    containers: usize,
    bytes: usize,
}

impl Density {
    fn add(&mut self, text: &[u8]) {
        let commas = memchr::memchr_iter(b',', text).count();
        let is_yaml_item = |at: &usize| text.get(at + 1).is_some_and(u8::is_ascii_whitespace);
        let dashes = memchr::memchr_iter(b'-', text).filter(is_yaml_item).count();
        self.items += commas + dashes;
        let has_content = |at: &usize| !matches!(text.get(at + 1), Some(b'}' | b']'));
        self.containers += memchr::memchr2_iter(b'{', b'[', text)
            .filter(has_content)
            .count();
        self.bytes += text.len();
    }

    fn check(&self) -> io::Result<()> {
        for (count, what, bytes_each) in [
            (self.items, "list items", BYTES_PER_ITEM),
            (self.containers, "objects and lists", BYTES_PER_CONTAINER),
        ] {
            if count > FREE_ITEMS + self.bytes / bytes_each {
                return Err(invalid(format!(
                    "its {what} exceed the limit of {FREE_ITEMS} plus one for every {bytes_each} bytes; check that \
                     this is the right file"
                )));
            }
        }
        Ok(())
    }
}

/// Applies [`check_density`] to the part of a text that has been read.
pub(super) struct DensityChecked<R> {
    text: R,
    density: Density,
}

impl<R> DensityChecked<R> {
    pub fn new(text: R) -> Self {
        let density = Density::default();
        Self { text, density }
    }
}

impl<R: Read> Read for DensityChecked<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.text.read(buffer)?;
        self.density.add(&buffer[..count]);
        self.density.check()?;
        Ok(count)
    }
}

/// The name of a file in messages.
pub fn label(path: &Path) -> String {
    if path == Path::new(STANDARD_INPUT) {
        return "standard input".to_owned();
    }
    path.display().to_string()
}

/// Opens a file or standard input as text. The text can still be invalid UTF-8: the caller knows the line.
///
/// # Errors
/// If the file can't be read, is not text, or exceeds [`MAX_BYTES`]. For a pipe, a later read reports the excess.
pub fn open(path: &Path) -> io::Result<impl BufRead + use<>> {
    let bytes: Box<dyn Read> = if path == Path::new(STANDARD_INPUT) {
        Box::new(io::stdin().lock())
    } else {
        let mut file = File::open(path)?;
        let metadata = file.metadata()?;
        if metadata.len() > MAX_BYTES {
            return Err(too_large());
        }
        // A file can be opened twice, and on macOS each handle of /dev/stdin continues where the last one stopped.
        if metadata.is_file() {
            file.rewind()?;
        }
        Box::new(file)
    };
    unpack(bytes, MAX_BYTES).map(BufReader::new)
}

/// Unpacks gzip and decodes the text. `limit` applies before and after decompression.
fn unpack(bytes: Box<dyn Read>, limit: u64) -> io::Result<Box<dyn Read>> {
    const GZIP_MAGIC: &[u8] = b"\x1f\x8b";

    let (head, mut bytes) = peek(Limited { bytes, left: limit })?;
    if head.starts_with(GZIP_MAGIC) {
        bytes = Box::new(decompress(bytes, limit)?);
    }
    let (head, text) = peek(to_utf8(bytes))?;
    if head.contains(&0) {
        return Err(invalid(
            "this is not text in UTF-8, or in UTF-16 with a byte order mark; save it as UTF-8, \
             or extract it if it is an archive",
        ));
    }
    Ok(text)
}

/// Converts UTF-16 that has a byte order mark, and removes the mark of UTF-8. Invalid UTF-8 stays
/// invalid, so that the caller can refuse it and name the line.
pub fn to_utf8(bytes: impl Read) -> impl Read {
    DecodeReaderBytesBuilder::new()
        .utf8_passthru(true)
        .strip_bom(true)
        .build(bytes)
}

/// Returns the first bytes, and a reader that still starts with them.
fn peek(mut bytes: impl Read + 'static) -> io::Result<(Vec<u8>, Box<dyn Read>)> {
    const HEAD_BYTES: u64 = 512;
    let mut head = Vec::new();
    bytes.by_ref().take(HEAD_BYTES).read_to_end(&mut head)?;
    Ok((head.clone(), Box::new(Cursor::new(head).chain(bytes))))
}

/// Measures the content before it returns any, so that an oversized file takes no memory.
fn decompress(mut bytes: impl Read, limit: u64) -> io::Result<impl Read> {
    let mut compressed = Vec::new();
    bytes.read_to_end(&mut compressed)?;
    // One byte more than the limit is enough to show an excess.
    let mut content = MultiGzDecoder::new(&compressed[..]).take(limit + 1);
    match io::copy(&mut content, &mut io::sink()) {
        Ok(size) if size > limit => Err(invalid(format!("after decompression, {}", too_large()))),
        Ok(_) => Ok(MultiGzDecoder::new(Cursor::new(compressed))),
        Err(_) => Err(invalid(
            "the gzip data is damaged or cut off; copy the file again",
        )),
    }
}

/// Fails after `left` bytes, where [`Read::take`] would cut the input silently.
struct Limited {
    bytes: Box<dyn Read>,
    left: u64,
}

impl Read for Limited {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.bytes.read(buffer)?;
        self.left = self.left.checked_sub(count as u64).ok_or_else(too_large)?;
        Ok(count)
    }
}

fn too_large() -> io::Error {
    invalid(format!(
        "the file exceeds the limit of {} GiB; split it",
        MAX_BYTES >> 30
    ))
}

pub(super) fn invalid(problem: impl Into<String>) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, problem.into())
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::read::GzEncoder;

    use super::*;

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut compressed = Vec::new();
        let mut encoder = GzEncoder::new(bytes, Compression::fast());
        encoder.read_to_end(&mut compressed).unwrap();
        compressed
    }

    fn text(bytes: &[u8], limit: u64) -> Result<String, ErrorKind> {
        let decoded = unpack(Box::new(Cursor::new(bytes.to_vec())), limit);
        let text = decoded.and_then(io::read_to_string);
        text.map_err(|error| error.kind())
    }

    #[test]
    fn utf16_is_read_in_both_orders_but_only_with_a_mark() {
        let plain = "name: zürich-🌍\n";
        for order in [u16::to_le_bytes, u16::to_be_bytes] {
            let marked = format!("\u{feff}{plain}");
            let bytes: Vec<u8> = marked.encode_utf16().flat_map(order).collect();
            assert_eq!(text(&bytes, 100).as_deref(), Ok(plain));
            assert_eq!(text(&gzip(&bytes), 100).as_deref(), Ok(plain));
            assert_eq!(text(&bytes[2..], 100), Err(ErrorKind::InvalidData));
        }
    }

    #[test]
    fn invalid_utf8_is_not_replaced() {
        for bytes in [&b"a\xfc"[..], b"\xef\xbb\xbfa\xfc"] {
            assert_eq!(text(bytes, 100), Err(ErrorKind::InvalidData), "{bytes:?}");
        }
    }

    /// A pod's termination message can have this character.
    #[test]
    fn the_replacement_character_is_valid_in_each_encoding() {
        for bytes in ["\u{fffd}".as_bytes(), b"\xff\xfe\xfd\xff"] {
            assert_eq!(text(bytes, 100).as_deref(), Ok("\u{fffd}"));
        }
    }

    #[test]
    fn the_limit_is_exact_before_and_after_decompression() {
        let plain = "a".repeat(1000);
        let halves = gzip(&plain.as_bytes()[..500]).repeat(2);
        for bytes in [plain.as_bytes(), &halves] {
            assert_eq!(text(bytes, 1000), Ok(plain.clone()));
            assert_eq!(text(bytes, 999), Err(ErrorKind::InvalidData));
        }
    }

    #[test]
    fn only_many_tiny_items_are_too_dense() {
        let fits = |item: &str, count| check_density(item.repeat(count).as_bytes()).is_ok();
        assert!(fits("0,", FREE_ITEMS));
        assert!(fits(
            r#"{"pod":"p1","node":"n1","ip":"10.0.0.1"},"#,
            FREE_ITEMS
        ));
        for item in ["0,", "{},", "- 0\n", "-\n"] {
            assert!(!fits(item, 2 * FREE_ITEMS), "{item}");
        }
    }

    #[test]
    fn cut_off_gzip_and_binary_data_are_refused() {
        let compressed = gzip(b"kind: List\n");
        for bytes in [
            &compressed[..compressed.len() - 1],
            &[0; 8],
            b"PK\x03\x04\x14\0",
        ] {
            assert_eq!(text(bytes, 100), Err(ErrorKind::InvalidData));
        }
    }
}
