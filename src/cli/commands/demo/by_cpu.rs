//! The webhook's two answers without any load: complete hints from the zones' CPU, or none at all.
//!
//! The cluster and the reviews are those that examples/README.md sends with curl.

use std::io::{self, Write};
use std::path::Path;
use std::sync::Arc;

use jiff::Timestamp;
use json_patch::Patch;
use serde_json::Value;
use zonewise_files::{Input, Objects};
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::settings::Settings;
use zonewise_hints::words;
use zonewise_report::{CapacityReport, Filter, Report};
use zonewise_server::status::StatusState;

use super::comparison::is_as_planned;
use super::server::DemoServer;
use crate::cli::render;
use crate::cli::support::Failure;

const CLUSTER: &str = include_str!("../../../../examples/cluster.yaml");
const HINTED: &str = include_str!("../../../../examples/reviews/hints.json");
const STRIPPED: &str = include_str!("../../../../examples/reviews/strip.json");

/// What the running webhook has answered to each review.
pub(super) struct ByCpu {
    hinted: Answer,
    stripped: Answer,
}

struct Answer {
    patch: Patch,
    capacity: CapacityReport,
    /// A response has no reason, so this comes from the plan for the same slice.
    cause: String,
}

impl ByCpu {
    pub(super) async fn play() -> Result<Self, Failure> {
        let mut objects = Input::parse(Path::new("examples/cluster.yaml"), CLUSTER)?.objects;
        Ok(Self {
            hinted: answer(&mut objects, HINTED).await?,
            stripped: answer(&mut objects, STRIPPED).await?,
        })
    }

    pub(super) fn show(&self, out: &mut impl Write) -> io::Result<()> {
        let zones = self.hinted.capacity.zones.iter();
        let shares: Vec<String> = zones
            .map(|zone| format!("{} {}", zone.name, words::share(Some(zone.share))))
            .collect();
        let text = format!("Hints by CPU, in another cluster: {}.", shares.join(", "));
        render::wrapped(out, render::BOLD, &text)?;
        let text = "A slice of four pods with topology-mode: Auto gets complete hints:";
        super::show_patch(out, text, &self.hinted.patch)?;
        let text = "Two of them go, and the webhook strips all hints:";
        super::show_patch(out, text, &self.stripped.patch)?;
        render::wrapped(out, render::PLAIN, &format!("Why: {}", self.stripped.cause))?;
        writeln!(out)
    }
}

/// Makes the slice of `review` the only one of `objects`, and sends it to a webhook for them.
async fn answer(objects: &mut Objects, review: &str) -> Result<Answer, Failure> {
    let review: Value = serde_json::from_str(review)?;
    objects.slices = vec![review["request"]["object"].clone()];
    let writer = objects.load(StoreRules::default(), Timestamp::now());
    let settings = Arc::new(Settings::default());
    let plan = Report::new(&writer.cluster(), &settings, objects, &Filter::default());
    let mut services = plan.services.into_iter();
    let service = services.find(|service| !service.stored.is_empty());
    let service = service.expect("the cluster has the Service of the review");

    let any_port = Some(0);
    let page = StatusState::new(writer.cluster(), settings);
    let demo = DemoServer::start(page, &writer, any_port)?;
    let patch = demo.send(&review).await?;
    let mut stored = objects.slices[0].clone();
    json_patch::patch(&mut stored, &patch)?;
    if !is_as_planned(&stored, &service.stored[0]) {
        let uid = &review["request"]["uid"];
        return Err(Failure::failed(format!(
            "the response to {uid} differs from the plan"
        )));
    }
    Ok(Answer {
        patch,
        capacity: plan.capacity,
        cause: service.cause,
    })
}
