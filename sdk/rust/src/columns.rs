//! Vectorized functions, which process whole columns.

use std::any::Any;
use std::ops::{Deref, Range};

use crate::abi;
use crate::block::{BlockWriter, Nodes, bytes_of};
use crate::buffer::Buffer;
use crate::call::{self, Now};
use crate::column::{Build, Column};
use crate::container;
use crate::frame::Frame;
use crate::function::{Function, Live, Opening, Options, Param, Port, Role};
use crate::row;

/// The values of a column, borrowed from the frame or converted from it.
pub enum Whole<'f, T> {
    Lent(&'f [T]),
    Made(Vec<T>),
}

impl<T> Deref for Whole<'_, T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        match self {
            Self::Lent(values) => values,
            Self::Made(values) => values,
        }
    }
}

/// A reader of the columns of some rows of a call, in order.
pub struct Sheet<'f> {
    nodes: Nodes<'f>,
    held: usize, // rows of the frame
    rows: Range<usize>,
}

impl<'f> Sheet<'f> {
    /// Opens a block for some of its rows.
    pub fn open(block: &'f [u8], columns: usize, rows: Range<usize>) -> Option<Self> {
        let (nodes, held) = Nodes::open(block, columns).inspect_err(|why| call::unreadable(why)).ok()?;
        Some(Self { nodes, held, rows })
    }

    /// The number of selected rows.
    #[allow(clippy::len_without_is_empty)] // it never is
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Returns the next input column.
    pub fn take<T: Column>(&mut self) -> Whole<'f, T::Of<'f>> {
        match T::bind(&mut self.nodes, self.held, false) {
            Ok(column) => T::whole(&column, self.rows.clone()),
            Err(why) => {
                call::unreadable(why);
                Whole::Made(Vec::new())
            }
        }
    }
}

/// The size of a row's cause, time and kind, in addition to its columns.
pub const PER_ROW: usize = 4 + 8 + 1;

/// An output column.
trait Held: Any {
    fn nodes(&self) -> usize;
    fn truncate(&mut self, n: usize);
    fn write(&self, n: usize, to: &mut BlockWriter<'_>);
}

impl<B: Build> Held for B {
    fn nodes(&self) -> usize {
        B::NODES
    }

    fn truncate(&mut self, n: usize) {
        self.cut(n);
    }

    fn write(&self, n: usize, to: &mut BlockWriter<'_>) {
        self.store(n, None, to);
    }
}

/// The output columns.
#[derive(Default)]
pub struct Sheets {
    rows: usize,
    columns: Vec<Box<dyn Held>>,
    causes: Vec<u32>,
}

impl Sheets {
    /// Appends values to the i-th column, and returns their size.
    pub fn give<T: Column>(&mut self, i: usize, values: Vec<T>) -> usize {
        if self.columns.len() <= i {
            self.columns.push(Box::new(T::Build::default()));
        }
        let column: &mut dyn Any = &mut *self.columns[i];
        T::put_all(values, column.downcast_mut().expect("a column of another type"))
    }

    /// Emits the given number of rows, whose values have all been appended.
    pub fn keep(&mut self, rows: usize) {
        self.rows = rows;
        while self.causes.len() < rows {
            self.causes.push(self.causes.len() as u32);
        }
    }

    /// Truncates to the first rows.
    pub fn cut(&mut self, rows: usize) {
        self.rows = rows;
        self.columns.iter_mut().for_each(|c| c.truncate(rows));
    }

    fn make(_: &Opening<'_>, _: usize) -> Result<Box<dyn Live>, String> {
        Ok(Box::new(Self::default()))
    }
}

impl Live for Sheets {
    fn begin(&mut self, _: &Frame<'_>) -> Result<(), &'static str> {
        self.cut(0);
        Ok(())
    }

    fn undo(&mut self, _: &Frame<'_>, cause: u32) {
        self.cut(cause as usize);
    }

    fn settle(&mut self, _: &Frame<'_>) -> usize {
        if self.rows > 0 { 2 } else { 0 }
    }

    fn write(&mut self, _: &Frame<'_>, to: &mut Buffer) {
        if self.rows == 0 {
            return;
        }
        container::section(to, abi::EFFECTS_OUTPUT, 0, true, |to| {
            let mut b = BlockWriter::begin(to, self.rows, self.columns.iter().map(|c| c.nodes()).sum());
            self.columns.iter().for_each(|c| c.write(self.rows, &mut b));
            b.finish();
        });
        container::section(to, abi::EFFECTS_CAUSES, 0, true, |to| to.put(bytes_of(&self.causes[..self.rows])));
    }
}

impl Param for Sheets {
    type Live = Self;

    fn declare(f: &mut Function, _: &'static str, _: &Options) -> usize {
        f.part::<Self>(Role::Output, "out", 0, Self::make)
    }

    fn lend(live: &mut Self, _: Now) -> &mut Self {
        live
    }
}

/// The return types of a vectorized handler: nothing, or the error for one of the rows.
pub trait Verdict {
    fn verdict(self) -> crate::Result;
}

impl Verdict for () {
    fn verdict(self) -> crate::Result {
        Ok(())
    }
}

impl Verdict for crate::Result {
    fn verdict(self) -> crate::Result {
        self
    }
}

impl Function {
    /// Declares an input or output column.
    pub fn column<T: Column>(&mut self, name: &str, comes: bool) {
        if self.inputs.is_empty() {
            self.inputs.push(crate::function::Input {
                name: "in",
                columns: String::new(),
                key: Vec::new(),
                broadcast: false,
            });
            self.outputs.push(Port { name: "out", columns: String::new() });
        }
        let columns = if comes { &mut self.inputs[0].columns } else { &mut self.outputs[0].columns };
        row::write_name(columns, name);
        T::write_type(columns);
        self.need("nested", T::NESTED);
    }
}
