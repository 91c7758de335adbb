//! Fixed-point decimal numbers.

use std::fmt;
use std::iter::Sum;
use std::ops::{Add, AddAssign, Mul, Neg, Sub, SubAssign};
use std::str::FromStr;

use crate::block::{Nodes, Unread};
use crate::buffer::Buffer;
use crate::column::{Column, Fixed};
use crate::json::{Json, Parser};
use crate::stored::{self, Misfit, Reader, Stored};

/// A fixed-point number with precision `P` and scale `S`, for a column of type `decimal(P,S)`.
///
/// ```
/// let price: weir::Decimal<10, 2> = "12.5".parse().unwrap();
/// assert_eq!((price.unscaled(), price.to_string().as_str()), (1250, "12.50"));
/// let total: weir::Decimal<20, 4> = (price * 3 + price).to().unwrap();
/// assert_eq!(total.to_string(), "50.0000");
/// ```
///
/// A result with more than `P` digits panics, which fails the row. `checked_add` and `checked_sub` return `None`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Decimal<const P: u8, const S: u8>(i128);

/// The error for an invalid decimal, or one with too many digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NoDecimal;

impl fmt::Display for NoDecimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("invalid decimal, or too many digits for its type")
    }
}

impl std::error::Error for NoDecimal {}

impl<const P: u8, const S: u8> Decimal<P, S> {
    const FITS: () =
        assert!(P >= 1 && P <= 38 && S <= P, "the precision must be 1 to 38, and the scale must not exceed it");

    /// Creates a decimal from its unscaled value: with a scale of 2, 1250 is 12.50. Returns `None` if it has more
    /// than `P` digits.
    pub const fn new(unscaled: i128) -> Option<Self> {
        let () = Self::FITS;
        if unscaled.unsigned_abs() < 10u128.pow(P as u32) { Some(Self(unscaled)) } else { None }
    }

    /// The unscaled value.
    pub const fn unscaled(self) -> i128 {
        self.0
    }

    /// Returns the sum, or `None` if it has more than `P` digits.
    pub fn checked_add(self, other: Self) -> Option<Self> {
        Self::new(self.0 + other.0)
    }

    /// Returns the difference, or `None` if it has more than `P` digits.
    pub fn checked_sub(self, other: Self) -> Option<Self> {
        Self::new(self.0 - other.0)
    }

    /// Converts to another precision and scale. Returns `None` if digits would be lost.
    pub fn to<const Q: u8, const T: u8>(self) -> Option<Decimal<Q, T>> {
        if T >= S {
            return Decimal::new(self.0.checked_mul(10i128.pow((T - S) as u32))?);
        }
        let unit = 10i128.pow((S - T) as u32);
        if self.0 % unit == 0 { Decimal::new(self.0 / unit) } else { None }
    }

    #[track_caller]
    fn fitting(unscaled: Option<i128>) -> Self {
        match unscaled.and_then(Self::new) {
            Some(d) => d,
            None => panic!("the value is out of range for decimal({P},{S})"),
        }
    }
}

impl<const P: u8, const S: u8> Add for Decimal<P, S> {
    type Output = Self;

    #[track_caller]
    fn add(self, other: Self) -> Self {
        Self::fitting(self.0.checked_add(other.0))
    }
}

impl<const P: u8, const S: u8> Sub for Decimal<P, S> {
    type Output = Self;

    #[track_caller]
    fn sub(self, other: Self) -> Self {
        Self::fitting(self.0.checked_sub(other.0))
    }
}

/// Multiplies by an integer.
impl<const P: u8, const S: u8, N: Into<i64>> Mul<N> for Decimal<P, S> {
    type Output = Self;

    #[track_caller]
    fn mul(self, times: N) -> Self {
        Self::fitting(self.0.checked_mul(times.into().into()))
    }
}

impl<const P: u8, const S: u8> Neg for Decimal<P, S> {
    type Output = Self;

    fn neg(self) -> Self {
        Self(-self.0)
    }
}

impl<const P: u8, const S: u8> AddAssign for Decimal<P, S> {
    #[track_caller]
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}

impl<const P: u8, const S: u8> SubAssign for Decimal<P, S> {
    #[track_caller]
    fn sub_assign(&mut self, other: Self) {
        *self = *self - other;
    }
}

impl<const P: u8, const S: u8> Sum for Decimal<P, S> {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), Add::add)
    }
}

impl<const P: u8, const S: u8> fmt::Display for Decimal<P, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digits = format!("{:0>width$}", self.0.unsigned_abs(), width = S as usize + 1);
        let (whole, part) = digits.split_at(digits.len() - S as usize);
        let point = if S > 0 { "." } else { "" };
        write!(f, "{}{whole}{point}{part}", if self.0 < 0 { "-" } else { "" })
    }
}

impl<const P: u8, const S: u8> FromStr for Decimal<P, S> {
    type Err = NoDecimal;

    fn from_str(s: &str) -> Result<Self, NoDecimal> {
        let (whole, part) = s.split_once('.').unwrap_or((s, ""));
        let part = if part.len() > S as usize { part.trim_end_matches('0') } else { part };
        let digits = whole.trim_start_matches(['-', '+']).len() + part.len();
        if part.len() > S as usize || part.starts_with(['-', '+']) || digits == 0 {
            return Err(NoDecimal);
        }
        let unscaled = format!("{whole}{part:0<width$}", width = S as usize).parse().map_err(|_| NoDecimal)?;
        Self::new(unscaled).ok_or(NoDecimal)
    }
}

impl<const P: u8, const S: u8> Column for Decimal<P, S> {
    type Of<'b> = Self;
    type Read<'b> = &'b [[u64; 2]];
    type Build = Fixed<[u64; 2]>;
    const SIZE: usize = 17;

    fn write_type(to: &mut String) {
        let () = Self::FITS;
        to.push_str(&format!("decimal({P},{S})"));
    }

    fn bind<'b>(nodes: &mut Nodes<'b>, length: usize, nullable: bool) -> Result<Self::Read<'b>, Unread> {
        nodes.take(length, nullable)?.values(length)
    }

    fn read<'b: 'b>(from: &Self::Read<'b>, i: usize) -> Self {
        let [low, high] = from.get(i).copied().unwrap_or_default();
        Self((u128::from(high) << 64 | u128::from(low)) as i128)
    }

    fn put_into(self, to: &mut Self::Build) -> usize {
        to.add([self.0 as u64, (self.0 >> 64) as u64]);
        0
    }
}

impl<const P: u8, const S: u8> Stored for Decimal<P, S> {
    const WIRE: u32 = crate::abi::WIRE_DECIMAL;

    fn nothing() -> Self {
        Self(0)
    }

    fn put(&self, to: &mut Buffer) {
        stored::put_decimal(self.0, S, to);
    }

    fn take(from: &mut Reader<'_>, wire: u32) -> Result<Self, Misfit> {
        stored::take_decimal(from, wire, S).map(Self)
    }
}

impl<const P: u8, const S: u8> Json for Decimal<P, S> {
    fn nothing() -> Self {
        Self(0)
    }

    fn write(&self, to: &mut String) {
        to.push_str(&self.to_string());
    }

    fn read(from: &mut Parser<'_>) -> Result<Self, String> {
        from.number_or_text()?.parse().map_err(|e: NoDecimal| e.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_are_read_as_they_are_written() {
        for (text, unscaled) in [("0.00", 0), ("-0.05", -5), ("12.50", 1250), ("-99999999.99", -9_999_999_999)] {
            let d: Decimal<10, 2> = text.parse().unwrap();
            assert_eq!((d.unscaled(), d.to_string().as_str()), (unscaled, text));
        }
        assert_eq!("7".parse::<Decimal<3, 0>>().map(|d| d.to_string()), Ok("7".to_owned()));
        assert_eq!("1.2500".parse(), Decimal::<5, 2>::new(125).ok_or(NoDecimal));
        for wrong in ["", "1.234", "1000", "1.-2", "x"] {
            assert_eq!(wrong.parse::<Decimal<5, 2>>(), Err(NoDecimal), "{wrong}");
        }
    }

    #[test]
    fn decimals_add_up() {
        let d = |text: &str| text.parse::<Decimal<5, 2>>().unwrap();
        assert_eq!(d("1.50") * 3 - d("0.5") + -d("1"), d("3"));
        assert_eq!([d("1"), d("2.25")].into_iter().sum::<Decimal<5, 2>>(), d("3.25"));
        assert_eq!(d("1.20").to(), Decimal::<6, 1>::new(12));
        assert_eq!(d("1.25").to::<6, 1>(), None, "a digit would be lost");
        assert_eq!(d("999").to::<4, 2>(), None, "it has too many");
        assert!(std::panic::catch_unwind(|| d("999") * 2).is_err());
    }
}
