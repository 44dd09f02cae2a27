//! Runs a connection's short calls inside the connection's own task.
//!
//! With a task for each call, several threads contend for the connection's lock, and most responses are written one
//! by one. Here, all calls that are ready run first, and their responses leave in one write.

use std::future::poll_fn;
use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::atomic::Ordering::{AcqRel, Acquire, Relaxed};
use std::sync::atomic::{AtomicBool, AtomicU8};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::task::AtomicWaker;
use futures::{FutureExt as _, StreamExt as _};
use onsale_units::lock;
use tokio::task::coop::unconstrained;
use tokio::task::yield_now;

/// How often the calls and the connection take turns before other tasks may run.
const TURNS_MAX: usize = 4;
/// With this many calls in progress, a connection lets other tasks run before it responds.
const BUSY_CALLS: usize = 4;

/// The executor of one connection. The connection's limit on streams bounds its calls.
#[derive(Clone, Default)]
pub(crate) struct Executor(Arc<Arrivals>);

/// The short calls that hyper has handed over, until `run` takes them.
#[derive(Default)]
struct Arrivals {
    is_next_short: AtomicBool,
    calls: Mutex<Vec<BoxFuture<'static, ()>>>,
}

impl Executor {
    /// Records whether the next call is short. hyper executes each call right after it has invoked the service.
    pub(crate) fn set_next_is_short(&self, is_short: bool) {
        self.0.is_next_short.store(is_short, Relaxed);
    }

    /// Runs the connection and its short calls until the connection ends.
    pub async fn run<F: Future>(self, connection: F) -> F::Output {
        let mut connection = pin!(connection);
        let mut calls = FuturesUnordered::new();
        let task = Arc::new(Task { state: AtomicU8::new(CONNECTION | RUNNING), waker: AtomicWaker::new() });
        let [calls_waker, connection_waker] =
            [CALLS, CONNECTION].map(|part| Waker::from(Arc::new(PartWaker(Arc::clone(&task), part))));
        let mut turns = 0;
        loop {
            if task.take(CALLS) {
                // The calls do not use up tokio's cooperative budget, which is left for the socket.
                let cx = &mut Context::from_waker(&calls_waker);
                while let Poll::Ready(Some(_)) = unconstrained(calls.next()).poll_unpin(cx) {}
            }
            if task.take(CONNECTION) {
                let polled = connection.as_mut().poll(&mut Context::from_waker(&connection_waker));
                for call in lock(&self.0.calls).drain(..) {
                    // As in a task of its own, a panic ends only that call.
                    calls.push(AssertUnwindSafe(call).catch_unwind());
                    task.state.fetch_or(CALLS, AcqRel);
                }
                if let Poll::Ready(output) = polled {
                    return output;
                }
            }
            turns += 1;
            // Sleep only if neither part was woken during this turn.
            if task.state.compare_exchange(RUNNING, 0, AcqRel, Acquire).is_ok() {
                turns = 0;
                // Calls are woken when their sale has committed a batch and proposed the next. Yielding lets Raft send
                // that batch first, so the followers sync it while these responses are encoded.
                if task.wait().await & CALLS != 0 && calls.len() >= BUSY_CALLS {
                    yield_now().await;
                }
            } else if turns == TURNS_MAX {
                turns = 0;
                yield_now().await;
            }
        }
    }
}

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for Executor {
    fn execute(&self, call: F) {
        if self.0.is_next_short.swap(false, Relaxed) {
            lock(&self.0.calls).push(Box::pin(call));
        } else {
            tokio::spawn(call);
        }
    }
}

/// The bits of `Task::state`: which parts were woken, and whether the task is running and so needs no wake-up.
const CALLS: u8 = 1;
const CONNECTION: u8 = 2;
const RUNNING: u8 = 4;

/// Handles wake-ups between the calls and the connection without the runtime, which would wake another thread for each.
struct Task {
    state: AtomicU8,
    waker: AtomicWaker,
}

impl Task {
    /// Waits for a wake-up, and returns the bits of the woken parts.
    async fn wait(&self) -> u8 {
        poll_fn(|cx| {
            self.waker.register(cx.waker());
            if self.state.load(Acquire) == 0 {
                return Poll::Pending;
            }
            Poll::Ready(self.state.fetch_or(RUNNING, AcqRel))
        })
        .await
    }

    /// Clears a part's wake-up bit, and returns whether it was set.
    fn take(&self, part: u8) -> bool {
        self.state.fetch_and(!part, AcqRel) & part != 0
    }
}

/// Wakes one part of the task: `CALLS` or `CONNECTION`.
struct PartWaker(Arc<Task>, u8);

impl Wake for PartWaker {
    fn wake(self: Arc<Self>) {
        let PartWaker(task, part) = &*self;
        if task.state.fetch_or(*part, AcqRel) == 0 {
            task.waker.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use hyper::rt::Executor as _;
    use tokio::sync::mpsc;

    use super::*;

    /// There is no runtime, so spawning a task would fail.
    #[test]
    fn responses_leave_together_and_a_panic_ends_only_its_call() {
        let executor = Executor::default();
        let (respond, mut responses) = mpsc::channel(300);
        let connection = async {
            for call in 0..300 {
                let respond = respond.clone();
                executor.set_next_is_short(true);
                executor.execute(async move {
                    assert_ne!(call, 7, "this panic is expected");
                    respond.send(call).await.unwrap();
                });
            }
            responses.recv_many(&mut Vec::new(), 300).await
        };
        assert_eq!(executor.clone().run(connection).now_or_never(), Some(299));
    }

    #[tokio::test]
    async fn ready_tasks_run_before_a_batch_of_responses() {
        let executor = Executor::default();
        let (record, mut events) = mpsc::channel(BUSY_CALLS + 1);
        let (commit, committed) = tokio::sync::watch::channel(());
        for _ in 0..BUSY_CALLS {
            let (record, mut committed) = (record.clone(), committed.clone());
            executor.set_next_is_short(true);
            executor.execute(async move {
                committed.changed().await.unwrap();
                record.try_send("response").unwrap();
            });
        }
        tokio::spawn(executor.run(std::future::pending::<()>()));
        yield_now().await;
        commit.send_replace(());
        tokio::spawn(async move { record.try_send("proposal").unwrap() });
        assert_eq!(events.recv().await, Some("proposal"));
        assert_eq!(events.recv().await, Some("response"));
    }

    #[tokio::test]
    async fn busy_connection_lets_other_tasks_run() {
        let other = tokio::spawn(async {});
        let busy = poll_fn(|cx| {
            cx.waker().wake_by_ref();
            if other.is_finished() { Poll::Ready(()) } else { Poll::Pending }
        });
        Executor::default().run(busy).await;
    }
}
