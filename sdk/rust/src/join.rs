//! Concurrent branches of a handler.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Wake, Waker};

/// Polls a future, unless it has completed. Returns whether it has.
fn advance<F: Future>(future: Pin<&mut F>, output: &mut Option<F::Output>, cx: &mut Context<'_>) -> bool {
    if output.is_none()
        && let Poll::Ready(value) = future.poll(cx)
    {
        *output = Some(value);
    }
    output.is_some()
}

/// Awaits two steps or branches concurrently.
pub async fn join<A: Future, B: Future>(a: A, b: B) -> (A::Output, B::Output) {
    let (mut a, mut b, mut first, mut second) = (pin!(a), pin!(b), None, None);
    poll_fn(|cx| {
        let done = advance(a.as_mut(), &mut first, cx) & advance(b.as_mut(), &mut second, cx);
        if done { first.take().zip(second.take()).map_or(Poll::Pending, Poll::Ready) } else { Poll::Pending }
    })
    .await
}

/// The branches that must be polled, and the waker of their `join_all`.
struct ReadyQueue {
    indexes: Vec<usize>,
    parent: Option<Waker>,
}

fn lock(queue: &Mutex<ReadyQueue>) -> MutexGuard<'_, ReadyQueue> {
    queue.lock().unwrap_or_else(PoisonError::into_inner)
}

struct BranchWaker {
    index: usize,
    queue: Arc<Mutex<ReadyQueue>>,
}

impl Wake for BranchWaker {
    fn wake(self: Arc<Self>) {
        let mut queue = lock(&self.queue);
        queue.indexes.push(self.index);
        if let Some(parent) = queue.parent.take() {
            parent.wake();
        }
    }
}

/// Awaits any number of steps or branches concurrently, and returns their results in order.
pub async fn join_all<F: Future>(futures: impl IntoIterator<Item = F>) -> Vec<F::Output> {
    let mut all: Vec<_> = futures.into_iter().map(|future| (Box::pin(future), None)).collect();
    let mut remaining = all.len();
    let queue = Arc::new(Mutex::new(ReadyQueue { indexes: (0..remaining).collect(), parent: None }));
    poll_fn(|cx| {
        let empty = ReadyQueue { indexes: Vec::new(), parent: Some(cx.waker().clone()) };
        let mut ready = std::mem::replace(&mut *lock(&queue), empty).indexes;
        ready.sort_unstable();
        ready.dedup();
        for index in ready {
            let (future, output) = &mut all[index];
            let waker = Waker::from(Arc::new(BranchWaker { index, queue: Arc::clone(&queue) }));
            if output.is_none() && advance(future.as_mut(), output, &mut Context::from_waker(&waker)) {
                remaining -= 1;
            }
        }
        if remaining == 0 { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    all.into_iter().filter_map(|(_, output)| output).collect()
}
