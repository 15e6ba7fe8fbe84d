//! The report is one plan: the annotation, and own settings for the Services that it can't reach.

use std::collections::{BTreeMap, BTreeSet};

use zonewise_files::Objects;
use zonewise_hints::cluster::facts::data_plane::{DataPlane, Platform};
use zonewise_hints::cluster::facts::signs::ProxiedServices;
use zonewise_hints::cluster::metadata::pick::Pick;
use zonewise_hints::cluster::store::{ClusterOptions, Writer};
use zonewise_hints::picks::{Picks, SeenPods, Sightings};
use zonewise_hints::settings::{Settings, WeightsFrom};
use zonewise_test_support::for_all::cases;

use super::namespaces::{grpc, opted_in};
use super::*;
use crate::cluster::ZONES;
use crate::dice::Dice;

fn grpc_at(key: &str, millicores: u32) -> Workload {
    Workload {
        pods: Workload::new(key, TWO_EACH, millicores).pods,
        ..grpc(key)
    }
}

fn services(report: &Value) -> impl Iterator<Item = &Value> {
    report["services"].as_array().unwrap().iter()
}

/// The names of the Services whose action is an own setting, with that action.
fn own_settings(report: &Value) -> BTreeMap<&str, &str> {
    let own = services(report).filter(|it| it["action"] != "None" && it["byAnnotation"] == false);
    own.map(|it| (it["name"].as_str().unwrap(), outcome(it)))
        .collect()
}

#[test]
fn a_quiet_service_has_the_action_of_the_annotation_in_every_output() {
    let folder = cluster(&[], &[Workload::new("shop/search", [2, 1, 1], 100)]);
    let report = recommend(&folder, "");
    assert_eq!(outcomes(&report), "search=Overlap");
    assert_eq!(
        report["totals"]["inZone"]["end"],
        report["namespaceOptIn"]["inZone"]
    );
    for arguments in ["-o kubectl", "-o kustomize", "shop/search -o values"] {
        let text = output(&folder, arguments);
        assert!(
            text.contains("zonewise.dev/Overlap") && !text.contains("Prefer"),
            "{text}"
        );
    }
}

#[test]
fn the_annotation_keeps_the_share_of_prefer_same_zone() {
    let workloads = [
        Workload::new("shop/login", [4, 1, 1], 100).in_same_zone(),
        quiet("shop/banner"),
    ];
    let report = recommend(&cluster(&[], &workloads), WITHOUT_NET);
    assert_eq!(outcomes(&report), "banner=Overlap, login=SafetyNet");
    assert!(own_settings(&report).is_empty());
    assert_eq!(report["namespaceOptIn"]["hinted"], json!(["shop/banner"]));
    assert_eq!(steps(&report["totals"]["inZone"])[2], "100");

    let after = recommend(
        &cluster(&[opted_in("shop")], &workloads),
        "--fail-on actions",
    );
    assert_eq!(after["totals"]["inZone"], report["totals"]["inZone"]);
}

#[test]
fn only_a_grpc_service_that_has_traffic_counts_as_quiet() {
    let workloads = [
        loaded("shop/web"),
        grpc_at("shop/quiet", 100),
        grpc_at("shop/idle", 2),
    ];
    for others in [vec![], vec![opted_in("shop")]] {
        let report = recommend(&cluster(&others, &workloads), "");
        assert_eq!(own_settings(&report), [("quiet", "PreferSameZone")].into());
    }
}

#[test]
fn the_printed_script_has_only_what_the_annotation_does_not_change() {
    let folder = cluster(&[], &[loaded("shop/web"), grpc_at("shop/quiet", 100)]);
    let report = in_one_line(&output(&folder, "").replace("\\\n", ""));
    assert!(
        report.contains("recommend -f a --own-settings -o kubectl"),
        "{report}"
    );
    for format in ["kubectl", "kustomize"] {
        let file = output(&folder, &format!("--own-settings -o {format}"));
        assert!(
            file.contains("shop/quiet") && !file.contains("shop/web"),
            "{file}"
        );
    }
    let values = cluster(&[], &[loaded("shop/web")]).run("recommend -f a --own-settings -o values");
    let error = in_one_line(&String::from_utf8_lossy(&values.stderr));
    assert!(error.contains("omit --own-settings"), "{error}");
}

#[test]
fn a_service_that_the_annotation_puts_under_the_net_has_that_action() {
    let even = quiet("shop/even").in_same_zone().annotated(SPREAD, "100%");
    let report = recommend(&cluster(&[], &[loaded("shop/web"), even]), WITHOUT_NET);
    assert_eq!(outcomes(&report), "web=Overlap, even=SafetyNet");
}

#[test]
fn a_namespace_gets_the_places_of_one_that_the_annotation_would_harm() {
    let mut workloads: Vec<_> = (0..200).map(|it| loaded(&format!("ads/s{it}"))).collect();
    workloads.push(Workload::new("ads/excluded", TWO_EACH, 500).annotated(SAFETY_NET, "false"));
    workloads.push(quiet("shop/web"));
    let report = recommend(&cluster(&[], &workloads), "");
    assert_eq!(report["namespaceOptIn"]["namespaces"], json!(["shop"]));
}

#[test]
fn services_with_prefer_same_zone_take_no_places() {
    let same_zone = |it| Workload::new(&format!("shop/s{it}"), [2, 2, 1], 300).in_same_zone();
    let mut workloads: Vec<Workload> = (0..260).map(same_zone).collect();
    workloads.push(loaded("shop/web"));
    let report = recommend(&cluster(&[], &workloads), "");
    assert_eq!(report["namespaceOptIn"]["hinted"], json!(["shop/web"]));
}

#[test]
fn the_rest_of_the_plan_is_still_offered_after_the_annotation() {
    let sized = |number: u32| Workload::new(&format!("shop/s{number}"), TWO_EACH, 100 + number);
    let workloads: Vec<Workload> = (0..203).map(sized).collect();
    let beyond_the_limit = ["s0", "s1", "s2"].map(|it| (it, "PreferSameZone")).into();

    let folder = cluster(&[], &workloads);
    let before = recommend(&folder, "");
    assert_eq!(own_settings(&before), beyond_the_limit);
    let after = recommend(&cluster(&[opted_in("shop")], &workloads), "");
    assert_eq!(own_settings(&after), beyond_the_limit);
    assert_eq!(
        steps(&after["totals"]["inZone"])[2],
        steps(&before["totals"]["inZone"])[2]
    );

    let rows = |text: &str| text.lines().filter(|it| it.starts_with("shop/")).count();
    let table = output(&folder, "");
    assert_eq!(rows(&table), 5);
    assert!(
        table.contains("198 more") && table.contains("-o wide"),
        "{table}"
    );
    assert_eq!(rows(&output(&folder, "-o wide")), 203);
}

#[test]
fn a_named_service_has_the_action_of_the_whole_plan() {
    let mut auto = quiet("shop/auto").annotated(TOPOLOGY_MODE, "Auto");
    auto.hint_own_zones();
    let folder = cluster(&[], &[loaded("shop/web"), auto]);
    assert_eq!(
        outcomes(&recommend(&folder, "")),
        "web=Overlap, auto=Overlap"
    );
    let named = recommend(&folder, "shop/auto");
    assert_eq!(own_settings(&named), [("auto", "Overlap")].into());
}

#[test]
fn a_service_with_auto_stands_in_the_way_only_if_the_raised_threshold_can_not_keep_its_hints() {
    let reason = json!([{"namespace": "shop", "reason": "LessInZone", "service": "shop/auto"}]);
    for (in_one_zone, in_others, expected) in [(400, 50, reason), (78, 50, json!([]))] {
        let mut auto = quiet("shop/auto").annotated(TOPOLOGY_MODE, "Auto");
        auto.hint_own_zones();
        for (zone, millicores) in &mut auto.pods {
            *millicores = if *zone == ZONES[0] {
                in_one_zone
            } else {
                in_others
            };
        }
        let report = recommend(&cluster(&[], &[loaded("shop/web"), auto]), "");
        assert_eq!(report["withoutAnnotation"], expected, "{in_one_zone}");
    }
}

#[test]
fn no_annotation_ends_the_even_hints_of_a_busy_service_without_a_start() {
    let left_over = Workload::new("shop/busy", TWO_EACH, 880)
        .with_even_hints()
        .storing("", "spread=0");
    let report = recommend(&cluster(&[], &[loaded("shop/web"), left_over]), "");
    let reason = json!([{"namespace": "shop", "reason": "NoSafeStart", "service": "shop/busy"}]);
    assert_eq!(report["withoutAnnotation"], reason);
}

#[test]
fn each_namespace_without_the_annotation_has_a_reason() {
    let workloads = [loaded("shop/web"), grpc("calls/web"), loaded("done/web")];
    let folder = cluster(&[opted_in("done")], &workloads);
    let reasons = json!([
        {"namespace": "calls", "reason": "NoGain"},
        {"namespace": "done", "reason": "HasSetting"},
    ]);
    assert_eq!(recommend(&folder, "")["withoutAnnotation"], reasons);
    let text = in_one_line(&output(&folder, "-o wide"));
    assert!(text.contains("No annotation for calls") && text.contains("No annotation for done"));
}

fn random_workload(dice: &mut Dice, number: usize, is_plain: bool) -> Workload {
    let key = format!("{}/s{number}", dice.pick(&["shop", "blog", "ads"]));
    let size = dice.pick(&[1, 1, 2, 3]);
    let pods = [(); 3].map(|()| dice.pick(&[size, size, size + 1, size / 2, 4 * size]));
    let millicores = 2 + u32::try_from(dice.below(600)).unwrap();
    let workload = Workload::new(&key, pods, millicores);
    match dice.below(if is_plain { 60 } else { 12 }) {
        0..=2 => workload.in_same_zone(),
        3 => workload.merged(&json!({"spec": {"ports": [{"name": "grpc", "port": 9000}]}})),
        4 if !is_plain => workload
            .in_same_zone()
            .annotated("zonewise.dev/overload-threshold", "30%"),
        5 if !is_plain => workload.annotated(TOPOLOGY_MODE, "Auto"),
        _ => workload,
    }
}

/// The Services to which a leader gives a place, once it has sampled all pods.
fn leaders_picks(folder: &Folder, workloads: &[Workload]) -> BTreeSet<String> {
    let mut options = ClusterOptions::default();
    options.safe_start = true;
    options.leader_picks = true;
    let settings = Settings {
        weights_from: WeightsFrom::Load,
        ..Settings::default()
    };
    let mut writer = Writer::with_options(options);
    let objects = Objects::read(&[folder.0.path().join("a")]).unwrap();
    objects.apply(&mut writer, jiff::Timestamp::now());

    let seen = workloads.iter().map(|it| {
        let cores = it.pods.iter().map(|(_, used)| f64::from(*used) / 1000.0);
        let seen = SeenPods {
            cores: cores.reduce(|sum, next| sum + next),
            ..SeenPods::default()
        };
        (it.key().into(), seen)
    });
    let sightings = Sightings::new(ProxiedServices::default(), seen.collect());
    let platform = (DataPlane::default(), Platform::default());
    let cluster = writer.cluster();
    let Picks(all) = Picks::of_leader(
        &cluster,
        &settings,
        &sightings,
        platform,
        &|_, _| false,
        &|_| None,
    );
    let placed = all.iter().filter(|it| it.wanted == Pick::Placed);
    placed.map(|it| it.name.to_string()).collect()
}

/// The workloads with the hints that zonewise gives them once their starts have ended.
fn settled(namespaces: &[Value], workloads: &[Workload]) -> Vec<Workload> {
    let decided = cluster(namespaces, workloads).run("explain -o slices --weights-from load -f a");
    let slices: Vec<Value> = serde_saphyr::from_multiple(stdout(&decided)).unwrap();
    let mut workloads = workloads.to_vec();
    for workload in &mut workloads {
        workload.take_hints(&slices);
    }
    workloads
}

/// The share in zone and the millicores of the busiest pod, as kube-proxy routes even clients.
fn routed(workload: &Workload) -> (f64, f64) {
    let count = |it: usize| f64::from(u32::try_from(it).unwrap());
    let total: u32 = workload.pods.iter().map(|(_, millicores)| millicores).sum();
    let mut in_zone = 0.0;
    let mut loads = vec![0.0; workload.pods.len()];
    for zone in ZONES {
        let mut serving: Vec<usize> = (0..workload.pods.len()).collect();
        let names_zone = |pod: &usize| workload.hints[*pod].iter().any(|it| it == zone);
        if workload.hints.iter().all(|it| !it.is_empty()) && serving.iter().any(names_zone) {
            serving.retain(names_zone);
        }
        for pod in &serving {
            let share = 1.0 / 3.0 / count(serving.len());
            loads[*pod] += share * f64::from(total);
            if workload.pods[*pod].0 == zone {
                in_zone += share;
            }
        }
    }
    (in_zone, loads.into_iter().fold(0.0, f64::max))
}

#[test]
fn the_forecast_is_what_the_leader_picks_and_no_service_keeps_less_in_zone() {
    let mut annotations = 0;
    for seed in cases(30) {
        let mut dice = Dice(seed.into());
        // The first cluster has more Services than places.
        let is_large = annotations == 0;
        let count = if is_large { 300 } else { 9 };
        let mut workloads: Vec<_> = (0..count)
            .map(|it| random_workload(&mut dice, it, is_large))
            .collect();
        let report = recommend(&cluster(&[], &workloads), "");
        let names = |key: &str| -> BTreeSet<String> {
            serde_json::from_value(report["namespaceOptIn"][key].clone()).unwrap_or_default()
        };
        let namespaces: Vec<Value> = names("namespaces").iter().map(|it| opted_in(it)).collect();
        annotations += namespaces.len();

        // Overlap also replaces some own settings, and those Services need no place.
        let mut forecast = names("hinted");
        for it in workloads
            .iter()
            .filter(|it| it.service["metadata"]["annotations"].is_object())
        {
            forecast.remove(&it.key());
        }
        let picked = leaders_picks(&cluster(&namespaces, &workloads), &workloads);
        assert_eq!(forecast, picked, "seed {seed}");

        let before = settled(&[], &workloads);
        for service in services(&report).filter(|it| it["byAnnotation"] == false) {
            let workload = workloads
                .iter_mut()
                .find(|it| service["name"] == it.name())
                .unwrap();
            let mut patch = json!({});
            if let Some(annotations) = service["change"].get("annotations") {
                patch["metadata"] = json!({"annotations": annotations});
            }
            *workload = workload.clone().merged(&patch);
            if service["action"] == "PreferSameZone" {
                *workload = workload.clone().in_same_zone();
            }
        }
        for (before, after) in before.iter().zip(settled(&namespaces, &workloads)) {
            let (share, busiest) = routed(before);
            let is_busy = busiest >= 900.0;
            assert!(
                routed(&after).0 > share - 0.01 || is_busy,
                "seed {seed}: {before:?} became {after:?}"
            );
        }
    }
    assert!(annotations > 0);
}

#[test]
fn more_declined_namespaces_than_places_leave_the_places_to_the_others() {
    let harmed = (0..700).map(|it| without_start(loaded(&format!("harmed-{it}/web"))));
    let workloads: Vec<_> = harmed.chain([quiet("shop/web")]).collect();
    let report = recommend(&cluster(&[], &workloads), "");
    let declined = report["withoutAnnotation"].as_array().unwrap();
    assert_eq!(declined.len(), 700);
    assert!(declined.iter().all(|it| it["reason"] == "NoSafeStart"));
    assert!(declined.iter().all(|it| it["namespace"] != "shop"));
}
