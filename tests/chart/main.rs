//! The Helm chart in `charts/zonewise`, rendered by helm. The cluster tests install it on a real API server.
//!
//! Needs helm 4 (`make chart-tools`), or the helm that `ZONEWISE_HELM` names. Tests that need helm 3, promtool, helm-docs
//! or Kustomize are ignored; `make ci` runs them.
#![allow(clippy::too_many_lines, reason = "a scenario reads best in one piece")]

/// Makes each function a test with helm 4, and one with helm 3.
macro_rules! each_helm {
    ($($name:ident),* $(,)?) => {
        mod with_helm_4 {$(
            #[test]
            fn $name() {
                super::$name(&crate::helm::Helm::four());
            }
        )*}
        mod with_helm_3 {$(
            #[test]
            #[ignore = "needs helm 3: make ci"]
            fn $name() {
                super::$name(&crate::helm::Helm::three());
            }
        )*}
    };
}

mod admission_policy;
mod alerts;
mod arguments;
mod dashboard;
mod effects;
mod empty;
mod extras;
mod generated;
mod gitops;
mod image;
mod links;
mod load;
mod names;
mod notes;
mod permissions;
mod pods;
mod prometheus;
mod readme;
mod refusals;
mod released;
mod render;
mod umbrella;
mod validation;

use zonewise_test_support::chart::{helm, switches, tools, values};
use zonewise_test_support::{documented, program};
