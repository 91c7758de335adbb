//! Races between the futures of a workflow.
//!
//! Several contenders can have completed before a race starts, and polling a loser would consume its output. A race
//! therefore hides all completions from its contenders at first, and then reveals them in order until one is ready.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};

use crate::completions;

const NO_COMPLETION: u32 = u32::MAX;

/// One poll of a contender.
struct Probe {
    revealed: u32,     // the order of the last visible completion
    hidden: u32,       // the order of the first hidden completion that the contender awaits
    signals: Vec<u32>, // the pending signal steps that it awaits
}

thread_local! {
    /// One probe for each enclosing race.
    static PROBES: RefCell<Vec<Probe>> = const { RefCell::new(Vec::new()) };
}

pub fn reset() {
    PROBES.take();
}

/// Reports whether a race hides a completion from the future that is being polled.
pub fn hides(order: u32) -> bool {
    PROBES.with_borrow_mut(|probes| {
        let Some(outermost) = probes.iter_mut().find(|probe| order > probe.revealed) else { return false };
        outermost.hidden = outermost.hidden.min(order);
        true
    })
}

/// Records a signal step that the enclosing races withdraw when they end.
pub fn enter_signal(index: u32) {
    PROBES.with_borrow_mut(|probes| probes.iter_mut().for_each(|probe| probe.signals.push(index)));
}

async fn first<T>(contenders: usize, mut poll: impl FnMut(usize, &mut Context<'_>) -> Poll<T>) -> T {
    let mut signals = BTreeSet::new();
    let was_canceled = completions::is_canceled();
    let (index, winner) = poll_fn(|cx| {
        let mut revealed = 0;
        loop {
            let (mut earliest, mut second) = (NO_COMPLETION, NO_COMPLETION);
            for i in 0..contenders {
                PROBES.with_borrow_mut(|all| all.push(Probe { revealed, hidden: NO_COMPLETION, signals: Vec::new() }));
                let result = poll(i, cx);
                let probe = PROBES.with_borrow_mut(Vec::pop).expect("a probe");
                signals.extend(probe.signals);
                if result.is_ready() {
                    return result.map(|output| (i, output));
                }
                (earliest, second) = (earliest.min(probe.hidden), second.min(earliest.max(probe.hidden)));
            }
            if earliest == NO_COMPLETION {
                return Poll::Pending;
            }
            revealed = earliest.max(second - 1); // only one contender can advance up to there
        }
    })
    .await;
    if completions::is_canceled() != was_canceled {
        let mut compensating: Vec<_> = (0..contenders).filter(|&i| i != index).collect();
        poll_fn(|cx| {
            compensating.retain(|&i| poll(i, cx).is_pending());
            if compensating.is_empty() { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
    signals.into_iter().for_each(completions::withdraw);
    winner
}

/// The winner of a [`race`], with its output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Either<A, B> {
    /// The first argument has won.
    Left(A),
    /// The second argument has won.
    Right(B),
}

/// In a workflow, returns the output of the future that completed first, even if that is an error.
///
/// The loser is dropped, which withdraws its pending sleeps and signal waits. Its calls and requests still take effect.
/// To await or race it again, [`start`] it and pass it as `&mut`. A pending signal wait is withdrawn even then, and
/// restarts with the rest of its timeout when you await it again.
///
/// If the workflow is canceled, the race completes the loser too, so that it can compensate. Do not await it again then.
pub async fn race<A: Future, B: Future>(a: A, b: B) -> Either<A::Output, B::Output> {
    let (mut a, mut b) = (pin!(a), pin!(b));
    first(
        2,
        |i, cx| if i == 0 { a.as_mut().poll(cx).map(Either::Left) } else { b.as_mut().poll(cx).map(Either::Right) },
    )
    .await
}

/// Like [`race`] for any number of futures. Returns the index and the output of the winner.
///
/// # Panics
/// If there are no futures.
pub async fn race_all<F: Future>(futures: impl IntoIterator<Item = F>) -> (usize, F::Output) {
    let mut all: Vec<_> = futures.into_iter().map(Box::pin).collect();
    assert!(!all.is_empty(), "race_all requires at least one future");
    first(all.len(), |i, cx| all[i].as_mut().poll(cx).map(|output| (i, output))).await
}

/// A future that [`start`] has started.
#[must_use = "dropping it withdraws a pending sleep or signal wait"]
pub struct Started<'a, T>(Pin<Box<dyn Future<Output = T> + 'a>>);

/// Starts a step without waiting. An `async` block runs until it first waits. Like any future, the block then continues
/// only while it is awaited, so use [`crate::join()`] to run it concurrently with other code.
pub fn start<'a, F: Future + 'a>(future: F) -> Started<'a, F::Output> {
    let mut future = Box::pin(future);
    match future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(output) => Started(Box::pin(std::future::ready(output))),
        Poll::Pending => Started(future),
    }
}

impl<T> Future for Started<'_, T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<T> {
        self.0.as_mut().poll(cx)
    }
}
