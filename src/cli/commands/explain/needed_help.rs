//! What `explain --live` says about the Services that had busy pods or a rescue in the last day.

use zonewise_client::status_api::load::{LoadState, LoadSummary, NeededHelp};
use zonewise_hints::words;

use crate::cli::support::Failure;

/// What to say if `--needed-help` selects nothing. Fails if the replica in `pod` can't apply that filter.
pub(super) fn empty_message(load: Option<&LoadSummary>, pod: &str) -> Result<String, Failure> {
    let Some(count) = load.and_then(|load| load.needed_help.as_ref()) else {
        return Err(Failure::usage(unknown(load, pod)));
    };
    let message = format!(
        "no selected Service had busy pods or a rescue {}",
        period(count)
    );
    if count.whole_day {
        return Ok(message);
    }
    Ok(format!(
        "{message}; for earlier times, zonewise explain NAMESPACE/NAME shows a Service's Events"
    ))
}

/// The line below a list. `None` if nothing measures load. `is_filtered` says that the list has only these Services.
pub(super) fn note(load: Option<&LoadSummary>, pod: &str, is_filtered: bool) -> Option<String> {
    let load = load.filter(|load| load.state != LoadState::Off)?;
    let Some(count) = &load.needed_help else {
        return Some(format!("note: {}", unknown(Some(load), pod)));
    };
    let period = period(count);
    if count.services == 0 {
        // The empty list has said so already.
        if is_filtered {
            return None;
        }
        return Some(format!(
            "No measured Service had busy pods or a rescue {period}."
        ));
    }
    let services = words::count(count.services, "Service");
    let next = if is_filtered {
        "To see what happened: zonewise explain --live NAMESPACE/NAME"
    } else {
        "For the list: zonewise explain --live -A --needed-help"
    };
    Some(format!(
        "{services} in the cluster had busy pods or a rescue {period}. {next}"
    ))
}

fn period(count: &NeededHelp) -> String {
    if count.whole_day {
        return "in the last day".to_owned();
    }
    format!("since {}, when this leader began to measure", count.since.0)
}

fn unknown(load: Option<&LoadSummary>, pod: &str) -> String {
    let why = match load.map(|load| load.state) {
        None | Some(LoadState::Off) => "it measures no load; zonewise check says why",
        Some(LoadState::Follower) => "it is not the leader; try again in a few seconds",
        Some(_) => "its first window is running; try again in a minute",
    };
    format!("pod {pod} does not know which Services had busy pods, because {why}")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn load(state: &str, count: Option<Value>) -> LoadSummary {
        let mut load = json!({"state": state, "services": 2, "measured": 2, "learned": 0, "overloaded": [], "holds": [],
            "failingZones": [], "withSlowSamples": 0, "slowCpuTargets": [], "withoutCapacity": 0,
            "busy": [], "stayingSpreads": []});
        if let Some(count) = count {
            load["neededHelp"] = count;
        }
        serde_json::from_value(load).unwrap()
    }

    #[test]
    fn a_replica_without_the_count_never_reads_as_zero_and_refuses_the_filter() {
        for (state, why) in [("Follower", "not the leader"), ("Pending", "first window")] {
            let load = load(state, None);
            let note = note(Some(&load), "z-1", false).unwrap();
            assert!(
                note.contains("does not know") && note.contains(why),
                "{note}"
            );
            assert!(empty_message(Some(&load), "z-1").is_err());
        }
        assert_eq!(note(Some(&load("Off", None)), "z-1", false), None);
        assert!(empty_message(None, "z-1").is_err());
    }

    #[test]
    fn the_note_has_the_count_its_period_and_the_command() {
        let since = "2026-01-05T12:00:00Z";
        let note = |services: usize, whole_day: bool| {
            let count = json!({"services": services, "since": since, "wholeDay": whole_day});
            note(Some(&load("Ok", Some(count))), "z-1", false).unwrap()
        };
        let young = note(2, false);
        assert!(
            young.starts_with("2 Services") && young.contains(since),
            "{young}"
        );
        assert!(young.ends_with("zonewise explain --live -A --needed-help"));
        assert!(note(0, true).ends_with("in the last day."));
    }
}
