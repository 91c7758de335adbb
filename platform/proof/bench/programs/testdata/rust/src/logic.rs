//! The logic that the sandbox and the native program share.

use std::collections::HashMap;
use std::sync::LazyLock;

use base64::prelude::*;
use regex::Regex;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

static ACCESS: LazyLock<Regex> = LazyLock::new(|| Regex::new(r#"^(\S+) \S+ \S+ \[([^\]]+)\] "(\w+) ([^ ?"]+)[^"]*" (\d{3}) (\d+) "[^"]*" "([^"]*)"$"#).unwrap());
static NUMBER: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"/\d+").unwrap());
static BROWSER: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"(Firefox|Chrome|Safari|curl)/(\d+)").unwrap());
static EMAIL: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"[\w.+-]+@[\w-]+\.[\w.]+").unwrap());

#[derive(Deserialize, weir::Row)]
pub struct Log {
    pub line: String,
    pub context: String,
}

#[derive(Serialize, weir::Row)]
pub struct Request {
    ip: String,
    route: String,
    status: i64,
    size: i64,
    browser: String,
    visitor: String,
    region: String,
    db_ms: i64,
    message: String,
}

#[derive(Deserialize)]
struct Context {
    user: User,
    spans: Vec<Span>,
    message: String,
}

#[derive(Deserialize)]
struct User {
    id: String,
    geo: Geo,
}

#[derive(Deserialize)]
struct Geo {
    country: String,
}

#[derive(Deserialize)]
struct Span {
    name: String,
    ms: i64,
}

pub fn enrich(log: &Log) -> Option<Request> {
    let m = ACCESS.captures(&log.line)?;
    let c: Context = serde_json::from_str(&log.context).ok()?;
    let region = match c.user.geo.country.as_str() {
        "DE" => "emea",
        "US" | "BR" => "amer",
        "JP" => "apac",
        _ => "other",
    };
    Some(Request {
        ip: m[1].into(),
        route: format!("{} {}", &m[3], NUMBER.replace_all(&m[4], "/:id")),
        status: m[5].parse().ok()?,
        size: m[6].parse().ok()?,
        browser: BROWSER.captures(&m[7]).map_or("other".into(), |b| b[1].into()),
        visitor: format!("{:016x}", u64::from_be_bytes(Sha256::digest(&c.user.id)[..8].try_into().ok()?)),
        region: region.into(),
        db_ms: c.spans.iter().filter(|s| s.name == "db").map(|s| s.ms).sum(),
        message: EMAIL.replace_all(&c.message, "<email>").into(),
    })
}

#[derive(Serialize, weir::Row)]
pub struct Session {
    user: String,
    clicks: i64,
    pages: i64,
    top: String,
    path: String,
}

/// The counts must be sorted by page.
pub fn summary(user: &str, clicks: i64, recent: &[String], counts: Vec<(String, i64)>) -> Session {
    let pages = counts.len() as i64;
    let top = counts.into_iter().min_by_key(|c| -c.1).unwrap().0;
    Session { user: user.into(), clicks, pages, top, path: recent.join(">") }
}

#[derive(Deserialize, weir::Row)]
pub struct Visit {
    url: String,
    cookie: String,
}

#[derive(Serialize, weir::Row)]
pub struct Touch {
    host: String,
    path: String,
    campaign: String,
    term: String,
    account: String,
}

#[derive(Deserialize)]
struct Cookie {
    account: String,
}

/// Reads the campaign from a URL, and the account from a cookie that contains JSON in Base64.
pub fn attribute(visit: &Visit) -> Option<Touch> {
    let url = url::Url::parse(&visit.url).ok()?;
    let cookie: Cookie = serde_json::from_slice(&BASE64_STANDARD.decode(&visit.cookie).ok()?).ok()?;
    let parameter = |name| url.query_pairs().find(|pair| pair.0 == name).unwrap_or_default().1.into_owned();
    Some(Touch { host: url.host_str()?.into(), path: url.path().into(), campaign: parameter("utm_campaign"), term: parameter("q"), account: cookie.account })
}

#[derive(Deserialize, weir::Row)]
pub struct Review {
    text: String,
}

#[derive(Serialize, weir::Row)]
pub struct Summary {
    words: i64,
    keywords: String,
}

/// Returns the number of words of a text, and the three most frequent.
pub fn keywords(review: &Review) -> Summary {
    let (text, mut words, mut counts) = (review.text.to_lowercase(), 0, HashMap::<&str, i64>::new());
    for word in text.split_whitespace().map(|word| word.trim_matches(['.', ',', '!'])) {
        words += 1;
        if !["the", "and", "was", "with"].contains(&word) {
            *counts.entry(word).or_default() += 1;
        }
    }
    let mut ranked: Vec<_> = counts.into_iter().collect();
    ranked.sort_unstable_by_key(|&(word, count)| (-count, word));
    Summary { words, keywords: ranked.iter().take(3).map(|entry| entry.0).collect::<Vec<_>>().join(" ") }
}
