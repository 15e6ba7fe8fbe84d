//! `explain` repeats the action of `recommend`, and proposes no other setting.

use std::collections::BTreeSet;

use zonewise_test_support::for_all::cases;

use super::installed::serving;
use super::resets::all_data_planes;
use super::*;
use crate::dice::Dice;
use crate::program::zonewise;

/// Parts of the names of settings, in lowercase.
const SETTINGS: [&str; 11] = [
    "overlap",
    "prefersamezone",
    "preferclose",
    "trafficdistribution",
    "topology-mode",
    "heuristic",
    "threshold",
    "zone-weights",
    "weights-from",
    "safety net",
    "safety-net",
];

/// Words that turn a clause about a setting into a proposal, or into the forecast for one.
const PROPOSING: [&str; 17] = [
    "use", "set", "try", "add", "raise", "lower", "switch", "enable", "turn", "annotate", "opt",
    "remove", "choose", "consider", "would", "could", "should",
];

/// The clauses of the `text` that name a setting beside a proposing word.
fn proposals(text: &str) -> Vec<String> {
    // A passive `set` says where a present setting comes from.
    let text = text.to_lowercase().replace("set by", "by");
    // Two spaces end a cell of a table.
    let text = text.replace("  ", "\n");
    let clauses = text.split(". ").flat_map(|it| it.split([';', '\n']));
    let is_proposal = |clause: &&str| {
        let mut words = clause.split(|it: char| !it.is_alphanumeric() && it != '-');
        SETTINGS.iter().any(|it| clause.contains(it)) && words.any(|it| PROPOSING.contains(&it))
    };
    clauses.filter(is_proposal).map(str::to_owned).collect()
}

/// Every string in a JSON value, each on its own line.
fn strings(value: &Value) -> String {
    match value {
        Value::String(text) => format!("{text}\n"),
        Value::Array(items) => items.iter().map(strings).collect(),
        Value::Object(fields) => fields.values().map(strings).collect(),
        _ => String::new(),
    }
}

/// The only texts of a `record` that may propose a setting.
fn allowed(record: &Value) -> Vec<String> {
    if let Some(command) = record["verdict"]["command"].as_str() {
        let evens = command.contains(&format!("{SPREAD}=100%")) || command.contains("null");
        assert!(evens && !command.contains("Overlap"), "{command}");
    }
    let paths = [
        "/recommended/message",
        "/verdict/command",
        "/loadVerdict/command",
        "/safetyNet/command",
        "/spread/safe/command",
    ];
    let texts = paths
        .into_iter()
        .filter_map(|it| record.pointer(it)?.as_str());
    texts.map(in_one_line).collect()
}

#[track_caller]
fn assert_proposes_only(allowed: &[String], text: &str) {
    let mut rest = text.to_owned();
    for part in allowed {
        rest = rest.replace(part, "");
    }
    for command in [
        "kubectl annotate",
        "kubectl patch",
        "kubectl label",
        "kubectl apply",
    ] {
        assert!(!rest.contains(command), "{command} in {rest}");
    }
    assert_eq!(proposals(&rest), [""; 0], "{rest}");
}

/// A report as one line, with its commands whole.
fn unwrapped(report: &str) -> String {
    in_one_line(&report.replace("\\\n", " "))
}

/// Compares the commands that `run` runs. Returns the actions that were compared.
fn compare(run: impl Fn(&str) -> String) -> BTreeSet<String> {
    let json = |line: &str| serde_json::from_str::<Value>(&run(line)).unwrap();
    let (advice, records) = (json("recommend -o json"), json("explain -A -o json"));
    let shares = [
        &advice["totals"]["inZone"]["now"],
        &records["totals"]["now"]["inZoneShare"],
    ];
    let [advised, explained] = shares.map(|it| it.as_f64().unwrap());
    assert!((advised - explained).abs() < 1e-9, "{shares:?}");

    let list = run("explain -A");
    let mut actions = BTreeSet::new();
    let mut all_allowed = Vec::new();
    for record in records["services"].as_array().unwrap() {
        let [namespace, name] = ["namespace", "name"].map(|key| record[key].as_str().unwrap());
        let mut entries = advice["services"].as_array().unwrap().iter();
        let entry = entries
            .find(|it| it["namespace"] == namespace && it["name"] == name)
            .unwrap();
        let service = format!("{namespace}/{name}");
        let long = unwrapped(&run(&format!("explain {service}")));
        let row = list
            .lines()
            .find(|it| it.starts_with(&format!("{service} ")))
            .unwrap();
        let allowed = allowed(record);
        for text in [&long, row, &strings(record)] {
            assert_proposes_only(&allowed, text);
        }
        all_allowed.extend(allowed);

        let action = entry["action"].as_str().unwrap();
        let printed = format!("recommend: {}", action.replace("None", "no action"));
        for text in [row, &long] {
            assert_eq!(
                text.matches("recommend: ").count(),
                text.matches(&printed).count(),
                "{text}"
            );
        }
        if record["recommended"].is_null() {
            assert_eq!(action, "None", "{record}");
            continue;
        }
        for key in ["action", "reason", "message"] {
            assert_eq!(record["recommended"][key], entry[key], "{name}");
        }
        if action != "None" {
            assert!(
                row.contains(&printed) && long.contains(&printed),
                "{row}\n{long}"
            );
        }
        actions.insert(action.to_owned());
    }
    // A short message can be the beginning of a longer one.
    all_allowed.sort_by_key(|it| std::cmp::Reverse(it.len()));
    assert_proposes_only(&all_allowed, &list);
    assert_proposes_only(&all_allowed, &unwrapped(&run("explain -A -o wide")));
    actions
}

fn random_workload(dice: &mut Dice, number: usize) -> Workload {
    let pods = [dice.below(5), dice.below(5), 1 + dice.below(4)];
    let millicores = dice.pick(&[50, 150, 300, 450, 700, 950]);
    let mut workload = Workload::new(&format!("team{}/s{number}", number % 2), pods, millicores);
    if dice.one_in(4) {
        workload.pods[0].1 = 980;
    }
    let workload = match dice.below(10) {
        0 => workload.merged(&json!({"spec": {"ports": [{"name": "grpc", "port": 80}]}})),
        1 => workload.merged(&json!({"metadata": {"ownerReferences": [{"name": "x"}]}})),
        2 => workload.merged(&json!({"spec": {"type": "NodePort"}})),
        3 => workload.annotated("zonewise.dev/zone-weights", "zone-a=6,zone-b=1,zone-c=1"),
        4 => workload.annotated(SPREAD, "30%"),
        _ => workload,
    };
    match dice.below(8) {
        0 => workload.annotated(TOPOLOGY_MODE, "Auto"),
        1 => workload.annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap"),
        2 => workload.in_same_zone(),
        3 => workload.in_same_zone().annotated(SAFETY_NET, "true"),
        _ => workload,
    }
}

/// About half of the Services that have opted in have their decided hints.
fn random_cluster(dice: &mut Dice, data_plane: &[Value]) -> Folder {
    let mut nodes = Vec::from_iter(nodes([(); 3].map(|()| dice.pick(&[8, 8, 8, 12, 32]))));
    nodes.extend_from_slice(data_plane);
    let mut workloads: Vec<_> = (0..12).map(|it| random_workload(dice, it)).collect();
    let decided = Folder::with("a", dump(&nodes, &workloads)).run("explain -o slices -f a");
    let slices: Vec<Value> = serde_saphyr::from_multiple(stdout(&decided)).unwrap();
    for workload in &mut workloads {
        if dice.one_in(2) {
            workload.take_hints(&slices);
        }
    }
    Folder::with("a", dump(&nodes, &workloads))
}

#[test]
fn the_search_for_proposals_tells_advice_from_facts() {
    for (text, count) in [
        ("Not opted in. To opt in, use Overlap.", 1),
        (
            "too few pods; raise the threshold to 34%; or set zone-weights",
            2,
        ),
        ("Overlap would keep 90% in zone.", 1),
        (
            "Overlap, set by topology-mode; threshold 20%. Add 2 pods.",
            0,
        ),
    ] {
        assert_eq!(proposals(text).len(), count, "{text}");
    }
}

#[test]
fn the_commands_agree_on_the_examples() {
    for files in [
        "examples/demo.yaml",
        "examples/cluster.yaml -f examples/measured-load.yaml",
    ] {
        let actions = compare(|line| {
            let output = zonewise()
                .args(format!("{line} -f {files}").split(' '))
                .output();
            stdout(&output.unwrap()).to_owned()
        });
        assert!(!actions.is_empty(), "{files}");
    }
}

#[test]
fn the_commands_agree_on_random_clusters() {
    let mut actions = BTreeSet::new();
    for seed in cases(10) {
        println!("seed {seed}");
        let folder = random_cluster(&mut Dice(seed.into()), &[]);
        let flag = if seed % 2 == 0 {
            " --safety-net=false"
        } else {
            ""
        };
        actions.extend(compare(|line| {
            stdout(&folder.run(&format!("{line} -f a{flag}"))).to_owned()
        }));
    }
    assert!(actions.len() >= 3, "{actions:?}");
}

#[test]
fn no_warning_proposes_a_setting_on_any_data_plane() {
    for (seed, data_plane) in (0..).zip(all_data_planes()) {
        println!("{}", json!(data_plane));
        let folder = random_cluster(&mut Dice(seed), &data_plane);
        compare(|line| {
            let output = folder.run(&format!("{line} -f a"));
            if line.starts_with("explain") {
                assert_proposes_only(&[], &unwrapped(stderr(&output)));
            }
            stdout(&output).to_owned()
        });
    }
}

#[test]
fn no_note_proposes_a_setting_for_an_inherited_opt_in_on_an_unknown_data_plane() {
    let namespace = json!({"kind": "Namespace", "metadata": {"name": "shop"}});
    let namespace = namespace.annotated("zonewise.dev/heuristic", "Overlap");
    let folder = cluster(
        &[namespace],
        &[loaded("shop/web"), quiet("shop/near").in_same_zone()],
    );
    for record in folder.report("-A -f a")["services"].as_array().unwrap() {
        assert_proposes_only(&allowed(record), &strings(record));
    }
}

#[tokio::test]
async fn the_commands_agree_in_a_cluster_and_a_long_list_only_names_recommend() {
    for count in [2, 51] {
        let mut workloads = vec![quiet("shop/web").in_same_zone()];
        workloads.extend((1..count).map(|it| loaded(&format!("shop/s{it}"))));
        let server = serving(&workloads).start();
        let address = format!("--server=127.0.0.1:{}", server.port());
        let run = move |line: &str| {
            let mut command = zonewise();
            command.env("KUBECONFIG", "no/such/file");
            stdout(
                &command
                    .args(line.split(' '))
                    .arg(&address)
                    .output()
                    .unwrap(),
            )
            .to_owned()
        };
        let check = move || {
            if count == 2 {
                assert_eq!(
                    Vec::from_iter(compare(|line| run(&format!("{line} {WITHOUT_NET}")))),
                    ["Overlap", "SafetyNet"]
                );
                let list = run("explain -A --mode=Observe");
                assert!(!list.contains("recommend: no action"), "{list}");
                return;
            }
            let list = run("explain -A");
            assert!(
                !list.contains("recommend: ") && list.contains(": zonewise recommend "),
                "{list}"
            );
        };
        tokio::task::spawn_blocking(check).await.unwrap();
    }
}

#[test]
fn without_a_sample_the_long_form_only_names_recommend() {
    let mut objects = quiet("shop/web").objects();
    objects.retain(|it| it["kind"] != "PodMetrics");
    let folder = cluster(&objects, &[]);
    let list = folder.run("explain -A -f a");
    assert!(stdout(&list).contains(": zonewise recommend -f a"));
    assert!(!stdout(&list).contains("Overlap"), "{list:?}");
    let long = folder.run("explain shop/web -f a");
    assert!(
        stdout(&long).contains("zonewise recommend -f a shop/web"),
        "{long:?}"
    );
    assert_proposes_only(&[], &unwrapped(stdout(&long)));
}

#[test]
fn explain_repeats_the_warning_about_unsafe_first_hints() {
    let auto = Workload::new("shop/web", [2, 2, 2], 600).annotated(TOPOLOGY_MODE, "Auto");
    let folder = cluster(&[], &[auto]);
    for line in ["explain -A -f a", "explain shop/web -f a"] {
        let output = folder.run(line);
        let warning = "recommend: no action (set a spread first)";
        assert!(stdout(&output).contains(warning), "{output:?}");
    }
}

#[test]
fn flags_that_recommend_lacks_never_change_its_action() {
    let folder = cluster(&[], &[quiet("shop/web")]);
    for (flag, printed) in [
        ("--region-label=", "recommend: Overlap"),
        ("--mode=Observe", "not opted in"),
        ("--overload-threshold=0.5", "not opted in"),
        ("--capacity=nodes", "not opted in"),
    ] {
        let list = folder.run(&format!("explain -A -f a {flag}"));
        assert!(stdout(&list).contains(printed), "{list:?}");
    }
}
