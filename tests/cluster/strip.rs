//! `zonewise strip`. The tests take turns on one control plane.

mod writes;

use crate::check::TestFn;
use crate::support::env::Turns;

tests![run_strip:
    writes::strip_while_active,
    writes::strip_in_mode_off,
    writes::strip_removes_weights_and_its_commands_end_the_hints_of_kubernetes,
    writes::strip_with_concurrent_writes,
    writes::strip_of_services_that_change,
    writes::strip_with_rejected_writes,
];

fn run_strip(_: &str, test: TestFn) {
    static TURNS: Turns = Turns::new();
    crate::run(TURNS.run(async |env| {
        test(env).await;
        env.restore_webhook().await;
    }));
}
