//! The long form begins with a verdict, and its command evens the traffic.

use serde_json::{Value, json};
use zonewise_test_support::workloads::{SAFETY_NET, SPREAD, TOPOLOGY_MODE, Workload, dump, nodes};

use crate::binary::stdout;
use crate::builders::Build as _;
use crate::cluster::ZONES;
use crate::commands::unwrapped;
use crate::dumps::Folder;

const OVERLAP: &str = "zonewise.dev/Overlap";
const ACTIVE: &str = "--mode Active";
const WITHOUT_NET: &str = "--safety-net=false";
const OBSERVE: &str = "--mode Observe";

/// `shop/web`, with `PreferSameZone` and these millicores for the two pods of each zone.
fn in_same_zone(millicores: [u32; 3]) -> Workload {
    let mut web = Workload::new("shop/web", [2; 3], 0).in_same_zone();
    for (number, pod) in web.pods.iter_mut().enumerate() {
        pod.1 = millicores[number / 2];
    }
    web
}

/// The same with Overlap in place of the field.
fn with_overlap(millicores: [u32; 3]) -> Workload {
    let no_field = json!({"spec": {"trafficDistribution": null}});
    let web = in_same_zone(millicores).merged(&no_field);
    web.annotated(TOPOLOGY_MODE, OVERLAP)
}

/// Zone c has one pod, which its clients have filled.
fn with_full_pod() -> Workload {
    let mut web = Workload::new("shop/web", [3, 3, 1], 330).in_same_zone();
    web.pods[6].1 = 990;
    web
}

fn files(web: &Workload) -> Folder {
    Folder::with("a", dump(&nodes([8; 3]), std::slice::from_ref(web)))
}

fn record(folder: &Folder, flags: &str) -> Value {
    folder.report(&format!("shop/web {flags} -f a"))["services"][0].take()
}

/// Asserts the state, and that the long form begins with the verdict. Returns its command.
#[track_caller]
fn assert_verdict(folder: &Folder, flags: &str, state: &str) -> Option<String> {
    let verdict = record(folder, flags)["verdict"].take();
    assert_eq!(verdict["state"], state, "{flags}: {verdict}");
    let problems = folder.report(&format!("-A --problems {flags} -f a"));
    let is_problem = !["Healthy", "NotMeasured"].contains(&state);
    assert_eq!(problems["totals"]["problems"], u8::from(is_problem));
    let message = verdict["message"].as_str().unwrap();
    let command = verdict["command"].as_str();
    let output = folder.run(&format!("explain shop/web {flags} -f a"));
    let text = unwrapped(&stdout(&output).replace("\\\n", ""));
    let start = format!("shop/web: {message} {}", command.unwrap_or_default());
    assert!(text.starts_with(&start), "{start} in {text}");
    command.map(str::to_owned)
}

/// Changes the Service as kubectl would.
fn apply(command: &str, web: Workload) -> Workload {
    let words = shlex::split(command).unwrap();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    match words[..] {
        [
            "kubectl",
            "annotate",
            "--overwrite",
            _,
            "-n",
            "shop",
            "svc/web",
            annotation,
        ] => {
            let (key, value) = annotation.split_once('=').unwrap();
            web.annotated(key, value)
        }
        ["kubectl", "patch", "-n", "shop", "svc/web", _, "-p", patch] => {
            web.merged(&serde_json::from_str(patch).unwrap())
        }
        _ => panic!("unknown command: {command}"),
    }
}

/// Asserts that each zone uses all pods, once the slices have followed the Service.
#[track_caller]
fn assert_even(mut web: Workload, flags: &str) {
    let annotations = &web.service["metadata"]["annotations"];
    if flags == ACTIVE && annotations[SPREAD].is_string() {
        let output = files(&web).run("explain shop/web -o slices -f a");
        web.take_hints(&serde_saphyr::from_multiple(stdout(&output)).unwrap());
        let is_unhinted = web.hints.iter().all(Vec::is_empty);
        let serves_all = web.hints.iter().all(|zones| *zones == ZONES);
        assert!(is_unhinted || serves_all, "{:?}", web.hints);
    } else {
        // Kubernetes removes its hints only if neither setting asks for them.
        assert_eq!(web.service["spec"]["trafficDistribution"], Value::Null);
        assert_ne!(annotations[TOPOLOGY_MODE], "Auto");
        web.hints.clear();
    }
    let record = record(&files(&web), flags);
    let in_zone = |stage: &str| record[stage]["inZoneShare"].as_f64().unwrap();
    assert!(
        (in_zone("now") - in_zone("withoutHints")).abs() < 1e-9,
        "{record}"
    );
    assert_eq!(record["drifted"], false, "{record}");
}

#[test]
fn pods_with_headroom_are_healthy() {
    for web in [
        with_overlap([300; 3]),
        in_same_zone([300; 3]),
        in_same_zone([200, 50, 50]),
        Workload::new("shop/web", [2; 3], 300),
    ] {
        assert_eq!(assert_verdict(&files(&web), ACTIVE, "Healthy"), None);
    }
}

#[test]
fn a_service_without_samples_is_not_called_healthy() {
    let mut objects = with_overlap([300; 3]).objects();
    objects.retain(|it| it["kind"] != "PodMetrics");
    let folder = Folder::with("a", dump(&[nodes([8; 3]), objects].concat(), &[]));
    assert_eq!(assert_verdict(&folder, ACTIVE, "NotMeasured"), None);
}

#[test]
fn drifted_or_missing_hints_are_a_problem() {
    let mut drifted = with_overlap([300; 3]);
    drifted.hints.clear();
    let too_few = Workload::new("shop/web", [1, 1, 0], 300).annotated(TOPOLOGY_MODE, "Auto");
    for web in [drifted, too_few] {
        assert_eq!(assert_verdict(&files(&web), ACTIVE, "Problem"), None);
    }
}

#[test]
fn the_command_against_an_overload_by_hints_evens_the_traffic() {
    let under_the_net = || with_full_pod().annotated(SAFETY_NET, "true");
    let skewed = || with_overlap([990, 300, 300]);
    let over_the_field = || with_full_pod().annotated(TOPOLOGY_MODE, OVERLAP);
    let auto = || skewed().annotated(TOPOLOGY_MODE, "Auto");
    for (web, flags, verb) in [
        (skewed(), ACTIVE, "annotate"),
        (auto(), ACTIVE, "annotate"),
        (over_the_field(), ACTIVE, "annotate"),
        (under_the_net(), ACTIVE, "annotate"),
        (with_full_pod(), WITHOUT_NET, "patch"),
        (with_full_pod(), OBSERVE, "patch"),
        (under_the_net(), OBSERVE, "patch"),
        (over_the_field(), OBSERVE, "patch"),
        (auto(), OBSERVE, "patch"),
    ] {
        let case = format!("{flags} {}", web.service);
        let command = assert_verdict(&files(&web), flags, "HintsOverload").expect(&case);
        assert_eq!(command.split(' ').nth(1), Some(verb), "{case}");
        assert_even(apply(&command, web), flags);
    }
}

#[test]
fn full_pods_of_one_zone_are_hot_pods_without_hints() {
    let mut web = Workload::new("shop/web", [2; 3], 300);
    (web.pods[0].1, web.pods[1].1) = (1000, 1000);
    assert_eq!(assert_verdict(&files(&web), ACTIVE, "HotPod"), None);
}

#[test]
fn a_full_pod_that_no_hint_favours_is_a_hot_pod() {
    let plain = Workload::new("shop/web", [2; 3], 300);
    let spread = with_overlap([300; 3]).annotated(SPREAD, "100%");
    for mut web in [spread.with_even_hints(), plain] {
        web.pods[0].1 = 990;
        assert_eq!(assert_verdict(&files(&web), ACTIVE, "HotPod"), None);
    }
}

/// Its neighbours in the zone have the same hints, and the load of all other pods.
#[test]
fn one_full_pod_among_quiet_ones_with_the_same_hints_is_a_hot_pod() {
    let mut web = Workload::new("shop/web", [4; 3], 300).in_same_zone();
    web.pods[0].1 = 990;
    assert_eq!(assert_verdict(&files(&web), ACTIVE, "HotPod"), None);
}

#[test]
fn pods_that_are_all_full_are_short_of_cpu_and_a_problem() {
    for web in [
        with_overlap([1000; 3]),
        in_same_zone([1000; 3]),
        in_same_zone([1000; 3]).annotated(SAFETY_NET, "true"),
        Workload::new("shop/web", [2; 3], 1000),
    ] {
        let quiet = Workload::new("shop/quiet", [2; 3], 300);
        let folder = Folder::with("a", dump(&nodes([8; 3]), &[web, quiet]));
        assert_eq!(assert_verdict(&folder, ACTIVE, "ShortOfCpu"), None);

        let problems = folder.report("-A --problems -f a");
        assert_eq!(problems["totals"]["services"], 1);
        assert_eq!(problems["services"][0]["name"], "web");
        let output = folder.run("explain -A --problems -f a");
        let list = stdout(&output);
        assert!(
            list.contains("shop/web") && !list.contains("shop/quiet"),
            "{list}"
        );
    }
}

#[test]
fn a_full_pod_is_a_problem_even_within_the_threshold() {
    let folder = files(&with_overlap([990, 750, 750]));
    assert_eq!(record(&folder, ACTIVE)["measured"]["overloaded"], false);
    assert_verdict(&folder, ACTIVE, "HintsOverload");
}

#[test]
fn an_uneven_load_with_headroom_is_no_problem() {
    let folder = files(&with_overlap([400, 100, 100]));
    assert_eq!(record(&folder, ACTIVE)["uneven"], true);
    assert_verdict(&folder, ACTIVE, "Healthy");
}

#[test]
fn all_is_not_well_while_the_nodes_of_a_zone_are_not_ready() {
    let only_in_c = Workload::new("shop/web", [0, 0, 2], 300);
    let in_all_zones = Workload::new("shop/web", [2; 3], 300);
    for web in [in_all_zones, only_in_c, in_same_zone([300; 3])] {
        let mut objects = nodes([8; 3]);
        objects[2] = objects[2].take().readiness("Unknown");
        objects.extend(web.objects());
        let endpoints = objects.last_mut().unwrap()["endpoints"].as_array_mut();
        for endpoint in endpoints.unwrap() {
            endpoint["nodeName"] = json!(format!("node-{}", endpoint["zone"].as_str().unwrap()));
        }
        assert_verdict(&Folder::with("a", dump(&objects, &[])), ACTIVE, "Problem");
    }
}

/// The slices of an installation with the chart's defaults, in the safe start of a Service.
#[test]
fn files_with_stored_weights_have_the_default_of_the_chart() {
    let weights = "zone-a=33.33,zone-b=33.33,zone-c=33.33";
    let web = with_overlap([300; 3]).with_even_hints();
    let folder = files(&web.storing(weights, "spread=100,cause=start"));
    assert_eq!(record(&folder, ACTIVE)["drifted"], false);
    assert_eq!(record(&folder, "--weights-from=capacity")["drifted"], true);
}

#[test]
fn all_is_not_well_if_the_safety_net_ignores_a_misspelt_mode() {
    let web = in_same_zone([100; 3]).annotated(SAFETY_NET, "true");
    let folder = files(&web.annotated("zonewise.dev/mode", "Of"));
    let message = record(&folder, ACTIVE)["verdict"]["message"].take();
    assert!(
        message.as_str().unwrap().contains("zonewise.dev/mode"),
        "{message}"
    );
}

/// The objects of `web`, after a `change` that drops those for which it returns false.
fn changed(web: &Workload, mut change: impl FnMut(&mut Value) -> bool) -> Folder {
    let mut objects = [nodes([8; 3]), web.objects()].concat();
    objects.retain_mut(&mut change);
    Folder::with("a", dump(&objects, &[]))
}

#[track_caller]
fn assert_not_measured(folder: &Folder, part: &str) {
    assert_ne!(record(folder, ACTIVE)["verdict"]["state"], "Healthy");
    assert_verdict(folder, WITHOUT_NET, "NotMeasured");
    let message = record(folder, WITHOUT_NET)["verdict"]["message"].to_string();
    assert!(message.contains(part), "{message}");
}

#[test]
fn all_is_not_well_beside_a_zone_without_samples() {
    assert_verdict(&files(&in_same_zone([300; 3])), ACTIVE, "Healthy");
    let folder = changed(&in_same_zone([990, 300, 300]), |it| {
        let is_in_a = it["metadata"]["name"] == "web-p0" || it["metadata"]["name"] == "web-p1";
        it["kind"] != "PodMetrics" || !is_in_a
    });
    assert_not_measured(&folder, "lack samples");
}

#[test]
fn all_is_not_well_with_unread_limits() {
    let folder = changed(&in_same_zone([990; 3]), |it| it["kind"] != "Pod");
    assert_not_measured(&folder, "limits are unknown");
}

#[test]
fn all_is_not_well_at_one_core_of_four() {
    let with_four_cores = |millicores| {
        changed(&in_same_zone(millicores), |it| {
            if it["kind"] == "Pod" {
                it["spec"]["containers"][0]["resources"]["limits"]["cpu"] = "4".into();
            }
            true
        })
    };
    assert_not_measured(&with_four_cores([1000; 3]), "one core");
    assert_not_measured(&with_four_cores([1000, 500, 500]), "one core");
    assert_verdict(&with_four_cores([500; 3]), ACTIVE, "Healthy");
    assert_verdict(&with_four_cores([2000; 3]), ACTIVE, "Healthy");
}

#[test]
fn a_service_without_a_ready_pod_is_a_problem_unless_it_is_scaled_to_zero() {
    let with_conditions = |conditions: Option<Value>| {
        changed(&in_same_zone([10; 3]), |it| {
            if let Some(endpoints) = it.get_mut("endpoints").and_then(Value::as_array_mut) {
                endpoints.retain(|_| conditions.is_some());
                for endpoint in endpoints {
                    endpoint["conditions"] = conditions.clone().unwrap();
                    *endpoint = endpoint.take().without("/hints");
                }
            }
            true
        })
    };
    let down = with_conditions(Some(json!({"ready": false})));
    assert_verdict(&down, ACTIVE, "Problem");
    assert_eq!(record(&down, ACTIVE)["safetyNet"]["state"], "Unknown");
    let ending = json!({"ready": false, "terminating": true});
    assert_verdict(&with_conditions(Some(ending)), ACTIVE, "NotMeasured");
    assert_verdict(&with_conditions(None), ACTIVE, "NotMeasured");
}

#[test]
fn even_hints_do_not_clear_the_earlier_ones() {
    let even = |tuning| {
        let web = with_overlap([990, 300, 300]).with_even_hints();
        files(&web.storing("zone-a=1.0,zone-b=1.0,zone-c=1.0", tuning))
    };
    let after_narrow_hints = even("spread=100");
    assert_verdict(&after_narrow_hints, ACTIVE, "Problem");
    let message = record(&after_narrow_hints, ACTIVE)["verdict"]["message"].to_string();
    assert!(message.contains("earlier"), "{message}");
    assert_verdict(&even("spread=100,cause=start"), ACTIVE, "HotPod");
}

#[test]
fn all_is_not_well_if_half_of_the_pods_lack_samples() {
    let without_hints = Workload::new("shop/web", [2; 3], 300);
    for web in [in_same_zone([300; 3]), without_hints] {
        let folder = changed(&web, |it| {
            let name = it["metadata"]["name"].as_str().unwrap();
            it["kind"] != "PodMetrics" || !["web-p0", "web-p2", "web-p4"].contains(&name)
        });
        assert_not_measured(&folder, "lack samples");
    }
}
