//! JSON encoding and decoding of messages, configurations and HTTP responses.

use std::collections::BTreeMap;

/// A type that can be converted to and from JSON: a struct with `#[derive(weir::Json)]`, or one of its field types.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be converted to or from JSON",
    note = "derive it: #[derive(weir::Json)]"
)]
pub trait Json: Sized {
    /// The type name of messages with this value.
    const TYPENAME: &'static str = "io.weir/json";
    /// The value of a missing member.
    fn nothing() -> Self;
    /// Appends its JSON encoding.
    fn write(&self, to: &mut String);
    /// Reads the next value.
    fn read(from: &mut Parser<'_>) -> Result<Self, String>;
}

/// A struct that is encoded as a JSON object, member by member.
pub trait Object: Json {
    /// Reads a member into the value. Returns false if it has no member with this name.
    fn member(&mut self, name: &str, from: &mut Parser<'_>) -> Result<bool, String>;
}

/// Decodes a whole document into an existing value. Unknown members are skipped, or rejected if `strict` is set.
pub fn fill<T: Object>(into: &mut T, text: &str, strict: bool) -> Result<(), String> {
    let mut from = Parser::new(text);
    from.object(|name, from| {
        if into.member(name, from).map_err(|e| format!("{name}: {e}"))? {
            Ok(())
        } else if strict {
            Err(format!("unknown field {name}"))
        } else {
            from.skip()
        }
    })?;
    from.end()
}

/// Reads an object, skipping unknown members.
pub fn read_object<T: Object>(from: &mut Parser<'_>) -> Result<T, String> {
    let mut v = T::nothing();
    from.object(
        |name, from| if v.member(name, from).map_err(|e| format!("{name}: {e}"))? { Ok(()) } else { from.skip() },
    )?;
    Ok(v)
}

/// Reads a member. A null counts as missing.
pub fn read_member<T: Json>(from: &mut Parser<'_>) -> Result<T, String> {
    if from.null() { Ok(T::nothing()) } else { T::read(from) }
}

/// Writes a member with its prefix.
pub fn write_member<T: Json>(to: &mut String, comma: &str, name: &str, value: &T) {
    to.push_str(comma);
    write_text(to, name);
    to.push(':');
    value.write(to);
}

/// Returns a value as JSON.
pub fn text_of<T: Json>(value: &T) -> String {
    let mut text = String::new();
    value.write(&mut text);
    text
}

/// Decodes a whole document.
pub fn parse<T: Json>(text: &str) -> Result<T, String> {
    let mut from = Parser::new(text);
    let v = T::read(&mut from)?;
    from.end()?;
    Ok(v)
}

const MAX_DEPTH: u32 = 256;

/// A JSON reader.
pub struct Parser<'a> {
    text: &'a str,
    at: usize,
    depth: u32,
}

impl<'a> Parser<'a> {
    #[doc(hidden)]
    pub fn new(text: &'a str) -> Self {
        Self { text, at: 0, depth: 0 }
    }

    fn peek(&mut self) -> u8 {
        let rest = &self.text.as_bytes()[self.at..];
        self.at += rest.iter().take_while(|b| matches!(b, b' ' | b'\t' | b'\n' | b'\r')).count();
        self.text.as_bytes().get(self.at).copied().unwrap_or(0)
    }

    fn wrong<T>(&self, want: &str) -> Result<T, String> {
        let rest = self.text.get(self.at..).unwrap_or_default();
        let shown: String = rest.chars().take(20).collect();
        Err(if shown.is_empty() {
            format!("expected {want}, got the end of the input")
        } else {
            format!("expected {want}, got {shown}")
        })
    }

    fn mark(&mut self, c: u8, want: &str) -> Result<(), String> {
        if self.peek() != c {
            return self.wrong(want);
        }
        self.at += 1;
        Ok(())
    }

    fn word(&mut self, word: &str) -> bool {
        self.peek();
        let found = self.text[self.at..].starts_with(word);
        if found {
            self.at += word.len();
        }
        found
    }

    /// Consumes the next value if it is null.
    pub fn null(&mut self) -> bool {
        self.word("null")
    }

    fn end(&mut self) -> Result<(), String> {
        if self.peek() == 0 && self.at == self.text.len() { Ok(()) } else { self.wrong("the end of the input") }
    }

    /// Reads a string.
    pub fn text(&mut self) -> Result<String, String> {
        self.mark(b'"', "a text")?;
        let mut s = String::new();
        loop {
            let rest = &self.text[self.at..];
            let Some(n) = rest.find(['"', '\\']) else {
                return self.wrong("a closing quote");
            };
            s.push_str(&rest[..n]);
            self.at += n + 1;
            if rest.as_bytes()[n] == b'"' {
                return Ok(s);
            }
            let c = self.text.as_bytes().get(self.at).copied().unwrap_or(0);
            self.at += 1;
            s.push(match c {
                b'"' | b'\\' | b'/' => c as char,
                b'b' => '\u{8}',
                b'f' => '\u{c}',
                b'n' => '\n',
                b'r' => '\r',
                b't' => '\t',
                b'u' => self.escaped()?,
                _ => return Err("invalid escape sequence".to_owned()),
            });
        }
    }

    fn unit(&mut self) -> Option<u32> {
        let unit = u32::from_str_radix(self.text.get(self.at..self.at + 4)?, 16).ok()?;
        self.at += 4;
        Some(unit)
    }

    fn escaped(&mut self) -> Result<char, String> {
        let wrong = || "the escape \\u requires four hexadecimal digits".to_owned();
        let high = self.unit().ok_or_else(wrong)?;
        if !(0xd800..0xdc00).contains(&high) || !self.text[self.at..].starts_with("\\u") {
            return Ok(char::from_u32(high).unwrap_or(char::REPLACEMENT_CHARACTER));
        }
        self.at += 2;
        let low = self.unit().ok_or_else(wrong)?;
        let both = 0x1_0000 + ((high - 0xd800) << 10) + (low.wrapping_sub(0xdc00) & 0x3ff);
        Ok(char::from_u32(both).unwrap_or(char::REPLACEMENT_CHARACTER))
    }

    /// Returns the literal text of a number.
    pub fn number(&mut self) -> Result<&'a str, String> {
        self.peek();
        let rest = &self.text[self.at..];
        let n = rest.bytes().take_while(|b| matches!(b, b'0'..=b'9' | b'-' | b'+' | b'.' | b'e' | b'E')).count();
        if n == 0 {
            return self.wrong("a number");
        }
        self.at += n;
        Ok(&rest[..n])
    }

    pub(crate) fn number_or_text(&mut self) -> Result<String, String> {
        if self.peek() == b'"' { self.text() } else { self.number().map(str::to_owned) }
    }

    fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> Result<T, String>) -> Result<T, String> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(format!("the JSON is nested more than {MAX_DEPTH} levels deep"));
        }
        let v = read(self);
        self.depth -= 1;
        v
    }

    /// Reads an object: `member` reads each value.
    pub fn object(&mut self, mut member: impl FnMut(&str, &mut Self) -> Result<(), String>) -> Result<(), String> {
        self.nested(|p| {
            p.mark(b'{', "an object")?;
            if p.peek() == b'}' {
                return p.mark(b'}', "");
            }
            loop {
                let name = p.text()?;
                p.mark(b':', "a colon")?;
                member(&name, p)?;
                if p.peek() != b',' {
                    return p.mark(b'}', "a comma or the end of an object");
                }
                p.at += 1;
            }
        })
    }

    /// Reads a list: `item` reads each value.
    pub fn list(&mut self, mut item: impl FnMut(&mut Self) -> Result<(), String>) -> Result<(), String> {
        self.nested(|p| {
            p.mark(b'[', "a list")?;
            if p.peek() == b']' {
                return p.mark(b']', "");
            }
            loop {
                item(p)?;
                if p.peek() != b',' {
                    return p.mark(b']', "a comma or the end of a list");
                }
                p.at += 1;
            }
        })
    }

    /// Skips the next value.
    pub fn skip(&mut self) -> Result<(), String> {
        match self.peek() {
            b'{' => self.object(|_, p| p.skip()),
            b'[' => self.list(Self::skip),
            b'"' => self.text().map(drop),
            b't' | b'f' | b'n' => {
                if self.word("true") || self.word("false") || self.word("null") {
                    Ok(())
                } else {
                    self.wrong("a value")
                }
            }
            _ => self.number().map(drop),
        }
    }
}

/// Appends a quoted string.
pub fn write_text(to: &mut String, text: &str) {
    to.push('"');
    for c in text.chars() {
        match c {
            '"' | '\\' => to.extend(['\\', c]),
            '\n' => to.push_str("\\n"),
            '\t' => to.push_str("\\t"),
            c if c < ' ' => to.push_str(&format!("\\u{:04x}", c as u32)),
            c => to.push(c),
        }
    }
    to.push('"');
}

macro_rules! numbers {
    ($($t:ty),*) => { $(impl Json for $t {
        fn nothing() -> Self {
            Self::default()
        }

        fn write(&self, to: &mut String) {
            to.push_str(&self.to_string());
        }

        fn read(from: &mut Parser<'_>) -> Result<Self, String> {
            let text = from.number()?;
            text.parse().map_err(|_| format!(concat!("{} is not a valid ", stringify!($t)), text))
        }
    })* };
}
numbers!(i8, i16, i32, i64, u8, u16, u32, u64, usize);

macro_rules! floats {
    ($($t:ty),*) => { $(impl Json for $t {
        fn nothing() -> Self {
            0.0
        }

        fn write(&self, to: &mut String) {
            to.push_str(&if self.is_finite() { self.to_string() } else { "null".to_owned() });
        }

        fn read(from: &mut Parser<'_>) -> Result<Self, String> {
            let text = from.number()?;
            text.parse().map_err(|_| format!("{text} is not a number"))
        }
    })* };
}
floats!(f32, f64);

impl Json for bool {
    fn nothing() -> Self {
        false
    }

    fn write(&self, to: &mut String) {
        to.push_str(if *self { "true" } else { "false" });
    }

    fn read(from: &mut Parser<'_>) -> Result<Self, String> {
        if from.word("true") {
            return Ok(true);
        }
        if from.word("false") { Ok(false) } else { from.wrong("true or false") }
    }
}

impl Json for String {
    fn nothing() -> Self {
        Self::new()
    }

    fn write(&self, to: &mut String) {
        write_text(to, self);
    }

    fn read(from: &mut Parser<'_>) -> Result<Self, String> {
        from.text()
    }
}

impl<T: Json> Json for Option<T> {
    fn nothing() -> Self {
        None
    }

    fn write(&self, to: &mut String) {
        match self {
            Some(v) => v.write(to),
            None => to.push_str("null"),
        }
    }

    fn read(from: &mut Parser<'_>) -> Result<Self, String> {
        if from.null() { Ok(None) } else { T::read(from).map(Some) }
    }
}

impl<T: Json> Json for Vec<T> {
    fn nothing() -> Self {
        Self::new()
    }

    fn write(&self, to: &mut String) {
        to.push('[');
        for (i, v) in self.iter().enumerate() {
            if i > 0 {
                to.push(',');
            }
            v.write(to);
        }
        to.push(']');
    }

    fn read(from: &mut Parser<'_>) -> Result<Self, String> {
        let mut all = Self::new();
        from.list(|p| {
            all.push(T::read(p)?);
            Ok(())
        })?;
        Ok(all)
    }
}

impl<T: Json> Json for BTreeMap<String, T> {
    fn nothing() -> Self {
        Self::new()
    }

    fn write(&self, to: &mut String) {
        to.push('{');
        for (i, (k, v)) in self.iter().enumerate() {
            if i > 0 {
                to.push(',');
            }
            write_text(to, k);
            to.push(':');
            v.write(to);
        }
        to.push('}');
    }

    fn read(from: &mut Parser<'_>) -> Result<Self, String> {
        let mut all = Self::new();
        from.object(|name, p| {
            all.insert(name.to_owned(), T::read(p)?);
            Ok(())
        })?;
        Ok(all)
    }
}

const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/// Encodes bytes for JSON.
#[cfg(not(target_family = "wasm"))] // only a host or a harness encodes
pub fn to_base64(bytes: &[u8]) -> String {
    let mut s = String::with_capacity(bytes.len().div_ceil(3) * 4);
    for three in bytes.chunks(3) {
        let v = three.iter().fold(0u32, |v, &b| v << 8 | u32::from(b)) << (8 * (3 - three.len()));
        for i in 0..4 {
            s.push(if i <= three.len() { DIGITS[(v >> (18 - 6 * i) & 63) as usize] as char } else { '=' });
        }
    }
    s
}

/// Decodes bytes from JSON.
pub fn from_base64(text: &str) -> Result<Vec<u8>, String> {
    let (mut bytes, mut v, mut bits) = (Vec::with_capacity(text.len() / 4 * 3), 0u32, 0);
    for c in text.trim_end_matches('=').bytes() {
        let digit = DIGITS.iter().position(|&d| d == c).ok_or("invalid base64")?;
        v = v << 6 | digit as u32;
        bits += 6;
        if bits >= 8 {
            bits -= 8;
            bytes.push((v >> bits) as u8);
        }
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_round_trip() {
        type All = BTreeMap<String, Vec<Option<String>>>;
        let text = r#"{"a":["ü\n\"\\",null],"b":[]}"#;
        let v: All = parse(text).unwrap();
        let mut again = String::new();
        v.write(&mut again);
        assert_eq!(again, text);
        assert_eq!(parse::<String>(r#" "\ud83d\ude82\u00fc" "#).unwrap(), "🚂ü");
        assert_eq!(parse::<Vec<i8>>("[1, -128]").unwrap(), [1, -128]);
    }

    #[test]
    fn invalid_json_is_rejected_with_a_reason() {
        for (text, why) in [
            ("[1,", "expected a number, got the end of the input"),
            ("[300]", "300 is not a valid i8"),
            ("[1] x", "expected the end of the input, got x"),
            ("{}", "expected a list, got {}"),
        ] {
            assert_eq!(parse::<Vec<i8>>(text), Err(why.to_owned()), "{text}");
        }
        assert!(Parser::new(&"[".repeat(100_000)).skip().is_err());
    }

    #[test]
    fn bytes_round_trip_through_base64() {
        for (bytes, text) in [("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foobar", "Zm9vYmFy")] {
            assert_eq!(to_base64(bytes.as_bytes()), text);
            assert_eq!(from_base64(text).unwrap(), bytes.as_bytes());
        }
    }
}
