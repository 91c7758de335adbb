//! HTTP requests of stateful functions, whose responses go to a callback handler.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::call::Now;
use crate::function::{Function, Live, Options, Param, Role};
use crate::json::{self, Json, Parser, from_base64};
use crate::message::{Asked, Incoming, post_request, text};

/// An HTTP request that the host sends. The pipeline file lists the allowed servers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    /// GET if empty.
    pub method: String,
    /// The URL.
    pub url: String,
    /// The headers.
    pub headers: BTreeMap<String, String>,
    /// The request body.
    pub body: Vec<u8>,
    /// The timeout per attempt. The default is 10 s.
    pub timeout: Duration,
    /// The maximum number of attempts. The default is 1.
    pub attempts: i32,
}

/// The outcome of a request. Every request gets one after its last attempt.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Response {
    /// The payload that was passed with the request.
    pub payload: Vec<u8>,
    /// The HTTP status.
    pub status: i32,
    /// The headers.
    pub headers: BTreeMap<String, String>,
    /// The response body.
    pub body: Vec<u8>,
    /// Why the request failed. It is empty on success.
    pub error: String,
}

/// Asynchronous HTTP requests. Responses go to the `#[weir::answer(...)]` function with the same name. After a
/// crash, a request is repeated with the same Idempotency-Key, and the handler's effects happen exactly once.
pub struct Http {
    name: &'static str,
    now: Now,
}

impl Http {
    /// Starts a request. The payload is returned with the response.
    pub fn send(&mut self, r: &Request, payload: &[u8]) {
        let mut headers = String::new();
        r.headers.write(&mut headers);
        let some = |b| Some(b).filter(|b: &&[u8]| !b.is_empty());
        let row = Asked {
            method: &r.method,
            url: &r.url,
            headers: (!r.headers.is_empty()).then_some(&headers),
            body: some(&r.body),
            handler: self.name,
            payload: some(payload),
            timeout_ms: i64::try_from(r.timeout.as_millis()).unwrap_or(i64::MAX),
            attempts: r.attempts,
        };
        post_request(self.now, row);
    }
}

impl Live for Http {}

impl Param for Http {
    type Live = Self;

    fn declare(f: &mut Function, _: &'static str, options: &Options) -> usize {
        f.output::<Asked>("requests");
        f.requests.push(options.name);
        f.part::<Self>(Role::Other, options.name, f.requests.len() - 1, |o, number| {
            Ok(Box::new(Self { name: o.function.requests[number], now: Now::NONE }))
        })
    }

    fn lend(live: &mut Self, now: Now) -> &mut Self {
        live.now = now;
        live
    }
}

/// The type name of responses to requests.
pub const ANSWER: &str = "io.weir/answer";

/// Returns the name of the requests that a response belongs to.
pub fn asker(value: &[u8]) -> Option<String> {
    answer(value).ok().map(|(name, _)| name)
}

fn answer(value: &[u8]) -> Result<(String, Response), String> {
    let (mut name, mut r) = (String::new(), Response::default());
    let bytes = |p: &mut Parser<'_>| if p.null() { Ok(Vec::new()) } else { from_base64(&p.text()?) };
    Parser::new(text(value)?).object(|member, p| {
        match member {
            "handler" => name = p.text()?,
            "payload" => r.payload = bytes(p)?,
            "status" => r.status = i32::read(p)?,
            "headers" => r.headers = json::read_member(p)?,
            "body" => r.body = bytes(p)?,
            "error" => r.error = json::read_member(p)?,
            _ => p.skip()?,
        }
        Ok(())
    })?;
    Ok((name, r))
}

impl Incoming for Response {
    fn receive(value: Option<&[u8]>) -> Result<Self, String> {
        answer(value.unwrap_or_default()).map(|(_, r)| r)
    }
}

/// Encodes a response as the host does, for tests.
#[cfg(not(target_family = "wasm"))]
pub fn write_answer(name: &str, r: &Response) -> Vec<u8> {
    let mut s = String::from("{");
    json::write_member(&mut s, "", "handler", &name.to_owned());
    json::write_member(&mut s, ",", "payload", &json::to_base64(&r.payload));
    json::write_member(&mut s, ",", "status", &r.status);
    json::write_member(&mut s, ",", "headers", &r.headers);
    json::write_member(&mut s, ",", "body", &json::to_base64(&r.body));
    json::write_member(&mut s, ",", "error", &r.error);
    s.push('}');
    s.into_bytes()
}
