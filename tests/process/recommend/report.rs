//! What people read, and the commands that they paste.

use std::process::{Command, Output};

use super::actions::EVEN_WEIGHTS;
use super::*;
use crate::program::{binary, unconfigured};
use crate::prometheus_server::{Prometheus, cadvisor};

/// The indented commands of a report, each on one line.
pub(super) fn commands(report: &str) -> Vec<String> {
    let joined = report.replace(" \\\n    ", " ").replace("&&\n ", "&&");
    let is_command = |line: &&str| line.starts_with("zonewise ") || line.starts_with("(set -C");
    let indented = joined.lines().filter_map(|line| line.strip_prefix("  "));
    indented.filter(is_command).map(str::to_owned).collect()
}

/// Runs the `line` in a shell whose `kubectl` only adds its arguments to the file `calls`.
pub(super) fn paste(folder: &Folder, line: &str) -> Output {
    let kubectl = folder.add(
        "bin/kubectl",
        "#!/bin/sh\nprintf '%s\\n' \"$*\" | tee -a calls\n",
    );
    let mode = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    std::fs::set_permissions(kubectl, mode).unwrap();
    let line = format!(
        "PATH=$PWD/bin:$PATH; {}",
        line.replacen("zonewise", "\"$0\"", 1)
    );
    let mut shell = unconfigured(Command::new("sh"));
    shell
        .current_dir(&folder.0)
        .args(["-c", &line])
        .arg(binary());
    shell.output().unwrap()
}

fn shell(folder: &Folder, line: &str) -> bool {
    paste(folder, line).status.success()
}

/// The example of `--help` that has this `word`, for the cluster in the file `a`.
fn example(word: &str) -> String {
    let help = output(&cluster(&[], &[]), "--help");
    let (_, examples) = help.split_once("Examples:").unwrap();
    let line = examples.lines().find(|it| it.contains(word)).unwrap();
    line.replace("zonewise recommend", "zonewise recommend -f a")
}

/// The words of the line that begins with `start`.
fn row(report: &str, start: &str) -> String {
    let line = report.lines().find(|it| it.starts_with(start));
    in_one_line(line.unwrap_or_default())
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
    assert_eq!(row(&text, "today"), "today 0 of 4 33% 0", "{text}");
    assert_eq!(row(&text, "this plan"), "this plan 2 of 4 60% 0", "{text}");
}

#[test]
fn totals_that_will_get_worse_read_as_no_gain_and_blame_no_change() {
    // The zone with one pod will have to borrow.
    let web = Workload::new("shop/web", [2, 2, 1], 450);
    let web = web
        .annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap")
        .annotated(SPREAD, "30%");
    let mut web = web.storing(EVEN_WEIGHTS, "spread=30");
    web.hint_own_zones();
    let folder = cluster(&[], &[web]);
    assert!(!output(&folder, "").contains("A saving arrives"));
    let text = output(&folder, "shop/web");
    let total = ": 100% now, and 73% once all hints and changes are in place.";
    assert!(in_one_line(&text).contains(total), "{text}");

    let counters = |pod| cadvisor("shop", &format!("web-p{pod}"), 3e6);
    let series: Vec<_> = (0..5).flat_map(counters).collect();
    let Some(prometheus) = Prometheus::with(&series).start() else {
        return;
    };
    let text = output(
        &folder,
        &format!("shop/web --prometheus-url {}", prometheus.url()),
    );
    let cost = "Cost a month: $0 now, and $105 once all hints and changes are in place.";
    assert_eq!(row(&text, "Cost a month"), cost, "{text}");
}

#[test]
fn every_change_has_a_row_and_the_other_services_one_for_each_reason() {
    let owned = json!({"metadata": {"ownerReferences": [{"controller": true}]}});
    let grpc = json!({"spec": {"ports": [{"name": "grpc", "port": 80}]}});
    // The largest Service gains nothing at its load.
    let mut workloads = vec![Workload::new("shop/change-hot", [9; 3], 950)];
    for number in 0..60 {
        let key = |kind| format!("shop/{kind}-{number:02}");
        workloads.push(match number % 3 {
            0 => Workload::new(&key("change"), TWO_EACH, 100 + number),
            1 => loaded(&key("owned")).merged(&owned),
            _ => loaded(&key("grpc")).merged(&grpc),
        });
    }
    let report = output(&cluster(&[], &workloads), "-o wide");
    let names = report
        .lines()
        .filter_map(|it| it.strip_prefix("shop/change-"));
    let names: Vec<_> = names.map(|it| it.split(' ').next().unwrap()).collect();
    let mut expected: Vec<_> = (0..20).rev().map(|it| format!("{:02}", 3 * it)).collect();
    expected.push("hot".to_owned());
    assert_eq!(names, expected);

    for group in [
        "20, such as shop/owned-01 36% 33% none: a controller owns it",
        "20, such as shop/grpc-02 36% 33% none: open connections; could help: a limit",
    ] {
        assert!(in_one_line(&report).contains(group), "{report}");
    }
    assert!(
        report.lines().all(|it| it.chars().count() <= 80),
        "{report}"
    );
    assert_eq!(
        in_one_line(&report).matches("as clients restart").count(),
        1
    );
}

#[test]
fn the_report_says_that_a_service_is_done_or_starting() {
    let done = quiet("shop/web")
        .in_same_zone()
        .annotated(SAFETY_NET, "true");
    let starting = loaded("shop/web").annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap");
    let starting = starting
        .with_even_hints()
        .storing(EVEN_WEIGHTS, "spread=100,cause=start");
    for (web, state) in [
        (done, "1 Service stay as they are"),
        (starting, "zonewise is starting 1 Service"),
        (Workload::new("shop/web", [1, 0, 0], 100), "no safe change"),
    ] {
        let report = output(&cluster(&[], &[web]), "");
        assert!(report.contains(state), "{report}");
        assert_eq!(commands(&report), [""; 0]);
    }
}

#[test]
fn a_service_that_must_be_mended_replaces_the_all_clear() {
    let done = quiet("shop/done")
        .in_same_zone()
        .annotated(SAFETY_NET, "true");
    let report = output(&cluster(&[], std::slice::from_ref(&done)), "");
    let all_clear = "no further change";
    assert!(report.contains(all_clear), "{report}");

    let auto = Workload::new("shop/web", TWO_EACH, 600).annotated(TOPOLOGY_MODE, "Auto");
    let unprotected = without_start(quiet("shop/web").in_same_zone());
    let asks_for_net = unprotected.clone().annotated(SAFETY_NET, "true");
    for (web, ending) in [
        (auto, "Before you go on"),
        (unprotected, "can't protect shop/web"),
        (asks_for_net, "can't protect shop/web"),
    ] {
        let report = output(&cluster(&[], &[done.clone(), web]), "");
        assert!(report.contains(ending), "{report}");
        assert!(!report.contains(all_clear), "{report}");
    }
}

#[test]
fn missing_metrics_do_not_read_as_nothing_to_gain() {
    let mut objects = quiet("shop/web").objects();
    objects.retain(|it| it["kind"] != "PodMetrics");
    let report = output(&cluster(&objects, &[]), "");
    assert!(
        in_one_line(&report).contains("not enough data; could help: the pods' metrics"),
        "{report}"
    );
    assert!(
        report.contains("needs more data to judge 1 Service"),
        "{report}"
    );
}

#[test]
fn the_report_prints_no_command_that_would_be_refused() {
    let closed = crate::port::Port::reserve();
    let flag = format!("--prometheus-url http://127.0.0.1:{}", closed.number());
    let report = output(&cluster(&[], &[quiet("shop/web")]), &flag);
    assert_eq!(commands(&report), [""; 0]);
    assert!(report.contains("writes no script yet"), "{report}");
}

#[test]
fn no_printed_command_overwrites_an_earlier_script() {
    let cluster = || cluster(&[], &[quiet("shop/web")]);
    for command in [
        commands(&output(&cluster(), "shop/web")).remove(0),
        example("kubectl"),
    ] {
        let folder = cluster();
        let script = || std::fs::read_to_string(folder.0.path().join("recommended.sh")).unwrap();
        assert!(shell(&folder, &command), "{command}");
        let written = script();
        assert!(written.contains("# undo: "), "{written}");

        folder.add("a", dump(&nodes(EQUAL_ZONES), &[quiet("shop/other")]));
        assert!(!shell(&folder, &command), "{command}");
        // A later report names another file.
        let later = output(&folder, "shop/other");
        assert!(shell(&folder, &commands(&later)[0]));
        assert_eq!(script(), written);
    }
}

#[test]
fn the_example_for_kustomize_replaces_the_file_only_on_success() {
    let folder = cluster(&[], &[quiet("blog/site"), loaded("shop/web")]);
    let command = &example("kustomize");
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
    for (format, status) in [
        ("table", 0),
        ("kustomize", 2),
        ("kubectl", 2),
        ("values", 2),
    ] {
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
    folder.add("script", undo);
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
fn the_list_and_the_preview_point_to_recommend() {
    let folder = cluster(&[], &[quiet("shop/web")]);
    for flags in ["-A", "-A -n blog", "-A --safety-net"] {
        let output = folder.run(&format!("explain {flags} -f a"));
        let lines = stdout(&output).lines();
        let pointers: Vec<_> = lines
            .filter_map(|it| it.split_once(": zonewise "))
            .collect();
        let commands: Vec<_> = pointers.iter().map(|(_, command)| *command).collect();
        assert_eq!(commands, ["recommend -f a"], "{flags}");
    }
}
