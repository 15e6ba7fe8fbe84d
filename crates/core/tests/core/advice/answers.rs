//! Files on which plausible advice is wrong or harmful, read as `explain -f` reads them.

use std::path::Path;

use serde_json::{Value, json};
use zonewise_files::{FolderRules, Input, Problem, Warning};
use zonewise_hints::cluster::parse::selector::Selector;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::settings::Settings;
use zonewise_hints::words::busiest;
use zonewise_load::{TOLERANCE, Utilizations};
use zonewise_report::{
    Category, Depth, Filter, Reporter, ServiceReport, Sort, SourceObjects, measure_once,
};

use super::scene::{Scene, Seen};
use super::{KEY, assert_names, doubts, figures, load_steps, remedies, report_with};
use crate::builders::{Build as _, ZONE, endpoint, node, zoneless_node};
use crate::decisions::annotate;

fn read(name: &str) -> Input {
    let file = format!("tests/cases/{name}.yaml");
    Input::read(&[file.into()], FolderRules::default(), None).unwrap()
}

fn with_reporter<T>(input: &Input, build: impl FnOnce(Reporter<'_>) -> T) -> T {
    let writer = input.objects.load(StoreRules::default(), crate::now());
    let (cluster, settings) = (writer.cluster(), Settings::default());
    let cpu = Utilizations::default();
    let loads = measure_once(&cluster, &settings, input.sampling.as_ref(), &cpu);
    build(Reporter {
        source: Some(&SourceObjects::of_files(input)),
        loads: &|service| loads.get(service).cloned(),
        cpu: &cpu,
        ..Reporter::new(&cluster, &settings, Depth::Remedies)
    })
}

fn services(input: &Input) -> Vec<ServiceReport> {
    with_reporter(input, |it| it.full(&Filter::default(), Sort::Name).services)
}

fn service(input: &Input) -> ServiceReport {
    let [service] = services(input).try_into().unwrap();
    service
}

/// Adds a pod to each of `zones`, with the hint that Kubernetes gives it.
fn add_pods(input: &mut Input, zones: &[&str]) {
    let endpoints = input.objects.slices[0]["endpoints"].as_array_mut().unwrap();
    for (number, zone) in zones.iter().enumerate() {
        let pod = endpoint(format!("10.2.0.{number}")).in_zone(zone);
        endpoints.push(pod.hinted([zone]));
    }
}

/// Asserts that a measured overload gets no advice on pods.
#[track_caller]
fn assert_promises_nothing(service: &ServiceReport, measured: &str) {
    assert_eq!(busiest(service.row.measured_overload()), measured);
    assert!(service.row.problem && service.row.placement.is_none());
    assert!(service.remedies.is_empty() && service.placement_steps.is_empty());
    assert!(service.load_remedies.is_empty());
    let details = service.row.measured.as_ref().unwrap().details.as_ref();
    assert_names(&details.unwrap().message, &["One sample"]);
}

#[test]
fn failing_pods_get_no_advice() {
    assert_promises_nothing(&service(&read("failing-zone")), "+47%");
}

#[test]
fn one_hot_connection_gives_no_gain_and_no_pods() {
    assert_promises_nothing(&service(&read("one-hot-connection")), "+145%");
}

#[test]
fn uneven_local_pods_are_a_problem_that_more_pods_end() {
    let mut input = read("local-but-uneven");
    let before = service(&input);
    assert!(before.row.problem && before.row.placement.is_none());
    assert_eq!(figures(before.row.now), "100% +33%");
    assert_eq!(before.row.possible(), before.row.now);
    assert_eq!(remedies(&before), ["Endpoints 100% even"]);

    let zones = json!({"zone-a": 1, "zone-b": 1});
    assert_eq!(json!(before.remedies[0])["zones"], zones);
    add_pods(&mut input, &["zone-a", "zone-b"]);
    let after = service(&input).row;
    assert_eq!(figures(after.now), "100% -");
    assert!(!after.problem);
}

#[test]
fn a_sample_that_disagrees_with_the_weights_gives_no_gain() {
    let row = service(&read("gain-that-loses")).row;
    assert_eq!(busiest(row.measured_overload()), "+22%");
    assert_eq!([row.now, row.after].map(figures), ["100% +38%", "90% +10%"]);
    assert!(row.loses_by_decision() && row.placement.is_none());
    assert_eq!(row.possible(), row.after);
}

#[test]
fn the_bound_of_the_loop_is_no_result() {
    let service = service(&read("bound-as-result"));
    let bound = busiest(Some(service.threshold + TOLERANCE));
    assert!(!json!(service).to_string().contains(&bound));
    let mut results: Vec<_> = service.placement_steps.iter().map(|it| it.result).collect();
    results.extend(service.load_remedies.iter().map(|it| it.result));
    results.push(service.row.possible());
    for result in results {
        assert_ne!(busiest(result.worst_overload), bound);
    }
    assert!(service.row.placement.is_none());
}

#[test]
fn an_overloaded_region_gets_a_pod_or_an_opt_in() {
    let input = read("distant-regions");
    let before = service(&input);
    assert!(before.row.problem && before.row.placement.is_none());
    assert_names(&before.cause, &["east", "3.0"]);
    assert_eq!(remedies(&before), ["Endpoints 100% even"]);
    assert_eq!(json!(before.remedies[0])["zones"], json!({"zone-a": 1}));

    let mut opted_in = read("distant-regions");
    annotate(&mut opted_in.objects.services[0], KEY, "Overlap");
    assert_eq!(service(&opted_in).row.category, Category::Hinted);
    let mut grown = input;
    add_pods(&mut grown, &["zone-a"]);
    assert!(!service(&grown).row.problem);
}

#[test]
fn a_sidecar_in_the_pod_metrics_withholds_all_advice() {
    let mut input = read("sidecar");
    let in_mesh = service(&input);
    assert_eq!(doubts(&in_mesh), ["IstioMesh"]);
    assert!(in_mesh.row.placement.is_none() && in_mesh.remedies.is_empty());
    input.sampling = None;
    assert!(service(&input).row.doubts.is_empty());
}

#[test]
fn the_pods_of_a_daemon_set_do_not_move() {
    // Each of the two signs is enough: the pods' labels, and one pod on each node.
    for (has_metrics, is_on_every_node) in
        [(true, true), (true, false), (false, true), (false, false)]
    {
        let mut input = read("daemonset");
        annotate(&mut input.objects.services[0], KEY, "Overlap");
        if !has_metrics {
            input.sampling = None;
        }
        if !is_on_every_node {
            let node = input.objects.nodes[0].clone();
            input
                .objects
                .nodes
                .push(node.with("/metadata/name", "spare"));
        }
        let service = service(&input);
        let case = format!("{has_metrics} {is_on_every_node}");
        if !has_metrics && !is_on_every_node {
            assert!(doubts(&service).is_empty() && service.row.placement.is_some());
            continue;
        }
        assert_eq!(doubts(&service), ["DaemonSet"], "{case}");
        assert!(
            service.row.placement.is_none() && service.placement_steps.is_empty(),
            "{case}"
        );
    }
}

#[test]
fn the_gain_of_a_knative_revision_is_in_doubt() {
    let services = services(&read("knative"));
    let found: Vec<_> = services
        .iter()
        .map(|it| (&*it.row.name, doubts(it), it.row.may_bypass_hints()))
        .collect();
    assert_eq!(
        found,
        [
            ("resize-00003-private", vec!["KnativeRevision"], true),
            ("store", vec![], false)
        ]
    );
}

#[test]
fn the_gains_of_pods_behind_a_proxy_are_in_doubt() {
    let services = services(&read("proxies-pick-pods"));
    let found: Vec<_> = services
        .iter()
        .map(|it| (&*it.row.name, doubts(it)))
        .collect();
    assert_eq!(
        found,
        [
            ("edge", vec!["PodTargets"]),
            ("site", vec!["RouteBackend"]),
            ("store", vec!["RouteBackend"])
        ]
    );
    assert!(services.iter().all(|it| it.row.may_bypass_hints()));
}

#[test]
fn a_misspelt_kind_is_named_and_withdraws_the_decision() {
    let mut input = read("misspelt-kind");
    let problems: Vec<_> = input.warnings.iter().map(|it| it.problem).collect();
    assert_eq!(problems, [Problem::OtherVersion]);
    assert_names(
        &Warning::sentences(&input.warnings)[0],
        &["EndpointSlices", "shop/web-2"],
    );
    annotate(&mut input.objects.services[0], KEY, "Overlap");
    let row = service(&input).row;
    assert_eq!(row.reason.as_deref(), Some("IncompleteInput"));
    assert!(row.placement.is_none() && row.now.in_zone_share.is_none());
}

#[test]
fn other_real_kinds_give_no_warning() {
    let objects = read("local-but-uneven").objects;
    let mut items: Vec<Value> = [objects.nodes, objects.services, objects.slices].concat();
    for (version, kinds) in [
        ("policy.linkerd.io/v1beta3", "HTTPRoute"),
        ("route.openshift.io/v1", "Route"),
        ("networking.internal.knative.dev/v1alpha1", "Ingress"),
        ("gateway.networking.k8s.io/v1", "Gateway GatewayClass"),
        (
            "v1",
            "Status Pod Endpoints Secret ServiceAccount ConfigMap Event",
        ),
        ("apps/v1", "Deployment DaemonSet"),
        ("rbac.authorization.k8s.io/v1", "Role"),
        ("storage.k8s.io/v1", "CSINode"),
        ("apiregistration.k8s.io/v1", "APIService"),
        ("networking.k8s.io/v1", "ServiceCIDR Ingress IngressClass"),
        ("metrics.k8s.io/v1beta1", "NodeMetrics"),
        ("karpenter.sh/v1", "NodePool NodeClaim"),
        ("cilium.io/v2alpha1", "CiliumEndpointSlice"),
        ("serving.knative.dev/v1", "Service"),
    ] {
        for kind in kinds.split(' ') {
            let metadata = json!({"name": "other", "namespace": "shop"});
            items.push(json!({"apiVersion": version, "kind": kind, "metadata": metadata}));
        }
    }
    let input = Input::parse(Path::new("cluster.json"), &json!(items).to_string()).unwrap();
    assert_eq!(input.warnings, []);
    assert_eq!(figures(service(&input).row.now), "100% +33%");
}

#[test]
fn every_kind_of_gateway_route_raises_the_doubt() {
    let text = std::fs::read_to_string("tests/cases/gateway-routes.yaml").unwrap();
    for kind in ["TLSRoute", "HTTPRoute", "TCPRoute", "UDPRoute"] {
        let input = Input::parse(Path::new("a"), &text.replace("TLSRoute", kind)).unwrap();
        let [ledger, vault] = services(&input).try_into().unwrap();
        for (service, kind) in [(ledger, "GRPCRoute"), (vault, kind)] {
            assert_eq!(doubts(&service), ["RouteBackend"]);
            assert!(service.row.may_bypass_hints());
            assert_names(&service.notes.concat(), &[kind]);
        }
    }
}

#[test]
fn the_routes_of_aws_traefik_and_contour_raise_the_doubt() {
    let text = std::fs::read_to_string("tests/cases/routes-of-other-kinds.yaml").unwrap();
    for (aws, group, kind) in [
        ("eks.amazonaws.com", "traefik.io", "IngressRouteTCP"),
        ("elbv2.k8s.aws", "traefik.containo.us", "IngressRoute"),
        ("elbv2.k8s.aws", "projectcontour.io", "HTTPProxy"),
    ] {
        let text = text.replace("eks.amazonaws.com", aws);
        let text = text.replace("traefik.io", group);
        let input = Input::parse(Path::new("a"), &text.replace("IngressRouteTCP", kind)).unwrap();
        let [stream, thumbs, upload] = services(&input).try_into().unwrap();
        for (service, kind) in [(stream, kind), (upload, "TargetGroupBinding")] {
            assert_eq!(doubts(&service), ["RouteBackend"]);
            assert_names(&service.notes.concat(), &[kind]);
        }
        assert!(thumbs.row.doubts.is_empty());
    }
}

#[test]
fn above_eight_zones_overlap_keeps_own_zone_hints_that_are_even() {
    let mut input = read("nine-zones");
    for service in &mut input.objects.services {
        annotate(service, KEY, "Overlap");
    }
    let [cache, kept] = services(&input).try_into().unwrap();
    assert_eq!(figures(cache.row.now), "11% even");
    assert_eq!(figures(cache.row.after), "33% even");
    assert_eq!(kept.row.category, Category::Hinted);
    assert_eq!(figures(kept.row.after), "33% even");
    assert!(!kept.row.changes);
}

#[test]
fn a_virtual_node_is_to_be_excluded_and_not_labelled() {
    let input = read("virtual-node");
    let report = with_reporter(&input, |it| it.full(&Filter::default(), Sort::Name));
    let (message, api) = (report.capacity.message.unwrap(), &report.services[0]);
    assert_eq!([&api.message, &api.cause], [&message; 2]);
    assert_names(&message, &["burst", "Exclude it", ZONE]);
    assert!(!message.to_lowercase().contains("set "), "{message}");
    assert_names(
        &api.notes.concat(),
        &["With burst excluded: in zone 100%, busiest even"],
    );

    let mut rules = StoreRules::default();
    rules.nodes.selector = Selector::parse(ZONE).ok();
    let excluded = report_with(&input.objects, rules);
    assert_eq!(figures(excluded.services[0].row.after), "100% even");
}

#[test]
fn only_a_node_that_would_distort_the_shares_is_unfit_for_a_label() {
    let message = |cpu: &str, is_tainted: bool, other: Option<Value>| {
        let mut input = read("virtual-node");
        let burst = input.objects.nodes.last_mut().unwrap();
        burst["status"]["allocatable"]["cpu"] = cpu.into();
        if !is_tainted {
            burst["spec"].take();
        }
        input.objects.nodes.extend(other);
        service(&input).message
    };
    for (cpu, is_tainted, is_unfit) in [
        ("1000", false, true),
        ("32", true, true),
        ("32", false, false),
        ("1", true, false),
    ] {
        let message = message(cpu, is_tainted, None);
        assert_eq!(message.contains("Exclude it"), is_unfit, "{cpu}: {message}");
    }
    let both = message("1000", true, Some(zoneless_node("plain", 8)));
    assert_names(&both, &["Node burst has", "allocatable CPU of plain."]);
}

#[test]
fn an_overload_by_a_stale_hint_needs_no_other_step() {
    let mut scene =
        Scene::new(&[4, 4, 4], &[2, 2, 2], "PreferSameZone").under(&[1, 1, 1], Seen::OneSample);
    scene.endpoints()[0]["hints"] = json!({"forZones": [{"name": "b"}]});
    let web = scene.record();
    assert!(web.row.is_overloaded());
    assert!(
        web.row.why.ends_with("hints are outdated"),
        "{}",
        web.row.why
    );
    assert!(web.remedies.is_empty() && web.placement_steps.is_empty());
    assert_eq!(load_steps(&web), ["Decision"]);
}

#[test]
fn a_node_is_unfit_by_its_size_against_the_largest_node_with_a_zone() {
    let message = |count: usize, cpu: u32, zoneless: &[u32]| {
        let mut input = read("virtual-node");
        let nodes = &mut input.objects.nodes;
        nodes.clear();
        for number in 0..count {
            nodes.push(node(
                format!("n{number}"),
                ["zone-a", "zone-b"][number % 2],
                cpu,
            ));
        }
        for (number, cpu) in zoneless.iter().enumerate() {
            nodes.push(zoneless_node(format!("v{number}"), *cpu));
        }
        service(&input).message
    };
    assert_names(
        &message(2, 16, &[1000, 1000]),
        &["v0", "v1", "Exclude them with"],
    );
    assert_names(&message(24, 16, &[1000]), &["v0", "Exclude it with"]);
    // The first is an ordinary machine. The second is too small a part of the cluster to shift the shares.
    for message in [message(2, 2, &[16]), message(400, 1, &[20])] {
        assert_names(&message, &["v0 has no label"]);
    }
}

#[test]
fn a_label_is_offered_for_a_tainted_node_of_ordinary_size() {
    for (cpu, offers_label) in [("16", true), ("1000", false)] {
        let mut input = read("virtual-node");
        input.objects.nodes.last_mut().unwrap()["status"]["allocatable"]["cpu"] = cpu.into();
        let message = service(&input).message;
        assert_names(&message, &["Exclude it"]);
        assert_eq!(
            message.contains("Or label burst"),
            offers_label,
            "{message}"
        );
    }
}
