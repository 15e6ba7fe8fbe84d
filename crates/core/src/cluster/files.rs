//! Nodes, Namespaces, Services and EndpointSlices from files: YAML documents, `List`s or JSON.

mod entry;
mod names;

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use serde::de::DeserializeOwned;
use serde_json::Value;

use self::entry::FromObject;
use super::node;
use super::store::{Resource, ServiceUpdate, SliceUpdate, StoreRules, Writer};
use super::wire::{EndpointSlice, Namespace, Node};

/// The path that selects standard input.
pub const STANDARD_INPUT: &str = "-";

/// Why objects could not be read from files.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// An I/O error.
    #[error("{}: {source}", label(path))]
    Read {
        /// The file.
        path: PathBuf,
        /// The underlying error.
        source: std::io::Error,
    },
    /// A document is not valid YAML or JSON, or is not a valid Kubernetes object.
    #[error("{}:{line}: document {document}: {problem}", label(path))]
    Content {
        /// The file.
        path: PathBuf,
        /// The line, starting at 1. For an invalid object, this is its first line.
        line: u64,
        /// The document number, starting at 1.
        document: usize,
        /// The error message.
        problem: String,
    },
    /// The files contain no Node, Service or EndpointSlice.
    #[error("{files}: no Node, Service or EndpointSlice found")]
    Empty {
        /// The paths, separated by commas.
        files: String,
    },
}

fn label(path: &Path) -> String {
    if path == Path::new(STANDARD_INPUT) {
        return "standard input".to_owned();
    }
    path.display().to_string()
}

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
    /// Reads files, directories (see [`expand`]) and standard input (`-`).
    ///
    /// # Errors
    /// [`FileError`], with the file and the position.
    pub fn read(paths: &[PathBuf]) -> Result<Self, FileError> {
        let mut objects = Self::default();
        for file in read(paths)? {
            objects.add(file);
        }
        Ok(objects)
    }

    /// Parses `text` and adds its objects. `path` only appears in errors.
    ///
    /// # Errors
    /// [`FileError::Content`].
    pub fn add_text(&mut self, path: &Path, text: &str) -> Result<(), FileError> {
        self.add(read_text(path, text)?);
        Ok(())
    }

    fn add(&mut self, objects: Vec<(Resource, Value)>) {
        for (resource, object) in objects {
            match resource {
                Resource::Nodes => self.nodes.push(object),
                Resource::Namespaces => self.namespaces.push(typed(&object)),
                Resource::Services => self.services.push(object),
                Resource::EndpointSlices => self.slices.push(object),
            }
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
pub struct LeanObjects(ObjectsByFile<LeanObject>);

#[derive(Debug)]
enum LeanObject {
    Node(Box<Node<Box<str>>>),
    Namespace(Box<Namespace<Box<str>>>),
    Service(ServiceUpdate),
    Slice(SliceUpdate),
}

impl LeanObjects {
    /// Reads files as [`Objects::read`] does.
    ///
    /// # Errors
    /// [`FileError`], with the file and the position.
    pub fn read<P: AsRef<Path>>(paths: &[P]) -> Result<Self, FileError> {
        read(paths).map(Self)
    }

    /// Replaces the contents of the store with these objects.
    pub fn apply(self, writer: &mut Writer, now: Timestamp) {
        writer.replace_all(now, |writer| {
            for (_, object) in self.0.into_iter().flatten() {
                match object {
                    LeanObject::Node(node) => writer.apply_node(&node, now),
                    LeanObject::Namespace(namespace) => writer.apply_namespace(&namespace),
                    LeanObject::Service(service) => writer.store_service(service),
                    LeanObject::Slice(slice) => writer.store_slice(slice),
                }
            }
        });
    }
}

impl FromObject for LeanObject {
    fn new(resource: Resource, object: Value) -> Self {
        match resource {
            Resource::Nodes => Self::Node(node::trimmed(typed(&object)).into()),
            Resource::Namespaces => Self::Namespace(typed(&object)),
            Resource::Services => Self::Service(ServiceUpdate::read(&typed(&object))),
            Resource::EndpointSlices => Self::Slice(SliceUpdate::read(&typed(&object))),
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

/// The objects of each file. One growing list would leave large holes in the heap.
type ObjectsByFile<T> = Vec<Vec<(Resource, T)>>;

fn read<T: FromObject>(paths: &[impl AsRef<Path>]) -> Result<ObjectsByFile<T>, FileError> {
    let mut objects = Vec::new();
    for path in paths {
        for file in expand(path.as_ref())? {
            objects.push(read_text(&file, &read_file(&file)?)?);
        }
    }
    if objects
        .iter()
        .flatten()
        .all(|(resource, _)| *resource == Resource::Namespaces)
    {
        let files: Vec<String> = paths.iter().map(|path| label(path.as_ref())).collect();
        return Err(FileError::Empty {
            files: files.join(", "),
        });
    }
    Ok(objects)
}

fn read_text<T: FromObject>(path: &Path, text: &str) -> Result<Vec<(Resource, T)>, FileError> {
    let is_json = text.trim_start().starts_with('{');
    let read = if is_json {
        entry::read_json
    } else {
        entry::read_yaml
    };
    read(text).map_err(|error| error.in_file(path))
}

/// Lists the `.yaml`, `.yml` and `.json` files of a directory, sorted by name. Any other path is returned unchanged.
///
/// # Errors
/// [`FileError::Read`] if the directory can't be listed.
pub fn expand(path: &Path) -> Result<Vec<PathBuf>, FileError> {
    if path == Path::new(STANDARD_INPUT) || !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let list = || -> std::io::Result<Vec<PathBuf>> {
        std::fs::read_dir(path)?
            .map(|entry| Ok(entry?.path()))
            .collect()
    };
    let mut files = list().map_err(|source| unreadable(path, source))?;
    files.retain(|file| {
        let extension = file.extension().and_then(|extension| extension.to_str());
        matches!(extension, Some("yaml" | "yml" | "json")) && file.is_file()
    });
    files.sort_unstable();
    Ok(files)
}

fn read_file(path: &Path) -> Result<String, FileError> {
    let mut bytes = Vec::new();
    let read = if path == Path::new(STANDARD_INPUT) {
        std::io::stdin().lock().read_to_end(&mut bytes)
    } else {
        File::open(path).and_then(|mut file| file.read_to_end(&mut bytes))
    };
    read.map_err(|source| unreadable(path, source))?;
    String::from_utf8(bytes).map_err(|invalid| {
        let before = &invalid.as_bytes()[..invalid.utf8_error().valid_up_to()];
        entry::not_utf8(&String::from_utf8_lossy(before)).in_file(path)
    })
}

fn unreadable(path: &Path, source: std::io::Error) -> FileError {
    let path = path.to_owned();
    FileError::Read { path, source }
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
        let added = Objects::default().add_text(Path::new("f"), r#"kind: "\nList""#);
        assert_eq!(
            added.unwrap_err().to_string(),
            r"f:1: document 1: a \nList without a list of items"
        );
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
            "cluster.yaml:4: document 2: key must be a string"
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
        let no_object = "not a Kubernetes object";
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
        let text = include_str!("../../../../examples/cluster.yaml");
        let now = Timestamp::now();
        let mut full = Objects::default();
        full.add_text(Path::new("x"), text).unwrap();
        let lean = |text| {
            let mut writer = Writer::new(StoreRules::default());
            let objects = LeanObjects(vec![read_text(Path::new("x"), text).unwrap()]);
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
