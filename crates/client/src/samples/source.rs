//! The interface of a source of samples, and how it fails.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::BoxFuture;
use kube::Client;
use serde::{Deserialize, Serialize};
use strum::{IntoStaticStr, VariantArray};
use zonewise_hints::cluster::usage::samples::Samples;

use super::wanted_pods::WantedPods;

/// The samples of each namespace that has any.
pub type SamplesByNamespace = BTreeMap<Box<str>, Samples>;

/// Gives the newest sample of each pod.
pub trait SampleSource: Send + Sync {
    /// Reads at least one namespace, or all of them for `None`. The call has a time limit.
    fn read<'a>(
        &'a self,
        namespace: Option<&'a str>,
    ) -> BoxFuture<'a, Result<SamplesByNamespace, SourceError>>;

    /// Adds the requests and limits of the `wanted` pods to the `samples` of a namespace. The call has a time limit. An
    /// error says why some are missing.
    fn add_resources<'a>(
        &'a self,
        namespace: &'a str,
        wanted: &'a WantedPods,
        samples: &'a mut Samples,
    ) -> BoxFuture<'a, Result<(), SourceError>>;

    /// The client with which a command [reads the pods itself](super::pods_once). An error says why
    /// their requests and limits do not apply to these samples.
    fn pod_client(&self) -> Result<&Client, SourceError>;

    /// Whether reading one namespace costs less than reading all. If not, callers read all of them once.
    fn reads_by_namespace(&self) -> bool;

    /// Reads that are closer together would count the same load twice, and the samples' times would not show it.
    fn min_interval(&self) -> Duration;

    /// What to do if ready pods have no current sample, as a lowercase clause.
    fn gap_remedy(&self) -> &'static str;
}

/// Why a source gave no samples, or too few.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[error("{message}; {remedy}")]
pub struct SourceError {
    pub cause: Cause,
    /// What is wrong, as a lowercase clause.
    pub message: String,
    /// What to do, as a lowercase clause.
    pub remedy: String,
}

impl SourceError {
    pub fn new(cause: Cause, message: impl Into<String>, remedy: &str) -> Self {
        Self {
            cause,
            message: message.into(),
            remedy: remedy.into(),
        }
    }
}

/// The kinds of failure, the most severe first.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    IntoStaticStr,
    VariantArray,
)]
pub enum Cause {
    /// The source is not installed, or is not running.
    Absent,
    /// zonewise lacks a permission.
    Forbidden,
    /// The source did not answer in time.
    Slow,
    /// Any other error, such as an answer that can't be parsed.
    Failed,
    /// The data is old.
    Stale,
    /// The data is incomplete or ambiguous, as when ready pods have no sample or a store did not answer.
    Partial,
}
