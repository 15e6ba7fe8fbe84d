//! The replica table in docs/how-it-works.md: the effect of hints if pods are spread evenly over zones of equal CPU.
//!
//! Kubernetes' hints come from its own code (`tests/vectors/README.md`); this test computes zonewise's.

use std::path::Path;

use serde::Deserialize;
use zonewise_files::{Objects, typed_slice};
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::decide::input::stored::StoredHints;
use zonewise_hints::decide::{Action, Snapshot, decide};
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::kube_proxy::{RoutedEndpoint, Traffic};
use zonewise_hints::planner::zone_set::ZoneSet;
use zonewise_hints::settings::Settings;

use crate::builders::{Build as _, endpoint, node, service, slice};
use crate::now;

const DOCUMENT: &str = "docs/how-it-works.md";
const BEGIN: &str = "<!-- `make replica-table` writes what follows. -->\n";
const END: &str = "<!-- The end of what `make replica-table` writes. -->\n";

/// Set this variable to `1` to rewrite the table, as in the golden tests.
const WRITE: &str = "GOLDEN_WRITE";

/// Kubernetes' hints. Endpoint `i` is in zone `i % zones`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Replicas {
    zones: usize,
    pods: usize,
    auto: Option<Vec<usize>>,
    prefer_same_zone: Option<Vec<usize>>,
}

impl Replicas {
    fn all() -> Vec<Self> {
        let lines = include_str!("../vectors/replicas.jsonl").lines();
        let read = |line| serde_json::from_str(line).expect("a line is a vector");
        lines.map(read).collect()
    }

    /// The hints that heuristic Overlap gives at a threshold in percent.
    fn overlap(&self, percent: u32) -> Option<Vec<Vec<usize>>> {
        let node = |zone| node(name(zone), name(zone), 4);
        let objects = Objects {
            nodes: (0..self.zones).map(node).collect(),
            services: vec![service("web").mode("zonewise.dev/Overlap")],
            ..Objects::default()
        };
        let endpoint = |pod| endpoint(format!("10.0.0.{pod}")).in_zone(name(pod % self.zones));
        let slice = slice("web-1", "web", (0..self.pods).map(endpoint));
        let cluster = objects.load(StoreRules::default(), now()).cluster();
        let settings = Settings {
            threshold: Threshold::from_millionths(percent * 10_000),
            ..Settings::default()
        };
        let service = Some("shop/web");
        let slice = SliceRecord::read(&typed_slice(&slice).expect("it is a slice"));
        let decision = decide(
            &Snapshot::take(&cluster, service),
            service,
            &slice,
            &StoredHints::AsSent,
            &settings,
        );
        let Action::Hint(hints) = decision.action else {
            return None;
        };
        let numbers = |hint: ZoneSet| hint.zones().iter().map(|zone| usize::from(*zone)).collect();
        Some(hints.into_iter().map(numbers).collect())
    }

    /// The in-zone share and the worst overload, or `-` without hints.
    fn cell(&self, hints: Option<Vec<Vec<usize>>>) -> String {
        let Some(hints) = hints else {
            return "-".to_owned();
        };
        assert_eq!(hints.len(), self.pods);
        let endpoint = |(pod, hints): (usize, Vec<usize>)| RoutedEndpoint {
            zone: Some(pod % self.zones),
            hinted: !hints.is_empty(),
            hints,
            ..RoutedEndpoint::default()
        };
        let endpoints: Vec<RoutedEndpoint> = hints.into_iter().enumerate().map(endpoint).collect();
        let traffic = Traffic::follow(&vec![1; self.zones], None, &endpoints);
        let percent = |part: Option<f64>| (100.0 * part.expect("there is traffic")).round().abs();
        let in_zone = percent(traffic.in_zone_share);
        format!("{in_zone}% +{}%", percent(traffic.worst_overload))
    }

    /// `None` if every column keeps all traffic in its zone with the same load.
    fn row(&self) -> Option<String> {
        let single = |hints: &Option<Vec<usize>>| {
            let hints = hints.as_ref()?.iter();
            Some(hints.map(|zone| vec![*zone]).collect())
        };
        let cells = [
            self.cell(self.overlap(20)),
            self.cell(self.overlap(34)),
            self.cell(single(&self.auto)),
            self.cell(single(&self.prefer_same_zone)),
        ];
        let is_alike = cells.iter().all(|it| *it == cells[0]) && cells[0].starts_with("100%");
        let (zones, pods) = (self.zones, self.pods);
        (!is_alike).then(|| format!("| {zones} | {pods} | {} |\n", cells.join(" | ")))
    }
}

fn name(zone: usize) -> String {
    format!("zone-{zone}")
}

fn block() -> String {
    let rows: String = Replicas::all().iter().filter_map(Replicas::row).collect();
    format!(
        "\n| zones | pods | Overlap, threshold 0.2 | Overlap, threshold 0.34 | Kubernetes `Auto` | Kubernetes `PreferSameZone` |\n\
         |--:|--:|--:|--:|--:|--:|\n{rows}\n"
    )
}

#[test]
fn the_documented_replica_table_is_up_to_date() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../..")
        .join(DOCUMENT);
    let document = std::fs::read_to_string(&path).expect("the document can be read");
    let (before, rest) = document.split_once(BEGIN).expect("the block begins");
    let (written, after) = rest.split_once(END).expect("the block ends");
    let block = block();
    if std::env::var_os(WRITE).is_some_and(|value| value == "1") {
        let document = [before, BEGIN, &block, END, after].concat();
        std::fs::write(path, document).expect("the document can be written");
        return;
    }
    for (ours, written) in block.lines().zip(written.lines()) {
        assert_eq!(ours, written, "`make replica-table` writes {DOCUMENT}");
    }
    assert_eq!(block, written, "`make replica-table` writes {DOCUMENT}");
}
