//! Parses the annotations that configure zonewise on a Service or a Namespace.

mod cpu;

use std::sync::Arc;

pub(in crate::cluster) use self::cpu::read_spread;
pub use self::cpu::{CpuCapacity, CpuTarget};
use self::cpu::{read_capacity, read_target, read_threads};
use super::callers::Callers;
use crate::cluster::parse::loose::{Pairs, WireText};
use crate::cluster::parse::wire::Metadata;
use crate::planner::allocation::Threshold;
use crate::planner::heuristic::Heuristic;
use crate::planner::zone_weights::ZoneWeights;
use crate::settings::{Mode, WeightsFrom};
use crate::words;

/// The opt-in annotation before Kubernetes 1.27. It still takes precedence over [`TOPOLOGY_MODE`].
pub const TOPOLOGY_AWARE_HINTS: &str = "service.kubernetes.io/topology-aware-hints";
/// The annotation that opts in to hints and selects the heuristic.
pub const TOPOLOGY_MODE: &str = "service.kubernetes.io/topology-mode";
/// zonewise's own annotation that opts in and selects the heuristic. It takes precedence over [`TOPOLOGY_MODE`], unless
/// that is `Disabled`.
pub const HEURISTIC: &str = "zonewise.dev/heuristic";
/// The overload threshold, a decimal between 0 and 10 or a percentage. A whole number from 2 needs
/// a percent sign or a decimal point.
pub const OVERLOAD_THRESHOLD: &str = "zonewise.dev/overload-threshold";
/// Zone weights, which replace the shares derived from capacity.
pub const ZONE_WEIGHTS: &str = "zonewise.dev/zone-weights";
/// The Services that call this Service. Their ready endpoints determine the zone weights.
pub const CALLERS: &str = "zonewise.dev/callers";
/// `load` lets measured load replace the zone weights, and `capacity` does not.
pub const WEIGHTS_FROM: &str = "zonewise.dev/weights-from";
/// The CPU that one pod of a Service can take, as a quantity. It replaces the pod's limit and request.
pub const CPU_CAPACITY: &str = "zonewise.dev/cpu-capacity";
/// `several` if the pods' containers can use more than one core, or `auto`.
pub const THREADS: &str = "cpu.zonewise.dev/threads";
/// The share of its CPU request up to which the busiest pod may be loaded by a raised threshold.
pub const TARGET_CPU: &str = "zonewise.dev/target-cpu-utilization";
/// The least share of its region's pods that serves each zone.
pub const SPREAD: &str = "zonewise.dev/spread";
/// `true` if the owner of a Service has overruled the guesses that speak against its hints. On a
/// Namespace, it only stands in for a sign of HTTP/1.1.
pub const FOLLOWS_HINTS: &str = "recommend.zonewise.dev/follows-hints";
/// `true` or `false`: whether the safety net covers a Service with `PreferSameZone`.
pub const SAFETY_NET: &str = "zonewise.dev/safety-net";
/// The mode of a Namespace's Services, or of one Service: `Active`, `Observe` or `Off`.
pub const MODE: &str = "zonewise.dev/mode";
/// The isolated zones and their expiries. It counts only on zonewise's own Namespace.
pub const ISOLATE: &str = "zonewise.dev/isolate";

/// The annotations with [`OWN_PREFIX`] that are valid on a Service.
pub const ON_SERVICES: [&str; 10] = [
    HEURISTIC,
    OVERLOAD_THRESHOLD,
    ZONE_WEIGHTS,
    CALLERS,
    WEIGHTS_FROM,
    CPU_CAPACITY,
    TARGET_CPU,
    SPREAD,
    SAFETY_NET,
    MODE,
];
/// The annotations with [`OWN_PREFIX`] that are valid on a Namespace.
pub const ON_NAMESPACES: [&str; 8] = [
    HEURISTIC,
    OVERLOAD_THRESHOLD,
    ZONE_WEIGHTS,
    MODE,
    WEIGHTS_FROM,
    TARGET_CPU,
    SPREAD,
    SAFETY_NET,
];

/// The prefix of zonewise's annotation keys and topology modes.
pub const OWN_PREFIX: &str = "zonewise.dev/";

/// All annotation keys that start with [`OWN_PREFIX`], including unknown keys.
pub fn own_keys<T: WireText>(metadata: Option<&Metadata<T>>) -> impl Iterator<Item = &str> {
    let annotations = metadata.and_then(|metadata| metadata.annotations.get());
    let keys = annotations.into_iter().flat_map(Pairs::iter);
    keys.map(|(key, _)| key)
        .filter(|key| key.starts_with(OWN_PREFIX))
}

/// Explains why a `zonewise.dev/` key is not valid on a Service. The message has no final period. Returns `None` if the
/// key is valid.
pub fn misplaced_on_service(key: &str) -> Option<String> {
    misplaced(key, &ON_SERVICES)
}

/// Like [`misplaced_on_service`], for a Namespace other than zonewise's own.
pub fn misplaced_on_namespace(key: &str) -> Option<String> {
    if key == CALLERS || key == CPU_CAPACITY {
        return Some(format!(
            "{key} applies to Services and has no effect on a Namespace"
        ));
    }
    misplaced(key, &ON_NAMESPACES)
}

/// Like [`misplaced_on_service`], for zonewise's own Namespace.
pub fn misplaced_on_own_namespace(key: &str) -> Option<String> {
    match key {
        CALLERS | CPU_CAPACITY => misplaced_on_namespace(key),
        _ => unknown(key, &[&ON_NAMESPACES[..], &[ISOLATE]].concat()),
    }
}

fn misplaced(key: &str, known: &[&str]) -> Option<String> {
    if key == ISOLATE {
        return Some(format!(
            "{ISOLATE} applies to zonewise's own Namespace and has no effect here"
        ));
    }
    unknown(key, known)
}

/// Reports a `key` that is not in `known`. The message suggests a similar key, or lists the valid keys.
fn unknown(key: &str, known: &[&str]) -> Option<String> {
    if known.contains(&key) {
        return None;
    }

    // These keys have a longer prefix, which is easy to miss.
    let mut longer = [THREADS, FOLLOWS_HINTS].into_iter();
    if let Some(closest) = longer.find(|it| it.split_once('.').is_some_and(|it| it.1 == key)) {
        return Some(format!(
            "unknown annotation {key}; the closest is {closest}"
        ));
    }

    // All keys share the prefix, so it would make any two of them look similar.
    let known = known.iter().map(|key| without_prefix(key));
    let nearest = words::nearest(without_prefix(key), known.clone());
    let key = words::truncate(key, 100);
    Some(match nearest {
        Some(nearest) => format!("unknown annotation {key}; the closest is {OWN_PREFIX}{nearest}"),
        None => format!(
            "unknown annotation {key}; use {}",
            known.collect::<Vec<_>>().join(", ")
        ),
    })
}

fn without_prefix(key: &str) -> &str {
    key.strip_prefix(OWN_PREFIX).unwrap_or(key)
}

/// A value of the topology annotation.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum TopologyMode {
    /// One of zonewise's heuristics; `Auto` and `auto` are the same.
    Heuristic(Heuristic),
    /// `Disabled` or `disabled`.
    Disabled,
    /// Any other value, including the empty string.
    Other(Box<str>),
}

impl TopologyMode {
    /// Ignores white space only around zonewise's own values. Kubernetes and the data planes compare `Auto` and
    /// `Disabled` literally, and zonewise must agree with them.
    fn read(value: &str) -> Self {
        let trimmed = value.trim();
        let value = if trimmed.starts_with(OWN_PREFIX) {
            trimmed
        } else {
            value
        };
        match value {
            "auto" => Self::Heuristic(Heuristic::Auto),
            "Disabled" | "disabled" => Self::Disabled,
            other => {
                let mut all = Heuristic::ALL.into_iter();
                match all.find(|heuristic| heuristic.annotation() == other) {
                    Some(heuristic) => Self::Heuristic(heuristic),
                    None => Self::Other(other.into()),
                }
            }
        }
    }

    /// The value, if it would be `Auto` or `Disabled` without the white space around it.
    pub(crate) fn padded(&self) -> Option<&str> {
        let Self::Other(value) = self else {
            return None;
        };
        match Self::read(value.trim()) {
            Self::Other(_) => None,
            Self::Heuristic(_) | Self::Disabled => Some(value),
        }
    }
}

/// The annotation that an opt-in was read from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum AnnotationKey {
    /// [`TOPOLOGY_AWARE_HINTS`].
    TopologyAwareHints,
    /// [`TOPOLOGY_MODE`].
    TopologyMode,
}

impl AnnotationKey {
    /// The annotation's key.
    pub fn key(self) -> &'static str {
        match self {
            Self::TopologyAwareHints => TOPOLOGY_AWARE_HINTS,
            Self::TopologyMode => TOPOLOGY_MODE,
        }
    }
}

/// An annotation with an invalid value.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct InvalidValue {
    /// The full annotation key.
    pub key: &'static str,
    /// The value, truncated to 200 characters.
    pub value: Box<str>,
    /// Why the value is invalid, as a lowercase clause.
    pub problem: Box<str>,
}

/// The result of parsing an annotation's value.
pub type ParseResult<T> = Result<T, Box<InvalidValue>>;

/// The parsed annotations of an object. An invalid value is an error and never falls back to a default.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Annotations {
    /// The topology annotation that takes precedence.
    pub topology_mode: Option<(AnnotationKey, TopologyMode)>,
    /// [`HEURISTIC`].
    pub heuristic: Option<ParseResult<Heuristic>>,
    /// [`OVERLOAD_THRESHOLD`].
    pub threshold: Option<ParseResult<Threshold>>,
    /// [`ZONE_WEIGHTS`].
    pub zone_weights: Option<ParseResult<Arc<ZoneWeights>>>,
    /// [`CALLERS`].
    pub callers: Option<ParseResult<Callers>>,
    /// [`WEIGHTS_FROM`].
    pub weights_from: Option<ParseResult<WeightsFrom>>,
    /// [`MODE`].
    pub mode: Option<ParseResult<Mode>>,
    /// [`CPU_CAPACITY`]. It counts only on a Service.
    pub cpu_capacity: Option<ParseResult<CpuCapacity>>,
    /// [`TARGET_CPU`].
    pub cpu_target: Option<ParseResult<CpuTarget>>,
    /// [`SPREAD`], in percent.
    pub spread: Option<ParseResult<u8>>,
    /// [`SAFETY_NET`].
    pub safety_net: Option<ParseResult<bool>>,
    /// Whether [`THREADS`] is `several`.
    pub has_threads: Option<ParseResult<bool>>,
    /// [`FOLLOWS_HINTS`]. On a Namespace, it only stands in for a sign of HTTP/1.1.
    pub follows_hints: Option<ParseResult<bool>>,
}

impl Annotations {
    /// Reads the annotations of an object.
    pub fn read<T: WireText>(metadata: Option<&Metadata<T>>) -> Self {
        let annotation = |key: &str| metadata?.annotation(key);
        let topology_mode = |key: AnnotationKey| {
            let mode = annotation(key.key())?;
            Some((key, TopologyMode::read(mode)))
        };
        let namespace = metadata.and_then(|metadata| metadata.namespace.text());
        let deprecated = topology_mode(AnnotationKey::TopologyAwareHints);
        Self {
            topology_mode: deprecated.or_else(|| topology_mode(AnnotationKey::TopologyMode)),
            heuristic: annotation(HEURISTIC).map(read_heuristic),
            threshold: annotation(OVERLOAD_THRESHOLD).map(read_threshold),
            zone_weights: annotation(ZONE_WEIGHTS).map(read_zone_weights),
            callers: annotation(CALLERS).map(|value| read_callers(value, namespace)),
            weights_from: annotation(WEIGHTS_FROM).map(read_weights_from),
            mode: annotation(MODE).map(read_mode),
            cpu_capacity: annotation(CPU_CAPACITY).map(read_capacity),
            cpu_target: annotation(TARGET_CPU).map(read_target),
            spread: annotation(SPREAD).map(read_spread),
            safety_net: annotation(SAFETY_NET).map(|it| read_switch(SAFETY_NET, it)),
            has_threads: annotation(THREADS).map(read_threads),
            follows_hints: annotation(FOLLOWS_HINTS).map(|it| read_switch(FOLLOWS_HINTS, it)),
        }
    }

    /// The spread in percent; 0 if it is absent or invalid.
    pub fn valid_spread(&self) -> u8 {
        match self.spread {
            Some(Ok(percent)) => percent,
            _ => 0,
        }
    }

    /// Whether the topology annotation is `Auto`, which Kubernetes and some data planes read too.
    pub fn says_auto(&self) -> bool {
        matches!(
            self.topology_mode,
            Some((_, TopologyMode::Heuristic(Heuristic::Auto)))
        )
    }

    /// Whether [`MODE`] switches zonewise off for this object.
    pub fn says_off(&self) -> bool {
        self.mode == Some(Ok(Mode::Off))
    }

    /// The invalid annotations of a Service, including those that do not affect its decision.
    pub fn errors(&self) -> impl Iterator<Item = InvalidValue> {
        let errors = [
            self.unknown_heuristic(),
            error(self.heuristic.as_ref()),
            error(self.threshold.as_ref()),
            error(self.zone_weights.as_ref()),
            error(self.callers.as_ref()),
            error(self.weights_from.as_ref()),
            error(self.mode.as_ref()),
            error(self.cpu_capacity.as_ref()),
            error(self.cpu_target.as_ref()),
            error(self.spread.as_ref()),
            error(self.safety_net.as_ref()),
            error(self.has_threads.as_ref()),
            error(self.follows_hints.as_ref()),
        ];
        errors.into_iter().flatten()
    }

    /// The invalid annotations of a Namespace.
    pub fn errors_on_namespace(&self) -> impl Iterator<Item = InvalidValue> {
        self.errors()
            .filter(|invalid| ![CALLERS, CPU_CAPACITY].contains(&invalid.key))
    }

    /// An error if the topology mode starts with [`OWN_PREFIX`] but is not a known heuristic.
    pub fn unknown_heuristic(&self) -> Option<InvalidValue> {
        let Some((key, TopologyMode::Other(value))) = &self.topology_mode else {
            return None;
        };
        if !value.starts_with(OWN_PREFIX) {
            return None;
        }

        let mut own = Heuristic::ALL.map(Heuristic::annotation).to_vec();
        own.retain(|mode| mode.starts_with(OWN_PREFIX));
        let problem = format!("expected {}", own.join(" or "));
        Some(invalid(key.key(), value, problem))
    }
}

fn error<T>(parsed: Option<&ParseResult<T>>) -> Option<InvalidValue> {
    let error = parsed?.as_ref().err()?;
    Some(InvalidValue::clone(error))
}

/// Builds an [`InvalidValue`], truncating `value` and `problem` for display.
pub fn invalid(key: &'static str, value: &str, problem: impl AsRef<str>) -> InvalidValue {
    /// A value can be up to 256 KiB long, and `problem` may quote all of it.
    const MAX_CHARS: usize = 200;
    InvalidValue {
        key,
        value: value.chars().take(MAX_CHARS).collect(),
        problem: words::printable(&words::truncate(problem.as_ref(), MAX_CHARS)).into(),
    }
}

/// Also accepts the values of [`TOPOLOGY_MODE`], such as `zonewise.dev/Overlap`.
fn read_heuristic(value: &str) -> ParseResult<Heuristic> {
    let name = without_prefix(value.trim());
    let mut all = Heuristic::ALL.into_iter();
    let heuristic = all.find(|heuristic| heuristic.as_str().eq_ignore_ascii_case(name));
    let problem = "expected Overlap, Auto or PreferZone; to opt out, set topology-mode to Disabled";
    heuristic.ok_or_else(|| invalid(HEURISTIC, value, problem).into())
}

fn read_threshold(value: &str) -> ParseResult<Threshold> {
    parse_overload_threshold(value)
        .map_err(|problem| invalid(OVERLOAD_THRESHOLD, value, problem).into())
}

/// Reads [`OVERLOAD_THRESHOLD`] or its flag. The error says what the value is, such as "not a …".
///
/// Whoever writes `10` probably means 10 %, and 1000 % would let pods fill. So a whole number from
/// 2 needs a percent sign or a decimal point.
pub fn parse_overload_threshold(value: &str) -> Result<Threshold, String> {
    match value.trim().parse::<u32>() {
        Ok(number @ 2..=10) => Err(format!("ambiguous; write {number}% or {number}00%")),
        Ok(number @ 11..=1000) => Err(format!("not a percentage; write {number}%")),
        _ => Threshold::parse(value).ok_or_else(|| format!("not a {}", Threshold::FORM)),
    }
}

fn read_zone_weights(value: &str) -> ParseResult<Arc<ZoneWeights>> {
    ZoneWeights::parse(value)
        .map(Arc::new)
        .map_err(|error| invalid(ZONE_WEIGHTS, value, error.to_string()).into())
}

fn read_callers(value: &str, namespace: Option<&str>) -> ParseResult<Callers> {
    Callers::parse(value, namespace.unwrap_or("default"))
        .map_err(|error| invalid(CALLERS, value, error.to_string()).into())
}

fn read_weights_from(value: &str) -> ParseResult<WeightsFrom> {
    let problem = "expected load or capacity";
    WeightsFrom::parse(value).ok_or_else(|| invalid(WEIGHTS_FROM, value, problem).into())
}

pub(in crate::cluster) fn read_switch(key: &'static str, value: &str) -> ParseResult<bool> {
    let problem = "expected true or false; any other value counts as false";
    let parsed = value.trim().to_ascii_lowercase().parse();
    parsed.map_err(|_| invalid(key, value, problem).into())
}

fn read_mode(value: &str) -> ParseResult<Mode> {
    let mode = Mode::ALL
        .into_iter()
        .find(|mode| mode.as_str().eq_ignore_ascii_case(value.trim()));
    mode.ok_or_else(|| invalid(MODE, value, "expected Active, Observe or Off").into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(annotations: &[(&str, &str)]) -> Annotations {
        let annotations: std::collections::BTreeMap<_, _> = annotations.iter().copied().collect();
        let json = serde_json::json!({"annotations": annotations}).to_string();
        let metadata: Metadata<Box<str>> = serde_json::from_str(&json).unwrap();
        Annotations::read(Some(&metadata))
    }

    #[test]
    fn the_deprecated_annotation_wins() {
        let both = read(&[(TOPOLOGY_MODE, "x"), (TOPOLOGY_AWARE_HINTS, "auto")]);
        assert_eq!(
            both.topology_mode,
            Some((
                AnnotationKey::TopologyAwareHints,
                TopologyMode::Heuristic(Heuristic::Auto)
            ))
        );
    }

    #[test]
    fn every_heuristic_is_selected_by_its_annotation() {
        for heuristic in Heuristic::ALL {
            let read = read(&[(TOPOLOGY_MODE, heuristic.annotation())]);
            let (_, mode) = read.topology_mode.clone().unwrap();
            assert_eq!(mode, TopologyMode::Heuristic(heuristic));
            assert_eq!(read.unknown_heuristic(), None);
        }
    }

    #[test]
    fn an_unknown_heuristic_is_invalid_only_with_the_zonewise_prefix() {
        let ours = read(&[(TOPOLOGY_MODE, "zonewise.dev/overlap")]);
        assert_eq!(ours.unknown_heuristic().unwrap().key, TOPOLOGY_MODE);
        let theirs = read(&[(TOPOLOGY_MODE, "example.com/overlap")]);
        assert_eq!(theirs.unknown_heuristic(), None);
    }

    #[test]
    fn white_space_is_ignored_except_in_values_that_kubernetes_reads() {
        let mode = |value| read(&[(TOPOLOGY_MODE, value)]).topology_mode.unwrap().1;
        assert_eq!(
            mode(" zonewise.dev/Overlap\n"),
            TopologyMode::Heuristic(Heuristic::Overlap)
        );
        for value in ["Auto ", " auto", "Disabled\n"] {
            assert_eq!(mode(value), TopologyMode::Other(value.into()));
            assert_eq!(mode(value).padded(), Some(value));
        }
        assert_eq!(mode(" example.com/ring").padded(), None);
        assert_eq!(read(&[(MODE, " off\n")]).mode, Some(Ok(Mode::Off)));
    }

    #[test]
    fn invalid_values_do_not_fall_back_to_defaults() {
        let bad = read(&[
            (OVERLOAD_THRESHOLD, "0,2"),
            (ZONE_WEIGHTS, "a"),
            (MODE, "on"),
        ]);
        assert_eq!(&*bad.threshold.unwrap().unwrap_err().value, "0,2");
        assert!(bad.zone_weights.unwrap().is_err());
        assert_eq!(bad.mode.unwrap().unwrap_err().key, MODE);
        let good = read(&[(OVERLOAD_THRESHOLD, "0.35"), (MODE, "observe")]);
        assert_eq!(
            good.threshold,
            Some(Ok(Threshold::from_millionths(350_000)))
        );
        assert_eq!(good.mode, Some(Ok(Mode::Observe)));
    }
}
