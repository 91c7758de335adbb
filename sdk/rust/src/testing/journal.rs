//! The harness's journal of one handler, and the replay of a workflow's handler.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::value::Value;
use super::{Batch, Failure, Harness};
use crate::buffer::Buffer;
use crate::endpoint::{EndpointRequest, EndpointResponse, RequestHead, ResponseHead};
use crate::message::Received;
use crate::{json, step};

/// The functions that answer the requests to each endpoint.
pub type Responders = BTreeMap<String, Rc<dyn Fn(&EndpointRequest) -> Result<EndpointResponse, String>>>;

/// A request or another step, and its response, in the ABI's encoding.
#[derive(Clone)]
pub struct Exchange {
    pub request: Vec<u8>,
    pub response: Option<Vec<u8>>,
}

#[derive(Default)]
pub struct Journal {
    pub responders: Responders,
    /// The steps of the previous call that this call has not repeated.
    pub omitted: Vec<Exchange>,
    pub issued: Vec<Exchange>,
}

impl Journal {
    /// Records a step. An endpoint responds immediately, and the App completes other steps later.
    pub fn issue(&mut self, request: &[u8]) {
        if let Some(at) = self.omitted.iter().position(|e| e.request == request) {
            self.issued.push(self.omitted.remove(at));
            return;
        }
        let (head, body) = step::decode(request);
        let RequestHead { endpoint, method, path, headers } = json::parse(&head).expect("a request");
        let response = (!endpoint.is_empty()).then(|| {
            let Some(respond) = self.responders.get(&endpoint) else {
                panic!("the test does not answer endpoint {endpoint}: call endpoint(\"{endpoint}\", ...)");
            };
            let (response, error) = match respond(&EndpointRequest { method, path, headers, body }) {
                Ok(response) => (response, String::new()),
                Err(error) => (EndpointResponse::default(), error),
            };
            let headers = response.headers.into_iter().map(|(name, value)| (name.to_lowercase(), value)).collect();
            let head = ResponseHead { status: response.status, headers, error, time: None };
            step::encode(&json::text_of(&head), &response.body)
        });
        self.issued.push(Exchange { request: request.to_vec(), response });
    }
}

/// A workflow's handler that has started. Every replay repeats its first call.
pub struct Handler {
    batch: Batch,
    frame: Buffer,
    slots: Vec<Vec<Value>>,
    sent: Vec<(usize, Vec<Value>)>, // with their outputs
    pub steps: Vec<Exchange>,
}

impl Harness {
    pub(super) fn start(&mut self, message: Received<'_>) -> Handler {
        self.send([message]);
        let batch = Batch::Rows(self.waiting.drain(..).collect());
        let (frame, slots) = self.encode(&batch);
        Handler { batch, frame, slots, sent: Vec::new(), steps: Vec::new() }
    }

    /// Runs a handler on a fresh instance, keeps its new output, and reports whether it is suspended.
    pub(super) fn replay(&mut self, handler: &mut Handler, read_only: bool) -> bool {
        self.instance = None;
        let (answer, mut seen) = match self.call(&handler.frame, &handler.slots, std::mem::take(&mut handler.steps)) {
            Ok(done) => done,
            Err(text) => {
                self.failures.push(Failure { text, panicked: true });
                return false;
            }
        };
        let journal = std::mem::take(&mut seen.journal);
        let suspended = journal.issued.iter().any(|e| e.response.is_none());
        if suspended {
            seen.done.clear();
        }
        let before = self.keys.get(&handler.slots[0]).cloned().unwrap_or_default();
        let (_, failed) = self.take(&handler.batch, &answer, &handler.slots, seen);
        if suspended || read_only {
            self.keys.insert(handler.slots[0].clone(), before);
        }
        if let Some(text) = failed {
            self.failures.push(Failure { text, panicked: false });
            return false;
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
            omitted.is_empty() && journal.omitted.is_empty(),
            "{} diverged on replay: it did not repeat its earlier steps and messages",
            self.function.name
        );
        handler.steps = journal.issued;
        suspended
    }
}
