//! What the webhook does with a Service that inherits Overlap.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use zonewise_hints::cluster::facts::data_plane::{DataPlane, Platform};
use zonewise_hints::cluster::facts::protocol::SeenProbes;
use zonewise_hints::cluster::facts::signs::ProxiedServices;
use zonewise_hints::cluster::metadata::annotations::{FOLLOWS_HINTS, HEURISTIC, ISOLATE, SPREAD};
use zonewise_hints::cluster::metadata::pick::Pick;
use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;
use zonewise_hints::cluster::usage::pod_resources::PodResources;
use zonewise_hints::cluster::usage::pod_signs::PodSign;
use zonewise_hints::decide::policy::{Policy, stored_pick};
use zonewise_hints::picks::{Displacement, Picks, SeenPods, Sightings};
use zonewise_hints::planner::reason::Skip;
use zonewise_hints::settings::WeightsFrom;
use zonewise_hints::webhook::mutate::mutate;

use super::*;
use crate::cluster::review;

const TIME: &str = "2026-01-01T00:00:00Z";
const BARE: &str = "- - - - - -";
const EVEN: &str = "abc abc abc abc abc abc";
const LOCAL: &str = "a a b b c c";

fn namespace(name: &str) -> Value {
    json!({"kind": "Namespace", "metadata": {"name": name}})
}

/// `shop` selects Overlap, and no leader runs.
fn inheriting(changes: Value) -> Fixture {
    let mut env = Fixture::new(changes);
    env.add(namespace("shop").annotated(HEURISTIC, "Overlap"));
    env
}

fn with_leader(changes: Value) -> Fixture {
    let mut env = inheriting(changes);
    env.options.leader_picks = true;
    env.options.safe_start = true;
    env.settings.weights_from = WeightsFrom::Load;
    env
}

fn grpc() -> Value {
    json!({"spec": {"ports": [{"name": "grpc", "port": 9000}]}})
}

fn six_pods() -> Value {
    let endpoints = "aabbcc".chars().zip(1..).map(|(zone, number)| {
        let endpoint = endpoint(format!("10.0.0.{number}"));
        endpoint.in_zone(zone).of_pod(format!("web-{number}"))
    });
    builders::slice("web-1", "web", endpoints).by_controller()
}

fn skipped_slice() -> Value {
    let tuning = format!("{TIME} spread=0,skip=RouteBackend");
    six_pods()
        .annotated(WEIGHTS, TIME)
        .annotated(TUNING, tuning)
}

impl Fixture {
    fn pick(&self) -> Option<Pick> {
        let cluster = self.writer().cluster();
        let snapshot = Snapshot::take(&cluster, Some("shop/web"));
        Policy::of(&snapshot, "shop/web", &self.settings).pick
    }

    /// Those of a leader that has read only the pods of shop/web, and found these `signs`.
    fn leaders_picks(&self, signs: Vec<PodSign>) -> Picks {
        self.picks_after(SeenPods {
            signs,
            ..SeenPods::default()
        })
    }

    fn picks_after(&self, seen: SeenPods) -> Picks {
        let web = ("shop/web".into(), seen);
        let cluster = self.writer().cluster();
        let sightings = Sightings::new(ProxiedServices::default(), [web].into());
        let platform = (DataPlane::default(), Platform::default());
        Picks::of_leader(
            &cluster,
            &self.settings,
            &sightings,
            platform,
            &|_, _| false,
            &|_| None,
        )
    }

    /// Caches the `stored` slice, and returns it after a write of Kubernetes' controller, which
    /// sends no hints.
    fn sync(&mut self, stored: &Value) -> Value {
        self.add(stored.clone());
        let sent = stored
            .clone()
            .with("/endpoints", six_pods()["endpoints"].take());
        self.update(sent, stored)
    }

    fn update(&self, mut sent: Value, stored: &Value) -> Value {
        let body = review("UPDATE", &sent, Some(stored)).to_string();
        let answer = mutate(body.as_bytes(), &self.writer().cluster(), &self.settings).unwrap();
        let response: Value = serde_json::from_slice(&answer.body).unwrap();
        if let Some(patch) = response["response"]["patch"].as_str() {
            let patch: json_patch::Patch =
                serde_json::from_slice(&BASE64.decode(patch).unwrap()).unwrap();
            json_patch::patch(&mut sent, &patch).unwrap();
        }
        sent
    }
}

fn hints_of(slice: &Value) -> String {
    let letters = |endpoint: &Value| match endpoint["hints"]["forZones"].as_array() {
        Some(zones) => zones
            .iter()
            .map(|it| it["name"].as_str().unwrap())
            .collect(),
        None => "-".to_owned(),
    };
    let endpoints = slice["endpoints"].as_array().unwrap().iter();
    endpoints.map(letters).collect::<Vec<String>>().join(" ")
}

#[test]
fn the_rules_that_need_only_the_cache_decide_without_a_leader() {
    let owner = json!({"metadata": {"ownerReferences": [{"kind": "Kafka", "name": "web"}]}});
    let local = json!({"spec": {"externalTrafficPolicy": "Local"}});
    let sticky = json!({"spec": {"sessionAffinity": "ClientIP"}});
    for (changes, skip, is_guess) in [
        (grpc(), Skip::OpenConnections, true),
        (owner, Skip::Owned, true),
        (local, Skip::Bypass, false),
        (sticky, Skip::SessionAffinity, false),
    ] {
        let mut env = inheriting(changes.clone());
        assert_eq!(env.pick(), Some(Pick::Skipped(skip)));
        assert_eq!(hints_of(&env.sync(&hinted(six_pods(), LOCAL))), BARE);

        let mut overruled = inheriting(changes.clone().annotated(FOLLOWS_HINTS, "true"));
        let expected = if is_guess { LOCAL } else { BARE };
        assert_eq!(hints_of(&overruled.sync(&six_pods())), expected, "{skip:?}");

        let mut own = inheriting(changes.annotated(HEURISTIC, "Overlap"));
        assert_eq!(hints_of(&own.sync(&six_pods())), LOCAL, "{skip:?}");
    }
    assert_eq!(hints_of(&inheriting(json!({})).sync(&six_pods())), LOCAL);
}

#[test]
fn the_default_mode_skips_too_and_other_heuristics_do_not() {
    for (heuristic, hints) in [(Heuristic::Overlap, BARE), (Heuristic::Auto, LOCAL)] {
        let mut env = Fixture::new(grpc());
        env.settings.default_mode = Some(heuristic);
        assert_eq!(hints_of(&env.sync(&six_pods())), hints);
    }
}

#[test]
fn a_service_that_kubernetes_would_hint_is_never_skipped() {
    for own in [grpc().distribution("PreferSameZone"), grpc().mode("Auto")] {
        let mut env = with_leader(own);
        env.add(skipped_slice());
        assert_eq!(env.pick(), None);
        assert_ne!(hints_of(&env.sync(&skipped_slice())), BARE);
    }
}

fn has_net(env: &Fixture) -> bool {
    let cluster = env.writer().cluster();
    let snapshot = Snapshot::take(&cluster, Some("shop/web"));
    let policy = Policy::of(&snapshot, "shop/web", &env.settings);
    assert_eq!(policy.cover.is_some(), policy.net.is_some());
    let has_net = policy.net.is_some();
    assert_eq!(policy.params().unwrap().heuristic, Heuristic::Overlap);
    has_net
}

#[test]
fn prefer_same_zone_gets_the_net_unless_that_would_not_protect_it() {
    for field in ["PreferSameZone", "PreferClose"] {
        let own = || grpc().distribution(field);
        assert!(has_net(&with_leader(own())));
        for (key, value) in [
            (HEURISTIC, "Overlap"),
            ("zonewise.dev/safety-net", "false"),
            ("zonewise.dev/overload-threshold", "30%"),
            ("zonewise.dev/zone-weights", "a=1,b=1"),
            ("zonewise.dev/callers", "front"),
            ("zonewise.dev/weights-from", "capacity"),
            ("service.kubernetes.io/topology-mode", "Auto"),
        ] {
            assert!(!has_net(&with_leader(own().annotated(key, value))), "{key}");
        }

        let mut env = with_leader(own());
        env.options.lacks_cpu_samples = true;
        assert!(!has_net(&env));
        let mut env = with_leader(own());
        env.options.lacks_metrics_role = true;
        assert!(!has_net(&env));
    }
}

#[test]
fn the_even_hints_of_an_incident_leave_a_service_under_the_net() {
    let own = json!({}).distribution("PreferSameZone");
    let evened =
        with_leader(own.clone().annotated(SPREAD, "100%")).sync(&hinted(six_pods(), LOCAL));
    assert_eq!(hints_of(&evened), EVEN);
    let mut env = with_leader(own);
    assert_eq!(hints_of(&env.sync(&evened)), LOCAL);
    assert!(has_net(&env));
}

#[test]
fn auto_on_a_namespace_has_the_start_and_the_skips_of_overlap() {
    for (changes, hints) in [(json!({}), EVEN), (grpc(), BARE)] {
        let mut env = with_leader(changes);
        env.add(namespace("shop").mode("Auto"));
        assert_eq!(hints_of(&env.sync(&six_pods())), BARE);
        assert_eq!(
            hints_of(&env.sync(&six_pods().annotated(WEIGHTS, TIME))),
            hints
        );
    }
}

#[test]
fn a_new_service_waits_for_its_place_and_then_starts_safely() {
    let mut env = with_leader(json!({}));
    assert_eq!(env.sync(&six_pods()), six_pods());
    assert_eq!(env.pick(), Some(Pick::Skipped(Skip::Waiting)));

    let placed = env.sync(&six_pods().annotated(WEIGHTS, TIME));
    assert_eq!(hints_of(&placed), EVEN);
    let tuning = placed["metadata"]["annotations"][TUNING].as_str().unwrap();
    assert!(tuning.ends_with("spread=100,cause=start"), "{tuning}");
}

#[test]
fn a_place_stays_stored_if_the_weights_follow_no_load() {
    let mut env = with_leader(json!({}).annotated("zonewise.dev/weights-from", "capacity"));
    let placed = env.sync(&six_pods().annotated(WEIGHTS, TIME));
    assert_eq!(hints_of(&placed), LOCAL);
    assert_eq!(placed["metadata"]["annotations"], json!({WEIGHTS: TIME}));
}

#[test]
fn the_place_of_a_service_with_callers_has_their_counts() {
    let mut env = with_leader(json!({}).annotated("zonewise.dev/callers", "front"));
    let in_a = [1, 2].map(|it| endpoint(format!("10.0.1.{it}")).in_zone("a"));
    env.add(service("front"))
        .add(builders::slice("front-1", "front", in_a));
    let cluster = env.writer().cluster();
    let snapshot = Snapshot::take(&cluster, Some("shop/web"));
    let now = crate::now();
    let value = stored_pick(&snapshot, "shop/web", Pick::Placed, &env.settings, now);
    assert_eq!(value.unwrap().as_str(), format!("{TIME} a=2"));
}

#[test]
fn the_hints_of_an_earlier_release_count_as_a_place() {
    let mut env = with_leader(json!({}));
    assert_eq!(hints_of(&env.sync(&hinted(six_pods(), LOCAL))), LOCAL);
}

#[test]
fn a_stored_skip_removes_the_hints_and_stays() {
    let mut env = with_leader(json!({}));
    assert_eq!(env.sync(&hinted(skipped_slice(), LOCAL)), skipped_slice());
    assert_eq!(env.pick(), Some(Pick::Skipped(Skip::RouteBackend)));

    let unknown = skipped_slice().annotated(TUNING, format!("{TIME} spread=0,skip=Later"));
    assert_eq!(hints_of(&env.sync(&unknown)), BARE);
}

#[test]
fn a_rule_takes_the_place_away_with_the_hints() {
    let learned = format!("{TIME} a=33.33,b=33.33,c=33.33");
    let stored = hinted(six_pods(), LOCAL).annotated(WEIGHTS, learned);
    let written = with_leader(grpc()).sync(&stored);
    assert_eq!(hints_of(&written), BARE);
    assert_eq!(written["metadata"]["annotations"], json!({}));
}

#[test]
fn an_own_annotation_ends_a_stored_skip_with_a_safe_start() {
    let written = with_leader(json!({}).annotated(HEURISTIC, "Overlap")).sync(&skipped_slice());
    assert_eq!(hints_of(&written), EVEN);
    assert!(!written.to_string().contains("skip="));
}

#[test]
fn an_isolation_reaches_a_skipped_service_and_gives_it_no_place() {
    for changes in [json!({}), grpc()] {
        let mut env = with_leader(changes);
        env.settings.own_service = Some("zonewise/zonewise".into());
        env.add(namespace("zonewise").annotated(ISOLATE, "c until 2026-01-01T01:00:00Z"));
        let isolated = env.sync(&six_pods());
        assert_eq!(hints_of(&isolated), "ab ab ab ab c c");
        assert_eq!(env.sync(&isolated), isolated);

        env.add(namespace("zonewise"));
        assert_eq!(hints_of(&env.sync(&isolated)), BARE);
    }
}

#[test]
fn a_spread_evens_a_skipped_service_and_never_narrows_it() {
    for (spread, hints) in [("100%", EVEN), ("50%", BARE)] {
        let mut env = with_leader(grpc().annotated(SPREAD, spread));
        assert_eq!(hints_of(&env.sync(&six_pods())), hints);
    }
}

#[test]
fn the_even_hints_of_an_incident_replace_no_safe_start() {
    let spread = json!({}).annotated(SPREAD, "100%");
    let evened = with_leader(spread.clone()).sync(&six_pods());
    assert_eq!(hints_of(&evened), EVEN);
    let placed = evened.clone().annotated(WEIGHTS, TIME);
    let own = spread.clone().annotated(HEURISTIC, "Overlap");

    for (changes, sent) in [(spread, &placed), (own, &evened)] {
        let mut env = with_leader(changes);
        env.add(evened.clone());
        let written = env.update(sent.clone(), &evened);
        let after_the_incident = with_leader(json!({})).sync(&written);
        assert_eq!(hints_of(&after_the_incident), EVEN);
        assert!(after_the_incident.to_string().contains("cause=start"));
    }
}

#[test]
fn a_skip_hides_no_invalid_annotation() {
    let env = with_leader(json!({}).annotated("zonewise.dev/zone-weights", "nowhere=1"));
    assert_eq!(env.verdict(&six_pods()), "Kept InvalidAnnotation");
}

#[test]
fn in_mode_observe_no_service_waits_for_the_leader() {
    let mut env = with_leader(json!({}));
    env.settings.mode = Mode::Observe;
    assert_eq!(env.pick(), Some(Pick::Placed));
}

#[test]
fn the_leader_gives_no_place_that_the_webhook_would_ignore() {
    let mut env = with_leader(json!({}));
    let shop = namespace("shop").annotated(HEURISTIC, "Overlap");
    env.add(shop.labelled("istio.io/dataplane-mode", "ambient"));
    env.add(six_pods());
    let Picks(all) = env.leaders_picks(vec![PodSign::NotAmbient]);
    assert_eq!(all[0].wanted, Pick::Skipped(Skip::Mesh));
    assert_eq!(env.pick(), Some(all[0].wanted));
}

#[test]
fn a_service_without_pods_gives_way_under_a_new_leader() {
    let mut env = with_leader(json!({}));
    env.add(six_pods());
    for name in (0..200).map(|it| format!("asleep-{it}")) {
        let empty = builders::slice(&name, &name, []).by_controller();
        env.add(service(&name)).add(empty.annotated(WEIGHTS, TIME));
    }
    let Picks(all) = env.leaders_picks(Vec::new());
    let displaced: Vec<_> = all.iter().filter_map(|it| it.displacement).collect();
    assert_eq!(displaced, [Displacement::Outranked(200)]);
}

#[test]
fn an_incident_costs_no_service_its_place() {
    let mut env = with_leader(json!({}).annotated(SPREAD, "100%"));
    env.add(six_pods());
    assert_eq!(env.leaders_picks(Vec::new()).0[0].wanted, Pick::Placed);
}

#[test]
fn machines_are_skipped_unless_the_service_has_pods_too() {
    let machine = |(zone, host)| endpoint(format!("192.0.2.{host}")).in_zone(zone);
    let machines = builders::slice("web-2", "web", "abc".chars().zip(1..).map(machine));
    let mut env = inheriting(json!({}));
    env.add(machines);
    assert_eq!(env.pick(), Some(Pick::Skipped(Skip::Machines)));
    env.add(six_pods());
    assert_eq!(env.pick(), Some(Pick::Placed));
}

#[test]
fn idle_pods_keep_a_service_from_a_place_but_take_none_away() {
    for (slice, wanted) in [
        (six_pods(), Pick::Skipped(Skip::Standby)),
        (hinted(six_pods(), LOCAL), Pick::Placed),
        (six_pods().annotated(WEIGHTS, TIME), Pick::Placed),
    ] {
        let mut env = with_leader(json!({}));
        env.add(slice);
        let Picks(all) = env.leaders_picks(vec![PodSign::Standby]);
        assert_eq!(all[0].wanted, wanted);
    }
}

#[test]
fn a_stored_skip_of_an_unknown_name_waits_for_the_leader() {
    let mut env = with_leader(json!({}));
    env.add(skipped_slice().annotated(TUNING, format!("{TIME} spread=0,skip=NoEffect")));
    assert_eq!(env.pick(), Some(Pick::Skipped(Skip::Waiting)));
    assert_eq!(env.leaders_picks(Vec::new()).0[0].wanted, Pick::Placed);
}

/// What a leader sees of a pod with this readiness `probe`.
fn read(probe: &Value) -> SeenProbes {
    let pod = json!({"spec": {"containers": [{"readinessProbe": probe}]}});
    SeenProbes::Read(PodResources::read(&pod).probes)
}

fn get(port: u16) -> SeenProbes {
    read(&json!({"httpGet": {"port": port}}))
}

/// The slice with ports of these `names`, whose numbers begin at 8080.
fn with_ports(slice: Value, names: &[&str]) -> Value {
    let ports = names.iter().zip(8080..);
    let ports = ports.map(|(name, port)| json!({"name": name, "port": port}));
    slice.with("/ports", Value::from_iter(ports))
}

impl Fixture {
    fn wanted(&self, probes: SeenProbes) -> Pick {
        let seen = SeenPods {
            probes,
            ..SeenPods::default()
        };
        self.picks_after(seen).0[0].wanted
    }
}

const UNKNOWN: Pick = Pick::Skipped(Skip::UnknownProtocol);

#[test]
fn the_leader_picks_only_a_service_whose_main_ports_show_http() {
    let none = || read(&Value::Null);
    let tcp = read(&json!({"tcpSocket": {"port": 8080}}));
    let grpc = read(&json!({"grpc": {"port": 8080}, "httpGet": {"port": 9090}}));
    for (names, probes, expected) in [
        (&["main"][..], none(), UNKNOWN),
        (&["http"], grpc, UNKNOWN),
        (&["main"], tcp, UNKNOWN),
        (&["main"], get(8080), Pick::Placed),
        (&["main"], get(9090), UNKNOWN),
        (&["http"], none(), UNKNOWN),
        (&["http"], get(9090), Pick::Placed),
        (&["http"], get(15020), UNKNOWN),
        (&["shop-https"], get(9090), Pick::Placed),
        (&["web"], get(9090), Pick::Placed),
        (&["webhook"], get(9090), UNKNOWN),
        (&["main", "metrics"], get(8080), Pick::Placed),
        (&["main", "http-metrics"], get(8081), UNKNOWN),
        (&["http", "peers"], get(8080), UNKNOWN),
        (&["http"], SeenProbes::Forbidden, Pick::Placed),
        (&["main"], SeenProbes::Forbidden, UNKNOWN),
        (&["http"], SeenProbes::Missing, Pick::Placed),
        (&["main"], SeenProbes::Missing, UNKNOWN),
        (&["grpc"], get(8080), Pick::Skipped(Skip::OpenConnections)),
    ] {
        let mut env = with_leader(json!({}));
        env.add(with_ports(six_pods(), names));
        assert_eq!(env.wanted(probes.clone()), expected, "{names:?} {probes:?}");
    }
}

#[test]
fn app_protocol_needs_no_probe_unless_it_says_tls() {
    for (protocol, expected) in [("http", Pick::Placed), ("https", UNKNOWN), ("tcp", UNKNOWN)] {
        let port = json!({"name": "main", "port": 80, "appProtocol": protocol});
        let mut env = with_leader(json!({"spec": {"ports": [port]}}));
        env.add(with_ports(six_pods(), &["main"]));
        assert_eq!(env.wanted(read(&Value::Null)), expected, "{protocol}");
    }
}

#[test]
fn neither_the_webhook_nor_a_missing_read_changes_a_stored_pick() {
    let placed = with_ports(hinted(six_pods(), LOCAL), &["main"]).annotated(WEIGHTS, TIME);
    let mut env = with_leader(json!({}));
    assert_eq!(hints_of(&env.sync(&placed)), LOCAL);
    assert_eq!(env.wanted(SeenProbes::Pending), Pick::Placed);
    assert_eq!(env.wanted(SeenProbes::Missing), Pick::Placed);
    assert_eq!(env.wanted(read(&Value::Null)), UNKNOWN);

    let tuning = format!("{TIME} spread=0,skip=UnknownProtocol");
    let mut env = with_leader(json!({}));
    assert_eq!(
        hints_of(&env.sync(&skipped_slice().annotated(TUNING, tuning))),
        BARE
    );
    assert_eq!(env.wanted(SeenProbes::Missing), UNKNOWN);
    assert_eq!(env.wanted(get(8080)), Pick::Placed);
}
