//! The table of the annotations and labels that zonewise reads or writes.

use zonewise_hints::cluster::metadata::annotations::{
    CALLERS, CPU_CAPACITY, HEURISTIC, ISOLATE, MODE, ON_NAMESPACES, ON_SERVICES,
    OVERLOAD_THRESHOLD, OWN_PREFIX, SAFETY_NET, SPREAD, TARGET_CPU, THREADS, TOPOLOGY_AWARE_HINTS,
    TOPOLOGY_MODE, WEIGHTS_FROM, ZONE_WEIGHTS,
};
use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;
use zonewise_hints::cluster::records::slice::{MANAGED_BY_LABEL, SERVICE_NAME_LABEL, TRIGGER_TIME};
use zonewise_hints::planner::capacity::ZONE_LABEL;
use zonewise_hints::planner::regions::REGION_LABEL;
use zonewise_hints::webhook::probe;

use super::names_in_code;

/// Stands for the objects on which validation accepts the key.
const VALIDATED: &str = "";

/// Each key with its objects, values and meaning.
const KEYS: &[[&str; 4]] = &[
    [
        SAFETY_NET,
        VALIDATED,
        "`true`, `false`",
        "Replaces `--safety-net`, to [try the safety net or exclude a Service](safety-net.md). An invalid value excludes",
    ],
    [
        HEURISTIC,
        VALIDATED,
        "`Overlap`, `Auto`, `PreferZone`",
        "Opts in, and selects the heuristic",
    ],
    [
        OVERLOAD_THRESHOLD,
        VALIDATED,
        "0% to 1000%, or a decimal with at most six places, such as `0.35`. A whole number from 2 needs `%` or a point",
        "Replaces `--overload-threshold`. Only a CPU target raises it",
    ],
    [
        ZONE_WEIGHTS,
        VALIDATED,
        "`zone-a=3,zone-b=1`: above 0, up to 1,000,000; or percentages that add up to 100",
        "How much traffic each zone sends, in place of its capacity. An omitted zone sends none",
    ],
    [
        CALLERS,
        VALIDATED,
        "`frontend, batch/worker=3`: up to 16 Services, each with an optional factor",
        "Weights each zone by the ready endpoints of these Services",
    ],
    [
        WEIGHTS_FROM,
        VALIDATED,
        "`capacity`, `load`",
        "Replaces `--weights-from`",
    ],
    [
        CPU_CAPACITY,
        VALIDATED,
        "`500m`, `2`: above 0 and below 1000 cores. From 100 cores on, write millicores",
        "Sets each pod's [CPU capacity](how-it-works.md#cpu-capacity)",
    ],
    [
        THREADS,
        "Service, Namespace",
        "`several`, `auto`",
        "`several` lifts [the guess of one thread](how-it-works.md#threads). Other values count as `auto`",
    ],
    [
        TARGET_CPU,
        VALIDATED,
        "1% to 100%, or `none`",
        "Replaces `--target-cpu-utilization`",
    ],
    [
        SPREAD,
        VALIDATED,
        "0% to 100%, or `none`",
        "[The least share of its region's pods that serves each zone](how-it-works.md#a-fixed-spread). `100%` evens the load",
    ],
    [
        MODE,
        VALIDATED,
        "`Active`, `Observe`, `Off`",
        "On a Namespace, it replaces `--mode`, unless that is `Off`. On a Service, it can only lower the mode. With `Off`, the leader removes zonewise's hints",
    ],
    [
        ISOLATE,
        "zonewise's own Namespace",
        "`zone-c until 2026-01-01T10:00:00Z`, separated by commas",
        "The [isolated zones](cli.md#isolate). `zonewise isolate` writes it",
    ],
    [
        WEIGHTS,
        "EndpointSlice",
        "`2026-01-01T00:00:00Z zone-a=5,zone-b=7`",
        "The weights from callers or measured load. The leader writes it; a time alone means capacity",
    ],
    [
        TUNING,
        "EndpointSlice",
        "`2026-01-01T00:00:00Z spread=65` or `threshold=100,need=2.5`",
        "The load loop's spread, the required pod count, and the threshold that it allowed. The spread and the threshold are in percent. `spare=34` is the limit up to which the default threshold follows that count. `cause=start` marks a safe start, whose first value has a time in 1970 if the webhook writes it. `hints=test` marks the uneven first step from a spread of 100 %. `skip=` gives the reason for which an inherited Overlap has taken the hints away. `by=net` marks a value of the safety net. `unanswered=15` keeps 15 points of traffic in zone out of the savings, until half of the pods have been replaced. The annotation counts only beside weights of the same time",
    ],
    [
        "recommend.zonewise.dev/follows-hints",
        "Service, Namespace",
        "`true`",
        "Overrules [the guesses](recommend.md#traffic-that-may-bypass-hints) that hints can't help the Service, or that its owner would revert a change. `recommend` can then give it an action, and an inherited Overlap can hint it. It also stands in for a sign of HTTP/1.1, and ends the guard for elected pods. On a Namespace, it only stands in for that sign. An invalid value counts as `false`",
    ],
    [
        "recommend.zonewise.dev/elsewhere",
        "Service, within a build",
        "`true`",
        "Marks a namesake in another namespace while [the file for Kustomize](recommend.md#with-kustomize) applies. The file removes it again",
    ],
    [
        "zonewise.dev/webhook-selectors",
        "zonewise's Deployment",
        "JSON with `namespaceSelector`, `objectSelector` and `hasConditions`",
        "The chart records them, for commands that can't read the webhook configuration",
    ],
    [
        "zonewise.dev/part",
        "zonewise's Deployment, pods, Service and webhook configurations (label)",
        "`server`, `webhook` on the configurations, or `test` on the pod of `helm test`",
        "Commands find the installation by it, whatever the chart is called",
    ],
    [
        probe::LABEL,
        "EndpointSlice (label)",
        "a nonce",
        "Marks the dry runs of `zonewise check` and of the leader, which are never stored",
    ],
    [
        TOPOLOGY_MODE,
        "Service, Namespace",
        "`Auto`, `Disabled`, `zonewise.dev/Overlap`, `zonewise.dev/PreferZone`",
        "Opts in or out. On a Namespace, `Auto` means Overlap. zonewise leaves other values to other implementations",
    ],
    [
        TOPOLOGY_AWARE_HINTS,
        "Service, Namespace",
        "as `topology-mode`",
        "The deprecated name of `topology-mode`. On a Service, the two must not differ",
    ],
    [
        TRIGGER_TIME,
        "EndpointSlice",
        "a time",
        "The webhook undoes a write that only adds or removes it",
    ],
    [
        SERVICE_NAME_LABEL,
        "EndpointSlice (label)",
        "a name",
        "The slice's Service",
    ],
    [
        MANAGED_BY_LABEL,
        "EndpointSlice (label)",
        "a controller",
        "See `--ignored-slice-managers`",
    ],
    [
        "service.kubernetes.io/service-proxy-name",
        "Service (label)",
        "any",
        "Assigns the Service to another proxy than kube-proxy",
    ],
    [
        ZONE_LABEL,
        "Node (label)",
        "a name; at most 500 zones",
        "The node's zone",
    ],
    [
        REGION_LABEL,
        "Node (label)",
        "a name",
        "The node's region; see `--region-label`",
    ],
    [
        "kubernetes.io/os",
        "Node (label)",
        "`windows`",
        "The node adds no capacity, because its kube-proxy ignores hints",
    ],
];

fn row(&[key, objects, values, meaning]: &[&str; 4]) -> [String; 4] {
    let lists = [
        ("Service", &ON_SERVICES[..]),
        ("Namespace", &ON_NAMESPACES[..]),
    ];
    let accepting = lists.iter().filter(|(_, keys)| keys.contains(&key));
    let objects = match objects {
        VALIDATED => accepting.map(|(kind, _)| *kind).collect(),
        _ => vec![objects],
    };
    let key = format!("`{key}`");
    [key, objects.join(", "), values.into(), meaning.into()]
}

pub(super) fn table() -> String {
    super::table(["key", "on", "values", "meaning"], KEYS.iter().map(row))
}

#[test]
fn each_key_in_the_code_has_a_row() {
    let mut names = names_in_code(OWN_PREFIX);
    // Capitalized names are values of `topology-mode`, and `controller` is the source of Events.
    names.retain(|name| name.starts_with(char::is_lowercase) && name != "controller");
    let listed = KEYS
        .iter()
        .filter_map(|[key, ..]| Some(key.split_once(OWN_PREFIX)?.1));
    assert_eq!(names, listed.map(String::from).collect(), "update KEYS");
}
