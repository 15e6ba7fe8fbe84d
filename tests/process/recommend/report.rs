//! What people read, and the commands that they paste.

use std::process::Command;

use super::*;
use crate::program::{binary, unconfigured};

/// The indented commands of a report, each on one line.
pub(super) fn commands(report: &str) -> Vec<String> {
    let joined = report.replace(" \\\n    ", " ");
    let is_command = |line: &&str| {
        let program = line.split(' ').next().unwrap();
        ["zonewise", "make", "helm", "sh"].contains(&program)
    };
    let indented = joined.lines().filter_map(|line| line.strip_prefix("  "));
    indented.filter(is_command).map(str::to_owned).collect()
}

fn shell(folder: &Folder, line: &str) -> bool {
    let line = line.replacen("zonewise", "\"$0\"", 1);
    let mut shell = unconfigured(Command::new("sh"));
    shell
        .current_dir(&folder.0)
        .args(["-c", &line])
        .arg(binary());
    shell.output().unwrap().status.success()
}

#[test]
fn the_totals_weigh_each_service_by_the_cpu_of_its_pods() {
    let headless = json!({"spec": {"clusterIP": "None"}});
    let workloads = [
        Workload::new("shop/busy", TWO_EACH, 900),
        loaded("shop/loaded"),
        Workload::new("shop/quiet", TWO_EACH, 150),
        loaded("shop/peers").merged(&headless),
    ];
    let report = recommend(&cluster(&[], &workloads), "");
    let services = report["services"].as_array().unwrap().iter();
    let shares: Vec<_> = services
        .map(|it| format!("{:.2}", it["share"].as_f64().unwrap()))
        .collect();
    assert_eq!(shares, ["0.60", "0.30", "0.10", "0.00"]);
    // busy stays at a third, because no step is safe.
    assert_eq!(steps(&report["totals"]["inZone"]), ["33", "60", "60"]);
    let text = output(&cluster(&[], &workloads), "");
    let head = "Traffic in zone: 33% now, up to 60% with these changes.\n";
    assert!(text.starts_with(head), "{text}");
}

#[test]
fn the_report_fits_a_screen_for_any_cluster() {
    let long = "x".repeat(58);
    let owned = json!({"metadata": {"ownerReferences": [{"controller": true}]}});
    let local = json!({"spec": {"type": "LoadBalancer", "externalTrafficPolicy": "Local"}});
    let mut objects = nodes(EQUAL_ZONES);
    for number in 0..60 {
        let key = format!("{long}-{:04}/{long}-{number:04}", number % 7);
        let workload = match number % 4 {
            0 => quiet(&key),
            1 => loaded(&key),
            2 => loaded(&key).merged(&owned),
            _ => Workload::new(&key, [9; 3], 400).merged(&local),
        };
        objects.extend(workload.objects());
    }
    for pod in objects.iter_mut().filter(|it| it["kind"] == "Pod") {
        pod["spec"]["containers"][0]["resources"] = json!({});
    }
    let folder = Folder::with("a", dump(&objects, &[]));
    let report = output(
        &folder,
        "--prometheus-url http://127.0.0.1:1 --prometheus-match a=~b|c",
    );
    assert!(report.lines().count() <= 40, "{report}");
    assert!(
        report.lines().all(|line| line.chars().count() <= 80),
        "{report}"
    );
    assert!(report.contains("57 more: "), "{report}");
}

#[test]
fn a_name_gets_the_figures_behind_its_action() {
    let folder = cluster(
        &[],
        &[without_start(loaded("shop/web")), quiet("shop/other")],
    );
    let report = output(&folder, "web");
    for figure in ["135%", "66%", "68%"] {
        assert!(report.contains(figure), "{figure} in {report}");
    }
    assert!(!report.contains("shop/other"), "{report}");
    assert_eq!(
        commands(&report).last().unwrap(),
        "zonewise recommend -f a web"
    );
}

#[test]
fn the_printed_command_replaces_the_file_only_on_success() {
    let folder = cluster(&[], &[quiet("blog/site"), loaded("shop/web")]);
    let commands = commands(&output(&folder, "-A"));
    let command = commands.iter().find(|it| it.contains("kustomize")).unwrap();
    let file = || std::fs::read_to_string(folder.0.path().join("shop-hints.yaml")).unwrap();
    assert!(shell(&folder, command));
    let written = file();
    assert!(
        written.contains("shop/web") && !written.contains("blog"),
        "{written}"
    );

    let other_cluster = dump(&nodes(EQUAL_ZONES), &[quiet("blog/site")]);
    let mut objects = [nodes(EQUAL_ZONES), loaded("shop/web").objects()].concat();
    objects.retain(|it| it["kind"] != "Service");
    let lacks_all_services = dump(&objects, &[]);
    let lacks_one_service = dump(&objects, &[quiet("shop/cart")]);
    for input in [
        "{",
        "",
        &other_cluster,
        &lacks_all_services,
        &lacks_one_service,
    ] {
        folder.add("a", input);
        assert!(!shell(&folder, command), "{input}");
        assert_eq!(file(), written);
    }
}

#[test]
fn changes_are_refused_for_an_empty_selection_or_an_unread_file() {
    let folder = cluster(&[], &[quiet("shop/web")]);
    assert_eq!(folder.status("recommend -f a -l team=none -o kustomize"), 2);
    folder.add(
        "in/cluster.json",
        dump(&nodes(EQUAL_ZONES), &[quiet("shop/web")]),
    );
    folder.add(
        "in/namespaces.yaml",
        "kind: Namespace\nmetadata: {name: [\n",
    );
    for (format, status) in [("table", 0), ("kustomize", 2), ("kubectl", 2)] {
        assert_eq!(
            folder.status(&format!("recommend -f in -o {format}")),
            status
        );
    }
}

#[test]
fn a_file_for_some_services_keeps_the_settings_of_their_neighbours() {
    let done = quiet("shop/done")
        .in_same_zone()
        .annotated(SAFETY_NET, "true");
    let workloads = [done, quiet("shop/web"), quiet("shop/later")];
    let file = output(&cluster(&[], &workloads), "web -o kustomize");
    let documents: Vec<Value> = serde_saphyr::from_multiple(&file).unwrap();
    let names: Vec<_> = documents.iter().map(|it| &it["target"]["name"]).collect();
    assert_eq!(names, ["done|web", ".*", "done", "web", ".*"]);
}

#[test]
fn the_script_and_its_undo_keep_the_context_as_text() {
    let folder = cluster(&[], &[quiet("shop/web")]);
    let script = output(&folder, "--context it's;$(touch${IFS}pwned) -o kubectl");
    let undo = script.replace("# undo: ", "");
    folder.add(
        "script",
        format!("kubectl() {{ echo \"$*\" | tee -a calls; }}\n{undo}"),
    );
    assert!(shell(&folder, "sh -e script"));
    assert!(!folder.0.path().join("pwned").exists(), "{script}");
    let calls = std::fs::read_to_string(folder.0.path().join("calls")).unwrap();
    // The undo looks for the Service before it changes it.
    for (flag, count) in [
        ("--context it's;$(touch${IFS}pwned)", 3),
        ("--field-manager=zonewise", 2),
    ] {
        assert_eq!(calls.matches(flag).count(), count, "{calls}");
    }
}

#[test]
fn helm_does_not_fall_back_to_the_current_context() {
    let folder = cluster(&[], &[quiet("shop/web")]);
    for flag in ["--context", "--cluster", "--user"] {
        let commands = commands(&output(&folder, &format!("{flag} other")));
        let helm = commands.iter().find(|it| it.starts_with("helm")).unwrap();
        assert!(helm.contains("--kube-context"), "{helm}");
    }
}

#[test]
fn the_installation_turns_the_net_on_unless_services_are_selected() {
    let web = quiet("shop/web").merged(&json!({"metadata": {"labels": {"team": "a"}}}));
    let folder = cluster(&[], &[web]);
    for (selection, is_on) in [
        ("", true),
        ("-n shop", false),
        ("web", false),
        ("-l team=a", false),
    ] {
        let commands = commands(&output(&folder, selection));
        assert_eq!(
            commands[0].contains("--pre --safety-net"),
            is_on,
            "{commands:?}"
        );
        assert_eq!(
            commands[2].contains("safetyNet.enabled=true"),
            is_on,
            "{commands:?}"
        );
    }
}

#[test]
fn fail_on_actions_passes_only_if_nothing_is_known_to_be_pending() {
    let gate = "recommend -f a --fail-on actions";
    let done = quiet("shop/done")
        .in_same_zone()
        .annotated(SAFETY_NET, "true");
    let folder = cluster(&[], &[done, quiet("shop/new")]);
    assert_eq!(folder.status(&format!("{gate} done")), 0);
    let pending = folder.run(gate);
    assert_eq!(pending.status.code(), Some(1));
    assert!(stderr(&pending).contains("shop/new"));
    // The printed commands would fail before they apply anything.
    assert!(!stdout(&pending).contains("--fail-on"));

    folder.add("b", "kind: Namespace\nmetadata: {name: [\n");
    assert_eq!(folder.status("recommend -f . --fail-on actions done"), 2);
    let mut objects = quiet("shop/new").objects();
    objects.retain(|it| it["kind"] != "PodMetrics");
    assert_eq!(cluster(&objects, &[]).status(gate), 2);
}

#[test]
fn the_list_the_gains_and_the_preview_point_to_recommend() {
    let folder = cluster(&[], &[quiet("shop/web")]);
    for flags in ["-A", "-A -n blog", "-A --gains", "-A --safety-net"] {
        let output = folder.run(&format!("explain {flags} -f a"));
        let lines = stdout(&output).lines();
        let pointers: Vec<_> = lines
            .filter_map(|it| it.split_once(": zonewise "))
            .collect();
        let commands: Vec<_> = pointers.iter().map(|(_, command)| *command).collect();
        assert_eq!(commands, ["recommend -f a"], "{flags}");
    }
}

#[test]
fn a_gain_that_would_make_a_pod_busy_needs_the_name_of_its_service() {
    // Zone-a sends 17 % more than a third, which would take its pod to 105 %.
    let web = Workload::new("shop/web", [1; 3], 900);
    let folder = Folder::with("a", dump(&nodes([14, 11, 11]), &[web]));
    assert_eq!(
        folder.report("--gains -f a")["services"][0]["doubts"][0]["kind"],
        "BusyGain"
    );
    for (name, has_patch) in [("", false), (" web", true)] {
        let output = folder.run(&format!("explain --gains -o patch -f a{name}"));
        assert_eq!(stdout(&output).contains("zonewise.dev/Overlap"), has_patch);
    }
}
