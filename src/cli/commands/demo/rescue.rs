//! The sample Service `checkout` loses a pod, and the safety net lets its zone borrow others.
//!
//! Only the demand is made up. The load loop measures it, and the running webhook sets the hints.

use std::io::{self, Write};

use jiff::Timestamp;
use json_patch::Patch;
use serde_json::{Value, json};
use zonewise_files::{Input, typed_slice};
use zonewise_hints::cluster::store::Writer;
use zonewise_hints::settings::Settings;
use zonewise_hints::words;
use zonewise_load::{NamespaceLoad, Tracker};
use zonewise_server::status::{Replay, StatusState};

use super::demand::{DemoDemand, LIMIT};
use super::sample;
use super::server::DemoServer;
use crate::cli::render::{self, Cell, Column, Table};
use crate::cli::support::Failure;

pub(super) const SERVICE: &str = "shop/checkout";

/// It matches the samples in `examples/demo.yaml`.
const DEMAND: DemoDemand = DemoDemand([("zone-a", 0.6), ("zone-b", 0.6), ("zone-c", 0.6)]);

/// The length of the timeline, and the window in which the pod is lost.
const WINDOWS: u32 = 20;
const LOST_IN: u32 = 15;

/// The Service's slice at each step.
pub(super) struct Rescue {
    /// With all pods, and with what the load loop has stored.
    healthy: Value,
    /// As Kubernetes writes it without the lost pod.
    pub sent: Value,
    patch: Patch,
    helped: Value,
    /// The time of the samples in the file.
    sampled_at: Timestamp,
}

impl Rescue {
    /// Starts a webhook of its own, so that the status page never sees the cluster before the loss.
    pub(super) async fn play(input: &Input) -> Result<Self, Failure> {
        let mut writer = sample::load(&input.objects);
        let sampling = input.sampling.as_ref().expect("the sample has metrics");
        let cluster = writer.cluster();
        let settings = Settings::default();
        let load = NamespaceLoad::new(&cluster, &settings, &sampling.samples["shop"]);
        let mut healthy = sample::slice_of(&input.objects, SERVICE);
        let observation = Tracker::default().observe(&load, &SERVICE.into(), sampling.now);
        for (_, weights) in &observation.writes {
            sample::store_weights(&mut healthy, weights);
        }
        writer.apply_slice(&typed_slice(&healthy).unwrap_or_default());

        let any_port = Some(0);
        let demo = DemoServer::start(
            StatusState::new(cluster, settings.into()),
            &writer,
            any_port,
        )?;
        let mut sent = healthy.clone();
        sent["endpoints"].as_array_mut().expect("it has pods").pop();
        let patch = demo.patch_for(&sent).await?;
        let mut helped = sent.clone();
        json_patch::patch(&mut helped, &patch)?;
        Ok(Self {
            healthy,
            sent,
            patch,
            helped,
            sampled_at: sampling.now,
        })
    }

    /// The sample cluster a window after the rescue.
    pub(super) fn aftermath(&self) -> Result<Input, Failure> {
        let mut changes = vec![self.helped.clone()];
        for (pod, cores) in DEMAND.by_pod(&self.helped) {
            changes.push(json!({
                "kind": "PodMetrics",
                "metadata": {"name": pod, "namespace": "shop"},
                "timestamp": (self.sampled_at + Replay::WINDOW).to_string(),
                "window": "15s",
                "containers": [{"name": "app", "usage": {"cpu": format!("{cores:.3}")}}],
            }));
        }
        sample::read(&changes)
    }

    /// Plays the minutes around the rescue into the timeline of `status`, and into its cluster.
    pub(super) fn record(&self, writer: &mut Writer, status: &StatusState) {
        let mut replay = status.replay(SERVICE);
        let start = Timestamp::now() - Replay::WINDOW * WINDOWS;
        for window in 0..=WINDOWS {
            let now = start + Replay::WINDOW * window;
            let slice = if window < LOST_IN {
                &self.healthy
            } else {
                &self.helped
            };
            writer.apply_slice(&typed_slice(slice).unwrap_or_default());
            // The demand stays as it is stored, so the loop has nothing to write.
            replay.observe(&writer.cluster(), &DEMAND.samples(slice, now), now);
        }
    }

    pub(super) fn show(&self, out: &mut impl Write) -> io::Result<()> {
        let text =
            format!("{SERVICE} has PreferSameZone and two pods in each zone. zone-c loses one.");
        render::wrapped(out, render::BOLD, &text)?;
        let steps = [
            ("before", &self.healthy, render::PLAIN),
            ("with PreferSameZone alone", &self.sent, render::RED),
            ("with the safety net", &self.helped, render::GREEN),
        ];
        Table::of(&steps)
            .with(Column::left(""), |(label, ..)| *label)
            .with(
                Column::right("THE FULLEST POD NEEDS"),
                |(_, slice, style)| {
                    let cores = DEMAND.by_pod(slice).into_iter().map(|(_, cores)| cores);
                    let share = words::share(Some(cores.fold(0.0, f64::max) / LIMIT));
                    Cell::styled(*style, format!("{share} of its CPU limit"))
                },
            )
            .print(out, render::width())?;

        let text = "The webhook's patch, in the write that removes the pod:";
        super::show_patch(out, text, &self.patch)?;
        writeln!(out)
    }
}
