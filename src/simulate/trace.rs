//! Reads and writes traces. A trace lists changes to a cluster's nodes and one Service's pods, as JSON lines.
//!
//! `docs/simulate.md` describes the format.

use std::collections::BTreeSet;
use std::io::{self, BufRead, Read as _, Write};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::event::Event;
use super::world::{TraceFault, World, refuse};
use zonewise_core::words::printable;

/// The only supported version of the format.
pub(crate) const VERSION: u32 = 1;

/// The first line of a trace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct Header {
    /// [`VERSION`].
    pub version: u32,
    /// Set if the trace was generated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// All zones that nodes may use.
    pub zones: Vec<String>,
}

/// A validated trace: its events apply in order without errors.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Trace {
    /// What it begins with.
    pub header: Header,
    /// The first is [`Event::Start`], and no other.
    pub events: Vec<Event>,
}

/// Formatted as `file:line: field: problem`.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct TraceError(String);

/// Reads every trace of a file; `file` is its name for errors.
pub(crate) fn read(file: &str, mut lines: impl BufRead) -> Result<Vec<Trace>, TraceError> {
    let mut reader = Reader::default();
    let mut number = 0;
    let mut read_all = || {
        while let Some(line) = next_line(&mut lines, &mut number)? {
            reader.take(&line)?;
        }
        reader.finish()
    };
    read_all().map_err(|TraceFault { field, problem }| {
        let (field, problem) = (printable(&field), printable(&problem));
        let colon = if field.is_empty() { "" } else { ": " };
        TraceError(format!("{file}:{number}: {field}{colon}{problem}"))
    })
}

/// A start with a million pods fits; what never ends a line does not fill the memory.
const LONGEST_LINE: u64 = 256 << 20;

/// Reads a line and counts it; the end of the file counts only where there is no line.
fn next_line(lines: &mut impl BufRead, number: &mut usize) -> Result<Option<String>, TraceFault> {
    let mut line = Vec::new();
    let read = lines.take(LONGEST_LINE).read_until(b'\n', &mut line);
    if !matches!(read, Ok(0)) || *number == 0 {
        *number += 1;
    }
    match read {
        Ok(0) => Ok(None),
        Ok(bytes) if bytes as u64 == LONGEST_LINE => {
            refuse("", format!("is longer than {} MiB", LONGEST_LINE >> 20))
        }
        Ok(_) => match String::from_utf8(line) {
            Ok(line) => Ok(Some(line)),
            Err(_) => refuse("", "can't be read: it is not UTF-8"),
        },
        Err(error) => refuse("", format!("can't be read: {error}")),
    }
}

#[derive(Default)]
struct Reader {
    traces: Vec<Trace>,
    world: World,
}

impl Reader {
    fn take(&mut self, line: &str) -> Result<(), TraceFault> {
        if line.trim().is_empty() {
            return Ok(());
        }
        let value: serde_json::Value = match serde_json::from_str(line) {
            Ok(value) => value,
            Err(error) => return refuse("", format!("no line of JSON: {error}")),
        };
        let Some(header) = value.get("header") else {
            return self.add(parse("", &value)?);
        };
        if value.as_object().is_some_and(|line| line.len() > 1) {
            return refuse("header", "must stand in a line of its own");
        }
        self.begin(parse("header", header)?)
    }

    fn begin(&mut self, header: Header) -> Result<(), TraceFault> {
        self.check_last()?;
        let version = header.version;
        if version != VERSION {
            let problem =
                format!("{version} is not known here; this zonewise reads version {VERSION}");
            return refuse("header.version", problem);
        }
        let zones: BTreeSet<&String> = header.zones.iter().collect();
        if zones.is_empty() || zones.len() < header.zones.len() || zones.contains(&String::new()) {
            let problem = "must name each zone once, and at least one";
            return refuse("header.zones", problem);
        }
        self.world = World::new(&header.zones);
        let events = Vec::new();
        self.traces.push(Trace { header, events });
        Ok(())
    }

    fn add(&mut self, event: Event) -> Result<(), TraceFault> {
        let Some(trace) = self.traces.last_mut() else {
            return refuse("", "a trace begins with a line {\"header\":…}");
        };
        if trace.events.is_empty() != matches!(event, Event::Start { .. }) {
            let problem = "is the one event behind the header, and no other is it";
            return refuse("start", problem);
        }
        if let Err(fault) = self.world.apply(&event) {
            return refuse(format!("{}.{}", event.word(), fault.field), fault.problem);
        }
        trace.events.push(event);
        Ok(())
    }

    fn check_last(&self) -> Result<(), TraceFault> {
        match self.traces.last() {
            Some(trace) if trace.events.is_empty() => {
                refuse("start", "is missing behind the header")
            }
            _ => Ok(()),
        }
    }

    fn finish(&mut self) -> Result<Vec<Trace>, TraceFault> {
        self.check_last()?;
        if self.traces.is_empty() {
            return refuse("header", "is missing: the file has no trace");
        }
        Ok(std::mem::take(&mut self.traces))
    }
}

/// Reads a value; an error names the field below `parent`.
fn parse<T: DeserializeOwned>(parent: &str, value: &serde_json::Value) -> Result<T, TraceFault> {
    serde_path_to_error::deserialize(value).map_err(|error| {
        let path = error.path().to_string();
        let field = match (parent, path.as_str()) {
            (parent, ".") => parent.to_owned(),
            ("", path) => path.to_owned(),
            (parent, path) => format!("{parent}.{path}"),
        };
        let problem = error.into_inner().to_string();
        TraceFault { field, problem }
    })
}

/// Writes a trace as it is read.
///
/// # Errors
/// When the lines can't be written.
pub(crate) fn write(out: &mut (impl Write + ?Sized), trace: &Trace) -> io::Result<()> {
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
        read("a.jsonl", lines.join("\n").as_bytes()).unwrap_err().0
    }

    #[test]
    fn what_is_written_is_read_again() {
        let text = format!("{HEADER}\n{START}\n{{\"podRemoved\":{{\"pod\":\"p1\"}}}}\n");
        let traces = read("a.jsonl", text.as_bytes()).unwrap();
        let mut written = Vec::new();
        write(&mut written, &traces[0]).unwrap();
        assert_eq!(String::from_utf8(written).unwrap(), text);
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
            "a.jsonl:1: header.version: 2 is not known here; this zonewise reads version 1"
        );
        assert!(problem(&[HEADER, START, "{"]).starts_with("a.jsonl:3: no line of JSON: "));
        assert!(
            problem(&[HEADER, START, r#"{"podRemoved":{}}"#])
                .starts_with("a.jsonl:3: podRemoved: missing field `pod`")
        );
        assert!(
            problem(&[HEADER, START, r#"{"podGone":{}}"#]).contains("unknown variant `podGone`")
        );
    }

    #[test]
    fn a_trace_has_a_header_and_one_start_behind_it() {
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
            "a.jsonl:1: start: is missing behind the header"
        );
        assert!(problem(&[HEADER, START, START]).starts_with("a.jsonl:3: start: "));
        assert!(
            problem(&[HEADER, r#"{"podRemoved":{"pod":"p1"}}"#]).starts_with("a.jsonl:2: start: ")
        );
    }
}
