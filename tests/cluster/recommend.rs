//! `zonewise recommend`.

mod outputs;
mod tools;

tests![outputs::the_script_and_its_undo_work()];
tests![outputs::the_line_that_states_a_protocol_changes_only_that()];
tests![tools::the_undo_skips_a_service_that_is_gone_and_restores_the_rest()];
tests![tools::the_recipes_for_helm_work_and_can_be_undone()];
tests![tools::the_dump_of_the_manual_adds_the_routes_that_the_cluster_has()];
