//! Unit tests of functions, which run natively in virtual time.
//!
//! A [`Harness`] is the host of one function: it batches rows, stores state, advances time and fires timers.
//! It randomly splits batches, replaces instances and repeats calls, using a seed that a failed test prints. The test
//! fails if a repeated call returns a different result because the function keeps data outside of its state.

mod app;
mod calls;
mod desk;
mod journal;
mod steps;
#[cfg(test)]
mod tests;
mod value;
mod workflows;

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Debug;
use std::rc::Rc;
use std::time::Duration;

use crate::abi;
use crate::buffer::Buffer;
use crate::container;
use crate::endpoint::{EndpointRequest, EndpointResponse};
use crate::function::{self, Function};
use crate::hosted::MapKey;
use crate::output::Kind;
use crate::row::Row;
use crate::run::Instance;
use crate::state::Kept;
use crate::stored::{Reader, Stored};
use crate::time::{self, Timestamp};

pub use app::{App, Asked};
use calls::whole;
use desk::Entries;
pub use value::Keys;
use value::{Type, Value, types};

/// The environment variable that sets the seed of every harness, to reproduce a failed test.
pub const SEED: &str = "WEIR_SEED";

const START: &str = "2026-01-01T00:00:00Z";
const MAX_OUTPUT: u32 = 8 << 20;
const MOST_ROWS: u64 = 40;
const MOST_ROUNDS: usize = 1_000_000;

/// Runs one function.
///
/// Rows that you send are processed when you read a result or advance time. If a row fails and the test does not
/// call [`Harness::failures`], the test fails with that row's error.
pub struct Harness {
    function: &'static Function,
    inputs: Vec<Vec<Type>>,
    outputs: Vec<Vec<Type>>,
    key: Vec<Type>,
    config: String,
    assets: Vec<(String, Vec<u8>)>,
    responders: journal::Responders,
    event_time: Option<String>,
    lateness: Option<i64>,
    settled: bool,
    max_output: u32,
    seed: u64,
    random: u64,
    instance: Option<Instance>,
    calls: usize,
    clock: i64,
    watermark: i64,
    newest: i64,
    sent: i64,
    waiting: VecDeque<Sent>,
    keys: BTreeMap<Vec<Value>, Key>,
    shared: BTreeMap<usize, (Entries, u64)>, // by broadcast state
    given: Vec<Vec<Given>>,
    failures: Vec<Failure>,
    asked: Cell<bool>,
    logs: Vec<String>,
    metrics: BTreeMap<String, f64>,
}

/// A row or a timer that failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The error, with its file and line.
    pub text: String,
    /// Whether it panicked.
    pub panicked: bool,
}

/// An output row with its metadata.
#[derive(Clone, Debug, PartialEq)]
pub struct Emitted<R> {
    /// The row itself.
    pub row: R,
    /// Its event time.
    pub time: Option<Timestamp>,
    /// Its changelog kind.
    pub kind: Kind,
}

#[derive(Clone)]
struct Sent {
    input: usize,
    number: i64, // its position in its topic
    values: Vec<Value>,
    time: i64,
    kind: Kind,
}

struct Given {
    values: Vec<Value>,
    time: i64,
    kind: Kind,
}

/// The stored state of a key.
#[derive(Clone, Default)]
struct Key {
    framed: BTreeMap<usize, (Vec<u8>, i64)>, // by state, with the start of its TTL
    hosted: BTreeMap<usize, (Entries, u64)>,
    since: BTreeMap<(usize, Vec<u8>), i64>,
    timers: BTreeSet<(i64, usize)>,
}

/// The input of a call.
#[derive(Clone)]
enum Batch {
    Rows(Vec<Sent>),
    Firings(Vec<(Vec<Value>, i64, usize)>),
}

impl Batch {
    fn len(&self) -> usize {
        match self {
            Self::Rows(all) => all.len(),
            Self::Firings(all) => all.len(),
        }
    }

    fn time(&self, i: usize) -> i64 {
        match self {
            Self::Rows(all) => all[i].time,
            Self::Firings(all) => all[i].1,
        }
    }

    fn part(&self, from: usize, to: usize) -> Self {
        match self {
            Self::Rows(all) => Self::Rows(all[from..to].to_vec()),
            Self::Firings(all) => Self::Firings(all[from..to].to_vec()),
        }
    }
}

impl Harness {
    /// Opens the function of that name.
    ///
    /// # Panics
    /// If the crate has no such function, or if its declaration is invalid.
    #[must_use]
    pub fn new(name: &str) -> Self {
        let all = function::all();
        let names: Vec<_> = all.iter().map(|f| f.name).collect();
        let Some(function) = all.iter().find(|f| f.name == name) else {
            panic!("unknown function {name}; available: {}", names.join(", "));
        };
        assert!(function.wrong.is_empty(), "function {name}: {}", function.wrong.join("; "));
        let inputs: Vec<_> = function.inputs.iter().map(|i| types(&i.columns)).collect();
        let of_key = |k: &&str| inputs[0].iter().find(|t| t.name == **k).cloned();
        let seed =
            std::env::var(SEED).ok().map(|s| s.parse().expect("WEIR_SEED must be a number")).unwrap_or_else(chance);
        Self {
            function,
            outputs: function.outputs.iter().map(|o| types(&o.columns)).collect(),
            key: function.inputs[0].key.iter().filter_map(of_key).collect(),
            inputs,
            config: "{}".to_owned(),
            assets: Vec::new(),
            responders: BTreeMap::new(),
            event_time: None,
            lateness: None,
            settled: false,
            max_output: MAX_OUTPUT,
            seed,
            random: seed,
            instance: None,
            calls: 0,
            clock: START.parse::<Timestamp>().expect("a time").micros(),
            watermark: abi::NO_TIME,
            newest: abi::NO_TIME,
            sent: 0,
            waiting: VecDeque::new(),
            keys: BTreeMap::new(),
            shared: BTreeMap::new(),
            given: function.outputs.iter().map(|_| Vec::new()).collect(),
            failures: Vec::new(),
            asked: Cell::new(false),
            logs: Vec::new(),
            metrics: BTreeMap::new(),
        }
    }

    /// Sets the function's configuration, in JSON.
    #[must_use]
    pub fn config(mut self, json: &str) -> Self {
        json.clone_into(&mut self.config);
        self
    }

    /// Adds an asset.
    #[must_use]
    pub fn asset(mut self, name: &str, bytes: &[u8]) -> Self {
        self.assets.push((name.to_owned(), bytes.to_vec()));
        self
    }

    /// Answers the requests to an endpoint. An error stands for a request that failed in all of its attempts.
    #[must_use]
    pub fn endpoint(
        mut self,
        name: &str,
        respond: impl Fn(&EndpointRequest) -> Result<EndpointResponse, String> + 'static,
    ) -> Self {
        self.responders.insert(name.to_owned(), Rc::new(respond));
        self
    }

    /// Sets the event-time column, which must be a `timestamp`.
    #[must_use]
    pub fn event_time(mut self, column: &str) -> Self {
        self.event_time = Some(column.to_owned());
        self
    }

    /// Generates watermarks like a source: they trail the newest event time and advance at random points.
    #[must_use]
    pub fn lateness(mut self, most: Duration) -> Self {
        self.lateness = Some(most.as_micros() as i64);
        self
    }

    /// Disables randomization. All rows that were sent go to one call on one instance.
    #[must_use]
    pub fn settled(mut self) -> Self {
        self.settled = true;
        self
    }

    /// Sends rows to the input that has their columns.
    ///
    /// # Panics
    /// If the function has no such input, or several.
    pub fn send<R: Row>(&mut self, rows: impl IntoIterator<Item = R>) {
        let input = self.input::<R>();
        self.queue(input, rows, None, Kind::Insert);
    }

    /// Sends rows to the input of that name.
    ///
    /// # Panics
    /// If the function has no such input.
    pub fn send_to<R: Row>(&mut self, input: &str, rows: impl IntoIterator<Item = R>) {
        let at = self.function.inputs.iter().position(|i| i.name == input);
        self.queue(at.unwrap_or_else(|| panic!("unknown input {input}")), rows, None, Kind::Insert);
    }

    /// Sends rows with an event time.
    pub fn send_at<R: Row>(&mut self, at: Timestamp, rows: impl IntoIterator<Item = R>) {
        let input = self.input::<R>();
        self.queue(input, rows, Some(at.micros()), Kind::Insert);
    }

    /// Sends changelog rows.
    ///
    /// # Panics
    /// If the function does not accept a changelog.
    pub fn send_kind<R: Row>(&mut self, kind: Kind, rows: impl IntoIterator<Item = R>) {
        assert!(
            self.function.requires.contains("changelog"),
            "the function does not accept a changelog: add #[weir::function(changelog)]"
        );
        let input = self.input::<R>();
        self.queue(input, rows, None, kind);
    }

    fn input<R: Row>(&self) -> usize {
        let mut columns = String::new();
        R::write_columns(&mut columns);
        let fitting: Vec<_> = (0..self.inputs.len()).filter(|&i| self.function.inputs[i].columns == columns).collect();
        match fitting[..] {
            [one] => one,
            [] => panic!("no input of {} has the columns {columns}", self.function.name),
            _ => panic!("several inputs of {} have the columns {columns}: use send_to", self.function.name),
        }
    }

    fn queue<R: Row>(&mut self, input: usize, rows: impl IntoIterator<Item = R>, at: Option<i64>, kind: Kind) {
        let column = self.event_time.as_ref().and_then(|c| self.inputs[input].iter().position(|t| t.name == *c));
        for row in rows {
            let values = value::of_row(row);
            let own = column.and_then(|c| match &values[c] {
                Value::Fixed(b) => b.as_slice().try_into().ok().map(i64::from_le_bytes),
                _ => None,
            });
            self.sent += 1;
            self.waiting.push_back(Sent {
                input,
                number: self.sent,
                time: at.or(own).unwrap_or(abi::NO_TIME),
                values,
                kind,
            });
        }
    }

    /// Advances event time and fires the timers that are due.
    ///
    /// # Panics
    /// If the time is before the current watermark.
    pub fn advance(&mut self, to: Timestamp) {
        self.flush();
        assert!(
            to.micros() >= self.watermark,
            "event time cannot move backward from {} to {to}",
            Timestamp::from_micros(self.watermark)
        );
        self.watermark = to.micros();
        self.fire();
    }

    /// Advances processing time and fires the timers that are due.
    pub fn advance_clock(&mut self, by: Duration) {
        self.flush();
        self.clock += by.as_micros() as i64;
        self.fire();
    }

    /// Ends the input and fires all event-time timers.
    pub fn finish(&mut self) {
        self.flush();
        self.watermark = i64::MAX;
        self.fire();
    }

    /// The rows that an output has received.
    pub fn rows<R: Row>(&mut self, output: &str) -> Vec<R::Of<'static>> {
        self.emitted::<R>(output).into_iter().map(|e| e.row).collect()
    }

    /// The rows of an output with their times and kinds.
    ///
    /// # Panics
    /// If there is no such output, or it has other columns.
    pub fn emitted<R: Row>(&mut self, output: &str) -> Vec<Emitted<R::Of<'static>>> {
        self.flush();
        let i = self.function.outputs.iter().position(|o| o.name == output);
        let i = i.unwrap_or_else(|| panic!("{} has no output {output}", self.function.name));
        let (mut columns, declared) = (String::new(), &self.function.outputs[i].columns);
        R::write_columns(&mut columns);
        assert!(columns == *declared, "output {output} has the columns {declared}, not {columns}");
        let rows: Vec<&[Value]> = self.given[i].iter().map(|g| g.values.as_slice()).collect();
        let rows = value::to_rows::<R>(&self.outputs[i], &rows);
        let all = rows.into_iter().zip(&self.given[i]);
        all.map(|(row, g)| Emitted { row, time: time::known(g.time), kind: g.kind }).collect()
    }

    /// The state of a key, if there is one: `h.state::<Total>("total", "ann")`.
    ///
    /// # Panics
    /// If there is no such state, or it has another type.
    pub fn state<T: Kept>(&mut self, name: &str, key: impl Keys) -> Option<T> {
        let number = self.state_number(name);
        let (bytes, _) = self.key(key)?.framed.get(&number)?;
        Some(T::take(Reader::new(bytes)).unwrap_or_else(|_| panic!("state {name} has a different type")))
    }

    /// The entries of a [`crate::Map`] of a key.
    ///
    /// # Panics
    /// If there is no such state, or it has another type.
    pub fn entries<K: MapKey, V: Stored>(&mut self, name: &str, key: impl Keys) -> Vec<(K, V)> {
        let number = self.state_number(name);
        let Some((all, _)) = self.key(key).and_then(|k| k.hosted.get(&number)) else { return Vec::new() };
        let read = |(k, v): (&Vec<u8>, &Vec<u8>)| Some((K::read_key(k)?, V::take_row(Reader::new(v)).ok()?));
        all.iter().map(|e| read(e).unwrap_or_else(|| panic!("state {name} has a different type"))).collect()
    }

    /// The timers that are set for a key, the earliest first.
    pub fn timers(&mut self, key: impl Keys) -> Vec<(&'static str, Timestamp)> {
        let timers = &self.function.timers;
        let all = self.key(key).map(|k| k.timers.iter().copied().collect::<Vec<_>>()).unwrap_or_default();
        all.into_iter().map(|(at, n)| (timers[n].name, Timestamp::from_micros(at))).collect()
    }

    fn state_number(&self, name: &str) -> usize {
        let at = self.function.states.iter().position(|s| s.name == name);
        at.unwrap_or_else(|| panic!("{} has no state {name}", self.function.name))
    }

    fn key(&mut self, key: impl Keys) -> Option<&Key> {
        self.flush();
        let values = key.values();
        self.expire(&values);
        self.keys.get(&values)
    }

    /// The failures so far. If a test has failures and never calls this method, the test fails.
    pub fn failures(&mut self) -> &[Failure] {
        self.flush();
        self.asked.set(true);
        &self.failures
    }

    /// The log lines, each prefixed with its level: `info: three visits`.
    pub fn logs(&mut self) -> &[String] {
        self.flush();
        &self.logs
    }

    /// The value of a metric.
    pub fn metric(&mut self, name: &str) -> f64 {
        self.flush();
        self.metrics.get(name).copied().unwrap_or_default()
    }

    /// Takes the rows of an output, if there is one.
    fn drain(&mut self, output: &str) -> Vec<Vec<Value>> {
        self.flush();
        let at = self.function.outputs.iter().position(|o| o.name == output);
        at.map(|i| self.given[i].drain(..).map(|g| g.values).collect()).unwrap_or_default()
    }
}

/// Returns the crate's manifest as JSON.
#[must_use]
pub fn manifest() -> String {
    let mut question = Buffer::default();
    container::begin(&mut question, abi::KIND_DESCRIBE, 0);
    question.set_u32(4, abi::CONTAINER_HEADER_SIZE);
    String::from_utf8_lossy(Instance::default().describe(question.as_slice())).into_owned()
}

/// A seed.
fn chance() -> u64 {
    use std::hash::{BuildHasher, RandomState};
    RandomState::new().hash_one(0) >> 1
}

impl Drop for Harness {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("weir: to reproduce this run, set {SEED}={}", self.seed);
            return;
        }
        self.flush();
        if let Some(first) = self.failures.first().filter(|_| !self.asked.get()) {
            panic!(
                "{} rows or timers failed; the first: {} (call failures() if the test expects this)",
                self.failures.len(),
                first.text
            );
        }
    }
}
