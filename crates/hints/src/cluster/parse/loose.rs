//! Fields that can't fail to parse.
//!
//! A field of an unexpected type must not fail a list call or hide the object's name. [`Loose`] therefore accepts any
//! JSON value. It skips an unexpected value and marks the field as malformed.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;

use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{
    Deserialize, Deserializer, Error, IgnoredAny, IntoDeserializer, MapAccess, SeqAccess, Visitor,
};
use serde_json::Value;

/// A field that is a `T`, absent or malformed.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Loose<T> {
    /// Missing or null.
    #[default]
    Absent,
    /// A value of the expected type.
    Value(T),
    /// A value that has an unexpected type or is out of range.
    Malformed,
}

impl<T> Loose<T> {
    /// The value, unless it is absent or malformed.
    pub fn get(&self) -> Option<&T> {
        match self {
            Self::Value(value) => Some(value),
            Self::Absent | Self::Malformed => None,
        }
    }

    /// Whether this field is malformed. Nested fields are not checked.
    pub fn is_malformed(&self) -> bool {
        matches!(self, Self::Malformed)
    }
}

impl<T: AsRef<str>> Loose<T> {
    /// The string, unless it is absent or malformed.
    pub fn text(&self) -> Option<&str> {
        self.get().map(AsRef::as_ref)
    }
}

impl<T> Loose<Vec<T>> {
    /// The elements; empty if the list is absent or malformed.
    pub fn items(&self) -> &[T] {
        self.get().map_or(&[], Vec::as_slice)
    }
}

impl<T: Field> Loose<T> {
    /// The path of the first malformed field, nested fields included. `path` is the path of `self`.
    pub fn malformed(&self, path: &'static str) -> Option<&'static str> {
        match self {
            Self::Absent => None,
            Self::Value(value) => value.malformed(path),
            Self::Malformed => Some(path),
        }
    }
}

/// The kind of a JSON value, which is known before the value is parsed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shape {
    /// A string, a number or a boolean.
    Scalar,
    /// An object.
    Map,
    /// An array.
    List,
}

/// A type that a field can have.
pub trait Field {
    /// The kind of JSON value that this type is parsed from.
    const SHAPE: Shape = Shape::Scalar;

    /// The path of the first malformed field inside this value. `path` is the path of the value itself.
    fn malformed(&self, _path: &'static str) -> Option<&'static str> {
        None
    }
}

impl Field for Box<str> {}
impl Field for Text<'_> {}
impl Field for RawQuantity {}
impl Field for i64 {}
impl Field for bool {}

impl<T: Field> Field for Vec<Loose<T>> {
    const SHAPE: Shape = Shape::List;

    fn malformed(&self, path: &'static str) -> Option<&'static str> {
        if self.iter().any(|item| item.get().is_none()) {
            return Some(path);
        }
        self.iter().find_map(|item| item.malformed(path))
    }
}

/// A list of strings of which only the first is used. The others are checked, but not stored.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FirstItem<T> {
    first: Option<Loose<T>>,
    has_malformed: bool,
}

impl<T: AsRef<str>> FirstItem<T> {
    /// The first item, if it is a string.
    pub fn text(&self) -> Option<&str> {
        self.first.as_ref()?.text()
    }
}

impl<T> Extend<Loose<T>> for FirstItem<T> {
    fn extend<I: IntoIterator<Item = Loose<T>>>(&mut self, items: I) {
        for item in items {
            self.has_malformed |= item.get().is_none();
            self.first.get_or_insert(item);
        }
    }
}

impl<'de, T: Field + Default + Deserialize<'de>> Deserialize<'de> for FirstItem<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut list = Self::default();
        list.extend(Vec::deserialize(deserializer)?);
        Ok(list)
    }
}

impl<T> Field for FirstItem<T> {
    const SHAPE: Shape = Shape::List;

    fn malformed(&self, path: &'static str) -> Option<&'static str> {
        if self.has_malformed { Some(path) } else { None }
    }
}

impl<T: AsRef<str>> Field for Pairs<T> {
    const SHAPE: Shape = Shape::Map;

    fn malformed(&self, path: &'static str) -> Option<&'static str> {
        if self.has_malformed() {
            Some(path)
        } else {
            None
        }
    }
}

impl<'de, T: Field + Deserialize<'de>> Deserialize<'de> for Loose<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(LooseVisitor(PhantomData))
    }
}

/// Tests the shape in `const` blocks. Otherwise rustc would compile each type's parser for every kind of JSON value.
struct LooseVisitor<T>(PhantomData<T>);

/// The parser has already consumed the scalar, so parsing can continue if the conversion fails.
fn scalar<'de, T: Field + Deserialize<'de>, E: Error>(
    value: impl IntoDeserializer<'de, E>,
) -> Loose<T> {
    if const { matches!(T::SHAPE, Shape::Scalar) } {
        return match T::deserialize(value.into_deserializer()) {
            Ok(value) => Loose::Value(value),
            Err(_) => Loose::Malformed,
        };
    }
    Loose::Malformed
}

impl<'de, T: Field + Deserialize<'de>> Visitor<'de> for LooseVisitor<T> {
    type Value = Loose<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_unit<E>(self) -> Result<Self::Value, E> {
        Ok(Loose::Absent)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Self::Value, E> {
        Ok(scalar::<T, E>(text))
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<Self::Value, E> {
        Ok(scalar::<T, E>(value))
    }

    fn visit_i64<E: Error>(self, value: i64) -> Result<Self::Value, E> {
        Ok(scalar::<T, E>(value))
    }

    fn visit_u64<E: Error>(self, value: u64) -> Result<Self::Value, E> {
        Ok(scalar::<T, E>(value))
    }

    fn visit_f64<E: Error>(self, value: f64) -> Result<Self::Value, E> {
        Ok(scalar::<T, E>(value))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Self::Value, A::Error> {
        if const { matches!(T::SHAPE, Shape::List) } {
            return T::deserialize(SeqAccessDeserializer::new(seq)).map(Loose::Value);
        }
        // The parser can go on only after the whole value is consumed.
        while seq.next_element::<IgnoredAny>()?.is_some() {}
        Ok(Loose::Malformed)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        if const { matches!(T::SHAPE, Shape::Map) } {
            return T::deserialize(MapAccessDeserializer::new(map)).map(Loose::Value);
        }
        while map.next_entry::<IgnoredAny, IgnoredAny>()?.is_some() {}
        Ok(Loose::Malformed)
    }
}

/// A string from a request. It borrows from the body unless it has escapes.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Text<'a>(pub Cow<'a, str>);

impl fmt::Debug for Text<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl AsRef<str> for Text<'_> {
    fn as_ref(&self) -> &str {
        &self.0
    }
}

/// An unparsed quantity. JSON may encode it as a string or as a number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RawQuantity(pub Box<str>);

impl AsRef<str> for RawQuantity {
    fn as_ref(&self) -> &str {
        &self.0
    }
}

impl<'de> Deserialize<'de> for RawQuantity {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match Value::deserialize(deserializer)? {
            Value::String(text) => Ok(Self(text.into())),
            Value::Number(number) => Ok(Self(number.to_string().into())),
            _ => Err(Error::custom("neither a string nor a number")),
        }
    }
}

/// A map of strings, such as labels. If a key appears twice, the last value wins.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pairs<T>(Vec<(T, Loose<T>)>);

impl<T> From<Vec<(T, Loose<T>)>> for Pairs<T> {
    fn from(pairs: Vec<(T, Loose<T>)>) -> Self {
        Self(pairs)
    }
}

impl<T: AsRef<str>> Pairs<T> {
    /// The value of `key`, if it is a string.
    pub fn get(&self, key: &str) -> Option<&str> {
        let (_, value) = self.0.iter().rfind(|(name, _)| name.as_ref() == key)?;
        value.text()
    }

    /// The entries in input order. A value is `None` unless it is a string.
    pub fn iter(&self) -> impl Iterator<Item = (&str, Option<&str>)> {
        self.0
            .iter()
            .map(|(key, value)| (key.as_ref(), value.text()))
    }

    /// Whether `key` is present, with any value.
    pub fn has(&self, key: &str) -> bool {
        self.0.iter().any(|(name, _)| name.as_ref() == key)
    }

    /// Whether any value is neither a string nor null.
    pub fn has_malformed(&self) -> bool {
        self.0.iter().any(|(_, value)| value.is_malformed())
    }
}

impl<'de, T: Field + Deserialize<'de>> Deserialize<'de> for Pairs<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct PairsVisitor<T>(PhantomData<T>);
        impl<'de, T: Field + Deserialize<'de>> Visitor<'de> for PairsVisitor<T> {
            type Value = Pairs<T>;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
                let mut pairs = Vec::with_capacity(map.size_hint().unwrap_or(0));
                while let Some(pair) = map.next_entry()? {
                    pairs.push(pair);
                }
                Ok(Pairs(pairs))
            }
        }
        deserializer.deserialize_map(PairsVisitor(PhantomData))
    }
}

/// A string in a wire type (a struct that mirrors Kubernetes' JSON). Watched objects own their strings; admission
/// requests borrow theirs.
pub trait WireText: AsRef<str> + Field + Clone + Default + fmt::Debug + PartialEq {}

impl WireText for Box<str> {}
impl WireText for Text<'_> {}

#[cfg(test)]
mod tests {
    use serde::de::DeserializeOwned;

    use super::*;

    fn read<T: Field + DeserializeOwned>(json: &str) -> Loose<T> {
        serde_json::from_str(json).unwrap()
    }

    #[test]
    fn a_value_of_the_wrong_type_is_malformed_and_not_an_error() {
        assert_eq!(read::<bool>("true"), Loose::Value(true));
        assert_eq!(read::<bool>("null"), Loose::Absent);
        for malformed in ["\"yes\"", "1", "[true]", "{\"a\":[{}]}"] {
            assert_eq!(read::<bool>(malformed), Loose::Malformed, "{malformed}");
        }
        assert_eq!(read::<i64>("99999999999999999999"), Loose::Malformed);
        assert_eq!(
            read::<Vec<Loose<bool>>>("{\"a\":{\"b\":[1]}}"),
            Loose::Malformed
        );
        assert_eq!(read::<Pairs<Box<str>>>("[1,[2]]"), Loose::Malformed);
    }

    #[test]
    fn quantities_may_be_numbers() {
        assert_eq!(read::<RawQuantity>("4").text(), Some("4"));
        assert_eq!(read::<RawQuantity>("0.5").text(), Some("0.5"));
        assert_eq!(read::<RawQuantity>("\"500m\"").text(), Some("500m"));
    }
}
