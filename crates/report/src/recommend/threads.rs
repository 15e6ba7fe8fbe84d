//! What `cpu.zonewise.dev/threads=several` would add to the saving. Only the owner of a Service
//! knows whether that statement is true, so no action makes it.

use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::{Cluster, ServiceState};

use super::choice::choose;
use super::verdict::{Choice, ThreadsGain};
use crate::input::survey::Survey;

/// So much more in zone is worth a setting that only the Service's owner can judge.
pub(super) const CLEARLY_MORE: f64 = 0.1;

/// `None` unless the Service of the `choice` would keep clearly more in zone.
pub(super) fn threads_gain(
    survey: &Survey<'_>,
    planned: &Cluster,
    choice: &Choice,
) -> Option<ThreadsGain> {
    let name = &choice.service;
    let in_zone = choice.in_zone()?.end;
    // These two conditions only spare a second choice.
    if 1.0 - in_zone < CLEARLY_MORE || !choice.measure(survey)?.assumes_one_thread {
        return None;
    }
    // The Service has overruled the statement of its Namespace, so its owner knows better.
    let inherited = survey.cluster.namespace(split(name).0);
    if inherited.is_some_and(|it| it.annotations.has_threads == Some(Ok(true))) {
        return None;
    }

    let planned = &planned.assuming([(name.clone(), planned.service(name)?.with_threads().into())]);
    let choose = |survey: &Survey<'_>| choose(survey, planned, name, choice.effect);
    let stated = survey.assuming(name, ServiceState::with_threads, choose)??;
    let gain = stated.in_zone()?.end - in_zone;
    if gain < CLEARLY_MORE {
        return None;
    }
    let costs = choice.monthly_cost(survey).zip(stated.monthly_cost(survey));
    Some(ThreadsGain {
        in_zone: gain,
        monthly_saving: costs.map(|(guessed, stated)| guessed.end - stated.end),
    })
}
