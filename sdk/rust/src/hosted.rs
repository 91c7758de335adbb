//! Hosted state: maps and lists of any size. Each access is a host call.

use std::cell::RefCell;
use std::marker::PhantomData;

use crate::abi;
use crate::buffer::Buffer;
use crate::call::{self, NO_SLOT, Now};
use crate::function::{self, Function, Live, Opening, Options, Param, Role};
use crate::host;
use crate::stored::{Misfit, Reader, Stored};
use crate::{Date, Timestamp};

/// The key types of a [`Map`]: integers, floats, bool, String, [`Timestamp`] and [`Date`].
pub trait MapKey: Stored {
    /// The borrowed form that lookups use: `&str` for a `String`.
    type Ask: ?Sized;
    #[doc(hidden)]
    fn ask(&self) -> &Self::Ask;
    #[doc(hidden)]
    fn write_key(key: &Self::Ask, to: &mut Vec<u8>);
    #[doc(hidden)]
    fn read_key(bytes: &[u8]) -> Option<Self>;
}

const THERE: u8 = 2;
const SIGN: u64 = 1 << 63;

fn read_word(bytes: &[u8]) -> Option<u64> {
    match bytes {
        [THERE, word @ ..] => Some(u64::from_be_bytes(word.try_into().ok()?)),
        _ => None,
    }
}

fn write_word(to: &mut Vec<u8>, word: u64) {
    to.push(THERE);
    to.extend_from_slice(&word.to_be_bytes());
}

macro_rules! keys {
    ($($t:ty, $write:expr, $read:expr;)*) => { $(impl MapKey for $t {
        type Ask = $t;

        fn ask(&self) -> &$t {
            self
        }

        fn write_key(key: &$t, to: &mut Vec<u8>) {
            write_word(to, $write(*key));
        }

        fn read_key(bytes: &[u8]) -> Option<Self> {
            read_word(bytes).and_then($read)
        }
    })* };
}

fn of_int(v: i64) -> u64 {
    v as u64 ^ SIGN
}

fn to_int(word: u64) -> i64 {
    (word ^ SIGN) as i64
}

fn of_float(v: f64) -> u64 {
    let v = if v == 0.0 {
        0
    } else if v.is_nan() {
        0x7ff8_0000_0000_0000
    } else {
        v.to_bits()
    };
    if v & SIGN != 0 { !v } else { v | SIGN }
}

fn to_float(word: u64) -> f64 {
    f64::from_bits(if word & SIGN != 0 { word ^ SIGN } else { !word })
}

keys! {
    i8, |k: i8| of_int(k.into()), |w| i8::try_from(to_int(w)).ok();
    i16, |k: i16| of_int(k.into()), |w| i16::try_from(to_int(w)).ok();
    i32, |k: i32| of_int(k.into()), |w| i32::try_from(to_int(w)).ok();
    i64, of_int, |w| Some(to_int(w));
    f32, |k: f32| of_float(k.into()), |w| Some(to_float(w) as f32);
    f64, of_float, |w| Some(to_float(w));
    Timestamp, |k: Timestamp| of_int(k.micros()), |w| Some(Timestamp::from_micros(to_int(w)));
    Date, |k: Date| of_int(k.days().into()), |w| i32::try_from(to_int(w)).ok().map(Date::from_days);
}

impl MapKey for bool {
    type Ask = bool;

    fn ask(&self) -> &bool {
        self
    }

    fn write_key(key: &bool, to: &mut Vec<u8>) {
        to.extend([THERE, u8::from(*key)]);
    }

    fn read_key(bytes: &[u8]) -> Option<Self> {
        match bytes {
            [THERE, v @ (0 | 1)] => Some(*v == 1),
            _ => None,
        }
    }
}

impl MapKey for String {
    type Ask = str;

    fn ask(&self) -> &str {
        self
    }

    fn write_key(key: &str, to: &mut Vec<u8>) {
        to.push(THERE);
        to.extend_from_slice(key.as_bytes());
    }

    fn read_key(bytes: &[u8]) -> Option<Self> {
        Self::from_utf8(bytes.strip_prefix(&[THERE])?.to_vec()).ok()
    }
}

/// An open hosted state.
pub struct Remote {
    number: u32,
    name: &'static str,
    slot: u32,
    key: Vec<u8>,
    value: Buffer,
    page: Vec<u8>,
}

impl Live for Remote {}

const PAGE: usize = 16 << 10;

impl Remote {
    fn make(o: &Opening<'_>, number: usize) -> Result<Box<dyn Live>, String> {
        let name = o.function.states[number].name;
        let (key, value, page) = Default::default();
        Ok(Box::new(Self { number: number as u32, name, slot: NO_SLOT, key, value, page }))
    }

    fn declare<V: Stored>(f: &mut Function, kind: &'static str, key: String, options: &Options) -> usize {
        let number = f.state(Self::state::<V>(kind, key, options), false);
        f.part::<Self>(Role::State, options.name, number, Self::make)
    }

    fn state<V: Stored>(kind: &'static str, key: String, options: &Options) -> function::State {
        let (mut value, mut placed) = Default::default();
        V::write_row(&mut value, &mut placed);
        function::State { name: options.name, kind, hosted: true, key, value, placed, options: *options }
    }

    fn read<V: Stored>(&self, bytes: &[u8]) -> Option<V> {
        V::take_row(Reader::new(bytes))
            .inspect_err(|Misfit| {
                let text = format!(
                    "state {} was stored with a different type: rename the field whose type changed",
                    self.name
                );
                call::fail(abi::CODE_STATE_DECODE, text);
            })
            .ok()
    }

    /// All entries, page by page, in the order of their keys.
    fn entries(&mut self, mut each: impl FnMut(&Self, &[u8], &[u8])) {
        let mut page = std::mem::take(&mut self.page);
        page.resize(page.len().max(PAGE), 0);
        let mut after: Option<Vec<u8>> = None;
        loop {
            let (n, size) = host::ask(|h| h.state_scan(self.number, self.slot, after.as_deref(), &mut page));
            if n == 0 && size == 0 {
                break;
            }
            if n == 0 {
                page.resize(size, 0);
                continue;
            }
            let mut rest = &page[..size];
            for _ in 0..n {
                let length = |at| crate::block::u32_at(rest, at) as usize;
                let (key, value) = (length(0), length(4));
                each(self, &rest[8..8 + key], &rest[8 + key..8 + key + value]);
                after = Some(rest[8..8 + key].to_vec());
                rest = &rest[(8 + key + value).next_multiple_of(8)..];
            }
        }
        self.page = page;
    }
}

/// Keyed map state, iterated in key order. It stays in the host, so it can grow large, and each access is a host
/// call.
#[repr(transparent)]
pub struct Map<K, V> {
    at: Remote,
    of: PhantomData<fn(K) -> V>,
}

impl<K: MapKey, V: Stored> Map<K, V> {
    /// The value of a key.
    pub fn get(&mut self, key: &K::Ask) -> Option<V> {
        self.key(key);
        self.at.page.resize(self.at.page.len().max(256), 0);
        loop {
            let r = &mut self.at;
            let n = host::ask(|h| h.state_get(r.number, r.slot, &r.key, &mut r.page))?;
            if n <= r.page.len() {
                return r.read(&r.page[..n]);
            }
            r.page.resize(n, 0);
        }
    }

    /// Whether a key exists.
    pub fn contains(&mut self, key: &K::Ask) -> bool {
        self.key(key);
        host::ask(|h| h.state_get(self.at.number, self.at.slot, &self.at.key, &mut [])).is_some()
    }

    /// Sets the value of a key.
    pub fn insert(&mut self, key: &K::Ask, value: &V) {
        self.key(key);
        self.at.value.clear();
        value.put_row(&mut self.at.value);
        host::ask(|h| h.state_put(self.at.number, self.at.slot, &self.at.key, self.at.value.as_slice()));
    }

    /// Removes a key.
    pub fn remove(&mut self, key: &K::Ask) {
        self.key(key);
        host::ask(|h| h.state_delete(self.at.number, self.at.slot, &self.at.key));
    }

    /// Removes all keys.
    pub fn clear(&mut self) {
        host::ask(|h| h.state_clear(self.at.number, self.at.slot));
    }

    /// Iterates over the entries in key order.
    pub fn for_each(&mut self, mut each: impl FnMut(K, V)) {
        self.at.entries(|r, k, v| {
            if let (Some(k), Some(v)) = (K::read_key(k), r.read(v)) {
                each(k, v);
            }
        });
    }

    /// All entries in key order.
    pub fn entries(&mut self) -> Vec<(K, V)> {
        let mut all = Vec::new();
        self.for_each(|k, v| all.push((k, v)));
        all
    }

    fn key(&mut self, key: &K::Ask) {
        self.at.key.clear();
        K::write_key(key, &mut self.at.key);
    }
}

impl<K: MapKey, V: Stored> Param for Map<K, V> {
    type Live = Remote;

    fn declare(f: &mut Function, _: &'static str, options: &Options) -> usize {
        let mut key = String::new();
        K::write_type(&mut key);
        Remote::declare::<V>(f, "map", key, options)
    }

    fn lend(live: &mut Remote, now: Now) -> &mut Self {
        live.slot = now.slot;
        // SAFETY: a map only wraps a remote state.
        unsafe { &mut *std::ptr::from_mut(live).cast() }
    }
}

/// Keyed list state. It stays in the host, so it can grow large, and each access is a host call. A short list is
/// faster as a `Vec` field of a state struct.
#[repr(transparent)]
pub struct List<T> {
    at: Remote,
    of: PhantomData<fn() -> T>,
}

impl<T: Stored> List<T> {
    /// Appends an element.
    pub fn push(&mut self, v: &T) {
        self.at.value.clear();
        v.put_row(&mut self.at.value);
        host::ask(|h| h.state_append(self.at.number, self.at.slot, self.at.value.as_slice()));
    }

    /// Removes all elements.
    pub fn clear(&mut self) {
        host::ask(|h| h.state_clear(self.at.number, self.at.slot));
    }

    /// Iterates over the elements in order.
    pub fn for_each(&mut self, mut each: impl FnMut(T)) {
        self.at.entries(|r, _, v| {
            if let Some(v) = r.read(v) {
                each(v);
            }
        });
    }

    /// All elements in order.
    pub fn elements(&mut self) -> Vec<T> {
        let mut all = Vec::new();
        self.for_each(|v| all.push(v));
        all
    }
}

impl<T: Stored> Param for List<T> {
    type Live = Remote;

    fn declare(f: &mut Function, _: &'static str, options: &Options) -> usize {
        Remote::declare::<T>(f, "list", String::new(), options)
    }

    fn lend(live: &mut Remote, now: Now) -> &mut Self {
        live.slot = now.slot;
        // SAFETY: a list only wraps a remote state.
        unsafe { &mut *std::ptr::from_mut(live).cast() }
    }
}

/// Broadcast state: a map that is identical in every task. Handlers of broadcast inputs write it, and all other
/// handlers read it. Each access is a host call. The maps of a function can hold 64 MiB in total.
///
/// ```
/// # #[derive(weir::Row)]
/// # struct Payment { country: String, amount: i64 }
/// # #[derive(weir::Row)]
/// # struct Rule { country: String, most: i64 }
/// #[weir::function]
/// fn judge(payment: Payment, limits: &weir::Shared<String, i64>) -> Option<Payment> {
///     limits.get(&payment.country).is_some_and(|most| payment.amount > most).then_some(payment)
/// }
///
/// #[weir::broadcast(judge)]
/// fn rules(rule: Rule, limits: &mut weir::Shared<String, i64>) {
///     limits.insert(&rule.country, &rule.most);
/// }
/// ```
pub struct Shared<K, V>(RefCell<Map<K, V>>);

impl<K: MapKey + 'static, V: Stored + 'static> Live for Shared<K, V> {}

impl<K: MapKey + 'static, V: Stored + 'static> Shared<K, V> {
    /// The value of a key.
    pub fn get(&self, key: &K::Ask) -> Option<V> {
        self.0.borrow_mut().get(key)
    }

    /// Whether a key exists.
    pub fn contains(&self, key: &K::Ask) -> bool {
        self.0.borrow_mut().contains(key)
    }

    /// All entries in key order.
    pub fn entries(&self) -> Vec<(K, V)> {
        self.0.borrow_mut().entries()
    }

    /// Sets the value of a key. Call it only in the handler of a broadcast input.
    pub fn insert(&mut self, key: &K::Ask, value: &V) {
        self.0.get_mut().insert(key, value);
    }

    /// Removes a key. Call it only in the handler of a broadcast input.
    pub fn remove(&mut self, key: &K::Ask) {
        self.0.get_mut().remove(key);
    }

    /// Removes all keys. Call it only in the handler of a broadcast input.
    pub fn clear(&mut self) {
        self.0.get_mut().clear();
    }

    fn make(o: &Opening<'_>, number: usize) -> Result<Box<dyn Live>, String> {
        let name = o.function.shared[number].name;
        let (key, value, page) = Default::default();
        let at = Remote { number: number as u32, name, slot: abi::BROADCAST_SLOT, key, value, page };
        Ok(Box::new(Self(RefCell::new(Map { at, of: PhantomData }))))
    }
}

impl<K: MapKey + 'static, V: Stored + 'static> Param for Shared<K, V> {
    type Live = Self;

    fn declare(f: &mut Function, _: &'static str, options: &Options) -> usize {
        let mut key = String::new();
        K::write_type(&mut key);
        if options.ttl_ms > 0 {
            f.wrong.push(format!(
                "{} is broadcast state, which does not support a TTL: remove its entries explicitly",
                options.name
            ));
        }
        let number = f.state(Remote::state::<V>("map", key, options), true);
        f.part::<Self>(Role::Other, options.name, number, Self::make)
    }

    fn lend(live: &mut Self, _: Now) -> &mut Self {
        live
    }
}
