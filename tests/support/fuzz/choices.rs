//! Reads an input as a sequence of choices, from which a target builds structured data.

use arbitrary::Unstructured;
use serde_json::{Value, json};

/// At the end of the input, each choice is its first option.
pub struct Choices<'a>(Unstructured<'a>);

impl<'a> Choices<'a> {
    /// An input is structured if it starts with 0xff, which no text does. Targets pass other inputs on unchanged.
    pub fn of(data: &'a [u8]) -> Option<Self> {
        Some(Self(Unstructured::new(data.strip_prefix(&[0xff])?)))
    }

    pub fn below(&mut self, bound: usize) -> usize {
        self.0.choose_index(bound).unwrap_or_default()
    }

    pub fn one_in(&mut self, times: usize) -> bool {
        self.below(times) == 1
    }

    pub fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())].clone()
    }

    /// Fewer than `bound` items.
    pub fn list<T>(&mut self, bound: usize, mut item: impl FnMut(&mut Self) -> T) -> Vec<T> {
        (0..self.below(bound)).map(|_| item(self)).collect()
    }

    /// The bytes up to the next zero, so that inserting a byte does not change later choices.
    pub fn bytes(&mut self) -> Vec<u8> {
        std::iter::from_fn(|| self.0.arbitrary().ok().filter(|byte| *byte != 0)).collect()
    }

    pub fn text(&mut self) -> String {
        String::from_utf8_lossy(&self.bytes()).into_owned()
    }

    /// Replaces, adds or removes up to three values at any depth.
    pub fn corrupt(&mut self, value: &mut Value) {
        for _ in 0..self.below(4) {
            self.edit(value);
        }
    }

    fn edit(&mut self, value: &mut Value) {
        match (self.below(12), value) {
            (1, Value::Object(members)) => drop(members.insert(self.text(), self.value())),
            (1, Value::Array(items)) if !items.is_empty() => items.push(self.pick(items)),
            (step @ 2.., Value::Object(members)) if !members.is_empty() => {
                let key = self.pick(&members.keys().collect::<Vec<_>>()).clone();
                if step == 2 {
                    members.remove(&key);
                } else {
                    self.edit(&mut members[&key]);
                }
            }
            (2.., Value::Array(items)) if !items.is_empty() => {
                let index = self.below(items.len());
                self.edit(&mut items[index]);
            }
            (_, value) => *value = self.value(),
        }
    }

    fn value(&mut self) -> Value {
        let values = json!([null, true, false, 0, -1, 0.5, u64::MAX, [], {}]);
        let value = values.get(self.below(16)).cloned();
        value.unwrap_or_else(|| self.text().into())
    }
}
