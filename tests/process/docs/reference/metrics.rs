//! The table of metrics, from `/metrics` of two replicas that use every feature between them.
//!
//! Only a series shows the labels of a metric, so the replicas must produce one for each.

use std::collections::BTreeMap;

use serde_json::json;

use super::{names_in_code, plain};
use crate::api_server::leading::LeaderApi;
use crate::api_server::watches::Resource;
use crate::binary::{Serve, Setup};
use crate::builders::Build as _;
use crate::exposition::Exposition;
use crate::wait::eventually;
use crate::watch::objects::{endpoints, service, slice};
use crate::{cluster, load};

/// It has Services with a lasting overload, borrowed pods, bytes and misplaced pods, and has
/// answered and rejected requests.
async fn leader(api: &LeaderApi, prometheus: &str) -> Serve {
    load::add(api, "shop/web", "Auto", "load");
    load::net_state::add_borrower(api, "shop/pay");
    load::report(api, load::SKEWED);
    load::busy::set_limit(api, "1");
    let opt_in = json!({"metadata": {"annotations": {"zonewise.dev/heuristic": "Overlap"}}});
    let misplaced = slice("cart", "cart", &endpoints(100, &["a"; 6]));
    api.objects.put(Resource::EndpointSlices, misplaced);
    api.objects
        .put(Resource::Services, service("cart").merged(&opt_in));
    let flags = [
        ("--prometheus-url", prometheus),
        ("--service-metrics", "10"),
        ("--validating-webhook-configuration", "absent"),
        ("--max-body-bytes", "16Ki"),
        ("--max-connections", "8"),
    ];
    let serve = load::start(api, &flags).await;
    serve.create(&cluster::balanced());
    serve.admit(&json!("x".repeat(16 << 10)));
    serve
}

fn with_self_managed_certificates(api: &LeaderApi) -> Serve {
    Setup::on_api_server(api.objects.port())
        .without_flag("--tls-cert-file")
        .without_flag("--tls-private-key-file")
        .flag("--controller", "true")
        .flag("--certificate-secret", "zonewise")
        .flag("--certificate-names", "localhost")
        .flag("--webhook-configuration", "absent")
        .spawn()
}

/// The row of each family that has a series.
fn rows(metrics: &Exposition) -> impl Iterator<Item = (String, [String; 4])> {
    metrics.types.iter().filter_map(|(family, kind)| {
        let (name, sample) = match &**kind {
            "counter" => (format!("{family}_total"), format!("{family}_total")),
            "histogram" => (family.clone(), format!("{family}_count")),
            _ => (family.clone(), family.clone()),
        };
        let sample = metrics.samples.iter().find(|it| it.name == sample)?;
        let labels: Vec<_> = sample.labels.keys().map(|it| format!("`{it}`")).collect();
        let help = plain(metrics.helps[family].trim_end_matches('.'));
        let row = [format!("`{name}`"), kind.clone(), labels.join(", "), help];
        Some((family.clone(), row))
    })
}

pub(super) async fn table(prometheus: &str) -> String {
    let (api, other_api) = (load::cluster(), load::cluster());
    let replicas = [
        leader(&api, prometheus).await,
        with_self_managed_certificates(&other_api),
    ];
    let _too_many = [(); 9].map(|()| std::net::TcpStream::connect(replicas[0].webhook).unwrap());
    let mut names = names_in_code("\"zonewise_");
    // The first is a crate, and the others are the IDs of flags.
    names.retain(|name| !["core", "namespace", "selector"].contains(&&**name));
    let mut found = BTreeMap::new();
    eventually("each metric in the code has a series", async || {
        let mut missing: Vec<_> = names.iter().map(|it| format!("zonewise_{it}")).collect();
        for replica in &replicas {
            let metrics = Exposition::parse(replica.try_get("/metrics")?.text());
            found.extend(rows(&metrics));
            missing.extend(metrics.types.into_keys());
        }
        missing.retain(|name| !found.contains_key(name));
        let problem = format!("make the replicas of {} export {missing:?}", file!());
        missing.is_empty().then_some(()).ok_or(problem)
    })
    .await;
    super::table(["metric", "type", "labels", "meaning"], found.into_values())
}
