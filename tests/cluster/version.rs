//! `zonewise version`.

mod replicas;

tests![replicas::version_queries_the_ready_replicas()];
