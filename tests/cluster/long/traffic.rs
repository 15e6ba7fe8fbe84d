//! `make traffic`: compares five ways to set hints by counting real connections, in both modes of kube-proxy.

mod changes;
mod stream;

use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use crate::support::env::say;
use crate::traffic::counts::{ConnectionCounts, ONE_REGION, RegionNames};
use crate::traffic::env::TrafficEnv;
use crate::traffic::workload::{PodGroup, PodState, Variant, Workload};
use crate::traffic::{isolation, measure};

#[test]
#[ignore = "`make traffic` runs it"]
fn at_rest_with_nftables() {
    crate::run(at_rest("nftables"));
}

#[test]
#[ignore = "`make traffic` runs it"]
fn at_rest_with_iptables() {
    crate::run(at_rest("iptables"));
}

#[test]
#[ignore = "`make traffic` runs it"]
fn changes_with_nftables() {
    crate::run(changes("nftables"));
}

#[test]
#[ignore = "`make traffic` runs it"]
fn changes_with_iptables() {
    crate::run(changes("iptables"));
}

#[test]
#[ignore = "`make traffic` runs it"]
fn isolation_with_nftables() {
    crate::run(sick_zone("nftables"));
}

#[test]
#[ignore = "`make traffic` runs it"]
fn isolation_with_iptables() {
    crate::run(sick_zone("iptables"));
}

/// Each scenario has a title, a workload, and the least percentage that Auto and Overlap keep in zone. With two slices,
/// the result depends on which is written first.
fn scenarios() -> [(&'static str, Workload, [u32; 2]); 10] {
    let (pods, ready) = (PodGroup::ready, Workload::ready);
    let two_slices = [pods([3, 1, 0]), pods([1, 3, 1]).on(&[("http", 8081)])];
    let two_ports = [
        pods([3, 2, 1]).on(&[("http", 8080), ("admin", 9090)]),
        pods([2, 3, 1]),
    ];
    let terminating = pods([1, 0, 2]).but(PodState::Terminating);
    let not_ready = [
        pods([4, 4, 1]),
        pods([0, 1, 2]).but(PodState::Unready),
        terminating,
    ];
    let [mut uneven, mut callers] = [[4, 4, 4]; 2].map(ready);
    uneven.nodes = [2, 1, 1];
    callers.callers = Some([3, 1, 0]);
    let mut dual_stack = ready([2, 1, 1]);
    dual_stack.dual_stack = true;
    let mut regions = ready([3, 1, 2]);
    regions.regions = ["east", "east", "west"];
    [
        ("4/4/3", ready([4, 4, 3]), [33, 70]),
        ("6/6/2", ready([6, 6, 2]), [83, 83]),
        ("4/4/4, CPU 2:1:1", uneven, [83, 90]),
        ("4/4/4, callers 3:1:0", callers, [58, 62]),
        ("4/4/1 in two slices", Workload::new(&two_slices), [67, 67]),
        (
            "5/5/2, 3/2/1 with a second port",
            Workload::new(&two_ports),
            [83, 83],
        ),
        ("2/1/1, dual-stack", dual_stack, [33, 61]),
        (
            "4/4/1, 3 unready, 3 terminating",
            Workload::new(&not_ready),
            [78, 78],
        ),
        (
            "1/0/2, all terminating",
            Workload::new(&[terminating]),
            [33, 33],
        ),
        ("3/1 and 2 in two regions", regions, [83, 83]),
    ]
}

async fn at_rest(mode: &'static str) {
    let env = &TrafficEnv::start([mode; 3]).await;
    let mut table = TrafficTable::create(mode, "at-rest");
    let version = env.cluster.client.apiserver_version().await;
    let version = version.expect("the API server has a version").git_version;
    let today = jiff::Timestamp::now().strftime("%F");
    table.line(&format!(
        "\n## kube-proxy {version} in {mode} mode, {today}\n"
    ));
    table.header("endpoints by zone");
    for (title, workload, in_zone) in scenarios() {
        let app = env.deploy(&workload, &Variant::ALL).await;
        for port in workload.ports() {
            let mut cells = Vec::new();
            for variant in Variant::BASELINES {
                let counts = measure::sample(env, &app, variant, port).await;
                cells.push(cell(&counts, app.regions));
            }
            for (variant, in_zone) in Variant::ZONEWISE.into_iter().zip(in_zone) {
                let counts = measure::verify(env, &app, variant, port, in_zone).await;
                cells.push(cell(&counts, app.regions));
            }
            let title = match workload.ports().len() {
                1 => title.to_owned(),
                _ if workload.dual_stack => format!("{title}: {}", port.address_type()),
                _ => format!("{title}: {}", port.name),
            };
            table.row(&title, &cells);
        }
        env.delete_services(&app, &Variant::ALL).await;
    }
    let wrong = measure::reject_wrong_hints(env).await;
    TrafficTable::create(mode, "wrong-hints").line(&format!(
        "\nHints with a planned load of +25 % were rejected after {} connections, at +{:.1} %.",
        wrong.answered(),
        wrong.percent_overload(ONE_REGION)
    ));
}

async fn sick_zone(mode: &'static str) {
    let outcomes = isolation::play([mode; 3], std::time::Duration::from_secs(30)).await;
    let mut table = TrafficTable::create(mode, "isolation");
    table.line("\n| 2/2/5, zone-c is sick | in zone before | failing in other zones | last failure after | connections since | in zone after the expiry |");
    table.line("|---|--:|--:|--:|--:|--:|");
    for (variant, it) in Variant::ZONEWISE.into_iter().zip(outcomes) {
        let cells = [
            format!("{:.0}%", it.in_zone_before),
            format!("{:.0}%", it.failing),
            format!("{:.1} s", it.last_failure.as_secs_f64()),
            it.answered.to_string(),
            format!("{:.0}%", it.in_zone_after),
        ];
        table.row(variant.title(), &cells);
    }
}

async fn changes(mode: &'static str) {
    let recording = changes::play(&mut TrafficEnv::start([mode; 3]).await).await;
    let mut table = TrafficTable::create(mode, "changes");
    let chart = recording.chart(&format!(
        "Real connections through kube-proxy ({mode}) to 3, 3 and 1 pods"
    ));
    std::fs::write(result_path(&format!("{mode}.svg")), chart).expect("the chart is written");
    table.line("");
    table.header("failed connections");
    for (phase, opened, failed) in recording.failures() {
        table.row(
            &format!("{phase} (of {opened})"),
            &failed.map(|count| count.to_string()),
        );
        let [no_hints, _, _, auto, overlap] = failed;
        assert!(
            auto.max(overlap) <= no_hints,
            "{phase}: more connections fail with zonewise"
        );
        assert!(
            phase != changes::OUTAGE || no_hints > 0,
            "the clients miss the outage"
        );
    }
}

fn result_path(name: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("traffic");
    std::fs::create_dir_all(&dir).expect("the folder is created");
    dir.join(name)
}

fn cell(counts: &ConnectionCounts, regions: RegionNames) -> String {
    let (in_zone, overload) = (counts.percent_in_zone(), counts.percent_overload(regions));
    let cell = format!("{in_zone:.0}% +{overload:.0}%");
    if regions == ONE_REGION {
        return cell;
    }
    let across = f64::from(counts.across_regions(regions)) / f64::from(counts.answered());
    format!("{cell} ({:.0}% in region)", 100.0 * (1.0 - across))
}

/// Markdown with one column per variant. Each line is also printed, as progress.
struct TrafficTable {
    mode: &'static str,
    file: File,
}

impl TrafficTable {
    fn create(mode: &'static str, name: &str) -> Self {
        let file = File::create(result_path(&format!("{mode}-{name}.md")));
        let file = file.expect("the file is created");
        Self { mode, file }
    }

    fn line(&mut self, line: &str) {
        say(&format!("{}: {}", self.mode, line.trim()));
        writeln!(self.file, "{line}").expect("the results are written");
    }

    fn header(&mut self, first: &str) {
        self.row(
            first,
            &Variant::ALL.map(|variant| variant.title().to_owned()),
        );
        self.line("|---|--:|--:|--:|--:|--:|");
    }

    fn row(&mut self, first: &str, cells: &[String]) {
        self.line(&format!("| {first} | {} |", cells.join(" | ")));
    }
}
