//! The full lifecycle of an installation. The real helm installs the chart on a real control plane, and zonewise runs
//! with the chart's configuration and ServiceAccounts.
//!
//! Only the kubelet is missing: KWOK simulates it, and the test starts a process for each pod. The process gets the
//! pod's arguments and environment. It listens on loopback, and the webhook configuration points there.
//!
//! `tests/nodes` runs the chart under real kubelets, which needs root. These tests cover what needs the audit log, a
//! webhook that hangs, or unusual values.
//!
//! Needs helm 4 (`make chart-tools`).

mod cleanup;
mod emergency;
mod env;
mod hangs;
mod helm_test;
mod hints;
mod installation;
mod least_permissions;
mod lifecycle;
mod net_state;
mod permissions;
mod pods;
mod rendered;
mod safety_net;
mod ways_out;

use std::time::Instant;

use zonewise_hints::cluster::facts::signs::routes::ROUTES;

use crate::support::env::say;
use env::InstallEnv;
use net_state::undo;
use permissions::Account;

tests![
    emergency::the_emergency_stop_takes_the_hints_out_of_effect(),
    emergency::the_emergency_stop_finds_a_release_of_any_name(),
    emergency::kubectl_does_not_own_the_annotations_of_an_incident(),
    net_state::the_states_stay_true_without_a_webhook_and_after_the_stop(),
    undo::the_protection_never_ends_unnoticed(),
    undo::a_denied_probe_neither_hides_nor_feigns_a_firewall(),
    safety_net::a_pilot_borrows_until_it_is_excluded_undone_or_uninstalled(),
    safety_net::the_commands_of_the_notes_work_in_their_order(),
    safety_net::the_chart_value_lends_until_it_is_undone_or_uninstalled(),
    ways_out::the_leader_withdraws_the_hints_of_a_default_mode_that_has_ended(),
    ways_out::no_documented_way_out_overloads_a_pod(),
    ways_out::kubectl_warns_of_unread_keys_and_the_job_gives_no_advice_by_the_load(),
    rendered::applying_the_manifest_twice_leaves_zonewise_hinting(),
    rendered::the_job_does_nothing_after_a_move_from_helm_to_manifests(),
    rendered::helm_uninstalls_what_kubectl_has_applied(),
    cleanup::the_job_waits_for_the_replicas_and_spares_observed_services(),
    cleanup::the_job_does_nothing_while_any_zonewise_is_installed(),
    cleanup::a_job_that_never_starts_does_not_keep_the_release(),
    cleanup::a_release_without_an_account_for_the_job_has_none(),
    rendered::the_manual_applies_no_hook_and_removes_everything(),
    least_permissions::the_least_permissions_suffice_for_hints_and_are_all_used(),
];

#[test]
fn an_installation_works_from_install_to_uninstall() {
    crate::run(run_lifecycle());
}

async fn run_lifecycle() {
    let mut last = Instant::now();
    let mut done = |what: &str| {
        say(&format!("{what}: {:.1?}", last.elapsed()));
        last = Instant::now();
    };
    let mut env = InstallEnv::start().await;
    done("the control plane is there");
    installation::installs(&mut env).await;
    done("installed, and hints appear");
    let checker = helm_test::passes(&env).await;
    done("helm test passes during a start");
    lifecycle::ends_the_start(&mut env).await;
    done("the start ends");
    hangs::processes_hang(&env).await;
    done("processes that were stopped dead cost no write, and all is repaired");
    hangs::the_port_is_a_black_hole(&env).await;
    done("nor does a port that is a black hole");
    lifecycle::upgrades_and_rolls_back(&mut env).await;
    done("upgraded twice and rolled back");
    let zonewise = Account::read(&env, "zonewise").await;
    // This cluster has no metrics API, so no pod has a sample and none is read.
    let mut unused = vec!["/pods/*: get", "metrics.k8s.io/pods/*: list"];
    // It has neither Cilium nor Calico, and Ingresses are its only kind of route.
    unused.extend([
        "/configmaps/cilium-config: get",
        "cilium.io/ciliumnodeconfigs/*: list",
        "crd.projectcalico.org/felixconfigurations/*: get",
    ]);
    let routes = ROUTES.map(|(_, group, plural)| format!("{group}/{plural}/*: list"));
    let absent = routes.iter().filter(|it| !it.contains("/ingresses/"));
    unused.extend(absent.map(String::as_str));
    unused.sort_unstable();
    permissions::are_used_and_suffice(&env, &zonewise, &[], &unused);
    let (refusals, unused) = (&helm_test::FORBIDDEN, &helm_test::UNUSED);
    permissions::are_used_and_suffice(&env, &checker, refusals, unused);
    done("permissions are used and suffice");
    lifecycle::is_off_and_on_again(&mut env).await;
    done("off, stripped and on again");
    lifecycle::is_uninstalled(&mut env).await;
    done("uninstalled");
}
