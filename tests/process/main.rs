//! The binary, and parts of the library, against servers that follow a script: no control plane and no cluster.
//!
//! Each test has processes, ports and servers of its own. Tests mostly wait, so run more of them at once than there are
//! cores: `cargo test --test process -- --test-threads 12`.
#![allow(clippy::too_many_lines, reason = "a test reads best in one piece")]

mod agreement;
mod api_server;
mod binary;
mod certs;
mod check;
mod commands;
mod completions;
mod demo;
mod docs;
mod events;
mod explain;
mod exposition;
mod golden;
mod help;
mod input;
mod installed;
mod invocation;
mod isolate;
#[allow(dead_code, reason = "the tests on the real API server use the rest")]
mod leader;
mod lease;
mod load;
mod make;
mod prometheus;
mod recommend;
mod released;
mod serve;
mod simulate;
mod strip;
mod summaries;
mod terms;
mod watch;

use zonewise_test_support::{
    builders, client, cluster, dice, dumps, port, program, prometheus as prometheus_server, wait,
};
