//! Tests of functions that together use every feature.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::testing::{Emitted, Failure, Harness};
use crate::{Asset, Config, Context, Date, Decimal, EventTimer, Kind, List, Map, Output, ProcessingTimer, Timestamp};

const NINE: Timestamp = Timestamp::from_micros(1_767_603_600_000_000);

#[derive(Clone, Debug, PartialEq, crate::Row)]
struct Stop {
    name: String,
    after: Option<i32>,
}

#[derive(Clone, Debug, PartialEq, crate::Row)]
struct Trip {
    id: i64,
    done: bool,
    wheels: i8,
    rank: Option<i16>,
    share: f64,
    rough: f32,
    price: Option<Decimal<30, 2>>,
    day: Date,
    at: Timestamp,
    seal: Option<Vec<u8>>,
    stops: Vec<Stop>,
    home: Option<Stop>,
    tags: Option<BTreeMap<String, Option<i64>>>,
}

#[derive(Clone, Debug, Default, PartialEq, crate::State)]
struct Seen {
    rank: Option<i16>,
    total: Decimal<30, 2>,
    stops: Vec<Stop>,
    tags: BTreeMap<String, Option<i64>>,
}

/// Emits each trip unchanged, and stores its values.
#[crate::function(key = "id, day")]
fn again(trip: Trip, seen: &mut Seen, days: &mut Map<Date, f64>, names: &mut List<Stop>, ctx: &Context) -> Trip {
    seen.rank = trip.rank.or(seen.rank);
    seen.total = trip.price.and_then(|p| seen.total.checked_add(p)).unwrap_or(seen.total);
    seen.stops.extend(trip.stops.iter().cloned());
    seen.tags.extend(trip.tags.clone().unwrap_or_default());
    let before = days.get(&trip.day).unwrap_or_default();
    days.insert(&trip.day, &(before + trip.share));
    trip.stops.iter().for_each(|s| names.push(s));
    assert_eq!(ctx.key::<(i64, Date)>(), (trip.id, trip.day));
    trip
}

fn trips() -> Vec<Trip> {
    let stop = |name: &str, after| Stop { name: name.into(), after };
    let first = Trip {
        id: 1,
        done: true,
        wheels: -128,
        rank: None,
        share: 0.25,
        rough: -1.5,
        price: "-9999999999999999999999999999.99".parse().ok(),
        day: "1969-12-31".parse().unwrap(),
        at: "1600-02-29T23:59:59.999999Z".parse().unwrap(),
        seal: Some(vec![0, 255]),
        stops: vec![stop("Köln 🚂", None), stop("", Some(-5))],
        home: Some(stop("Ulm", Some(1))),
        tags: Some([("a".into(), Some(i64::MIN)), ("b".into(), None)].into()),
    };
    let second = Trip {
        done: false,
        rank: Some(7),
        price: None,
        seal: None,
        stops: vec![],
        home: None,
        tags: None,
        ..first.clone()
    };
    vec![first.clone(), second, Trip { id: 2, tags: Some(BTreeMap::new()), ..first }]
}

#[test]
fn every_type_round_trips_through_rows_and_state() {
    let mut h = Harness::new("again");
    h.send(trips());
    let mut got = h.rows::<Trip>("out");
    got.sort_by_key(|t| t.id);
    assert_eq!(got, trips());
    let (day, all) = (trips()[0].day, trips());
    let seen = h.state::<Seen>("seen", (1i64, day)).unwrap();
    assert_eq!((seen.rank, seen.total, seen.stops.len()), (Some(7), all[0].price.unwrap(), 2));
    assert_eq!(seen.tags, *all[0].tags.as_ref().unwrap());
    assert_eq!(h.entries::<Date, f64>("days", (1i64, day)), [(day, 0.5)]);
}

#[derive(Clone, crate::Row)]
struct Event<'a> {
    key: &'a str,
    op: &'a str,
    n: Option<i64>,
}

#[derive(Debug, PartialEq, crate::Row)]
struct Count {
    key: String,
    count: i64,
}

#[derive(Clone, Debug, Default, PartialEq, crate::State)]
struct Account {
    count: i64,
    sum: i64,
}

#[allow(clippy::too_many_arguments)]
#[crate::function(key = "key")]
fn act(
    event: Event,
    account: &mut Account,
    #[weir(max_bytes = 1000)] note: &mut String,
    #[weir(ttl = "1h")] brief: &mut Option<i64>,
    late: &mut Output<Count>,
    out: &mut Output<Count>,
    wake: &mut EventTimer,
    tick: &mut ProcessingTimer,
    seen: &mut Map<String, i64>,
    ctx: &Context,
) -> crate::Result {
    let n = event.n.unwrap_or_default();
    account.count += 1;
    account.sum += n;
    let count = || Count { key: event.key.into(), count: n };
    seen.insert(event.op, &n);
    match event.op {
        "emit" => out.emit(Count { key: event.key.into(), count: account.count }),
        "late" => late.emit_at(NINE, count()),
        "many" => (0..n).for_each(|_| out.emit(count())),
        "note" => note.push_str(&"n".repeat(n as usize)),
        "brief" => *brief = Some(n),
        "wake" => wake.set(NINE + Duration::from_secs(n as u64)),
        "tick" => tick.set(ctx.now() + Duration::from_secs(n as u64)),
        "sleep" => wake.delete(NINE + Duration::from_secs(n as u64)),
        "clear" => (*account, *note) = Default::default(),
        "log" => crate::info!("{} has {n}", event.key),
        "fail" => {
            out.emit(count());
            crate::fail!("{n} is refused");
        }
        "panic" => assert_eq!(n, 0, "on purpose"),
        "index" => crate::info!("{}", [1, 2][n as usize]),
        _ => {}
    }
    crate::count("events", 1.0);
    Ok(())
}

#[crate::timer(act)]
fn wake(at: Timestamp, account: &mut Account, late: &mut Output<Count>, ctx: &Context) {
    account.sum = 0;
    assert_eq!(ctx.time(), Some(at));
    late.emit(Count { key: ctx.key::<String>(), count: at.since(NINE).as_secs() as i64 });
}

#[crate::timer(act)]
fn tick(_at: Timestamp, out: &mut Output<Count>, ctx: &Context) {
    out.emit(Count { key: ctx.key::<&str>().to_uppercase(), count: 0 });
}

fn events(all: &[(&'static str, &'static str, i64)]) -> Vec<Event<'static>> {
    all.iter().map(|&(key, op, n)| Event { key, op, n: (n != 0).then_some(n) }).collect()
}

/// Returns the first line of this file that contains a string.
fn line(text: &str) -> String {
    let at = include_str!("functions.rs").lines().position(|l| l.contains(text)).unwrap();
    format!("functions.rs:{}: ", at + 1)
}

#[test]
fn a_failed_row_loses_only_its_own_effects() {
    let mut h = Harness::new("act");
    h.send(events(&[("a", "emit", 5), ("a", "fail", 7), ("a", "panic", 1), ("b", "index", 9), ("a", "emit", 1)]));
    assert_eq!(h.rows::<Count>("out"), [Count { key: "a".into(), count: 1 }, Count { key: "a".into(), count: 2 }]);
    assert_eq!(h.state::<Account>("account", "a"), Some(Account { count: 2, sum: 6 }));
    assert_eq!(h.state::<Account>("account", "b"), None);
    assert_eq!(h.entries::<String, i64>("seen", "a"), [("emit".to_owned(), 1)]);
    assert_eq!(h.metric("events"), 2.0);
    let failures = h.failures().to_vec();
    for (want, line, panicked) in [
        ("7 is refused", line("is refused\""), false),
        ("on purpose", line("on purpose\""), true),
        ("index out of bounds", line("[1, 2]"), true),
    ] {
        let found = |f: &&Failure| f.text.contains(want) && f.text.contains(&line) && f.panicked == panicked;
        assert!(failures.iter().any(|f| found(&f)), "{want} at {line}: {failures:?}");
    }
}

#[test]
fn timers_fire_at_their_time() {
    let mut h = Harness::new("act");
    h.send(events(&[("a", "wake", 60), ("a", "wake", 30), ("b", "wake", 30), ("b", "sleep", 30), ("b", "tick", 60)]));
    assert_eq!(h.timers("a"), [("wake", NINE + Duration::from_secs(30)), ("wake", NINE + Duration::from_secs(60))]);
    h.advance(NINE + Duration::from_secs(59));
    let emitted = h.emitted::<Count>("late");
    let at = |s: u64| Emitted {
        row: Count { key: "a".into(), count: s as i64 },
        time: Some(NINE + Duration::from_secs(s)),
        kind: Kind::Insert,
    };
    assert_eq!(emitted, [at(30)]);
    h.advance_clock(Duration::from_secs(59));
    assert_eq!(h.rows::<Count>("out"), []);
    h.advance_clock(Duration::from_secs(1));
    assert_eq!(h.rows::<Count>("out")[0].key, "B");
    h.finish();
    assert_eq!(h.emitted::<Count>("late"), [at(30), at(60)]);
}

#[test]
fn state_is_dropped_at_its_default_and_after_its_ttl() {
    let mut h = Harness::new("act");
    h.send(events(&[("a", "note", 10), ("a", "brief", 3), ("a", "log", 2)]));
    assert_eq!((h.state::<i64>("brief", "a"), h.state::<String>("note", "a")), (Some(3), Some("n".repeat(10))));
    assert_eq!(h.logs(), ["info: a has 2"]);
    h.advance_clock(Duration::from_secs(3600));
    assert_eq!(h.state::<i64>("brief", "a"), None);
    h.send(events(&[("a", "clear", 0)]));
    assert_eq!((h.state::<Account>("account", "a"), h.state::<String>("note", "a")), (None, None));
}

#[test]
fn exceeding_a_limit_is_rejected() {
    let mut h = Harness::new("act");
    h.max_output = 4096;
    let mut rows = events(&[("a", "note", 900), ("a", "note", 200), ("a", "many", 1000), ("a", "emit", 0)]);
    let keys: Vec<String> = (0..50).map(|i| format!("key{i}")).collect();
    rows.extend((0..200).map(|i| Event { key: &keys[i % 50], op: "emit", n: Some(i as i64) }));
    h.send(rows);
    let reasons: Vec<_> = h.failures().iter().map(|f| f.text.clone()).collect();
    assert_eq!(reasons.len(), 2, "{reasons:?}");
    assert!(reasons[0].contains("1103 bytes; the limit is 1000"), "{}", reasons[0]);
    assert!(reasons[1].contains("exceed the limit of 4096 bytes"), "{}", reasons[1]);
    assert_eq!(h.rows::<Count>("out").len(), 201);
    assert_eq!(h.state::<String>("note", "a").map(|s| s.len()), Some(900));
}

#[derive(Default, crate::Json)]
struct Settings {
    factor: i64,
    names: Vec<String>,
}

#[derive(crate::Row)]
struct Number {
    n: i64,
}

/// Multiplies.
#[crate::function(changelog)]
fn times(
    number: Number,
    settings: &Config<Settings>,
    #[weir(name = "words.txt")] words: &Asset<String>,
    ctx: &Context,
    out: &mut Output<Number>,
) {
    let n = number.n * settings.factor + settings.names.len() as i64 + words.len() as i64;
    out.emit_kind(if ctx.kind().retracts() { Kind::Delete } else { Kind::Insert }, Number { n });
}

#[crate::input(times)]
fn others(other: Count, out: &mut Output<Number>) {
    out.emit(Number { n: other.count });
}

#[test]
fn a_function_has_its_configuration_files_kinds_and_inputs() {
    let open = |config: &str| Harness::new("times").config(config).asset("words.txt", b"abc").settled();
    let mut h = open(r#"{"factor": 10, "names": ["x"]}"#);
    h.send([Number { n: 1 }]);
    h.send_kind(Kind::UpdateBefore, [Number { n: 2 }]);
    h.send([Count { key: String::new(), count: 7 }]);
    let got: Vec<_> = h.emitted::<Number>("out").into_iter().map(|e| (e.row.n, e.kind)).collect();
    assert_eq!(got, [(14, Kind::Insert), (24, Kind::Delete), (7, Kind::Insert)]);
    for (config, why) in
        [(r#"{"faktor": 1}"#, "unknown field faktor"), (r#"{"factor": "1"}"#, "factor: expected a number")]
    {
        let refused = super::super::calls::watch(|| open(config).open()).err().unwrap();
        assert!(refused.contains(why), "{refused}");
    }
}

#[crate::function(positions)]
fn places(number: Number, ctx: &Context) -> Number {
    let at = ctx.position().unwrap();
    assert_eq!((at.partition, at.row, ctx.watermark()), (0, 0, None));
    Number { n: number.n * 100 + at.sequence }
}

#[test]
fn rows_have_their_positions() {
    let mut h = Harness::new("places");
    h.send([Number { n: 7 }, Number { n: 8 }]);
    assert_eq!(h.rows::<Number>("out").iter().map(|r| r.n).collect::<Vec<_>>(), [701, 802]);
}

static KEPT: std::sync::atomic::AtomicI64 = std::sync::atomic::AtomicI64::new(0);

#[crate::function]
fn forgetful(number: Number) -> Number {
    Number { n: number.n + KEPT.fetch_add(1, std::sync::atomic::Ordering::Relaxed) }
}

#[test]
fn data_kept_outside_of_state_is_reported() {
    let told = super::super::calls::watch(|| {
        let mut h = Harness::new("forgetful");
        h.send((0..200).map(|n| Number { n }));
        h.rows::<Number>("out").len()
    });
    assert!(told.is_err_and(|e| e.contains("keeps data outside of its state")));
}

#[crate::columns]
fn both(a: &[f64], b: &[i32], sum: &mut [f64], less: &mut [i64]) {
    for i in 0..a.len() {
        (sum[i], less[i]) = (a[i] + f64::from(b[i]), i64::from(b[i]) - a[i] as i64);
    }
}

#[derive(crate::Row)]
struct Pair {
    a: f64,
    b: i32,
}

#[derive(Debug, PartialEq, crate::Row)]
struct Sums {
    sum: f64,
    less: i64,
}

#[test]
fn vectorized_functions_read_and_write_whole_columns() {
    let mut h = Harness::new("both");
    h.max_output = 4096; // so that the output takes several calls
    h.send((0..1000).map(|i| Pair { a: f64::from(i), b: 2 * i }));
    let want: Vec<_> = (0..1000).map(|i| Sums { sum: f64::from(3 * i), less: i.into() }).collect();
    assert_eq!(h.rows::<Sums>("out"), want);
}

/// Reads a line such as `7 ann` or `7`.
#[crate::columns]
fn lines(
    line: &[&str],
    at: &[Option<Timestamp>],
    limit: &Config<Limit>,
    id: &mut [i64],
    name: &mut [Option<String>],
) -> crate::Result {
    for (i, line) in line.iter().enumerate() {
        let (number, rest) = line.split_once(' ').unwrap_or((line, ""));
        id[i] = number.parse()?;
        if id[i] > limit.most {
            crate::fail!("{} is too much", id[i]);
        }
        assert!(rest != "panic", "on purpose");
        name[i] = at[i].filter(|_| !rest.is_empty()).map(|at| format!("{rest} {at}"));
    }
    Ok(())
}

#[derive(crate::Json)]
struct Limit {
    most: i64,
}

impl Default for Limit {
    fn default() -> Self {
        Self { most: 1 << 40 }
    }
}

#[derive(crate::Row)]
struct Line {
    line: String,
    at: Option<Timestamp>,
}

#[derive(Debug, PartialEq, crate::Row)]
struct Named {
    id: i64,
    name: Option<String>,
}

#[test]
fn a_bad_row_of_a_vectorized_function_is_isolated() {
    let mut h = Harness::new("lines").config(r#"{"most": 5000}"#);
    let bad = |i: i64| match i {
        9 => "nine".to_owned(),
        77 => "77 panic".to_owned(),
        150 => "9999".to_owned(),
        _ if i % 3 == 0 => i.to_string(),
        _ => format!("{i} ann"),
    };
    h.send((0..200).map(|i| Line { line: bad(i), at: (i % 2 == 0).then_some(NINE) }));
    let good = (0..200).filter(|i| ![9, 77, 150].contains(i));
    let name = |i: i64| (i % 2 == 0 && i % 3 != 0).then(|| format!("ann {NINE}"));
    let want: Vec<_> = good.map(|i| Named { id: i, name: name(i) }).collect();
    assert_eq!(h.rows::<Named>("out"), want);
    let why: Vec<_> = h.failures().iter().map(|f| f.text.clone()).collect();
    assert_eq!(why.len(), 3, "{why:?}");
    for (why, want) in why.iter().zip(["invalid digit", "on purpose", "9999 is too much"]) {
        assert!(why.contains(want) && why.contains("functions.rs:"), "{why}");
    }
}

#[test]
fn the_manifest_is_complete() {
    let text = crate::testing::manifest();
    assert_eq!(text, crate::testing::manifest());
    for part in [
        r#""name":"act","inputs":[{"name":"event","columns":"key:utf8,op:utf8,n:int64?","key":["key"]}]"#,
        r#""outputs":[{"name":"out","columns":"key:utf8,count:int64"},{"name":"late""#,
        r#"{"name":"account","kind":"value","form":"framed","codec":"row","value":"1:count:int64,2:sum:int64","placed":[1,2]"#,
        r#""name":"brief","kind":"value","form":"framed","codec":"row","value":"1:value:int64","version":1,"ttl_ms":3600000"#,
        r#""name":"seen","kind":"map","form":"hosted","codec":"row","value":"1:value:int64","key":"utf8""#,
        r#""timers":[{"name":"wake","kind":"event"},{"name":"tick","kind":"processing"}],"requires":["hosted_state"]"#,
        r#""name":"times","doc":"Multiplies.","#,
        r#""requires":["changelog"]"#,
        r#""stops:list<struct<name:utf8,after:int32?>>"#,
    ] {
        assert!(text.contains(part.trim_start_matches(r#""stops"#)), "{part} is not in {text}");
    }
}

/// The mean of weighted numbers.
#[derive(Default, crate::State)]
struct WeightedMean {
    sum: f64,
    weight: i64,
}

#[crate::aggregate]
impl WeightedMean {
    fn add(&mut self, n: f64, weight: i64, unit: &str) -> crate::Result {
        if unit != "kg" {
            crate::fail!("no {unit}");
        }
        self.sum += n * weight as f64;
        self.weight += weight;
        Ok(())
    }

    fn remove(&mut self, n: f64, weight: i64, unit: &str) -> crate::Result {
        self.add(n, -weight, unit)
    }

    fn merge(&mut self, part: Self) {
        self.sum += part.sum;
        self.weight += part.weight;
    }

    fn result(&self) -> f64 {
        self.sum / self.weight as f64
    }
}

#[derive(Clone, crate::Row)]
struct Sample {
    n: f64,
    weight: i64,
    unit: String,
}

#[derive(crate::Row)]
struct Group {
    state: Option<Vec<u8>>,
    add: Vec<Sample>,
    remove: Vec<Sample>,
    merge: Vec<Vec<u8>>,
}

#[derive(crate::Row)]
struct Grouped {
    state: Vec<u8>,
    value: f64,
}

#[test]
fn a_group_stores_only_its_accumulator() {
    let sample = |n, weight| Sample { n, weight, unit: "kg".into() };
    let group = |state, add, remove, merge| Group { state, add, remove, merge };
    let mut h = Harness::new("weighted_mean").settled();
    h.send([group(None, vec![sample(3.0, 1), sample(6.0, 2)], vec![], vec![])]);
    h.send([group(None, vec![sample(9.0, 1)], vec![], vec![])]);
    let made = h.rows::<Grouped>("out");
    assert_eq!(made.iter().map(|m| m.value).collect::<Vec<_>>(), [5.0, 9.0]);
    h.send([group(Some(made[0].state.clone()), vec![], vec![sample(3.0, 1)], vec![made[1].state.clone()])]);
    assert_eq!(h.rows::<Grouped>("out")[2].value, 7.0); // of 6, 6 and 9
    h.send([group(None, vec![Sample { unit: "lb".into(), ..sample(1.0, 1) }], vec![], vec![])]);
    let why = h.failures()[0].text.clone();
    assert!(why.ends_with("no lb"), "{why}");
}
