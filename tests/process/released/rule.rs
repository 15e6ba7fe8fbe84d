//! A recorded name may go only with an upgrade step.

use zonewise_test_support::released::{Facts, Interface, has_upgrade_step, name_of, parse, print};

const CHANGELOG: &str = "\
## Unreleased

- `--in-the-news` is gone.

### Upgrade from 1.2.3

- Replace `--gone` with `--successor NUMBER`. Think of --without-backticks.

#### A long step

Delete `nested`.

### Another heading

`--under-another-heading`

## 1.2.3

### Upgrade from 1.2.2

`--earlier`

## 1.2.2

`--in-earlier-news`
";

#[test]
fn a_step_has_the_whole_name_in_backticks_under_the_heading_of_the_release() {
    for (version, name, expected) in [
        ("1.2.3", "--gone", true),
        ("1.2.3", "nested", true),
        ("1.2.2", "--earlier", true),
        ("1.2.3", "--go", false),
        ("1.2.3", "--successor", false),
        ("1.2.3", "--without-backticks", false),
        ("1.2.3", "--in-the-news", false),
        ("1.2.3", "--under-another-heading", false),
        ("1.2.3", "--earlier", false),
        ("1.2.2", "--in-earlier-news", false),
        ("1.2", "--gone", false),
    ] {
        let has_step = has_upgrade_step(CHANGELOG, version, name);
        assert_eq!(has_step, expected, "{version}: {name}");
    }
}

#[test]
fn each_kind_of_fact_has_the_name_that_users_know() {
    for (subject, fact, name) in [
        ("serve", "accepts --mode=Off", "--mode"),
        ("serve", "default --mode=Active", "--mode"),
        ("serve", "reads ZONEWISE_MODE", "ZONEWISE_MODE"),
        ("demo --once", "exit code 0", "demo --once"),
        ("status GET /api/v1/nodes", "status 200", "/api/v1/nodes"),
        ("explain", ".services[].inZone number", "inZone"),
        ("explain", ".services[] object", "services"),
        ("explain", ".totals.cost", "cost"),
        ("check -o json", "check \"ca-bundle\"", "ca-bundle"),
        ("/metrics", "events counter", "events_total"),
        ("/metrics", "events_total{result}", "events_total"),
        ("/metrics", "leader gauge", "leader"),
        ("alerts", "ZonewiseDown", "ZonewiseDown"),
        ("values.yaml", "image.tag", "image.tag"),
    ] {
        assert_eq!(name_of(subject, fact), name);
    }
}

#[test]
#[should_panic(expected = "`--kubeconfig` (serve: accepts --kubeconfig=7)")]
fn a_lost_name_without_a_step_fails() {
    let release = Interface::last();
    let recorded = release.facts("flags.txt");
    release.assert_kept("flags.txt", &[], |command| {
        let mut facts: Facts = recorded[command].clone();
        facts.remove("accepts --kubeconfig=7");
        facts
    });
}

#[test]
fn a_list_has_each_fact_once_below_all_its_subjects() {
    let text = "a\n  own\na\nb\n  shared\n";
    let list = parse(text);
    assert_eq!(list["a"], ["own", "shared"].map(String::from).into());
    assert_eq!(list["b"], ["shared"].map(String::from).into());
    assert_eq!(print(&list), text);
}
