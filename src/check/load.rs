//! Checks the source of load, failing zones, held weights, busy pods and lasting overloads, as the leader sees them.

use std::fmt::Display;
use std::time::Duration;

use zonewise_client::docs::doc_link;
use zonewise_client::duration::HumanDuration;
use zonewise_client::finding::{Finding, ok, warning};
use zonewise_client::samples::source::Cause;
use zonewise_client::status_api::load::{
    BusyService, Held, LoadState, LoadSummary, Overloaded, StayingSpread,
};
use zonewise_hints::cluster::metadata::annotations::{CPU_CAPACITY, SPREAD, THREADS, WEIGHTS_FROM};
use zonewise_hints::words;
use zonewise_load::{FullPod, NOT_READY_WINDOWS, WINDOWS, windows_per_sample};
use zonewise_report::LOOP_VALUES;

/// `load` is `None` if the replica has no controller. The result is `None` if no Service is opted in.
pub(super) fn of_replica(
    load: Option<&LoadSummary>,
    opted_in: usize,
    with_cpu_target: usize,
) -> Option<Finding> {
    let finding = of_loop(load, opted_in)?;
    // A source that fails has a warning of its own.
    let is_off = load.is_none_or(|load| load.state == LoadState::Off);
    if !is_off || with_cpu_target == 0 {
        return Some(finding);
    }
    let services = words::count(with_cpu_target, "Service");
    let unused_target = warning(
        format!(
            "the CPU target of {services} has no metrics, so it protects no pod that becomes busy"
        ),
        format!("run metrics-server and the controller, with the chart values {LOOP_VALUES}"),
    );
    Some(unused_target.noting(&finding.message))
}

fn of_loop(load: Option<&LoadSummary>, opted_in: usize) -> Option<Finding> {
    if let Some(finding) = load.and_then(check) {
        return Some(finding);
    }
    if opted_in == 0 {
        return None;
    }
    let why = match load {
        // The leader counts the Services to measure once in each window, so the loop may be on all the same.
        Some(_) => format!(
            "the leader measures no Service; with the chart values {LOOP_VALUES}, it begins in the window after a Service opts in"
        ),
        None => "the replicas run no controller".to_owned(),
    };
    Some(only_planned(why))
}

/// `None` if no Service needs measuring.
fn check(load: &LoadSummary) -> Option<Finding> {
    let measured = load.measured;
    let services = words::count(load.services, "Service");
    let mut finding = match load.state {
        LoadState::Off => return load.unavailable.as_ref().map(only_planned),
        LoadState::Follower => warning(
            format!("not checked: only the leader measures the load of {services}"),
            "see the lease check, and whether the leader's pod is ready",
        ),
        LoadState::Pending => ok(format!("the leader has begun to measure {services}")),
        LoadState::Ok | LoadState::Failing => ok(format!(
            "the leader measured {measured} of {services} in the last window, and has learned weights for {}",
            load.learned
        )),
    };

    // Only a pause has a known end.
    let (paused, held): (Vec<_>, Vec<_>) = load.holds.iter().partition(|hold| hold.until.is_some());

    let mut problems = Vec::from_iter(guessed_threads(load));
    problems.extend(full_pods(load));
    problems.extend(short_of_cpu(load));
    problems.extend(source(load));
    // A failing zone holds weights itself, so its warning replaces that of the holds.
    if let Some(problem) = failing_zone(load) {
        problems.push(problem);
    } else if let Some(message) = describe(&held, "held") {
        problems.push(warning(
            message,
            format!("the weights can change again once the cause ends, or after {NOT_READY_WINDOWS} windows for a NotReady zone"),
        ));
    }
    let (uneven, overloaded): (Vec<_>, Vec<_>) = load.overloaded.iter().partition(|it| it.uneven);
    problems.extend(overloads(load, &overloaded));
    problems.extend(staying_spreads(load));
    problems.extend(slow_cpu_targets(load));
    for problem in problems {
        finding = finding.and(problem);
    }
    if !uneven.is_empty() {
        let services = list_loads(load, &uneven);
        let remark = format!("the load is uneven, but every pod has headroom: {services}");
        finding = finding.noting(&remark);
    }
    let remarks = [
        // A pause is the loop's normal answer to pods that differ, so it is no warning by itself.
        describe(&paused, "paused"),
        unknown_capacity(load),
        slow_samples(load),
        long_samples(load),
    ];
    for remark in remarks.iter().flatten() {
        finding = finding.noting(remark);
    }
    Some(finding)
}

/// The warning about the Services whose pods may have more CPU than the other warnings assume.
fn guessed_threads(load: &LoadSummary) -> Option<Finding> {
    let guessed = load.busy.iter().filter(|it| it.assumes_one_thread);
    let services: Vec<_> = guessed.map(|it| &it.service).collect();
    if services.is_empty() {
        return None;
    }
    Some(warning(
        format!(
            "the pods of {} are short of CPU only if they have one thread, which is a guess",
            words::short_list(&services)
        ),
        format!(
            "if they can use several cores, set {CPU_CAPACITY}; under Overlap, pods with a CPU \
             limit need only {THREADS}=several"
        ),
    ))
}

/// The warning for the Event `SpreadStays`. It names the Services, and gives the cause for the first.
fn staying_spreads(load: &LoadSummary) -> Option<Finding> {
    let StayingSpread { service, why } = load.staying_spreads.first()?;
    let names: Vec<_> = load.staying_spreads.iter().map(|it| &it.service).collect();
    let names = words::short_list(&names);
    Some(warning(
        format!("the spread of {names} does not narrow ({service}: {why})"),
        concat!(
            "see ",
            doc_link!("troubleshooting.md#a-spread-does-not-narrow")
        ),
    ))
}

/// The warning that names the pods that stay nearly full.
fn full_pods(load: &LoadSummary) -> Option<Finding> {
    let mut pods = Vec::new();
    for busy in &load.busy {
        if let Some(pod) = &busy.full_pod {
            let state = if pod.ready { "" } else { ", no longer ready" };
            pods.push(format!("{} (pod {}{state})", busy.service, pod.name));
        }
    }
    if pods.is_empty() {
        return None;
    }
    let message = format!("a pod stays nearly full: {}", words::short_list(&pods));
    Some(warning(message, FullPod::ADVICE))
}

/// The warnings about pods that stay busy while others have headroom, and about Services whose pods are all full.
fn short_of_cpu(load: &LoadSummary) -> Vec<Finding> {
    let list = |all_full: bool| {
        let describe = |it: &BusyService| {
            let share = words::share(Some(it.utilization));
            format!("{} ({share} of a pod's CPU capacity)", it.service)
        };
        // A busy Service with a full pod has a more exact warning.
        let is_listed =
            |it: &&BusyService| it.all_full == all_full && (all_full || it.full_pod.is_none());
        let services = load.busy.iter().filter(is_listed);
        services.map(describe).collect::<Vec<_>>()
    };
    let mut warnings = Vec::new();
    let busy = list(false);
    if !busy.is_empty() {
        warnings.push(warning(
            format!("pods stay busy while others have headroom: {}", words::short_list(&busy)),
            "see zonewise explain --live for each Service; if it spreads the traffic already, make the clients reconnect",
        ));
    }
    let full = list(true);
    if !full.is_empty() {
        warnings.push(warning(
            format!("all pods are nearly full: {}", words::short_list(&full)),
            "hints can't help; add pods or CPU",
        ));
    }
    warnings
}

/// Without a capacity, the loop works by relative load alone. That is no problem, but users must know.
fn unknown_capacity(load: &LoadSummary) -> Option<String> {
    const EFFECT: &str = "so busy pods get no quick spread";
    if let Some(problem) = &load.capacity_problem {
        return Some(format!(
            "the CPU capacity of pods is unknown, {EFFECT}: {problem}"
        ));
    }
    let unknown = load.without_capacity;
    // Loads from files have no window, and no pods to read.
    if unknown == 0 || load.window_seconds.is_none() {
        return None;
    }
    Some(format!(
        "the pods of {} have no known CPU limit or request, {EFFECT}; set one, or {CPU_CAPACITY}",
        words::count(unknown, "Service")
    ))
}

/// On some platforms, nobody can change the rate of the samples, so it is no warning by itself.
fn slow_samples(load: &LoadSummary) -> Option<String> {
    if load.with_slow_samples == 0 {
        return None;
    }
    Some(format!(
        "samples come about every {:.0}s, so a spread for the busy pods of {} would begin late; {SPREAD} prevents an overload without samples",
        load.sample_seconds?,
        words::count(load.with_slow_samples, "Service")
    ))
}

fn slow_cpu_targets(load: &LoadSummary) -> Option<Finding> {
    if load.slow_cpu_targets.is_empty() {
        return None;
    }
    Some(warning(
        format!(
            "the samples are too slow for the CPU target of {}, so a sudden rise in traffic can overload pods for minutes",
            words::short_list(&load.slow_cpu_targets)
        ),
        format!(
            "bound the overload with {SPREAD}; if you run metrics-server yourself, give it --metric-resolution=15s"
        ),
    ))
}

/// prometheus-adapter declares a window of five minutes, and the loop counts no time twice.
fn long_samples(load: &LoadSummary) -> Option<String> {
    let length = Duration::try_from_secs_f64(load.sample_seconds?.round()).ok()?;
    let window = Duration::try_from_secs_f64(load.window_seconds?).ok()?;
    let windows = windows_per_sample(length, window);
    if windows == 1 {
        return None;
    }
    let wait = window.checked_mul(windows.checked_mul(u32::try_from(WINDOWS).ok()?)?)?;
    Some(format!(
        "each sample covers {}, so only one window in {windows} counts, and the first correction takes about {}",
        HumanDuration(length),
        HumanDuration(wait)
    ))
}

/// Without measured load, zonewise works by its weights. That is no problem, but users must know.
fn only_planned(why: impl Display) -> Finding {
    ok(format!(
        "no load is measured, so the ceiling is only planned: {why}"
    ))
}

fn source(load: &LoadSummary) -> Option<Finding> {
    let problem = load.problem.as_ref()?;
    let symptom = &problem.message;
    let remedy = &problem.remedy;
    let advice = match problem.cause {
        Cause::Forbidden => format!("{remedy} to zonewise, as the chart's measureLoad does"),
        _ => remedy.clone(),
    };
    let message = format!("{symptom}, so nothing is learned ({:?})", problem.cause);
    Some(warning(message, advice))
}

fn failing_zone(load: &LoadSummary) -> Option<Finding> {
    let failing = load.failing_zones.first()?;
    let zone = &failing.zone;
    let until = failing.until.0;
    Some(warning(
        format!(
            "{}; no new weights send it more traffic until {until:.0}",
            failing.message
        ),
        format!("check the pods in {zone}, and if they fail, run zonewise isolate {zone} --for 1h"),
    ))
}

/// Names the Services, and gives the cause for the first. `None` if there is none.
fn describe(holds: &[&Held], state: &str) -> Option<String> {
    let Held {
        service, message, ..
    } = holds.first()?;
    let names: Vec<_> = holds.iter().map(|hold| &hold.service).collect();
    let names = words::short_list(&names);
    Some(format!(
        "the weights of {names} are {state} ({service}: {message})"
    ))
}

/// The warning about the `lasting` overloads.
fn overloads(load: &LoadSummary, lasting: &[&Overloaded]) -> Option<Finding> {
    if lasting.is_empty() {
        return None;
    }
    let mut advice = "see zonewise explain --live for each Service".to_owned();
    if lasting.iter().any(|overloaded| !overloaded.follows_load) {
        advice = format!(
            "{advice}; the weights follow the load with Overlap and the chart value weightsFrom=auto, unless the Service has \
             zone-weights or {WEIGHTS_FROM}=capacity"
        );
    }
    let message = format!("a measured overload lasts: {}", list_loads(load, lasting));
    Some(warning(message, advice))
}

/// Says for each Service why the weights have not evened its load.
fn list_loads(load: &LoadSummary, services: &[&Overloaded]) -> String {
    let describe = |overloaded: &Overloaded| {
        let state = match &overloaded.hold {
            // The reason is a code of the status API. The warning about the failing zone names the zone.
            Some(hold) if hold.reason == "ZoneCollapsed" && !load.failing_zones.is_empty() => {
                "held by that zone".into()
            }
            Some(hold) => format!("the weights stay: {}", hold.message),
            None if overloaded.follows_load => "the loop is correcting the weights".into(),
            None => "the weights do not follow the load".into(),
        };
        format!(
            "{} ({}; {state})",
            overloaded.service,
            words::busiest(Some(overloaded.overload))
        )
    };
    let all: Vec<_> = services.iter().copied().map(describe).collect();
    words::short_list(&all)
}

#[cfg(test)]
mod tests {
    use zonewise_client::finding::Status;

    use super::*;
    use serde_json::{Value, json};

    fn summary(changes: &Value) -> LoadSummary {
        let mut summary = json!({"state": "Ok", "services": 3, "measured": 2, "learned": 0, "overloaded": [], "holds": [],
            "failingZones": [], "withSlowSamples": 0, "slowCpuTargets": [], "withoutCapacity": 0,
            "busy": [], "stayingSpreads": []});
        json_patch::merge(&mut summary, changes);
        for service in summary["overloaded"].as_array_mut().unwrap() {
            for key in ["uneven", "followsLoad"] {
                service[key] = json!(service[key] == true);
            }
        }
        serde_json::from_value(summary).unwrap()
    }

    fn finding(changes: &Value) -> Option<Finding> {
        check(&summary(changes))
    }

    #[test]
    fn only_a_leader_without_problems_is_ok() {
        for (state, status) in [
            ("Off", None),
            ("Pending", Some(Status::Ok)),
            ("Ok", Some(Status::Ok)),
            ("Follower", Some(Status::Warning)),
        ] {
            let finding = finding(&json!({"state": state}));
            assert_eq!(finding.map(|it| it.status), status, "{state}");
        }
    }

    #[test]
    fn an_overload_says_what_the_loop_does_and_advises_no_annotation_that_is_set() {
        let of = |more: Value| {
            let mut overloaded = json!({"service": "shop/web", "overload": 0.9});
            json_patch::merge(&mut overloaded, &more);
            let finding = finding(&json!({"overloaded": [overloaded]})).unwrap();
            (
                finding.message,
                finding.advice.unwrap().contains(WEIGHTS_FROM),
            )
        };
        assert!(of(json!({"followsLoad": false})).1);
        assert!(!of(json!({"followsLoad": true})).1);
        let (message, advises) =
            of(json!({"followsLoad": true, "hold": {"reason": "Paused", "message": "cause"}}));
        assert!(message.contains("cause") && !advises, "{message}");
    }

    #[test]
    fn an_uneven_load_is_named_but_only_an_overload_is_a_warning() {
        let uneven = json!({"service": "shop/web", "overload": 0.8, "uneven": true});
        let alone = finding(&json!({"overloaded": [uneven]})).unwrap();
        assert_eq!(alone.status, Status::Ok);
        assert!(alone.message.contains("headroom: shop/web"), "{alone:?}");
        assert!(!alone.message.contains("overload"), "{alone:?}");

        let overloaded = json!({"service": "shop/cart", "overload": 0.5});
        let both = finding(&json!({"overloaded": [uneven, overloaded]})).unwrap();
        assert_eq!(both.status, Status::Warning);
        assert!(both.message.contains("lasts: shop/cart"), "{both:?}");
        assert!(both.message.contains("headroom: shop/web"), "{both:?}");
    }

    #[test]
    fn without_a_controller_the_ceiling_of_opted_in_services_is_only_planned() {
        assert!(of_replica(None, 0, 0).is_none());
        assert_eq!(of_replica(None, 1, 0).map(|it| it.status), Some(Status::Ok));
    }

    #[test]
    fn right_after_the_first_opt_in_the_loop_is_not_called_off() {
        let summary = summary(&json!({"state": "Off", "services": 0, "measured": 0}));
        let message = of_replica(Some(&summary), 1, 0).unwrap().message;
        assert!(message.contains("after a Service opts in"), "{message}");
    }

    #[test]
    fn a_cpu_target_without_metrics_is_a_warning() {
        let absent = json!({"cause": "Absent", "message": "symptom", "remedy": "remedy"});
        for (state, unavailable, status) in [
            ("Off", absent, Status::Warning),
            ("Off", Value::Null, Status::Warning),
            ("Pending", Value::Null, Status::Ok),
            ("Ok", Value::Null, Status::Ok),
        ] {
            let load = summary(&json!({"state": state, "unavailable": unavailable, "measured": 0}));
            assert_eq!(of_replica(Some(&load), 1, 1).unwrap().status, status);
            assert_eq!(of_replica(Some(&load), 1, 0).unwrap().status, Status::Ok);
        }
        assert_eq!(of_replica(None, 1, 1).unwrap().status, Status::Warning);
    }

    #[test]
    fn busy_and_full_pods_are_warnings_with_their_own_advice() {
        for (all_full, advice) in [(false, "reconnect"), (true, "hints can't help")] {
            let busy = json!({"service": "shop/web", "utilization": 0.97, "allFull": all_full});
            let finding = finding(&json!({"busy": [busy]})).unwrap();
            assert_eq!(finding.status, Status::Warning);
            assert!(
                finding.message.contains("shop/web (97%"),
                "{}",
                finding.message
            );
            assert!(finding.advice.unwrap().contains(advice));
        }
    }

    #[test]
    fn a_full_pod_is_named_with_its_remedy() {
        let pod = json!({"name": "web-3", "ready": false});
        let busy =
            json!({"service": "shop/web", "utilization": 1, "allFull": false, "fullPod": pod});
        let finding = finding(&json!({"busy": [busy]})).unwrap();
        assert_eq!(finding.status, Status::Warning);
        let named = "shop/web (pod web-3, no longer ready)";
        assert!(finding.message.contains(named), "{finding:?}");
        assert_eq!(finding.advice.as_deref(), Some(FullPod::ADVICE));
    }

    #[test]
    fn pods_that_are_full_by_a_guess_name_the_annotation() {
        for full_pod in [json!({"name": "web-3", "ready": true}), Value::Null] {
            for is_guess in [true, false] {
                let busy = json!({
                    "service": "shop/web", "utilization": 1, "allFull": false,
                    "fullPod": full_pod, "assumesOneThread": is_guess,
                });
                let finding = finding(&json!({"busy": [busy]})).unwrap();
                assert_eq!(finding.message.contains("one thread"), is_guess);
                assert_eq!(finding.advice.unwrap().contains(CPU_CAPACITY), is_guess);
            }
        }
    }

    #[test]
    fn a_spread_that_stays_is_a_warning_with_its_cause() {
        let staying = json!({"service": "shop/web", "why": "the cause"});
        let finding = finding(&json!({"stayingSpreads": [staying]})).unwrap();
        assert_eq!(finding.status, Status::Warning);
        let cause = "shop/web: the cause";
        assert!(finding.message.contains(cause), "{finding:?}");
    }

    #[test]
    fn what_slows_the_loop_down_is_named_without_a_warning() {
        let forbidden = json!({"cause": "Forbidden", "message": "symptom", "remedy": "remedy"});
        for (mut changes, part) in [
            (json!({"capacityProblem": forbidden}), "symptom; remedy"),
            (
                json!({"withoutCapacity": 1}),
                "the pods of 1 Service have no",
            ),
            (json!({"sampleSeconds": 61, "withSlowSamples": 2}), SPREAD),
            (
                json!({"sampleSeconds": 300}),
                "one window in 4 counts, and the first correction takes about 20m",
            ),
        ] {
            changes["windowSeconds"] = 60.into();
            let finding = finding(&changes).unwrap();
            assert_eq!(finding.status, Status::Ok);
            assert!(finding.message.contains(part), "{}", finding.message);
        }
        let usual = json!({"withoutCapacity": 0, "sampleSeconds": 62, "windowSeconds": 60});
        assert_eq!(
            finding(&usual).unwrap().message,
            finding(&json!({})).unwrap().message
        );
    }

    #[test]
    fn slow_samples_with_a_cpu_target_are_a_warning() {
        let finding = finding(&json!({"slowCpuTargets": ["shop/web"]})).unwrap();
        assert_eq!(finding.status, Status::Warning);
        assert!(finding.message.contains("shop/web"), "{}", finding.message);
        assert!(finding.advice.unwrap().contains(SPREAD));
    }

    #[test]
    fn one_warning_has_all_problems() {
        let finding = finding(&json!({
            "state": "Failing",
            "problem": {"cause": "Stale", "message": "symptom", "remedy": "remedy"},
            "holds": [{"service": "shop/cart", "reason": "Freeze", "message": "cause"}],
            "overloaded": [{"service": "shop/web", "overload": 0.8}],
        }));
        let finding = finding.unwrap();
        assert_eq!(finding.status, Status::Warning);
        for part in ["symptom", "Stale", "shop/cart: cause", "shop/web (+80%;"] {
            assert!(finding.message.contains(part), "{}", finding.message);
        }
        assert!(finding.advice.unwrap().starts_with("remedy"));
    }
}
