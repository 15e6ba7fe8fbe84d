//! `explain --live`: builds the report from a replica's answers.

use std::collections::BTreeMap;
use std::sync::Arc;

use zonewise_client::data_plane::Detection;
use zonewise_client::status_api::list::Detail;
use zonewise_client::status_api::load::LoadState;
use zonewise_client::status_api::summary::ReplicaSummary;
use zonewise_client::status_api::timeline::TimelineReport;
use zonewise_client::status_api::traffic::TrafficSummary;
use zonewise_hints::words;
use zonewise_report::{
    Category, Condition, Filter, MeasuredReport, Report, SCHEMA_VERSION, ServiceReport, ServiceRow,
    Sort, Totals,
};

use super::fail_on::{Basis, FailOn, Loads};
use super::services::{self, ServiceArgs};
use super::{ExplainArgs, ExplainOutput, events, needed_help};
use crate::cli::reading::view::bytes::ByteStatus;
use crate::cli::support::{Failure, warn};
use crate::replicas::live::LiveReplica;

pub(super) async fn explain(args: &ExplainArgs) -> Result<(), Failure> {
    if matches!(args.output, ExplainOutput::Slices) {
        return Err(Failure::usage(
            "-o slices needs complete EndpointSlices, which replicas do not keep; remove --live",
        ));
    }
    if args.fail_on.contains(&FailOn::Invalid) {
        return Err(Failure::usage(
            "--fail-on invalid needs all annotations, which replicas do not keep; remove --live",
        ));
    }
    if args.asks_for_preview() {
        return Err(Failure::usage(
            "--safety-net asks for a preview, and --live for what the installation does; remove one of them",
        ));
    }
    let connection = args.cluster.connect().await?;
    let filter = args.services.filter(Some(connection.namespace), None)?;
    let mut replica = LiveReplica::find(&args.replicas.installation(), &connection.client).await?;
    let known = known_names(&replica, &args.services, &filter).await?;
    // Unlike files, a replica has the whole cluster, so the input is complete.
    let mut if_empty = services::empty_message(&filter, &known, None);
    let load = replica.summary.load.as_ref();
    if args.needed_help {
        if_empty = needed_help::empty_message(load, &replica.pod.name)?;
        replica.only_needed_help = true;
    }
    let detection = Detection::without_nodes(&connection.client).await;
    replica.data_plane = detection.data_plane();
    // `show` consumes the replica, but this note and the warnings come last.
    let note = needed_help::note(load, &replica.pod.name, args.needed_help);
    let warnings = replica.warnings();
    let traffic = replica.summary.traffic.as_ref();
    if let Some(warning) = traffic.and_then(TrafficSummary::warning) {
        warn(&warning);
    }
    let mut basis = Basis {
        has_samples: replica.summary.totals.measured.is_some(),
        bytes: traffic.map(|traffic| ByteStatus::of_replica(traffic, &replica.summary.totals)),
        stored_rewrites: replica.summary.rewrites.slices,
        ..Basis::default()
    };
    prepare_gate(args, &replica, &filter, &mut basis).await?;
    if args.services.selection.has_names() {
        basis.events = events::read(&connection.client, &known).await;
    }
    let explained = show(args, replica, &detection, &filter, &if_empty, basis).await;
    // Scripts take an empty standard output of `--problems` to mean that all is well.
    if let Some(note) = note
        && args.is_text()
        && !args.services.selection.has_names()
    {
        anstream::eprintln!("{}", words::printable(&note));
    }
    for (problem, advice) in warnings {
        warn(&format!("{problem}; {advice}"));
    }
    explained
}

/// Adds what `--fail-on` must know of the selected Services, whether or not they are listed.
async fn prepare_gate(
    args: &ExplainArgs,
    replica: &LiveReplica,
    filter: &Filter,
    basis: &mut Basis,
) -> Result<(), Failure> {
    if args.fail_on.is_empty() {
        return Ok(());
    }
    if let Some(problem) = replica.staleness() {
        return Err(Failure::usage(format!(
            "--fail-on can't be checked: {problem}"
        )));
    }
    let selection = Filter {
        problems: false,
        ..filter.clone()
    };
    // Like `--problems`, `--needed-help` lists nothing if all is well.
    basis.selects_nothing = !args.needed_help && names(replica, &selection).await?.is_empty();
    if args.fail_on.contains(&FailOn::Overload) {
        let records: Vec<ServiceReport> = replica.services(&selection, Detail::Full).await?;
        basis.set_facts(records.iter().map(|record| &record.row));
        basis.loads = Loads::of_replica(&records);
    }
    Ok(())
}

/// Like `ExplainArgs::show`, but asks the replica for the detail that the output needs.
async fn show(
    args: &ExplainArgs,
    replica: LiveReplica,
    detection: &Detection,
    filter: &Filter,
    if_empty: &str,
    mut basis: Basis,
) -> Result<(), Failure> {
    let announce = |mut rows: Vec<&ServiceRow>| {
        rows.retain(|row| filter.keeps(row));
        args.announce_data_plane(detection, rows.iter().copied().cloned());
        warn_of_failing_load(&replica.summary, rows.iter().copied());
    };
    if !args.is_list() {
        let load = replica.summary.load.as_ref();
        let measures = load.is_some_and(|it| it.state != LoadState::Off);
        let mut records: Vec<ServiceReport> = replica.services(filter, Detail::Full).await?;
        for record in &mut records {
            explain_unmeasured(&replica.summary.totals, &mut record.row);
            // A leader measures only the Services that it hints.
            if let Some(verdict) = &mut record.verdict
                && measures
                && verdict.state == Condition::NotMeasured
                && record.row.ready_endpoints > 0
            {
                verdict.message += " Without --live, zonewise explain takes a sample.";
            }
        }
        announce(records.iter().map(|record| &record.row).collect());
        // Each timeline takes a request, so only named Services get theirs.
        if args.services.selection.has_names() {
            basis.timelines = timelines(&replica, &records).await?;
        }
        let mut report = report(replica.summary, records, filter, args.sort(), |record| {
            &record.row
        });
        let rest = services::cut(&mut report.services, args.services.limit, |it| &it.row);
        let rest: Vec<ServiceRow> = rest.into_iter().map(|it| it.row).collect();
        return args.show_full(&report, &rest, if_empty, basis);
    }
    let mut rows: Vec<ServiceRow> = replica.services(filter, Detail::Rows).await?;
    for row in &mut rows {
        explain_unmeasured(&replica.summary.totals, row);
    }
    announce(rows.iter().collect());
    let mode = replica.summary.mode;
    let report = report(replica.summary, rows, filter, args.sort(), |row| row);
    args.show_list(report, filter, if_empty, mode, basis)
}

/// Returns the names of the requested Services. If a name or namespace is not found, reads all Services to suggest an
/// alternative.
async fn known_names(
    replica: &LiveReplica,
    args: &ServiceArgs,
    filter: &Filter,
) -> Result<Vec<Arc<str>>, Failure> {
    // A Service exists even if the labels or `--problems` leave it out.
    let requested = Filter {
        selector: None,
        problems: false,
        ..filter.clone()
    };
    let mut known = names(replica, &requested).await?;
    if known.is_empty() || args.selection.check_exist(filter, &known).is_err() {
        known = names(replica, &Filter::default()).await?;
        args.selection.check_exist(filter, &known)?;
    }
    Ok(known)
}

/// Warns of a problem of the source only if one of the `rows` lacks samples.
fn warn_of_failing_load<'a>(summary: &ReplicaSummary, rows: impl Iterator<Item = &'a ServiceRow>) {
    let mut reasons = rows.filter_map(|row| row.measured.as_ref()?.reason.as_deref());
    if let Some(load) = &summary.load
        && let Some(problem) = &load.problem
        && reasons.any(|reason| matches!(reason, "MissingSamples" | "StaleSamples"))
    {
        warn(&format!("measuring fails: {}", problem.message));
    }
}

/// The timelines of the Services that have one, by `namespace/name`.
async fn timelines(
    replica: &LiveReplica,
    records: &[ServiceReport],
) -> Result<BTreeMap<String, TimelineReport>, Failure> {
    let mut timelines = BTreeMap::new();
    for record in records {
        let service = record.row.key();
        // A Service has a record for each address type.
        if !timelines.contains_key(&service)
            && let Some(timeline) = replica.timeline(&service).await?
        {
            timelines.insert(service, timeline);
        }
    }
    Ok(timelines)
}

async fn names(replica: &LiveReplica, filter: &Filter) -> Result<Vec<Arc<str>>, Failure> {
    let rows: Vec<ServiceRow> = replica.services(filter, Detail::Rows).await?;
    let mut names: Vec<_> = rows.iter().map(|row| row.key().into()).collect();
    // A Service has a row for each address type.
    names.dedup();
    Ok(names)
}

/// Gives a reason to a Service with hints that the leader does not measure, although it measures others. `totals` are the leader's.
/// Scripts read it as `measured.reason`.
fn explain_unmeasured(totals: &Totals, row: &mut ServiceRow) {
    if totals.measured.is_none() || row.measured.is_some() {
        return;
    }
    let why = match row.category {
        Category::LeftToKubernetes => "the leader measures only opted-in Services",
        Category::Hinted => "the leader has no sample",
        _ => return,
    };
    row.measured = Some(Arc::new(MeasuredReport {
        why: Some(format!("{why}, but explain without --live takes a sample").into()),
        reason: Some("NotMeasured".into()),
        ..MeasuredReport::default()
    }));
}

/// Filters and sorts the replica's Services, and computes the totals of those that remain.
fn report<S>(
    summary: ReplicaSummary,
    mut services: Vec<S>,
    filter: &Filter,
    sort: Sort,
    row: fn(&S) -> &ServiceRow,
) -> Report<S> {
    services.retain(|service| filter.keeps(row(service)));
    services.sort_by(|a, b| sort.compare(row(a), row(b)));
    Report {
        schema_version: SCHEMA_VERSION,
        capacity: summary.capacity,
        opted_in_services: summary.opted_in_services,
        totals: Totals::of(services.iter().map(row)),
        services,
    }
}

#[cfg(test)]
mod tests {
    use zonewise_files::Objects;
    use zonewise_hints::cluster::store::StoreRules;
    use zonewise_hints::settings::Settings;
    use zonewise_report::{Depth, NetReports, Reporter};

    use super::*;
    use crate::builders::{Build as _, service};
    use crate::cli::render;

    #[test]
    fn a_dash_beside_measured_loads_has_a_reason() {
        let mut objects = Objects::read(&["examples/cluster.yaml".into()]).unwrap();
        let near = service("near").distribution("PreferSameZone");
        objects
            .add_text("near".as_ref(), &near.to_string())
            .unwrap();
        let writer = objects.load(StoreRules::default(), jiff::Timestamp::now());
        let cluster = writer.cluster();
        let settings = Settings::default();
        let reporter = Reporter::new(&cluster, &settings, Depth::Decisions);
        let mut rows = ["shop/near", "shop/web"].map(|name| reporter.rows(name).remove(0));
        explain_unmeasured(&Totals::of(rows.iter()), &mut rows[0]);
        assert_eq!(rows[0].measured, None, "the leader measures nothing");

        rows[1].measured = Some(Arc::new(MeasuredReport {
            worst_overload: Some(0.1),
            ..MeasuredReport::default()
        }));
        let totals = Totals::of(rows.iter());
        for row in &mut rows {
            explain_unmeasured(&totals, row);
        }
        assert_eq!(rows[1].measured_overload(), Some(0.1));
        let why = rows[0].measured.as_ref().and_then(|it| it.why.as_deref());
        let mut out = Vec::new();
        render::rows(&mut out, &rows, &NetReports::default(), 200).unwrap();
        let text = String::from_utf8(out).unwrap();
        let text = anstream::adapter::strip_str(&text).to_string();
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains(why.unwrap()), "{text}");
    }
}
