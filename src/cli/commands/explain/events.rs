//! Reads and prints the Events that zonewise has posted on a Service. They outlast a leader.

use std::collections::BTreeMap;
use std::io::{self, Write};

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Event;
use kube::api::ListParams;
use kube::{Api, Client};
use serde::Serialize;
use zonewise_client::api::{ApiError, for_each};
use zonewise_hints::cluster::split;
use zonewise_hints::words;
use zonewise_server::controller::events::CONTROLLER;

use crate::cli::render::{BOLD, DIM, Indent, PLAIN, paragraph, wrapped};
use crate::cli::support::warn;

/// The newest Events that a report has of each Service.
const MAX_EVENTS: usize = 10;

/// By `namespace/name`, the oldest first. `None` if they can't be read.
pub(super) type Events = BTreeMap<String, Option<Vec<PastEvent>>>;

#[derive(Serialize)]
pub(super) struct PastEvent {
    time: Timestamp,
    reason: String,
    message: String,
}

/// Takes one call for each of the `services`.
pub(super) async fn read(client: &Client, services: &[impl AsRef<str>]) -> Events {
    let names = services.iter().map(AsRef::as_ref);
    let mut all: Events = names.clone().map(|it| (it.to_owned(), None)).collect();
    for service in names {
        match read_one(client, service).await {
            Ok(events) => {
                all.insert(service.to_owned(), Some(events));
            }
            Err(error) if error.is_refusal() => {}
            Err(ApiError::NotFound(_)) => {
                all.remove(service);
            }
            Err(error) => {
                warn(&format!("the Events of {service} can't be read: {error}"));
                break;
            }
        }
    }
    all
}

async fn read_one(client: &Client, service: &str) -> Result<Vec<PastEvent>, ApiError> {
    let (namespace, name) = split(service);
    let api: Api<Event> = Api::namespaced(client.clone(), namespace);
    let selector = format!(
        "involvedObject.kind=Service,involvedObject.name={name},reportingComponent={CONTROLLER}"
    );
    let mut events = Vec::new();
    let add = |event: Event| {
        events.extend(event.event_time.map(|time| PastEvent {
            time: time.0,
            reason: event.reason.unwrap_or_default(),
            message: event.message.unwrap_or_default(),
        }));
    };
    for_each(&api, ListParams::default().fields(&selector), add).await?;
    events.sort_by_key(|it| it.time);
    Ok(events.split_off(events.len().saturating_sub(MAX_EVENTS)))
}

pub(super) fn print(out: &mut impl Write, all: &Events) -> io::Result<()> {
    for (service, events) in all {
        writeln!(out)?;
        wrapped(out, BOLD, &format!("Events of {service}"))?;
        let Some(events) = events else {
            let text = "You may not list Events, or the API server has failed.";
            paragraph(out, DIM, Indent::BLOCK, text)?;
            continue;
        };
        if events.is_empty() {
            paragraph(out, PLAIN, Indent::BLOCK, "No Event of zonewise is stored.")?;
        }
        for event in events {
            let text = format!("{:.0}: {}", event.time, words::printable(&event.message));
            paragraph(out, PLAIN, Indent::BULLET, &text)?;
        }
        let note = "Kubernetes keeps Events for an hour, unless the cluster sets another time.";
        paragraph(out, DIM, Indent::BLOCK, note)?;
    }
    Ok(())
}
