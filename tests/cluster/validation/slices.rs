//! Validation of hints.

use k8s_openapi::api::discovery::v1::{Endpoint, EndpointSlice};
use kube::Client;
use serde_json::{Value, json};

use super::breaker::Breaker;
use super::fixture::{Fixture, WriteResult, Writers, observe, path, send};
use crate::support::builders::Build as _;
use crate::support::endpoint::{With as _, spread, uneven};
use crate::support::namespace::TestNamespace;
use crate::support::objects::{service, traffic};
use crate::support::slices::{self, assert_hinted, is_ready, zone_hints};
use crate::support::wait::eventually;

/// The overload, the threshold, and the zone with too few endpoints.
const OVERLOADED: &[&str] = &["200%", "20%", "zone-c", "1 of 9"];

/// How many endpoints lack a hint, and who ignores the others.
const PARTIAL: &[&str] = &["1 of 9", "kube-proxy"];

/// Replaces a slice's endpoints.
async fn change(
    client: &Client,
    ns: &TestNamespace<'_>,
    slice: &str,
    endpoints: &[Endpoint],
) -> WriteResult {
    change_by(
        client,
        &format!("{}/{slice}", path(ns, "endpointslices")),
        endpoints,
    )
    .await
}

async fn change_by(client: &Client, path: &str, endpoints: &[Endpoint]) -> WriteResult {
    send(client, "PATCH", path, &json!({"endpoints": endpoints})).await
}

/// Each endpoint hinted for its own zone.
fn for_own_zones(endpoints: &[Endpoint]) -> Vec<Endpoint> {
    let own = |endpoint: &Endpoint| {
        let zone = endpoint.zone.clone();
        endpoint.clone().hinted_only(zone.as_deref())
    };
    endpoints.iter().map(own).collect()
}

fn hints(written: &Value) -> Vec<Value> {
    let endpoints = written["endpoints"].as_array();
    let endpoints = endpoints.into_iter().flatten();
    endpoints
        .map(|endpoint| endpoint["hints"].clone())
        .collect()
}

/// Creates a Service without a selector in a Namespace in Observe mode. Returns its unhinted slice.
async fn observed(ns: &TestNamespace<'_>) -> EndpointSlice {
    observe(ns).await;
    ns.auto_by_hand("web").await;
    let probe = crate::support::objects::slice("probe", "web", &uneven(), &[]);
    eventually("zonewise observes", async || {
        slices::unhinted(&[ns.dry_run(&probe).await])
    })
    .await;
    ns.write("web-1", "web", &uneven()).await
}

pub async fn hints_by_hand_are_replaced(fixture: &Fixture<'_>) {
    let ns = &fixture.ns;
    fixture.warns().await;
    ns.auto_by_hand("web").await;
    let stored = ns.write("web-1", "web", &uneven()).await;
    assert_hinted(std::slice::from_ref(&stored), [3, 3, 3]);
    let by_hand: Vec<Endpoint> = uneven().into_iter().map(|e| e.hinted("zone-a")).collect();
    let written = change(&fixture.env.client, ns, "web-1", &by_hand).await;
    assert_eq!(
        (written.code, written.warnings),
        (
            200,
            vec!["zonewise: zonewise manages the hints of this slice and overrides the hints that you sent".to_owned()]
        )
    );
    assert_hinted(&ns.slices("web").await, [3, 3, 3]);
    let by_program = change(&fixture.program, ns, "web-1", &by_hand).await;
    assert_eq!((by_program.code, by_program.warnings), (200, Vec::new()));
    assert_hinted(&ns.slices("web").await, [3, 3, 3]);
}

pub async fn a_partial_hint_where_zonewise_observes(fixture: &Fixture<'_>) {
    let ns = &fixture.ns;
    fixture.warns().await;
    observed(ns).await;
    let mut by_hand = for_own_zones(&uneven());
    by_hand[0].hints = None;
    let web = format!("{}/web-1", path(ns, "endpointslices"));
    let dry = format!("{web}?dryRun=All");
    for path in [&dry, &web] {
        let written = change_by(&fixture.env.client, path, &by_hand).await;
        written.assert_warns(200, PARTIAL);
        let bare = hints(&written.body)
            .iter()
            .filter(|hint| hint.is_null())
            .count();
        assert_eq!(bare, 1, "it is stored as it was sent");
    }
    let by_program = change(&fixture.program, ns, "web-1", &by_hand).await;
    assert_eq!((by_program.code, by_program.warnings), (200, Vec::new()));
}

pub async fn another_webhook_breaks_a_hint(fixture: &Fixture<'_>) {
    let ns = &fixture.ns;
    fixture.warns().await;
    ns.auto_by_hand("web").await;
    ns.write("web-1", "web", &uneven()).await;
    let breaker = Breaker::begin(ns).await;
    let resubmit = json!({"metadata": {"labels": {"team": "net"}}});
    let web = format!("{}/web-1", path(ns, "endpointslices"));
    eventually("the other webhook is called", async || {
        let dry = format!("{web}?dryRun=All");
        let written = send(&fixture.env.client, "PATCH", &dry, &resubmit).await;
        if written.warns_of(PARTIAL) {
            Ok(())
        } else {
            Err(format!("{:?}", written.warnings))
        }
    })
    .await;
    let written = send(&fixture.env.client, "PATCH", &web, &resubmit).await;
    written.assert_warns(200, PARTIAL);
    breaker.end().await;
}

pub async fn hints_by_hand_that_overload_enforced(fixture: &Fixture<'_>) {
    let ns = &fixture.ns;
    fixture.enforces().await;
    let stored = observed(ns).await;
    let by_hand = for_own_zones(&uneven());
    let web = format!("{}/web-1", path(ns, "endpointslices"));
    let dry = format!("{web}?dryRun=All");
    // The enforcing replica may see the Service a moment later.
    eventually("the dry run is refused", async || {
        let written = change_by(&fixture.env.client, &dry, &by_hand).await;
        if written.code == 403 {
            Ok(())
        } else {
            Err(format!("{written:?}"))
        }
    })
    .await;
    let refused = change_by(&fixture.env.client, &web, &by_hand).await;
    refused.assert_refused(OVERLOADED);
    assert_eq!(ns.slices("web").await, [stored]);
    let fewer = for_own_zones(&spread("10.9.0", [4, 3, 1]));
    let others = change_by(&fixture.env.client, &dry, &fewer).await;
    assert_eq!(others.code, 200, "endpoints changed too: {others:?}");
    assert_eq!(others.warnings.len(), 1, "{others:?}");
    let by_program = change_by(&fixture.program, &web, &by_hand).await;
    assert_eq!((by_program.code, by_program.warnings), (200, Vec::new()));
    let label = json!({"metadata": {"labels": {"team": "net"}}});
    let found = send(&fixture.env.client, "PATCH", &web, &label).await;
    found.assert_warns(200, OVERLOADED);
}

pub async fn the_controller_is_exempt_when_enforced(fixture: &Fixture<'_>) {
    let ns = &fixture.ns;
    fixture.enforces().await;
    observe(ns).await;
    ns.service(&service("web", &[traffic("PreferClose")])).await;
    ns.pods("web", &[("node-a", 4), ("node-b", 1), ("node-c", 1)])
        .await;
    let stored = ns
        .slices_once("web", "six ready, hinted by Kubernetes", |slices| {
            let ready = slices::endpoints(slices).filter(|endpoint| is_ready(endpoint));
            let own = ready.filter(|e| zone_hints(e).first().copied() == e.zone.as_deref());
            own.count() == 6
        })
        .await;
    assert_eq!(
        slices::hinted(&stored),
        Ok([4, 1, 1]),
        "which overloads two"
    );
    let not_people = fixture.enforcing.admissions(&[("reason", "NotAPerson")]);
    assert!(
        not_people < 0.5,
        "programs cost no call by the chart's conditions, and cost {not_people}"
    );
    ns.delete_pods().await;
}

pub async fn a_replica_that_has_not_synced(fixture: &Fixture<'_>) {
    let ns = &fixture.ns;
    let blind = fixture
        .env
        .another_replica("blind")
        .with("--validation", "enforce")
        .with("--controller", "false")
        .with("--kubeconfig", &fixture.dead_kubeconfig());
    blind.begin();
    eventually("the replica listens", async || blind.metrics().map(drop)).await;
    fixture.validate_with(&blind, Writers::All).await;
    let services = path(ns, "services");
    let typo = json!(service("web", &[])).annotated("zonewise.dev/overload-treshold", "0.3");
    eventually(
        "the API server asks the replica that knows nothing",
        async || {
            let path = format!("{services}?dryRun=All");
            let written = send(&fixture.env.client, "POST", &path, &typo).await;
            let called =
                blind.metrics().is_ok() && blind.admissions(&[("reason", "NotSynced")]) > 0.0;
            if called && written.code == 201 && written.warnings.is_empty() {
                Ok(())
            } else {
                Err(format!("{written:?}"))
            }
        },
    )
    .await;
    fixture.warns().await;
}
