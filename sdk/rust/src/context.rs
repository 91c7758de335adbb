//! The context of the current row or timer: `&weir::Context`.

use std::any::type_name;
use std::cell::Cell;
use std::ptr::NonNull;

use crate::block::Nodes;
use crate::call::Now;
use crate::column::Column;
use crate::frame::Frame;
use crate::function::{Function, Live, Opening, Options, Param, Role};
use crate::manifest;
use crate::output::Kind;
use crate::time::{self, Timestamp};

/// The context of the current row or timer.
pub struct Context {
    function: &'static Function,
    frame: Option<NonNull<Frame<'static>>>, // of the call, while it lasts
    now: Now,
    random: Cell<u64>,
    checked: Cell<usize>, // the most recently requested key type
}

/// The location of a row in its topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The topic's partition.
    pub partition: i32,
    /// The sequence number of the message.
    pub sequence: i64,
    /// The row within its message.
    pub row: i32,
}

impl Context {
    fn frame(&self) -> &Frame<'_> {
        // SAFETY: `begin` sets it and `write` clears it within one call, and a context is borrowed only in between.
        unsafe { self.frame.expect("the context is valid only during a call").as_ref() }
    }

    /// The event time of the row, or the time of the timer.
    pub fn time(&self) -> Option<Timestamp> {
        time::known(self.frame().cause(self.now.cause as usize).time)
    }

    /// The current watermark.
    pub fn watermark(&self) -> Option<Timestamp> {
        time::known(self.frame().watermark)
    }

    /// The processing time of the call. `SystemTime::now` is not available in the sandbox. In a workflow, the time
    /// advances with each completed step.
    pub fn now(&self) -> Timestamp {
        Timestamp::from_micros(crate::step::clock())
    }

    /// The attempt number of the task's failover region.
    pub fn attempt(&self) -> u32 {
        self.frame().attempt
    }

    /// The task's key group range. Both ends are inclusive.
    pub fn key_groups(&self) -> (u32, u32) {
        self.frame().groups
    }

    /// The kind of the row. It requires `#[weir::function(changelog)]`.
    pub fn kind(&self) -> Kind {
        Kind::of(self.frame().kind(self.now.row))
    }

    /// The row's position in its topic. It requires `#[weir::function(positions)]`, and is `None` downstream of
    /// another function.
    pub fn position(&self) -> Option<Position> {
        type Meta = (Option<i32>, Option<i64>, Option<i32>);
        let (mut nodes, row) = (self.frame().meta()?, self.now.row as usize);
        let (partition, sequence, at): Meta =
            (number(&mut nodes, row), number(&mut nodes, row), number(&mut nodes, row));
        Some(Position { partition: partition?, sequence: sequence?, row: at? })
    }

    /// A random number. A retried call gets the same numbers.
    pub fn random(&self) -> u64 {
        let next = self.random.get().wrapping_add(0x9e37_79b9_7f4a_7c15); // SplitMix64
        self.random.set(next);
        let mut z = next;
        z = (z ^ z >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ z >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ z >> 31
    }

    /// The current key: the value of a single key column, as in `ctx.key::<&str>()`, or a tuple of several.
    ///
    /// # Panics
    /// If the function has no key, or if the key has a different type.
    #[track_caller]
    pub fn key<K: Key>(&self) -> K::Of<'_> {
        if self.checked.replace(K::COLUMNS as usize) != K::COLUMNS as usize {
            let (mut asked, key) = (Vec::new(), self.function.inputs.first());
            (K::COLUMNS)(&mut asked);
            let has: Vec<_> =
                key.iter().flat_map(|i| i.key.iter().filter_map(|k| manifest::column_type(&i.columns, k))).collect();
            assert!(
                asked == has,
                "the key of {} is ({}), not {}",
                self.function.name,
                has.join(", "),
                type_name::<K>()
            );
        }
        let mut nodes = self.frame().keys(K::COUNT).expect("the keys of the call");
        K::read_key(&mut nodes, self.frame().slots, self.now.slot as usize)
    }
}

fn number<T: for<'b> Column<Of<'b> = T>>(nodes: &mut Nodes<'_>, row: usize) -> Option<T> {
    let length = nodes.peek().length();
    Option::<T>::bind(nodes, length, true).ok().and_then(|c| Option::<T>::read(&c, row))
}

/// A key: a column, or a tuple of two or three.
pub trait Key {
    #[doc(hidden)]
    type Of<'b>;
    #[doc(hidden)]
    const COUNT: usize;
    #[doc(hidden)]
    const COLUMNS: fn(&mut Vec<String>);
    #[doc(hidden)]
    fn read_key<'b>(nodes: &mut Nodes<'b>, slots: usize, slot: usize) -> Self::Of<'b>;
}

fn types_of<T: Column>(to: &mut Vec<String>) {
    let mut text = String::new();
    T::write_type(&mut text);
    to.push(text);
}

fn read_one<'b, T: Column>(nodes: &mut Nodes<'b>, slots: usize, slot: usize) -> <T as Column>::Of<'b> {
    <T as Column>::read(&<T as Column>::bind(nodes, slots, false).expect("the keys of the call"), slot)
}

impl<T: Column> Key for T {
    type Of<'b> = <T as Column>::Of<'b>;
    const COUNT: usize = 1;
    const COLUMNS: fn(&mut Vec<String>) = types_of::<T>;

    fn read_key<'b>(nodes: &mut Nodes<'b>, slots: usize, slot: usize) -> Self::Of<'b> {
        read_one::<T>(nodes, slots, slot)
    }
}

macro_rules! tuples {
    ($($n:literal: $($t:ident),*;)*) => { $(impl<$($t: Column),*> Key for ($($t,)*) {
        type Of<'b> = ($(<$t as Column>::Of<'b>,)*);
        const COUNT: usize = $n;
        const COLUMNS: fn(&mut Vec<String>) = |to| { $(types_of::<$t>(to);)* };

        fn read_key<'b>(nodes: &mut Nodes<'b>, slots: usize, slot: usize) -> Self::Of<'b> {
            ($(read_one::<$t>(nodes, slots, slot),)*)
        }
    })* };
}
tuples! { 2: A, B; 3: A, B, C; }

impl Live for Context {
    fn begin(&mut self, frame: &Frame<'_>) -> Result<(), &'static str> {
        self.frame = Some(NonNull::from(frame).cast());
        Ok(())
    }

    fn write(&mut self, _: &Frame<'_>, _: &mut crate::buffer::Buffer) {
        self.frame = None;
    }
}

impl Context {
    fn make(o: &Opening<'_>, _: usize) -> Result<Box<dyn Live>, String> {
        let (random, checked) = Default::default();
        Ok(Box::new(Self { function: o.function, frame: None, now: Now::NONE, random, checked }))
    }
}

impl Param for Context {
    type Live = Self;

    fn declare(f: &mut Function, _: &'static str, _: &Options) -> usize {
        f.part::<Self>(Role::Other, "context", 0, Self::make)
    }

    fn lend(live: &mut Self, now: Now) -> &mut Self {
        live.now = now;
        live.random.set(live.frame().seed ^ u64::from(now.cause) << 32);
        live
    }
}
