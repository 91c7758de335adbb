//! The shared state of a running call: the current cause, the remaining output capacity and any failure.

use std::cell::{Cell, RefCell};
use std::fmt::{self, Debug, Display};
use std::panic::{Location, PanicHookInfo};

use crate::abi;

/// The error that fails a row. Any error or string converts to it with `?`, and it records the source line.
///
/// ```
/// fn cents(text: &str) -> weir::Result<i64> {
///     let cents: i64 = text.parse()?;
///     if cents < 0 {
///         weir::fail!("{cents} is negative");
///     }
///     Ok(cents)
/// }
/// assert!(format!("{:?}", cents("many").unwrap_err()).ends_with("invalid digit found in string"));
/// assert!(format!("{:?}", cents("-1").unwrap_err()).ends_with("-1 is negative"));
/// ```
pub struct Error {
    text: String,
}

impl<E: Display> From<E> for Error {
    #[track_caller]
    fn from(why: E) -> Self {
        Self { text: format!("{}: {why}", Place(Location::caller())) }
    }
}

impl Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// The result of a handler that can fail its row.
pub type Result<T = ()> = std::result::Result<T, Error>;

/// Fails the current row by returning an [`Error`], with a message formatted as by `format!`.
#[macro_export]
macro_rules! fail {
    ($($text:tt)+) => { return ::core::result::Result::Err($crate::Error::from(::std::format!($($text)+))) };
}

/// A source location, as failure reasons report it.
pub struct Place<'a>(pub &'a Location<'a>);

impl Display for Place<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // For the standard library, the path within its own sources is enough.
        let file = self.0.file();
        let file = file.strip_prefix("/rustc/").and_then(|f| f.split_once('/')).map_or(file, |(_, f)| f);
        write!(f, "{file}:{}", self.0.line())
    }
}

/// Formats a panic as a failure reason.
pub fn panic_text(info: &PanicHookInfo<'_>) -> String {
    let at = info.location().map(|at| format!("{}: ", Place(at))).unwrap_or_default();
    let text = info.payload().downcast_ref::<&str>().copied();
    let text = text.or_else(|| info.payload().downcast_ref::<String>().map(String::as_str));
    format!("panic: {at}{}", text.unwrap_or("a panic without a message"))
}

/// A cause, as its handler sees it.
#[derive(Clone, Copy)]
pub struct Now {
    pub cause: u32,
    pub row: u32,
    pub slot: u32,
}

impl Now {
    pub const NONE: Self = Self { cause: 0, row: 0, slot: NO_SLOT };
}

/// The slot of a cause without a key.
pub const NO_SLOT: u32 = u32::MAX;

/// Why a cause failed.
pub struct Failure {
    pub code: u32,
    pub text: String,
}

struct Shared {
    cause: Cell<u32>, // the progress word
    attention: Cell<bool>,
    reserved: Cell<usize>,
    used: Cell<usize>,
    soft: Cell<usize>,
    max: Cell<usize>,
}

thread_local! {
    static SHARED: Shared = const {
        Shared {
            cause: Cell::new(abi::NO_PROGRESS),
            attention: Cell::new(false),
            reserved: Cell::new(0),
used: Cell::new(0),
            soft: Cell::new(0),
            max: Cell::new(0),
        }
    };
    static FAILURE: RefCell<Option<Failure>> = const { RefCell::new(None) };
}

/// The progress word, which the host reads when the module traps.
pub fn progress() -> *mut u32 {
    SHARED.with(|s| s.cause.as_ptr())
}

#[inline(always)]
pub fn begin_cause(i: u32) {
    // SAFETY: the cell belongs to this thread. The access is volatile because the host reads it between two causes.
    SHARED.with(|s| unsafe { s.cause.as_ptr().write_volatile(i) });
}

/// Whether the call has to end before its next cause.
#[inline(always)]
pub fn attention() -> bool {
    SHARED.with(|s| s.attention.get())
}

/// Starts a call with a byte limit for its effects, part of which is reserved for tables.
pub fn begin(taken: usize, max: usize) {
    SHARED.with(|s| {
        s.attention.set(false);
        s.reserved.set(taken);
        s.used.set(taken);
        s.soft.set(max / 2); // so that the cause that exceeds it need not be undone
        s.max.set(max);
    });
    FAILURE.take();
}

/// Restores the capacity for effects before they are flushed. Returns false if the cause has failed or exceeded it.
pub fn renew() -> bool {
    let healthy = !is_over() && FAILURE.with_borrow(Option::is_none);
    if healthy {
        SHARED.with(|s| begin(s.reserved.get(), s.max.get()));
    }
    healthy
}

/// Charges bytes of effects to the current cause.
#[inline(always)]
pub fn spend(n: usize) {
    SHARED.with(|s| {
        let used = s.used.get() + n;
        s.used.set(used);
        if used > s.soft.get() {
            s.attention.set(true);
        }
    });
}

/// Whether the given number of bytes still fits.
pub fn fits(n: usize) -> bool {
    SHARED.with(|s| s.used.get() + n <= s.max.get())
}

/// Whether the effects have exceeded the limit, so that those of the current cause will be discarded.
#[inline(always)]
pub fn is_over() -> bool {
    attention() && SHARED.with(|s| s.used.get() > s.max.get())
}

/// Fails the current cause. Only the first reason is kept.
#[cold]
pub fn fail(code: u32, text: String) {
    FAILURE.with_borrow_mut(|f| f.get_or_insert(Failure { code, text }).code);
    SHARED.with(|s| s.attention.set(true));
}

/// Fails the call because the module cannot decode its input.
#[cold]
pub fn unreadable(why: &str) {
    fail(abi::CODE_CALL_DECODE, format!("cannot read the call: {why}"));
}

pub fn failure() -> Option<Failure> {
    FAILURE.take()
}
