//! What `-o values` says about the Service's release. The chart tests run the check that it prints.

use super::installed::serving;
use super::*;
use crate::check::run_on;

#[tokio::test]
async fn the_values_name_the_other_services_of_the_release() {
    let installed = |key, release| {
        let workload = loaded(key).annotated("meta.helm.sh/release-name", release);
        workload.annotated("meta.helm.sh/release-namespace", "shop")
    };
    let rendered = |key, release: &str| {
        let labels = json!({"app.kubernetes.io/instance": release});
        loaded(key).merged(&json!({"metadata": {"labels": labels}}))
    };
    let workloads = [
        installed("shop/api", "store"),
        installed("pay/ledger", "store"),
        rendered("shop/cart", "store"),
        rendered("staging/twin", "store"),
        installed("shop/blog", "blog"),
        loaded("shop/plain"),
        loaded("shop/other"),
    ];
    let folder = cluster(&[], &workloads);
    for (name, others) in [
        ("shop/api", &["pay/ledger", "shop/cart"][..]),
        ("shop/blog", &[]),
        ("shop/plain", &[]),
    ] {
        let live = run_on(serving(&workloads), &["recommend", name, "-ovalues"]).await;
        for text in [
            stdout(&live),
            &output(&folder, &format!("{name} -o values")),
        ] {
            let mut named: Vec<_> = workloads.iter().map(Workload::key).collect();
            named.retain(|key| key != name && text.contains(key));
            assert_eq!(named, others, "{text}");
            assert!(text.contains(TOPOLOGY_MODE), "{text}");
        }
    }
}
