//! Reads JSON values of an expected type. A value of another type is skipped and marked as malformed.

use crate::cluster::parse::loose::{Loose, Pairs, Text};
use crate::webhook::json::{Reader, Result};

/// The limit for labels or annotations. Kubernetes does not limit their number, only the size of annotations (256 KiB).
pub(super) const MAX_PAIRS: usize = 10_000;

/// Reads an object into a wire type. Each rule is `"JSON key" => field = parser`.
macro_rules! wire_record {
    ($reader:ident, $type:ty, { $($key:literal => $field:ident = $read:expr,)* }) => {
        $crate::webhook::sent::values::record($reader, |reader, record: &mut $type, key| {
            match key {
                $($key => record.$field = $read(reader)?,)*
                _ => reader.skip()?,
            }
            Ok(())
        })
    };
}
pub(super) use wire_record;

/// Reads an object. If a key appears twice, the last value wins.
#[inline]
pub(super) fn record<'a, T: Default>(
    reader: &mut Reader<'a>,
    mut member: impl FnMut(&mut Reader<'a>, &mut T, &str) -> Result<()>,
) -> Result<Loose<T>> {
    if reader.peek()? != b'{' {
        return absent_or_malformed(reader);
    }
    let mut record = T::default();
    reader.object(|reader, key| member(reader, &mut record, &key))?;
    Ok(Loose::Value(record))
}

/// Reads a list. The list is malformed if it exceeds `max` items or the memory budget.
#[inline]
pub(super) fn list<'a, T, L: Default + Extend<Loose<T>>>(
    reader: &mut Reader<'a>,
    max: usize,
    mut item: impl FnMut(&mut Reader<'a>) -> Result<Loose<T>>,
) -> Result<Loose<L>> {
    if reader.peek()? != b'[' {
        return absent_or_malformed(reader);
    }

    let mut items = Some(L::default());
    let mut count = 0;
    reader.list(|reader| {
        // Once the list is dropped, its other items are still skipped, so that parsing can continue after it.
        if items.is_some() && (count == max || !reader.reserve(size_of::<Loose<T>>())) {
            items = None;
        }
        let Some(items) = &mut items else {
            return reader.skip();
        };
        items.extend([item(reader)?]);
        count += 1;
        Ok(())
    })?;
    Ok(items.map_or(Loose::Malformed, Loose::Value))
}

/// Like [`list`], for a map of strings.
pub(super) fn pairs<'a>(reader: &mut Reader<'a>) -> Result<Loose<Pairs<Text<'a>>>> {
    const PAIR: usize = size_of::<(Text<'_>, Loose<Text<'_>>)>();
    if reader.peek()? != b'{' {
        return absent_or_malformed(reader);
    }
    let mut pairs = Some(Vec::new());
    reader.object(|reader, key| {
        if let Some(read) = &pairs
            && (read.len() == MAX_PAIRS || !reader.reserve(PAIR))
        {
            pairs = None;
        }
        let Some(pairs) = &mut pairs else {
            return reader.skip();
        };
        pairs.push((Text(key), text(reader)?));
        Ok(())
    })?;
    Ok(pairs.map_or(Loose::Malformed, |pairs| Loose::Value(pairs.into())))
}

#[inline]
pub(super) fn text<'a>(reader: &mut Reader<'a>) -> Result<Loose<Text<'a>>> {
    if reader.peek()? != b'"' {
        return absent_or_malformed(reader);
    }
    let text = reader.string()?;
    Ok(text.map_or(Loose::Malformed, |text| Loose::Value(Text(text))))
}

#[inline]
pub(super) fn flag(reader: &mut Reader<'_>) -> Result<Loose<bool>> {
    match reader.peek()? {
        b't' | b'f' => reader.bool().map(Loose::Value),
        _ => absent_or_malformed(reader),
    }
}

pub(super) fn integer(reader: &mut Reader<'_>) -> Result<Loose<i64>> {
    if !matches!(reader.peek()?, b'-' | b'0'..=b'9') {
        return absent_or_malformed(reader);
    }
    let number = reader.number()?;
    // serde_json, which parses watched objects, treats -0 as a float. Both parsers must agree.
    if number == "-0" {
        return Ok(Loose::Malformed);
    }
    Ok(number.parse().map_or(Loose::Malformed, Loose::Value))
}

/// Consumes `null` or a value of an unexpected type.
pub(super) fn absent_or_malformed<T>(reader: &mut Reader<'_>) -> Result<Loose<T>> {
    if reader.peek()? == b'n' {
        reader.null()?;
        return Ok(Loose::Absent);
    }
    reader.skip()?;
    Ok(Loose::Malformed)
}

/// The JSON of the next value, or `None` for `null`.
pub(super) fn raw_value<'a>(reader: &mut Reader<'a>) -> Result<Option<&'a str>> {
    if reader.peek()? == b'n' {
        reader.null()?;
        return Ok(None);
    }
    let start = reader.offset();
    reader.skip()?;
    Ok(Some(reader.since(start)))
}
