//! Delivers the completions of a workflow's steps to their futures, one at a time.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use crate::step::{self, Response};
use crate::{json, message, race};

#[derive(Default)]
struct Steps {
    started: u32,
    completed: u32,
    canceled: bool,
    /// The steps that have a future and are not withdrawn, by index.
    open: BTreeMap<u32, State>,
}

enum State {
    Pending(Waker),
    Completed { order: u32, response: Response },
}

thread_local! {
    static STEPS: RefCell<Steps> = RefCell::default();
}

#[derive(crate::Json)]
struct Completion {
    index: i64,
    time: i64,
    code: String,
}

pub fn reset() {
    STEPS.take();
}

/// Reports whether a step has been canceled.
pub fn is_canceled() -> bool {
    STEPS.with_borrow(|steps| steps.canceled)
}

/// Delivers the next completion. Returns false if the handler cannot continue in this call.
pub fn advance() -> bool {
    if STEPS.with_borrow(|steps| steps.open.is_empty()) {
        step::fail_stalled();
    }
    if !message::flush() {
        return false;
    }
    let Some(response) = step::response(step::request(r#"{"step":"next"}"#, &[])) else { return false };
    let Completion { index, time, code } = json::parse(&response.0).expect("a completion");
    step::advance_clock(time);
    let previous = STEPS.with_borrow_mut(|steps| {
        steps.completed += 1;
        steps.canceled |= code == "canceled";
        let state = steps.open.get_mut(&(index as u32))?;
        Some(std::mem::replace(state, State::Completed { order: steps.completed, response }))
    });
    if let Some(State::Pending(waker)) = previous {
        waker.wake();
    }
    true
}

/// Withdraws a sleep or a signal step if it is pending.
pub fn withdraw(index: u32) {
    let pending = STEPS.with_borrow_mut(|steps| match steps.open.get(&index)? {
        State::Pending(_) => steps.open.remove(&index),
        State::Completed { .. } => None,
    });
    if let Some(State::Pending(waker)) = pending {
        step::request(&format!(r#"{{"step":"withdraw","index":{index}}}"#), &[]);
        waker.wake();
    }
}

#[derive(Clone, Copy, PartialEq)]
pub enum Kind {
    /// A call or an endpoint request, which cannot be withdrawn.
    Request,
    Sleep,
    Signal,
}

/// A started step. Its output is `None` if it is a signal step that a race has withdrawn.
pub struct Step {
    pub index: u32,
    kind: Kind,
}

impl Step {
    pub fn start(kind: Kind, head: &str, body: &[u8]) -> Self {
        step::request(head, body);
        STEPS.with_borrow_mut(|steps| {
            let index = steps.started;
            steps.started += 1;
            steps.open.insert(index, State::Pending(Waker::noop().clone()));
            Self { index, kind }
        })
    }
}

impl Future for Step {
    type Output = Option<Response>;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        STEPS.with_borrow_mut(|steps| {
            match steps.open.get_mut(&self.index) {
                None => return Poll::Ready(None),
                Some(State::Completed { order, .. }) if race::hides(*order) => cx.waker().wake_by_ref(),
                Some(State::Completed { response, .. }) => return Poll::Ready(Some(std::mem::take(response))),
                Some(State::Pending(waker)) => {
                    waker.clone_from(cx.waker());
                    if self.kind == Kind::Signal {
                        race::enter_signal(self.index);
                    }
                }
            }
            Poll::Pending
        })
    }
}

impl Drop for Step {
    fn drop(&mut self) {
        if self.kind != Kind::Request && !step::is_abandoned() {
            withdraw(self.index);
        }
        STEPS.with_borrow_mut(|steps| steps.open.remove(&self.index));
    }
}
