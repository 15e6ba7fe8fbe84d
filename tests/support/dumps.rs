//! A small cluster in the forms that kubectl and other tools write.

use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::builders::{Build as _, node, service};
use crate::cluster::{ZONES, balanced};

/// Three Nodes, the Service `shop/web`, and its slice.
pub fn objects() -> Vec<Value> {
    let nodes = ZONES.map(|zone| node(format!("node-{zone}"), zone, 4));
    [&nodes[..], &[service("web").mode("Auto"), balanced()]].concat()
}

pub fn list(kind: &str, items: &[Value]) -> Value {
    json!({"apiVersion": "v1", "items": items, "kind": kind, "metadata": {}})
}

/// YAML with sorted keys, as kubectl prints it.
pub fn yaml(value: &Value) -> String {
    serde_saphyr::to_string(value).unwrap()
}

pub fn documents(objects: &[Value]) -> String {
    let documents: Vec<_> = objects.iter().map(yaml).collect();
    documents.join("---\n")
}

pub fn without(objects: &[Value], fields: &[&str]) -> Vec<Value> {
    let mut objects = objects.to_vec();
    for object in &mut objects {
        let object = object.as_object_mut().unwrap();
        object.retain(|key, _| !fields.contains(&key.as_str()));
    }
    objects
}

pub fn utf16(text: &str) -> Vec<u8> {
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

pub fn gzip(bytes: impl AsRef<[u8]>) -> Vec<u8> {
    let folder = Folder::new();
    let file = folder.add("plain", bytes);
    let output = Command::new("gzip").arg("-c").arg(file).output().unwrap();
    assert!(output.status.success());
    output.stdout
}

/// A temporary folder.
pub struct Folder(pub TempDir);

impl Folder {
    pub fn new() -> Self {
        Self(TempDir::new().unwrap())
    }

    pub fn with(name: &str, bytes: impl AsRef<[u8]>) -> Self {
        let folder = Self::new();
        folder.add(name, bytes);
        folder
    }

    pub fn add(&self, name: &str, bytes: impl AsRef<[u8]>) -> PathBuf {
        let file = self.0.path().join(name);
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(&file, bytes).unwrap();
        file
    }
}

/// Commands run in the folder.
#[cfg(feature = "programs")]
impl Folder {
    pub fn run(&self, arguments: &str) -> std::process::Output {
        let mut command = crate::program::zonewise();
        command.current_dir(&self.0).args(arguments.split(' '));
        command.output().unwrap()
    }

    pub fn status(&self, arguments: &str) -> i32 {
        self.run(arguments).status.code().unwrap()
    }

    pub fn report(&self, arguments: &str) -> Value {
        let output = self.run(&format!("explain -o json {arguments}"));
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{stderr}");
        serde_json::from_slice(&output.stdout).unwrap()
    }
}

pub fn must_gather() -> Folder {
    let all = objects();
    let folder = Folder::with("in/timestamp", "2026-01-01");
    for (node, zone) in all.iter().zip(ZONES) {
        folder.add(
            &format!("in/image/cluster-scoped-resources/core/nodes/{zone}.yaml"),
            yaml(node),
        );
    }
    let add =
        |name: &str, text: &str| folder.add(&format!("in/image/namespaces/shop/{name}"), text);
    add(
        "core/services.yaml",
        &yaml(&list("ServiceList", &all[3..4])),
    );
    add("core/events.yaml", "items: null\nkind: EventList\n");
    add(
        "discovery.k8s.io/endpointslices.yaml",
        &yaml(&list("EndpointSliceList", &all[4..])),
    );
    add(
        "other.yaml",
        "apiVersion: config.openshift.io/v1\nkind: Node\nmetadata: {name: cluster}\n",
    );
    folder
}

// === PodMetrics ===

/// [`objects`], with own-zone hints.
pub fn hinted() -> Vec<Value> {
    let mut objects = objects();
    for endpoint in objects[4]["endpoints"].as_array_mut().unwrap() {
        endpoint["hints"] = json!({"forZones": [{"name": endpoint["zone"]}]});
    }
    objects
}

/// The pods in zone-a use `busy` millicores, and the others 100. With 400, the overload is 1.
pub fn metrics(busy: u32, time: &str) -> Vec<Value> {
    let item = |endpoint: &Value| {
        let cpu = if endpoint["zone"] == "zone-a" {
            busy
        } else {
            100
        };
        json!({"apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetrics", "timestamp": time, "window": "15.2s",
            "metadata": {"name": endpoint["targetRef"]["name"], "namespace": "shop"},
            "containers": [{"name": "app", "usage": {"cpu": format!("{cpu}000000n")}}]})
    };
    hinted()[4]["endpoints"]
        .as_array()
        .unwrap()
        .iter()
        .map(item)
        .collect()
}

pub fn old(busy: u32) -> Vec<Value> {
    metrics(busy, "2026-01-01T01:00:00Z")
}

/// As `kubectl get --raw` prints it.
pub fn raw(items: &[Value]) -> Value {
    let items = without(items, &["apiVersion", "kind"]);
    json!({"kind": "PodMetricsList", "apiVersion": "metrics.k8s.io/v1beta1", "metadata": {}, "items": items})
}

pub fn is_doubled(report: &Value) -> bool {
    let overload = report["services"][0]["measured"]["worstOverload"].as_f64();
    overload.is_some_and(|it| (it - 1.0).abs() < 0.03)
}
