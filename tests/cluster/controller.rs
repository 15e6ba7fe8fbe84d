//! The controller: the leader resubmits drifted slices, records Events, and writes nothing when idle. Each test
//! borrows a whole control plane, because metrics and Events cover the whole cluster.

mod breach;
mod callers;
mod deleted_nodes;
pub mod env;
mod first_write;
pub mod isolation;
mod ledger;
mod left_to_kubernetes;
mod load;
pub mod load_loop;
mod nodes;
mod opt_out;
mod picks;
mod replicas;
mod rollout;
mod scale;
mod slow_write;
mod spread;
mod start;
pub mod timeline;
mod two_leaders;
mod webhook_gone;

tests![
    breach::a_breach_is_repaired_at_once(),
    isolation::an_isolation_starts_ends_and_expires(),
    isolation::an_isolation_waits_for_no_freeze_and_no_rate_limit(),
    isolation::the_preview_uses_the_flags_of_the_pods(),
    scale::nodes_join_one_zone(),
    nodes::a_node_loses_its_zone(),
    deleted_nodes::no_zone_uses_the_pods_of_a_deleted_node(),
    nodes::new_nodes_and_a_freeze(),
    replicas::leaders_come_and_go(),
    two_leaders::two_leaders_do_no_harm(),
    two_leaders::a_zone_outage_that_kills_the_leader_is_reported(),
    webhook_gone::the_webhook_comes_back(),
    slow_write::a_write_that_times_out_is_sent_again(),
    callers::weights_follow_the_callers(),
    callers::two_leaders_agree_on_weights(),
    load::learned_weights_outlast_their_leader_and_end_with_the_annotation(),
    load_loop::the_loop_follows_changes_of_demand_and_pods(),
    timeline::a_spike_of_one_sample_is_explained_thirty_windows_later(),
    first_write::the_leader_hints_new_slices_that_their_service_does_not_own(),
    opt_out::an_opt_out_strips_all(),
    left_to_kubernetes::hints_do_not_outlive_the_opt_in(),
    left_to_kubernetes::a_service_in_mode_off_returns_to_the_hints_of_kubernetes(),
    spread::the_leader_applies_and_ends_a_spread(),
    start::a_service_starts_once_and_the_controller_keeps_the_start(),
    picks::an_inherited_overlap_follows_the_routes_under_each_leader(),
    picks::the_largest_services_get_the_places_within_the_limit(),
    rollout::a_rollout_is_left_alone(),
];
