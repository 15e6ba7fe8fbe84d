//! Follows the recommendation in random clusters, and judges it by a model of kube-proxy.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use zonewise_files::Objects;
use zonewise_hints::cluster::store::{ClusterOptions, Writer};
use zonewise_hints::settings::{Settings, WeightsFrom};
use zonewise_hints::webhook::mutate::mutate;
use zonewise_test_support::for_all::cases;

use super::*;
use crate::cluster::{ZONES, review};
use crate::dice::Dice;

/// A cluster whose Services come from Git, and get the file of `-o kustomize`.
struct World {
    nodes: Vec<Value>,
    manifests: Vec<Value>,
    workloads: Vec<Workload>,
}

impl World {
    fn new(nodes: Vec<Value>, workloads: Vec<Workload>) -> Self {
        Self {
            nodes,
            manifests: workloads.iter().map(|it| it.service.clone()).collect(),
            workloads,
        }
    }

    fn random(dice: &mut Dice) -> Self {
        let mut nodes = nodes([(); 3].map(|()| dice.pick(&[8, 8, 8, 12, 16, 32])));
        if dice.one_in(4) {
            for (node, region) in nodes.iter_mut().zip(["east", "east", "west"]) {
                *node = node
                    .take()
                    .labelled("topology.kubernetes.io/region", region);
            }
        }
        let workloads = (0..12).map(|number| random_workload(dice, number));
        Self::new(nodes, workloads.collect())
    }

    fn folder(&self) -> Folder {
        Folder::with("a", dump(&self.nodes, &self.workloads))
    }

    /// Replaces the file in Git, and lets Kubernetes and zonewise write their hints. Returns the
    /// file.
    fn follow(&mut self) -> String {
        let file = output(&self.folder(), "-o kustomize");
        let documents: Vec<Value> = serde_saphyr::from_multiple(&file).unwrap();
        for (workload, manifest) in self.workloads.iter_mut().zip(&self.manifests) {
            workload.service = manifest.clone();
            // No manifest has an annotation that a target selects.
            let is_target = |it: &&Value| {
                it["target"]["name"] == manifest["metadata"]["name"]
                    && it["target"]["annotationSelector"].is_null()
            };
            if let Some(document) = documents.iter().find(is_target) {
                let patch = document["patch"].as_str().unwrap();
                let patch: json_patch::Patch = serde_saphyr::from_str(patch).unwrap();
                // As in Kustomize, the map of annotations exists before a patch applies.
                let empty = json!({"metadata": {"annotations": {}}});
                json_patch::merge(&mut workload.service, &empty);
                json_patch::patch(&mut workload.service, &patch).unwrap();
            }
            if workload.hints.is_empty()
                && workload.service["spec"]["trafficDistribution"].is_string()
            {
                workload.hint_own_zones();
            }
        }
        // Beside the old hints of another slice, a write can lose its own hints.
        // The start then comes with the write of another slice.
        self.store_starts(<[Value]>::last);
        self.store_starts(|objects| objects.iter().find(|it| it["kind"] == "EndpointSlice"));
        let decided = self
            .folder()
            .run("explain -o slices --weights-from load -f a");
        let slices: Vec<Value> = serde_saphyr::from_multiple(stdout(&decided)).unwrap();
        for workload in &mut self.workloads {
            workload.take_hints(&slices);
        }
        file
    }

    /// Sends a slice of each Service through the webhook, and keeps the spread that a safe start
    /// stores on it. `explain` then plans all slices under that spread.
    fn store_starts(&mut self, pick_slice: fn(&[Value]) -> Option<&Value>) {
        let mut options = ClusterOptions::default();
        options.safe_start = true;
        let settings = Settings {
            weights_from: WeightsFrom::Load,
            ..Settings::default()
        };
        let mut writer = Writer::with_options(options);
        let objects = Objects::read(&[self.folder().0.path().join("a")]).unwrap();
        objects.apply(&mut writer, jiff::Timestamp::now());

        for workload in &mut self.workloads {
            let mut slice = pick_slice(&workload.objects()).unwrap().clone();
            let request = review("UPDATE", &slice, Some(&slice)).to_string();
            let answer = mutate(request.as_bytes(), &writer.cluster(), &settings).unwrap();
            let answer: Value = serde_json::from_slice(&answer.body).unwrap();
            if let Some(patch) = answer["response"]["patch"].as_str() {
                let patch = BASE64_STANDARD.decode(patch).unwrap();
                let patch: json_patch::Patch = serde_json::from_slice(&patch).unwrap();
                json_patch::patch(&mut slice, &patch).unwrap();
                let stored = slice["metadata"]["annotations"].take();
                if stored["zonewise.dev/tuning"].is_string() {
                    workload.annotations = stored;
                }
                for endpoint in slice["endpoints"].as_array().unwrap() {
                    let pod = endpoint["targetRef"]["name"].as_str().unwrap();
                    let index: usize = pod.rsplit_once("-p").unwrap().1.parse().unwrap();
                    if let Some(hints) = workload.hints.get_mut(index)
                        && endpoint["hints"].is_null()
                    {
                        hints.clear();
                    }
                }
            }
        }
    }
}

fn annotation<'a>(workload: &'a Workload, key: &str) -> Option<&'a str> {
    workload.service["metadata"]["annotations"][key].as_str()
}

fn random_workload(dice: &mut Dice, number: usize) -> Workload {
    let size = dice.pick(&[1, 1, 2, 2, 3, 5, 10, 40]);
    let pods = [(); 3].map(|()| dice.pick(&[size, size, size, size + 1, size / 2, 2 * size]));
    let millicores = 10 + u32::try_from(dice.below(900)).unwrap();
    let mut workload = Workload::new(&format!("shop/s{number}"), pods, millicores);
    for (_, used) in &mut workload.pods {
        *used = *used * dice.pick(&[95, 100, 100, 105]) / 100;
    }
    match dice.below(8) {
        0 => workload.annotated(SPREAD, dice.pick(&["30%", "70%"])),
        1 => workload.annotated("zonewise.dev/zone-weights", "zone-a=6,zone-b=1"),
        2 => workload.annotated("zonewise.dev/overload-threshold", "1.5"),
        3 => workload.with_even_hints(),
        // Hints beside a stored value have had their start, so they get no other.
        4 => workload.with_even_hints().storing("", "spread=0"),
        _ => workload,
    }
}

/// The millicores of the fullest pod, if all clients are in `zone`. kube-proxy uses the pods whose
/// hints name the zone, unless a pod has none or no pod names it.
fn fullest(workload: &Workload, zone: &str) -> usize {
    let total: u32 = workload.pods.iter().map(|(_, millicores)| millicores).sum();
    let hints = &workload.hints;
    let mut serving = hints
        .iter()
        .filter(|it| it.iter().any(|name| name == zone))
        .count();
    if serving == 0 || hints.iter().any(Vec::is_empty) {
        serving = workload.pods.len();
    }
    (total as usize).div_ceil(serving.max(1))
}

#[test]
fn the_first_step_fills_no_pod_and_a_second_run_changes_nothing() {
    for seed in cases(20) {
        let mut world = World::random(&mut Dice(seed.into()));
        world.follow();
        for workload in &world.workloads {
            for zone in ZONES {
                let millicores = fullest(workload, zone);
                assert!(millicores <= 1000, "seed {seed}, {zone}: {workload:?}");
            }
        }

        for (workload, manifest) in world.workloads.iter().zip(&world.manifests) {
            let own_spread = manifest["metadata"]["annotations"][SPREAD].as_str();
            assert_eq!(annotation(workload, SPREAD), own_spread, "seed {seed}");
        }

        let second = recommend(&world.folder(), "");
        for service in second["services"].as_array().unwrap() {
            assert_eq!(service["action"], "None", "seed {seed}: {service}");
        }
        let first = world.workloads.clone();
        world.follow();
        for (workload, earlier) in world.workloads.iter().zip(&first) {
            assert_eq!(workload.service, earlier.service, "seed {seed}");
        }
    }
}

#[test]
fn the_actions_reach_most_of_the_cpu_if_large_services_have_headroom() {
    let mut dice = Dice(1);
    let mut workloads = Vec::new();
    for number in 0..80 {
        let is_large = number < 20;
        let sizes: &[usize] = if is_large {
            &[4, 8, 15, 40]
        } else {
            &[1, 1, 2]
        };
        let size = dice.pick(sizes);
        let pods = [(); 3].map(|()| size + dice.pick(&[0, 0, 1]));
        let least = if is_large { 250 } else { 20 };
        let millicores = least + u32::try_from(dice.below(651 - least as usize)).unwrap();
        workloads.push(Workload::new(&format!("shop/s{number}"), pods, millicores));
    }
    let cpu = |it: &Workload| {
        it.pods
            .iter()
            .map(|(_, millicores)| millicores)
            .sum::<u32>()
    };
    let mut world = World::new(nodes(EQUAL_ZONES), workloads);
    world.follow();
    let hinted = world.workloads.iter().filter(|it| !it.hints[0].is_empty());
    let reached: u32 = hinted.map(cpu).sum();
    let all: u32 = world.workloads.iter().map(cpu).sum();
    println!("the actions reach {reached} of {all} millicores");
    assert!(100 * reached > 85 * all);
}
