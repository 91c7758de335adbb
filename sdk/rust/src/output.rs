//! Outputs and handler return values.

use std::marker::PhantomData;

use crate::abi;
use crate::block::{BlockWriter, bytes_of};
use crate::buffer::Buffer;
use crate::call::{self, Error, Now};
use crate::container;
use crate::frame::Frame;
use crate::function::{Function, Live, Opening, Options, Param, Role};
use crate::row::{Members, Row};
use crate::time::Timestamp;

/// The kind of a changelog row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Kind {
    /// An inserted row: +I.
    #[default]
    Insert,
    /// The old value of an updated row: -U.
    UpdateBefore,
    /// The new value of an updated row: +U.
    UpdateAfter,
    /// A deleted row: -D.
    Delete,
}

impl Kind {
    pub(crate) fn of(number: u32) -> Self {
        match number {
            abi::ROW_UPDATE_BEFORE => Self::UpdateBefore,
            abi::ROW_UPDATE_AFTER => Self::UpdateAfter,
            abi::ROW_DELETE => Self::Delete,
            _ => Self::Insert,
        }
    }

    /// Whether the row retracts an earlier row.
    pub fn retracts(self) -> bool {
        matches!(self, Self::UpdateBefore | Self::Delete)
    }
}

/// The buffered rows of an output.
#[derive(Default)]
pub struct Port<B> {
    pub number: usize,
    cause: u32,
    columns: B,
    causes: Vec<u32>,
    times: Vec<(usize, i64)>,  // for rows whose time differs from their cause's
    kinds: Vec<(usize, Kind)>, // for rows that are not inserts
}

const PER_ROW: usize = 4 + 8 + 1; // cause, time, kind

impl<B: Members> Port<B> {
    pub fn make(_: &Opening<'_>, number: usize) -> Result<Box<dyn Live>, String> {
        Ok(Box::new(Self { number, ..Self::default() }))
    }

    pub fn is_empty(&self) -> bool {
        self.causes.is_empty()
    }

    /// Moves the rows to two sections of a container. They must not have times or kinds of their own.
    pub fn flush(&mut self, to: &mut Buffer) {
        if !self.is_empty() {
            self.write_rows(to);
            self.columns.cut(0);
            self.causes.clear();
        }
    }

    fn write_rows(&self, to: &mut Buffer) {
        let n = self.causes.len();
        container::section(to, abi::EFFECTS_OUTPUT, self.number, true, |to| {
            let mut b = BlockWriter::begin(to, n, B::NODES);
            self.columns.store(n, &mut b);
            b.finish();
        });
        container::section(to, abi::EFFECTS_CAUSES, self.number, true, |to| to.put(bytes_of(&self.causes)));
    }

    /// Appends a row of a cause.
    pub fn push_of<R: Row<Build = B>>(&mut self, now: Now, row: R) {
        self.cause = now.cause;
        self.push(row);
    }

    #[inline(always)]
    pub fn push<R: Row<Build = B>>(&mut self, row: R) {
        if call::is_over() {
            return; // the cause will be discarded, and may loop indefinitely
        }
        self.causes.push(self.cause);
        let held = row.put_into(&mut self.columns);
        call::spend(PER_ROW + R::SIZE + held);
    }
}

impl<B: Members> Live for Port<B> {
    fn begin(&mut self, _: &Frame<'_>) -> Result<(), &'static str> {
        self.columns.cut(0);
        self.causes.clear();
        self.times.clear();
        self.kinds.clear();
        Ok(())
    }

    fn undo(&mut self, _: &Frame<'_>, cause: u32) {
        let n = self.causes.partition_point(|&c| c < cause);
        self.columns.cut(n);
        self.causes.truncate(n);
        self.times.retain(|&(i, _)| i < n);
        self.kinds.retain(|&(i, _)| i < n);
    }

    fn settle(&mut self, _: &Frame<'_>) -> usize {
        if self.causes.is_empty() {
            0
        } else {
            2 + usize::from(!self.times.is_empty()) + usize::from(!self.kinds.is_empty())
        }
    }

    fn write(&mut self, frame: &Frame<'_>, to: &mut Buffer) {
        let n = self.causes.len();
        if n == 0 {
            return;
        }
        self.write_rows(to);
        if !self.times.is_empty() {
            let mut times: Vec<i64> = self.causes.iter().map(|&c| frame.cause(c as usize).time).collect();
            self.times.iter().for_each(|&(i, at)| times[i] = at);
            container::section(to, abi::EFFECTS_TIMES, self.number, true, |to| to.put(bytes_of(&times)));
        }
        if !self.kinds.is_empty() {
            let mut kinds = vec![0u8; n];
            self.kinds.iter().for_each(|&(i, k)| kinds[i] = k as u8);
            container::section(to, abi::EFFECTS_KINDS, self.number, true, |to| to.put(&kinds));
        }
    }
}

/// An output of a function. The parameter `out` is the main output, and any other is a side output with the
/// parameter's name.
#[repr(transparent)]
pub struct Output<R: Row> {
    port: Port<R::Build>,
    rows: PhantomData<fn(R)>,
}

impl<R: Row> Output<R> {
    /// Emits a row with the event time of the current row or timer.
    #[inline(always)]
    pub fn emit(&mut self, row: R::Of<'_>) {
        self.port.push(row);
    }

    /// Emits a row with the given event time. If that time is before the watermark, the row is late downstream.
    pub fn emit_at(&mut self, at: Timestamp, row: R::Of<'_>) {
        self.port.times.push((self.port.causes.len(), at.micros()));
        self.port.push(row);
        self.forget();
    }

    /// Emits a changelog row. It requires `#[weir::function(changelog)]`.
    pub fn emit_kind(&mut self, kind: Kind, row: R::Of<'_>) {
        if kind != Kind::Insert {
            self.port.kinds.push((self.port.causes.len(), kind));
        }
        self.port.push(row);
        self.forget();
    }

    /// Drops the time and kind of a row that exceeded the limit.
    fn forget(&mut self) {
        let n = self.port.causes.len();
        self.port.times.pop_if(|&mut (i, _)| i >= n);
        self.port.kinds.pop_if(|&mut (i, _)| i >= n);
    }
}

impl<R: Row> Param for Output<R> {
    type Live = Port<R::Build>;

    fn declare(f: &mut Function, _: &'static str, options: &Options) -> usize {
        let number = f.output::<R>(options.name);
        f.part::<Self::Live>(Role::Output, options.name, number, Port::<R::Build>::make)
    }

    #[inline(always)]
    fn lend(live: &mut Port<R::Build>, now: Now) -> &mut Self {
        live.cause = now.cause;
        // SAFETY: an output only wraps a port.
        unsafe { &mut *std::ptr::from_mut(live).cast() }
    }
}

/// The return types of a handler: `()`, a row of the main output, an `Option` or `Vec` of rows, or a
/// [`crate::Result`] of any of these.
#[diagnostic::on_unimplemented(
    message = "a handler cannot return `{Self}`",
    note = "a handler must return nothing, a row, an Option or a Vec of one, or a weir::Result of any of these"
)]
pub trait Answer {
    #[doc(hidden)]
    type Rows: Members;
    /// Declares the main output, unless nothing is returned.
    #[doc(hidden)]
    fn declare(f: &mut Function);
    #[doc(hidden)]
    fn give(self, to: &mut Port<Self::Rows>);
}

/// The columns of a missing output.
#[derive(Default)]
pub struct NoRows;

impl Members for NoRows {
    const NODES: usize = 0;
    fn push_nothing(&mut self) {}
    fn cut(&mut self, _: usize) {}
    fn store(&self, _: usize, _: &mut BlockWriter<'_>) {}
}

impl Answer for () {
    type Rows = NoRows;

    fn declare(_: &mut Function) {}

    #[inline(always)]
    fn give(self, _: &mut Port<NoRows>) {}
}

impl<R: Row> Answer for R {
    type Rows = R::Build;

    fn declare(f: &mut Function) {
        f.output::<R>("out");
    }

    #[inline(always)]
    fn give(self, to: &mut Port<R::Build>) {
        to.push(self);
    }
}

impl<R: Row> Answer for Option<R> {
    type Rows = R::Build;

    fn declare(f: &mut Function) {
        f.output::<R>("out");
    }

    #[inline(always)]
    fn give(self, to: &mut Port<R::Build>) {
        if let Some(row) = self {
            to.push(row);
        }
    }
}

impl<R: Row> Answer for Vec<R> {
    type Rows = R::Build;

    fn declare(f: &mut Function) {
        f.output::<R>("out");
    }

    fn give(self, to: &mut Port<R::Build>) {
        self.into_iter().for_each(|row| to.push(row));
    }
}

impl<A: Answer> Answer for Result<A, Error> {
    type Rows = A::Rows;

    fn declare(f: &mut Function) {
        A::declare(f);
    }

    #[inline(always)]
    fn give(self, to: &mut Port<A::Rows>) {
        match self {
            Ok(answer) => answer.give(to),
            Err(why) => call::fail(abi::CODE_USER, format!("{why:?}")),
        }
    }
}

impl Function {
    /// Declares a handler's return value, which goes to the main output like the rows that it emits.
    pub fn returns<A: Answer>(&mut self) {
        A::declare(self);
        let number = self.outputs.iter().position(|o| o.name == "out").unwrap_or_default();
        let (role, name) =
            if A::Rows::NODES == 0 { (Role::Other, "nothing is returned") } else { (Role::Output, "out") };
        let part = self.part::<Port<A::Rows>>(role, name, number, Port::<A::Rows>::make);
        self.params.push(part);
    }
}

/// Emits a handler's return value.
#[inline(always)]
pub fn give<A: Answer>(answer: A, to: &mut Port<A::Rows>, now: Now) {
    to.cause = now.cause;
    answer.give(to);
}

/// The return types of a SQL function: a value, or a [`crate::Result`] of one.
pub trait Gives {
    #[doc(hidden)]
    type Value;
    #[doc(hidden)]
    fn value(self) -> Result<Self::Value, Error>;
}

impl<T: crate::column::Column> Gives for T {
    type Value = T;

    #[inline(always)]
    fn value(self) -> Result<T, Error> {
        Ok(self)
    }
}

impl<T> Gives for Result<T, Error> {
    type Value = T;

    #[inline(always)]
    fn value(self) -> Result<T, Error> {
        self
    }
}
