//! Compares the JSON reader with `serde_json`, on valid and invalid request bodies.

use std::any::type_name;
use std::cell::Cell;
use std::fmt::{Debug, Write as _};

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use serde::de::IgnoredAny;
use serde_json::{Map, Value, json};
use zonewise_hints::cluster::parse::loose::Text;
use zonewise_hints::cluster::parse::wire::EndpointSlice;
use zonewise_hints::webhook::json::{Reader, Result};
use zonewise_hints::webhook::review;
use zonewise_hints::webhook::review::BadReview;

use super::malformed_json::{anything, malformed_slices};
use crate::for_all::{for_all, is_often};

/// JSON tokens and near misses.
const PIECES: [&str; 48] = [
    "{",
    "}",
    "[",
    "]",
    ",",
    ":",
    "\"",
    "\\",
    "{\"a\":",
    "\"a\":",
    "\"a\"",
    "[]",
    "{}",
    "\"\\u00e9\"",
    "\"\\ud83d\\ude00\"",
    "\"\\ud83d\"",
    "\\u",
    "\\ud83",
    "\\n",
    "\\x",
    "/",
    "é",
    "€",
    "😀",
    "0",
    "-",
    "1",
    "12.5",
    ".",
    "e",
    "E+",
    "1e400",
    "-0",
    "01",
    "true",
    "false",
    "null",
    "nul",
    "t",
    " ",
    "\n",
    "\t\r",
    "\u{0}",
    "\u{1f}",
    "\u{7f}",
    "\u{a0}",
    "\u{feff}",
    "//",
];

/// An edit: the position, the number of bytes to remove, and the replacement.
type Change = (Index, usize, &'static str);

fn changes() -> impl Strategy<Value = Vec<Change>> {
    vec((any::<Index>(), 0..3_usize, select(PIECES.to_vec())), 0..4)
}

fn changed(mut bytes: Vec<u8>, changes: &[Change]) -> Vec<u8> {
    for (at, length, piece) in changes {
        let begin = at.index(bytes.len() + 1);
        let end = (begin + length).min(bytes.len());
        bytes.splice(begin..end, piece.bytes());
    }
    bytes
}

/// `value` as text, with white space, escapes and numbers that `serde_json` would not write.
fn encode(value: &Value, style: u8, text: &mut String) {
    let space = ["", " ", "\n\t", "\r\n"][usize::from(style % 4)];
    text.push_str(space);
    match value {
        Value::Object(members) => {
            text.push('{');
            for (at, (key, value)) in members.iter().enumerate() {
                text.push_str(if at == 0 { "" } else { "," });
                encode_string(key, style, text);
                text.push_str(space);
                text.push(':');
                encode(value, style, text);
            }
            text.push('}');
        }
        Value::Array(items) => {
            text.push('[');
            for (at, item) in items.iter().enumerate() {
                text.push_str(if at == 0 { "" } else { "," });
                encode(item, style, text);
            }
            text.push(']');
        }
        Value::String(string) => encode_string(string, style, text),
        other => write!(text, "{other}").unwrap(),
    }
    text.push_str(space);
}

fn encode_string(string: &str, style: u8, text: &mut String) {
    if style < 128 {
        write!(text, "{}", Value::from(string)).unwrap();
        return;
    }
    text.push('"');
    for unit in string.encode_utf16() {
        write!(text, "\\u{unit:04x}").unwrap();
    }
    text.push('"');
}

/// JSON texts, mostly invalid.
fn texts() -> impl Strategy<Value = Vec<u8>> {
    let encoded = (anything(), any::<u8>(), changes()).prop_map(|(value, style, changes)| {
        let mut text = String::new();
        encode(&value, style, &mut text);
        changed(text.into_bytes(), &changes)
    });
    let tokens =
        vec(select(PIECES.to_vec()), 0..12).prop_map(|pieces| pieces.concat().into_bytes());
    prop_oneof![3 => encoded, 1 => tokens]
}

/// Checks UTF-8 separately, because `serde_json` does not validate it in ignored values.
fn is_json(text: &[u8]) -> bool {
    std::str::from_utf8(text).is_ok() && serde_json::from_slice::<IgnoredAny>(text).is_ok()
}

/// The `Debug` output of a wire type, independent of its string type.
fn debug(slice: &impl Debug) -> String {
    format!("{slice:?}").replace(type_name::<Text<'_>>(), type_name::<Box<str>>())
}

fn read_all<'a, T>(text: &'a [u8], read: impl FnOnce(&mut Reader<'a>) -> Result<T>) -> Result<T> {
    let mut reader = Reader::of_bytes(text)?;
    let value = read(&mut reader)?;
    reader.end()?;
    Ok(value)
}

/// Reads any JSON value.
fn value(reader: &mut Reader<'_>) -> Result<Value> {
    Ok(match reader.peek()? {
        b'{' => {
            let mut members = Map::new();
            reader.object(|reader, key| {
                members.insert(key.into_owned(), value(reader)?);
                Ok(())
            })?;
            Value::Object(members)
        }
        b'[' => {
            let mut items = Vec::new();
            reader.list(|reader| {
                items.push(value(reader)?);
                Ok(())
            })?;
            Value::Array(items)
        }
        b'"' => Value::from(reader.string()?.expect("it is short").into_owned()),
        b't' | b'f' => Value::from(reader.bool()?),
        b'n' => reader.null().map(|()| Value::Null)?,
        _ => serde_json::from_str(reader.number()?).unwrap_or_default(),
    })
}

#[test]
fn the_reader_agrees_with_serde_json_on_validity_and_values() {
    let (good, bad) = (Cell::new(0), Cell::new(0));
    for_all(30_000, texts(), |text| {
        let is_json = is_json(&text);
        let count = if is_json { &good } else { &bad };
        count.set(count.get() + 1);
        prop_assert_eq!(read_all(&text, Reader::skip).is_ok(), is_json);
        let read = read_all(&text, value);
        prop_assert_eq!(read.is_ok(), is_json);
        // serde_json builds no `Value` from out-of-range numbers or lone surrogates, and treats its private keys
        // specially.
        if let (Ok(read), Ok(expected)) = (read, serde_json::from_slice::<Value>(&text))
            && !read.to_string().contains("$serde_json::private")
        {
            prop_assert_eq!(read, expected);
        }
        Ok(())
    });
    assert!(
        is_often(good.get(), 5000) && is_often(bad.get(), 5000),
        "{good:?} and {bad:?}"
    );
}

/// The new slice, the old slice (often equal), and the style for [`encode`].
fn reviews() -> impl Strategy<Value = (Value, Value, u8)> {
    (malformed_slices(), malformed_slices(), any::<(bool, u8)>()).prop_map(
        |(sent, stored, (same, style))| {
            let stored = if same { sent.clone() } else { stored };
            (sent, stored, style)
        },
    )
}

fn body((sent, stored, style): &(Value, Value, u8)) -> String {
    let mut text = String::new();
    let review = json!({"apiVersion": "admission.k8s.io/v1", "request": {
        "uid": "u\u{e9}", "kind": {"group": "discovery.k8s.io", "version": "v1", "kind": "EndpointSlice"},
        "operation": "UPDATE", "namespace": "shop", "object": sent, "oldObject": stored, "dryRun": false,
    }});
    encode(&review, *style, &mut text);
    text
}

#[test]
fn both_slices_of_a_review_are_read_as_serde_reads_them() {
    for_all(10_000, reviews(), |review| {
        let body = body(&review);
        let request = review::parse(body.as_bytes()).expect("it is a review");
        prop_assert_eq!(request.uid(), "u\u{e9}");
        for (read, json) in [
            (&request.object, &review.0),
            (&request.old_object, &review.1),
        ] {
            let expected: EndpointSlice<Box<str>> =
                zonewise_files::typed_slice(json).expect("its fields can't fail");
            let read = read.slice.get().expect("it is an object");
            prop_assert_eq!(debug(read), debug(&expected));
        }
        Ok(())
    });
}

#[test]
fn a_review_gets_a_json_error_only_for_invalid_json_or_a_wrong_type() {
    let refused = Cell::new(0);
    for_all(10_000, (reviews(), changes()), |(review, changes)| {
        let body = changed(body(&review).into_bytes(), &changes);
        match review::parse(&body) {
            Ok(_) | Err(BadReview::NoRequest | BadReview::NoUid) => prop_assert!(is_json(&body)),
            Err(BadReview::Json(error)) => {
                refused.set(refused.get() + 1);
                let sentence = error.to_string();
                prop_assert!(sentence.len() < 200);
                let other_type = sentence.contains(" is not ");
                prop_assert!(other_type || !is_json(&body), "{}", sentence);
            }
        }
        Ok(())
    });
    assert!(is_often(refused.get(), 3000), "{refused:?}");
}
