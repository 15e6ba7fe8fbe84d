//! Finds the objects in a document. Each object is converted as it is parsed, so a long List is never in memory twice.

use std::fmt;
use std::marker::PhantomData;

use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};
use serde_saphyr::Spanned;
use zonewise_hints::cluster::facts::signs::ProxiedServices;
use zonewise_hints::cluster::facts::signs::routes::ROUTES;
use zonewise_hints::cluster::parse::loose::{Field, Loose, Shape};
use zonewise_hints::cluster::store::{Resource, ServiceUpdate};

use super::bounded::{Containers, MAX_CONTAINERS};
use super::data_plane::DataPlaneObjects;
use super::error::{ContentError, excerpt};
use super::metrics::{self, PodUsage};
use super::packed::Packed;
use super::pods::{self, PodCpu};
use super::shared::SharedParts;
use super::warning::{Problem, Subject, Warning};
use super::{names, repair};

/// The kinds that zonewise reads, with their apiVersion.
pub(super) const KINDS: [(Resource, &str, &str); 4] = [
    (Resource::Nodes, "Node", "v1"),
    (Resource::Namespaces, "Namespace", "v1"),
    (Resource::Services, "Service", "v1"),
    (
        Resource::EndpointSlices,
        "EndpointSlice",
        "discovery.k8s.io/v1",
    ),
];

/// A type that parsed objects are converted to.
pub(super) trait FromObject: Sized {
    fn new(resource: Resource, object: Value) -> Self;

    /// The record for the cache, if this is a Service that has one already.
    fn service(&mut self) -> Option<&mut ServiceUpdate> {
        None
    }
}

/// What a file contains.
pub(super) struct Contents<T> {
    pub objects: Vec<(Resource, T)>,
    pub usages: Vec<PodUsage>,
    pub pods: Vec<PodCpu>,
    pub proxied: ProxiedServices,
    pub data_plane: DataPlaneObjects,
    pub warnings: Vec<Warning>,
    /// Whether it has an object of a kind that no decision needs.
    pub has_other_kind: bool,
    /// The first data that has nothing of a Kubernetes object. In a folder, a file with only such data is no error.
    pub unrelated: Option<ContentError>,
    shared: SharedParts,
}

impl<T> Default for Contents<T> {
    fn default() -> Self {
        Self {
            objects: Vec::new(),
            usages: Vec::new(),
            pods: Vec::new(),
            proxied: ProxiedServices::default(),
            data_plane: DataPlaneObjects::default(),
            warnings: Vec::new(),
            has_other_kind: false,
            unrelated: None,
            shared: SharedParts::default(),
        }
    }
}

impl<T> Contents<T> {
    /// Whether the file has anything that zonewise reads or warns about.
    pub fn is_used(&self) -> bool {
        // Optional objects do not turn a file that has other data into a broken one.
        let has_optional = !self.data_plane.is_empty() || !self.pods.is_empty();
        (has_optional && self.unrelated.is_none())
            || !self.objects.is_empty()
            || !self.usages.is_empty()
            // A ReferenceGrant names no backend, but decides which routes count.
            || self.proxied != ProxiedServices::default()
            || !self.warnings.is_empty()
    }
}

/// A document, or an item of a list.
pub(super) enum Entry<T> {
    Object(Resource, T, Box<[Warning]>),
    /// PodMetrics.
    Usage(Box<(PodUsage, Option<Warning>)>),
    Pod(Box<PodCpu>),
    /// The backends of an Ingress or of another route.
    Route(Box<ProxiedServices>),
    /// An object that shows the data plane.
    DataPlane(DataPlaneObjects),
    /// A known kind that is misspelt or has another apiVersion, or the answer to a failed request.
    Skipped(Box<Warning>),
    /// A List, or an array.
    List(Box<ItemType>, Items<T>),
    /// An object of a kind that is not used.
    Other,
    Empty,
    /// An item that can inherit its kind from the enclosing list. In the API server's own lists, every item does.
    WithoutKind(Packed),
    Scalar,
    Invalid(String),
}

/// What a list says about items without a kind.
#[derive(Default)]
pub(super) struct ItemType {
    /// `None` for an array, and empty for a `List`.
    kind: Option<String>,
    api_version: Option<String>,
}

pub(super) struct EntryError {
    pub problem: String,
    /// The first line of the object, if the parser reports it.
    pub line: Option<u64>,
    /// The object's index in each nested list, outermost first.
    pub items: Vec<usize>,
}

/// The items of a List or of an array.
pub(super) struct Items<T>(Vec<Spanned<Entry<T>>>);

impl<T> Field for Items<T> {
    const SHAPE: Shape = Shape::List;
}

impl<'de, T: FromObject> Deserialize<'de> for Items<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(Self(Vec::new()))
    }
}

impl<'de, T: FromObject> Visitor<'de> for Items<T> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a sequence")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut seq: A) -> Result<Self, A::Error> {
        // One List can hold a whole cluster, so its Services can't wait for its end.
        let mut shared = SharedParts::default();
        while let Some(mut item) = seq.next_element::<Spanned<Entry<T>>>()? {
            if let Entry::Object(_, object, _) = &mut item.value
                && let Some(service) = object.service()
            {
                shared.share(service);
            }
            self.0.push(item);
        }
        Ok(self)
    }
}

impl<'de, T: FromObject> Deserialize<'de> for Entry<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(EntryVisitor(PhantomData))
    }
}

struct EntryVisitor<T>(PhantomData<T>);

macro_rules! scalars {
    ($($visit:ident: $type:ty),*) => {$(
        fn $visit<E: Error>(self, _: $type) -> Result<Entry<T>, E> {
            Ok(Entry::Scalar)
        }
    )*};
}

impl<'de, T: FromObject> Visitor<'de> for EntryVisitor<T> {
    type Value = Entry<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    scalars!(visit_str: &str, visit_bool: bool, visit_i64: i64, visit_u64: u64, visit_f64: f64);

    fn visit_unit<E>(self) -> Result<Entry<T>, E> {
        Ok(Entry::Empty)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, seq: A) -> Result<Entry<T>, A::Error> {
        let items = Items(Vec::new()).visit_seq(seq)?;
        Ok(Entry::List(Box::default(), items))
    }

    /// `#[serde(flatten)]` would refuse the keys that YAML can take for numbers, such as the ports in a ConfigMap.
    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Entry<T>, A::Error> {
        let mut items = None;
        let mut others = Map::new();
        let mut containers = Containers::default();
        while let Some(key) = map.next_key::<String>()? {
            if key == "items" {
                let value = map.next_value()?;
                if items.is_some() {
                    return Err(Error::duplicate_field("items"));
                }
                items = Some(value);
            } else {
                others.insert(key, map.next_value_seed(&mut containers)?);
            }
        }
        if containers.exceed_limit() {
            return Ok(Entry::Invalid(format!(
                "one object exceeds the limit of {MAX_CONTAINERS} maps and lists; check that this is the right file"
            )));
        }

        let items = items.unwrap_or(Loose::Absent);
        Ok(Entry::new(items, others, &ItemType::default()))
    }
}

impl<T: FromObject> Entry<T> {
    /// Classifies an object by its kind and apiVersion. If it lacks them, those of its list apply.
    /// `items` is separate from the other fields so that each item is converted as it is parsed.
    fn new(items: Loose<Items<T>>, others: Map<String, Value>, inherited: &ItemType) -> Self {
        let text = |field: &str| others.get(field).and_then(Value::as_str);
        let kind = text("kind").or(inherited.kind.as_deref());
        let api_version = text("apiVersion").or(inherited.api_version.as_deref());
        let Some(written_kind) = kind.filter(|kind| !kind.is_empty()) else {
            return match items {
                // With an apiVersion, this is a List that is cut off: kubectl prints the kind after the items.
                Loose::Value(items) if api_version.is_none() => Self::List(Box::default(), items),
                _ => Self::WithoutKind(Packed::of(&others)),
            };
        };
        let kind = written_kind.trim();
        if let Some(typo) = typo_in_list(kind, api_version, &items, &others) {
            return Self::Invalid(typo);
        }
        if let Some(item_kind) = kind.strip_suffix("List") {
            return Self::list(item_kind, api_version, items);
        }

        // PodMetrics of any apiVersion are read. If that version has another shape, the object gives a warning.
        if kind.eq_ignore_ascii_case(metrics::KIND) {
            return match names::validate(metrics::KIND, others) {
                Ok(object) => Self::Usage(PodUsage::read(&object).into()),
                Err(problem) => Self::Invalid(problem),
            };
        }

        if kind.eq_ignore_ascii_case(pods::KIND)
            && api_version.is_none_or(|it| group_of(it).is_empty())
        {
            return match PodCpu::read(others.into()) {
                Some(pod) => Self::Pod(pod.into()),
                None => Self::Other,
            };
        }

        for (route_kind, group, _) in ROUTES {
            let is_in_group = api_version.is_none_or(|version| group_of(version) == group);
            if is_in_group && route_kind.eq_ignore_ascii_case(kind) {
                let mut backends = ProxiedServices::default();
                backends.add_route(route_kind, &others.into());
                return Self::Route(backends.into());
            }
        }

        if DataPlaneObjects::wants(kind, &others) {
            let kind = kind.to_owned();
            return Self::DataPlane(DataPlaneObjects::of(kind, others.into()));
        }

        let known = KINDS
            .iter()
            .find(|(_, known_kind, _)| resembles(kind, known_kind));
        let Some(&(resource, known_kind, known_version)) = known else {
            return match unread(written_kind, api_version, &others) {
                Some(warning) => Self::Skipped(warning.into()),
                // No kind has such letters, and they can look like those of a kind that is read.
                None if !kind.is_ascii() => {
                    let kind = excerpt(kind);
                    Self::Invalid(format!("the kind {kind:?} is not ASCII; type it again"))
                }
                // The files of Kustomize only name the manifests, so they must not pass for one.
                None if matches!(kind, "Kustomization" | "Component") => Self::Empty,
                None => Self::Other,
            };
        };
        // Files that people write may omit the apiVersion, and zonewise reads only one version of each kind.
        let api_version = api_version.unwrap_or(known_version);
        if (written_kind, api_version) == (known_kind, known_version) {
            return Self::object(resource, known_kind, others);
        }

        // Custom resources reuse the core kinds. For example, serving.knative.dev/v1 has a Service. The group of an EndpointSlice
        // always has a dot, so there the dot does not show a custom resource.
        if group_of(api_version).contains('.') && resource != Resource::EndpointSlices {
            return Self::Other;
        }
        let found = excerpt(&format!("{written_kind} with apiVersion {api_version}"));
        let subject = Subject::of(resource, &others.into());
        Self::Skipped(subject.warning(Problem::OtherVersion, found).into())
    }

    fn object(resource: Resource, kind: &str, fields: Map<String, Value>) -> Self {
        match names::validate(kind, fields) {
            Ok(mut object) => {
                let warnings = repair::apply(resource, &mut object);
                Self::Object(resource, T::new(resource, object), warnings.into())
            }
            Err(problem) => Self::Invalid(problem),
        }
    }

    /// Classifies a list with items of this `kind`. Malformed items are an error only if zonewise reads that kind.
    fn list(kind: &str, api_version: Option<&str>, items: Loose<Items<T>>) -> Self {
        match items {
            Loose::Value(items) => {
                // Some tools write v1 on every list, whatever its items are.
                let api_version = api_version.filter(|version| *version != "v1");
                let item_type = ItemType {
                    kind: Some(kind.to_owned()),
                    api_version: api_version.map(str::to_owned),
                };
                Self::List(item_type.into(), items)
            }
            Loose::Malformed if is_read(kind) => {
                Self::Invalid(format!("a {kind}List without a list of items"))
            }
            _ => Self::Empty,
        }
    }
}

/// Describes a typo in the kind of a list, or in its key `items`. Either would hide all of its objects.
fn typo_in_list<T>(
    kind: &str,
    api_version: Option<&str>,
    items: &Loose<T>,
    others: &Map<String, Value>,
) -> Option<String> {
    let has_items = matches!(items, Loose::Value(_));
    if let Some(item_kind) = kind.strip_suffix("List") {
        if has_items || !is_read(item_kind) {
            return None;
        }
        let key = others.keys().find(|key| resembles(key, "items"))?;
        return Some(format!("a {kind} has the key {key:?}; did you mean items?"));
    }
    // A custom resource can have any kind and any field.
    let group = group_of(api_version.unwrap_or_default());
    if !has_items || (group.contains('.') && !group.ends_with(".k8s.io")) {
        return None;
    }

    let item_kinds = KINDS.iter().map(|(_, kind, _)| *kind);
    let item_kinds = item_kinds.chain(["", metrics::KIND]);
    let mut lists = item_kinds.map(|item_kind| format!("{item_kind}List"));
    let meant = match lists.find(|list| resembles(kind, list)) {
        Some(list) => list,
        // Only lists have items in the core group.
        None if api_version == Some("v1") => "List".to_owned(),
        None => return None,
    };
    let kind = excerpt(kind);
    Some(format!(
        "a list has the kind {kind:?}; did you mean {meant}?"
    ))
}

/// The group of `group/version`. That of `v1` is empty.
fn group_of(api_version: &str) -> &str {
    match api_version.split_once('/') {
        Some((group, _)) => group,
        None => "",
    }
}

/// Whether `kind` is `known`, or a typo of it. One edit for every four letters keeps Pod from Node, and Endpoints from
/// EndpointSlice.
fn resembles(kind: &str, known: &str) -> bool {
    let allowed = known.len() / 4;
    if kind.chars().count().abs_diff(known.len()) > allowed {
        return false;
    }
    kind == known || edits(kind, known) <= allowed
}

fn edits(kind: &str, known: &str) -> usize {
    strsim::osa_distance(&kind.to_lowercase(), &known.to_lowercase())
}

/// The warning for an object of a kind that zonewise does not read, if it stands for something that zonewise would.
fn unread(kind: &str, api_version: Option<&str>, fields: &Map<String, Value>) -> Option<Warning> {
    let text = |field: &str| fields.get(field).and_then(Value::as_str);
    if kind == "Status" && text("status") == Some("Failure") {
        let message = text("message").or(text("reason")).unwrap_or("Failure");
        return Some(Warning::new(Problem::FailedRequest, excerpt(message)));
    }

    let (meant, group) = meant_for_advice(kind.trim(), api_version)?;
    let name = fields.get("metadata").and_then(|it| it["name"].as_str());
    let name = excerpt(name.unwrap_or("an object"));
    let found = match api_version {
        Some(version) => excerpt(&format!("{kind} with apiVersion {version}")),
        None => excerpt(kind),
    };
    let detail = format!("{name} ({found}; zonewise reads {meant} in {group})");
    Some(Warning::new(Problem::MisspeltKind, detail))
}

/// The kind and the group of the route or the PodMetrics that `kind` and `api_version` are a typo of.
fn meant_for_advice(kind: &str, api_version: Option<&str>) -> Option<(&'static str, &'static str)> {
    // This real kind is two edits away from PodMetrics.
    if kind == "NodeMetrics" {
        return None;
    }
    // Other projects reuse these kinds in groups of their own, which have a dot. Linkerd has an HTTPRoute, for example.
    let written_group = api_version.map_or("", group_of);
    let is_near = |(known, group): &(&str, &str)| {
        resembles(kind, known) && (!written_group.contains('.') || resembles(written_group, group))
    };
    let routes = ROUTES.into_iter().map(|(kind, group, _)| (kind, group));
    let all = routes.chain([(metrics::KIND, metrics::GROUP)]);
    // The kinds of routes resemble each other too.
    all.filter(is_near)
        .min_by_key(|(known, _)| edits(kind, known))
}

/// Whether a list with this kind of items is meant for objects that zonewise reads.
fn is_read(item_kind: &str) -> bool {
    // A plain `List` has an empty kind of items, and may hold anything.
    item_kind.is_empty()
        || item_kind == metrics::KIND
        || KINDS.iter().any(|(_, kind, _)| *kind == item_kind)
}

/// Whether data without a kind is probably an object that is damaged.
fn resembles_object(fields: &Map<String, Value>) -> bool {
    if fields.contains_key("addressType") {
        return true;
    }
    // Helm's Chart.yaml can have `apiVersion: v1` too, but no object has a `name` at its top level.
    if fields.contains_key("name") {
        return false;
    }
    let Some(version) = fields.get("apiVersion").and_then(Value::as_str) else {
        return false;
    };
    group_of(version) == metrics::GROUP || KINDS.iter().any(|(.., known)| *known == version)
}

/// kubectl's `Error from server (Forbidden): …` parses as a YAML map with one key.
fn is_kubectl_error(fields: &Map<String, Value>) -> bool {
    fields
        .keys()
        .any(|key| key.starts_with("Error from server"))
}

/// The position of an entry in its document: the index and the line of each enclosing item.
type Trail = Vec<(usize, u64)>;

impl<T: FromObject> Contents<T> {
    /// Adds the objects of a document. `array_kind` is the kind of array items that have none; it may be empty.
    pub fn add(
        &mut self,
        mut document: Entry<T>,
        array_kind: &str,
        locate: impl Fn(EntryError) -> ContentError,
    ) -> Result<(), ContentError> {
        let error = |trail: &Trail, problem: &str| {
            locate(EntryError {
                problem: problem.to_owned(),
                line: trail.last().map(|(_, line)| *line),
                items: trail.iter().map(|(index, _)| *index).collect(),
            })
        };
        if let Entry::List(list, _) = &mut document
            && list.kind.is_none()
            && !array_kind.is_empty()
        {
            list.kind = Some(array_kind.to_owned());
        }
        self.add_entry(document, &ItemType::default(), &mut Vec::new(), &error)
    }

    /// Adds an entry, and each item if it is a list. `list` describes the enclosing list, and `trail` locates errors.
    fn add_entry(
        &mut self,
        entry: Entry<T>,
        list: &ItemType,
        trail: &mut Trail,
        error: &dyn Fn(&Trail, &str) -> ContentError,
    ) -> Result<(), ContentError> {
        const NO_KIND: &str = "not a Kubernetes object: kind is missing";
        const NO_OBJECT: &str = "not a Kubernetes object; zonewise reads -o yaml or -o json, as from \
            `kubectl get nodes,namespaces,services,endpointslices,daemonsets,ingresses,pods,podmetrics -A -o json`";

        // kubectl prints a list's kind after its items, so an item can inherit it only now.
        let entry = match entry {
            Entry::WithoutKind(packed) => Entry::new(Loose::Absent, packed.unpack(), list),
            entry => entry,
        };

        let item_kind = list.kind.as_deref();
        match entry {
            Entry::Object(resource, mut object, warnings) => {
                if let Some(service) = object.service() {
                    self.shared.share(service);
                }
                self.objects.push((resource, object));
                self.warnings.extend(warnings);
            }
            Entry::Usage(read) => {
                let (usage, warning) = *read;
                self.usages.push(usage);
                self.warnings.extend(warning);
            }
            Entry::Pod(pod) => {
                self.pods.push(*pod);
                self.has_other_kind = true;
            }
            Entry::Route(backends) => self.proxied.extend(*backends),
            Entry::DataPlane(object) => self.data_plane.extend(object),
            Entry::Skipped(warning) => self.warnings.push(*warning),
            Entry::List(list, items) => {
                for (index, item) in items.0.into_iter().enumerate() {
                    trail.push((index, item.referenced.line()));
                    self.add_entry(item.value, &list, trail, error)?;
                    trail.pop();
                }
            }
            Entry::WithoutKind(fields) if is_kubectl_error(&fields.unpack()) => {
                return Err(error(
                    trail,
                    "this is an error of kubectl, not its output; run the command again",
                ));
            }
            Entry::WithoutKind(fields) if resembles_object(&fields.unpack()) => {
                return Err(error(trail, &format!("{NO_KIND}; is the file cut off?")));
            }
            // The items of a Kubernetes list must be objects. Other data without a kind may be an unrelated file in a folder.
            Entry::WithoutKind(_) if item_kind.is_some() => return Err(error(trail, NO_KIND)),
            Entry::WithoutKind(_) => {
                self.unrelated.get_or_insert_with(|| error(trail, NO_KIND));
            }
            // Plain text in place of a document or of a needed object is an error. An array of scalars is only unrelated data.
            Entry::Scalar if trail.is_empty() || item_kind.is_some_and(is_read) => {
                return Err(error(trail, NO_OBJECT));
            }
            Entry::Scalar if item_kind.is_none() => {
                self.unrelated
                    .get_or_insert_with(|| error(trail, NO_OBJECT));
            }
            Entry::Invalid(problem) => return Err(error(trail, &problem)),
            Entry::Other => self.has_other_kind = true,
            Entry::Scalar | Entry::Empty => {}
        }
        Ok(())
    }
}
