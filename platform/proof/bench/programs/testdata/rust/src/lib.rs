mod logic;

use std::time::Duration;

use logic::{Log, Request, Review, Session, Summary, Touch, Visit};
use weir::{Context, EventTimer, Map, Output, Timestamp};

const GAP: Duration = Duration::from_secs(30 * 60);

#[weir::function]
fn logs(log: Log) -> Option<Request> {
    logic::enrich(&log)
}

#[weir::function]
fn campaigns(visit: Visit) -> Option<Touch> {
    logic::attribute(&visit)
}

#[weir::function]
fn keywords(review: Review) -> Summary {
    logic::keywords(&review)
}

#[derive(weir::Row)]
struct Click {
    user: String,
    page: String,
    at: Timestamp,
}

#[derive(Default, weir::State)]
struct Open {
    end: Timestamp,
    clicks: i64,
    recent: Vec<String>,
}

#[weir::function(key = "user")]
fn sessions(c: Click, open: &mut Open, counts: &mut Map<String, i64>, out: &mut Output<Session>, quiet: &mut EventTimer) {
    if open.clicks > 0 {
        quiet.delete(open.end + GAP);
        if c.at.since(open.end) >= GAP {
            finish(&c.user, open, counts, out);
        }
    }
    let n = counts.get(&c.page).unwrap_or(0);
    counts.insert(&c.page, &(n + 1));
    (open.end, open.clicks) = (c.at, open.clicks + 1);
    if open.recent.len() == 10 {
        open.recent.remove(0);
    }
    open.recent.push(c.page);
    quiet.set(c.at + GAP);
}

#[weir::timer(sessions)]
fn quiet(_at: Timestamp, open: &mut Open, counts: &mut Map<String, i64>, out: &mut Output<Session>, ctx: &Context) {
    finish(ctx.key::<&str>(), open, counts, out);
}

fn finish(user: &str, open: &mut Open, counts: &mut Map<String, i64>, out: &mut Output<Session>) {
    out.emit(logic::summary(user, open.clicks, &open.recent, counts.entries()));
    counts.clear();
    *open = Open::default();
}
