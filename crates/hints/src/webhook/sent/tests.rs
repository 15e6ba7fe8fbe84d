use serde::Deserialize as _;

use super::endpoint::{MAX_ADDRESSES, MAX_HINTS, pod_endpoint};
use super::values::MAX_PAIRS;
use super::*;
use crate::cluster::parse::wire::Wire as _;
use crate::cluster::records::slice::TRIGGER_TIME;

fn read(json: &str) -> SentSlice<'_> {
    SentSlice::read(&mut Reader::new(json), &SentSlice::default()).unwrap()
}

/// Reads the JSON list `[sent, stored]`.
fn read_both<'a>(reader: &mut Reader<'a>) -> (SentSlice<'a>, SentSlice<'a>) {
    let mut slices = Vec::new();
    reader
        .list(|reader| {
            let none = SentSlice::default();
            let slice = SentSlice::read(reader, slices.last().unwrap_or(&none))?;
            slices.push(slice);
            Ok(())
        })
        .unwrap();
    let stored = slices.pop().unwrap();
    (slices.pop().unwrap(), stored)
}

fn is_no_op(sent: &str, stored: &str) -> bool {
    let text = format!("[{sent},{stored}]");
    let (sent, stored) = read_both(&mut Reader::new(&text));
    sent.no_op(&stored).is_some()
}

#[test]
fn lists_are_accepted_up_to_the_api_limits() {
    let repeated = |item: &str, times: usize| vec![item; times].join(",");
    let bad = |field: &str, item: &str, times: usize| {
        let json = format!(r#"{{"{field}":[{}]}}"#, repeated(item, times));
        read(&json).slice.get().unwrap().malformed_field()
    };
    assert_eq!(bad("endpoints", r#"{"addresses":[]}"#, MAX_ENDPOINTS), None);
    assert_eq!(bad("endpoints", "{}", MAX_ENDPOINTS + 1), Some("endpoints"));
    assert_eq!(bad("ports", "{}", MAX_PORTS), None);
    assert_eq!(bad("ports", "{}", MAX_PORTS + 1), Some("ports"));
    let endpoint = |field: String| {
        let json = format!(r#"{{"endpoints":[{{"addresses":[],{field}}}]}}"#);
        read(&json).slice.get().unwrap().malformed_field()
    };
    let addresses = |times| endpoint(format!(r#""addresses":[{}]"#, repeated("\"a\"", times)));
    assert_eq!(addresses(MAX_ADDRESSES), None);
    assert_eq!(addresses(MAX_ADDRESSES + 1), Some("endpoints.addresses"));
    let hints = |times| {
        endpoint(format!(
            r#""hints":{{"forZones":[{}]}}"#,
            repeated("{}", times)
        ))
    };
    assert_eq!(hints(MAX_HINTS), None);
    assert_eq!(hints(MAX_HINTS + 1), Some("endpoints.hints.forZones"));
    let labels = |times| {
        let json = format!(
            r#"{{"metadata":{{"labels":{{{}}}}}}}"#,
            repeated("\"a\":\"b\"", times)
        );
        read(&json).slice.get().unwrap().malformed_field()
    };
    assert_eq!(labels(MAX_PAIRS), None);
    assert_eq!(labels(MAX_PAIRS + 1), Some("metadata.labels"));
}

#[test]
fn items_beyond_a_limit_must_still_be_valid_json() {
    let json = format!(
        r#"{{"endpoints":[{}{{]}}]}}"#,
        "{},".repeat(2 * MAX_ENDPOINTS)
    );
    assert!(SentSlice::read(&mut Reader::new(&json), &SentSlice::default()).is_err());
}

#[test]
fn all_lists_together_are_bounded_too() {
    let addresses = vec!["0"; MAX_ADDRESSES].join(",");
    let endpoint = format!(r#"{{"addresses":[{addresses}]}}"#);
    let slice = format!(
        r#"{{"endpoints":[{}]}}"#,
        vec![endpoint; MAX_ENDPOINTS].join(",")
    );
    let text = format!("[{}]", [&*slice; 8].join(","));
    let mut reader = Reader::new(&text);
    let mut bad = Vec::new();
    let mut last = SentSlice::default();
    reader
        .list(|reader| {
            last = SentSlice::read(reader, &last)?;
            let endpoints = &last.slice.get().unwrap().endpoints;
            let ok = |e: &Loose<Endpoint<_>>| e.get().is_some_and(|e| !e.addresses.is_malformed());
            bad.push(endpoints.items().is_empty() || !endpoints.items().iter().all(ok));
            Ok(())
        })
        .unwrap();
    assert_eq!(bad[..2], [false, false]);
    assert!(bad[7]);
}

const POD: &str = r#"{"addresses":["10.0.0.1"],"conditions":{"ready":false},"targetRef":{"kind":"Pod","namespace":"shop","name":"web","uid":"1"},"nodeName":"né","zone":"a","hints":{"forZones":[{"name":"b"}]}}"#;

#[test]
fn a_pod_endpoint_is_read_as_serde_reads_it_after_any_edit() {
    let mut last = LastConditions::default();
    last.read(&mut Reader::new(r#"{"ready":false}"#)).unwrap();
    let (_, matched) = pod_endpoint(&mut Reader::new(POD), &last).unwrap();
    assert!(matched.ends_with(r#""zone":"a""#), "{matched}");
    let edits = [
        "",
        " ",
        "\"",
        "\\",
        "\\u0041",
        "\n",
        ",",
        "}",
        "]",
        "1",
        r#","x""#,
        r#","zone":"c""#,
    ];
    for (at, character) in POD.char_indices() {
        for (edit, removed) in edits
            .iter()
            .flat_map(|it| [(it, 0), (it, character.len_utf8())])
        {
            let text = format!(
                r#"{{"endpoints":[{POD},{}{edit}{}]}}"#,
                &POD[..at],
                &POD[at + removed..]
            );
            let mut reader = Reader::new(&text);
            let ours = SentSlice::read(&mut reader, &SentSlice::default()).ok();
            let ours = ours
                .filter(|_| reader.end().is_ok())
                .map(|it| format!("{:?}", it.slice.get()));
            let theirs = serde_json::from_str(&text).ok();
            let theirs = theirs.map(|value: serde_json::Value| {
                format!("{:?}", EndpointSlice::<Box<str>>::deserialize(&value).ok())
            });
            assert_eq!(ours, theirs, "{text}");
        }
    }
}

const ENDPOINT: &str = r#"{"addresses":["10.0.0.1"],"targetRef":{"name":"a","uid":"1"},"weight":1"#;

#[test]
fn reusing_an_endpoint_of_the_other_slice_gives_the_same_result() {
    for (sent, stored) in [
        (
            format!("{ENDPOINT}}}"),
            format!(r#"{ENDPOINT},"hints":{{"forZones":[{{"name":"a"}}]}}}}"#),
        ),
        (
            format!(r#"{ENDPOINT},"hints":{{}}}}"#),
            format!("{ENDPOINT}}}"),
        ),
        (
            format!(r#"{ENDPOINT},"hints":{{}},"zone":"a"}}"#),
            format!("{ENDPOINT}}}"),
        ),
        (format!("{ENDPOINT}}}"), format!("{ENDPOINT}2}}")),
        (
            format!("{ENDPOINT}}}"),
            format!(r#"{ENDPOINT},"addresses":["10.0.0.2"]}}"#),
        ),
        (r#"{"hints":{}}"#.to_owned(), "{}".to_owned()),
    ] {
        let slice = |endpoint: &str| format!(r#"{{"endpoints":[{endpoint}]}}"#);
        let sent = slice(&sent);
        let stored = slice(&stored);
        let text = format!("[{sent},{stored}]");
        let (_, beside) = read_both(&mut Reader::new(&text));
        assert_eq!(beside.slice, read(&stored).slice, "{text}");
    }
    let broken = r#"[{"endpoints":[{"hints":{}}]},{"endpoints":[{,"zone":"a"}]}]"#;
    let mut reader = Reader::new(broken);
    let none = SentSlice::default();
    let mut sent = SentSlice::default();
    let read = reader.list(|reader| {
        sent = SentSlice::read(
            reader,
            if sent.slice.get().is_some() {
                &sent
            } else {
                &none
            },
        )?;
        Ok(())
    });
    assert!(read.is_err());
}

fn slice(metadata: &str, endpoints: &str, more: &str) -> String {
    format!(r#"{{"metadata":{{"name":"web"{metadata}}},"endpoints":[{endpoints}]{more}}}"#)
}

fn no_op(sent: [&str; 3], stored: [&str; 3]) -> bool {
    let of = |[metadata, endpoints, more]: [&str; 3]| slice(metadata, endpoints, more);
    is_no_op(&of(sent), &of(stored))
}

#[test]
fn a_no_op_may_differ_in_hints_and_timestamps() {
    let bare = format!("{ENDPOINT}}}");
    let hinted = format!(r#"{ENDPOINT},"hints":{{"forZones":[{{"name":"a"}}]}}}}"#);
    let metadata = |time: &str, version: &str| {
        format!(
            r#","resourceVersion":"{version}","generation":{version},
                "annotations":{{"a":"b","{TRIGGER_TIME}":"{time}"}},"managedFields":[{{"manager":"m","time":"{time}"}}]"#
        )
    };
    let sent = metadata("2", "7");
    let stored = metadata("1", "6");
    assert!(no_op([&sent, &bare, ""], [&stored, &hinted, ""]));
    assert!(no_op([&sent, &hinted, ""], [&stored, &bare, ""]));
    assert!(no_op(["", "", ""], ["", "", ""]), "no endpoints");
    let sorted = r#"{"addresses":["10.0.0.1"],"hints":{},"zone":"a"}"#;
    let without = r#"{"addresses":["10.0.0.1"],"zone":"a"}"#;
    assert!(no_op(["", without, ""], ["", sorted, ""]));
    assert!(no_op(["", sorted, ""], ["", without, ""]));
}

#[test]
fn any_other_change_is_not_a_no_op() {
    let bare = format!("{ENDPOINT}}}");
    let changes = |metadata: &str, endpoints: &str, more: &str| {
        let stored = [
            r#","labels":{"a":"b"},"annotations":{"c":"d"}"#,
            &bare,
            r#","ports":[]"#,
        ];
        let metadata = if metadata.is_empty() {
            stored[0]
        } else {
            metadata
        };
        let endpoints = if endpoints.is_empty() {
            stored[1]
        } else {
            endpoints
        };
        let more = if more.is_empty() { stored[2] } else { more };
        !no_op([metadata, endpoints, more], stored)
    };
    assert!(!changes("", "", ""));
    for metadata in [
        r#","labels":{"a":"c"},"annotations":{"c":"d"}"#,
        r#","labels":{"a":"b"},"annotations":{"c":"e"}"#,
        r#","labels":{"a":"b"},"annotations":{"c":"d"},"ownerReferences":[]"#,
        r#","labels":{"a":"b"},"annotations":{"c":"d"},"managedFields":[{"manager":"m"}]"#,
        r#","labels":{"a":"b"},"annotations":{"c":1}"#,
        r#","labels":{"a":"b"},"annotations":[]"#,
    ] {
        assert!(changes(metadata, "", ""), "{metadata}");
    }
    for endpoint in [
        r#"{"addresses":["10.0.0.1"],"targetRef":{"name":"b","uid":"1"},"weight":1}"#,
        r#"{"addresses":["10.0.0.1"],"targetRef":{"name":"a","uid":"1"},"weight":2}"#,
        r#"{"addresses":["10.0.0.1"],"targetRef":{"name":"a","uid":"1"},"weight":1,"hostname":"h"}"#,
        r#"{"addresses":["10.0.0.1"],"targetRef":{"name":"a","uid":"1"}}"#,
        &format!("{bare},{bare}"),
        "7",
    ] {
        assert!(changes("", endpoint, ""), "{endpoint}");
    }
    for more in [
        r#","ports":[{}]"#,
        r#","ports":[],"addressType":"IPv4""#,
        r#","ports":[],"x":1"#,
    ] {
        assert!(changes("", "", more), "{more}");
    }
    assert!(
        !no_op(["", "7", ""], ["", "7", ""]),
        "malformed endpoints never compare equal"
    );
}

#[test]
fn top_level_members_and_metadata_members_are_distinct() {
    let member = r#""zones":["a"]"#;
    let inside = format!(r#"{{"metadata":{{{member}}},"endpoints":[]}}"#);
    let outside = format!(r#"{{"metadata":{{}},{member},"endpoints":[]}}"#);
    assert!(is_no_op(&inside, &inside) && is_no_op(&outside, &outside));
    assert!(!is_no_op(&inside, &outside) && !is_no_op(&outside, &inside));
}

#[test]
fn a_write_with_too_many_members_is_not_a_no_op() {
    let members = |count| r#","m":1"#.repeat(count);
    assert!(no_op([&members(60), "", ""], [&members(60), "", ""]));
    assert!(!no_op([&members(65), "", ""], [&members(65), "", ""]));
}
