//! Flags that affect decisions, shared between subcommands.

use std::time::Duration;

use clap::{Arg, Args as _, FromArgMatches as _};
use zonewise_hints::cluster::metadata::annotations::CpuTarget;
use zonewise_hints::cluster::parse::selector::Selector;
use zonewise_hints::cluster::records::node::{CONTROL_PLANE_LABELS, NodeRules};
use zonewise_hints::cluster::store::ClusterOptions;
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::capacity::{CapacityRules, Measure};
use zonewise_hints::planner::keep::KeepRules;
use zonewise_hints::planner::regions::{REGION_LABEL, RegionLimit};
use zonewise_hints::settings::{Mode, Settings, WeightsFrom};

use super::given::is_given;
use super::values;
use crate::strip::opt_ins::OptInFlags;

/// A flag whose default in the chart differs from that of `serve`.
pub(in crate::cli) struct ChartDefault {
    pub flag: &'static str,
    pub of_chart: &'static str,
    pub of_serve: &'static str,
}

pub(in crate::cli) const CHART_DEFAULTS: [ChartDefault; 2] = [
    ChartDefault {
        flag: "weights-from",
        of_chart: "load",
        of_serve: "capacity",
    },
    ChartDefault {
        flag: "safety-net",
        of_chart: "true",
        of_serve: "false",
    },
];

/// For the commands that report on a cluster. They assume the chart unless they find an
/// installation.
pub(in crate::cli) fn with_chart_default(arg: Arg) -> Arg {
    let mut defaults = CHART_DEFAULTS.iter();
    match defaults.find(|it| arg.get_long() == Some(it.flag)) {
        Some(default) => arg.default_value(default.of_chart),
        None => arg,
    }
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Decisions")]
pub(in crate::cli) struct DecisionArgs {
    /// Active patches; Observe decides, counts and explains, but patches nothing; Off leaves every slice alone
    #[arg(long, default_value = "Active", value_parser = values::one_of(values::MODES), ignore_case = true)]
    mode: Mode,
    #[command(flatten)]
    plans: PlanArgs,
    /// How long a node may lack its zone or CPU before it counts as insufficient. During this time a new node is
    /// ignored, and an existing node keeps its last values
    #[arg(long, default_value = "60s", value_parser = values::duration, value_name = "DURATION")]
    node_grace: Duration,
    #[command(flatten)]
    nodes: NodeArgs,
    /// How to measure a zone's capacity
    #[arg(long, default_value = "cpu", value_parser = values::one_of(values::MEASURES), ignore_case = true)]
    capacity: Measure,
    /// Fraction of the counted nodes that may lack zone or CPU; these nodes are ignored. At 0, one such node disables
    /// the hints of the Services whose weights do not follow the load, as in Kubernetes
    #[arg(long, default_value = "0", value_parser = values::tolerance, allow_negative_numbers = true, value_name = "FRACTION")]
    node_info_tolerance: u32,
    /// Default of zonewise.dev/weights-from: with load, the weights of Overlap Services follow their pods' measured
    /// load
    #[arg(long, default_value = "capacity", value_parser = values::weights_from, value_name = "capacity|load")]
    weights_from: WeightsFrom,
    /// Give a Service's first hints a spread of 100% if its weights follow its load, until the load
    /// loop has measured it. This has no effect without the controller, or with --from-files
    #[arg(long, default_value_t = true, default_missing_value = "true", num_args = 0..=1, require_equals = true, action = clap::ArgAction::Set, value_name = "BOOL")]
    safe_start: bool,
    /// Default of zonewise.dev/target-cpu-utilization: the load loop raises the threshold while the busiest pod would stay
    /// below this share of its CPU request, such as 80%
    #[arg(long, default_value = "none", value_parser = values::cpu_target, allow_negative_numbers = true, value_name = "PERCENT|none")]
    target_cpu_utilization: CpuTarget,
    /// Allow zonewise.dev/callers to name Services in other Namespaces. The weights then reveal
    /// their pod counts. If false, a Service that names one uses none of its callers
    #[arg(long, default_value_t = false, action = clap::ArgAction::Set, value_name = "BOOL")]
    callers_across_namespaces: bool,
    #[command(flatten)]
    opt_in: OptInArgs,
}

/// The flags for decisions that `recommend` takes. Messages name those of the nodes as remedies.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Decisions")]
pub(in crate::cli) struct RecommendDecisionArgs {
    #[command(flatten)]
    nodes: NodeArgs,
    /// Whether the installation's safety net covers the Services with PreferSameZone or PreferClose
    #[arg(long, default_value_t = true, default_missing_value = "true", num_args = 0..=1, require_equals = true, action = clap::ArgAction::Set, value_name = "BOOL")]
    safety_net: bool,
}

/// Flags that select the nodes and their regions.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Decisions")]
struct NodeArgs {
    /// Label keys that exclude a node from capacity, separated by commas [default:
    /// node-role.kubernetes.io/control-plane,node-role.kubernetes.io/master]
    #[arg(long, default_values = CONTROL_PLANE_LABELS, hide_default_value = true, value_parser = values::label_key, value_delimiter = ',', value_name = "LABEL,...")]
    excluded_node_labels: Vec<String>,
    /// Node label that holds the region; an empty value treats the cluster as one region. With two or more regions,
    /// hints keep traffic in its region while the ceiling allows
    #[arg(long, default_value = REGION_LABEL, value_parser = values::label_key, value_name = "LABEL")]
    region_label: String,
    /// Count only nodes that match this label selector, such as pool=web,!spot
    #[arg(long, value_parser = Selector::parse, value_name = "SELECTOR")]
    capacity_node_selector: Option<Selector>,
}

/// Flags that select the Services and slices to hint.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Decisions")]
pub(in crate::cli) struct OptInArgs {
    /// Let a zone of a PreferSameZone or PreferClose Service borrow pods when its own would be nearly full.
    /// zonewise.dev/safety-net overrides this flag, and both override --traffic-distribution
    #[arg(long, default_value_t = false, default_missing_value = "true", num_args = 0..=1, require_equals = true, action = clap::ArgAction::Set, value_name = "BOOL")]
    safety_net: bool,
    /// zonewise's heuristic for Services that only set trafficDistribution to PreferSameZone or
    /// PreferClose: Auto, Overlap or PreferZone. None leaves them to Kubernetes
    #[arg(long, default_value = "None", value_parser = values::optional_heuristic, value_name = "HEURISTIC")]
    traffic_distribution: values::OptionalHeuristic,
    /// zonewise's heuristic for Services that have not opted in and have no trafficDistribution: None, Auto, Overlap or PreferZone
    #[arg(long, default_value = "None", value_parser = values::optional_heuristic, value_name = "HEURISTIC")]
    default_mode: values::OptionalHeuristic,
    /// Ignore slices with one of these values in the label endpointslice.kubernetes.io/managed-by. Use it for slices
    /// that your data plane does not read, such as Cilium cluster mesh slices. kube-proxy reads all slices
    #[arg(long, value_parser = values::label_value, value_delimiter = ',', value_name = "MANAGER,...")]
    ignored_slice_managers: Vec<String>,
    /// zonewise's own Service, whose slices are left alone
    #[arg(long, value_parser = values::service_name, value_name = "NAMESPACE/NAME")]
    own_service: Option<String>,
}

/// Planner flags, which `simulate` takes too.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Decisions")]
pub(in crate::cli) struct PlanArgs {
    /// Maximum load of an endpoint above the average: 0.2 is 20% [default: 0.2, which Overlap raises
    /// up to 0.34 while the pods have spare CPU]
    #[arg(long, value_parser = values::overload_threshold, allow_negative_numbers = true, value_name = "DECIMAL")]
    overload_threshold: Option<Threshold>,
    /// Keep traffic in its region until that region's load is this far above the average: 1 is 100%; with 0, the overload threshold holds across regions
    #[arg(long, default_value = "0", value_parser = values::threshold, allow_negative_numbers = true, value_name = "DECIMAL")]
    region_overload: Threshold,
    /// Hints that meet the threshold stay unless a fresh plan lowers the worst overload by more than this
    #[arg(long, default_value = "0.10", value_parser = values::fraction, allow_negative_numbers = true, value_name = "FRACTION")]
    keep_overload: f64,
    /// Hints that meet the threshold stay unless a fresh plan raises the in-zone share of traffic by more than this
    #[arg(long, default_value = "0.05", value_parser = values::fraction, allow_negative_numbers = true, value_name = "FRACTION")]
    keep_in_zone: f64,
    /// Freeze capacity while more than this fraction of the nodes is NotReady
    #[arg(long, default_value = "0.55", value_parser = values::fraction, allow_negative_numbers = true, value_name = "FRACTION")]
    freeze_not_ready: f64,
}

impl PlanArgs {
    pub(in crate::cli) fn settings(&self) -> Settings {
        Settings {
            threshold: self.overload_threshold.unwrap_or_default(),
            region_overload: RegionLimit(self.region_overload),
            keep: KeepRules {
                overload: self.keep_overload,
                in_zone: self.keep_in_zone,
            },
            ..Settings::default()
        }
    }

    pub(in crate::cli) fn cluster_options(&self) -> ClusterOptions {
        let mut options = ClusterOptions::default();
        options.store.freeze_not_ready = self.freeze_not_ready;
        options.is_threshold_set = self.overload_threshold.is_some();
        options
    }
}

impl RecommendDecisionArgs {
    /// Replaces those of the `options` whose flags the user has set.
    pub(in crate::cli) fn replace_given(&self, options: &mut ClusterOptions) {
        if is_given("safety_net") {
            options.safety_net = self.safety_net;
        }
        let rules = &mut options.store.nodes;
        if is_given("excluded_node_labels") {
            rules.excluded_labels = without_empty(&self.nodes.excluded_node_labels);
        }
        if is_given("region_label") {
            rules.region_label.clone_from(&self.nodes.region_label);
        }
        if is_given("capacity_node_selector") {
            rules
                .selector
                .clone_from(&self.nodes.capacity_node_selector);
        }
    }

    /// The chart values for the flags that the user has set.
    pub(in crate::cli) fn given_values() -> Vec<&'static str> {
        let all = [
            ("excluded_node_labels", "excludedNodeLabels"),
            ("region_label", "regionLabel"),
            ("capacity_node_selector", "capacityNodeSelector"),
        ];
        let given = all.into_iter().filter(|(flag, _)| is_given(flag));
        given.map(|(_, value)| value).collect()
    }
}

impl OptInArgs {
    pub(in crate::cli) fn own_service(&self) -> Option<&str> {
        self.own_service.as_deref()
    }

    pub(in crate::cli) fn flags(&self) -> OptInFlags {
        OptInFlags {
            settings: self.apply_to(Settings::default()),
            safety_net: self.safety_net,
        }
    }

    fn apply_to(&self, settings: Settings) -> Settings {
        Settings {
            traffic_distribution: self.traffic_distribution,
            default_mode: self.default_mode,
            ignored_slice_managers: without_empty(&self.ignored_slice_managers),
            own_service: self.own_service.clone(),
            ..settings
        }
    }
}

impl DecisionArgs {
    /// Whether the user has set one of these flags that `recommend` does not take.
    pub(in crate::cli) fn is_any_given_beyond_recommend() -> bool {
        let all = Self::augment_args(clap::Command::new("decisions"));
        let shared = RecommendDecisionArgs::augment_args(clap::Command::new("recommend"));
        let is_shared = |flag: &Arg| {
            shared
                .get_arguments()
                .any(|it| it.get_id() == flag.get_id())
        };
        let mut flags = all.get_arguments();
        flags.any(|flag| is_given(flag.get_id().as_str()) && !is_shared(flag))
    }

    /// As the chart sets them by default.
    pub(in crate::cli) fn of_chart() -> Self {
        let command = Self::augment_args(clap::Command::new("chart"));
        let matches = command
            .mut_args(with_chart_default)
            .get_matches_from(["chart"]);
        Self::from_arg_matches(&matches).expect("the flags are valid")
    }

    /// The options for a command that has found no installation, which would be in this `namespace`.
    pub(in crate::cli) fn assumed_options(&self, namespace: &str) -> ClusterOptions {
        let mut options = self.cluster_options_in(namespace);
        // The chart leaves the net off if `trafficDistribution` is set.
        if !is_given("safety_net") && self.opt_in.traffic_distribution.is_some() {
            options.safety_net = false;
        }
        options
    }

    /// zonewise's own Service, as `namespace/name`.
    pub(in crate::cli) fn own_service(&self) -> Option<&str> {
        self.opt_in.own_service()
    }

    pub(in crate::cli) fn settings(&self) -> Settings {
        Settings {
            mode: self.mode,
            weights_from: self.weights_from,
            callers_in_namespace_only: !self.callers_across_namespaces,
            ..self.opt_in.apply_to(self.plans.settings())
        }
    }

    /// For a command that knows the namespace of the installation. `--own-service` takes precedence.
    pub(in crate::cli) fn cluster_options_in(&self, namespace: &str) -> ClusterOptions {
        let mut options = self.cluster_options();
        if options.store.own_namespace.is_none() {
            options.store.own_namespace = Some(namespace.to_owned());
        }
        options
    }

    pub(in crate::cli) fn cluster_options(&self) -> ClusterOptions {
        let mut options = self.plans.cluster_options();
        options.store.own_namespace = self.settings().own_namespace().map(str::to_owned);
        options.cpu_target = self.target_cpu_utilization;
        options.safety_net = self.opt_in.safety_net;
        options.safe_start = self.safe_start;
        options.store.nodes = NodeRules {
            excluded_labels: without_empty(&self.nodes.excluded_node_labels),
            selector: self.nodes.capacity_node_selector.clone(),
            region_label: self.nodes.region_label.clone(),
            capacity: CapacityRules {
                measure: self.capacity,
                tolerance: self.node_info_tolerance,
            },
            grace: self.node_grace,
            // `--node-grace` covers both a new node and a node that has lost its zone or CPU.
            loss_grace: self.node_grace,
        };
        options
    }
}

/// clap parses an empty list as one empty string.
fn without_empty<T: FromIterator<String>>(list: &[String]) -> T {
    list.iter()
        .filter(|text| !text.is_empty())
        .cloned()
        .collect()
}
