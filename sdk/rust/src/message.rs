//! Stateful functions, which have an address and exchange messages.

use std::cell::RefCell;
use std::marker::PhantomData;
use std::time::Duration;

use crate::buffer::Buffer;
use crate::call::{self, Now};
use crate::frame::Frame;
use crate::function::{Function, Live, Opening, Options, Param, Role, Workflow};
use crate::json::{self, Json};
use crate::output::Port;
use crate::row::Row;
use crate::{abi, container, host, run};

/// A message value. Every [`Json`] type is one. [`Text`] and [`Bytes`] are sent without encoding.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a valid message type",
    note = "derive it: #[derive(weir::Json)]"
)]
pub trait Message: Sized {
    /// The type name, which receivers use to distinguish messages.
    const TYPENAME: &'static str;
    #[doc(hidden)]
    fn write_message(&self, to: &mut Vec<u8>);
    #[doc(hidden)]
    fn read_message(bytes: &[u8]) -> Result<Self, String>;
}

pub fn text(bytes: &[u8]) -> Result<&str, String> {
    std::str::from_utf8(bytes).map_err(|_| "the value is not valid UTF-8".to_owned())
}

impl<T: Json> Message for T {
    const TYPENAME: &'static str = T::TYPENAME;

    fn write_message(&self, to: &mut Vec<u8>) {
        to.extend_from_slice(json::text_of(self).as_bytes());
    }

    fn read_message(bytes: &[u8]) -> Result<Self, String> {
        json::parse(text(bytes)?)
    }
}

/// A plain string, with the type name `io.weir/text`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Text(pub String);

/// Plain bytes, with the type name `io.weir/bytes`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bytes(pub Vec<u8>);

impl Message for Text {
    const TYPENAME: &'static str = "io.weir/text";

    fn write_message(&self, to: &mut Vec<u8>) {
        to.extend_from_slice(self.0.as_bytes());
    }

    fn read_message(bytes: &[u8]) -> Result<Self, String> {
        text(bytes).map(|t| Self(t.to_owned()))
    }
}

impl Message for Bytes {
    const TYPENAME: &'static str = "io.weir/bytes";

    fn write_message(&self, to: &mut Vec<u8>) {
        to.extend_from_slice(&self.0);
    }

    fn read_message(bytes: &[u8]) -> Result<Self, String> {
        Ok(Self(bytes.to_vec()))
    }
}

/// Identifies an instance of a stateful function. The instance is created by its first message, and uses no
/// resources while it has no state and no messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Address {
    /// The function type, as in `#[weir::stateful("namespace/name")]`.
    pub kind: String,
    /// The instance ID.
    pub id: String,
}

impl Address {
    /// Creates an address from a type and an ID.
    pub fn new(kind: impl Into<String>, id: impl Into<String>) -> Self {
        Self { kind: kind.into(), id: id.into() }
    }
}

// The message rows that the ABI defines.

#[allow(missing_docs)]
#[derive(crate::Row)]
pub struct Received<'a> {
    pub id: &'a str,
    pub caller_type: Option<&'a str>,
    pub caller_id: Option<&'a str>,
    pub typename: &'a str,
    pub value: Option<&'a [u8]>,
}

#[derive(crate::Row)]
pub struct Sent<'a> {
    #[weir(name = "type")]
    pub kind: &'a str,
    pub id: &'a str,
    pub typename: &'a str,
    pub value: Option<&'a [u8]>,
    pub op: i8,
    pub delay_ms: i64,
    pub token: Option<&'a str>,
}

#[derive(crate::Row)]
pub struct Given<'a> {
    pub egress: &'a str,
    pub typename: &'a str,
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
}

#[derive(crate::Row)]
pub struct Asked<'a> {
    pub method: &'a str,
    pub url: &'a str,
    pub headers: Option<&'a str>,
    pub body: Option<&'a [u8]>,
    pub handler: &'a str,
    pub payload: Option<&'a [u8]>,
    pub timeout_ms: i64,
    pub attempts: i32,
}

pub const SEND: i8 = 0;
pub const SEND_AFTER: i8 = 1;
pub const CANCEL: i8 = 2;

type Build<R> = <R as Row>::Build;

/// The messages that this instance's functions send in a call. Handles with different names share it.
#[derive(Default)]
struct Post {
    sent: Port<Build<Sent<'static>>>,
    given: Port<Build<Given<'static>>>,
    asked: Port<Build<Asked<'static>>>,
    scratch: Vec<u8>,
}

thread_local! {
    static POST: RefCell<Post> = RefCell::default();
}

/// Sends a message, unless a suspended handler is being dropped.
fn with_post(send: impl FnOnce(&mut Post)) {
    if !crate::step::is_abandoned() {
        POST.with_borrow_mut(send);
    }
}

/// Adds an HTTP request to the output of the current call.
pub fn post_request(now: Now, row: Asked<'_>) {
    with_post(|p| p.asked.push_of(now, row));
}

/// Passes a workflow's messages to the host before it waits. Returns false if the handler has failed.
pub fn flush() -> bool {
    if !call::renew() {
        return false;
    }
    POST.with_borrow_mut(|p| {
        let outputs = [p.sent.is_empty(), p.given.is_empty(), p.asked.is_empty()].iter().filter(|&&e| !e).count();
        if outputs > 0 {
            let mut effects = Buffer::default();
            container::begin(&mut effects, abi::KIND_EFFECTS, 1 + 2 * outputs);
            run::result(&mut effects, 1, abi::STATUS_DONE, 0);
            p.sent.flush(&mut effects);
            p.given.flush(&mut effects);
            p.asked.flush(&mut effects);
            host::ask(|host| host.state_put(abi::JOURNAL_STATE, 0, &[], effects.as_slice()));
        }
    });
    true
}

impl Post {
    fn ports(&mut self) -> [&mut dyn Live; 3] {
        [&mut self.sent, &mut self.given, &mut self.asked]
    }
}

/// The part of a stateful function that writes the sent messages.
struct Office([usize; 3]);

impl Office {
    fn make(o: &Opening<'_>, _: usize) -> Result<Box<dyn Live>, String> {
        let number = |name| o.function.outputs.iter().position(|p| p.name == name).unwrap_or_default();
        Ok(Box::new(Self(["messages", "egress", "requests"].map(number))))
    }
}

impl Live for Office {
    fn begin(&mut self, frame: &Frame<'_>) -> Result<(), &'static str> {
        POST.with_borrow_mut(|p| {
            (p.sent.number, p.given.number, p.asked.number) = (self.0[0], self.0[1], self.0[2]);
            p.ports().into_iter().try_for_each(|port| port.begin(frame))
        })
    }

    fn undo(&mut self, frame: &Frame<'_>, cause: u32) {
        POST.with_borrow_mut(|p| p.ports().into_iter().for_each(|port| port.undo(frame, cause)));
    }

    fn settle(&mut self, frame: &Frame<'_>) -> usize {
        POST.with_borrow_mut(|p| p.ports().into_iter().map(|port| port.settle(frame)).sum())
    }

    fn write(&mut self, frame: &Frame<'_>, to: &mut Buffer) {
        POST.with_borrow_mut(|p| p.ports().into_iter().for_each(|port| port.write(frame, to)));
    }
}

impl Function {
    /// Declares the common parts of a stateful function.
    pub fn stateful(&mut self) {
        self.input::<Received>("messages", &["id"]);
        self.output::<Sent>("messages");
        self.part::<Office>(Role::Output, "post", 0, Office::make);
    }

    /// Declares a stateful function whose handlers can await.
    pub fn workflow(&mut self) {
        self.stateful();
        self.workflow = Some(Workflow::default());
    }

    /// Declares that the handler of a message type is read-only.
    pub fn read_only(&mut self, typename: &'static str) {
        match &mut self.workflow {
            Some(workflow) => _ = workflow.read_only.insert(typename),
            None => self.wrong.push("only a #[weir::workflow] has read-only handlers".to_owned()),
        }
    }

    /// Declares that a handler is an `async fn`.
    pub fn asynchronous(&mut self) {
        if !self.address.is_empty() && self.workflow.is_none() {
            self.wrong.push("a handler can be async only if the function is a #[weir::workflow]".to_owned());
        }
    }
}

/// Sends messages and describes the current one: `mail: &mut weir::Mail`.
pub struct Mail {
    kind: &'static str,
    now: Now,
    rows: Option<<Received<'static> as Row>::Read<'static>>, // of the call, while it lasts
}

impl Mail {
    /// The address that received the message.
    pub fn own(&self) -> Address {
        let id = self.row().map(|r| r.id).unwrap_or_default();
        Address::new(self.kind, id)
    }

    /// The sender of the message, or `None` for an external message, such as a topic record.
    pub fn caller(&self) -> Option<Address> {
        self.row().and_then(|r| Some(Address::new(r.caller_type?, r.caller_id?)))
    }

    fn row(&self) -> Option<Received<'_>> {
        self.rows.as_ref().map(|rows| <Received<'static> as Row>::read(rows, self.now.row as usize))
    }

    /// Sends a message.
    pub fn send<M: Message>(&self, to: &Address, m: &M) {
        self.post(to, m, SEND, Duration::ZERO, None);
    }

    /// Sends a message to the sender of the current one. It does nothing if there is no sender.
    pub fn reply<M: Message>(&self, m: &M) {
        if let Some(to) = self.caller() {
            self.send(&to, m);
        }
    }

    /// Sends a message after a delay. The pending message is part of the sender's state, so it survives crashes.
    pub fn send_after<M: Message>(&self, delay: Duration, to: &Address, m: &M) {
        self.post(to, m, SEND_AFTER, delay, None);
    }

    /// Sends a message after a delay. The sender can cancel it with the token, or replace it by reusing the token.
    pub fn send_after_with<M: Message>(&self, token: &str, delay: Duration, to: &Address, m: &M) {
        self.post(to, m, SEND_AFTER, delay, Some(token));
    }

    /// Cancels the pending message that this address sent with the token.
    pub fn cancel(&self, token: &str) {
        let row = Sent { kind: "", id: "", typename: "", value: None, op: CANCEL, delay_ms: 0, token: Some(token) };
        with_post(|p| p.sent.push_of(self.now, row));
    }

    fn post<M: Message>(&self, to: &Address, m: &M, op: i8, delay: Duration, token: Option<&str>) {
        with_post(|p| {
            p.scratch.clear();
            m.write_message(&mut p.scratch);
            let delay_ms = i64::try_from(delay.as_millis()).unwrap_or(i64::MAX);
            let row = Sent {
                kind: &to.kind,
                id: &to.id,
                typename: M::TYPENAME,
                value: Some(&p.scratch),
                op,
                delay_ms,
                token,
            };
            p.sent.push_of(self.now, row);
        });
    }
}

impl Live for Mail {
    fn begin(&mut self, frame: &Frame<'_>) -> Result<(), &'static str> {
        let Some((_, block)) = frame.input else { return Ok(()) };
        // SAFETY: `write` clears it before the frame is released, and only the call's handlers can read it in between.
        let block: &'static [u8] = unsafe { &*std::ptr::from_ref(block) };
        let nodes = <Build<Received<'static>> as crate::row::Members>::NODES;
        let (mut nodes, rows) = crate::block::Nodes::open(block, nodes)?;
        self.rows = Some(<Received<'static> as Row>::bind(&mut nodes, rows)?);
        Ok(())
    }

    fn write(&mut self, _: &Frame<'_>, _: &mut Buffer) {
        self.rows = None;
    }
}

impl Param for Mail {
    type Live = Self;

    fn declare(f: &mut Function, _: &'static str, _: &Options) -> usize {
        f.part::<Self>(Role::Other, "mail", 0, |o, _| {
            Ok(Box::new(Self { kind: o.function.address, now: Now::NONE, rows: None }))
        })
    }

    fn lend(live: &mut Self, now: Now) -> &mut Self {
        live.now = now;
        live
    }
}

/// An output that the pipeline file maps to a topic: `#[weir(name = "namespace/name")] alerts: &mut
/// weir::Egress<Alert>`.
pub struct Egress<M> {
    name: &'static str,
    now: Now,
    of: PhantomData<fn(M)>,
}

impl<M: Message> Egress<M> {
    /// Sends a value to the egress. The key selects the partition; with an empty key, any partition is used.
    pub fn send(&self, key: &str, m: &M) {
        with_post(|p| {
            p.scratch.clear();
            m.write_message(&mut p.scratch);
            let key = (!key.is_empty()).then_some(key.as_bytes());
            let row = Given { egress: self.name, typename: M::TYPENAME, key, value: Some(&p.scratch) };
            p.given.push_of(self.now, row);
        });
    }
}

impl<M: 'static> Live for Egress<M> {}

impl<M: Message + 'static> Param for Egress<M> {
    type Live = Self;

    fn declare(f: &mut Function, _: &'static str, options: &Options) -> usize {
        f.output::<Given>("egress");
        let known = f.egresses.iter().position(|e| *e == options.name);
        let number = known.unwrap_or_else(|| {
            f.egresses.push(options.name);
            f.egresses.len() - 1
        });
        f.part::<Self>(Role::Other, options.name, number, |o, number| {
            Ok(Box::new(Self { name: o.function.egresses[number], now: Now::NONE, of: PhantomData }))
        })
    }

    fn lend(live: &mut Self, now: Now) -> &mut Self {
        live.now = now;
        live
    }
}

/// The argument of a message handler.
pub trait Incoming: Sized {
    fn receive(value: Option<&[u8]>) -> Result<Self, String>;
}

impl<M: Message> Incoming for M {
    fn receive(value: Option<&[u8]>) -> Result<Self, String> {
        M::read_message(value.ok_or("the message has no value")?)
    }
}

/// Decodes the current message, or fails it.
pub fn receive<T: Incoming>(rows: &<Received<'_> as Row>::Read<'_>, now: Now) -> Option<T> {
    let row = <Received<'_> as Row>::read(rows, now.row as usize);
    T::receive(row.value)
        .inspect_err(|why| call::fail(abi::CODE_USER, format!("read a message of type {}: {why}", row.typename)))
        .ok()
}
