//! The stored format of state (abi/README.md, section 4): rows of fields with IDs that are stable across versions.

use std::collections::BTreeMap;

use crate::abi;
use crate::buffer::Buffer;
use crate::column::Column;

/// A reader of a stored value.
pub struct Reader<'a> {
    bytes: &'a [u8], // can extend past the value, so that words can be read at its end
    at: usize,
    end: usize,
}

/// The value does not have the declared type, or is corrupt.
#[derive(Debug)]
pub struct Misfit;

type Result<T> = std::result::Result<T, Misfit>;

impl<'a> Reader<'a> {
    pub fn new(bytes: &'a [u8]) -> Self {
        Self { bytes, at: 0, end: bytes.len() }
    }

    /// Returns a reader of one value within a larger buffer.
    #[inline]
    pub fn within(bytes: &'a [u8], from: usize, to: usize) -> Self {
        Self { bytes, at: from, end: to }
    }

    pub fn is_empty(&self) -> bool {
        self.at >= self.end
    }

    /// Reads a varint that usually has one byte.
    #[inline(always)]
    fn short(&mut self) -> Result<u64> {
        match self.bytes.get(self.at) {
            Some(&b) if b < 0x80 => {
                self.at += 1;
                Ok(u64::from(b))
            }
            _ => self.long(),
        }
    }

    /// Reads a varint of any length, eight bytes at a time, because a loop would be mispredicted.
    #[inline(always)]
    pub fn uvarint(&mut self) -> Result<u64> {
        if let Some(word) = self.bytes.get(self.at..).and_then(|rest| rest.first_chunk::<8>()) {
            let mut x = u64::from_le_bytes(*word);
            let stop = !x & 0x8080_8080_8080_8080;
            if stop != 0 {
                let last = stop.isolate_lowest_one(); // the top bit of the last byte
                x &= (last | (last - 1)) & 0x7f7f_7f7f_7f7f_7f7f;
                x = (x & 0x007f_007f_007f_007f) | (x & 0x7f00_7f00_7f00_7f00) >> 1;
                x = (x & 0x0000_3fff_0000_3fff) | (x & 0x3fff_0000_3fff_0000) >> 2;
                self.at += stop.trailing_zeros() as usize / 8 + 1;
                return Ok((x & 0x0fff_ffff) | (x & 0x0fff_ffff_0000_0000) >> 4);
            }
        }
        self.long()
    }

    /// Reads a varint byte by byte, if it is long or at the end of the buffer.
    #[cold]
    fn long(&mut self) -> Result<u64> {
        let rest = self.bytes.get(self.at..).ok_or(Misfit)?;
        let mut v = 0;
        for (i, &b) in rest.iter().take(10).enumerate() {
            if i == 9 && b > 1 {
                return Err(Misfit); // exceeds 64 bits
            }
            v |= u64::from(b & 0x7f) << (7 * i);
            if b < 0x80 {
                self.at += i + 1;
                return Ok(v);
            }
        }
        Err(Misfit)
    }

    #[inline(always)]
    pub fn int(&mut self, wire: u32) -> Result<i64> {
        if wire != abi::WIRE_VARINT {
            return Err(Misfit);
        }
        let v = self.uvarint()?;
        Ok((v >> 1) as i64 ^ -((v & 1) as i64))
    }

    fn take<const N: usize>(&mut self) -> Result<[u8; N]> {
        let v = self.bytes.get(self.at..self.end).and_then(|b| b.first_chunk()).ok_or(Misfit)?;
        self.at += N;
        Ok(*v)
    }

    pub fn bytes(&mut self, wire: u32) -> Result<&'a [u8]> {
        if wire != abi::WIRE_BYTES {
            return Err(Misfit);
        }
        let n = usize::try_from(self.uvarint()?).map_err(|_| Misfit)?;
        let to = self.at.checked_add(n).filter(|&to| to <= self.end).ok_or(Misfit)?;
        let v = self.bytes.get(self.at..to).ok_or(Misfit)?;
        self.at = to;
        Ok(v)
    }

    pub fn skip(&mut self, wire: u32) -> Result<()> {
        match wire {
            abi::WIRE_VARINT => self.uvarint().map(drop),
            abi::WIRE_FIXED64 => self.take::<8>().map(drop),
            abi::WIRE_BYTES => self.bytes(wire).map(drop),
            abi::WIRE_DECIMAL => self.uvarint().and_then(|_| self.take::<16>()).map(drop),
            abi::WIRE_FIXED32 => self.take::<4>().map(drop),
            _ => Err(Misfit),
        }
    }

    /// Reads a row. `field` reads the value for an ID, or reports that the ID is unknown.
    #[inline(always)]
    pub fn row(&mut self, mut field: impl FnMut(u32, u32, &mut Self) -> Result<bool>) -> Result<()> {
        let mut before = 0;
        while !self.is_empty() {
            let tag = self.short()?;
            let (id, wire) = (tag >> 3, (tag & 7) as u32);
            if id <= before || id > u64::from(abi::MAX_FIELD_ID) {
                return Err(Misfit);
            }
            before = id;
            if !field(id as u32, wire, self)? {
                self.skip(wire)?;
            }
        }
        if self.at == self.end { Ok(()) } else { Err(Misfit) }
    }
}

/// A value that state can contain. It owns its data, because it outlives the call.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be stored in state",
    note = "state supports the same types as columns, but must own its strings: use String instead of &str"
)]
pub trait Stored: Column + 'static {
    const WIRE: u32;
    /// The value of a missing field.
    fn nothing() -> Self;
    fn put(&self, to: &mut Buffer);
    fn take(from: &mut Reader<'_>, wire: u32) -> Result<Self>;

    #[inline(always)]
    fn put_field(&self, id: u32, to: &mut Buffer) {
        to.uvarint(u64::from(id << 3 | Self::WIRE));
        self.put(to);
    }

    /// Writes an element of a list, or a value of a map.
    fn put_element(&self, to: &mut Buffer) {
        to.byte(1);
        self.put(to);
    }

    /// Writes the type as a top-level row: the fields of a struct, or the field 1 for any other type.
    fn write_row(to: &mut String, _placed: &mut Vec<u32>) {
        write_field::<Self>(to, 1, "value");
    }

    fn put_row(&self, to: &mut Buffer) {
        self.put_field(1, to);
    }

    fn take_row(mut from: Reader<'_>) -> Result<Self> {
        let mut v = Self::nothing();
        from.row(|id, wire, from| {
            if id == 1 {
                v = Self::take(from, wire)?;
            }
            Ok(id == 1)
        })?;
        Ok(v)
    }

    fn take_element(from: &mut Reader<'_>) -> Result<Self> {
        match from.take::<1>()? {
            [0] => Ok(Self::nothing()),
            [1] => Self::take(from, Self::WIRE),
            _ => Err(Misfit),
        }
    }
}

/// Returns the zigzag encoding of a number, which keeps small magnitudes small.
fn zigzag(v: i64) -> u64 {
    (v << 1 ^ v >> 63) as u64
}

macro_rules! integers {
    ($($t:ty),*) => { $(impl Stored for $t {
        const WIRE: u32 = abi::WIRE_VARINT;

        fn nothing() -> Self {
            0
        }

        #[inline(always)]
        fn put(&self, to: &mut Buffer) {
            to.uvarint(zigzag(i64::from(*self)));
        }

        #[inline(always)]
        fn take(from: &mut Reader<'_>, wire: u32) -> Result<Self> {
            Self::try_from(from.int(wire)?).map_err(|_| Misfit)
        }
    })* };
}
integers!(i8, i16, i32, i64);

/// Implements state for a wrapper of another type.
macro_rules! stored_as {
    ($t:ty, $inner:ty, $of:expr, $to:expr) => {
        impl Stored for $t {
            const WIRE: u32 = <$inner as Stored>::WIRE;

            fn nothing() -> Self {
                $to(<$inner as Stored>::nothing())
            }

            #[inline]
            fn put(&self, to: &mut Buffer) {
                ($of(*self) as $inner).put(to);
            }

            #[inline]
            fn take(from: &mut Reader<'_>, wire: u32) -> std::result::Result<Self, Misfit> {
                <$inner as Stored>::take(from, wire).map($to)
            }
        }
    };
}
pub(crate) use stored_as;

impl Stored for bool {
    const WIRE: u32 = abi::WIRE_VARINT;

    fn nothing() -> Self {
        false
    }

    fn put(&self, to: &mut Buffer) {
        to.uvarint(zigzag(i64::from(*self)));
    }

    fn take(from: &mut Reader<'_>, wire: u32) -> Result<Self> {
        match from.int(wire)? {
            0 => Ok(false),
            1 => Ok(true),
            _ => Err(Misfit),
        }
    }
}

impl Stored for f32 {
    const WIRE: u32 = abi::WIRE_FIXED32;

    fn nothing() -> Self {
        0.0
    }

    fn put(&self, to: &mut Buffer) {
        to.put(&self.to_le_bytes());
    }

    fn take(from: &mut Reader<'_>, wire: u32) -> Result<Self> {
        if wire == Self::WIRE { from.take().map(f32::from_le_bytes) } else { Err(Misfit) }
    }
}

impl Stored for f64 {
    const WIRE: u32 = abi::WIRE_FIXED64;

    fn nothing() -> Self {
        0.0
    }

    fn put(&self, to: &mut Buffer) {
        to.put(&self.to_le_bytes());
    }

    fn take(from: &mut Reader<'_>, wire: u32) -> Result<Self> {
        match wire {
            abi::WIRE_FIXED64 => from.take().map(f64::from_le_bytes),
            _ => f32::take(from, wire).map(f64::from),
        }
    }
}

/// The value of a decimal with its scale, which must still be the declared one.
pub fn put_decimal(v: i128, scale: u8, to: &mut Buffer) {
    to.uvarint(u64::from(scale));
    to.put(&v.to_le_bytes());
}

pub fn take_decimal(from: &mut Reader<'_>, wire: u32, scale: u8) -> Result<i128> {
    if wire != abi::WIRE_DECIMAL || from.uvarint()? != u64::from(scale) {
        return Err(Misfit);
    }
    from.take().map(i128::from_le_bytes)
}

fn put_bytes(bytes: &[u8], to: &mut Buffer) {
    to.uvarint(bytes.len() as u64);
    to.put(bytes);
}

/// Writes a value with a length prefix, although the length is known only afterwards.
fn put_sized(to: &mut Buffer, write: impl FnOnce(&mut Buffer)) {
    let from = to.len();
    to.byte(0); // most lengths take one byte, so the value does not move
    write(to);
    let n = to.len() - from - 1;
    if n < 0x80 {
        to.as_mut_slice()[from] = n as u8;
        return;
    }
    let end = to.len();
    to.uvarint(n as u64);
    let (all, mut head) = (to.as_mut_slice(), [0; 10]);
    let head = &mut head[..all.len() - end];
    head.copy_from_slice(&all[end..]);
    all.copy_within(from + 1..end, from + head.len());
    all[from..from + head.len()].copy_from_slice(head);
    to.truncate(from + head.len() + n);
}

impl Stored for String {
    const WIRE: u32 = abi::WIRE_BYTES;

    fn nothing() -> Self {
        Self::new()
    }

    fn put(&self, to: &mut Buffer) {
        put_bytes(self.as_bytes(), to);
    }

    fn take(from: &mut Reader<'_>, wire: u32) -> Result<Self> {
        // The lossy conversion validates valid text several times as slowly.
        from.bytes(wire)
            .map(|b| str::from_utf8(b).map_or_else(|_| Self::from_utf8_lossy(b).into_owned(), str::to_owned))
    }
}

impl Stored for Vec<u8> {
    const WIRE: u32 = abi::WIRE_BYTES;

    fn nothing() -> Self {
        Self::new()
    }

    fn put(&self, to: &mut Buffer) {
        put_bytes(self, to);
    }

    fn take(from: &mut Reader<'_>, wire: u32) -> Result<Self> {
        from.bytes(wire).map(<[u8]>::to_vec)
    }
}

impl<T: Stored> Stored for Option<T> {
    const WIRE: u32 = T::WIRE;

    fn nothing() -> Self {
        None
    }

    fn put(&self, to: &mut Buffer) {
        if let Some(v) = self {
            v.put(to);
        }
    }

    fn take(from: &mut Reader<'_>, wire: u32) -> Result<Self> {
        T::take(from, wire).map(Some)
    }

    fn put_field(&self, id: u32, to: &mut Buffer) {
        if let Some(v) = self {
            v.put_field(id, to);
        }
    }

    fn put_element(&self, to: &mut Buffer) {
        match self {
            Some(v) => v.put_element(to),
            None => to.byte(0),
        }
    }
}

impl<T: Stored> Stored for Vec<T> {
    const WIRE: u32 = abi::WIRE_BYTES;

    fn nothing() -> Self {
        Self::new()
    }

    fn put(&self, to: &mut Buffer) {
        put_sized(to, |to| {
            to.uvarint(self.len() as u64);
            self.iter().for_each(|v| v.put_element(to));
        });
    }

    fn take(from: &mut Reader<'_>, wire: u32) -> Result<Self> {
        let mut r = Reader::new(from.bytes(wire)?);
        let n = r.uvarint()?;
        if n > r.bytes.len() as u64 {
            return Err(Misfit);
        }
        let mut all = Self::with_capacity(n as usize);
        for _ in 0..n {
            all.push(T::take_element(&mut r)?);
        }
        Ok(all)
    }
}

impl<K: Stored + Ord + for<'b> Column<Of<'b> = K>, V: Stored> Stored for BTreeMap<K, V> {
    const WIRE: u32 = abi::WIRE_BYTES;

    fn nothing() -> Self {
        Self::new()
    }

    fn put(&self, to: &mut Buffer) {
        put_sized(to, |to| {
            to.uvarint(self.len() as u64);
            for (k, v) in self {
                k.put_element(to);
                v.put_element(to);
            }
        });
    }

    fn take(from: &mut Reader<'_>, wire: u32) -> Result<Self> {
        let mut r = Reader::new(from.bytes(wire)?);
        let n = r.uvarint()?;
        if n > r.bytes.len() as u64 {
            return Err(Misfit);
        }
        (0..n).map(|_| Ok((K::take_element(&mut r)?, V::take_element(&mut r)?))).collect()
    }
}

/// A struct whose fields are stored: `#[derive(weir::State)]`, or `#[derive(weir::Row)]` for one inside of another.
pub trait Fields: Column + 'static {
    /// The value before any field is read.
    fn fresh() -> Self;
    /// Writes the fields in manifest syntax, and records the IDs that are only positions.
    fn write_fields(to: &mut String, placed: &mut Vec<u32>);
    fn put_fields(&self, to: &mut Buffer);
    fn take_field(&mut self, id: u32, wire: u32, from: &mut Reader<'_>) -> Result<bool>;
}

/// Marks fields whose IDs are their positions, as required for a nested struct.
pub trait InPlace: Fields {}

impl<F: InPlace> Stored for F {
    const WIRE: u32 = abi::WIRE_BYTES;

    fn nothing() -> Self {
        F::fresh()
    }

    fn put(&self, to: &mut Buffer) {
        put_sized(to, |to| self.put_fields(to));
    }

    fn take(from: &mut Reader<'_>, wire: u32) -> Result<Self> {
        Self::take_row(Reader::new(from.bytes(wire)?))
    }

    fn write_row(to: &mut String, placed: &mut Vec<u32>) {
        F::write_fields(to, placed);
    }

    fn put_row(&self, to: &mut Buffer) {
        self.put_fields(to);
    }

    fn take_row(mut from: Reader<'_>) -> Result<Self> {
        let mut v = F::fresh();
        from.row(|id, wire, from| v.take_field(id, wire, from))?;
        Ok(v)
    }
}

/// Writes one field in manifest syntax.
pub fn write_field<T: Column>(to: &mut String, id: u32, name: &str) {
    if !to.is_empty() {
        to.push(',');
    }
    to.push_str(&id.to_string());
    to.push(':');
    let mut rest = String::new();
    crate::row::write_name(&mut rest, name);
    T::write_type(&mut rest);
    to.push_str(&rest);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_length_of_any_size_precedes_its_value() {
        for n in [0, 1, 127, 128, 129, 16_383, 16_384, 3_000_000] {
            let value: Vec<u8> = (0..n).map(|i| (i % 251) as u8).collect();
            let (mut got, mut want) = (Buffer::default(), Buffer::default());
            got.byte(7);
            put_sized(&mut got, |to| to.put(&value));
            want.byte(7);
            put_bytes(&value, &mut want);
            assert_eq!(got.as_slice(), want.as_slice(), "{n}");
        }
    }
}
