//! `/validate` behind a real API server. Users get warnings or rejections for invalid annotations and hints.
//! Controllers get neither.

mod breaker;
mod conditions;
mod namespaces;
mod services;
mod slices;
mod stage;

use futures::future::LocalBoxFuture;

use crate::support::world::World;
use stage::Stage;

scenes![play:
    services::a_misspelt_annotation,
    services::a_service_that_gets_hints,
    services::a_misspelt_annotation_enforced,
    namespaces::a_wrong_annotation,
    namespaces::a_wrong_annotation_enforced,
    conditions::what_is_not_annotated_or_hinted_is_not_sent,
    slices::hints_by_hand_are_replaced,
    slices::a_partial_hint_where_zonewise_observes,
    slices::another_webhook_breaks_a_hint,
    slices::hints_by_hand_that_overload_enforced,
    slices::the_controller_is_not_asked_about_enforced,
    slices::a_replica_that_knows_nothing_yet,
];

fn play(name: &str, scene: for<'a> fn(&'a Stage<'a>) -> LocalBoxFuture<'a, ()>) {
    crate::run(async {
        let world = World::shared().await;
        let stage = Stage::set(&world, name).await;
        scene(&stage).await;
        assert_eq!(stage.failed_open().await, Vec::<String>::new());
    });
}
