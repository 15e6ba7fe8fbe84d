//! Nodes, Namespaces, Services, EndpointSlices, Pods and PodMetrics from files: YAML or JSON documents, `List`s and arrays.
//!
//! ```text
//!                                  ┌─ { or [ ─ json ─┐
//! folder ─ paths ─ decode ─ source ┤                 ├ entry ─ names, repair ─ objects
//!                                  └─ other ── yaml ─┘
//! ```
//!
//! `reader` runs these steps, and chooses the parser by the first character. `reduced` says what
//! stays of each object. [`Input`] has the result with its warnings.
//!
//! This crate is internal to zonewise, and its API can change in any release. `zonewise-core` is
//! the library.
#![allow(
    clippy::missing_errors_doc,
    rustdoc::private_intra_doc_links,
    reason = "this crate's documentation is for contributors"
)]

mod bounded;
mod data_plane;
mod decode;
mod entry;
mod error;
mod folder;
mod input;
mod json;
mod metrics;
mod names;
mod packed;
mod pods;
mod reader;
mod reduced;
mod repair;
mod shared;
mod source;
mod warning;
mod yaml;

use std::path::{Path, PathBuf};

use jiff::Timestamp;
use serde::de::DeserializeOwned;
use serde_json::Value;
use zonewise_hints::cluster::facts::signs::ProxiedServices;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::parse::wire::{EndpointSlice, Namespace, Node};
use zonewise_hints::cluster::records::node;
use zonewise_hints::cluster::store::{Resource, ServiceUpdate, SliceUpdate, StoreRules, Writer};
use zonewise_hints::cluster::usage::sampling::{Sampling, SteadySlice};

pub use self::data_plane::{CILIUM_CONFIG, DataPlaneObjects};
pub use self::decode::{STANDARD_INPUT, check_density, label, open, to_utf8};
use self::entry::FromObject;
pub use self::error::{FileError, INNER_MARK};
pub use self::folder::{expand, reachable};
pub use self::input::{DataPlaneEvidence, Input, lacks_ports};
pub use self::json::json_problem;
use self::names::DEFAULT_NAMESPACE;
pub use self::packed::PackedObjects;
use self::reader::Reading;
pub use self::reader::{FolderRules, Skipped};
pub use self::reduced::{Retention, has_empty_zone, is_read_by_lists};
pub use self::repair::written_address;
pub use self::warning::{Problem, Warning};

/// Objects as JSON values, so that slices can be printed in full. The values take several times more memory than the
/// files.
#[derive(Debug, Clone, Default)]
pub struct Objects {
    /// Nodes.
    pub nodes: Vec<Value>,
    /// Namespaces, which are never shown.
    pub namespaces: Vec<Namespace<Box<str>>>,
    /// Services.
    pub services: Vec<Value>,
    /// EndpointSlices.
    pub slices: Vec<Value>,
}

impl Objects {
    /// Reads files, directories and standard input (`-`), as [`Input::read`] does. Any broken file is an error.
    ///
    /// # Errors
    /// [`FileError`], with the file and the position.
    pub fn read(paths: &[PathBuf]) -> Result<Self, FileError> {
        Input::read(paths, FolderRules::default(), None).map(|input| input.objects)
    }

    /// Parses `text` and adds its objects. `path` only appears in errors.
    ///
    /// # Errors
    /// [`FileError::Content`].
    pub fn add_text(&mut self, path: &Path, text: &str) -> Result<(), FileError> {
        let contents = reader::read_text(path, text)?;
        for (resource, mut object) in reader::only_objects(contents, path)?.objects {
            names::default_namespace(resource, &mut object, DEFAULT_NAMESPACE);
            self.add(resource, object);
        }
        Ok(())
    }

    fn add(&mut self, resource: Resource, object: Value) {
        match resource {
            Resource::Nodes => self.nodes.push(object),
            Resource::Namespaces => self.namespaces.push(typed(&object)),
            Resource::Services => self.services.push(object),
            Resource::EndpointSlices => self.slices.push(object),
        }
    }

    /// Creates a store with these objects and returns its writer.
    pub fn load(&self, rules: StoreRules, now: Timestamp) -> Writer {
        let mut writer = Writer::new(rules);
        self.apply(&mut writer, now);
        writer
    }

    /// Replaces the contents of the store with these objects.
    pub fn apply(&self, writer: &mut Writer, now: Timestamp) {
        writer.replace_all(now, |writer| {
            for node in &self.nodes {
                writer.apply_node(&typed(node), now);
            }
            for namespace in &self.namespaces {
                writer.apply_namespace(namespace);
            }
            for service in &self.services {
                writer.apply_service(&typed(service));
            }
            for slice in &self.slices {
                writer.apply_slice(&typed(slice));
            }
        });
    }
}

/// Objects from files, reduced to the fields that zonewise uses.
#[derive(Debug)]
pub struct LeanObjects(Reading<LeanObject>);

/// Every object takes as much memory as the largest variant, so the large parts are boxed.
#[derive(Debug)]
enum LeanObject {
    Node(Box<Node<Box<str>>>),
    Namespace(Box<Namespace<Box<str>>>),
    Service(ServiceUpdate),
    Slice(SliceUpdate, Option<Box<SteadySlice>>),
}

impl LeanObject {
    /// The pods of a slice's endpoints. Other objects have none.
    fn pods(&self) -> impl Iterator<Item = PodId> {
        let endpoints = match self {
            Self::Slice(slice, _) => &slice.record.endpoints[..],
            _ => &[],
        };
        endpoints.iter().filter_map(|endpoint| endpoint.pod)
    }
}

impl LeanObjects {
    /// Reads files as [`Objects::read`] does.
    ///
    /// # Errors
    /// [`FileError`], with the file and the position.
    pub fn read<P: AsRef<Path>>(paths: &[P]) -> Result<Self, FileError> {
        // Slices arrive in requests, so the files need none.
        let needed = [Resource::Nodes, Resource::Services];
        Reading::of(paths, FolderRules::default(), &needed, false).map(Self)
    }

    /// What is wrong with the files.
    pub fn warnings(&self) -> &[Warning] {
        &self.0.warnings
    }

    /// Takes out what the routes and the Pods show. Call it before [`Self::take_sampling`].
    pub fn take_proxied(&mut self) -> ProxiedServices {
        self.0.take_proxied(DEFAULT_NAMESPACE)
    }

    /// Takes out the samples of the PodMetrics; `None` if the files have none.
    pub fn take_sampling(&mut self) -> Option<Sampling> {
        let objects = self.0.objects.iter().flatten().map(|(_, object)| object);
        let slices = objects.clone().filter_map(|object| match object {
            LeanObject::Slice(_, steady) => steady.as_deref().cloned(),
            _ => None,
        });
        let pods = objects.flat_map(LeanObject::pods);
        let usages = std::mem::take(&mut self.0.usages);
        metrics::sampling(
            usages,
            std::mem::take(&mut self.0.pods),
            DEFAULT_NAMESPACE,
            slices,
            pods,
            &mut self.0.warnings,
        )
    }

    /// Replaces the contents of the store with these objects, and logs what the files lack.
    pub fn apply(self, writer: &mut Writer, now: Timestamp) {
        if let Some(skipped) = self.0.skipped.sentence() {
            tracing::info!(skipped, "parts of the folders are not used");
        }
        // Slices arrive in requests, so files without any are no problem.
        let warnings = self
            .0
            .warnings
            .iter()
            .filter(|warning| warning.problem != Problem::NoSlices);
        for problem in Warning::sentences(warnings) {
            tracing::warn!(problem, "the files have a problem");
        }

        writer.replace_all(now, |writer| {
            for (_, object) in self.0.objects.into_iter().flatten() {
                object.store(writer, now);
            }
        });
    }
}

impl LeanObject {
    fn read(resource: Resource, object: &Value) -> Self {
        match resource {
            Resource::Nodes => Self::Node(node::trimmed(typed(object)).into()),
            Resource::Namespaces => Self::Namespace(typed(object)),
            Resource::Services => Self::Service(ServiceUpdate::read(&typed(object))),
            Resource::EndpointSlices => {
                let steady = SteadySlice::read(object).map(Box::new);
                Self::Slice(SliceUpdate::read(&typed(object)), steady)
            }
        }
    }

    fn store(self, writer: &mut Writer, now: Timestamp) {
        match self {
            Self::Node(node) => writer.apply_node(&node, now),
            Self::Namespace(namespace) => writer.apply_namespace(&namespace),
            Self::Service(service) => writer.store_service(service),
            Self::Slice(slice, _) => writer.store_slice(slice),
        }
    }
}

impl FromObject for LeanObject {
    fn new(resource: Resource, mut object: Value) -> Self {
        names::default_namespace(resource, &mut object, DEFAULT_NAMESPACE);
        Self::read(resource, &object)
    }

    fn service(&mut self) -> Option<&mut ServiceUpdate> {
        match self {
            Self::Service(service) => Some(service),
            _ => None,
        }
    }
}

impl FromObject for Value {
    /// Drops managedFields and `status.images` to save memory. Slices stay complete because they are printed.
    fn new(resource: Resource, mut object: Value) -> Self {
        if resource != Resource::EndpointSlices {
            for (part, field) in [("metadata", "managedFields"), ("status", "images")] {
                if let Some(part) = object.get_mut(part).and_then(Value::as_object_mut) {
                    part.remove(field);
                }
            }
        }
        object
    }
}

/// Converts to a type of the `wire` module. This can't fail for a JSON object.
fn typed<W: DeserializeOwned + Default>(object: &Value) -> W {
    W::deserialize(object).unwrap_or_default()
}

/// Converts a JSON value to an EndpointSlice. This succeeds for any JSON object.
pub fn typed_slice(value: &Value) -> Option<EndpointSlice<Box<str>>> {
    serde::Deserialize::deserialize(value).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Objects, FileError> {
        let mut objects = Objects::default();
        objects
            .add_text(Path::new("cluster.yaml"), text)
            .map(|()| objects)
    }

    #[test]
    fn an_error_stays_on_one_line() {
        let message = error("kind: Node\n\u{1b}[2J\u{7}\nmetadata: {}\n");
        assert!(!message.contains(char::is_control), "{message}");
    }

    #[test]
    fn yaml_documents_lists_and_json_are_the_same() {
        let node = "kind: Node\nmetadata: {name: n1}\n";
        assert_eq!(read(&format!("{node}---\n{node}")).unwrap().nodes.len(), 2);
        assert_eq!(
            read("kind: List\nitems:\n- {kind: Node, metadata: {name: n1}}\n")
                .unwrap()
                .nodes
                .len(),
            1
        );
        assert_eq!(
            read("kind: NodeList\nitems:\n- {metadata: {name: n1}}\n")
                .unwrap()
                .nodes
                .len(),
            1
        );
        assert_eq!(
            read(r#"{"kind":"Node","metadata":{"name":"n1"}}"#)
                .unwrap()
                .nodes
                .len(),
            1
        );
        assert_eq!(
            read("---\n# nothing\n---\nkind: ConfigMap\n")
                .unwrap()
                .nodes
                .len(),
            0
        );
    }

    #[test]
    fn kinds_of_other_groups_are_skipped() {
        let core = "apiVersion: v1\nkind: Service\nmetadata: {name: web}\n";
        let knative = "apiVersion: serving.knative.dev/v1\nkind: Service\nmetadata: {name: web}\n";
        let objects = read(&format!("{core}---\n{knative}")).unwrap();
        assert_eq!(objects.services.len(), 1);
        assert_eq!(objects.services[0]["apiVersion"], "v1");
    }

    fn error(text: &str) -> String {
        read(text).unwrap_err().to_string()
    }

    #[test]
    fn a_syntax_error_names_its_file_document_and_line_once() {
        let yaml = "kind: ConfigMap\n---\nkind: Node\nmetadata: {name: n1\n";
        let message = error(yaml);
        assert!(
            message.starts_with("cluster.yaml:4: document 2: "),
            "{message}"
        );
        assert!(
            !message.contains("line") && !message.contains("column"),
            "{message}"
        );
        assert_eq!(
            error(
                "{\"kind\":\"Node\",\n \"metadata\":{\"name\":\"n1\"}}\n{\"kind\":\n \"Node\",,}"
            ),
            "cluster.yaml:4: document 2: invalid JSON: key must be a string: `\"Node\",,}`"
        );
    }

    #[test]
    fn an_invalid_object_is_reported_with_its_first_line() {
        let message = "a Node without metadata.name";
        for (text, position) in [
            ("kind: Node\n", "1: document 1"),
            ("# Nodes.\n---\n# None.\n---\nkind: Node\n", "5: document 2"),
            (
                "kind: List\nitems:\n- kind: ConfigMap\n- kind: Node\n",
                "4: document 1",
            ),
            (
                "kind: NodeList\nitems:\n- metadata: {name: n1}\n- metadata: {}\n",
                "4: document 1",
            ),
            (
                "{\"kind\":\"ConfigMap\"}\n{\"kind\":\"List\",\"items\":[\n{\"kind\":\"Node\"}]}",
                "3: document 2",
            ),
        ] {
            assert_eq!(
                error(text),
                format!("cluster.yaml:{position}: {message}"),
                "{text}"
            );
        }
        let no_object = "not a Kubernetes object; zonewise reads -o yaml or -o json, as from \
            `kubectl get nodes,namespaces,services,endpointslices,daemonsets,ingresses,pods,podmetrics -A -o json`";
        assert_eq!(
            error("kind: List\nitems:\n- x\n"),
            format!("cluster.yaml:3: document 1: {no_object}")
        );
        assert_eq!(
            error("{\"kind\":\"List\",\"items\":[\n1]}"),
            format!("cluster.yaml:2: document 1: {no_object}")
        );
        assert_eq!(
            error("a: 1\n"),
            "cluster.yaml:1: document 1: not a Kubernetes object: kind is missing"
        );
    }

    #[test]
    fn a_typo_in_a_list_is_named() {
        let items = "[{kind: Node, metadata: {name: n1}}]";
        for (head, meant) in [
            ("kind: Lsit", "List"),
            ("kind: list", "List"),
            ("kind: Lists", "List"),
            ("kind: Nodelist", "NodeList"),
            ("kind: EndpointSliceLst", "EndpointSliceList"),
            ("kind: Dump\napiVersion: v1", "List"),
        ] {
            let message = error(&format!("{head}\nitems: {items}\n"));
            let advice = format!("; did you mean {meant}?");
            assert!(message.ends_with(&advice), "{message}");
        }
        assert_eq!(
            error(&format!("kind: List\nitmes: {items}\n")),
            "cluster.yaml:1: document 1: a List has the key \"itmes\"; did you mean items?"
        );

        let custom = format!("kind: Lint\napiVersion: example.com/v1\nitems: {items}\n");
        for text in [&custom, "kind: List\nitems: null\n"] {
            assert!(read(text).unwrap().nodes.is_empty(), "{text}");
        }
    }

    #[test]
    fn invalid_names_are_rejected() {
        let refused = |field: &str, text: &str| {
            let message = error(text);
            let wanted = format!("cluster.yaml:1: document 1: the {field}");
            assert!(message.starts_with(&wanted), "{message}");
        };
        refused(
            "Node's metadata.name is \"a/b\", which",
            "kind: Node\nmetadata: {name: a/b}\n",
        );
        refused(
            "Node's metadata.name is not a string",
            "kind: Node\nmetadata: {name: 5}\n",
        );
        refused(
            "Node's metadata.name is \"a\\nb\", which",
            "kind: Node\nmetadata: {name: \"a\\nb\"}\n",
        );
        refused(
            "Service's metadata.name is \"a.b\", which",
            "kind: Service\nmetadata: {name: a.b}\n",
        );
        refused(
            "Service's metadata.namespace is \"A\", which",
            "kind: Service\nmetadata: {name: a, namespace: A}\n",
        );
        refused(
            "EndpointSlice's label kubernetes.io/service-name is \"a/b\", which",
            "kind: EndpointSlice\nmetadata: {name: a, labels: {kubernetes.io/service-name: a/b}}\n",
        );
        assert!(read("kind: Node\nmetadata: {name: ip-10-0-0-1.eu-1.compute.internal}\n").is_ok());
    }

    #[test]
    fn a_missing_namespace_becomes_default() {
        for namespace in ["", ", namespace: null", ", namespace: ''"] {
            let text = format!("kind: Service\nmetadata: {{name: web{namespace}}}\n");
            let cluster = read(&text)
                .unwrap()
                .load(StoreRules::default(), Timestamp::now())
                .cluster();
            assert_eq!(cluster.service_names(), ["default/web".into()], "{text}");
        }
    }

    #[test]
    fn full_and_lean_objects_give_the_same_cluster() {
        let text = include_str!("../../../examples/cluster.yaml");
        let now = Timestamp::now();
        let mut full = Objects::default();
        full.add_text(Path::new("x"), text).unwrap();
        let lean = |text: &str| {
            let file = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(&file, text).unwrap();
            let mut writer = Writer::new(StoreRules::default());
            let objects = LeanObjects::read(&[file]).unwrap();
            objects.apply(&mut writer, now);
            writer
        };
        let items = [&full.nodes[..], &full.services, &full.slices].concat();
        let json = serde_json::json!({"items": items, "kind": "List"});
        let known = |writer: Writer| {
            let cluster = writer.cluster();
            let names = cluster.service_names();
            let services: Vec<_> = names
                .iter()
                .map(|name| cluster.service(name).unwrap())
                .map(|state| {
                    (
                        state.service.clone(),
                        state.slices.iter().cloned().collect::<Vec<_>>(),
                    )
                })
                .collect();
            (cluster.capacity().capacity.clone(), names, services)
        };
        let expected = known(full.load(StoreRules::default(), now));
        assert!(expected.1.len() > 1 && expected.0.zones.len() > 1);
        assert_eq!(known(lean(text)), expected);
        assert_eq!(known(lean(&json.to_string())), expected);
    }

    #[test]
    fn a_missing_file_is_named() {
        let error = Objects::read(&["no/such/file.yaml".into()])
            .unwrap_err()
            .to_string();
        assert!(error.starts_with("no/such/file.yaml: "), "{error}");
    }
}
