//! The rules of zonewise: computes topology hints from nodes, a Service and its EndpointSlices. The crate's only I/O is
//! reading files. In the repository, `docs/how-it-works.md` explains the terms, and `crates/core/README.md` names the file of
//! each rule.
//!
//! This crate names what a program needs to read a cluster, decide, patch and explain. Each path
//! here keeps working, but a release may add fields to a struct and variants to an enum. The crates
//! behind it, such as `zonewise-hints`, promise nothing.
//!
//! The examples use this cluster, with two equal zones and one pod in each:
//!
//! ```yaml
#![doc = include_str!("example.yaml")]
//! ```
//!
//! # Read a cluster
//!
//! [`Objects`](files::Objects) reads what `kubectl get` prints, and fills the cache.
//!
//! ```
//! use zonewise_core::{cluster::store::StoreRules, files::Objects};
//!
//! let objects = Objects::read(&["src/example.yaml".into()])?;
//! let cluster = objects.load(StoreRules::default(), jiff::Timestamp::now()).cluster();
//! assert!(cluster.has_zone("a") && cluster.service("shop/web").is_some());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Keep it current
//!
//! Only the [`Writer`](cluster::store::Writer) changes the cache. Readers take no lock.
//!
//! ```
//! # use zonewise_core::{cluster::store::StoreRules, files::Objects};
//! # let objects = Objects::read(&["src/example.yaml".into()]).unwrap();
//! let mut writer = objects.load(StoreRules::default(), jiff::Timestamp::now());
//! let cluster = writer.cluster();
//! writer.remove_slice("shop/web-1");
//! assert!(cluster.service("shop/web").unwrap().slices.is_empty());
//! ```
//!
//! # Weigh the zones
//!
//! [`CapacityReport`](report::CapacityReport) has each zone's share of the counted CPU.
//!
//! ```
//! # use zonewise_core::{cluster::store::StoreRules, files::Objects, settings::Settings};
//! # let objects = Objects::read(&["src/example.yaml".into()]).unwrap();
//! # let cluster = objects.load(StoreRules::default(), jiff::Timestamp::now()).cluster();
//! # let settings = Settings::default();
//! let zones = zonewise_core::report::CapacityReport::of(&cluster).zones;
//! assert_eq!((&*zones[0].name, zones[0].share), ("a", 0.5));
//! ```
//!
//! # Decide
//!
//! [`decide_all`](decide::decide_all) plans a Service, and returns the decision for each of its slices.
//!
//! ```
//! # use zonewise_core::{cluster::store::StoreRules, files::Objects, settings::Settings};
//! # let objects = Objects::read(&["src/example.yaml".into()]).unwrap();
//! # let cluster = objects.load(StoreRules::default(), jiff::Timestamp::now()).cluster();
//! # let settings = Settings::default();
//! use zonewise_core::decide::{Snapshot, decide_all};
//!
//! let snapshot = Snapshot::take(&cluster, Some("shop/web"));
//! let decisions = decide_all(&snapshot, Some("shop/web"), &settings);
//! assert_eq!(decisions[0].message(), "2 ready endpoints of the slice are hinted.");
//! ```
//!
//! # Patch a slice
//!
//! [`decide`](decide::decide) takes a slice as it is being written. [`patch`](patch::patch) turns the decision into a JSON patch.
//!
//! ```
//! # use zonewise_core::{cluster::store::StoreRules, files::Objects, settings::Settings};
//! # let objects = Objects::read(&["src/example.yaml".into()]).unwrap();
//! # let cluster = objects.load(StoreRules::default(), jiff::Timestamp::now()).cluster();
//! # let settings = Settings::default();
//! use zonewise_core::{cluster::slice::SliceRecord, files::typed_slice};
//! use zonewise_core::decide::{Snapshot, decide, stored::StoredHints};
//!
//! let slice = typed_slice(&objects.slices[0]).unwrap();
//! let (sent, stored) = (SliceRecord::read(&slice), StoredHints::of(&slice, None));
//! let snapshot = Snapshot::take(&cluster, Some("shop/web"));
//! let decision = decide(&snapshot, Some("shop/web"), &sent, &stored, &settings);
//!
//! let patch = zonewise_core::patch::patch(&decision, &slice, None, None).finish().unwrap();
//! assert!(patch.starts_with(br#"[{"op":"add","path":"/endpoints/0/hints","value":{"forZones":[{"name":"a"}]}},"#));
//! ```
//!
//! # Answer a review
//!
//! [`mutate`](webhook::mutate::mutate) does all of that, from the API server's request to the response.
//!
//! ```
//! # use zonewise_core::{cluster::store::StoreRules, files::Objects, settings::Settings};
//! # let objects = Objects::read(&["src/example.yaml".into()]).unwrap();
//! # let cluster = objects.load(StoreRules::default(), jiff::Timestamp::now()).cluster();
//! # let settings = Settings::default();
//! let review = serde_json::json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
//!     "uid": "1", "operation": "CREATE", "namespace": "shop", "object": objects.slices[0],
//!     "kind": {"group": "discovery.k8s.io", "version": "v1", "kind": "EndpointSlice"},
//!     "resource": {"group": "discovery.k8s.io", "version": "v1", "resource": "endpointslices"},
//! }});
//! let answer = zonewise_core::webhook::mutate::mutate(review.to_string().as_bytes(), &cluster, &settings);
//! assert_eq!(answer.unwrap().decision, "Hints");
//! ```
//!
//! # Validate a Service
//!
//! [`validate`](webhook::validate::validate) finds annotations that zonewise could not use.
//!
//! ```
//! # use zonewise_core::{cluster::store::StoreRules, files::Objects, settings::Settings};
//! # let objects = Objects::read(&["src/example.yaml".into()]).unwrap();
//! # let cluster = objects.load(StoreRules::default(), jiff::Timestamp::now()).cluster();
//! # let settings = Settings::default();
//! let settings = Settings { validation: zonewise_core::settings::Validation::Warn, ..settings };
//! let mut service = objects.services[0].clone();
//! service["metadata"]["annotations"]["zonewise.dev/overload-threshold"] = "high".into();
//! let review = serde_json::json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": {
//!     "uid": "1", "operation": "CREATE", "namespace": "shop", "object": service, "userInfo": {"username": "admin"},
//!     "kind": {"group": "", "version": "v1", "kind": "Service"},
//!     "resource": {"group": "", "version": "v1", "resource": "services"},
//! }});
//! let answer = zonewise_core::webhook::validate::validate(review.to_string().as_bytes(), &cluster, &settings);
//! assert_eq!(answer.unwrap().decision, "Warned");
//! ```
//!
//! # Find harmful hints
//!
//! A [`Breach`](decide::breach::Breach) is a set of stored hints that overloads a pod, or leaves a zone without one.
//!
//! ```
//! # use zonewise_core::{cluster::store::StoreRules, files::Objects, settings::Settings};
//! # let objects = Objects::read(&["src/example.yaml".into()]).unwrap();
//! # let cluster = objects.load(StoreRules::default(), jiff::Timestamp::now()).cluster();
//! # let settings = Settings::default();
//! use zonewise_core::decide::{Snapshot, breach::Breach};
//!
//! let mut objects = objects;
//! let endpoints = &mut objects.slices[0]["endpoints"];
//! endpoints[0]["hints"] = serde_json::json!({"forZones": [{"name": "a"}, {"name": "b"}]});
//! endpoints[1]["hints"] = serde_json::json!({"forZones": [{"name": "b"}]});
//! let cluster = objects.load(StoreRules::default(), jiff::Timestamp::now()).cluster();
//! assert!(Breach::find(&Snapshot::take(&cluster, Some("shop/web")), "shop/web", &settings).is_some());
//! ```
//!
//! # Explain
//!
//! A [`Reporter`](report::Reporter) builds what `zonewise explain` shows: the figures of each Service, and advice.
//!
//! ```
//! # use zonewise_core::{cluster::store::StoreRules, files::Objects, settings::Settings};
//! # let objects = Objects::read(&["src/example.yaml".into()]).unwrap();
//! # let cluster = objects.load(StoreRules::default(), jiff::Timestamp::now()).cluster();
//! # let settings = Settings::default();
//! use zonewise_core::report::{Depth, Reporter};
//!
//! let row = &Reporter::new(&cluster, &settings, Depth::Remedies).rows("shop/web")[0];
//! assert_eq!((row.now.in_zone_share, row.after.in_zone_share), (Some(0.5), Some(1.0)));
//! ```
//!
//! # Calculate without a cluster
//!
//! [`planner`] has the arithmetic. [`Needs`](planner::allocation::Needs) says how many endpoints keep each zone within a threshold.
//!
//! ```
//! use zonewise_core::planner::allocation::{Needs, Threshold};
//!
//! let needs = Needs::new(&[2, 1, 1], 12, Threshold::parse("0.2").unwrap()).unwrap();
//! assert_eq!(needs.minimum(), [5, 3, 3]);
//! ```
#![warn(missing_docs)]

pub use zonewise_hints::VERSION;

/// The cached state of the cluster.
pub mod cluster {
    /// Which nodes count as capacity.
    pub mod node {
        pub use zonewise_hints::cluster::records::node::NodeRules;
    }

    /// The compact record of an EndpointSlice.
    pub mod slice {
        pub use zonewise_hints::cluster::records::slice::SliceRecord;
    }

    /// The cache of cluster objects. It has one writer and any number of readers, with no lock.
    pub mod store {
        pub use zonewise_hints::cluster::store::{
            Cluster, ClusterOptions, Resource, ServiceState, StoreRules, Writer,
        };
    }

    /// Objects as the API server sends them, with only the fields that zonewise needs.
    pub mod wire {
        pub use zonewise_hints::cluster::parse::wire::{
            Condition, Conditions, ContainerMetrics, Endpoint, EndpointSlice, HintName, Hints,
            Ingress, LoadBalancer, Metadata, Namespace, Node, NodeAddress, NodeSpec, NodeStatus,
            PodMetrics, Port, Resources, Service, ServicePort, ServiceSpec, ServiceStatus, Taint,
            TargetRef,
        };
    }
}

/// Decides which hints a slice gets.
pub mod decide {
    pub use zonewise_hints::decide::{Action, Decision, Snapshot, Verdict, decide, decide_all};

    /// Stored hints that do harm.
    pub mod breach {
        pub use zonewise_hints::decide::repair::breach::Breach;
    }

    /// The hints that a slice had before a write.
    pub mod stored {
        pub use zonewise_hints::decide::input::stored::StoredHints;
    }
}

/// Objects from files: YAML or JSON documents, `List`s and arrays.
pub mod files {
    pub use zonewise_files::{FileError, Objects, typed_slice};
}

/// Turns a decision into a JSON patch.
pub mod patch {
    pub use zonewise_hints::patch::{Patch, patch};
}

/// The arithmetic of hints, without a cluster.
pub mod planner {
    /// How many endpoints a zone needs under the overload threshold.
    pub mod allocation {
        pub use zonewise_hints::planner::allocation::{Needs, Shortfall, Threshold};
    }

    /// The list of heuristics.
    pub mod heuristic {
        pub use zonewise_hints::planner::heuristic::Heuristic;
    }

    /// When a fresh plan replaces the current hints.
    pub mod keep {
        pub use zonewise_hints::planner::keep::KeepRules;
    }

    /// Why a slice gets no hints.
    pub mod reason {
        pub use zonewise_hints::planner::reason::Reason;
    }

    /// The limit on the load of a region.
    pub mod regions {
        pub use zonewise_hints::planner::regions::RegionLimit;
    }
}

/// What `zonewise explain` shows: the decision for each Service, and its reason.
pub mod report {
    pub use zonewise_report::{
        CapacityReport, Category, Depth, Filter, QualityReport, Report, Reporter, SCHEMA_VERSION,
        ServiceReport, ServiceRow, Sort, Totals, ZoneCapacityReport,
    };
}

/// The settings that affect decisions.
pub mod settings {
    pub use zonewise_hints::settings::{Mode, Settings, Validation, WeightsFrom};
}

/// The admission webhooks, from request body to response body.
pub mod webhook {
    pub use zonewise_hints::webhook::{MUTATE_PATH, VALIDATE_PATH};

    /// The response to a review.
    pub mod answer {
        pub use zonewise_hints::webhook::answer::Answer;
    }

    /// The mutating webhook, which sets the hints.
    pub mod mutate {
        pub use zonewise_hints::webhook::mutate::mutate;
    }

    /// The request of the API server.
    pub mod review {
        pub use zonewise_hints::webhook::review::BadReview;
    }

    /// The validating webhook, which checks annotations and hints.
    pub mod validate {
        pub use zonewise_hints::webhook::validate::validate;
    }
}
