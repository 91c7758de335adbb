//! Runs async handlers and passes their requests to the host. A suspended handler is dropped. The host calls it again
//! from its start when it can continue.

use std::cell::Cell;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use crate::completions::{self, Kind, Step};
use crate::{abi, call, host, race, rounds};

/// The head and the body of a response.
pub type Response = (String, Vec<u8>);

thread_local! {
    static WORKFLOW: Cell<bool> = const { Cell::new(false) };
    static REQUESTS: Cell<u32> = const { Cell::new(0) };
    static ABANDONED: Cell<bool> = const { Cell::new(false) };
    static CLOCK: Cell<i64> = const { Cell::new(0) };
}

/// Starts a call.
pub fn begin(workflow: bool, clock: i64) {
    WORKFLOW.set(workflow);
    REQUESTS.set(0);
    ABANDONED.set(false);
    CLOCK.set(clock);
}

#[derive(Default)]
struct HandlerWaker(AtomicBool);

impl Wake for HandlerWaker {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Runs a handler until it completes or is suspended.
pub fn drive<F: Future>(handler: F) -> Option<F::Output> {
    rounds::reset();
    completions::reset();
    race::reset();
    let advance = if WORKFLOW.get() { completions::advance } else { rounds::advance };
    let woken = Arc::new(HandlerWaker::default());
    let waker = Waker::from(Arc::clone(&woken));
    {
        let mut handler = pin!(handler);
        loop {
            woken.0.store(false, Ordering::Relaxed);
            if let Poll::Ready(answer) = handler.as_mut().poll(&mut Context::from_waker(&waker)) {
                return Some(answer);
            }
            if !woken.0.load(Ordering::Relaxed) && !advance() {
                break;
            }
        }
        ABANDONED.set(true);
    }
    ABANDONED.set(false);
    None
}

/// Fails a handler that waits without a pending step.
pub fn fail_stalled() {
    call::fail(abi::CODE_USER, "a handler can await only endpoints and workflow steps".to_owned());
}

/// Reports whether the running code is a destructor of a suspended handler, whose messages must not be sent.
pub fn is_abandoned() -> bool {
    ABANDONED.get()
}

pub fn is_workflow() -> bool {
    WORKFLOW.get()
}

/// Returns the running handler's clock.
pub fn clock() -> i64 {
    CLOCK.get()
}

pub fn advance_clock(to: i64) {
    CLOCK.set(clock().max(to));
}

/// Passes a request to the host, and returns its number.
pub fn request(head: &str, body: &[u8]) -> u32 {
    if !is_abandoned() {
        host::ask(|host| host.state_append(abi::JOURNAL_STATE, 0, &encode(head, body)));
    }
    REQUESTS.replace(REQUESTS.get() + 1)
}

/// Returns the response to the latest request, if it has arrived.
pub fn response(number: u32) -> Option<Response> {
    let key = number.to_le_bytes();
    host::ask(|host| {
        let mut response = vec![0; host.state_get(abi::JOURNAL_STATE, 0, &key, &mut [])?];
        host.state_get(abi::JOURNAL_STATE, 0, &key, &mut response);
        Some(decode(&response))
    })
}

/// Runs any step except a signal wait.
pub async fn issue(kind: Kind, head: String, body: Vec<u8>) -> Response {
    if !is_workflow() {
        return rounds::issue(&head, &body).await;
    }
    let step = Step::start(kind, &head, &body);
    drop((head, body)); // a fan-out must not keep all of its requests in memory
    step.await.expect("a race withdraws only signal steps")
}

/// Encodes a request or a response: a line of JSON, followed by the body.
pub fn encode(head: &str, body: &[u8]) -> Vec<u8> {
    [head.as_bytes(), b"\n", body].concat()
}

pub fn decode(encoded: &[u8]) -> Response {
    let mut parts = encoded.splitn(2, |&b| b == b'\n');
    let head = String::from_utf8_lossy(parts.next().unwrap_or_default()).into_owned();
    (head, parts.next().unwrap_or_default().to_vec())
}
