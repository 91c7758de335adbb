//! The harness's journal of one handler, and the replay of a workflow's handler.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::value::Value;
use super::{Batch, Failure, Harness};
use crate::buffer::Buffer;
use crate::endpoint::{EndpointRequest, EndpointResponse, RequestHead};
use crate::message::Received;
use crate::workflow::StepHead;
use crate::{json, step};

const MAX_PROGRESS_BYTES: usize = 64 << 10;

/// The functions that answer the requests to each endpoint.
pub type Responders = BTreeMap<String, Rc<dyn Fn(&EndpointRequest) -> Result<EndpointResponse, String>>>;

/// The head of any response.
#[derive(Clone, Default, crate::Json)]
pub struct Outcome {
    pub index: i64,
    pub time: i64,
    pub typename: String,
    pub status: i32,
    pub headers: BTreeMap<String, String>,
    pub code: String,
    pub error: String,
}

/// A request or another step.
#[derive(Clone, Default)]
pub struct Exchange {
    pub request: Vec<u8>,
    pub is_endpoint: bool,
    pub response: Option<(Outcome, Vec<u8>)>,
    pub due: Option<i64>,
    pub withdrawn: bool,
}

#[derive(Clone, Default)]
pub struct Journal {
    /// Answer requests immediately. Without them, the App completes all steps later.
    pub responders: Option<Responders>,
    pub workflow: bool,
    pub read_only: bool,
    pub steps: Vec<Exchange>,
    /// The numbers of the completed steps, in order.
    pub completions: Vec<usize>,
    pub progress: Option<(String, Vec<u8>)>,
    /// The message with which the handler continues as new.
    pub successor: Option<(String, Vec<u8>)>,
    pub call: Execution,
}

/// The part of a journal that belongs to one call.
#[derive(Clone, Default)]
pub struct Execution {
    omitted: Vec<usize>, // the steps of earlier calls that it has not repeated
    delivered: usize,
    /// The numbers of its steps, by index.
    pub issued: Vec<usize>,
    pub response: Option<Vec<u8>>,
    /// The effects containers that precede its result.
    pub flushed: Vec<Vec<u8>>,
    pub abandoned: bool,
}

pub fn respond(responders: &Responders, request: &[u8]) -> (Outcome, Vec<u8>) {
    let (head, body) = step::decode(request);
    let RequestHead { endpoint, method, path, headers } = json::parse(&head).expect("a request");
    assert!(!endpoint.is_empty(), "calls, sleeps and signals require weir::testing::App");
    let Some(respond) = responders.get(&endpoint) else {
        panic!("the test does not answer endpoint {endpoint}: call endpoint(\"{endpoint}\", ...)");
    };
    match respond(&EndpointRequest { method, path, headers, body }) {
        Ok(EndpointResponse { status, headers, body }) => {
            let headers = headers.into_iter().map(|(name, value)| (name.to_lowercase(), value)).collect();
            (Outcome { status, headers, ..Outcome::default() }, body)
        }
        Err(error) => (Outcome { error, ..Outcome::default() }, Vec::new()),
    }
}

impl Journal {
    pub fn begin(&mut self) {
        self.call = Execution { omitted: (0..self.steps.len()).collect(), ..Execution::default() };
    }

    /// Reports whether the call has repeated the steps of all earlier calls.
    pub fn is_repeated(&self) -> bool {
        self.call.omitted.is_empty()
    }

    pub fn complete(&mut self, number: usize, response: (Outcome, Vec<u8>)) {
        self.steps[number].response = Some(response);
        self.completions.push(number);
    }

    pub fn issue(&mut self, request: &[u8]) {
        let (head, body) = step::decode(request);
        let StepHead { step, typename, index, .. } = json::parse(&head).expect("a request");
        assert!(self.read_only || step != "progress", "only a read-only handler can read the progress");
        assert!(!self.read_only || step == "progress", "a read-only handler cannot await, publish or continue as new");
        match step.as_str() {
            "next" => {
                self.call.response = self.next_completion();
                self.call.abandoned = self.call.response.is_none();
            }
            "withdraw" => self.steps[self.call.issued[index as usize]].withdrawn = true,
            "continue" => self.successor = Some((typename, body)),
            "publish" => {
                assert!(body.len() <= MAX_PROGRESS_BYTES, "the progress exceeds the limit of 64 KiB");
                self.progress = Some((typename, body));
            }
            "progress" => {
                let (typename, value) = self.progress.clone().unwrap_or_default();
                let head = json::text_of(&Outcome { typename, ..Outcome::default() });
                self.call.response = Some(step::encode(&head, &value));
            }
            _ => self.add_step(request, step.is_empty()),
        }
    }

    fn add_step(&mut self, request: &[u8], is_endpoint: bool) {
        let repeated = self.call.omitted.iter().position(|&number| self.steps[number].request == request);
        let number = repeated.map_or(self.steps.len(), |at| self.call.omitted.remove(at));
        if repeated.is_none() {
            self.steps.push(Exchange { request: request.to_vec(), is_endpoint, ..Exchange::default() });
            if let Some(responders) = &self.responders {
                self.complete(number, respond(responders, request));
            }
        }
        self.call.issued.push(number);
        self.call.response = if self.workflow { None } else { self.response(number) };
    }

    fn next_completion(&mut self) -> Option<Vec<u8>> {
        loop {
            let number = *self.completions.get(self.call.delivered)?;
            self.call.delivered += 1;
            if !self.steps[number].withdrawn {
                return self.response(number);
            }
        }
    }

    fn response(&self, number: usize) -> Option<Vec<u8>> {
        let index = self.call.issued.iter().rposition(|&n| n == number)? as i64;
        let (outcome, body) = self.steps[number].response.as_ref()?;
        Some(step::encode(&json::text_of(&Outcome { index, ..outcome.clone() }), body))
    }
}

/// A workflow's handler that has started. Every replay repeats its first call.
pub struct Handler {
    batch: Batch,
    frame: Buffer,
    slots: Vec<Vec<Value>>,
    sent: Vec<(usize, Vec<Value>)>, // with their outputs
    pub journal: Journal,
    pub canceled: bool,
}

/// How a replay has ended.
#[derive(Clone, Copy, PartialEq)]
pub enum Status {
    Suspended,
    Completed,
    Failed,
}

impl Harness {
    pub(super) fn start(&mut self, message: Received<'_>) -> Handler {
        self.send([message]);
        let batch = Batch::Rows(self.waiting.drain(..).collect());
        let (frame, slots) = self.encode(&batch);
        Handler { batch, frame, slots, sent: Vec::new(), journal: Journal::default(), canceled: false }
    }

    /// Runs a handler on a fresh instance, and keeps its new output unless it fails.
    pub(super) fn replay(&mut self, handler: &mut Handler) -> Status {
        self.instance = None;
        let (answer, mut seen) = match self.call(&handler.frame, &handler.slots, std::mem::take(&mut handler.journal)) {
            Ok(done) => done,
            Err(text) => {
                self.failures.push(Failure { text, panicked: true });
                return Status::Failed;
            }
        };
        let journal = seen.journal.clone();
        let suspended = journal.call.abandoned || journal.steps.iter().any(|e| e.is_endpoint && e.response.is_none());
        if suspended {
            seen.done.clear();
        }
        let before = self.keys.get(&handler.slots[0]).cloned().unwrap_or_default();
        let (_, failed) = self.take(&handler.batch, &answer, &handler.slots, seen);
        if suspended || journal.read_only {
            self.keys.insert(handler.slots[0].clone(), before);
        }
        if let Some(text) = failed {
            self.failures.push(Failure { text, panicked: false });
            return Status::Failed;
        }
        let mut omitted = handler.sent.clone();
        for (output, rows) in self.given.iter_mut().enumerate() {
            rows.retain(|row| {
                let repeated = omitted.iter().position(|(o, values)| *o == output && *values == row.values);
                repeated.map(|at| omitted.remove(at)).is_none()
            });
            handler.sent.extend(rows.iter().map(|row| (output, row.values.clone())));
        }
        assert!(
            omitted.is_empty() && journal.is_repeated(),
            "{} diverged on replay: it did not repeat its earlier steps and messages",
            self.function.name
        );
        handler.journal = journal;
        if suspended { Status::Suspended } else { Status::Completed }
    }
}
