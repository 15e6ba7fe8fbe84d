//! What is missing or doubtful in files that could be read.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use zonewise_hints::cluster::records::slice::SERVICE_NAME_LABEL;
use zonewise_hints::cluster::store::Resource;
use zonewise_hints::cluster::usage::samples::Samples;
use zonewise_hints::words::short_list;

use super::error::excerpt;

/// The kinds of [`Warning`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Problem {
    /// A file in a folder can't be read.
    BrokenFile,
    /// An object has a known kind, but misspelt or with another apiVersion.
    OtherVersion,
    /// The input has no Nodes.
    NoNodes,
    /// The input has no Services.
    NoServices,
    /// The input has no EndpointSlices.
    NoSlices,
    /// The input has a caller of the Service, but not its slices.
    NoCallerSlices,
    /// The addresses of a slice are not IPs.
    Masked,
    /// The value of a label or an annotation is not a string.
    Unquoted,
    /// An object appears twice, with different content.
    Repeated,
    /// A PodMetrics object lacks a valid time, window or CPU usage.
    BadMetrics,
    /// A field of an EndpointSlice or a Node has a type that the API does not allow.
    Malformed,
    /// A route or a PodMetrics object has a misspelt kind or API group. Only advice depends on such objects.
    MisspeltKind,
    /// The input has the API server's answer to a request that failed.
    FailedRequest,
    /// A PodMetrics object is much newer than most others of its namespace.
    FutureMetrics,
    /// A caller of the Service is in a namespace that the user may not list.
    ForbiddenCaller,
    /// The user may not list the Nodes.
    ForbiddenNodes,
    /// The CPU requests and limits of a Pod can't be read.
    BadPod,
    /// The `addressType` of a slice is absent or misspelt.
    AddressType,
    /// A slice of a Service with a cluster IP has ready endpoints, but no port number.
    NoPorts,
}

impl Problem {
    /// Whether the input lacks something that the cluster has.
    pub fn is_gap(self) -> bool {
        !matches!(
            self,
            Self::Unquoted
                | Self::Repeated
                | Self::BadMetrics
                | Self::BadPod
                | Self::AddressType
                | Self::NoPorts
                | Self::MisspeltKind
                | Self::FutureMetrics
        )
    }

    /// The problem and its remedy. `subjects` lists the objects or files, if the problem has any.
    pub fn sentence(self, subjects: &str) -> String {
        let missing = |kinds: &str, arguments: &str| {
            let of = if subjects.is_empty() { "" } else { " for " };
            format!(
                "The input has no {kinds}{of}{subjects}. Add the output of `kubectl get {arguments} -o yaml`."
            )
        };
        match self {
            Self::BrokenFile => format!("Skipped what can't be read: {subjects}"),
            Self::OtherVersion => format!(
                "Skipped {subjects}. zonewise reads Node, Namespace and Service in v1, and EndpointSlice in \
                 discovery.k8s.io/v1."
            ),
            Self::NoNodes => missing("Nodes", "nodes"),
            Self::NoServices => missing("Services", "services -A"),
            Self::NoSlices => missing("EndpointSlices", "endpointslices -A"),
            Self::NoCallerSlices => {
                missing("usable EndpointSlices of a caller", "endpointslices -A")
            }
            Self::Masked => format!(
                "The addresses in {subjects} are not IPs. zonewise takes them as masked, and counts each pod as one \
                 endpoint."
            ),
            Self::Unquoted => format!(
                "Labels and annotations must be strings. Put the value in quotes: {subjects}."
            ),
            Self::BadMetrics => format!(
                "Skipped the PodMetrics of {subjects}. Each needs a timestamp, a window, and the CPU usage of every \
                 container, as in the output of `kubectl get podmetrics -A -o yaml`."
            ),
            Self::BadPod => format!(
                "Skipped the Pod {subjects}. A Pod needs its containers, and CPU figures such as 500m or 0.5."
            ),
            Self::Malformed => format!(
                "A value has the wrong type, so the figures may be wrong. Correct the field {subjects}."
            ),
            Self::AddressType => format!(
                "The field addressType of {subjects} must be IPv4, IPv6 or FQDN. zonewise takes it from the addresses."
            ),
            Self::NoPorts => format!(
                "The field ports of {subjects} has no port number. kube-proxy ignores such a slice, so the figures leave \
                 out its endpoints."
            ),
            Self::MisspeltKind => {
                format!("Skipped {subjects}. The advice may be wrong without it.")
            }
            Self::FailedRequest => format!(
                "The input has an error of the API server in place of objects: {subjects}. Run that request again."
            ),
            Self::FutureMetrics => format!(
                "The PodMetrics of {subjects} are over {} minutes newer than most others of \
                 their namespace, so they are ignored. Save a namespace's PodMetrics at once, \
                 and check the clocks of the nodes.",
                Samples::MAX_AGE.as_secs() / 60
            ),
            Self::ForbiddenNodes => "Whether its hints are right depends on the sizes of the \
                zones. To see that, you need permission to list Nodes."
                .to_owned(),
            Self::ForbiddenCaller => format!(
                "A caller of {subjects} is in another namespace. To count its endpoints, you need permission to list \
                 Services and EndpointSlices in the whole cluster."
            ),
            Self::Repeated => {
                format!("The input has different copies of {subjects}. The last copy counts.")
            }
        }
    }
}

/// A problem of the input, a file or an object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Warning {
    /// What is wrong.
    pub problem: Problem,
    pub(super) subject: Option<Subject>,
    detail: String,
}

/// The object that a warning is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Subject {
    pub object: ObjectName,
    /// The name of the Service that the object is, or belongs to.
    service: Option<String>,
}

impl Subject {
    pub fn of(resource: Resource, object: &Value) -> Self {
        let service = match resource {
            Resource::Services => &object["metadata"]["name"],
            Resource::EndpointSlices => &object["metadata"]["labels"][SERVICE_NAME_LABEL],
            Resource::Nodes | Resource::Namespaces => &Value::Null,
        };
        Self {
            object: ObjectName::of(resource, object),
            service: service.as_str().map(str::to_owned),
        }
    }

    pub fn warning(self, problem: Problem, detail: String) -> Warning {
        Warning {
            problem,
            subject: Some(self),
            detail,
        }
    }
}

/// Identifies an object.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct ObjectName {
    kind: &'static str,
    /// `None` for Nodes and Namespaces, and empty if the file names none.
    pub namespace: Option<String>,
    name: String,
}

impl ObjectName {
    fn of(resource: Resource, object: &Value) -> Self {
        let text = |field| object["metadata"][field].as_str().unwrap_or_default();
        let (kind, namespace) = match resource {
            Resource::Nodes => ("Node", None),
            Resource::Namespaces => ("Namespace", None),
            Resource::Services => ("Service", Some(text("namespace"))),
            Resource::EndpointSlices => ("EndpointSlice", Some(text("namespace"))),
        };
        Self {
            kind,
            namespace: namespace.map(str::to_owned),
            name: text("name").to_owned(),
        }
    }
}

impl Warning {
    pub(super) fn new(problem: Problem, detail: String) -> Self {
        Self {
            problem,
            subject: None,
            detail,
        }
    }

    /// The `namespace/name` of the Service that the warning is about, if it is about one.
    pub fn service(&self) -> Option<String> {
        let subject = self.subject.as_ref()?;
        let namespace = subject.object.namespace.as_ref()?;
        Some(format!("{namespace}/{}", subject.service.as_ref()?))
    }

    /// The kind and the name of the object that the warning is about, if it is about one.
    pub fn object(&self) -> Option<(&str, &str)> {
        let object = &self.subject.as_ref()?.object;
        Some((object.kind, &object.name))
    }

    /// One sentence for each kind of problem.
    pub fn sentences<'a>(warnings: impl IntoIterator<Item = &'a Self>) -> Vec<String> {
        let mut subjects: BTreeMap<Problem, BTreeSet<String>> = BTreeMap::new();
        for warning in warnings {
            let all = subjects.entry(warning.problem).or_default();
            all.insert(warning.list_item());
        }
        let sentence = |(problem, subjects): (Problem, BTreeSet<String>)| {
            problem.sentence(&short_list(&Vec::from_iter(subjects)))
        };
        subjects.into_iter().map(sentence).collect()
    }

    /// What the warning is about, as it appears in the list of a sentence.
    fn list_item(&self) -> String {
        let Some(Subject { object, .. }) = &self.subject else {
            return self.detail.clone();
        };
        let name = match object.namespace.as_deref() {
            None | Some("") => excerpt(&object.name),
            Some(namespace) => format!("{}/{}", excerpt(namespace), excerpt(&object.name)),
        };
        match (self.problem, self.detail.as_str()) {
            (Problem::OtherVersion, found) => format!("{name} ({found})"),
            (_, "") => format!("{} {name}", object.kind),
            (_, field) => format!("{field} of {} {name}", object.kind),
        }
    }
}
