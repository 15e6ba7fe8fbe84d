//! For a Service without hints, `explain` repeats the action of `recommend`, and gives no other.

use std::collections::BTreeSet;

use super::installed::serving;
use super::*;
use crate::dice::Dice;
use crate::program::zonewise;

/// Compares the commands that `run` runs. Returns the actions that were compared.
fn compare(run: impl Fn(&str) -> String) -> BTreeSet<String> {
    let json = |line: &str| serde_json::from_str::<Value>(&run(line)).unwrap();
    let (advice, records) = (json("recommend -o json"), json("explain -A -o json"));
    let list = run("explain -A");
    let mut actions = BTreeSet::new();
    for record in records["services"].as_array().unwrap() {
        let [namespace, name] = ["namespace", "name"].map(|key| record[key].as_str().unwrap());
        let mut entries = advice["services"].as_array().unwrap().iter();
        let entry = entries
            .find(|it| it["namespace"] == namespace && it["name"] == name)
            .unwrap();
        let is_warning = entry["reason"] == "set a spread first";
        if record["reason"] != "NotOptedIn" && record["category"] != "Stripped" && !is_warning {
            assert!(record["recommended"].is_null(), "{record}");
            continue;
        }
        if record["recommended"].is_null() && !is_warning {
            // It has chosen its heuristic, and neither command suggests another.
            assert_eq!(
                [&record["category"], &entry["action"]],
                ["Stripped", "None"]
            );
            assert!(!record["why"].to_string().contains("Overlap"), "{record}");
            continue;
        }
        for key in ["action", "reason", "message"] {
            assert_eq!(record["recommended"][key], entry[key], "{name}");
        }

        let action = entry["action"].as_str().unwrap();
        let printed = format!("recommend: {}", action.replace("None", "no action"));
        let service = format!("{namespace}/{name}");
        let row = list
            .lines()
            .find(|it| it.starts_with(&format!("{service} ")))
            .unwrap();
        let long = run(&format!("explain {service}")).replace("\n ", "");
        assert!(
            row.contains(&printed) && long.contains(&printed),
            "{row}\n{long}"
        );
        assert_eq!(row.contains("Overlap"), action == "Overlap", "{row}");
        for other_advice in ["use Overlap", "Overlap would take", "with Overlap would"] {
            assert!(!long.contains(other_advice), "{long}");
        }
        assert!(!long.contains(&format!("explain {service}")), "{long}");
        actions.insert(action.to_owned());
    }
    actions
}

fn random_workloads(seed: u64) -> Vec<Workload> {
    let mut dice = Dice(seed);
    let mut workloads = Vec::new();
    for number in 0..12 {
        let pods = [dice.below(5), dice.below(5), 1 + dice.below(4)];
        let millicores = dice.pick(&[50, 150, 300, 450, 700, 950]);
        let workload = Workload::new(&format!("team{}/s{number}", number % 2), pods, millicores);
        workloads.push(match dice.below(8) {
            0 => workload.merged(&json!({"spec": {"ports": [{"name": "grpc", "port": 80}]}})),
            1 => workload.merged(&json!({"metadata": {"ownerReferences": [{"name": "x"}]}})),
            2 => workload.annotated(TOPOLOGY_MODE, "Auto"),
            3 => workload.in_same_zone(),
            _ => workload,
        });
    }
    workloads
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
    for seed in 0..3 {
        let folder = cluster(&[], &random_workloads(seed));
        actions.extend(compare(|line| {
            stdout(&folder.run(&format!("{line} -f a"))).to_owned()
        }));
    }
    assert_eq!(
        actions.into_iter().collect::<Vec<_>>(),
        ["None", "Overlap", "PreferSameZone"]
    );
}

#[tokio::test]
async fn the_commands_agree_in_a_cluster_and_a_long_list_only_names_recommend() {
    for count in [2, 51] {
        let mut workloads = vec![quiet("shop/web")];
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
                    compare(&run).into_iter().collect::<Vec<_>>(),
                    ["Overlap", "PreferSameZone"]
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
fn without_a_sample_the_long_form_keeps_its_command_and_names_recommend() {
    let mut objects = quiet("shop/web").objects();
    objects.retain(|it| it["kind"] != "PodMetrics");
    let folder = cluster(&objects, &[]);
    let list = folder.run("explain -A -f a");
    assert!(stdout(&list).contains(": zonewise recommend -f a"));
    assert!(!stdout(&list).contains("Overlap"), "{list:?}");
    let long = folder.run("explain shop/web -f a");
    for command in ["kubectl annotate", "zonewise recommend -f a shop/web"] {
        assert!(stdout(&long).contains(command), "{long:?}");
    }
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
        ("--mode=Observe", "recommend: PreferSameZone"),
        ("--overload-threshold=0.5", "recommend: PreferSameZone"),
        ("--capacity=nodes", "not opted in"),
    ] {
        let list = folder.run(&format!("explain -A -f a {flag}"));
        assert!(stdout(&list).contains(printed), "{list:?}");
    }
}
