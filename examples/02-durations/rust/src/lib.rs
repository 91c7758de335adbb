//! Pairs START and END events by ID and times out runs without an END. ../../README.md lists the numbered rules.

use std::time::Duration;

use weir::{Context, EventTimer, Output, Timestamp};

/// The maximum duration of a run.
const LIMIT: Duration = Duration::from_secs(4 * 60 * 60);

/// Reports that a run started or ended.
#[derive(weir::Row)]
struct Event {
    id: String,
    kind: String,
    at: Timestamp,
}

/// A completed run.
#[derive(Debug, PartialEq, weir::Row)]
struct Finished {
    id: String,
    start: Timestamp,
    end: Timestamp,
    seconds: i64,
}

/// A run that timed out before its END arrived.
#[derive(Debug, PartialEq, weir::Row)]
struct GaveUp {
    id: String,
    start: Timestamp,
}

/// The state of one ID.
#[derive(Default, weir::State)]
struct Run {
    start: Option<Timestamp>,   // of the open run
    waiting: Option<Timestamp>, // an END that arrived before its START
    closed: Option<Timestamp>,  // the END of the most recently completed run
}

/// Measures the time between START and END of each run, with a timeout of four hours.
#[weir::function(key = "id")]
fn durations(
    events: Event,
    run: &mut Run,
    out: &mut Output<Finished>,
    gave_up: &mut Output<GaveUp>,
    give_up: &mut EventTimer,
    settle: &mut EventTimer,
) -> weir::Result {
    match events.kind.as_str() {
        "START" => started(&events, run, out, gave_up, give_up),
        "END" => ended(&events, run, out, gave_up, give_up, settle),
        kind => weir::fail!("kind \"{kind}\": want START or END"),
    }
    Ok(())
}

fn started(
    e: &Event,
    run: &mut Run,
    out: &mut Output<Finished>,
    gave_up: &mut Output<GaveUp>,
    give_up: &mut EventTimer,
) {
    if run.closed.is_some_and(|closed| e.at <= closed) {
        return; // 1
    }
    if let Some(end) = run
        .waiting
        .take()
        .filter(|end| e.at <= *end && end.since(e.at) < LIMIT)
    {
        finish(e, e.at, end, run, out); // 2
        return;
    }
    match run.start {
        Some(start) if e.at >= start + LIMIT => abandon(&e.id, start, run, gave_up, give_up), // 4
        Some(start) if e.at < start => give_up.delete(start + LIMIT),                         // 5
        Some(_) => return,                                                                    // 6
        None => {}
    }
    run.start = Some(e.at); // 3
    give_up.set(e.at + LIMIT);
}

fn ended(
    e: &Event,
    run: &mut Run,
    out: &mut Output<Finished>,
    gave_up: &mut Output<GaveUp>,
    give_up: &mut EventTimer,
    settle: &mut EventTimer,
) {
    if run.closed.is_some_and(|closed| e.at <= closed) {
        return; // 7
    }
    if let Some(start) = run.start {
        if e.at < start {
            return; // 8
        }
        if e.at.since(start) < LIMIT {
            give_up.delete(start + LIMIT); // 9
            finish(e, start, e.at, run, out);
            run.start = None;
            settle.set(e.at);
            return;
        }
        abandon(&e.id, start, run, gave_up, give_up); // 10
    }
    run.waiting = Some(run.waiting.map_or(e.at, |waiting| waiting.min(e.at))); // 11
    settle.set(e.at);
}

fn finish(e: &Event, start: Timestamp, end: Timestamp, run: &mut Run, out: &mut Output<Finished>) {
    let seconds = end.since(start).as_secs() as i64;
    out.emit_at(
        end,
        Finished {
            id: e.id.clone(),
            start,
            end,
            seconds,
        },
    );
    run.closed = Some(end);
}

fn abandon(
    id: &str,
    start: Timestamp,
    run: &mut Run,
    gave_up: &mut Output<GaveUp>,
    give_up: &mut EventTimer,
) {
    gave_up.emit_at(
        start + LIMIT,
        GaveUp {
            id: id.to_owned(),
            start,
        },
    );
    give_up.delete(start + LIMIT);
    run.start = None;
}

#[weir::timer(durations)]
fn give_up(
    at: Timestamp,
    run: &mut Run,
    gave_up: &mut Output<GaveUp>,
    give_up: &mut EventTimer,
    ctx: &Context,
) {
    if let Some(start) = run.start.filter(|&start| start + LIMIT == at) {
        abandon(&ctx.key::<String>(), start, run, gave_up, give_up);
    }
}

#[weir::timer(durations)]
fn settle(at: Timestamp, run: &mut Run) {
    run.waiting = run.waiting.filter(|&end| end > at);
    run.closed = run.closed.filter(|&end| end > at);
}

#[cfg(test)]
mod tests {
    //! Unit tests of each rule. The golden test in ../../testdata covers them only in combination.

    use super::*;
    use weir::testing::Harness;

    const MINUTE: Duration = Duration::from_secs(60);

    fn nine() -> Timestamp {
        "2026-01-05T09:00:00Z".parse().unwrap()
    }

    fn event(kind: &str, at: Timestamp) -> Event {
        Event {
            id: "a".into(),
            kind: kind.into(),
            at,
        }
    }

    #[test]
    fn an_end_before_its_start_waits_for_it() {
        let mut h = Harness::new("durations");
        h.send([event("END", nine() + MINUTE), event("START", nine())]);
        let want = Finished {
            id: "a".into(),
            start: nine(),
            end: nine() + MINUTE,
            seconds: 60,
        };
        assert_eq!(h.rows::<Finished>("out"), [want]);
    }

    #[test]
    fn a_run_without_an_end_times_out_after_four_hours() {
        let mut h = Harness::new("durations");
        h.send([event("START", nine())]);
        h.advance(nine() + LIMIT - Duration::from_secs(1));
        assert_eq!(h.rows::<GaveUp>("gave_up"), []);
        h.advance(nine() + LIMIT);
        assert_eq!(
            h.rows::<GaveUp>("gave_up"),
            [GaveUp {
                id: "a".into(),
                start: nine()
            }]
        );
        assert!(h.state::<Run>("run", "a").is_none());
    }
}
