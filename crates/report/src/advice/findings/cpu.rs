//! Findings about the pods' CPU capacity, and about what the load loop does with it.

use zonewise_hints::cluster::facts::suitability::Objection;
use zonewise_hints::cluster::metadata::annotations::{
    CPU_CAPACITY, InvalidValue, OVERLOAD_THRESHOLD, SPREAD, TARGET_CPU, THREADS,
};
use zonewise_hints::cluster::metadata::tuning::Tuning;
use zonewise_hints::cluster::usage::utilization::{BUSY, Pressure};
use zonewise_hints::decide::policy::headroom::Headroom;
use zonewise_hints::decide::policy::{OptInSource, configured_threshold};
use zonewise_hints::planner::counts::ratio;
use zonewise_hints::planner::floor::EVEN;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::reason::Reason;
use zonewise_hints::words::{at_least_of_pods, busiest, share};
use zonewise_load::{
    FALL_WINDOWS, ONE_THREAD, SlowSamples, has_twin_zones, is_overload, would_be_busy,
};

use super::super::Advice;
use crate::trials::dry_run::DryRun;

/// What the load loop has stored, if the Service is planned with it.
fn tuning(advice: &Advice<'_>) -> Option<Tuning> {
    if !advice.run.overall.params.as_ref()?.learns() {
        return None;
    }
    Some(advice.run.snapshot.service()?.stored_weights()?.tuning())
}

/// The tuning, if it has a spread of the load loop's own.
fn own_spread(advice: &Advice<'_>) -> Option<Tuning> {
    let tuning = tuning(advice)?;
    // The leader also stores a fixed spread, so that it can narrow it in steps later.
    if tuning.spread <= advice.run.snapshot.fixed_spread() {
        return None;
    }
    Some(tuning)
}

pub(super) fn start(advice: &Advice<'_>) -> Option<String> {
    let tuning = own_spread(advice)?;
    if !tuning.is_start {
        return None;
    }
    Some(format!(
        "The Service is starting, so each zone is served by {}. {}",
        at_least_of_pods(tuning.spread),
        next_step(advice, tuning)
    ))
}

/// How the load loop goes on from its spread, as far as one sample shows that.
fn next_step(advice: &Advice<'_>, tuning: Tuning) -> String {
    const ONE_CORE: &str =
        "It counts at most one core for a container, unless a sample shows more or you set";
    if advice.has_standby_pods() {
        return "The next step waits until all pods work.".into();
    }
    if advice.run.is_at_first_step() {
        return "This first step gives some pods more traffic than others on purpose, and may exceed \
                the threshold. After a few samples, their load shows each zone's demand."
            .into();
    }
    // The smallest step takes one pod from a zone, and all clients may be in that zone.
    let least_overload = ratio(1, (advice.ready as u64).saturating_sub(1));
    if tuning.spread == EVEN
        && let Some(mean) = advice.run.cpu.pods.and_then(|it| it.mean_fullness())
        && would_be_busy(mean, least_overload)
    {
        return format!(
            "At {} of their CPU capacity, the pods lack headroom for fewer pods in a zone. The spread \
             stays until the load falls or there are more pods.",
            share(Some(mean))
        );
    }
    let mut wait = "";
    if tuning.is_start && tuning.spread == EVEN {
        wait = "The first step waits for a sample of pods that have traffic. ";
    }
    // The leader's own report says what the spread waits for.
    let mut pointer = "";
    if advice.is_one_sample {
        pointer = " zonewise explain --live says what it waits for.";
    }
    let run = advice.run;
    let mut guess = String::new();
    if run.net().is_some() {
        guess = format!(" {ONE_CORE} {CPU_CAPACITY}.");
    } else if !run.snapshot.states_threads() {
        guess = format!(" {ONE_CORE} {THREADS}=several or {CPU_CAPACITY}.");
    }
    format!(
        "{wait}The load loop narrows the spread in steps, and stops if the pods lack headroom for the \
         next.{guess}{pointer}"
    )
}

pub(super) fn missing_spread(advice: &Advice<'_>) -> Option<String> {
    let tuning = own_spread(advice)?;
    if tuning.is_start || !advice.run.needs_write {
        return None;
    }
    let pods = at_least_of_pods(tuning.spread);
    Some(format!(
        "Pods were busy, so each zone should be served by {pods}. The stored hints differ."
    ))
}

/// Plans under a spread say nothing about the usual ones, so there is no advice meanwhile.
pub(super) fn spread(advice: &Advice<'_>) -> Option<String> {
    let tuning = own_spread(advice)?;
    if tuning.is_start || advice.run.needs_write {
        return None;
    }
    let mut stand_in = "";
    if advice.run.overall.params.as_ref()?.stands_in {
        stand_in = " Overlap stands in for the Service's own heuristic until the spread ends.";
    }
    Some(format!(
        "The load loop has spread the traffic, so each zone is served by {}.{stand_in} {}",
        at_least_of_pods(tuning.spread),
        next_step(advice, tuning)
    ))
}

/// Learned weights may be wrong about two zones that use the same pods, and so would advice be that relies on them.
pub(super) fn same_pods(advice: &Advice<'_>) -> Option<String> {
    if advice.run.learned_weights().is_none() || !has_twin_zones(advice.run.snapshot) {
        return None;
    }
    let message = "Two zones use the same pods, so the load does not show which of them sends more. The learned weights may be \
                   wrong about these two.";
    Some(message.into())
}

pub(super) fn full_pod(advice: &Advice<'_>) -> Option<String> {
    Some(advice.run.cpu.full_pod.as_ref()?.message())
}

pub(super) fn pinned_pods(advice: &Advice<'_>) -> Option<String> {
    Some(advice.run.cpu.pinned_pods.as_ref()?.message())
}

pub(super) fn utilization(advice: &Advice<'_>) -> Option<String> {
    let pods = advice.run.cpu.pods?;

    let capacity = match &advice.run.cpu.net.sidecar {
        Some(name) => format!("the {} of its container {name}", pods.basis.noun()),
        None => format!("its {}", pods.basis.noun()),
    };
    let pressure = match pods.pressure {
        Some(Pressure::Busy) => " Some pods are busy while others have headroom.",
        Some(Pressure::Full) => " All pods are nearly full, so hints can't help: add pods or CPU.",
        None => "",
    };
    let message = format!(
        "The busiest pod uses {} of {capacity}, and the average pod {}.{pressure}",
        share(Some(pods.busiest)),
        share(Some(pods.mean))
    );
    // The finding about a full pod names the guess itself.
    if pods.pressure.is_some() && pods.assumes_one_thread && advice.run.cpu.full_pod.is_none() {
        return Some(format!("{message} {ONE_THREAD}"));
    }
    Some(message)
}

pub(super) fn busy_pods(advice: &Advice<'_>) -> Option<String> {
    if !advice.withholds_for_busy_pods {
        return None;
    }
    Some(format!(
        "The pods use {} of their CPU capacity on average. Moved pods would bring some near {}, so \
         that is not advised.",
        share(advice.run.cpu.pods?.mean_fullness()),
        share(Some(BUSY))
    ))
}

pub(super) fn slow_samples(advice: &Advice<'_>) -> Option<String> {
    let seconds = slow_seconds(advice, SlowSamples::Delay)?;
    Some(format!(
        "Each sample covers {seconds:.0} s, so a spread for busy pods begins late. To prevent an overload after a sudden move of the \
         clients, set {SPREAD}."
    ))
}

pub(super) fn target_with_slow_samples(advice: &Advice<'_>) -> Option<String> {
    let seconds = slow_seconds(advice, SlowSamples::WithCpuTarget)?;
    // Without a target, --traffic-distribution would plan the Service from the nodes.
    let remedy = if advice.run.overall.params.as_ref()?.source == OptInSource::TrafficDistribution {
        format!("Bound the overload with {SPREAD}")
    } else {
        format!("Set {TARGET_CPU} to none, or bound the overload with {SPREAD}")
    };
    Some(format!(
        "Each sample covers {seconds:.0} s, so with a CPU target, a sudden rise in traffic can overload pods for minutes. \
         {remedy}."
    ))
}

/// The length of the samples, if they are slow in this way.
fn slow_seconds(advice: &Advice<'_>, kind: SlowSamples) -> Option<f64> {
    let run = advice.run;
    let pods = advice.run.cpu.pods?;
    let params = run.overall.params.as_ref()?;
    if SlowSamples::of(run.snapshot, params, pods)? != kind {
        return None;
    }
    Some(pods.sample_seconds)
}

pub(super) fn takeover_overloads(advice: &Advice<'_>) -> Option<String> {
    let (now, decided) = advice.takeover()?;
    let overload = decided.worst_overload;
    if overload <= now.worst_overload || !is_overload(overload, advice.run.threshold()) {
        return None;
    }
    Some(format!(
        "By the measured demand, the new hints would put a pod at {}. With a CPU target, Kubernetes' hints stay until a pod \
         needs others.",
        busiest(Some(overload))
    ))
}

/// Gives the reason for the threshold of a Service with a CPU target.
pub(super) fn target(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    // The safety net promises no threshold, and its state names the target.
    if run.net().is_some() {
        return None;
    }
    let target = share(Some(run.snapshot.cpu_target()?));
    let params = run.overall.params.as_ref()?;
    let configured = configured_threshold(run.snapshot, run.settings);
    let configured = share(Some(configured.as_fraction()));
    let threshold = share(Some(run.threshold().as_fraction()));
    if let Some(need) = tuning(advice).and_then(|it| it.need) {
        let mut note = format!(
            "At the CPU target of {target}, the traffic needs {:.1} pods.",
            need.pods()
        );
        if lowered_threshold(advice).is_none() {
            note = format!("{note} So the threshold is {threshold} with the present pods.");
        }
        return Some(note);
    }
    if run.has_raised_threshold() {
        return Some(format!(
            "The threshold is raised from {configured} to {threshold} for the CPU target of {target}."
        ));
    }

    let why = if params.heuristic != Heuristic::Overlap {
        "only Overlap can raise it".to_owned()
    } else if !params.learns() {
        "the weights do not follow the load".to_owned()
    } else if advice.run.cpu.pods.is_some() {
        format!("the pods have not had enough CPU to spare for {FALL_WINDOWS} windows")
    } else {
        format!(
            "no spare CPU is known. That takes current samples from the metrics API rather than --load-query, and either \
             {CPU_CAPACITY} or the permission to get pods"
        )
    };
    Some(format!(
        "Despite the CPU target of {target}, the configured threshold of {configured} applies, because {why}."
    ))
}

/// Gives the reason why a Service without a CPU target is planned less evenly than by default.
pub(super) fn spare_cpu(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    if run.net().is_some() || run.snapshot.cpu_target().is_some() || !run.has_raised_threshold() {
        return None;
    }
    let configured = configured_threshold(run.snapshot, run.settings);
    Some(format!(
        "The pods have CPU to spare, so the threshold is raised from {} to {}. If something else \
         limits them, set {OVERLOAD_THRESHOLD}.",
        share(Some(configured.as_fraction())),
        share(Some(run.threshold().as_fraction()))
    ))
}

/// Gives the reason why a Service is planned more evenly than it asks for.
pub(super) fn lowered_threshold(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    if run.net().is_some() {
        return None;
    }
    let configured = configured_threshold(run.snapshot, run.settings);
    let headroom = Headroom::new(run.snapshot, configured, false, 0);
    let lowered = headroom.threshold_of_plan(tuning(advice)?.need?, advice.ready);
    if lowered >= configured {
        return None;
    }
    Some(format!(
        "At their recent load, the pods lack headroom for the threshold of {}, so the hints are \
         planned for {}. More pods or less load raise it again.",
        share(Some(run.threshold().as_fraction())),
        share(Some(lowered.as_fraction()))
    ))
}

/// An invalid switch of the safety net, or an invalid annotation that the net ignores.
fn invalid_under_net(run: &DryRun<'_>) -> Option<Box<InvalidValue>> {
    let (own, inherited) = (run.snapshot.annotations(), run.snapshot.inherited());
    if let Some(Err(invalid)) = own.safety_net.as_ref().or(inherited.safety_net.as_ref()) {
        return Some(invalid.clone());
    }
    run.policy.cover?;

    let spreads = own.spread.iter().chain(&inherited.spread).cloned();
    let mut all: Vec<_> = spreads.filter_map(Result::err).collect();
    for annotations in [&run.record()?.annotations, inherited] {
        all.extend(annotations.threshold.clone().and_then(Result::err));
        all.extend(annotations.weights_from.clone().and_then(Result::err));
        all.extend(annotations.zone_weights.clone().and_then(Result::err));
        all.extend(annotations.callers.clone().and_then(Result::err));
    }
    all.into_iter().next()
}

/// An invalid capacity or target, or one of [`invalid_under_net`],
/// unless the reason of the decision names it.
pub(super) fn invalid_annotation(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    let own = run.snapshot.service()?.annotations();
    let capacity = own.and_then(|it| it.cpu_capacity.clone()?.err());
    let invalid = capacity.or(run.snapshot.read_cpu_target().err());
    let invalid = invalid_under_net(run).or(invalid)?;
    if let Some(Reason::InvalidAnnotation { key, .. }) = &run.overall.reason
        && *key == invalid.key
    {
        return None;
    }
    Some(describe(&invalid))
}

pub(super) fn invalid_threads(advice: &Advice<'_>) -> Option<String> {
    let run = advice.run;
    let invalid = run.snapshot.read_threads().err()?;
    Some(describe(&invalid))
}

fn describe(invalid: &InvalidValue) -> String {
    format!(
        "{} {:?} is invalid: {}.",
        invalid.key, invalid.value, invalid.problem
    )
}

pub(super) fn accelerator(advice: &Advice<'_>) -> Option<String> {
    if !advice.objects(&Objection::Accelerator) {
        return None;
    }
    let sentence = "The pods have a GPU or another accelerator. zonewise measures only their CPU, \
                    so hints could overload the accelerators unnoticed.";
    Some(sentence.into())
}

pub(super) fn resource_claim(advice: &Advice<'_>) -> Option<String> {
    if !advice.objects(&Objection::ResourceClaim) {
        return None;
    }
    let sentence = "The pods claim a device, which may be a GPU. zonewise measures only their \
                    CPU, so hints could overload that device unnoticed.";
    Some(sentence.into())
}
