//! Framed state: a value per key that is passed into each call and that handlers modify in place.

use std::mem::{ManuallyDrop, needs_drop, size_of};

use crate::abi;
use crate::block::{Bits, BlockWriter, Texts, bytes_of, is_there};
use crate::buffer::Buffer;
use crate::call::{self, Now};
use crate::container;
use crate::frame::Frame;
use crate::function::{self, Function, Live, Opening, Options, Param, Role};
use crate::manifest;
use crate::stored::{Fields, Misfit, Reader, Stored};

/// Keyed state: a struct with `#[derive(Default, weir::State)]` that a handler takes by `&mut`. A new key starts
/// with the default value, which is not stored. Use `&mut Option<...>` to distinguish missing state from the
/// default.
///
/// Fields are stored by name, so you can add, remove and reorder them. To rename a field, keep its stored name with
/// `#[weir(name = "...")]`, or give it a permanent ID with `#[weir(id = 3)]`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a valid state type",
    note = "derive it: #[derive(Default, weir::State)]"
)]
pub trait State: Fields + Default {}

/// A type that is stored as one value per key.
pub trait Kept: Default + 'static {
    const KIND: &'static str = "value";
    fn write_value(to: &mut String, placed: &mut Vec<u32>);
    fn put(&self, to: &mut Buffer);
    fn take(from: Reader<'_>) -> Result<Self, Misfit>;
}

impl<S: State> Kept for S {
    fn write_value(to: &mut String, placed: &mut Vec<u32>) {
        S::write_fields(to, placed);
    }

    #[inline]
    fn put(&self, to: &mut Buffer) {
        self.put_fields(to);
    }

    #[inline]
    fn take(mut from: Reader<'_>) -> Result<Self, Misfit> {
        let mut v = S::default();
        from.row(|id, wire, from| v.take_field(id, wire, from))?;
        Ok(v)
    }
}

/// Implements state for a value without fields, which is stored as a row with the field 1.
macro_rules! single {
    ($([$($g:ident)?] $t:ty, $kind:literal;)*) => { $(impl$(<$g: Stored>)? Kept for $t {
        const KIND: &'static str = $kind;

        fn write_value(to: &mut String, placed: &mut Vec<u32>) {
            Self::write_row(to, placed);
        }

        fn put(&self, to: &mut Buffer) {
            self.put_row(to);
        }

        fn take(from: Reader<'_>) -> Result<Self, Misfit> {
            Self::take_row(from)
        }
    })* };
}
single! {
    [] bool, "value"; [] i8, "value"; [] i16, "value"; [] i32, "value"; [] i64, "value"; [] f32, "value"; [] f64, "value";
    [] String, "value"; [] crate::Timestamp, "value"; [] crate::Date, "value"; [] Vec<u8>, "value"; [T] Vec<T>, "list";
}

/// The values of all keys of a call.
pub struct Held<T> {
    number: usize,
    name: &'static str,
    max_bytes: usize,
    entries: Vec<Entry<T>>,
    /// For values that own memory, the location in `sealed` of each value after the last cause.
    places: Vec<(u32, u32)>,
    sealed: Buffer,
    fresh: Buffer, // the default, as it is stored
    undo: Undo<T>,
    writes: Writes,
}

struct Entry<T> {
    value: Option<T>,
    last: u32,   // the last cause that accessed it
    sealed: u32, // the cause after which it was encoded into `Held::sealed`
    is: Is,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Is {
    /// Borrowed as `&mut T`. The default value counts as missing.
    Plain,
    /// Borrowed as `&mut Option<T>`.
    Optional,
    /// The stored value cannot be decoded.
    Damaged,
}

/// The value before the current cause.
struct Undo<T> {
    last: u32,
    value: Option<ManuallyDrop<T>>,
    place: (u32, u32),
}

/// The location of a missing value.
const NOWHERE: (u32, u32) = (u32::MAX, 0);

#[derive(Default)]
struct Writes {
    causes: Vec<u32>,
    slots: Vec<u32>,
    gone: Vec<usize>, // writes that remove a value
    ends: Vec<u32>,
    bytes: Buffer,
}

const UNTOUCHED: u32 = u32::MAX;
const PER_WRITE: usize = 16;

impl<T: Kept> Held<T> {
    /// Values that own memory cannot be copied bitwise, and can have any size. They are encoded after each cause.
    const OWNS: bool = needs_drop::<T>();

    fn make(o: &Opening<'_>, number: usize) -> Result<Box<dyn Live>, String> {
        let state = &o.function.states[number];
        let mut fresh = Buffer::default();
        T::default().put(&mut fresh);
        Ok(Box::new(Self {
            number,
            name: state.name,
            max_bytes: manifest::max_bytes(state),
            entries: Vec::new(),
            places: Vec::new(),
            sealed: Buffer::default(),
            fresh,
            undo: Undo { last: UNTOUCHED, value: None, place: NOWHERE },
            writes: Writes::default(),
        }))
    }

    #[inline(always)]
    fn touch(&mut self, now: Now, is: Is) -> &mut Option<T> {
        let e = &mut self.entries[now.slot as usize];
        self.undo.last = e.last;
        if e.last == UNTOUCHED {
            call::spend(PER_WRITE + 2 * size_of::<T>());
            if e.is == Is::Damaged {
                Self::damaged(self.name);
            }
        } else if Self::OWNS {
            self.undo.place = self.places[now.slot as usize];
        } else {
            // SAFETY: T owns nothing and consists of plain values, so a bitwise copy is a valid value.
            self.undo.value = e.value.as_ref().map(|v| ManuallyDrop::new(unsafe { std::ptr::read(v) }));
        }
        e.last = now.cause;
        e.is = is;
        &mut e.value
    }

    #[cold]
    fn damaged(name: &str) {
        let text = format!("state {name} was stored with a different type: rename the field whose type changed");
        call::fail(abi::CODE_STATE_DECODE, text);
    }

    /// Encodes the value after a cause. The encoding determines its size, and the next failure rolls back to it.
    fn seal(&mut self, now: Now) {
        let from = self.sealed.len();
        let Some(v) = &self.entries[now.slot as usize].value else {
            self.places[now.slot as usize] = NOWHERE;
            return;
        };
        v.put(&mut self.sealed);
        let size = self.sealed.len() - from;
        if size > self.max_bytes {
            self.too_large(size);
        }
        call::spend(size);
        self.places[now.slot as usize] = (from as u32, self.sealed.len() as u32);
        self.entries[now.slot as usize].sealed = now.cause;
    }

    #[cold]
    fn too_large(&self, size: usize) {
        let text = format!(
            "state {}: the value would have {size} bytes; the limit is {}: raise it with #[weir(max_bytes = ...)], or \
             keep the entries in a weir::Map or weir::List",
            self.name, self.max_bytes
        );
        call::fail(abi::CODE_STATE_SIZE, text);
    }
}

impl<T: Kept> Live for Held<T> {
    fn begin(&mut self, frame: &Frame<'_>) -> Result<(), &'static str> {
        self.entries.clear();
        if frame.slots == 0 {
            return Ok(());
        }
        let (bits, stored) = frame.state(self.number)?;
        self.entries.extend((0..frame.slots).map(|slot| {
            let (value, is) = match load(bits, &stored, slot) {
                Ok(value) => (value, Is::Plain),
                Err(Misfit) => (None, Is::Damaged),
            };
            Entry { value, last: UNTOUCHED, sealed: UNTOUCHED, is }
        }));
        if Self::OWNS {
            self.sealed.clear();
            self.places.clear();
            self.places.resize(frame.slots, NOWHERE);
        }
        Ok(())
    }

    fn undo(&mut self, frame: &Frame<'_>, cause: u32) {
        let slot = frame.cause(cause as usize).slot as usize;
        let Some(e) = self.entries.get_mut(slot).filter(|e| e.last == cause) else { return };
        e.last = self.undo.last;
        if e.last == UNTOUCHED {
            return; // its previous value is irrelevant, because it is not written
        }
        e.value = if Self::OWNS {
            let ((from, to), all) = (self.undo.place, self.sealed.as_slice());
            (from <= to).then(|| T::take(Reader::within(all, from as usize, to as usize)).ok()).flatten()
        } else {
            self.undo.value.take().map(ManuallyDrop::into_inner)
        };
    }

    fn settle(&mut self, frame: &Frame<'_>) -> usize {
        let w = &mut self.writes;
        w.causes.clear();
        w.slots.clear();
        w.gone.clear();
        w.ends.clear();
        w.bytes.clear();
        if self.entries.is_empty() {
            return 0;
        }
        let Ok((bits, stored)) = frame.state(self.number) else { return 0 };
        for cause in 0..frame.causes {
            let slot = if frame.is_listed() { frame.cause(cause).slot } else { frame.slot_of[cause] };
            let Some(e) = self.entries.get(slot as usize).filter(|e| e.last == cause as u32) else { continue };
            let from = w.bytes.len();
            match (&e.value, self.places.get(slot as usize)) {
                (None, _) => {}
                (Some(_), Some(&(start, end))) if e.sealed == e.last && start <= end => {
                    w.bytes.put(&self.sealed.as_slice()[start as usize..end as usize]);
                }
                (Some(v), _) => v.put(&mut w.bytes),
            }
            let written = &w.bytes.as_slice()[from..];
            let there = e.value.is_some() && (e.is == Is::Optional || !same(written, self.fresh.as_slice()));
            let (all, start, end) = stored.place(slot as usize);
            let was = is_there(bits, slot as usize);
            if there == was && (!there || same(written, all.get(start..end).unwrap_or_default())) {
                w.bytes.truncate(from); // nothing has changed
                continue;
            }
            if !there {
                w.bytes.truncate(from);
                w.gone.push(w.causes.len());
            }
            w.causes.push(cause as u32);
            w.slots.push(slot);
            w.ends.push(w.bytes.len() as u32);
        }
        usize::from(!w.causes.is_empty())
    }

    fn write(&mut self, _: &Frame<'_>, to: &mut Buffer) {
        let w = &self.writes;
        let n = w.causes.len();
        if n == 0 {
            return;
        }
        container::section(to, abi::EFFECTS_STATE, self.number, true, |to| {
            let mut b = BlockWriter::begin(to, n, 3);
            for column in [&w.causes, &w.slots] {
                b.node(n, None);
                b.values(bytes_of(column));
            }
            let mut there = Bits::default();
            if !w.gone.is_empty() {
                (0..n).for_each(|i| there.push(w.gone.binary_search(&i).is_err()));
            }
            b.node(n, Some(&there));
            b.ends(&w.ends);
            b.bytes(w.bytes.as_slice());
            b.finish();
        });
    }
}

/// Reports whether two stored values are equal. Unequal values usually differ in their first bytes, which does not
/// justify a call.
#[inline(always)]
fn same(a: &[u8], b: &[u8]) -> bool {
    let early = matches!((a.first_chunk::<8>(), b.first_chunk::<8>()), (Some(a), Some(b)) if a != b);
    !early && a.len() == b.len() && a == b
}

#[inline(always)]
fn load<T: Kept>(bits: &[u8], stored: &Texts<'_>, slot: usize) -> Result<Option<T>, Misfit> {
    if !is_there(bits, slot) {
        return Ok(None);
    }
    let (all, from, to) = stored.place(slot);
    T::take(Reader::within(all, from, to)).map(Some)
}

fn declare<T: Kept>(f: &mut Function, name: &'static str, options: &Options) -> usize {
    let (mut value, mut placed) = (String::new(), Vec::new());
    T::write_value(&mut value, &mut placed);
    if options.max_bytes > abi::MAX_STATE_BYTES as usize {
        f.wrong.push(format!(
            "state {}: max_bytes exceeds {}: use a weir::Map or weir::List",
            options.name,
            abi::MAX_STATE_BYTES
        ));
    }
    let shape = function::State {
        name: options.name,
        kind: T::KIND,
        hosted: false,
        key: String::new(),
        value,
        placed,
        options: *options,
    };
    let number = f.state(shape, false);
    f.part::<Held<T>>(Role::State, name, number, Held::<T>::make)
}

impl<T: Kept> Param for T {
    type Live = Held<T>;

    fn declare(f: &mut Function, name: &'static str, options: &Options) -> usize {
        declare::<T>(f, name, options)
    }

    #[inline(always)]
    fn lend(live: &mut Held<T>, now: Now) -> &mut T {
        live.touch(now, Is::Plain).get_or_insert_default()
    }

    #[inline(always)]
    fn settle(live: &mut Held<T>, now: Now) {
        if Held::<T>::OWNS {
            live.seal(now);
        }
    }
}

impl<T: Kept> Param for Option<T> {
    type Live = Held<T>;

    fn declare(f: &mut Function, name: &'static str, options: &Options) -> usize {
        declare::<T>(f, name, options)
    }

    #[inline(always)]
    fn lend(live: &mut Held<T>, now: Now) -> &mut Option<T> {
        live.touch(now, Is::Optional)
    }

    #[inline(always)]
    fn settle(live: &mut Held<T>, now: Now) {
        if Held::<T>::OWNS {
            live.seal(now);
        }
    }
}
