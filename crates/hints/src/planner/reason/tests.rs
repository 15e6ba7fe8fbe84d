use std::collections::BTreeSet;

use super::*;
use crate::planner::allocation::{Needs, PortScope};
use crate::planner::capacity::{Missing, ZONE_LABEL};
use crate::planner::regions::Regions;
use crate::planner::zoneless::Cause;

#[test]
fn three_nodes_are_named_and_the_rest_counted() {
    let node = |i: u8| InsufficientNode {
        name: format!("n{i}").into(),
        missing: vec![Missing::Zone],
    };
    let nodes: Vec<_> = (1..=5).map(node).collect();
    let message = Reason::insufficient_node_info(&nodes).message();
    assert!(
        message.starts_with("Node n1 has no label topology.kubernetes.io/zone; node n2"),
        "{message}"
    );
    assert!(
        message.contains("n3") && !message.contains("n4") && message.contains("+2 more"),
        "{message}"
    );
}

#[test]
#[expect(clippy::too_many_lines, reason = "it lists every reason")]
fn every_reason_has_a_name_and_a_cause_and_most_have_a_remedy() {
    let threshold = Threshold::KUBERNETES;
    let worst_overload = Overload::of(0.5);
    let shortfall = |endpoints| {
        let needs = Needs::new(&[1, 1, 1], endpoints, threshold);
        Reason::Shortfall(needs.unwrap_err())
    };
    let text = || Box::<str>::from("auto");
    let node = InsufficientNode {
        name: text(),
        missing: vec![Missing::Zone],
    };
    let zoneless = Zoneless {
        first: [text()].into(),
        more: 0,
        causes: [Cause::UnknownNode].into(),
    };
    let reasons = [
        Reason::insufficient_node_info(&[node]),
        Reason::NodesReadyInOneZoneOnly {
            zone: "a".into(),
            nodes: 1,
        },
        shortfall(2),
        shortfall(5),
        Reason::NoZoneSpecified(zoneless),
        Reason::PortBelowMinimum {
            port: text(),
            zone: "a".into(),
            hinted: 1,
            minimum: 2,
        },
        Reason::TooManyPorts,
        Reason::DuplicatesDisagree {
            address: text(),
            across_regions: false,
        },
        Reason::SiblingsOutOfStep { siblings: 1 },
        Reason::OptedOut,
        Reason::NotOptedIn,
        Reason::Skipped(Skip::OpenConnections),
        Reason::OtherHeuristic { value: text() },
        Reason::LeftToKubernetes,
        Reason::PreferSameNode,
        Reason::InternalTrafficPolicyLocal,
        Reason::Headless,
        Reason::OtherServiceProxy,
        Reason::UnsupportedAddressType,
        Reason::UnknownService { has_label: true },
        Reason::ReservedService,
        Reason::IgnoredManager { manager: text() },
        Reason::ModeOff,
        Reason::InvalidAnnotation {
            kind: "Service",
            name: text(),
            key: ZONE_LABEL,
            value: text(),
            problem: text(),
        },
        Reason::TooManyZones { zones: 9 },
        Reason::ZoneNotNamed {
            zone: "a".into(),
            port: None,
        },
        Reason::ZoneWithoutEndpoints {
            zone: "a".into(),
            port: None,
        },
        Reason::RegionOverloaded {
            load: Regions::of(&[&[("a", 1)].into(), &[("b", 1)].into()])
                .unwrap()
                .loads(&[1, 1], [0, 1, 1, 1, 1].into_iter())
                .remove(0),
            port: None,
            limit: RegionLimit::default().or_twice_the_average(),
        },
        Reason::NoBetterThanNone { zoneless: None },
        Reason::NoOverlap {
            endpoints: 2,
            threshold,
        },
        Reason::OwnZonesOverloaded {
            worst_overload,
            threshold,
        },
        Reason::PortOverloaded {
            port: text(),
            worst_overload,
            threshold,
        },
        Reason::WeighedZonesWithoutCapacity,
        Reason::NotSynced,
        Reason::UnreadableObject {
            kind: "Service",
            name: text(),
            field: "spec",
        },
    ];
    let names: BTreeSet<_> = reasons.iter().map(Reason::as_str).collect();
    assert_eq!(names, Reason::names().collect());
    for reason in &reasons {
        let message = reason.message();
        let cause = reason.cause();
        let remedy = reason.remedy();
        // These need no action, or `explain` searches for their remedies.
        let may_lack_remedy = matches!(
            reason,
            Reason::UnsupportedAddressType
                | Reason::IgnoredManager { .. }
                | Reason::PreferSameNode
                | Reason::NotSynced
                | Reason::NoBetterThanNone { .. }
                | Reason::NoOverlap { .. }
        );
        assert_eq!(remedy.is_none(), may_lack_remedy, "{message}");
        assert!(
            message.starts_with(cause.trim_end_matches('.')),
            "{message}"
        );
        assert!(
            message.ends_with(&remedy.map_or(cause, |it| it + ".")),
            "{message}"
        );
        assert_eq!(reason.as_str().parse(), Ok(reason.name()));
    }
}

#[test]
fn the_one_zone_message_has_singular_and_plural() {
    let one_zone = |nodes| {
        Reason::NodesReadyInOneZoneOnly {
            zone: "a".into(),
            nodes,
        }
        .message()
    };
    assert_eq!(
        [one_zone(1), one_zone(3)],
        [
            "The only counted node is in zone a; hints need Ready nodes in at least two zones.",
            "All 3 counted nodes are in zone a; hints need Ready nodes in at least two zones."
        ]
    );
}

#[test]
fn a_mistyped_heuristic_gets_a_suggestion() {
    for (value, end) in [
        (
            "auto",
            "another implementation may act on; if you mean Auto, use that exact value.",
        ),
        (
            "Overlap",
            "another implementation may act on; if you mean Overlap, annotate the Service with zonewise.dev/heuristic: Overlap.",
        ),
        (
            "zonewise.dev/overlp",
            "this version does not support; if you mean Overlap, annotate the Service with zonewise.dev/heuristic: Overlap.",
        ),
        (
            "zonewise.dev/Nearest",
            "this version does not support; to use zonewise, first remove it.",
        ),
    ] {
        let value = value.into();
        let message = Reason::OtherHeuristic { value }.message();
        assert!(message.ends_with(end), "{message}");
    }
}

#[test]
fn a_shortfall_suggests_remedies() {
    let weights = [1, 1, 1];
    let needs = Needs::new(&weights, 4, Threshold::KUBERNETES);
    let reason = Reason::Shortfall(needs.unwrap_err());
    assert_eq!(
        reason.message(),
        "4 ready endpoints over 3 zones can't keep every endpoint within 20% above the average: the zones need \
             at least 6; add 2 ready endpoints."
    );
}

#[test]
fn a_semicolon_in_the_name_of_a_port_is_part_of_the_cause() {
    let reason = Reason::Shortfall(Shortfall {
        behind: PortScope::Port("a; b".into()),
        ..Needs::new(&[1, 1, 1], 2, Threshold::KUBERNETES).unwrap_err()
    });
    assert_eq!((reason.cause(), reason.remedy()), (reason.message(), None));
}
