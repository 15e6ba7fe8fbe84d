//! Kubeconfigs with one cluster, one user and one context, each named `test`.

use std::path::Path;

use serde_json::{Value, json};

/// `cluster` has at least the key `server`, and `user` has the credentials, if any.
pub fn of(cluster: &Value, user: &Value) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": "test",
        "clusters": [{"name": "test", "cluster": cluster}],
        "users": [{"name": "test", "user": user}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
    })
}

/// For a server that needs no credentials.
pub fn anonymous(server: &str) -> Value {
    of(&json!({"server": server}), &json!({}))
}

/// For an API server on a loopback port, without TLS.
pub fn on_port(port: u16) -> Value {
    anonymous(&format!("http://127.0.0.1:{port}"))
}

/// Has a token, and accepts any certificate of the server.
pub fn unverified(server: &str) -> Value {
    let cluster = json!({"server": server, "insecure-skip-tls-verify": true});
    of(&cluster, &json!({"token": "unused"}))
}

/// Sets the namespace of the context.
pub fn in_namespace(mut kubeconfig: Value, namespace: &str) -> Value {
    kubeconfig["contexts"][0]["context"]["namespace"] = json!(namespace);
    kubeconfig
}

pub fn write(path: &Path, kubeconfig: &Value) {
    std::fs::write(path, kubeconfig.to_string()).expect("the kubeconfig can be written");
}
