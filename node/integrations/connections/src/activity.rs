//! Tracks whether a connection is in use. It is *idle* while its server owes the client nothing: no call is being
//! processed, and no stream is waiting for its next message. A call that waits for the client leaves it idle.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use futures::task::AtomicWaker;
use hyper::body::{Body, Frame, SizeHint};
use tokio::time::{Instant, sleep_until};

/// A server's handle to one connection. The default belongs to no budget and is never idle, which suits a connection
/// within the process.
#[derive(Clone, Default)]
pub struct Activity(Option<Arc<State>>);

pub(crate) struct State {
    opened: Instant,
    /// The time of the last use, counted from `opened`.
    used_ms: AtomicU64,
    calls: AtomicUsize,
    counts_writes: AtomicBool,
    /// Whether the client has yet to send its first byte.
    is_silent: AtomicBool,
    is_dismissed: AtomicBool,
    is_kept: AtomicBool,
    is_closed: AtomicBool,
    /// The task that waits for the socket.
    waker: AtomicWaker,
}

/// Keeps a connection from being idle until it is dropped.
pub struct Call {
    pub(crate) activity: Activity,
    is_counted: bool,
}

/// A response's body, which continues its call.
pub struct ResponseBody<B> {
    body: B,
    call: Call,
}

impl Activity {
    pub(crate) fn of(state: &Arc<State>) -> Activity {
        Activity(Some(Arc::clone(state)))
    }

    pub fn begin_call(&self) -> Call {
        let mut call = Call { activity: self.clone(), is_counted: false };
        call.set_counted(true);
        call
    }

    /// Counts only calls as use from now on. A protocol with pings needs this, or it would never be idle.
    pub fn ignore_writes(&self) {
        if let Some(state) = &self.0 {
            state.counts_writes.store(false, Relaxed);
        }
    }

    /// Keeps the connection from ever being idle again. Its server must trust the client, and notice if it has gone.
    pub fn keep_open(&self) {
        if let Some(state) = &self.0 {
            state.is_kept.store(true, Relaxed);
        }
    }

    /// Resolves when the connection has been idle for `duration`.
    pub async fn idle_for(&self, duration: Duration) {
        let Some(state) = &self.0 else {
            return std::future::pending().await;
        };
        loop {
            let now = Instant::now();
            let due = state.idle_since().unwrap_or(now) + duration;
            if due <= now {
                return;
            }
            sleep_until(due).await;
        }
    }
}

impl Call {
    /// Continues the call until `body` is dropped.
    pub fn with_body<B>(self, body: B) -> ResponseBody<B> {
        ResponseBody { body, call: self }
    }

    /// Records the result of polling the response's body. After a part of it, the call waits for the client.
    pub fn observe<T>(&mut self, polled: Poll<T>) -> Poll<T> {
        self.set_counted(polled.is_pending());
        polled
    }

    pub(crate) fn set_counted(&mut self, is_counted: bool) {
        let Some(state) = &self.activity.0 else {
            return;
        };
        if !is_counted {
            state.mark_used();
        }
        if std::mem::replace(&mut self.is_counted, is_counted) == is_counted {
            return;
        }
        if is_counted {
            state.calls.fetch_add(1, Release);
        } else {
            state.calls.fetch_sub(1, Release);
        }
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        self.set_counted(false);
    }
}

impl<B: Body + Unpin> Body for ResponseBody<B> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<B::Data>, B::Error>>> {
        let polled = Pin::new(&mut self.body).poll_frame(cx);
        self.call.observe(polled)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl State {
    pub(crate) fn new() -> State {
        State {
            opened: Instant::now(),
            used_ms: AtomicU64::new(0),
            calls: AtomicUsize::new(0),
            counts_writes: AtomicBool::new(true),
            is_silent: AtomicBool::new(true),
            is_dismissed: AtomicBool::new(false),
            is_kept: AtomicBool::new(false),
            is_closed: AtomicBool::new(false),
            waker: AtomicWaker::new(),
        }
    }

    pub(crate) fn idle_since(&self) -> Option<Instant> {
        let is_idle = self.calls.load(Acquire) == 0 && !self.is_kept.load(Relaxed);
        is_idle.then(|| self.opened + Duration::from_millis(self.used_ms.load(Relaxed)))
    }

    pub(crate) fn observe_read(&self) {
        self.is_silent.store(false, Relaxed);
    }

    pub(crate) fn is_silent(&self) -> bool {
        self.is_silent.load(Relaxed)
    }

    /// Ends a silent connection, unless its next read finds bytes that a busy server had not yet looked for.
    pub(crate) fn dismiss(&self) {
        self.is_dismissed.store(true, Release);
        self.waker.wake();
    }

    pub(crate) fn is_dismissed(&self) -> bool {
        self.is_dismissed.load(Acquire) && self.is_silent()
    }

    pub(crate) fn observe_write(&self) {
        if self.counts_writes.load(Relaxed) {
            self.mark_used();
        }
    }

    /// Makes the connection's reads and writes end, so that its server drops it.
    pub(crate) fn close(&self) {
        self.is_closed.store(true, Release);
        self.waker.wake();
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.is_closed.load(Acquire)
    }

    pub(crate) fn wake_on_close(&self, waker: &Waker) {
        self.waker.register(waker);
    }

    fn mark_used(&self) {
        self.used_ms.store(self.opened.elapsed().as_millis() as u64, Relaxed);
    }
}
