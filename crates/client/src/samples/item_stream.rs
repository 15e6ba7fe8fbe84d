//! Parses the items of a list while the response arrives. For an API without pages, this is the only way to keep the
//! whole response out of memory.
//!
//! metrics-server is such an API, because it ignores `limit`.

use std::cell::Cell;
use std::io::{self, BufReader, Cursor, Read};
use std::marker::PhantomData;
use std::panic::resume_unwind;
use std::{fmt, pin};

use futures::{AsyncBufRead, AsyncBufReadExt as _};
use serde::de::{self, DeserializeOwned, DeserializeSeed, Deserializer, IgnoredAny, Visitor};
use tokio::sync::mpsc;

/// etcd stores no larger object.
const MAX_ITEM_BYTES: usize = 2 << 20;

/// Adds each element of the list's `items` to `state`. Parsing runs on another thread, which ends if the future is
/// dropped.
pub(super) async fn fold<T: DeserializeOwned, S: Send + 'static>(
    body: impl AsyncBufRead,
    mut state: S,
    add: impl Fn(&mut S, T) -> io::Result<()> + Send + 'static,
) -> io::Result<S> {
    // The channel is short, so that the download waits for the parser instead of filling the memory.
    let (sender, chunks) = mpsc::channel(2);
    let parser = tokio::task::spawn_blocking(move || {
        parse(chunks, |item| add(&mut state, item)).map(|()| state)
    });

    let mut body = pin::pin!(body);
    loop {
        let chunk = body.fill_buf().await?.to_vec();
        body.consume_unpin(chunk.len());
        if chunk.is_empty() {
            break;
        }
        let sent = sender.send(chunk).await;
        if sent.is_err() {
            // The parser has stopped, and its result says why.
            break;
        }
    }

    // The closed channel is the end of the input for the parser.
    drop(sender);
    let parsed = parser.await;
    parsed.unwrap_or_else(|error| resume_unwind(error.into_panic()))
}

/// Calls `each` for every item of the list in `chunks`. It blocks while it waits for a chunk.
fn parse<T: DeserializeOwned>(
    chunks: mpsc::Receiver<Vec<u8>>,
    mut each: impl FnMut(T) -> io::Result<()>,
) -> io::Result<()> {
    let item_bytes = Cell::new(0);
    let body = Body {
        chunks,
        current: Cursor::default(),
        item_bytes: &item_bytes,
    };
    let each = |item| {
        item_bytes.set(0);
        each(item)
    };
    let mut json = serde_json::Deserializer::from_reader(BufReader::new(body));
    json.deserialize_map(List(Items(each, PhantomData)))?;
    Ok(json.end()?)
}

struct Body<'a> {
    chunks: mpsc::Receiver<Vec<u8>>,
    current: Cursor<Vec<u8>>,
    /// The bytes read since the last item.
    item_bytes: &'a Cell<usize>,
}

impl Read for Body<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.item_bytes.get() > MAX_ITEM_BYTES {
            return Err(io::Error::other("an item is larger than 2 MiB"));
        }
        let mut count = self.current.read(buffer)?;
        if count == 0 {
            // A closed channel gives an empty chunk, which reads as the end of the input.
            self.current = Cursor::new(self.chunks.blocking_recv().unwrap_or_default());
            count = self.current.read(buffer)?;
        }
        self.item_bytes.update(|bytes| bytes + count);
        Ok(count)
    }
}

struct List<F, T>(Items<F, T>);

impl<'de, T: DeserializeOwned, F: FnMut(T) -> io::Result<()>> Visitor<'de> for List<F, T> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a Kubernetes list")
    }

    fn visit_map<A: de::MapAccess<'de>>(mut self, mut map: A) -> Result<(), A::Error> {
        // An object without `items` is not a list, and must not pass for an empty one.
        let mut result = Err(de::Error::missing_field("items"));
        while let Some(key) = map.next_key::<String>()? {
            if key == "items" {
                result = Ok(map.next_value_seed(&mut self.0)?);
            } else {
                map.next_value::<IgnoredAny>()?;
            }
        }
        result
    }
}

struct Items<F, T>(F, PhantomData<T>);

impl<'de, T: DeserializeOwned, F: FnMut(T) -> io::Result<()>> DeserializeSeed<'de>
    for &mut Items<F, T>
{
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de, T: DeserializeOwned, F: FnMut(T) -> io::Result<()>> Visitor<'de> for &mut Items<F, T> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array of objects")
    }

    /// Go writes an empty array as `null`.
    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: de::SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while let Some(item) = items.next_element()? {
            self.0(item).map_err(de::Error::custom)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn items(body: &str) -> Option<Vec<String>> {
        let body = futures::io::BufReader::with_capacity(7, body.as_bytes());
        let add = |all: &mut Vec<String>, item| {
            all.push(item);
            Ok(())
        };
        fold(body, Vec::new(), add).await.ok()
    }

    #[tokio::test]
    async fn items_are_read_across_chunks() {
        let body = r#"{"kind": "List", "items": ["first", "second"], "metadata": {"items": 1}}"#;
        assert_eq!(items(body).await.unwrap(), ["first", "second"]);
        assert_eq!(items(r#"{"items": null}"#).await, Some(Vec::new()));
    }

    #[tokio::test]
    async fn an_incomplete_list_is_an_error() {
        for body in ["", "{}", "<html>", r#"{"items": ["first""#] {
            assert_eq!(items(body).await, None, "{body}");
        }
    }

    #[test]
    fn the_limit_applies_to_each_item() {
        let fits = |sizes: &[usize]| {
            let items: Vec<_> = sizes.iter().map(|size| "x".repeat(*size)).collect();
            let body = serde_json::json!({"items": items}).to_string();
            let (sender, chunks) = mpsc::channel(1);
            sender.try_send(body.into_bytes()).unwrap();
            drop(sender);
            parse(chunks, |_: IgnoredAny| Ok(())).is_ok()
        };
        assert!(fits(&[1 << 20; 3]));
        assert!(!fits(&[3 << 20]));
    }
}
