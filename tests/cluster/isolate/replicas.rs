//! `zonewise isolate` asks the replicas whether they can isolate a zone.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;

use crate::support::command::run;
use crate::support::env::TestEnv;
use crate::support::namespace::TestNamespace;
use crate::support::wait::eventually;

/// Answers like a release whose summary lacks `canIsolate`.
fn older_replica() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = listener.local_addr().expect("an address").port();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().map_while(Result::ok) {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            lines.take_while(|line| !line.is_empty()).for_each(drop);
            let _ = stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}");
        }
    });
    port
}

pub async fn a_replica_that_cannot_isolate_is_named() {
    let env = TestEnv::shared().await;
    let replica = env.another_replica("unaware").with("--controller", "false");
    replica.start().await;
    for (name, port, part) in [
        ("unaware", replica.status_port, "--own-service"),
        ("older", older_replica(), "upgrade"),
    ] {
        let ns = TestNamespace::begin(&env, name).await;
        ns.replica_pod("z", port).await;
        let viewer = format!("--kubeconfig={}", ns.viewer().await.display());
        let namespace = format!("--zonewise-namespace={name}");
        eventually("the command names the remedy", async || {
            let output = run(&["isolate", "zone-c", "--yes", &viewer, &namespace]).await;
            let is_refused = output.code == Some(2) && output.err.contains(part);
            is_refused.then_some(()).ok_or(output.err)
        })
        .await;
    }
}
