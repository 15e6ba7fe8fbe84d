//! Prints JSON and YAML. Their values stay as they are, but no character in them steers a terminal.

use std::io::{self, BufWriter, Write};

use serde::Serialize;
use zonewise_hints::words::steers_terminal;

pub(in crate::cli) fn json(value: &impl Serialize) -> io::Result<()> {
    let mut out = BufWriter::new(io::stdout().lock());
    write_json(&mut out, value)?;
    out.flush()
}

/// Prints compact JSON after a `prefix`.
pub(in crate::cli) fn json_line(
    out: &mut impl Write,
    prefix: &str,
    value: &impl Serialize,
) -> io::Result<()> {
    write!(out, "{prefix}")?;
    serde_json::to_writer(Escaping(&mut *out), value)?;
    writeln!(out)
}

/// Prints one document of a stream.
pub(in crate::cli) fn yaml(out: &mut impl Write, value: &impl Serialize) -> io::Result<()> {
    let text = serde_saphyr::to_string(value).map_err(io::Error::other)?;
    writeln!(out, "---")?;
    // The library leaves bidirectional controls in plain text, which has no escapes. JSON is YAML
    // too.
    if text.contains(needs_escape) {
        return write_json(out, value);
    }
    writeln!(out, "{}", text.trim_end())
}

fn write_json(out: &mut impl Write, value: &impl Serialize) -> io::Result<()> {
    serde_json::to_writer_pretty(Escaping(&mut *out), value)?;
    writeln!(out)
}

/// A line break inside a value is escaped or indented already.
fn needs_escape(c: char) -> bool {
    c != '\n' && steers_terminal(c)
}

/// serde_json escapes only the controls below U+0020, and writes whole characters. The others can
/// be only in its strings, where an escape has the same value.
struct Escaping<W>(W);

impl<W: Write> Write for Escaping<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut text = str::from_utf8(bytes).map_err(io::Error::other)?;
        while let Some((start, c)) = text.char_indices().find(|(_, c)| needs_escape(*c)) {
            write!(self.0, "{}\\u{:04x}", &text[..start], u32::from(c))?;
            text = &text[start + c.len_utf8()..];
        }
        self.0.write_all(text.as_bytes())?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}
