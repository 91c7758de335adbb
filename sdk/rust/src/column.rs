//! Column types, and how their values are read from and written to frames.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::ops::Range;

use crate::block::{self, Bits, BlockWriter, Nodes, Plain, Texts, Unread, bytes_of};
use crate::buffer::Buffer;
use crate::columns::Whole;

/// A column type. `Of<'b>` is the same type with strings borrowed for `'b`. A row that is read borrows from its frame,
/// and an emitted row can borrow from anywhere.
pub trait Column: Sized {
    #[doc(hidden)]
    type Of<'b>: Column<Build = Self::Build>;
    /// The column of a frame.
    #[doc(hidden)]
    type Read<'b>;
    /// The column of an output.
    #[doc(hidden)]
    type Build: Build;
    /// The size of one value in an output, excluding the contents of strings and lists.
    #[doc(hidden)]
    const SIZE: usize;
    /// Whether it requires the capability `nested`.
    #[doc(hidden)]
    const NESTED: bool = false;

    #[doc(hidden)]
    fn write_type(to: &mut String);
    #[doc(hidden)]
    fn bind<'b>(nodes: &mut Nodes<'b>, length: usize, nullable: bool) -> Result<Self::Read<'b>, Unread>;
    #[doc(hidden)]
    fn read<'b>(from: &Self::Read<'b>, i: usize) -> Self::Of<'b>;
    /// Appends the value, and returns the size of its strings and lists.
    #[doc(hidden)]
    fn put_into(self, to: &mut Self::Build) -> usize;
    /// Returns the values of several rows.
    #[doc(hidden)]
    fn whole<'b>(from: &Self::Read<'b>, rows: Range<usize>) -> Whole<'b, Self::Of<'b>> {
        Whole::Made(rows.map(|i| Self::read(from, i)).collect())
    }
    /// Appends several values, and returns their size.
    #[doc(hidden)]
    fn put_all(all: Vec<Self>, to: &mut Self::Build) -> usize {
        let size = all.len() * Self::SIZE;
        all.into_iter().fold(size, |size, v| size + v.put_into(to))
    }
}

/// The same values, if the types are the same.
pub(crate) fn as_same<A: 'static, B: 'static>(values: &[A]) -> Option<&[B]> {
    // SAFETY: the types are the same.
    (TypeId::of::<A>() == TypeId::of::<B>())
        .then(|| unsafe { std::slice::from_raw_parts(values.as_ptr().cast(), values.len()) })
}

/// The buffered values of an output column.
pub trait Build: Default + 'static {
    #[doc(hidden)]
    const NODES: usize;
    /// Appends the placeholder for a null.
    fn push_nothing(&mut self);
    /// Truncates to the first n values.
    fn cut(&mut self, n: usize);
    /// Writes its nodes, for n values.
    fn store(&self, n: usize, bits: Option<&Bits>, to: &mut BlockWriter<'_>);
}

/// Values of fixed width.
#[derive(Default)]
pub struct Fixed<T>(Vec<T>);

impl<T: Plain> Build for Fixed<T> {
    const NODES: usize = 1;

    fn push_nothing(&mut self) {
        self.0.push(T::default());
    }

    fn cut(&mut self, n: usize) {
        self.0.truncate(n);
    }

    fn store(&self, n: usize, bits: Option<&Bits>, to: &mut BlockWriter<'_>) {
        to.node(n, bits);
        to.values(bytes_of(&self.0));
    }
}

/// Implements a column for a fixed-width type, which is stored as itself or as another type.
macro_rules! fixed {
    ($t:ty, $name:expr, $plain:ty, $get:expr, $put:expr $(, $p:ident, $s:ident)?) => {
        impl$(<const $p: u8, const $s: u8>)? Column for $t {
            type Of<'b> = Self;
            type Read<'b> = &'b [$plain];
            type Build = Fixed<$plain>;
            const SIZE: usize = size_of::<$plain>() + 1;

            fn write_type(to: &mut String) {
                to.push_str($name);
            }

            fn bind<'b>(nodes: &mut Nodes<'b>, length: usize, nullable: bool) -> Result<&'b [$plain], Unread> {
                nodes.take(length, nullable)?.values(length)
            }

            #[inline(always)]
            fn read<'b: 'b>(from: &&'b [$plain], i: usize) -> Self {
                $get(from.get(i).copied().unwrap_or_default())
            }

            #[inline(always)]
            fn put_into(self, to: &mut Fixed<$plain>) -> usize {
                to.add($put(self));
                0
            }

            fn whole<'b: 'b>(from: &&'b [$plain], rows: std::ops::Range<usize>) -> $crate::columns::Whole<'b, Self> {
                let plain: &'b [$plain] = from.get(rows).unwrap_or_default();
                $crate::column::as_same(plain).map_or_else(
                    || $crate::columns::Whole::Made(plain.iter().copied().map($get).collect()),
                    $crate::columns::Whole::Lent,
                )
            }

            fn put_all(all: Vec<Self>, to: &mut Fixed<$plain>) -> usize {
                let size = all.len() * Self::SIZE;
                to.add_all(all.into_iter().map($put));
                size
            }
        }
    };
    ($($t:ty: $name:literal),*) => { $(fixed!($t, $name, $t, |v| v, |v| v);)* };
}
pub(crate) use fixed;
fixed!(i8: "int8", i16: "int16", i32: "int32", i64: "int64", f32: "float32", f64: "float64");

impl<T: Plain> Fixed<T> {
    /// Appends a value.
    #[inline(always)]
    pub fn add(&mut self, v: T) {
        self.0.push(v);
    }

    /// Appends several values.
    pub fn add_all(&mut self, all: impl Iterator<Item = T>) {
        self.0.extend(all);
    }
}

/// Boolean values, one bit each.
#[derive(Default)]
pub struct Flags(Bits);

impl Build for Flags {
    const NODES: usize = 1;

    fn push_nothing(&mut self) {
        self.0.push(false);
    }

    fn cut(&mut self, n: usize) {
        self.0.truncate(n);
    }

    fn store(&self, n: usize, bits: Option<&Bits>, to: &mut BlockWriter<'_>) {
        to.node(n, bits);
        to.values(self.0.as_slice());
    }
}

impl Column for bool {
    type Of<'b> = bool;
    type Read<'b> = &'b [u8];
    type Build = Flags;
    const SIZE: usize = 2;

    fn write_type(to: &mut String) {
        to.push_str("bool");
    }

    fn bind<'b>(nodes: &mut Nodes<'b>, length: usize, nullable: bool) -> Result<&'b [u8], Unread> {
        nodes.take(length, nullable)?.values(length.div_ceil(8))
    }

    #[inline]
    fn read<'b: 'b>(from: &&'b [u8], i: usize) -> bool {
        !from.is_empty() && block::is_there(from, i)
    }

    #[inline]
    fn put_into(self, to: &mut Flags) -> usize {
        to.0.push(self);
        0
    }
}

/// String and binary values.
#[derive(Default)]
pub struct Pieces {
    ends: Vec<u32>,
    bytes: Buffer,
}

impl Pieces {
    #[inline]
    pub fn add(&mut self, bytes: &[u8]) -> usize {
        self.bytes.put(bytes);
        self.ends.push(self.bytes.len() as u32);
        bytes.len()
    }
}

impl Build for Pieces {
    const NODES: usize = 1;

    fn push_nothing(&mut self) {
        self.add(&[]);
    }

    fn cut(&mut self, n: usize) {
        self.ends.truncate(n);
        self.bytes.truncate(self.ends.last().map_or(0, |&end| end as usize));
    }

    fn store(&self, n: usize, bits: Option<&Bits>, to: &mut BlockWriter<'_>) {
        to.node(n, bits);
        to.ends(&self.ends);
        to.bytes(self.bytes.as_slice());
    }
}

macro_rules! pieces {
    ([$($l:lifetime)?] $t:ty, $of:ty, $name:literal, $read:expr) => {
        impl$(<$l>)? Column for $t {
            type Of<'b> = $of;
            type Read<'b> = Texts<'b>;
            type Build = Pieces;
            const SIZE: usize = 5;

            fn write_type(to: &mut String) {
                to.push_str($name);
            }

            fn bind<'b>(nodes: &mut Nodes<'b>, length: usize, nullable: bool) -> Result<Texts<'b>, Unread> {
                nodes.take(length, nullable)?.texts(length)
            }

            #[inline(always)]
            fn read<'b: 'b>(from: &Texts<'b>, i: usize) -> $of {
                $read(*from, i)
            }

            #[inline]
            fn put_into(self, to: &mut Pieces) -> usize {
                to.add(self.as_ref())
            }
        }
    };
}
pieces!(['a] &'a str, &'b str, "utf8", |t: Texts<'b>, i| t.text(i));
pieces!(['a] &'a [u8], &'b [u8], "binary", |t: Texts<'b>, i| t.bytes(i));
pieces!([] String, String, "utf8", |t: Texts<'b>, i| t.text(i).to_owned());
pieces!([] Vec<u8>, Vec<u8>, "binary", |t: Texts<'b>, i| t.bytes(i).to_owned());

/// A nullable column of a frame.
pub struct Nullable<'b, R> {
    bits: &'b [u8],
    values: R,
}

/// A nullable column of an output.
#[derive(Default)]
pub struct Holes<B> {
    bits: Bits,
    values: B,
}

impl<B: Build> Build for Holes<B> {
    const NODES: usize = B::NODES;

    fn push_nothing(&mut self) {
        self.bits.push(false);
        self.values.push_nothing();
    }

    fn cut(&mut self, n: usize) {
        self.bits.truncate(n);
        self.values.cut(n);
    }

    fn store(&self, n: usize, _: Option<&Bits>, to: &mut BlockWriter<'_>) {
        self.values.store(n, Some(&self.bits), to);
    }
}

impl<T: Column> Column for Option<T> {
    type Of<'b> = Option<T::Of<'b>>;
    type Read<'b> = Nullable<'b, T::Read<'b>>;
    type Build = Holes<T::Build>;
    const SIZE: usize = T::SIZE + 1;
    const NESTED: bool = T::NESTED;

    fn write_type(to: &mut String) {
        T::write_type(to);
        to.push('?');
    }

    fn bind<'b>(nodes: &mut Nodes<'b>, length: usize, _: bool) -> Result<Self::Read<'b>, Unread> {
        Ok(Nullable { bits: nodes.peek().validity(length)?, values: T::bind(nodes, length, true)? })
    }

    #[inline]
    fn read<'b>(from: &Self::Read<'b>, i: usize) -> Option<T::Of<'b>> {
        block::is_there(from.bits, i).then(|| T::read(&from.values, i))
    }

    #[inline]
    fn put_into(self, to: &mut Self::Build) -> usize {
        to.bits.push(self.is_some());
        match self {
            Some(v) => v.put_into(&mut to.values),
            None => {
                to.values.push_nothing();
                0
            }
        }
    }
}

/// The lists or maps of a frame, whose entries are stored consecutively in a child column.
pub struct ListRead<'b, R> {
    offsets: &'b [u32],
    held: usize,
    values: R,
}

impl<R> ListRead<'_, R> {
    /// Returns the range of the i-th list's values.
    fn range(&self, i: usize) -> std::ops::Range<usize> {
        let (from, to) = block::range(self.offsets, i);
        if to <= self.held { from..to } else { 0..0 }
    }
}

/// Lists of an output.
#[derive(Default)]
pub struct ListBuild<B> {
    ends: Vec<u32>,
    values: B,
}

impl<B: Build> ListBuild<B> {
    fn held(&self) -> usize {
        self.ends.last().map_or(0, |&end| end as usize)
    }
}

impl<B: Build> Build for ListBuild<B> {
    const NODES: usize = 1 + B::NODES;

    fn push_nothing(&mut self) {
        self.ends.push(self.held() as u32);
    }

    fn cut(&mut self, n: usize) {
        self.ends.truncate(n);
        self.values.cut(self.held());
    }

    fn store(&self, n: usize, bits: Option<&Bits>, to: &mut BlockWriter<'_>) {
        to.node(n, bits);
        to.ends(&self.ends);
        self.values.store(self.held(), None, to);
    }
}

impl<T: Column> Column for Vec<T> {
    type Of<'b> = Vec<T::Of<'b>>;
    type Read<'b> = ListRead<'b, T::Read<'b>>;
    type Build = ListBuild<T::Build>;
    const SIZE: usize = 5;
    const NESTED: bool = true;

    fn write_type(to: &mut String) {
        to.push_str("list<");
        T::write_type(to);
        to.push('>');
    }

    fn bind<'b>(nodes: &mut Nodes<'b>, length: usize, nullable: bool) -> Result<Self::Read<'b>, Unread> {
        let (offsets, held) = nodes.take(length, nullable)?.offsets(length)?;
        Ok(ListRead { offsets, held, values: T::bind(nodes, held, false)? })
    }

    fn read<'b>(from: &Self::Read<'b>, i: usize) -> Self::Of<'b> {
        from.range(i).map(|k| T::read(&from.values, k)).collect()
    }

    fn put_into(self, to: &mut Self::Build) -> usize {
        let (count, mut bytes) = (self.len(), self.len() * T::SIZE);
        for v in self {
            bytes += v.put_into(&mut to.values);
        }
        to.ends.push((to.held() + count) as u32);
        bytes
    }
}

/// The entries of maps.
#[derive(Default)]
pub struct Entries<K, V> {
    keys: K,
    values: V,
}

impl<K: Build, V: Build> Build for Entries<K, V> {
    const NODES: usize = 1 + K::NODES + V::NODES;

    fn push_nothing(&mut self) {
        self.keys.push_nothing();
        self.values.push_nothing();
    }

    fn cut(&mut self, n: usize) {
        self.keys.cut(n);
        self.values.cut(n);
    }

    fn store(&self, n: usize, bits: Option<&Bits>, to: &mut BlockWriter<'_>) {
        to.node(n, bits);
        self.keys.store(n, None, to);
        self.values.store(n, None, to);
    }
}

impl<K: Ord + for<'b> Column<Of<'b> = K>, V: Column> Column for BTreeMap<K, V> {
    type Of<'b> = BTreeMap<K, V::Of<'b>>;
    type Read<'b> = ListRead<'b, (K::Read<'b>, V::Read<'b>)>;
    type Build = ListBuild<Entries<K::Build, V::Build>>;
    const SIZE: usize = 5;
    const NESTED: bool = true;

    fn write_type(to: &mut String) {
        to.push_str("map<");
        K::write_type(to);
        to.push(',');
        V::write_type(to);
        to.push('>');
    }

    fn bind<'b>(nodes: &mut Nodes<'b>, length: usize, nullable: bool) -> Result<Self::Read<'b>, Unread> {
        let (offsets, held) = nodes.take(length, nullable)?.offsets(length)?;
        nodes.take(held, false)?;
        Ok(ListRead { offsets, held, values: (K::bind(nodes, held, false)?, V::bind(nodes, held, false)?) })
    }

    fn read<'b>(from: &Self::Read<'b>, i: usize) -> Self::Of<'b> {
        from.range(i).map(|k| (K::read(&from.values.0, k), V::read(&from.values.1, k))).collect()
    }

    fn put_into(self, to: &mut Self::Build) -> usize {
        let (count, mut bytes) = (self.len(), self.len() * (K::SIZE + V::SIZE));
        for (k, v) in self {
            bytes += k.put_into(&mut to.values.keys) + v.put_into(&mut to.values.values);
        }
        to.ends.push((to.held() + count) as u32);
        bytes
    }
}
