//! Rows: structs whose fields are columns.

use crate::block::{Bits, BlockWriter, Nodes, Unread};
use crate::column::{Build, Column};

/// A row of an input or an output: a struct with `#[derive(weir::Row)]`. Its fields are the columns, in their order.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is neither a row nor a column",
    note = "rows are structs with #[derive(weir::Row)]",
    note = "columns are bool, i8 to i64, f32, f64, String, &str, Vec<u8>, &[u8], weir::Timestamp, weir::Date, \
            weir::Decimal, rows, and Option, Vec and BTreeMap of these"
)]
pub trait Row: Sized {
    #[doc(hidden)]
    type Of<'b>: Row<Build = Self::Build>;
    #[doc(hidden)]
    type Read<'b>;
    #[doc(hidden)]
    type Build: Members;
    #[doc(hidden)]
    const SIZE: usize;
    #[doc(hidden)]
    const NESTED: bool;

    #[doc(hidden)]
    fn write_columns(to: &mut String);
    #[doc(hidden)]
    fn bind<'b>(nodes: &mut Nodes<'b>, length: usize) -> Result<Self::Read<'b>, Unread>;
    #[doc(hidden)]
    fn read<'b>(from: &Self::Read<'b>, i: usize) -> Self::Of<'b>;
    #[doc(hidden)]
    fn put_into(self, to: &mut Self::Build) -> usize;
}

/// The column buffers of an output.
#[allow(missing_docs)]
pub trait Members: Default + 'static {
    const NODES: usize;
    fn push_nothing(&mut self);
    fn cut(&mut self, n: usize);
    fn store(&self, n: usize, to: &mut BlockWriter<'_>);
}

/// A column whose values are structs.
#[derive(Default)]
pub struct Struct<M>(M);

impl<M: Members> Build for Struct<M> {
    const NODES: usize = 1 + M::NODES;

    fn push_nothing(&mut self) {
        self.0.push_nothing();
    }

    fn cut(&mut self, n: usize) {
        self.0.cut(n);
    }

    fn store(&self, n: usize, bits: Option<&Bits>, to: &mut BlockWriter<'_>) {
        to.node(n, bits);
        self.0.store(n, to);
    }
}

impl<R: Row> Column for R {
    type Of<'b> = R::Of<'b>;
    type Read<'b> = R::Read<'b>;
    type Build = Struct<R::Build>;
    const SIZE: usize = R::SIZE;
    const NESTED: bool = true;

    fn write_type(to: &mut String) {
        to.push_str("struct<");
        R::write_columns(to);
        to.push('>');
    }

    fn bind<'b>(nodes: &mut Nodes<'b>, length: usize, nullable: bool) -> Result<Self::Read<'b>, Unread> {
        nodes.take(length, nullable)?;
        <R as Row>::bind(nodes, length)
    }

    fn read<'b>(from: &Self::Read<'b>, i: usize) -> Self::Of<'b> {
        <R as Row>::read(from, i)
    }

    fn put_into(self, to: &mut Self::Build) -> usize {
        Row::put_into(self, &mut to.0)
    }
}

/// Writes a column's name in schema syntax.
pub fn write_name(to: &mut String, name: &str) {
    if !to.is_empty() && !to.ends_with('<') {
        to.push(',');
    }
    let plain = |c: char| c.is_ascii_alphanumeric() || "_.-$".contains(c);
    if name.chars().all(plain) && !name.starts_with(|c: char| c.is_ascii_digit()) {
        to.push_str(name);
    } else {
        to.push('`');
        to.push_str(&name.replace('`', "``"));
        to.push('`');
    }
    to.push(':');
}

/// A row with one unnamed column, which is the result of a SQL function.
pub struct One<T>(pub T);

/// Its column.
#[derive(Default)]
pub struct OneBuild<B>(B);

impl<B: Build> Members for OneBuild<B> {
    const NODES: usize = B::NODES;

    fn push_nothing(&mut self) {
        self.0.push_nothing();
    }

    fn cut(&mut self, n: usize) {
        self.0.cut(n);
    }

    fn store(&self, n: usize, to: &mut BlockWriter<'_>) {
        self.0.store(n, None, to);
    }
}

impl<T: Column> Row for One<T> {
    type Of<'b> = One<T::Of<'b>>;
    type Read<'b> = T::Read<'b>;
    type Build = OneBuild<T::Build>;
    const SIZE: usize = T::SIZE;
    const NESTED: bool = T::NESTED;

    fn write_columns(to: &mut String) {
        write_name(to, "value");
        T::write_type(to);
    }

    fn bind<'b>(nodes: &mut Nodes<'b>, length: usize) -> Result<Self::Read<'b>, Unread> {
        T::bind(nodes, length, false)
    }

    fn read<'b>(from: &Self::Read<'b>, i: usize) -> Self::Of<'b> {
        One(T::read(from, i))
    }

    fn put_into(self, to: &mut Self::Build) -> usize {
        self.0.put_into(&mut to.0)
    }
}
