//! `zonewise isolate`.

mod replicas;

tests![replicas::a_replica_that_cannot_isolate_is_named()];
