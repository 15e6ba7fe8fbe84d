//! Whether a Service has opted in, by which setting, and to which heuristic.
//!
//! A `trafficDistribution` alone does not opt in, because the field asks for local traffic, not for
//! a ceiling.

use super::net_switch::NetSwitch;
use super::precedence::{AnnotationError, Owner, value_of};
use crate::cluster::metadata::annotations::{AnnotationKey, Annotations, TopologyMode};
use crate::cluster::records::namespace::NamespaceRecord;
use crate::cluster::records::service::{ServiceRecord, TrafficDistribution};
use crate::planner::heuristic::Heuristic;
use crate::settings::Settings;

/// The setting that opts a Service in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum OptInSource {
    /// The annotation `service.kubernetes.io/topology-aware-hints`.
    TopologyAwareHints,
    /// The annotation `service.kubernetes.io/topology-mode`.
    TopologyMode,
    /// `spec.trafficDistribution`.
    #[strum(serialize = "trafficDistribution")]
    TrafficDistribution,
    /// Any of the annotations, on the Namespace.
    Namespace,
    /// `--default-mode`.
    DefaultMode,
    /// The annotation `zonewise.dev/heuristic`.
    Heuristic,
}

impl OptInSource {
    /// The name used in JSON and messages.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

impl From<AnnotationKey> for OptInSource {
    fn from(key: AnnotationKey) -> Self {
        match key {
            AnnotationKey::TopologyAwareHints => Self::TopologyAwareHints,
            AnnotationKey::TopologyMode => Self::TopologyMode,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum OptIn {
    Heuristic(OptInSource, Heuristic),
    /// An explicit opt-out.
    Disabled,
    /// The heuristic of another implementation.
    Other(Box<str>),
    /// The Service has `trafficDistribution: PreferSameZone` (or `PreferClose`), but no annotation or flag opts it in.
    /// Kubernetes writes its own hints.
    LeftToKubernetes,
    /// The same, but the switch of the safety net is on.
    SafetyNet,
    /// `trafficDistribution: PreferSameNode`, which only Kubernetes handles.
    SameNode,
    Unset,
}

/// Reads the opt-in from the Service, else from its Namespace, else from the settings.
///
/// `topology-mode: Auto` on the Service leaves the heuristic to the Namespace's `zonewise.dev/heuristic`, if it has one.
///
/// With `--traffic-distribution`, `trafficDistribution: PreferSameZone` opts the Service in and overrides the Namespace
/// annotation. Without the flag, Kubernetes writes the hints unless the Namespace selects a heuristic. `--default-mode`
/// never applies to a Service with a known `trafficDistribution`.
///
/// A `switch` that is set overrides `--traffic-distribution`.
///
/// # Errors
/// The effective annotation names an unknown `zonewise.dev/` heuristic.
pub(super) fn read_under(
    switch: NetSwitch,
    service: &ServiceRecord,
    namespace: Option<&NamespaceRecord>,
    settings: &Settings,
) -> Result<OptIn, AnnotationError> {
    let own = by_annotation(&service.annotations, Owner::Service)?;
    // If the source is `Heuristic`, the Service has a `zonewise.dev/heuristic` of its own, which overrides the Namespace's.
    if let Some(OptIn::Heuristic(source, _)) = own
        && service.annotations.says_auto()
        && source != OptInSource::Heuristic
        && let Some(namespace) = namespace
        && let Some(heuristic) = by_own_key(&namespace.annotations, Owner::Namespace)?
    {
        return Ok(OptIn::Heuristic(source, heuristic));
    }
    if let Some(opt_in) = own {
        return Ok(cover_empty_mode(opt_in, switch, service));
    }

    let prefers_same_zone = match service.traffic_distribution {
        Some(TrafficDistribution::SameNode) => return Ok(OptIn::SameNode),
        Some(TrafficDistribution::SameZone) => true,
        None => false,
    };
    if prefers_same_zone
        && switch == NetSwitch::Unset
        && let Some(heuristic) = settings.traffic_distribution
    {
        return Ok(OptIn::Heuristic(
            OptInSource::TrafficDistribution,
            heuristic,
        ));
    }

    let inherited = match namespace {
        Some(namespace) => by_annotation(&namespace.annotations, Owner::Namespace)?,
        None => None,
    };
    match inherited {
        // The Service itself asks for Kubernetes' hints, which an opt-out of its Namespace does not undo.
        None | Some(OptIn::Disabled) if prefers_same_zone => match switch {
            NetSwitch::On => Ok(OptIn::SafetyNet),
            NetSwitch::Unset | NetSwitch::Excluded => Ok(OptIn::LeftToKubernetes),
        },
        Some(opt_in) => Ok(cover_empty_mode(opt_in, switch, service)),
        None => match settings.default_mode {
            Some(heuristic) => Ok(OptIn::Heuristic(OptInSource::DefaultMode, heuristic)),
            None => Ok(OptIn::Unset),
        },
    }
}

/// The value of `zonewise.dev/heuristic`, unless the same object says `Disabled`.
fn by_own_key(
    annotations: &Annotations,
    owner: Owner,
) -> Result<Option<Heuristic>, AnnotationError> {
    if let Some((_, TopologyMode::Disabled)) = annotations.topology_mode {
        return Ok(None);
    }
    Ok(value_of(owner, annotations.heuristic.as_ref())?.copied())
}

/// The opt-in or opt-out in the annotations of one object. `zonewise.dev/heuristic` comes before the topology annotation.
fn by_annotation(
    annotations: &Annotations,
    owner: Owner,
) -> Result<Option<OptIn>, AnnotationError> {
    let source = |on_service| match owner {
        Owner::Service => on_service,
        Owner::Namespace => OptInSource::Namespace,
    };
    if let Some(heuristic) = by_own_key(annotations, owner)? {
        return Ok(Some(OptIn::Heuristic(
            source(OptInSource::Heuristic),
            heuristic,
        )));
    }
    if let Some(invalid) = annotations.unknown_heuristic() {
        return Err(AnnotationError { owner, invalid });
    }
    let Some((key, mode)) = &annotations.topology_mode else {
        return Ok(None);
    };
    Ok(Some(match mode {
        // Kubernetes ignores the annotation on a Namespace, so its Services have no hints yet.
        // Only Overlap has a safe start and skips.
        TopologyMode::Heuristic(Heuristic::Auto) if owner == Owner::Namespace => {
            OptIn::Heuristic(OptInSource::Namespace, Heuristic::Overlap)
        }
        TopologyMode::Heuristic(heuristic) => OptIn::Heuristic(source((*key).into()), *heuristic),
        TopologyMode::Disabled => OptIn::Disabled,
        TopologyMode::Other(value) => OptIn::Other(value.clone()),
    }))
}

/// A template can leave `topology-mode` empty. Kubernetes still applies `PreferSameZone` then, so
/// the switch covers the Service.
fn cover_empty_mode(opt_in: OptIn, switch: NetSwitch, service: &ServiceRecord) -> OptIn {
    let is_empty = matches!(&opt_in, OptIn::Other(value) if value.trim().is_empty());
    let prefers_same_zone = service.traffic_distribution == Some(TrafficDistribution::SameZone);
    if is_empty && prefers_same_zone && switch == NetSwitch::On {
        return OptIn::SafetyNet;
    }
    opt_in
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::policy::effective::Policy;
    use crate::decide::verdict::Verdict;
    use crate::settings::Mode;

    fn read(service: &ServiceRecord) -> OptIn {
        read_under(NetSwitch::Unset, service, None, &Settings::default()).unwrap()
    }

    fn annotations(mode: Option<TopologyMode>) -> Annotations {
        Annotations {
            topology_mode: mode.map(|mode| (AnnotationKey::TopologyMode, mode)),
            ..Annotations::default()
        }
    }

    fn service(
        mode: Option<TopologyMode>,
        traffic_distribution: Option<TrafficDistribution>,
    ) -> ServiceRecord {
        ServiceRecord {
            annotations: annotations(mode),
            traffic_distribution,
            ..ServiceRecord::default()
        }
    }

    fn namespace(mode: TopologyMode) -> NamespaceRecord {
        NamespaceRecord {
            annotations: annotations(Some(mode)),
            ..NamespaceRecord::default()
        }
    }

    const AUTO: TopologyMode = TopologyMode::Heuristic(Heuristic::Auto);

    #[test]
    fn a_reserved_service_keeps_its_mode_and_has_no_opt_in() {
        let mut observed = namespace(AUTO);
        observed.annotations.mode = Some(Ok(Mode::Observe));
        let auto = service(Some(AUTO), None);
        let resolve = |name| {
            let policy = Policy::resolve(name, &auto, Some(&observed), &Settings::default());
            (policy.mode, policy.is_reserved, policy.source)
        };
        let source = Some(OptInSource::TopologyMode);
        assert_eq!(resolve("default/web"), (Mode::Observe, false, source));
        assert_eq!(resolve("default/kubernetes"), (Mode::Observe, true, None));
    }

    #[test]
    fn the_annotation_overrides_the_traffic_distribution() {
        let auto = service(Some(AUTO), Some(TrafficDistribution::SameNode));
        assert_eq!(
            read(&auto),
            OptIn::Heuristic(OptInSource::TopologyMode, Heuristic::Auto)
        );
        let other = service(
            Some(TopologyMode::Other("x".into())),
            Some(TrafficDistribution::SameZone),
        );
        assert_eq!(read(&other), OptIn::Other("x".into()));
    }

    #[test]
    fn disabled_keeps_the_hints_of_a_traffic_distribution() {
        let verdict = |distribution| {
            let service = service(Some(TopologyMode::Disabled), distribution);
            assert_eq!(read(&service), OptIn::Disabled);
            let policy = Policy::resolve("default/web", &service, None, &Settings::default());
            policy.params.unwrap_err().verdict
        };
        assert_eq!(verdict(None), Verdict::Strip);
        assert_eq!(verdict(SAME_ZONE), Verdict::Untouched);
    }

    const SAME_ZONE: Option<TrafficDistribution> = Some(TrafficDistribution::SameZone);

    #[test]
    fn a_traffic_distribution_alone_is_left_to_kubernetes() {
        let with = |distribution| read(&service(None, distribution));
        assert_eq!(with(SAME_ZONE), OptIn::LeftToKubernetes);
        let same_node = Some(TrafficDistribution::SameNode);
        assert_eq!(with(same_node), OptIn::SameNode);
        assert_eq!(with(None), OptIn::Unset);
    }

    #[test]
    fn the_default_mode_never_applies_to_a_traffic_distribution() {
        let settings = Settings {
            default_mode: Some(Heuristic::Auto),
            ..Settings::default()
        };
        let alone = service(None, SAME_ZONE);
        let opt_in = read_under(NetSwitch::Unset, &alone, None, &settings);
        assert_eq!(opt_in, Ok(OptIn::LeftToKubernetes));
    }

    #[test]
    fn with_the_flag_the_field_overrides_the_namespace() {
        let settings = Settings {
            traffic_distribution: Some(Heuristic::Overlap),
            ..Settings::default()
        };
        let read = |distribution, mode| {
            let namespace = namespace(mode);
            read_under(
                NetSwitch::Unset,
                &service(None, distribution),
                Some(&namespace),
                &settings,
            )
            .unwrap()
        };
        let overlap = OptIn::Heuristic(OptInSource::TrafficDistribution, Heuristic::Overlap);
        assert_eq!(read(SAME_ZONE, AUTO), overlap);
        assert_eq!(read(SAME_ZONE, TopologyMode::Disabled), overlap);
        let same_node = Some(TrafficDistribution::SameNode);
        assert_eq!(read(same_node, AUTO), OptIn::SameNode);
        let by_namespace = OptIn::Heuristic(OptInSource::Namespace, Heuristic::Overlap);
        assert_eq!(read(None, AUTO), by_namespace);
    }

    #[test]
    fn without_the_flag_the_namespace_overrides_the_field() {
        let read = |mode| {
            let namespace = namespace(mode);
            let service = service(None, SAME_ZONE);
            read_under(
                NetSwitch::Unset,
                &service,
                Some(&namespace),
                &Settings::default(),
            )
            .unwrap()
        };
        let by_namespace = OptIn::Heuristic(OptInSource::Namespace, Heuristic::Overlap);
        assert_eq!(read(AUTO), by_namespace);
        assert_eq!(read(TopologyMode::Disabled), OptIn::LeftToKubernetes);
        let other = read(TopologyMode::Other("x".into()));
        assert_eq!(other, OptIn::Other("x".into()));
    }

    #[test]
    fn precedence_is_service_then_namespace_then_settings() {
        let settings = Settings {
            default_mode: Some(Heuristic::PreferZone),
            ..Settings::default()
        };
        let overlap = namespace(TopologyMode::Heuristic(Heuristic::Overlap));
        let read = |service: &ServiceRecord, namespace| match read_under(
            NetSwitch::Unset,
            service,
            namespace,
            &settings,
        )
        .unwrap()
        {
            OptIn::Heuristic(source, heuristic) => (source, heuristic),
            other => panic!("{other:?}"),
        };
        let plain = service(None, None);
        assert_eq!(
            read(&plain, Some(&overlap)),
            (OptInSource::Namespace, Heuristic::Overlap)
        );
        assert_eq!(
            read(&service(Some(AUTO), None), Some(&overlap)),
            (OptInSource::TopologyMode, Heuristic::Auto)
        );
        assert_eq!(
            read(&plain, None),
            (OptInSource::DefaultMode, Heuristic::PreferZone)
        );
        let disabled = namespace(TopologyMode::Disabled);
        assert_eq!(
            read_under(NetSwitch::Unset, &plain, Some(&disabled), &settings),
            Ok(OptIn::Disabled)
        );
    }

    #[test]
    fn an_unknown_heuristic_is_reported_on_the_annotated_object() {
        let unknown = || TopologyMode::Other("zonewise.dev/Nothing".into());
        let owner = |service: &ServiceRecord, namespace: Option<&NamespaceRecord>| {
            read_under(NetSwitch::Unset, service, namespace, &Settings::default())
                .map_err(|m| m.owner)
        };
        assert_eq!(
            owner(&service(Some(unknown()), None), None),
            Err(Owner::Service)
        );
        let inherited = namespace(unknown());
        assert_eq!(
            owner(&service(None, None), Some(&inherited)),
            Err(Owner::Namespace)
        );
        assert!(owner(&service(Some(AUTO), None), Some(&inherited)).is_ok());
    }
}
