//! `/validate` behind a real API server. Users get warnings or rejections for invalid annotations and hints.
//! Controllers get neither.

mod breaker;
mod conditions;
mod fixture;
mod namespaces;
mod services;
mod slices;

use futures::future::LocalBoxFuture;

use crate::support::env::TestEnv;
use fixture::Fixture;

tests![run_test:
    services::a_misspelt_annotation,
    services::a_service_that_gets_hints,
    services::a_misspelt_annotation_enforced,
    namespaces::a_wrong_annotation,
    namespaces::a_wrong_annotation_enforced,
    conditions::only_annotated_or_hinted_objects_are_sent,
    slices::hints_by_hand_are_replaced,
    slices::a_partial_hint_where_zonewise_observes,
    slices::another_webhook_breaks_a_hint,
    slices::hints_by_hand_that_overload_enforced,
    slices::the_controller_is_exempt_when_enforced,
    slices::a_replica_that_has_not_synced,
];

fn run_test(name: &str, test: for<'a> fn(&'a Fixture<'a>) -> LocalBoxFuture<'a, ()>) {
    crate::run(async {
        let env = TestEnv::shared().await;
        let fixture = Fixture::set(&env, name).await;
        test(&fixture).await;
        assert_eq!(fixture.failed_open().await, Vec::<String>::new());
    });
}
