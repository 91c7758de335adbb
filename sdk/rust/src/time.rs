//! The timestamp and date column types.

use std::fmt;
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::str::FromStr;
use std::time::Duration;

use crate::abi;
use crate::block::{Nodes, Unread};
use crate::buffer::Buffer;
use crate::column::{Column, Fixed, fixed};
use crate::json::{Json, Parser};
use crate::stored::{Misfit, Reader, Stored, stored_as};

const SECOND: i64 = 1_000_000;
const DAY: i64 = 86_400 * SECOND;

/// An instant in UTC with microsecond precision, for a column of type `timestamp`.
///
/// ```
/// let nine: weir::Timestamp = "2026-01-05T09:00:00Z".parse().unwrap();
/// assert_eq!((nine + std::time::Duration::from_secs(90)).to_string(), "2026-01-05T09:01:30Z");
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Timestamp(i64);

impl Timestamp {
    /// Creates a timestamp from microseconds since the Unix epoch.
    pub const fn from_micros(us: i64) -> Self {
        Self(us)
    }

    /// Microseconds since the Unix epoch.
    pub const fn micros(self) -> i64 {
        self.0
    }

    /// The time elapsed since another instant, or zero if that instant is later.
    pub fn since(self, other: Self) -> Duration {
        Duration::from_micros(u64::try_from(self.0.saturating_sub(other.0)).unwrap_or(0))
    }

    /// The date in UTC.
    pub fn date(self) -> Date {
        Date(self.0.div_euclid(DAY) as i32)
    }
}

fn micros(d: Duration) -> i64 {
    i64::try_from(d.as_micros()).unwrap_or(i64::MAX)
}

impl Add<Duration> for Timestamp {
    type Output = Self;

    fn add(self, d: Duration) -> Self {
        Self(self.0.saturating_add(micros(d)))
    }
}

impl Sub<Duration> for Timestamp {
    type Output = Self;

    fn sub(self, d: Duration) -> Self {
        Self(self.0.saturating_sub(micros(d)))
    }
}

impl AddAssign<Duration> for Timestamp {
    fn add_assign(&mut self, d: Duration) {
        *self = *self + d;
    }
}

impl SubAssign<Duration> for Timestamp {
    fn sub_assign(&mut self, d: Duration) {
        *self = *self - d;
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (rest, mut part) = (self.0.rem_euclid(DAY) / SECOND, self.0.rem_euclid(SECOND));
        write!(f, "{}T{:02}:{:02}:{:02}", self.date(), rest / 3600, rest / 60 % 60, rest % 60)?;
        if part > 0 {
            let mut digits = 6;
            while part % 10 == 0 {
                part /= 10;
                digits -= 1;
            }
            write!(f, ".{part:0digits$}")?;
        }
        f.write_str("Z")
    }
}

/// The error for an invalid timestamp or date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NoTime;

impl fmt::Display for NoTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("expected a timestamp such as 2026-01-05T09:00:00Z or a date such as 2026-01-05")
    }
}

impl std::error::Error for NoTime {}

fn number(text: &str, from: usize, to: usize) -> Option<i64> {
    let digits = text.get(from..to)?;
    digits.bytes().all(|b| b.is_ascii_digit()).then(|| digits.parse().ok())?
}

impl FromStr for Timestamp {
    type Err = NoTime;

    /// Reads RFC 3339, with any offset from UTC.
    fn from_str(s: &str) -> Result<Self, NoTime> {
        let read = || {
            let day: Date = s.get(..10)?.parse().ok()?;
            let (hour, minute, second) = (number(s, 11, 13)?, number(s, 14, 16)?, number(s, 17, 19)?);
            let marks = [s.as_bytes()[10], s.as_bytes()[13], s.as_bytes()[16]];
            if !matches!(marks, [b'T' | b't' | b' ', b':', b':']) || hour > 23 || minute > 59 || second > 60 {
                return None;
            }
            let (mut us, mut rest) = (0, &s[19..]);
            if let Some(part) = rest.strip_prefix('.') {
                let n = part.bytes().take_while(u8::is_ascii_digit).count();
                us = number(&format!("{:0<6}", &part[..n]), 0, 6)?;
                rest = &part[n..];
            }
            let offset = match rest.as_bytes() {
                [b'Z' | b'z'] => 0,
                [sign @ (b'+' | b'-'), _, _, b':', _, _] => {
                    let seconds = number(rest, 1, 3)? * 3600 + number(rest, 4, 6)? * 60;
                    if *sign == b'-' { -seconds } else { seconds }
                }
                _ => return None,
            };
            let seconds = hour * 3600 + minute * 60 + second - offset;
            Some(Self(i64::from(day.0) * DAY + seconds * SECOND + us))
        };
        read().ok_or(NoTime)
    }
}

/// A date, for a column of type `date32`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Date(i32);

impl Date {
    /// Creates a date from days since January 1, 1970.
    pub const fn from_days(days: i32) -> Self {
        Self(days)
    }

    /// Days since January 1, 1970.
    pub const fn days(self) -> i32 {
        self.0
    }

    /// The start of the day in UTC.
    pub fn start(self) -> Timestamp {
        Timestamp(i64::from(self.0) * DAY)
    }
}

// Days are counted in eras of 400 years that begin on 1 March, so that a leap day is the last of its year.
const ERA: i64 = 146_097;
const TO_1970: i64 = 719_468;

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let days = i64::from(self.0) + TO_1970;
        let (era, day) = (days.div_euclid(ERA), days.rem_euclid(ERA));
        let year = (day - day / 1460 + day / 36_524 - day / 146_096) / 365;
        let day = day - (365 * year + year / 4 - year / 100);
        let month = (5 * day + 2) / 153; // 0 is March
        let day = day - (153 * month + 2) / 5 + 1;
        let (month, next) = if month < 10 { (month + 3, 0) } else { (month - 9, 1) };
        write!(f, "{:04}-{month:02}-{day:02}", era * 400 + year + next)
    }
}

impl FromStr for Date {
    type Err = NoTime;

    fn from_str(s: &str) -> Result<Self, NoTime> {
        let read = || {
            let (year, month, day) = (number(s, 0, 4)?, number(s, 5, 7)?, number(s, 8, 10)?);
            if s.len() != 10 || s.as_bytes()[4] != b'-' || s.as_bytes()[7] != b'-' || !(1..=12).contains(&month) {
                return None;
            }
            let (from_march, year) = if month > 2 { (month - 3, year) } else { (month + 9, year - 1) };
            let (era, of_era) = (year.div_euclid(400), year.rem_euclid(400));
            let days = of_era * 365 + of_era / 4 - of_era / 100 + (153 * from_march + 2) / 5 + day - 1;
            let date = Self((era * ERA + days - TO_1970) as i32);
            (date.to_string() == s).then_some(date) // no 30 February
        };
        read().ok_or(NoTime)
    }
}

fixed!(Timestamp, "timestamp", i64, Timestamp, |t: Timestamp| t.0);
fixed!(Date, "date32", i32, Date, |d: Date| d.0);
stored_as!(Timestamp, i64, |t: Timestamp| t.0, Timestamp);
stored_as!(Date, i32, |d: Date| d.0, Date);

macro_rules! as_text {
    ($($t:ty),*) => { $(impl Json for $t {
        fn nothing() -> Self {
            Self::default()
        }

        fn write(&self, to: &mut String) {
            to.push_str(&format!("\"{self}\""));
        }

        fn read(from: &mut Parser<'_>) -> Result<Self, String> {
            from.text()?.parse().map_err(|e: NoTime| e.to_string())
        }
    })* };
}
as_text!(Timestamp, Date);

/// `None` for the contract's "no time".
pub fn known(us: i64) -> Option<Timestamp> {
    (us != abi::NO_TIME).then_some(Timestamp(us))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_as_they_are_written() {
        for (text, us) in [
            ("1970-01-01T00:00:00Z", 0),
            ("1969-12-31T23:59:59.999999Z", -1),
            ("2026-01-05T09:00:00.25Z", 1_767_603_600_250_000),
            ("2000-02-29T12:00:00Z", 951_825_600_000_000),
            ("1600-02-29T00:00:00Z", -11_670_998_400_000_000),
            ("2400-02-29T00:00:00.000001Z", 13_574_563_200_000_001),
        ] {
            assert_eq!(text.parse(), Ok(Timestamp(us)), "{text}");
            assert_eq!(Timestamp(us).to_string(), text);
        }
        assert_eq!("2026-01-05T10:30:00+01:30".parse::<Timestamp>(), "2026-01-05T09:00:00Z".parse());
        for wrong in [
            "",
            "2026-02-30",
            "2026-01-05T09:00:00",
            "2026-01-05T25:00:00Z",
            "2026-1-05T09:00:00Z",
            "ä026-01-05T09:00:00Z",
        ] {
            assert_eq!(wrong.parse::<Timestamp>(), Err(NoTime), "{wrong}");
        }
    }

    #[test]
    fn every_date_round_trips() {
        for days in (-200_000..200_000).step_by(97) {
            assert_eq!(Date(days).to_string().parse(), Ok(Date(days)));
        }
    }
}
