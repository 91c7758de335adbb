//! native CASE INPUT OUTPUT: the same work as a plain Rust program.

#[path = "../src/logic.rs"]
mod logic;

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::fs::File;
use std::io::{BufRead, BufReader, BufWriter, Write};
use std::time::Duration;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use weir::Timestamp;

fn rows<T: DeserializeOwned>(path: &str) -> impl Iterator<Item = T> {
    BufReader::new(File::open(path).unwrap()).lines().map(|l| serde_json::from_str(&l.unwrap()).unwrap())
}

fn emit(out: &mut impl Write, row: impl Serialize) {
    serde_json::to_writer(&mut *out, &row).unwrap();
    out.write_all(b"\n").unwrap();
}

#[derive(Deserialize)]
struct Click {
    user: String,
    page: String,
    at: String,
}

#[derive(Default)]
struct Open {
    end: Timestamp,
    clicks: i64,
    recent: Vec<String>,
    counts: BTreeMap<String, i64>,
}

fn sessions(path: &str, out: &mut impl Write) {
    let mut finish = |user: &str, s: Open| emit(out, logic::summary(user, s.clicks, &s.recent, s.counts.into_iter().collect()));
    let mut state = HashMap::<String, Open>::new();
    let mut timers = VecDeque::<(Timestamp, String)>::new(); // the input is in time order
    for c in rows::<Click>(path) {
        let at: Timestamp = c.at.parse().unwrap();
        while timers.front().is_some_and(|t| at.since(t.0) >= Duration::from_secs(30 * 60)) {
            let (end, user) = timers.pop_front().unwrap();
            if state.get(&user).is_some_and(|s| s.end == end) {
                finish(&user, state.remove(&user).unwrap());
            }
        }
        let s = state.entry(c.user.clone()).or_default();
        (s.end, s.clicks) = (at, s.clicks + 1);
        *s.counts.entry(c.page.clone()).or_default() += 1;
        if s.recent.len() == 10 {
            s.recent.remove(0);
        }
        s.recent.push(c.page);
        timers.push_back((at, c.user));
    }
    state.into_iter().for_each(|(user, s)| finish(&user, s));
}

fn main() {
    let args: Vec<String> = std::env::args().collect();
    let out = &mut BufWriter::new(File::create(&args[3]).unwrap());
    match args[1].as_str() {
        "logs" => rows(&args[2]).for_each(|log| emit(out, logic::enrich(&log).unwrap())),
        "campaigns" => rows(&args[2]).for_each(|visit| emit(out, logic::attribute(&visit).unwrap())),
        "keywords" => rows(&args[2]).for_each(|review| emit(out, logic::keywords(&review))),
        _ => sessions(&args[2], out),
    }
}
