//! The rules of zonewise: computes topology hints from nodes, a Service and its EndpointSlices. The crate's only I/O is
//! reading files. In the repository, `docs/glossary.md` explains the terms, and `crates/core/README.md` names the file of
//! each rule.
//!
//! This documentation shows what a program needs to read a cluster, decide, patch and explain. Other public items serve
//! zonewise's own programs. They are hidden here, but a released one keeps working.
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
#![forbid(unsafe_code)]
#![warn(missing_docs)]

#[doc(hidden)]
pub mod advice;
pub mod cluster;
pub mod decide;
pub mod files;
mod helm_test;
#[doc(hidden)]
pub mod internal;
#[doc(hidden)]
pub mod load;
pub mod patch;
pub mod planner;
pub mod report;
pub mod settings;
pub mod webhook;
#[doc(hidden)]
pub mod words;

#[cfg(test)]
use zonewise_test_support::builders;

/// The version of the program.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
