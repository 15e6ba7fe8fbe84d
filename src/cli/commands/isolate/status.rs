//! `zonewise isolate` without a zone: shows the isolations that are in force.

use std::io::{self, Write};

use jiff::Timestamp;
use serde_json::json;
use zonewise_hints::cluster::metadata::isolation::Isolation;
use zonewise_hints::words;
use zonewise_report::{IsolatedZoneReport, SCHEMA_VERSION};

use crate::cli::render::{self, Output};
use crate::cli::support::{Failure, ignore_closed_pipe, warn};

pub(super) fn print(isolation: Isolation, is_invalid: bool, output: Output) -> Result<(), Failure> {
    if is_invalid {
        warn("an entry of the annotation zonewise.dev/isolate is invalid and isolates nothing");
    }
    let zones = IsolatedZoneReport::all(&isolation.at(Timestamp::now()));
    let printed = match output {
        Output::Json => {
            render::json(&json!({"schemaVersion": SCHEMA_VERSION, "isolatedZones": zones}))
        }
        Output::Table => print_lines(&mut io::stdout(), &zones),
    };
    printed.or_else(ignore_closed_pipe)
}

fn print_lines(out: &mut impl Write, zones: &[IsolatedZoneReport]) -> io::Result<()> {
    if zones.is_empty() {
        return writeln!(
            out,
            "no zone is isolated; zonewise isolate ZONE --dry-run previews an isolation"
        );
    }
    for zone in zones {
        writeln!(out, "{}", words::printable(&zone.message()))?;
    }
    Ok(())
}
