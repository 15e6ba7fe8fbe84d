//! `zonewise dashboard`.

mod leader;

tests![leader::dashboard_follows_the_leader()];
