//! A JSON pull parser that builds only the values that the caller requests.
//!
//! A [`Reader`] accepts the same input as `serde_json`, whether a value is used or skipped. Its memory use is bounded:
//! [`MAX_DEPTH`] limits nesting, and a [budget](Reader::reserve) limits lists and decoded strings.

use std::borrow::Cow;

/// How deep lists and objects may be nested, as in `serde_json`.
pub const MAX_DEPTH: u8 = 127;

/// The bytes that parsing may allocate in addition to the input. Every list item counts, even if it is not stored. Two
/// slices of 1,000 endpoints with 100 addresses each count as 6 MB.
const MEMORY_BUDGET: usize = 8 << 20;

const DIGITS: &[u8] = b"0123456789";

/// The allocator's overhead per decoded string, in bytes.
const HEAP_OVERHEAD: usize = 32;

/// Why parsing failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ErrorKind {
    /// A byte that is not UTF-8.
    #[error("invalid UTF-8")]
    NotUtf8,
    /// The input ends too early.
    #[error("EOF while parsing")]
    End,
    /// A value is missing.
    #[error("expected value")]
    Value,
    /// A key is missing.
    #[error("expected a key in quotes")]
    Key,
    /// A colon is missing.
    #[error("expected a colon")]
    Colon,
    /// A comma or closing bracket is missing.
    #[error("expected a comma or the end of the list or object")]
    CommaOrEnd,
    /// A number has invalid syntax.
    #[error("invalid number")]
    Number,
    /// An escape sequence is invalid.
    #[error("invalid escape")]
    Escape,
    /// A string has a control character.
    #[error("a control character in a string")]
    Control,
    /// There are more levels than [`MAX_DEPTH`].
    #[error("too many levels of lists and objects")]
    Depth,
    /// The input continues after the top-level value.
    #[error("trailing characters")]
    Trailing,
    /// A decoded string would exceed the memory budget.
    #[error("escapes and lists exceed the memory budget")]
    Memory,
    /// A field has the wrong type. Holds the field's name and the expected type.
    #[error("{0} is not {1}")]
    Type(&'static str, &'static str),
}

/// A parse error with a byte offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RawError {
    kind: ErrorKind,
    offset: usize,
}

impl RawError {
    /// Converts the offset to a line and column in `text`. The error never quotes the input.
    pub fn locate(self, text: &[u8]) -> Error {
        let before = &text[..self.offset.min(text.len())];
        let line_start = memchr::memrchr(b'\n', before).map_or(0, |newline| newline + 1);
        Error {
            kind: self.kind,
            line: memchr::memchr_iter(b'\n', before).count() + 1,
            column: before.len() - line_start + 1,
        }
    }
}

/// A parse error with a line and column, both starting at 1.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{kind} at line {line} column {column}")]
pub struct Error {
    kind: ErrorKind,
    line: usize,
    column: usize,
}

/// The result of a [`Reader`] method.
pub type Result<T> = std::result::Result<T, RawError>;

/// A cursor over JSON text.
#[derive(Debug)]
pub struct Reader<'a> {
    text: &'a str,
    offset: usize,
    depth: u8,
    key_offset: usize,
    budget: usize,
}

impl<'a> Reader<'a> {
    /// A reader at the beginning of `text`.
    pub fn new(text: &'a str) -> Self {
        Self {
            text,
            offset: 0,
            depth: 0,
            key_offset: 0,
            budget: MEMORY_BUDGET,
        }
    }

    /// A reader at the beginning of `bytes`.
    ///
    /// # Errors
    /// If the bytes are not UTF-8.
    pub fn of_bytes(bytes: &'a [u8]) -> Result<Self> {
        let text = simdutf8::compat::from_utf8(bytes).map_err(|error| RawError {
            kind: ErrorKind::NotUtf8,
            offset: error.valid_up_to(),
        })?;
        Ok(Self::new(text))
    }

    /// The current position, in bytes.
    pub fn offset(&self) -> usize {
        self.offset
    }

    /// The offset of the most recently read object key.
    pub fn key_offset(&self) -> usize {
        self.key_offset
    }

    /// The text from `start` to the current position.
    pub fn since(&self, start: usize) -> &'a str {
        &self.text[start..self.offset]
    }

    /// The text from the current position to the end.
    pub fn rest(&self) -> &'a str {
        &self.text[self.offset..]
    }

    /// The remaining memory budget, in bytes.
    pub fn budget(&self) -> usize {
        self.budget
    }

    /// Takes `bytes` from the memory budget. Returns false, and takes nothing, if too little remains.
    pub fn reserve(&mut self, bytes: usize) -> bool {
        if bytes > self.budget {
            return false;
        }
        self.budget -= bytes;
        true
    }

    /// An error at the current position.
    #[cold]
    pub fn error(&self, kind: ErrorKind) -> RawError {
        RawError {
            kind,
            offset: self.offset,
        }
    }

    /// Skips whitespace and returns the next byte without consuming it.
    ///
    /// # Errors
    /// At the end of the input.
    #[inline]
    pub fn peek(&mut self) -> Result<u8> {
        while let Some(&byte) = self.text.as_bytes().get(self.offset) {
            if !matches!(byte, b' ' | b'\n' | b'\t' | b'\r') {
                return Ok(byte);
            }
            self.offset += 1;
        }
        Err(self.error(ErrorKind::End))
    }

    /// Expects the end of the input.
    ///
    /// # Errors
    /// If anything but whitespace remains.
    pub fn end(&mut self) -> Result<()> {
        match self.peek() {
            Ok(_) => Err(self.error(ErrorKind::Trailing)),
            Err(_) => Ok(()),
        }
    }

    /// Reads an object. `member` receives each key and must consume its value.
    ///
    /// # Errors
    /// If the next value is not a valid object, or if `member` fails.
    #[inline]
    pub fn object(
        &mut self,
        member: impl FnMut(&mut Self, Cow<'a, str>) -> Result<()>,
    ) -> Result<()> {
        self.open(b'{')?;
        if self.peek()? == b'}' {
            self.close();
            return Ok(());
        }
        self.members(member)
    }

    /// Skips the start of an object, such as `{"a":1`, and reads the other members. `prefix` is not validated, so
    /// the caller must know that it is valid at this depth.
    ///
    /// # Errors
    /// As [`Self::object`].
    #[inline]
    pub fn object_after(
        &mut self,
        prefix: &str,
        member: impl FnMut(&mut Self, Cow<'a, str>) -> Result<()>,
    ) -> Result<()> {
        // The caller has already compared the text, so only tests pay for a second comparison.
        assert!(
            !cfg!(test) || self.continues_with(prefix),
            "the text is what was read before"
        );
        // The prefix includes the opening brace.
        self.offset += prefix.len();
        self.depth += 1;
        if self.comma_or(b'}')? {
            self.members(member)?;
        }
        Ok(())
    }

    /// Whether the input continues with `prefix` and then `,` or `}`. The delimiter keeps `1` from matching `12`.
    pub fn continues_with(&self, prefix: &str) -> bool {
        let rest = &self.text.as_bytes()[self.offset..];
        matches!(rest.get(prefix.len()), Some(b',' | b'}')) && rest.starts_with(prefix.as_bytes())
    }

    /// Skips `value` if it comes next, and returns whether it did. The text is not validated, so the caller must
    /// know that it is valid at this depth.
    #[inline]
    pub fn skip_if_next(&mut self, value: &str) -> bool {
        let repeats = self.continues_with(value);
        if repeats {
            self.offset += value.len();
        }
        repeats
    }

    #[inline]
    fn members(
        &mut self,
        mut member: impl FnMut(&mut Self, Cow<'a, str>) -> Result<()>,
    ) -> Result<()> {
        loop {
            let key = self.key()?;
            member(self, key)?;
            if !self.comma_or(b'}')? {
                return Ok(());
            }
        }
    }

    /// Reads a list. `item` must consume one item per call.
    ///
    /// # Errors
    /// If the next value is not a valid list, or if `item` fails.
    #[inline]
    pub fn list(&mut self, item: impl FnMut(&mut Self) -> Result<()>) -> Result<()> {
        self.sequence(*b"[]", item)
    }

    /// Reads comma-separated items between two brackets.
    fn sequence(
        &mut self,
        [open, close]: [u8; 2],
        mut item: impl FnMut(&mut Self) -> Result<()>,
    ) -> Result<()> {
        self.open(open)?;
        if self.peek()? == close {
            self.close();
            return Ok(());
        }
        loop {
            item(self)?;
            if !self.comma_or(close)? {
                return Ok(());
            }
        }
    }

    /// Reads a string. Returns `None` if decoding its escapes would exceed the memory budget.
    ///
    /// # Errors
    /// If the next value is not a valid string.
    #[inline]
    pub fn string(&mut self) -> Result<Option<Cow<'a, str>>> {
        let (raw, escaped) = self.raw_string(ErrorKind::Value)?;
        if !escaped {
            return Ok(Some(Cow::Borrowed(raw)));
        }
        Ok(self.decode(raw).map(Cow::Owned))
    }

    /// Reads a number and returns its text.
    ///
    /// # Errors
    /// If the next value is not a valid number.
    pub fn number(&mut self) -> Result<&'a str> {
        self.peek()?;
        let start = self.offset;
        self.accept(b"-");
        if !self.accept(b"0") {
            self.digits()?;
        }
        if self.accept(b".") {
            self.digits()?;
        }
        if self.accept(b"eE") {
            self.accept(b"+-");
            self.digits()?;
        }
        // A digit can remain only after a leading zero, as in `01`, which JSON forbids.
        if self.next().is_some_and(|byte| byte.is_ascii_digit()) {
            return Err(self.error(ErrorKind::Number));
        }
        Ok(self.since(start))
    }

    /// Reads `true` or `false`.
    ///
    /// # Errors
    /// If the next value is not a boolean.
    #[inline]
    pub fn bool(&mut self) -> Result<bool> {
        let value = self.peek()? == b't';
        self.literal(if value { "true" } else { "false" })?;
        Ok(value)
    }

    /// Reads `null`.
    ///
    /// # Errors
    /// If the next value is not `null`.
    pub fn null(&mut self) -> Result<()> {
        self.peek()?;
        self.literal("null")
    }

    /// Validates and discards the next value.
    ///
    /// # Errors
    /// If the value is not valid JSON.
    pub fn skip(&mut self) -> Result<()> {
        match self.peek()? {
            // Keys in managedFields have escapes, which would be slow to decode.
            b'{' => self.sequence(*b"{}", |reader| {
                reader.raw_key()?;
                reader.skip()
            }),
            b'[' => self.list(Self::skip),
            b'"' => self.raw_string(ErrorKind::Value).map(drop),
            b'-' | b'0'..=b'9' => self.number().map(drop),
            b't' | b'f' => self.bool().map(drop),
            _ => self.null(),
        }
    }

    /// Reads a key and its colon. The key stays escaped if decoding would exceed the memory budget. No legitimate
    /// request has enough escaped keys to exhaust the budget.
    #[inline]
    fn key(&mut self) -> Result<Cow<'a, str>> {
        let (raw, escaped) = self.raw_key()?;
        if escaped && let Some(decoded) = self.decode(raw) {
            return Ok(Cow::Owned(decoded));
        }
        Ok(Cow::Borrowed(raw))
    }

    /// Reads a key and its colon. Returns the undecoded key, and whether it has escapes.
    #[inline]
    fn raw_key(&mut self) -> Result<(&'a str, bool)> {
        self.peek()?;
        self.key_offset = self.offset;
        let (raw, escaped) = self.raw_string(ErrorKind::Key)?;
        if self.peek()? != b':' {
            return Err(self.error(ErrorKind::Colon));
        }
        self.offset += 1;
        Ok((raw, escaped))
    }

    #[inline]
    fn open(&mut self, bracket: u8) -> Result<()> {
        if self.peek()? != bracket {
            return Err(self.error(ErrorKind::Value));
        }
        if self.depth == MAX_DEPTH {
            return Err(self.error(ErrorKind::Depth));
        }
        self.offset += 1;
        self.depth += 1;
        Ok(())
    }

    /// Reads the closing bracket that was peeked.
    #[inline]
    fn close(&mut self) {
        self.offset += 1;
        self.depth -= 1;
    }

    /// Reads a comma (returns true) or the closing bracket (returns false).
    #[inline]
    fn comma_or(&mut self, bracket: u8) -> Result<bool> {
        let byte = self.peek()?;
        if byte == b',' {
            self.offset += 1;
            return Ok(true);
        }
        if byte != bracket {
            return Err(self.error(ErrorKind::CommaOrEnd));
        }
        self.close();
        Ok(false)
    }

    /// Returns the text between the quotes, and whether it has escapes.
    #[expect(
        clippy::inline_always,
        reason = "a call costs as much as scanning a typical string"
    )]
    #[inline(always)]
    fn raw_string(&mut self, expected: ErrorKind) -> Result<(&'a str, bool)> {
        if self.peek()? != b'"' {
            return Err(self.error(expected));
        }
        self.offset += 1;
        let start = self.offset;
        self.offset += plain_bytes(&self.text.as_bytes()[start..]);
        // Anything but the closing quote is an escape or an error. `escapes` tells them apart.
        let escaped = self.next() != Some(b'"');
        if escaped {
            self.escapes()?;
        }
        let raw = self.since(start);
        self.offset += 1;
        Ok((raw, escaped))
    }

    /// Advances from the first escape of a string to its closing quote.
    #[cold]
    fn escapes(&mut self) -> Result<()> {
        loop {
            match self.next() {
                Some(b'"') => return Ok(()),
                Some(b'\\') => self.escape()?,
                Some(_) => return Err(self.error(ErrorKind::Control)),
                None => return Err(self.error(ErrorKind::End)),
            }
            self.offset += plain_bytes(&self.text.as_bytes()[self.offset..]);
        }
    }

    fn escape(&mut self) -> Result<()> {
        self.offset += 1;
        let digits = if self.next() == Some(b'u') { 4 } else { 0 };
        self.one_of(b"\"\\/bfnrtu", ErrorKind::Escape)?;
        for _ in 0..digits {
            self.one_of(b"0123456789abcdefABCDEF", ErrorKind::Escape)?;
        }
        Ok(())
    }

    #[cold]
    fn decode(&mut self, raw: &str) -> Option<String> {
        // Decoding never makes a string longer.
        if !self.reserve(raw.len() + HEAP_OVERHEAD) {
            return None;
        }
        Some(unescape(raw))
    }

    fn digits(&mut self) -> Result<()> {
        self.one_of(DIGITS, ErrorKind::Number)?;
        while self.accept(DIGITS) {}
        Ok(())
    }

    /// Consumes the next byte, which must be in `bytes`.
    fn one_of(&mut self, bytes: &[u8], otherwise: ErrorKind) -> Result<()> {
        if self.accept(bytes) {
            return Ok(());
        }
        match self.next() {
            Some(_) => Err(self.error(otherwise)),
            None => Err(self.error(ErrorKind::End)),
        }
    }

    fn next(&self) -> Option<u8> {
        self.text.as_bytes().get(self.offset).copied()
    }

    /// Consumes the next byte if it is in `bytes`, and returns whether it did.
    fn accept(&mut self, bytes: &[u8]) -> bool {
        let accept = self.next().is_some_and(|byte| bytes.contains(&byte));
        self.offset += usize::from(accept);
        accept
    }

    #[inline]
    fn literal(&mut self, word: &str) -> Result<()> {
        if !self.text.as_bytes()[self.offset..].starts_with(word.as_bytes()) {
            // Input such as `tru` is cut off, not wrong.
            let ended = word.starts_with(&self.text[self.offset..]);
            return Err(self.error(if ended {
                ErrorKind::End
            } else {
                ErrorKind::Value
            }));
        }
        self.offset += word.len();
        Ok(())
    }
}

/// Strips `prefix`, which ends with an opening quote, and a string without escapes. Returns the string and the text after
/// its closing quote.
#[expect(
    clippy::inline_always,
    reason = "a constant prefix needs no call to memcmp"
)]
#[inline(always)]
pub fn plain_string_after<'a>(text: &'a str, prefix: &str) -> Option<(&'a str, &'a str)> {
    let text = text.strip_prefix(prefix)?;
    let (string, rest) = text.split_at(plain_bytes(text.as_bytes()));
    Some((string, rest.strip_prefix('"')?))
}

/// The lowest bit of each of eight bytes. Multiplying it by a byte repeats that byte eight times.
const LOW_BITS: u64 = 0x0101_0101_0101_0101;

/// Sets the high bit of each byte that is a quote, a backslash or a control character. False positives occur only after
/// the first real match.
#[inline]
fn special_bytes(word: u64) -> u64 {
    // Subtracting `n` from a byte below `n` sets its high bit, and `& !word` drops the bytes that already had it. XOR
    // turns the wanted byte into zero, which is the only byte below 1.
    let zeros = |word: u64| word.wrapping_sub(LOW_BITS) & !word;
    let quotes = zeros(word ^ (LOW_BITS * u64::from(b'"')));
    let backslashes = zeros(word ^ (LOW_BITS * u64::from(b'\\')));
    let controls = word.wrapping_sub(LOW_BITS * 0x20) & !word;
    (quotes | backslashes | controls) & (LOW_BITS << 7)
}

/// The number of bytes before the first quote, backslash or control character.
#[inline]
fn plain_bytes(bytes: &[u8]) -> usize {
    let mut offset = 0;
    while let Some(eight) = bytes[offset..].first_chunk() {
        let special = special_bytes(u64::from_le_bytes(*eight));
        if special != 0 {
            // The word is little-endian, so its lowest set bit belongs to the first match.
            return offset + special.trailing_zeros() as usize / 8;
        }
        offset += 8;
    }
    offset + last_plain_bytes(&bytes[offset..])
}

/// Like [`plain_bytes`], for a tail of fewer than eight bytes.
#[cold]
#[inline(never)]
fn last_plain_bytes(bytes: &[u8]) -> usize {
    let plain = |byte: &&u8| !matches!(byte, b'"' | b'\\' | 0..0x20);
    bytes.iter().take_while(plain).count()
}

/// Decodes a validated string. As in Go, an unpaired surrogate becomes U+FFFD.
fn unescape(raw: &str) -> String {
    // A character above U+FFFF is escaped as two UTF-16 units. Going through UTF-16 joins such pairs.
    let mut units = Vec::with_capacity(raw.len());
    let mut characters = raw.chars();
    while let Some(character) = characters.next() {
        if character != '\\' {
            units.extend_from_slice(character.encode_utf16(&mut [0; 2]));
            continue;
        }
        units.push(match characters.next().unwrap_or_default() {
            'b' => 0x8,
            'f' => 0xc,
            'n' => 0xa,
            'r' => 0xd,
            't' => 0x9,
            'u' => {
                let (digits, rest) = characters.as_str().split_at(4);
                characters = rest.chars();
                u16::from_str_radix(digits, 16).unwrap_or_default()
            }
            // A quote, a slash or a backslash.
            itself => itself as u16,
        });
    }
    let decoded = char::decode_utf16(units);
    decoded
        .map(|unit| unit.unwrap_or(char::REPLACEMENT_CHARACTER))
        .collect()
}

/// Appends `text` as a JSON string.
pub fn write_string(json: &mut Vec<u8>, text: &str) {
    // Only a text that needs escapes takes the slower way through serde.
    if plain_bytes(text.as_bytes()) < text.len() {
        serde_json::to_writer(json, text).expect("writing to a Vec can't fail");
        return;
    }
    json.reserve(text.len() + 2);
    json.push(b'"');
    json.extend_from_slice(text.as_bytes());
    json.push(b'"');
}

#[cfg(test)]
mod tests {
    use super::*;

    fn skip(text: &str) -> Result<()> {
        let mut reader = Reader::new(text);
        reader.skip()?;
        reader.end()
    }

    fn message(text: &[u8]) -> String {
        let read = Reader::of_bytes(text).and_then(|mut reader| {
            reader.skip()?;
            reader.end()
        });
        read.unwrap_err().locate(text).to_string()
    }

    fn string(text: &str) -> String {
        let mut reader = Reader::new(text);
        reader.string().unwrap().unwrap().into_owned()
    }

    #[test]
    fn an_error_has_a_line_and_a_column() {
        for (text, expected) in [
            ("", "EOF while parsing at line 1 column 1"),
            ("[1,\n 2,\n  x]", "expected value at line 3 column 3"),
            (
                "[1 2]",
                "expected a comma or the end of the list or object at line 1 column 4",
            ),
            ("{\"a\":1,}", "expected a key in quotes at line 1 column 8"),
            ("{\"a\" 1}", "expected a colon at line 1 column 6"),
            ("[01]", "invalid number at line 1 column 3"),
            ("[\"\\x\"]", "invalid escape at line 1 column 4"),
            (
                "[\"a\tb\"]",
                "a control character in a string at line 1 column 4",
            ),
            ("{} []", "trailing characters at line 1 column 4"),
            ("\u{feff}{}", "expected value at line 1 column 1"),
        ] {
            assert_eq!(message(text.as_bytes()), expected, "{text:?}");
        }
        let no_utf8 = message(b"[\n\"a\xffb\"]");
        assert_eq!(no_utf8, "invalid UTF-8 at line 2 column 3");
    }

    #[test]
    fn numbers_follow_the_json_grammar() {
        for number in ["0", "-0", "7", "-12.50", "1e5", "1E+5", "0.1e-07", "1e400"] {
            assert_eq!(Reader::new(number).number(), Ok(number));
            assert_eq!(skip(number), Ok(()), "{number}");
        }
        for text in [
            "-", "+1", "01", "-01", "1.", ".5", "1.e5", "1e", "1e+", "0x1", "NaN", "1_0",
        ] {
            assert!(skip(text).is_err(), "{text}");
        }
    }

    #[test]
    fn escapes_are_decoded_as_in_go() {
        assert_eq!(string(r#""\"\\\/\b\f\n\r\t""#), "\"\\/\u{8}\u{c}\n\r\t");
        assert_eq!(string(r#""a\u00e9\u20AC\u0000z""#), "aé€\0z");
        assert_eq!(string(r#""\ud83d\ude00!""#), "😀!");
        for (text, decoded) in [
            (r#""\ud83d""#, "\u{fffd}"),
            (r#""\ude00\ud83d\ude00""#, "\u{fffd}😀"),
            (
                r#""\ud83d\u0041\ud83dx\ud83d\n""#,
                "\u{fffd}A\u{fffd}x\u{fffd}\n",
            ),
            (r#""\ud83dé€""#, "\u{fffd}é€"),
        ] {
            assert_eq!(string(text), decoded, "{text}");
        }
    }

    #[test]
    fn a_text_is_borrowed_unless_it_has_escapes() {
        let read = |text| Reader::new(text).string().unwrap().unwrap();
        assert!(matches!(read("\"zone-a\""), Cow::Borrowed("zone-a")));
        assert!(matches!(read(r#""zone\u002da""#), Cow::Owned(text) if text == "zone-a"));
    }

    #[test]
    fn a_special_byte_is_found_at_any_offset() {
        for special in ['"', '\\', '\u{1f}', '\0'] {
            for index in 0..40 {
                let text = format!(
                    "{}{special}\u{7f}é\"\\\0{}",
                    "é".repeat(index),
                    "x".repeat(index)
                );
                assert_eq!(plain_bytes(text.as_bytes()), 2 * index, "{text:?}");
            }
        }
        let plain = " !#[]~\u{7f}é€😀".repeat(3);
        assert_eq!(plain_bytes(plain.as_bytes()), plain.len());
    }

    #[test]
    fn the_depth_limit_matches_serde_json() {
        let levels = usize::from(MAX_DEPTH);
        let nested = |levels| "[".repeat(levels) + &"]".repeat(levels);
        for levels in [levels, levels + 1] {
            let accepts = serde_json::from_str::<serde_json::Value>(&nested(levels)).is_ok();
            assert_eq!(skip(&nested(levels)).is_ok(), accepts, "{levels} levels");
        }
        assert_eq!(
            skip(&"[[],".repeat(100_000)).unwrap_err().kind,
            ErrorKind::Depth
        );
        assert_eq!(
            skip(&"{\"a\":".repeat(100_000)).unwrap_err().kind,
            ErrorKind::Depth
        );
    }

    #[test]
    fn a_string_over_the_budget_is_skipped() {
        let text = format!("\"{}\"", "\\n".repeat(MEMORY_BUDGET / 2 + 1));
        let mut reader = Reader::new(&text);
        assert_eq!(reader.string(), Ok(None));
        assert_eq!(reader.end(), Ok(()));
        assert_eq!(reader.budget(), MEMORY_BUDGET);
    }

    #[test]
    fn a_prefix_is_repeated_only_up_to_the_end_of_a_value() {
        let continues = |text, prefix| Reader::new(text).continues_with(prefix);
        assert!(continues(r#"{"a":1}"#, r#"{"a":1"#));
        assert!(continues(r#"{"a":1,"b":2}"#, r#"{"a":1"#));
        assert!(!continues(r#"{"a":12}"#, r#"{"a":1"#));
        assert!(!continues(r#"{"a":1"#, r#"{"a":1"#));
        assert!(!continues(r#"{"b":1}"#, r#"{"a":1"#));
    }
}
