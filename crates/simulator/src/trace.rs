//! Reads and writes traces. A trace lists changes to a cluster's nodes and pods, as JSON lines.
//!
//! `examples/README.md` describes the format.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, Read as _, Write};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use zonewise_files::{INNER_MARK, check_density, json_problem};

use super::event::Event;
use super::topology::{FieldError, Topology, invalid};

/// The only supported version of the format.
pub(crate) const VERSION: u32 = 1;

/// The first line of a trace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Header {
    /// Must be [`VERSION`].
    pub version: u32,
    /// Set if the trace was generated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// All zones that nodes may use.
    pub zones: Vec<String>,
    /// The region of each zone. Empty if the trace has no regions.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub regions: BTreeMap<String, String>,
}

/// A validated trace: its events apply in order without errors.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Trace {
    pub header: Header,
    /// The first event is the only [`Event::Start`].
    pub events: Vec<Event>,
}

/// Formatted as `file:line: field: problem`.
#[derive(Debug, thiserror::Error)]
#[error("{file}:{line}: {source}")]
pub struct TraceError {
    file: String,
    line: usize,
    source: FieldError,
}

/// Reads every trace of a file; `file` is its name for errors.
///
/// # Errors
/// [`TraceError`] for the first invalid line.
pub fn read(file: &str, mut lines: impl BufRead) -> Result<Vec<Trace>, TraceError> {
    let mut reader = TraceReader::default();
    let mut number = 0;
    let mut read_all = || {
        while let Some(line) = next_line(&mut lines, &mut number)? {
            // A file may end its lines with a carriage return alone.
            let parts = line.trim_end_matches(['\r', '\n']).split('\r');
            for (index, part) in parts.enumerate() {
                if index > 0 {
                    number += 1;
                }
                reader.read_line(part)?;
            }
        }
        reader.finish()
    };
    read_all().map_err(|source| TraceError {
        file: file.to_owned(),
        line: number,
        source,
    })
}

/// Large enough for a start event with a million pods. The limit bounds memory for input without newlines.
const MAX_LINE_BYTES: u64 = 256 << 20;

/// Reads a line and increments the line `number`. An empty file counts as one line.
fn next_line(lines: &mut impl BufRead, number: &mut usize) -> Result<Option<String>, FieldError> {
    let mut line = Vec::new();
    let read = lines.take(MAX_LINE_BYTES).read_until(b'\n', &mut line);
    if !matches!(read, Ok(0)) || *number == 0 {
        *number += 1;
    }
    match read {
        Ok(0) => Ok(None),
        Ok(bytes) if bytes as u64 == MAX_LINE_BYTES => {
            invalid("", format!("is longer than {} MiB", MAX_LINE_BYTES >> 20))
        }
        Ok(_) => match String::from_utf8(line) {
            Ok(line) => Ok(Some(line)),
            Err(_) => invalid("", "can't be read: it is not UTF-8 or UTF-16"),
        },
        Err(error) => invalid("", format!("can't be read: {error}")),
    }
}

#[derive(Default)]
struct TraceReader {
    traces: Vec<Trace>,
    topology: Topology,
}

impl TraceReader {
    /// Adds one line, which is a header or an event. Skips an empty line.
    fn read_line(&mut self, line: &str) -> Result<(), FieldError> {
        if line.trim().is_empty() {
            return Ok(());
        }
        // A line of many tiny values would take far more memory than its length, so it is refused before it is parsed.
        if let Err(error) = check_density(line.as_bytes()) {
            return invalid("", format!("can't be read: {error}"));
        }
        let value: serde_json::Value = match serde_json::from_str(line) {
            Ok(value) => value,
            // JSON that ends early is probably an event that continues on the next line.
            Err(error) if error.is_eof() => {
                let problem = json_problem(&error);
                return invalid("", format!("{problem}; write each event on one line"));
            }
            Err(_) if line.starts_with('\u{feff}') => return invalid("", INNER_MARK),
            Err(error) => {
                let problem = json_problem(&error);
                let column = error.column();
                return invalid("", format!("{problem}, at column {column}"));
            }
        };
        let Some(header) = value.get("header") else {
            return self.add(parse("", &value)?);
        };
        if value.as_object().is_some_and(|line| line.len() > 1) {
            return invalid("header", "must be on its own line");
        }
        self.begin(parse("header", header)?)
    }

    /// Validates `header` and starts a new trace. The previous trace must have its start event.
    fn begin(&mut self, header: Header) -> Result<(), FieldError> {
        self.require_start()?;
        let version = header.version;
        if version != VERSION {
            let problem =
                format!("{version} is not supported; this zonewise reads version {VERSION}");
            return invalid("header.version", problem);
        }
        let zones: BTreeSet<&String> = header.zones.iter().collect();
        if zones.is_empty() || zones.len() < header.zones.len() || zones.contains(&String::new()) {
            let problem = "must list at least one zone, without duplicates or empty names";
            return invalid("header.zones", problem);
        }
        let regions = &header.regions;
        let is_complete = regions.keys().eq(zones) && !regions.values().any(String::is_empty);
        if !regions.is_empty() && !is_complete {
            let problem = "must map each zone of header.zones, and no other, to a region name";
            return invalid("header.regions", problem);
        }
        self.topology = Topology::new(&header.zones, regions);
        let events = Vec::new();
        self.traces.push(Trace { header, events });
        Ok(())
    }

    /// Validates `event` by applying it to the topology, and appends it to the current trace.
    fn add(&mut self, event: Event) -> Result<(), FieldError> {
        let Some(trace) = self.traces.last_mut() else {
            return invalid("", "a trace begins with a line {\"header\":…}");
        };
        let is_first = trace.events.is_empty();
        let is_start = matches!(event, Event::Start { .. });
        if is_first != is_start {
            let problem = "must occur exactly once, directly after the header";
            return invalid("start", problem);
        }
        if let Err(error) = self.topology.apply(&event) {
            return invalid(format!("{}.{}", event.kind(), error.field), error.problem);
        }
        trace.events.push(event);
        Ok(())
    }

    fn require_start(&self) -> Result<(), FieldError> {
        match self.traces.last() {
            Some(trace) if trace.events.is_empty() => {
                invalid("start", "is missing after the header")
            }
            _ => Ok(()),
        }
    }

    fn finish(&mut self) -> Result<Vec<Trace>, FieldError> {
        self.require_start()?;
        if self.traces.is_empty() {
            return invalid("header", "is missing: the file has no trace");
        }
        Ok(std::mem::take(&mut self.traces))
    }
}

/// Deserializes `value`. The field path in an error starts with `parent`.
fn parse<T: DeserializeOwned>(parent: &str, value: &serde_json::Value) -> Result<T, FieldError> {
    serde_path_to_error::deserialize(value).map_err(|error| {
        let path = error.path().to_string();
        // `serde_path_to_error` writes the empty path as a dot.
        let field = match (parent, path.as_str()) {
            (parent, ".") => parent.to_owned(),
            ("", path) => path.to_owned(),
            (parent, path) => format!("{parent}.{path}"),
        };
        let problem = in_plain_words(&error.into_inner().to_string());
        FieldError { field, problem }
    })
}

/// Replaces the names of Rust's types in a message of serde.
fn in_plain_words(message: &str) -> String {
    let message = message.replacen("unknown variant", "unknown event", 1);
    let Some((found, expected)) = message.rsplit_once(", expected ") else {
        return message;
    };
    let expected = match expected.split(' ').next() {
        Some("u32" | "u64" | "usize") => "a whole number that is not negative",
        Some("struct") => "an object",
        Some("map" | "string") => "an object with one event",
        _ if expected == "a sequence" => "a list",
        _ => expected,
    };
    format!("{found}, expected {expected}")
}

/// # Errors
/// If `out` fails.
pub fn write(out: &mut (impl Write + ?Sized), trace: &Trace) -> io::Result<()> {
    let header = serde_json::to_string(&trace.header)?;
    writeln!(out, r#"{{"header":{header}}}"#)?;
    for event in &trace.events {
        serde_json::to_writer(&mut *out, event)?;
        writeln!(out)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEADER: &str = r#"{"header":{"version":1,"zones":["zone-a","zone-b"]}}"#;
    const START: &str = r#"{"start":{"nodes":[{"node":"n1","zone":"zone-a","milliCpu":2000}],"pods":[{"pod":"p1","node":"n1","ip":"10.0.0.1"}]}}"#;

    fn problem(lines: &[&str]) -> String {
        read("a.jsonl", lines.join("\n").as_bytes())
            .unwrap_err()
            .to_string()
    }

    #[test]
    fn a_trace_round_trips() {
        let text = format!("{HEADER}\n{START}\n{{\"podRemoved\":{{\"pod\":\"p1\"}}}}\n");
        let traces = read("a.jsonl", text.as_bytes()).unwrap();
        let mut written = Vec::new();
        write(&mut written, &traces[0]).unwrap();
        assert_eq!(String::from_utf8(written).unwrap(), text);
    }

    #[test]
    fn every_kind_of_line_end_gives_the_same_trace_and_line_numbers() {
        let clean = read("a.jsonl", [HEADER, START].join("\n").as_bytes()).unwrap();
        for end in ["\r", "\r\n", "\r\r\n"] {
            let text = format!("{HEADER}{end}{START}{end}");
            assert_eq!(read("a.jsonl", text.as_bytes()).unwrap(), clean, "{end:?}");
            let error = read("a.jsonl", (text + "{").as_bytes()).unwrap_err();
            assert_eq!(error.line, 3, "{end:?}");
        }
    }

    #[test]
    fn regions_must_cover_exactly_the_zones() {
        for rest in ["", r#","zone-b":"""#, r#","zone-b":"eu","zone-c":"us""#] {
            let header = HEADER.replace(']', &format!(r#"],"regions":{{"zone-a":"eu"{rest}}}"#));
            assert_eq!(
                problem(&[&header, START]),
                "a.jsonl:1: header.regions: must map each zone of header.zones, and no other, to a region name"
            );
        }
    }

    #[test]
    fn a_file_holds_as_many_traces_as_headers() {
        let text = [HEADER, START, "", HEADER, START].join("\n");
        assert_eq!(read("a.jsonl", text.as_bytes()).unwrap().len(), 2);
    }

    #[test]
    fn errors_name_file_line_and_field() {
        assert_eq!(
            problem(&[
                HEADER,
                START,
                r#"{"podAdded":{"pod":"p2","node":"n1","ip":7}}"#
            ]),
            "a.jsonl:3: podAdded.ip: invalid type: integer `7`, expected IPv4 address"
        );
        assert_eq!(
            problem(&[
                HEADER,
                START,
                r#"{"podAdded":{"pod":"p2","node":"n9","ip":"10.0.0.2"}}"#
            ]),
            "a.jsonl:3: podAdded.node: there is no node n9 now"
        );
        assert_eq!(
            problem(&[&HEADER.replace(":1", ":2")]),
            "a.jsonl:1: header.version: 2 is not supported; this zonewise reads version 1"
        );
        assert!(problem(&[HEADER, START, "{"]).starts_with("a.jsonl:3: invalid JSON: "));
        assert!(
            problem(&[HEADER, START, r#"{"podRemoved":{}}"#])
                .starts_with("a.jsonl:3: podRemoved: missing field `pod`")
        );
        assert!(problem(&[HEADER, START, r#"{"podGone":{}}"#]).contains("unknown event `podGone`"));
    }

    #[test]
    fn a_trace_needs_a_header_followed_by_one_start() {
        assert_eq!(
            problem(&[""]),
            "a.jsonl:1: header: is missing: the file has no trace"
        );
        assert_eq!(
            problem(&[START]),
            "a.jsonl:1: a trace begins with a line {\"header\":…}"
        );
        assert_eq!(
            problem(&[HEADER]),
            "a.jsonl:1: start: is missing after the header"
        );
        assert!(problem(&[HEADER, START, START]).starts_with("a.jsonl:3: start: "));
        assert!(
            problem(&[HEADER, r#"{"podRemoved":{"pod":"p1"}}"#]).starts_with("a.jsonl:2: start: ")
        );
    }
}
