//! Ports and routes that hide what they stand for.

use super::installed::serving;
use super::*;

#[test]
fn the_bare_name_http_does_not_outweigh_the_number_of_a_port() {
    let port = json!({"name": "http", "port": 6379});
    let declared = port.clone().with("/appProtocol", "http");
    for (port, expected) in [(port, "open connections"), (declared, "Overlap")] {
        let workload = loaded("shop/cache").merged(&json!({"spec": {"ports": [port]}}));
        assert_eq!(outcome(&advice_for(workload)), expected);
    }
}

#[tokio::test]
async fn the_backend_of_a_traefik_service_gets_no_action() {
    let split = json!({
        "apiVersion": "traefik.io/v1alpha1", "kind": "TraefikService",
        "metadata": {"name": "split", "namespace": "edge"},
        "spec": {"weighted": {"services": [{"name": "site", "namespace": "shop"}]}},
    });
    let workloads = [loaded("shop/site"), loaded("shop/web")];
    let routes = [split];
    let of_files = recommend(&cluster(&routes, &workloads), "");

    let version = json!({"groupVersion": "traefik.io/v1alpha1", "version": "v1alpha1"});
    let groups = json!({"groups": [{"name": "traefik.io", "versions": [version]}]});
    let server = serving(&workloads)
        .with("/apis", &groups)
        .with_list("/apis/traefik.io/v1alpha1/traefikservices", &routes);
    let output = crate::check::run_on(server, &["recommend", "-ojson"]).await;
    let of_cluster = serde_json::from_str(stdout(&output)).unwrap();

    for report in [of_files, of_cluster] {
        let [site, web] = [0, 1].map(|index| &report["services"][index]);
        assert_eq!([&site["action"], &web["action"]], ["None", "Overlap"]);
        assert!(site["message"].to_string().contains("TraefikService"));
    }
}
