//! The items that the last release of `zonewise-core` documents. This file stops compiling if one
//! has lost its path.
#![expect(unused_imports, reason = "importing them is the check")]

use zonewise_core::VERSION;
use zonewise_core::cluster::node::NodeRules;
use zonewise_core::cluster::slice::SliceRecord;
use zonewise_core::cluster::store::{
    Cluster, ClusterOptions, Resource, ServiceState, StoreRules, Writer,
};
use zonewise_core::cluster::wire::{
    Condition, Conditions, ContainerMetrics, Endpoint, EndpointSlice, HintName, Hints, Ingress,
    LoadBalancer, Metadata, Namespace, Node, NodeAddress, NodeSpec, NodeStatus, PodMetrics, Port,
    Resources, Service, ServicePort, ServiceSpec, ServiceStatus, Taint, TargetRef,
};
use zonewise_core::decide::breach::Breach;
use zonewise_core::decide::stored::StoredHints;
use zonewise_core::decide::{Action, Decision, Snapshot, Verdict, decide, decide_all};
use zonewise_core::files::{FileError, Objects, typed_slice};
use zonewise_core::patch::{Patch, patch};
use zonewise_core::planner::allocation::{Needs, Shortfall, Threshold};
use zonewise_core::planner::heuristic::Heuristic;
use zonewise_core::planner::keep::KeepRules;
use zonewise_core::planner::reason::Reason;
use zonewise_core::planner::regions::RegionLimit;
use zonewise_core::report::{
    CapacityReport, Category, Depth, Filter, QualityReport, Report, Reporter, SCHEMA_VERSION,
    ServiceReport, ServiceRow, Sort, Totals, ZoneCapacityReport,
};
use zonewise_core::settings::{Mode, Settings, Validation, WeightsFrom};
use zonewise_core::webhook::answer::Answer;
use zonewise_core::webhook::mutate::mutate;
use zonewise_core::webhook::review::BadReview;
use zonewise_core::webhook::validate::validate;
use zonewise_core::webhook::{MUTATE_PATH, VALIDATE_PATH};
