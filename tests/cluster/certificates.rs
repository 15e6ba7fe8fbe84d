//! Self-managed certificates. Replicas run with only the documented permissions. Each test has its own namespace,
//! service account and webhook configurations.

mod aging;
mod bootstrap;
mod bundles;
mod clients;
pub mod env;
pub mod load;
pub mod repair;
mod rotation;
mod two_leaders;

use futures::future::LocalBoxFuture;

use env::CertEnv;

tests![run_test:
    bootstrap::five_replicas_make_one_secret,
    bootstrap::a_replica_waits_until_it_is_trusted,
    bootstrap::other_names_get_another_certificate_of_the_same_ca,
    repair::a_corrupted_or_deleted_secret_is_repaired,
    repair::everything_has_expired,
    repair::another_secret_takes_over_without_a_gap,
    bundles::ca_bundles_are_restored,
    bundles::ca_bundles_are_restored_with_backoff,
    bundles::ca_bundles_are_only_read_with_certificate_files,
    rotation::rotations_under_load,
    rotation::files_swapped_under_load,
    two_leaders::two_leaders_keep_certificates_trusted,
];

fn run_test(name: &str, test: for<'s> fn(&'s CertEnv) -> LocalBoxFuture<'s, ()>) {
    crate::run(async {
        let env = CertEnv::start(name).await;
        test(&env).await;
        assert_eq!(env.refused(), Vec::<String>::new());
    });
}
