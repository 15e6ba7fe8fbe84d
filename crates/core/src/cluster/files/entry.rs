//! Parses JSON or YAML into objects. Each object is converted as it is parsed, so a long List is never in memory twice.

use std::path::Path;

use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use serde_saphyr::Spanned;

use super::{FileError, names};
use crate::cluster::loose::{Field, Loose, Shape};
use crate::cluster::store::Resource;

/// What is wrong with a text, and where: the line and the document, from 1.
pub(super) struct TextFault {
    pub(super) line: u64,
    pub(super) document: usize,
    pub(super) problem: String,
}

impl TextFault {
    pub(super) fn in_file(self, path: &Path) -> FileError {
        FileError::Content {
            path: path.to_owned(),
            line: self.line,
            document: self.document,
            problem: self.problem,
        }
    }
}

/// The fault of a text that goes on with other bytes than UTF-8.
pub(super) fn not_utf8(before: &str) -> TextFault {
    let line = before.matches('\n').count() as u64 + 1;
    TextFault {
        line,
        document: document_at(before, line),
        problem: "not UTF-8 text".into(),
    }
}

/// Reads JSON objects, one after the other, as `kubectl get -o json` writes them.
pub(super) fn read_json<T: Form>(text: &str) -> Result<Vec<(Resource, T)>, TextFault> {
    let mut objects = Vec::new();
    let documents = serde_json::Deserializer::from_str(text).into_iter::<Entry<T>>();
    for (entry, document) in documents.zip(1..) {
        let entry = entry.map_err(|error| TextFault {
            line: error.line() as u64,
            document,
            problem: without(
                &error,
                &format!("line {} column {}", error.line(), error.column()),
            ),
        })?;
        entry
            .add_to(&mut objects, "")
            .map_err(|invalid| TextFault {
                line: line_in_json(text, document, &invalid.items).unwrap_or(1),
                document,
                problem: invalid.problem,
            })?;
    }
    Ok(objects)
}

/// Reads YAML documents.
pub(super) fn read_yaml<T: Form>(text: &str) -> Result<Vec<(Resource, T)>, TextFault> {
    // Files are the user's own, and a large cluster has more nodes than the defaults allow. Limits on aliases stay.
    let options = serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            max_events: usize::MAX,
            max_nodes: usize::MAX,
            max_documents: usize::MAX,
            max_total_scalar_bytes: usize::MAX,
        },
        with_snippet: false,
    };
    let fault = |line, problem| TextFault {
        line,
        document: document_at(text, line),
        problem,
    };
    let documents: Vec<Spanned<Entry<T>>> = serde_saphyr::from_multiple_with_options(text, options)
        .map_err(|error| {
            let place = error.location().map(|place| (place.line(), place.column()));
            let (line, column) = place.unwrap_or((1, 1));
            fault(
                line,
                without(&error, &format!("line {line}, column {column}")),
            )
        })?;
    let mut objects = Vec::new();
    for document in documents {
        let first_line = document.referenced.line();
        let added = document.value.add_to(&mut objects, "");
        added.map_err(|invalid| fault(invalid.line.unwrap_or(first_line), invalid.problem))?;
    }
    Ok(objects)
}

/// The message of an error without its position, which is reported by itself.
fn without(error: &impl ToString, position: &str) -> String {
    error.to_string().replace(&format!(" at {position}"), "")
}

/// The number of the YAML document that a line is in.
fn document_at(text: &str, line: u64) -> usize {
    let (mut document, mut begun) = (1, false);
    let lines = usize::try_from(line).unwrap_or(usize::MAX);
    for text in text.lines().take(lines) {
        if text == "---" || text.starts_with("--- ") {
            document += usize::from(begun);
            begun = true;
        } else if !text.trim_start().is_empty() && !text.starts_with(['#', '%']) {
            begun = true;
        }
    }
    document
}

/// Finds the first line of an object, given its index in each nested List. `serde_json` only reports where it stopped.
fn line_in_json(text: &str, document: usize, items: &[usize]) -> Option<u64> {
    #[derive(Deserialize)]
    struct List<'a> {
        #[serde(borrow)]
        items: Vec<&'a RawValue>,
    }
    let mut documents = serde_json::Deserializer::from_str(text).into_iter::<&RawValue>();
    let mut object = documents.nth(document - 1)?.ok()?;
    for &item in items {
        let list: List<'_> = serde_json::from_str(object.get()).ok()?;
        object = list.items.get(item)?;
    }
    let start = object.get().as_ptr() as usize - text.as_ptr() as usize;
    Some(text[..start].matches('\n').count() as u64 + 1)
}

/// The form in which an object is kept.
pub(super) trait Form {
    /// Takes an object of a resource.
    fn new(resource: Resource, object: Value) -> Self;
}

/// A document, or an item of a List.
#[derive(Deserialize)]
#[serde(from = "Loose<Fields<T>>", bound = "T: Form")]
enum Entry<T> {
    Object(Resource, T),
    /// The kind of the List, and its items.
    List(String, Vec<Spanned<Self>>),
    /// Empty, or of a kind that is not used.
    Other,
    /// An item that inherits its kind from the enclosing List.
    WithoutKind(Map<String, Value>),
    Invalid(String),
}

/// Why an entry can't be used.
struct Invalid {
    problem: String,
    /// The first line of the object, if the parser reports it.
    line: Option<u64>,
    /// The object's index in each nested List, outermost first.
    items: Vec<usize>,
}

/// The fields of an object. `items` is separate so that each item is converted as it is parsed.
#[derive(Deserialize)]
#[serde(bound = "T: Form")]
struct Fields<T> {
    #[serde(default)]
    items: Loose<Vec<Spanned<Entry<T>>>>,
    #[serde(flatten)]
    others: Map<String, Value>,
}

impl<T> Field for Fields<T> {
    const SHAPE: Shape = Shape::Map;
}

impl<T> Field for Vec<Spanned<Entry<T>>> {
    const SHAPE: Shape = Shape::List;
}

impl<T: Form> From<Loose<Fields<T>>> for Entry<T> {
    fn from(fields: Loose<Fields<T>>) -> Self {
        match fields {
            Loose::Value(fields) => Self::new(fields, ""),
            Loose::Absent => Self::Other,
            Loose::Odd => Self::Invalid("it is no Kubernetes object".to_owned()),
        }
    }
}

impl<T: Form> Entry<T> {
    fn new(Fields { items, others }: Fields<T>, kind_of_item: &str) -> Self {
        let text = |field: &str| others.get(field).and_then(Value::as_str);
        let kind = text("kind").unwrap_or(kind_of_item).to_owned();
        // Other groups have kinds of these names too, such as serving.knative.dev/v1 Services.
        let resource = match (&*kind, text("apiVersion")) {
            ("", _) => return Self::WithoutKind(others),
            ("Node", None | Some("v1")) => Resource::Nodes,
            ("Namespace", None | Some("v1")) => Resource::Namespaces,
            ("Service", None | Some("v1")) => Resource::Services,
            ("EndpointSlice", None | Some("discovery.k8s.io/v1")) => Resource::EndpointSlices,
            (list, _) if list.ends_with("List") => {
                return match items {
                    Loose::Value(items) => Self::List(kind, items),
                    _ => Self::Invalid(format!("a {kind} without a list of items")),
                };
            }
            _ => return Self::Other,
        };
        match names::checked(&kind, others) {
            Ok(object) => Self::Object(resource, T::new(resource, object)),
            Err(problem) => Self::Invalid(problem),
        }
    }

    fn add_to(self, objects: &mut Vec<(Resource, T)>, kind_of_item: &str) -> Result<(), Invalid> {
        let entry = match self {
            Self::WithoutKind(others) if !kind_of_item.is_empty() => {
                let items = Loose::Absent;
                Self::new(Fields { items, others }, kind_of_item)
            }
            entry => entry,
        };
        let problem = match entry {
            Self::Object(resource, object) => {
                objects.push((resource, object));
                return Ok(());
            }
            Self::Other => return Ok(()),
            Self::List(kind, items) => {
                let kind_of_item = kind.strip_suffix("List").unwrap_or_default();
                for (place, item) in items.into_iter().enumerate() {
                    let line = item.referenced.line();
                    let added = item.value.add_to(objects, kind_of_item);
                    added.map_err(|mut invalid| {
                        invalid.line = invalid.line.or(Some(line));
                        invalid.items.insert(0, place);
                        invalid
                    })?;
                }
                return Ok(());
            }
            Self::WithoutKind(_) => "it has no kind, so it is no Kubernetes object".to_owned(),
            Self::Invalid(problem) => problem,
        };
        Err(Invalid {
            problem,
            line: None,
            items: Vec::new(),
        })
    }
}
