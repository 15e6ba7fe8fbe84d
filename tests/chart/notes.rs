//! NOTES.txt and the arguments of the helm test.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::helm::{Helm, Objects, Release, flags, output_of, variables};
use super::load::without_controller;
use super::program::zonewise;
use super::render::test_pod;
use super::tools::{chart, copy, text_of};
use super::values::merged;

pub fn notes(helm: &Helm, values: &Value) -> String {
    notes_of(helm, &chart(), values)
}

pub fn notes_of(helm: &Helm, chart: &Path, values: &Value) -> String {
    render_notes(helm, chart, values, &[])
}

/// Renders NOTES.txt. `helm template` omits it, so a copy of the chart wraps it in an object.
fn render_notes(helm: &Helm, chart: &Path, values: &Value, flags: &[&str]) -> String {
    let folder = TempDir::new().expect("a temporary folder can be made");
    copy(chart, folder.path());
    let release = Release {
        chart: folder.path().join("zonewise"),
        ..Release::usual()
    };
    let templates = release.chart.join("templates");
    let write = |name: &str, text: String| {
        std::fs::write(templates.join(name), text).expect("a file can be written");
    };
    let text = text_of("charts/zonewise/templates/NOTES.txt");
    write(
        "_notes.tpl",
        format!("{{{{- define \"notes\" }}}}{text}{{{{ end }}}}"),
    );
    write(
        "notes.yaml",
        "kind: Notes\nmetadata: {name: notes}\ntext: {{ include \"notes\" . | quote }}\n"
            .to_owned(),
    );
    let text = helm.template_with(&release, &helm.values_file(values), flags);
    let text = text.expect("it renders");
    let objects = Objects::parse(&text);
    let text = objects.the("Notes")["text"].as_str();
    text.expect("there are NOTES").to_owned()
}

/// The flags in a subcommand's `--help`.
fn flags_of(command: &str) -> BTreeSet<String> {
    let output = zonewise().args([command, "--help"]).output();
    let help = String::from_utf8(output.expect("zonewise runs").stdout).expect("help is text");
    let words = help.split_whitespace().map(|word| word.trim_matches(','));
    let flags = words.filter(|word| word.starts_with("--"));
    flags.map(str::to_owned).collect()
}

each_helm!(
    the_usual_notes_fit_a_screen_and_keep_services_in_the_net,
    helm_test_and_notes_check_with_the_flags_of_the_replicas
);

fn helm_test_and_notes_check_with_the_flags_of_the_replicas(helm: &Helm) {
    let values = json!({
        "mode": "Observe",
        "trafficDistribution": "Auto",
        "overloadThreshold": 0.35,
        "nodeGrace": "90s",
        "capacityNodeSelector": "pool in (web,api)",
        "freezeNotReady": 0.7,
        "excludedNodeLabels": ["example.com/edge"],
        "ignoredSliceManagers": ["mesh.example.com", "mirror"],
        "extraArgs": ["--drift-qps=5", "--keep-overload=0.2", "--keep-in-zone=0.01"],
    });
    let objects = helm.objects(&Release::usual(), &values);
    let known = flags_of("check");
    let mut shared = flags(objects.container());
    shared.retain(|(flag, _)| known.contains(flag));
    assert!(shared.len() > 9, "{shared:?}");
    assert!(shared.contains(&(
        "--ignored-slice-managers".to_owned(),
        "mesh.example.com,mirror"
    )));
    let of_check = flags(&test_pod(&objects)["spec"]["containers"][0]);
    shared.retain(|flag| !of_check.contains(flag));
    assert_eq!(shared, []);
    let quoted = of_check.iter().map(|(flag, value)| {
        let quote = if value.contains(' ') { "'" } else { "" };
        format!("{quote}{flag}={value}{quote}")
    });
    let line = format!(
        "  zonewise check {}\n",
        quoted.collect::<Vec<_>>().join(" ")
    );
    let without_test = merged(&values, &json!({"helmTest": {"enabled": false}}));
    let notes = notes(helm, &without_test);
    assert!(notes.contains(&line), "{notes:?} has no {line:?}");
}

#[test]
fn explain_in_a_replica_inherits_all_decision_settings() {
    let values = json!({
        "capacityNodeSelector": "pool=web",
        "ignoredSliceManagers": ["mirror"],
        "extraArgs": ["--drift-qps=5", "--keep-overload=0.2", "--keep-in-zone=0.01"],
    });
    let objects = Helm::four().objects(&Release::usual(), &values);
    let known = flags_of("explain");
    for argument in objects.arguments() {
        let flag = argument.split('=').next().unwrap_or_default();
        assert!(!known.contains(flag), "{flag} must be a variable");
    }
    let variables = variables(objects.container());
    assert!(variables.contains(&("ZONEWISE_KEEP_OVERLOAD", "0.2")));
    assert!(variables.contains(&("ZONEWISE_CAPACITY_NODE_SELECTOR", "pool=web")));
    for command in ["serve", "explain", "check"] {
        for (name, _) in &variables {
            let output = zonewise().arg(command).env(name, "?").output();
            let error = output_of(&output.expect("zonewise runs")).expect_err("it is refused");
            assert!(error.contains("'?'"), "{command} ignores {name}: {error}");
        }
    }
}

#[test]
fn notes_suggest_check_if_there_is_no_helm_test() {
    let helm = Helm::four();
    let test = "helm -n zonewise test zonewise";
    assert!(notes(&helm, &json!({})).contains(test));
    let without_roles = json!({"rbac": {"create": false}});
    let output = notes(&helm, &without_roles);
    assert!(
        !output.contains(test) && output.contains("  zonewise check --namespace=zonewise "),
        "{output}"
    );
    let given = json!({"helmTest": {"serviceAccountName": "checker"}});
    assert!(notes(&helm, &merged(&without_roles, &given)).contains(test));
}

fn the_usual_notes_fit_a_screen_and_keep_services_in_the_net(helm: &Helm) {
    // An installation has the cleanup Job by default, and an offline render does not.
    let values =
        json!({"image": {"registry": "registry.example.com"}, "cleanup": {"enabled": true}});
    let output = notes(helm, &values);
    assert!(output.lines().count() <= 22, "{output}");
    assert!(!output.contains("zonewise.dev/heuristic"), "{output}");
}

#[test]
fn notes_say_how_to_remove_the_hints_if_there_is_no_cleanup_job() {
    let with_job = |enabled| notes(&Helm::four(), &json!({"cleanup": {"enabled": enabled}}));
    assert!(with_job(false).contains("first set mode=Off and run zonewise strip -A."));
    assert!(!with_job(true).contains("helm uninstall"));
}

#[test]
fn the_manual_has_the_opt_in_of_recommend_and_the_notes_name_only_that_command() {
    let arguments = ["recommend", "shop/web", "-okubectl", "-fexamples/demo.yaml"];
    let output = zonewise().args(arguments).output().expect("zonewise runs");
    let script = output_of(&output).expect("recommend succeeds");
    let is_change = |line: &&str| line.starts_with("kubectl annotate ");
    let change = script.lines().find(is_change).expect(&script);
    let (_, annotations) = change.split_once("svc/web ").expect(change);
    let manual = text_of("docs/opt-in.md");
    let is_opt_in = |line: &&str| line.contains(" annotate ") && line.contains(" service ");
    let command = manual.lines().find(is_opt_in);
    assert!(
        command.is_some_and(|it| it.ends_with(annotations)),
        "{command:?}"
    );

    for values in [
        json!({}),
        json!({"defaultMode": "Overlap"}),
        without_controller(),
    ] {
        let notes = notes(&Helm::four(), &values);
        assert_eq!(notes.lines().find(is_opt_in), None);
        assert!(notes.contains("\n  zonewise recommend\n"), "{notes}");
    }
}

#[test]
fn notes_name_a_cpu_target_that_lacks_the_load_loop() {
    let names = |values: Value| notes(&Helm::four(), &values).contains("targetCpuUtilization");
    assert!(names(
        json!({"targetCpuUtilization": "80%", "weightsFrom": "capacity"})
    ));
    assert!(names(
        json!({"targetCpuUtilization": "80%", "measureLoad": false})
    ));
    assert!(!names(json!({"targetCpuUtilization": "80%"})));
    assert!(!names(json!({"weightsFrom": "capacity"})));
}

#[test]
fn notes_ask_for_an_image_only_if_the_default_is_used() {
    let asks = |values: Value| notes(&Helm::four(), &values).contains("image.registry");
    assert!(asks(json!({})));
    assert!(!asks(
        json!({"image": {"registry": "registry.example.com"}})
    ));
    assert!(!asks(
        json!({"global": {"imageRegistry": "registry.example.com"}})
    ));
}

#[test]
fn notes_suggest_a_pilot_only_if_the_net_is_off_and_can_work() {
    let query = json!({"prometheus": {"url": "http://prometheus:9090", "loadQuery": "up"}});
    for (values, has_pilot) in [
        (json!({"safetyNet": {"enabled": false}}), true),
        (json!({}), false),
        (json!({"mode": "Off"}), false),
        (without_controller(), false),
        (query, false),
    ] {
        let output = notes(&Helm::four(), &values);
        assert_eq!(output.contains("safety-net=true"), has_pilot, "{values}");
    }
}

#[test]
fn notes_say_how_to_find_full_pods_after_an_upgrade_that_can_end_a_borrowing() {
    let helm = Helm::four();
    let warns = |notes: String| notes.contains("docs/safety-net.md#undo");
    for (values, expected) in [
        (json!({"safetyNet": {"enabled": false}}), true),
        (json!({"trafficDistribution": "Overlap"}), true),
        (without_controller(), true),
        (json!({}), false),
        (json!({"safetyNet": {"enabled": true}}), false),
        (
            json!({"safetyNet": {"enabled": true}, "mode": "Observe"}),
            true,
        ),
        (json!({"safetyNet": {"enabled": true}, "mode": "Off"}), true),
    ] {
        let output = render_notes(&helm, &chart(), &values, &["--is-upgrade"]);
        let has_preview = output.contains("zonewise explain -A --safety-net");
        assert_eq!(has_preview, expected, "{values}");
        assert_eq!(warns(output), expected, "{values}");
    }
    assert!(!warns(notes(&helm, &json!({}))));
}

#[test]
fn notes_name_the_permissions_that_a_pilot_lacks() {
    let usual = notes(&Helm::four(), &json!({}));
    let values = json!({"measureLoad": false, "readPodResources": false});
    let lacking = notes(&Helm::four(), &values);
    for part in ["measureLoad=true before", "readPodResources"] {
        assert!(lacking.contains(part) && !usual.contains(part), "{part}");
    }
}

#[test]
fn notes_warn_of_rewrites_with_a_default_mode_that_picks_no_services() {
    for (mode, warns) in [("None", false), ("Overlap", false), ("Auto", true)] {
        let output = notes(&Helm::four(), &json!({"defaultMode": mode}));
        assert_eq!(output.contains("#check-rewrites"), warns, "{mode}");
    }
}

#[test]
fn notes_point_recommend_at_the_installation() {
    let output = notes(&Helm::four(), &json!({"namespaceOverride": "net"}));
    let recommend = "\n  zonewise recommend --zonewise-namespace=net\n";
    assert!(output.contains(recommend), "{output}");
    assert!(!output.contains(" exec "), "{output}");
}

#[test]
fn notes_and_readme_name_one_way_to_choose_services() {
    let readme = text_of("charts/zonewise/README.md.gotmpl");
    for text in [notes(&Helm::four(), &json!({})), readme] {
        assert_eq!(text.matches("zonewise recommend").count(), 1, "{text}");
        assert!(!text.contains("--safety-net"), "{text}");
    }
}
