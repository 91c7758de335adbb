//! Runs an async handler of a function that is not a workflow. It receives the responses to the requests of a round
//! only when all of its branches are waiting. Concurrent branches therefore interleave in the same way in every replay.

use std::cell::RefCell;
use std::future::poll_fn;
use std::task::{Poll, Waker};

use crate::step;

#[derive(Default)]
struct Round {
    number: u32,
    issued: bool,
    missing: bool, // one of its requests has no response
    waiting: Vec<Waker>,
}

thread_local! {
    static ROUND: RefCell<Round> = RefCell::default();
}

pub fn reset() {
    ROUND.take();
}

/// Starts the next round. Returns false if the handler cannot continue in this call.
pub fn advance() -> bool {
    let Round { number, issued, missing, waiting } = ROUND.take();
    if !issued {
        step::fail_stalled();
    }
    ROUND.with_borrow_mut(|round| round.number = number + 1);
    waiting.into_iter().for_each(Waker::wake);
    issued && !missing
}

/// Issues a request, and returns its response in the next round.
pub async fn issue(head: &str, body: &[u8]) -> step::Response {
    let mut response = step::response(step::request(head, body));
    let number = ROUND.with_borrow_mut(|round| {
        round.issued = true;
        round.missing |= response.is_none();
        round.number
    });
    poll_fn(|cx| {
        ROUND.with_borrow_mut(|round| match response.take_if(|_| round.number > number) {
            Some(response) => Poll::Ready(response),
            None => {
                round.waiting.push(cx.waker().clone());
                Poll::Pending
            }
        })
    })
    .await
}
