//! A test harness that runs all stateful functions of a crate together.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use crate::endpoint::{EndpointRequest, EndpointResponse};
use crate::function;
use crate::http::{self, Request, Response};
use crate::json;
use crate::message::{self, Address, Message, Received, Sent};

use super::Harness;
use super::steps::{STEP, Step};
use super::value::Value;
use super::workflows::Instance;

/// Runs all stateful functions together. It delivers their messages, holds delayed messages until [`App::advance`],
/// and collects their output. Messages from different senders arrive in any order.
///
/// ```
/// use std::time::Duration;
/// use weir::{Address, Mail, Text};
///
/// #[weir::stateful("shop/greeter")]
/// fn greeter(name: Text, visits: &mut i64, mail: &mut Mail) {
///     *visits += 1;
///     mail.reply(&Text(format!("hello {}, visit {visits}", name.0)));
/// }
///
/// let mut app = weir::testing::App::new();
/// let (ann, me) = (Address::new("shop/greeter", "ann"), Address::new("test/me", ""));
/// app.deliver_from(&me, &ann, &Text("Ann".into()));
/// assert_eq!(app.received::<Text>(&me), [Text("hello Ann, visit 1".into())]);
/// ```
pub struct App {
    pub(super) functions: BTreeMap<&'static str, Harness>,
    pub(super) waiting: Vec<Post>,
    pub(super) delayed: Vec<Delayed>,
    pub(super) now: Duration,
    pub(super) number: u64,
    pub(super) instances: BTreeMap<Address, Instance>,
    pub(super) steps: Vec<Step>,
    /// The endpoints that do not respond.
    pub(super) held: BTreeSet<String>,
    given: Vec<(String, String, String, Vec<u8>)>, // egress, key, type name, value
    outside: Vec<Post>,
    asked: Vec<Asked>,
}

#[derive(Clone)]
pub(super) struct Post {
    pub from: Option<Address>,
    pub to: Address,
    pub typename: String,
    pub value: Option<Vec<u8>>,
}

impl Post {
    pub fn row(&self) -> Received<'_> {
        Received {
            id: &self.to.id,
            caller_type: self.from.as_ref().map(|a| a.kind.as_str()),
            caller_id: self.from.as_ref().map(|a| a.id.as_str()),
            typename: &self.typename,
            value: self.value.as_deref(),
        }
    }
}

pub(super) struct Delayed {
    pub due: (Duration, u64),
    pub token: Option<String>,
    pub post: Post,
}

/// A pending HTTP request.
#[derive(Clone, Debug, PartialEq)]
pub struct Asked {
    /// The address that sent it.
    pub from: Address,
    /// The request.
    pub request: Request,
    /// The payload that is returned with the response.
    pub payload: Vec<u8>,
    name: String,
    number: u64,
}

const MOST: usize = 1_000_000;

impl Default for App {
    fn default() -> Self {
        Self::new()
    }
}

impl App {
    /// Opens every stateful function of the crate.
    ///
    /// # Panics
    /// If there is none.
    #[must_use]
    pub fn new() -> Self {
        let all = function::all().iter().filter(|f| !f.address.is_empty());
        let functions: BTreeMap<_, _> = all.map(|f| (f.address, Harness::new(f.name))).collect();
        assert!(!functions.is_empty(), "the crate has no stateful function: #[weir::stateful(\"namespace/name\")]");
        let (waiting, delayed, now, number, instances, steps, held, given, outside, asked) = Default::default();
        Self { functions, waiting, delayed, now, number, instances, steps, held, given, outside, asked }
    }

    /// Answers the requests of workflows to an endpoint, like [`Harness::endpoint`].
    #[must_use]
    pub fn endpoint(
        mut self,
        name: &str,
        respond: impl Fn(&EndpointRequest) -> Result<EndpointResponse, String> + 'static,
    ) -> Self {
        let respond = Rc::new(respond);
        for h in self.functions.values_mut() {
            h.responders.insert(name.to_owned(), respond.clone());
        }
        self
    }

    /// The harness of one function, for its state and logs: `app.function("shop/greeter").state::<i64>("visits", "ann")`.
    ///
    /// # Panics
    /// If the crate has no such function.
    pub fn function(&mut self, kind: &str) -> &mut Harness {
        self.functions.get_mut(kind).unwrap_or_else(|| panic!("unknown function type {kind}"))
    }

    /// Sends an external message and delivers all messages that result from it.
    pub fn deliver<M: Message>(&mut self, to: &Address, m: &M) {
        self.post(None, to, m);
    }

    /// Sends a message with a sender that the function can reply to.
    pub fn deliver_from<M: Message>(&mut self, from: &Address, to: &Address, m: &M) {
        self.post(Some(from.clone()), to, m);
    }

    fn post<M: Message>(&mut self, from: Option<Address>, to: &Address, m: &M) {
        let mut value = Vec::new();
        m.write_message(&mut value);
        self.waiting.push(Post { from, to: to.clone(), typename: M::TYPENAME.to_owned(), value: Some(value) });
        self.settle();
    }

    /// Advances the clock through the delayed messages, sleeps and timeouts that are due.
    pub fn advance(&mut self, by: Duration) {
        let until = self.now + by;
        while let Some(i) =
            (0..self.delayed.len()).min_by_key(|&i| self.delayed[i].due).filter(|&i| self.delayed[i].due.0 <= until)
        {
            let next = self.delayed.remove(i);
            self.tick(next.due.0);
            self.waiting.push(next.post);
            self.settle();
        }
        self.tick(until);
    }

    fn tick(&mut self, to: Duration) {
        let by = to.saturating_sub(self.now);
        self.now += by;
        self.functions.values_mut().for_each(|h| h.advance_clock(by));
    }

    /// The keys and values that were sent to an egress.
    pub fn egress<M: Message>(&mut self, name: &str) -> Vec<(String, M)> {
        let of = self.given.iter().filter(|(egress, ..)| egress == name);
        of.map(|(_, key, typename, value)| (key.clone(), read(typename, Some(value)))).collect()
    }

    /// The messages to an address that the crate does not define, such as replies.
    pub fn received<M: Message>(&mut self, at: &Address) -> Vec<M> {
        let of = self.outside.iter().filter(|p| p.to == *at);
        of.map(|p| read(&p.typename, p.value.as_deref())).collect()
    }

    /// The pending HTTP requests.
    pub fn requests(&self) -> Vec<Asked> {
        self.asked.clone()
    }

    /// Answers a request.
    ///
    /// # Panics
    /// If it has been answered before.
    pub fn answer(&mut self, asked: &Asked, mut response: Response) {
        let at = self.asked.iter().position(|a| a.number == asked.number).expect("a request that waits");
        self.asked.remove(at);
        response.payload.clone_from(&asked.payload);
        let value = Some(http::write_answer(&asked.name, &response));
        let (from, to, typename) = (Some(asked.from.clone()), asked.from.clone(), http::ANSWER.to_owned());
        self.waiting.push(Post { from, to, typename, value });
        self.settle();
    }

    /// Delivers messages until none is pending.
    pub(super) fn settle(&mut self) {
        for _ in 0..MOST {
            let Some(first) = self.waiting.first() else { return };
            // Pick any pending message that is the first of its sender, which preserves each sender's order.
            let mut at = 0;
            if let Some(h) = self.functions.get_mut(first.to.kind.as_str()) {
                at = h.draw(self.waiting.len() as u64) as usize;
                at = (0..at).find(|&i| self.waiting[i].from == self.waiting[at].from).unwrap_or(at);
            }
            let p = self.waiting.remove(at);
            match self.functions.get_mut(p.to.kind.as_str()) {
                None if p.to.kind == STEP && p.to.id.starts_with("w/") => self.deliver_to_step(p),
                None => self.outside.push(p),
                Some(h) if h.function.workflow.is_some() => self.deliver_to_workflow(p),
                Some(h) => {
                    let failures = h.failures.len();
                    h.send([p.row()]);
                    self.collect(&p, failures);
                }
            }
        }
        panic!("messages are still pending after {MOST} deliveries: the functions are in an infinite loop");
    }

    /// Takes the output of a message's handler, and any failure beyond the number of earlier ones.
    pub(super) fn collect(&mut self, handled: &Post, failures: usize) {
        let from = &handled.to;
        let h = self.function(&from.kind);
        h.flush();
        if let Some(reason) = h.failures.get(failures).map(|f| f.text.clone()) {
            self.reject(handled, reason);
        }
        let h = self.functions.get_mut(from.kind.as_str()).expect("a function");
        let text =
            |v: &Value| if let Value::Text(b) = v { String::from_utf8_lossy(b).into_owned() } else { String::new() };
        let bytes = |v: &Value| if let Value::Text(b) = v { Some(b.clone()) } else { None };
        let number = super::whole;
        for row in h.drain("messages") {
            let [kind, id, typename, value, op, delay_ms, token] = &row[..] else { unreachable!("seven columns") };
            let token = bytes(token).map(|t| String::from_utf8_lossy(&t).into_owned());
            if token.is_some() {
                self.delayed.retain(|d| d.token != token || d.post.from.as_ref() != Some(from));
            }
            let to = Address::new(text(kind), text(id));
            let post = Post { from: Some(from.clone()), to, typename: text(typename), value: bytes(value) };
            match number(op) as i8 {
                message::SEND => self.waiting.push(post),
                message::SEND_AFTER => {
                    self.number += 1;
                    let due = (self.now + Duration::from_millis(number(delay_ms) as u64), self.number);
                    self.delayed.push(Delayed { due, token, post });
                }
                _ => {}
            }
        }
        for row in h.drain("egress") {
            self.given.push((text(&row[0]), text(&row[2]), text(&row[1]), bytes(&row[3]).unwrap_or_default()));
        }
        for row in h.drain("requests") {
            self.number += 1;
            let request = Request {
                method: text(&row[0]),
                url: text(&row[1]),
                headers: bytes(&row[2])
                    .map(|_| json::parse(&text(&row[2])).expect("headers in JSON"))
                    .unwrap_or_default(),
                body: bytes(&row[3]).unwrap_or_default(),
                timeout: Duration::from_millis(number(&row[6]) as u64),
                attempts: number(&row[7]) as i32,
            };
            let payload = bytes(&row[5]).unwrap_or_default();
            self.asked.push(Asked { from: from.clone(), request, payload, name: text(&row[4]), number: self.number });
        }
    }
}

fn read<M: Message>(typename: &str, value: Option<&[u8]>) -> M {
    assert!(typename == M::TYPENAME, "the message has the type {typename}, not {}", M::TYPENAME);
    M::read_message(value.unwrap_or_default()).unwrap_or_else(|why| panic!("a message of type {typename}: {why}"))
}

/// The columns that `collect` takes apart are those of `Sent`.
const _: fn(Sent<'_>) = |Sent { kind: _, id: _, typename: _, value: _, op: _, delay_ms: _, token: _ }| {};
