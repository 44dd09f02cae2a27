//! Wraps a socket that has a place in a budget, and ends it when it must make room or has exceeded a time limit.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep};

use crate::activity::Activity;
use crate::budget::{Budget, Place};

/// Applies whatever the protocol. Most servers close an idle connection sooner, and more gracefully.
pub(crate) const IDLE_MAX: Duration = Duration::from_secs(600);
/// How long a client may accept none of the bytes that are waiting for it.
pub(crate) const STALL_MAX: Duration = Duration::from_secs(60);
/// How often both limits are checked. A timer for each read and write would cost more.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Once it has been ended, it reads as closed by the client, and writes fail.
pub struct Admitted<T> {
    /// As the first field, it is closed before its place is freed.
    socket: T,
    place: Place,
    next_check: Pin<Box<Sleep>>,
    stalled_since: Option<Instant>,
}

impl Budget {
    /// Waits for a place for an accepted socket. Accept no further one meanwhile, so that the others wait in the
    /// kernel's backlog, where they need no file.
    pub async fn admit<T>(&self, socket: T) -> Admitted<T> {
        let place = self.take_place().await;
        Admitted { socket, place, next_check: Box::pin(sleep(CHECK_INTERVAL)), stalled_since: None }
    }
}

impl<T> Admitted<T> {
    /// Returns the handle with which the server reports this connection's calls.
    pub fn activity(&self) -> Activity {
        Activity::of(&self.place.state)
    }

    /// Resolves when the connection has been ended.
    fn poll_ended(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let state = &self.place.state;
        state.wake_on_close(cx.waker());
        if state.is_dismissed() {
            state.close();
        }
        while self.next_check.as_mut().poll(cx).is_ready() {
            let now = Instant::now();
            let has_lasted = |since: Option<Instant>, limit: Duration| since.is_some_and(|it| it + limit <= now);
            if has_lasted(self.stalled_since, STALL_MAX) || has_lasted(state.idle_since(), IDLE_MAX) {
                state.close();
            }
            self.next_check.as_mut().reset(now + CHECK_INTERVAL);
        }
        if state.is_closed() { Poll::Ready(()) } else { Poll::Pending }
    }
}

impl<T: Unpin> Admitted<T> {
    fn write_with(
        &mut self,
        cx: &mut Context<'_>,
        write: impl FnOnce(Pin<&mut T>, &mut Context<'_>) -> Poll<io::Result<usize>>,
    ) -> Poll<io::Result<usize>> {
        if !self.place.state.is_closed() {
            if let Poll::Ready(result) = write(Pin::new(&mut self.socket), cx) {
                self.stalled_since = None;
                self.place.state.observe_write();
                return Poll::Ready(result);
            }
            self.stalled_since = self.stalled_since.or_else(|| Some(Instant::now()));
        }
        self.poll_ended(cx).map(|()| Err(io::ErrorKind::ConnectionAborted.into()))
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for Admitted<T> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if !self.place.state.is_closed()
            && let Poll::Ready(result) = Pin::new(&mut self.socket).poll_read(cx, buf)
        {
            self.place.state.observe_read();
            return Poll::Ready(result);
        }
        self.poll_ended(cx).map(Ok)
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for Admitted<T> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.get_mut().write_with(cx, |socket, cx| socket.poll_write(cx, bytes))
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().write_with(cx, |socket, cx| socket.poll_write_vectored(cx, parts))
    }

    fn is_write_vectored(&self) -> bool {
        self.socket.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}
