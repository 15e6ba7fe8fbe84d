//! A JSON pull parser that builds only the values that the caller requests.
//!
//! A [`Reader`] accepts what `serde_json` accepts and refuses what it refuses, whether a value is used or skipped. What a
//! body can make it hold is bounded: nesting by [`DEEPEST`], lists and decoded texts by an [allowance](Reader::afford)
//! that their readers draw on.

use std::borrow::Cow;

/// How deep lists and objects may be nested, as in `serde_json`.
pub const DEEPEST: u8 = 127;

/// How many bytes may be held beside the text itself. Two slices of 1,000 endpoints with 100 addresses each take six
/// million.
const ALLOWANCE: usize = 8 << 20;

const DIGITS: &[u8] = b"0123456789";

/// What a decoded text takes beside its bytes: its place in the heap.
const HEAP_ENTRY: usize = 32;

/// Why parsing failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// A byte that is not UTF-8.
    #[error("a byte that is no UTF-8")]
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
    /// There are more levels than [`DEEPEST`].
    #[error("too many levels of lists and objects")]
    Depth,
    /// The input continues after the top-level value.
    #[error("trailing characters")]
    Trailing,
    /// There is more to decode than may be held.
    #[error("more escapes and lists than there is room for")]
    Memory,
    /// A field has the wrong type. Holds the field's name and the expected type.
    #[error("{0} is not {1}")]
    Type(&'static str, &'static str),
}

/// A parse error with a byte offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fault {
    problem: Problem,
    at: usize,
}

impl Fault {
    /// The fault as people look for it in `text`. No piece of the text is repeated.
    pub fn locate(self, text: &[u8]) -> Error {
        let before = &text[..self.at.min(text.len())];
        let line_start = memchr::memrchr(b'\n', before).map_or(0, |newline| newline + 1);
        Error {
            problem: self.problem,
            line: memchr::memchr_iter(b'\n', before).count() + 1,
            column: before.len() - line_start + 1,
        }
    }
}

/// A parse error with a line and column, both starting at 1.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{problem} at line {line} column {column}")]
pub struct Error {
    problem: Problem,
    line: usize,
    column: usize,
}

/// What reading gives.
pub type Result<T> = std::result::Result<T, Fault>;

/// A cursor over JSON text.
#[derive(Debug)]
pub struct Reader<'a> {
    text: &'a str,
    at: usize,
    depth: u8,
    member: usize,
    allowance: usize,
}

impl<'a> Reader<'a> {
    /// A reader at the beginning of `text`.
    pub fn new(text: &'a str) -> Self {
        Self {
            text,
            at: 0,
            depth: 0,
            member: 0,
            allowance: ALLOWANCE,
        }
    }

    /// A reader at the beginning of `bytes`.
    ///
    /// # Errors
    /// If the bytes are not UTF-8.
    pub fn of_bytes(bytes: &'a [u8]) -> Result<Self> {
        let text = std::str::from_utf8(bytes).map_err(|error| Fault {
            problem: Problem::NotUtf8,
            at: error.valid_up_to(),
        })?;
        Ok(Self::new(text))
    }

    /// Where it is, in bytes from the beginning.
    pub fn at(&self) -> usize {
        self.at
    }

    /// The offset of the most recently read object key.
    pub fn member(&self) -> usize {
        self.member
    }

    /// The text from `start` to the current position.
    pub fn since(&self, start: usize) -> &'a str {
        &self.text[start..self.at]
    }

    /// The bytes that may still be held.
    pub fn allowance(&self) -> usize {
        self.allowance
    }

    /// Whether so many bytes more may be held; they are taken from the allowance.
    pub fn afford(&mut self, bytes: usize) -> bool {
        let left = self.allowance.checked_sub(bytes);
        self.allowance = left.unwrap_or(self.allowance);
        left.is_some()
    }

    /// An error at the current position.
    #[cold]
    pub fn fault(&self, problem: Problem) -> Fault {
        Fault {
            problem,
            at: self.at,
        }
    }

    /// Skips whitespace and returns the next byte without consuming it.
    ///
    /// # Errors
    /// At the end of the input.
    #[inline]
    pub fn peek(&mut self) -> Result<u8> {
        while let Some(&byte) = self.text.as_bytes().get(self.at) {
            if !matches!(byte, b' ' | b'\n' | b'\t' | b'\r') {
                return Ok(byte);
            }
            self.at += 1;
        }
        Err(self.fault(Problem::End))
    }

    /// Expects the end of the input.
    ///
    /// # Errors
    /// If anything but whitespace remains.
    pub fn end(&mut self) -> Result<()> {
        match self.peek() {
            Ok(_) => Err(self.fault(Problem::Trailing)),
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

    /// Reads on in an object from the end of a value, which must be that of a member read as such by another
    /// `object` of the same text at the same depth, and which `prefix` (from the opening bracket on) repeats.
    ///
    /// # Errors
    /// As [`Self::object`].
    #[inline]
    pub fn object_after(
        &mut self,
        prefix: &str,
        member: impl FnMut(&mut Self, Cow<'a, str>) -> Result<()>,
    ) -> Result<()> {
        debug_assert!(
            self.goes_on_with(prefix),
            "the text is what was read before"
        );
        self.at += prefix.len();
        self.depth += 1;
        if self.comma_or(b'}')? {
            self.members(member)?;
        }
        Ok(())
    }

    /// Whether the text goes on with `prefix` and then a comma or the end of an object: no value in `prefix` could be
    /// read as a part of a longer one.
    pub fn goes_on_with(&self, prefix: &str) -> bool {
        let rest = &self.text.as_bytes()[self.at..];
        matches!(rest.get(prefix.len()), Some(b',' | b'}')) && rest.starts_with(prefix.as_bytes())
    }

    /// Skips `value` if it comes next, and returns whether it did. `value` must have been parsed at the same depth
    /// before.
    #[inline]
    pub fn repeat(&mut self, value: &str) -> bool {
        let repeats = self.goes_on_with(value);
        if repeats {
            self.at += value.len();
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
    pub fn list(&mut self, mut item: impl FnMut(&mut Self) -> Result<()>) -> Result<()> {
        self.open(b'[')?;
        if self.peek()? == b']' {
            self.close();
            return Ok(());
        }
        loop {
            item(self)?;
            if !self.comma_or(b']')? {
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
        let (raw, escaped) = self.raw_string(Problem::Value)?;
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
        let start = self.at;
        self.takes(b"-");
        if !self.takes(b"0") {
            self.digits()?;
        }
        if self.takes(b".") {
            self.digits()?;
        }
        if self.takes(b"eE") {
            self.takes(b"+-");
            self.digits()?;
        }
        if self.next().is_some_and(|byte| byte.is_ascii_digit()) {
            return Err(self.fault(Problem::Number));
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
        self.word(if value { "true" } else { "false" })?;
        Ok(value)
    }

    /// Reads `null`.
    ///
    /// # Errors
    /// If the next value is not `null`.
    pub fn null(&mut self) -> Result<()> {
        self.peek()?;
        self.word("null")
    }

    /// Validates and discards the next value.
    ///
    /// # Errors
    /// If the value is not valid JSON.
    pub fn skip(&mut self) -> Result<()> {
        match self.peek()? {
            b'{' => self.object(|reader, _| reader.skip()),
            b'[' => self.list(Self::skip),
            b'"' => self.raw_string(Problem::Value).map(drop),
            b'-' | b'0'..=b'9' => self.number().map(drop),
            b't' | b'f' => self.bool().map(drop),
            _ => self.null(),
        }
    }

    /// Reads a key and its colon. The key stays escaped if decoding would exceed the memory budget. No legitimate
    /// request has keys of that size or number.
    #[inline]
    fn key(&mut self) -> Result<Cow<'a, str>> {
        self.peek()?;
        self.member = self.at;
        let (raw, escaped) = self.raw_string(Problem::Key)?;
        if self.peek()? != b':' {
            return Err(self.fault(Problem::Colon));
        }
        self.at += 1;
        let decoded = if escaped { self.decode(raw) } else { None };
        Ok(decoded.map_or(Cow::Borrowed(raw), Cow::Owned))
    }

    /// Reads an opening bracket.
    #[inline]
    fn open(&mut self, bracket: u8) -> Result<()> {
        if self.peek()? != bracket {
            return Err(self.fault(Problem::Value));
        }
        if self.depth == DEEPEST {
            return Err(self.fault(Problem::Depth));
        }
        self.at += 1;
        self.depth += 1;
        Ok(())
    }

    /// Reads the closing bracket that was peeked.
    #[inline]
    fn close(&mut self) {
        self.at += 1;
        self.depth -= 1;
    }

    /// Reads a comma (returns true) or the closing bracket (returns false).
    #[inline]
    fn comma_or(&mut self, bracket: u8) -> Result<bool> {
        let byte = self.peek()?;
        if byte == b',' {
            self.at += 1;
            return Ok(true);
        }
        if byte != bracket {
            return Err(self.fault(Problem::CommaOrEnd));
        }
        self.close();
        Ok(false)
    }

    /// Returns the text between the quotes, and whether it has escapes.
    #[inline]
    fn raw_string(&mut self, expected: Problem) -> Result<(&'a str, bool)> {
        if self.peek()? != b'"' {
            return Err(self.fault(expected));
        }
        self.at += 1;
        let start = self.at;
        self.at += plain_bytes(&self.text.as_bytes()[start..]);
        let escaped = self.next() != Some(b'"');
        if escaped {
            self.escapes()?;
        }
        let raw = self.since(start);
        self.at += 1;
        Ok((raw, escaped))
    }

    /// Advances from the first escape of a string to its closing quote.
    #[cold]
    fn escapes(&mut self) -> Result<()> {
        loop {
            match self.next() {
                Some(b'"') => return Ok(()),
                Some(b'\\') => self.escape()?,
                Some(_) => return Err(self.fault(Problem::Control)),
                None => return Err(self.fault(Problem::End)),
            }
            self.at += plain_bytes(&self.text.as_bytes()[self.at..]);
        }
    }

    fn escape(&mut self) -> Result<()> {
        self.at += 1;
        let digits = if self.next() == Some(b'u') { 4 } else { 0 };
        self.one_of(b"\"\\/bfnrtu", Problem::Escape)?;
        (0..digits).try_for_each(|_| self.one_of(b"0123456789abcdefABCDEF", Problem::Escape))
    }

    #[cold]
    fn decode(&mut self, raw: &str) -> Option<String> {
        self.afford(raw.len() + HEAP_ENTRY).then(|| unescape(raw))
    }

    fn digits(&mut self) -> Result<()> {
        self.one_of(DIGITS, Problem::Number)?;
        while self.takes(DIGITS) {}
        Ok(())
    }

    /// Reads a byte that must be one of these.
    fn one_of(&mut self, bytes: &[u8], otherwise: Problem) -> Result<()> {
        if self.takes(bytes) {
            return Ok(());
        }
        Err(self.fault(self.next().map_or(Problem::End, |_| otherwise)))
    }

    fn next(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    /// Reads a byte if it is one of these; whether it was.
    fn takes(&mut self, bytes: &[u8]) -> bool {
        let takes = self.next().is_some_and(|byte| bytes.contains(&byte));
        self.at += usize::from(takes);
        takes
    }

    #[inline]
    fn word(&mut self, word: &str) -> Result<()> {
        if !self.text.as_bytes()[self.at..].starts_with(word.as_bytes()) {
            let ended = word.starts_with(&self.text[self.at..]);
            return Err(self.fault(if ended { Problem::End } else { Problem::Value }));
        }
        self.at += word.len();
        Ok(())
    }
}

const EACH: u64 = 0x0101_0101_0101_0101;

/// Sets the high bit of each byte that is a quote, a backslash or a control character. False positives occur only after
/// the first real match.
#[inline]
fn special_bytes(word: u64) -> u64 {
    let zeros = |word: u64| word.wrapping_sub(EACH) & !word;
    let quotes = zeros(word ^ (EACH * u64::from(b'"')));
    let backslashes = zeros(word ^ (EACH * u64::from(b'\\')));
    let controls = word.wrapping_sub(EACH * 0x20) & !word;
    (quotes | backslashes | controls) & (EACH << 7)
}

/// The number of bytes before the first quote, backslash or control character.
#[inline]
fn plain_bytes(bytes: &[u8]) -> usize {
    let mut at = 0;
    while let Some(eight) = bytes[at..].first_chunk() {
        let special = special_bytes(u64::from_le_bytes(*eight));
        if special != 0 {
            return at + special.trailing_zeros() as usize / 8;
        }
        at += 8;
    }
    at + last_plain_bytes(&bytes[at..])
}

/// The same for the last few bytes of a text.
#[cold]
#[inline(never)]
fn last_plain_bytes(bytes: &[u8]) -> usize {
    let plain = |byte: &&u8| !matches!(byte, b'"' | b'\\' | 0..0x20);
    bytes.iter().take_while(plain).count()
}

/// Decodes a validated string. As in Go, an unpaired surrogate becomes U+FFFD.
fn unescape(raw: &str) -> String {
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
            // A quote or a slash.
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
    if plain_bytes(text.as_bytes()) < text.len() {
        serde_json::to_writer(json, text).expect("memory takes all writes");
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

    fn told(text: &[u8]) -> String {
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
    fn a_fault_is_told_with_its_place() {
        for (text, sentence) in [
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
            assert_eq!(told(text.as_bytes()), sentence, "{text:?}");
        }
        let no_utf8 = told(b"[\n\"a\xffb\"]");
        assert_eq!(no_utf8, "a byte that is no UTF-8 at line 2 column 3");
    }

    #[test]
    fn numbers_are_those_of_json() {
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
    fn escapes_are_decoded_as_gos_decoder_does() {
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
    fn a_special_byte_is_found_wherever_it_stands() {
        for special in ['"', '\\', '\u{1f}', '\0'] {
            for place in 0..40 {
                let text = format!(
                    "{}{special}\u{7f}é\"\\\0{}",
                    "é".repeat(place),
                    "x".repeat(place)
                );
                assert_eq!(plain_bytes(text.as_bytes()), 2 * place, "{text:?}");
            }
        }
        let plain = " !#[]~\u{7f}é€😀".repeat(3);
        assert_eq!(plain_bytes(plain.as_bytes()), plain.len());
    }

    #[test]
    fn nesting_ends_where_serde_json_ends_it() {
        let levels = usize::from(DEEPEST);
        let nested = |levels| "[".repeat(levels) + &"]".repeat(levels);
        for levels in [levels, levels + 1] {
            let accepts = serde_json::from_str::<serde_json::Value>(&nested(levels)).is_ok();
            assert_eq!(skip(&nested(levels)).is_ok(), accepts, "{levels} levels");
        }
        assert_eq!(
            skip(&"[[],".repeat(100_000)).unwrap_err().problem,
            Problem::Depth
        );
        assert_eq!(
            skip(&"{\"a\":".repeat(100_000)).unwrap_err().problem,
            Problem::Depth
        );
    }

    #[test]
    fn what_can_not_be_held_is_read_all_the_same() {
        let text = format!("\"{}\"", "\\n".repeat(ALLOWANCE / 2 + 1));
        let mut reader = Reader::new(&text);
        assert_eq!(reader.string(), Ok(None));
        assert_eq!(reader.end(), Ok(()));
        assert_eq!(reader.allowance(), ALLOWANCE);
    }

    #[test]
    fn a_prefix_is_repeated_only_up_to_the_end_of_a_value() {
        let goes_on = |text, prefix| Reader::new(text).goes_on_with(prefix);
        assert!(goes_on(r#"{"a":1}"#, r#"{"a":1"#));
        assert!(goes_on(r#"{"a":1,"b":2}"#, r#"{"a":1"#));
        assert!(!goes_on(r#"{"a":12}"#, r#"{"a":1"#));
        assert!(!goes_on(r#"{"a":1"#, r#"{"a":1"#));
        assert!(!goes_on(r#"{"b":1}"#, r#"{"a":1"#));
    }
}
