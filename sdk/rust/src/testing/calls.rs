//! Splits rows and timer firings into calls, encodes the calls and applies their effects.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::panic::{self, AssertUnwindSafe};
use std::rc::Rc;
use std::sync::Once;

use super::desk::{Desk, Done, Seen};
use super::journal::Journal;
use super::value::{self, Value, types};
use super::{Batch, Failure, Given, Harness, Key, MOST_ROUNDS, MOST_ROWS, Sent};
use crate::abi;
use crate::buffer::Buffer;
use crate::call;
use crate::container::{self, Container};
use crate::host;
use crate::output::Kind;
use crate::run::Instance;

thread_local! {
    static PANICKED_AT: RefCell<Option<String>> = const { RefCell::new(None) };
    static WATCHED: Cell<bool> = const { Cell::new(false) };
}

/// Runs a handler, and returns a panic as a result.
pub(super) fn watch<T>(run: impl FnOnce() -> T) -> Result<T, String> {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let before = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if !WATCHED.get() {
                return before(info);
            }
            PANICKED_AT.set(Some(call::panic_text(info)));
        }));
    });
    let before = WATCHED.replace(true);
    let result = panic::catch_unwind(AssertUnwindSafe(run));
    WATCHED.set(before);
    result.map_err(|_| PANICKED_AT.take().unwrap_or_default())
}

impl Harness {
    /// A number below n.
    pub(super) fn draw(&mut self, n: u64) -> u64 {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 33) % n
    }

    /// Passes the sent rows to the function, in random batches.
    pub(super) fn flush(&mut self) {
        while let Some(first) = self.waiting.front() {
            let input = first.input;
            let mut n = self.waiting.iter().take_while(|s| s.input == input).count();
            if !self.settled {
                n = 1 + self.draw((n as u64).min(MOST_ROWS)) as usize;
            }
            let rows: Vec<Sent> = self.waiting.drain(..n).collect();
            self.newest = rows.iter().map(|r| r.time).fold(self.newest, i64::max);
            self.run(Batch::Rows(rows));
            self.fire();
            if let Some(late) = self.lateness.filter(|_| self.newest != abi::NO_TIME)
                && (self.settled || self.draw(3) > 0)
            {
                self.watermark = self.watermark.max(self.newest - late - 1);
                self.fire();
            }
        }
    }

    /// Fires the earliest due timer of each key, until none is due.
    pub(super) fn fire(&mut self) {
        for _ in 0..MOST_ROUNDS {
            let (function, watermark, clock) = (self.function, self.watermark, self.clock);
            let due = |&&(at, n): &&(i64, usize)| {
                let event = function.timers[n].kind == abi::CAUSE_EVENT_TIMER;
                if event { watermark != abi::NO_TIME && at <= watermark } else { at <= clock }
            };
            let mut all: Vec<_> = self
                .keys
                .iter()
                .filter_map(|(k, s)| s.timers.iter().find(due).map(|&(at, n)| (k.clone(), at, n)))
                .collect();
            if all.is_empty() {
                return;
            }
            all.sort_by_key(|&(_, at, _)| at);
            if !self.settled {
                let n = 1 + self.draw(all.len() as u64) as usize;
                all.truncate(n);
            }
            for (key, at, n) in &all {
                self.keys.get_mut(key).expect("a key with a timer").timers.remove(&(*at, *n));
            }
            self.run(Batch::Firings(all));
        }
        panic!(
            "timers of {} are in an infinite loop: a handler sets a timer that is due immediately",
            self.function.name
        );
    }

    /// Drops expired state.
    pub(super) fn expire(&mut self, key: &[Value]) {
        let (clock, Some(k)) = (self.clock, self.keys.get_mut(key)) else { return };
        for (i, s) in self.function.states.iter().enumerate().filter(|(_, s)| s.options.ttl_ms > 0) {
            let ttl = s.options.ttl_ms as i64 * 1000;
            if let Some((_, since)) = k.framed.get_mut(&i) {
                if clock >= *since + ttl {
                    k.framed.remove(&i);
                } else if s.options.on_read {
                    *since = clock;
                }
            }
            if let Some((all, _)) = k.hosted.get_mut(&i) {
                all.retain(|key, _| k.since.get(&(i, key.clone())).is_none_or(|since| clock < since + ttl));
            }
        }
    }

    /// Calls until all causes of a batch are done.
    pub(super) fn run(&mut self, mut batch: Batch) {
        let awaits = self.function.awaits();
        if awaits && batch.len() > 1 {
            return (0..batch.len()).for_each(|i| self.run(batch.part(i, i + 1))); // such a call has one cause
        }
        while batch.len() > 0 {
            if !self.settled && self.draw(4) == 0 {
                self.instance = None;
            }
            let (frame, slots) = self.encode(&batch);
            let journal = Journal { responders: Some(self.responders.clone()), ..Journal::default() };
            let (answer, seen) = match self.call(&frame, &slots, journal) {
                Ok(done) => done,
                Err(why) => {
                    // Like a host, use a fresh instance for the causes before the suspect, and then for the suspect
                    // alone. A vectorized function cannot identify the row that failed.
                    // SAFETY: the cell belongs to this thread.
                    let at = unsafe { *call::progress() } as usize;
                    self.instance = None;
                    assert!(at < batch.len(), "{}: {why}", self.function.name);
                    if batch.len() == 1 {
                        self.failures.push(Failure { text: why, panicked: true });
                        return;
                    }
                    self.run(batch.part(0, at));
                    self.run(batch.part(at, at + 1));
                    batch = batch.part(at + 1, batch.len());
                    continue;
                }
            };
            self.calls += 1;
            if !self.settled && (awaits || self.calls == 2 || self.draw(3) == 0) {
                self.instance = None;
                let again = self.call(&frame, &slots, seen.journal.clone());
                assert!(
                    again.is_ok_and(|(again, seen)| again == answer && seen.journal.is_repeated()),
                    "{} returned a different result when it was called again: it keeps data outside of its state, such \
                     as in a static, or uses randomness other than Context::random, such as the order of a HashMap",
                    self.function.name
                );
            }
            let (mut consumed, failed) = self.take(&batch, &answer, &slots, seen);
            if let Some(text) = failed {
                self.failures.push(Failure { text, panicked: false });
                consumed += 1;
            }
            batch = batch.part(consumed, batch.len());
        }
    }

    pub(super) fn open(&mut self) -> Instance {
        let mut b = Buffer::default();
        container::begin(&mut b, abi::KIND_OPEN, 3 + self.assets.len());
        let granted = self.function.requires.iter().copied().collect::<Vec<_>>().join("\n");
        for (id, body) in [
            (abi::OPEN_FUNCTION, self.function.name),
            (abi::OPEN_CONFIG, &self.config),
            (abi::OPEN_CAPABILITIES, &granted),
        ] {
            container::section(&mut b, id, 0, true, |to| to.put(body.as_bytes()));
        }
        for (i, (name, bytes)) in self.assets.iter().enumerate() {
            container::section(&mut b, abi::OPEN_ASSET, i, false, |to| {
                to.put(&(name.len() as u32).to_le_bytes());
                to.put(name.as_bytes());
                to.align();
                to.put(bytes);
            });
        }
        let mut instance = Instance::default();
        let answer =
            Container::open(instance.open(b.as_slice()), abi::KIND_OPENED, &[abi::OPENED_HANDLE, abi::OPENED_ERROR]);
        let refusal = answer.expect("an answer").find(abi::OPENED_ERROR, 0).map(String::from_utf8_lossy);
        assert!(refusal.is_none(), "{}", refusal.unwrap_or_default());
        instance
    }

    /// Makes one call, which can repeat earlier steps. The error is a panic.
    pub(super) fn call(
        &mut self,
        frame: &Buffer,
        slots: &[Vec<Value>],
        mut journal: Journal,
    ) -> Result<(Vec<u8>, Seen), String> {
        let mut instance = self.instance.take().unwrap_or_else(|| self.open());
        let mut states = BTreeMap::new();
        for (i, _) in self.function.states.iter().enumerate().filter(|(_, s)| s.hosted) {
            for (slot, key) in slots.iter().enumerate() {
                let held = self.keys.get(key).and_then(|k| k.hosted.get(&i)).cloned();
                states.insert((i as u32, slot as u32), held.unwrap_or_default());
            }
        }
        for (i, _) in self.function.shared.iter().enumerate() {
            states.insert((i as u32, abi::BROADCAST_SLOT), self.shared.get(&i).cloned().unwrap_or_default());
        }
        journal.workflow = self.function.workflow.is_some();
        journal.begin();
        let desk = Rc::new(Desk::new(states, journal));
        let answer = host::serve(Rc::clone(&desk) as Rc<dyn host::Host>, || {
            watch(|| instance.call(0, frame.as_slice()).to_vec())
        })?;
        self.instance = Some(instance);
        Ok((answer, desk.take()))
    }

    /// Encodes the frame of a call, and returns the key of each slot.
    pub(super) fn encode(&mut self, batch: &Batch) -> (Buffer, Vec<Vec<Value>>) {
        let mut slots: Vec<Vec<Value>> = Vec::new();
        let mut slot_of = |key: Vec<Value>| {
            let known = slots.iter().position(|s| *s == key);
            known.unwrap_or_else(|| {
                slots.push(key);
                slots.len() - 1
            }) as u32
        };
        let broadcast = matches!(batch, Batch::Rows(all) if self.function.inputs[all[0].input].broadcast);
        let keyed = !self.key.is_empty() && !broadcast;
        let (mut rows, mut listed, mut of_rows) = (Buffer::default(), Buffer::default(), Vec::new());
        match batch {
            Batch::Rows(all) => {
                let input = all[0].input;
                value::write(
                    &self.inputs[input],
                    &all.iter().map(|s| s.values.as_slice()).collect::<Vec<_>>(),
                    &mut rows,
                );
                let key: Vec<usize> = (self.function.inputs[input].key.iter())
                    .filter_map(|k| self.inputs[input].iter().position(|t| t.name == *k))
                    .collect();
                if keyed {
                    of_rows = all.iter().map(|s| slot_of(key.iter().map(|&i| s.values[i].clone()).collect())).collect();
                }
            }
            Batch::Firings(all) => {
                for (key, at, n) in all {
                    listed.put(&[self.function.timers[*n].kind as u8, 0]);
                    listed.put(&(*n as u16).to_le_bytes());
                    listed.put(&slot_of(key.clone()).to_le_bytes());
                    listed.zeros(8);
                    listed.put(&at.to_le_bytes());
                }
            }
        }
        slots.iter().for_each(|k| self.expire(k));
        let mut b = Buffer::default();
        container::begin(&mut b, abi::KIND_CALL, 8 + self.function.states.len());
        let (seed, causes) = (self.draw(u64::from(u32::MAX)), batch.len() as u32);
        container::section(&mut b, abi::CALL_CALL, 0, true, |to| {
            [self.clock, self.watermark, seed as i64].iter().for_each(|v| to.put(&v.to_le_bytes()));
            [causes, slots.len() as u32, 1, 0, 255, self.max_output, 0, 0]
                .iter()
                .for_each(|v| to.put(&v.to_le_bytes()));
            to.zeros(8);
        });
        if let Batch::Rows(all) = batch {
            container::section(&mut b, abi::CALL_ROWS, all[0].input, true, |to| to.put(rows.as_slice()));
            container::section(&mut b, abi::CALL_TIMES, 0, false, |to| {
                all.iter().for_each(|s| to.put(&s.time.to_le_bytes()))
            });
            if self.function.requires.contains("positions") {
                let plain = |v: &[u8]| Value::Fixed(v.to_vec());
                let zero = plain(&[0; 4]);
                let rows: Vec<_> =
                    all.iter().map(|s| [zero.clone(), plain(&s.number.to_le_bytes()), zero.clone()]).collect();
                let rows: Vec<&[Value]> = rows.iter().map(<[Value; 3]>::as_slice).collect();
                let columns = types("partition:int32,sequence:int64,row:int32");
                container::section(&mut b, abi::CALL_META, 0, false, |to| value::write(&columns, &rows, to));
            }
            if self.function.requires.contains("changelog") {
                container::section(&mut b, abi::CALL_KINDS, 0, true, |to| {
                    all.iter().for_each(|s| to.byte(s.kind as u8))
                });
            }
            if keyed {
                container::section(&mut b, abi::CALL_SLOTS, 0, true, |to| {
                    of_rows.iter().for_each(|s| to.put(&s.to_le_bytes()))
                });
            }
        } else {
            container::section(&mut b, abi::CALL_CAUSES, 0, true, |to| to.put(listed.as_slice()));
        }
        if keyed {
            self.encode_keys(&slots, &mut b);
        }
        (b, slots)
    }

    pub(super) fn encode_keys(&self, slots: &[Vec<Value>], to: &mut Buffer) {
        let keys: Vec<&[Value]> = slots.iter().map(Vec::as_slice).collect();
        container::section(to, abi::CALL_KEYS, 0, true, |to| value::write(&self.key, &keys, to));
        let binary = types("value:binary?");
        for (i, _) in self.function.states.iter().enumerate().filter(|(_, s)| !s.hosted) {
            let held = |k| self.keys.get(k).and_then(|k: &Key| k.framed.get(&i));
            let values: Vec<[Value; 1]> =
                slots.iter().map(|k| [held(k).map_or(Value::Null, |(v, _)| Value::Text(v.clone()))]).collect();
            let rows: Vec<&[Value]> = values.iter().map(<[Value; 1]>::as_slice).collect();
            container::section(to, abi::CALL_STATE, i, true, |to| value::write(&binary, &rows, to));
        }
    }

    /// Applies a response, and returns how many causes it consumed and why the next one failed.
    pub(super) fn take(
        &mut self,
        batch: &Batch,
        answer: &[u8],
        slots: &[Vec<Value>],
        seen: Seen,
    ) -> (usize, Option<String>) {
        const KNOWN: &[u32] = &[
            abi::EFFECTS_RESULT,
            abi::EFFECTS_OUTPUT,
            abi::EFFECTS_CAUSES,
            abi::EFFECTS_TIMES,
            abi::EFFECTS_KINDS,
            abi::EFFECTS_STATE,
            abi::EFFECTS_TIMERS,
        ];
        let c = Container::open(answer, abi::KIND_EFFECTS, KNOWN).expect("effects");
        assert!(answer.len() <= self.max_output as usize, "an answer of {} bytes", answer.len());
        let result = c.find(abi::EFFECTS_RESULT, 0).expect("a result");
        let (consumed, status) = (crate::block::u32_at(result, 0), crate::block::u32_at(result, 4));
        for effects in seen.journal.call.flushed.iter().filter(|_| status != abi::STATUS_FAILED) {
            self.take(batch, effects, slots, Seen::default());
        }
        for (i, t) in self.outputs.iter().enumerate() {
            let Some(block) = c.find(abi::EFFECTS_OUTPUT, i) else { continue };
            let causes = c.find(abi::EFFECTS_CAUSES, i).expect("causes of an output");
            let (times, kinds) = (c.find(abi::EFFECTS_TIMES, i), c.find(abi::EFFECTS_KINDS, i));
            for (n, values) in value::read(t, block).expect("rows of an output").into_iter().enumerate() {
                let own = || batch.time(crate::block::u32_at(causes, 4 * n) as usize);
                let time = times.and_then(|t| t[8 * n..].first_chunk()).map_or_else(own, |b| i64::from_le_bytes(*b));
                let kind = Kind::of(kinds.map_or(0, |k| k[n].into()));
                self.given[i].push(Given { values, time, kind });
            }
        }
        for s in c.sections().filter(|s| u32::from(s.id) == abi::EFFECTS_STATE) {
            for w in value::read(&types("cause:int32,slot:int32,value:binary?"), s.body).expect("writes of state") {
                let k = self.keys.entry(slots[whole(&w[1]) as usize].clone()).or_default();
                match &w[2] {
                    Value::Text(v) => k.framed.insert(s.index, (v.clone(), self.clock)),
                    _ => k.framed.remove(&s.index),
                };
            }
        }
        if let Some(block) = c.find(abi::EFFECTS_TIMERS, 0) {
            let columns = types("cause:int32,slot:int32,kind:int8,op:int8,timer:int16,time:int64");
            for w in value::read(&columns, block).expect("changes of timers") {
                let k = self.keys.entry(slots[whole(&w[1]) as usize].clone()).or_default();
                let timer = (whole(&w[5]), whole(&w[4]) as usize);
                if whole(&w[3]) == i64::from(abi::TIMER_OP_SET) {
                    k.timers.insert(timer);
                } else {
                    k.timers.remove(&timer);
                }
            }
        }
        self.apply(seen, slots, consumed);
        let text = c.find(abi::EFFECTS_TEXT, 0).map(|t| String::from_utf8_lossy(t).into_owned());
        (consumed as usize, text.filter(|_| status == abi::STATUS_FAILED))
    }

    /// Applies the host requests of the causes before `consumed`.
    pub(super) fn apply(&mut self, seen: Seen, slots: &[Vec<Value>], consumed: u32) {
        for (cause, done) in seen.done {
            let mut change = |state: u32, slot: u32, change: &dyn Fn(&mut Key, usize)| {
                if cause < consumed && slot == abi::BROADCAST_SLOT {
                    let mut all = Key { hosted: std::mem::take(&mut self.shared), ..Key::default() };
                    change(&mut all, state as usize);
                    self.shared = all.hosted;
                } else if cause < consumed {
                    change(self.keys.entry(slots[slot as usize].clone()).or_default(), state as usize);
                }
            };
            let clock = self.clock;
            match done {
                Done::Log(line) => self.logs.push(line),
                Done::Add(name, v) => *self.metrics.entry(name).or_default() += v,
                Done::Set(name, v) => {
                    self.metrics.insert(name, v);
                }
                Done::Put { state, slot, key, value } => change(state, slot, &|k, i| {
                    let (all, next) = k.hosted.entry(i).or_default();
                    all.insert(key.clone(), value.clone());
                    *next += 1; // used only by lists
                    k.since.insert((i, key.clone()), clock);
                }),
                Done::Delete { state, slot, key } => change(state, slot, &|k, i| {
                    k.hosted.entry(i).or_default().0.remove(&key);
                }),
                Done::Clear { state, slot } => change(state, slot, &|k, i| k.hosted.entry(i).or_default().0.clear()),
            }
        }
    }
}

/// Decodes the number in a fixed-width value.
pub(super) fn whole(v: &Value) -> i64 {
    let Value::Fixed(b) = v else { return 0 };
    let mut all = [if b.last().is_some_and(|b| b & 0x80 != 0) { 0xff } else { 0 }; 8];
    all[..b.len()].copy_from_slice(b);
    i64::from_le_bytes(all)
}
