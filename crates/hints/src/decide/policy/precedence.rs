//! Takes a setting from the Service's annotations, else from its Namespace's, else from the
//! settings. An invalid value is reported on the object that has it.

use crate::cluster::metadata::annotations::{Annotations, InvalidValue, ParseResult};
use crate::cluster::records::namespace::NamespaceRecord;
use crate::cluster::records::service::ServiceRecord;
use crate::cluster::split;
use crate::decide::input::snapshot::Snapshot;
use crate::decide::verdict::NoPlan;
use crate::planner::allocation::Threshold;
use crate::planner::reason::Reason;
use crate::settings::{Mode, Settings};

/// The object that has an annotation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Owner {
    /// The Service itself.
    Service,
    /// The Service's Namespace.
    Namespace,
}

/// An invalid annotation and the object that has it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct AnnotationError {
    pub owner: Owner,
    pub invalid: InvalidValue,
}

/// The value of an annotation of `owner`, if it is set.
pub(super) fn value_of<T>(
    owner: Owner,
    annotation: Option<&ParseResult<T>>,
) -> Result<Option<&T>, AnnotationError> {
    match annotation {
        None => Ok(None),
        Some(Ok(value)) => Ok(Some(value)),
        Some(Err(invalid)) => Err(AnnotationError {
            owner,
            invalid: InvalidValue::clone(invalid),
        }),
    }
}

/// The Service's `own` annotation if it is set, or else the `inherited` one, with its owner.
pub(super) fn first_set<'a, T>(
    own: Option<&'a ParseResult<T>>,
    inherited: Option<&'a ParseResult<T>>,
) -> Result<Option<(Owner, &'a T)>, AnnotationError> {
    if let Some(value) = value_of(Owner::Service, own)? {
        return Ok(Some((Owner::Service, value)));
    }
    Ok(value_of(Owner::Namespace, inherited)?.map(|value| (Owner::Namespace, value)))
}

pub(super) fn invalid_annotation(service: &str, owner: Owner, invalid: &InvalidValue) -> NoPlan {
    let (kind, name) = match owner {
        Owner::Service => ("Service", service),
        Owner::Namespace => ("Namespace", split(service).0),
    };
    NoPlan::kept(Reason::InvalidAnnotation {
        kind,
        name: name.into(),
        key: invalid.key,
        value: invalid.value.clone(),
        problem: invalid.problem.clone(),
    })
}

/// The threshold from the annotations or the settings, whatever the load loop has stored.
pub fn configured_threshold(snapshot: &Snapshot<'_>, settings: &Settings) -> Threshold {
    let service = snapshot.record();
    let read = |service| read_threshold(service, snapshot.namespace(), settings).ok();
    service.and_then(read).unwrap_or(settings.threshold)
}

pub(super) fn read_threshold(
    service: &ServiceRecord,
    namespace: Option<&NamespaceRecord>,
    settings: &Settings,
) -> Result<Threshold, AnnotationError> {
    let inherited = namespace.and_then(|namespace| namespace.annotations.threshold.as_ref());
    let annotated = first_set(service.annotations.threshold.as_ref(), inherited)?;
    Ok(annotated.map_or(settings.threshold, |(_, threshold)| *threshold))
}

/// The invalid `zonewise.dev/mode` of a Service or its Namespace. `Off` wins over it.
pub(super) fn invalid_mode(
    service: &ServiceRecord,
    namespace: Option<&NamespaceRecord>,
    settings: &Settings,
) -> Option<AnnotationError> {
    let inherited = namespace.and_then(|it| it.annotations.mode.as_ref());
    let error = value_of(Owner::Namespace, inherited)
        .and(value_of(Owner::Service, service.annotations.mode.as_ref()))
        .err()?;
    if mode(service, namespace, settings) == Mode::Off {
        return None;
    }
    Some(error)
}

/// The mode of a Service. Its Namespace's annotation replaces the global mode, and its own can only
/// lower the result. `Off` wins over everything. An invalid annotation counts as unset.
pub(super) fn mode(
    service: &ServiceRecord,
    namespace: Option<&NamespaceRecord>,
    settings: &Settings,
) -> Mode {
    let valid = |annotations: &Annotations| annotations.mode.as_ref()?.as_ref().ok().copied();
    let inherited = namespace.and_then(|it| valid(&it.annotations));
    let inherited = inherited.unwrap_or(settings.mode);
    match valid(&service.annotations) {
        _ if settings.mode == Mode::Off || inherited == Mode::Off => Mode::Off,
        Some(lower @ (Mode::Off | Mode::Observe)) => lower,
        Some(Mode::Active) | None => inherited,
    }
}
