//! Records when a peer was last heard, and breaks the calls to one that `node::silence` has declared silent. Their
//! callers then retry as they do after a crash, instead of waiting for their deadlines.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, ready};

use async_trait::async_trait;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::components::{Incoming, Io, Net};
use crate::mutex::lock;

pub(crate) struct Liveness {
    /// Its lock also orders the changes of `is_silent`.
    heard_at: Mutex<Instant>,
    is_silent: watch::Sender<bool>,
}

impl Default for Liveness {
    fn default() -> Liveness {
        Liveness { heard_at: Mutex::new(Instant::now()), is_silent: watch::Sender::new(false) }
    }
}

impl Liveness {
    pub(crate) fn mark_heard(&self) {
        let mut heard_at = lock(&self.heard_at);
        *heard_at = Instant::now();
        if self.is_silent() {
            self.is_silent.send_replace(false);
        }
    }

    /// Does nothing if the peer was heard after `since`. Returns whether it has become silent.
    pub(crate) fn mark_silent(&self, since: Instant) -> bool {
        let heard_at = lock(&self.heard_at);
        let is_new = *heard_at <= since && !self.is_silent();
        if is_new {
            self.is_silent.send_replace(true);
        }
        is_new
    }

    pub(crate) fn heard_at(&self) -> Instant {
        *lock(&self.heard_at)
    }

    pub(crate) fn is_silent(&self) -> bool {
        *self.is_silent.borrow()
    }

    pub(crate) fn until_silent(&self) -> BoxFuture<'static, ()> {
        self.until(true)
    }

    pub(crate) fn until_heard(&self) -> BoxFuture<'static, ()> {
        self.until(false)
    }

    fn until(&self, wanted: bool) -> BoxFuture<'static, ()> {
        let mut is_silent = self.is_silent.subscribe();
        Box::pin(async move {
            // It fails only when the node has stopped.
            let _ = is_silent.wait_for(|it| *it == wanted).await;
        })
    }
}

/// What a connection does while its peer is silent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnSilence {
    Wait,
    Fail,
}

/// The network to one peer. Every byte received counts as a sign of life, so a slow link is not mistaken for silence.
pub(super) struct WatchedNet {
    pub(super) net: Arc<dyn Net>,
    pub(super) liveness: Arc<Liveness>,
    pub(super) on_silence: OnSilence,
}

#[async_trait]
impl Net for WatchedNet {
    async fn dial(&self, address: &str) -> io::Result<Box<dyn Io>> {
        let mut broken = match self.on_silence {
            OnSilence::Wait => std::future::pending::<()>().boxed(),
            OnSilence::Fail => self.liveness.until_silent(),
        };
        let result = tokio::select! {
            biased;
            () = &mut broken => return Err(silent()),
            result = self.net.dial(address) => result,
        };
        // A success proves nothing, because the kernel accepts connections for a frozen process.
        if result.as_ref().is_err_and(is_sign_of_life) {
            self.liveness.mark_heard();
        }
        let io = WatchedIo { io: result?, liveness: self.liveness.clone(), broken: Some(broken) };
        Ok(Box::new(io))
    }

    async fn listen(&self, address: &str) -> io::Result<Incoming> {
        self.net.listen(address).await
    }
}

/// Returns whether the peer has refused the connection or its TLS handshake. Callers should see that cause.
fn is_sign_of_life(error: &io::Error) -> bool {
    use io::ErrorKind::{ConnectionRefused, ConnectionReset, InvalidData, UnexpectedEof};
    matches!(error.kind(), ConnectionRefused | ConnectionReset | InvalidData | UnexpectedEof)
}

fn silent() -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, "the peer does not respond")
}

struct WatchedIo {
    io: Box<dyn Io>,
    liveness: Arc<Liveness>,
    /// Completes when the connection must fail, and is `None` from then on.
    broken: Option<BoxFuture<'static, ()>>,
}

impl WatchedIo {
    /// Fails an operation that would wait for a silent peer.
    fn or_broken<T>(&mut self, cx: &mut Context<'_>, poll: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        if poll.is_ready() {
            return poll;
        }
        if let Some(broken) = &mut self.broken {
            ready!(broken.poll_unpin(cx));
            self.broken = None;
        }
        Poll::Ready(Err(silent()))
    }
}

impl AsyncRead for WatchedIo {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let poll = Pin::new(&mut self.io).poll_read(cx, buffer);
        if buffer.filled().len() > before || matches!(&poll, Poll::Ready(Err(error)) if is_sign_of_life(error)) {
            self.liveness.mark_heard();
        }
        self.or_broken(cx, poll)
    }
}

impl AsyncWrite for WatchedIo {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let poll = Pin::new(&mut self.io).poll_write(cx, bytes);
        self.or_broken(cx, poll)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let poll = Pin::new(&mut self.io).poll_write_vectored(cx, slices);
        self.or_broken(cx, poll)
    }

    fn is_write_vectored(&self) -> bool {
        self.io.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let poll = Pin::new(&mut self.io).poll_flush(cx);
        self.or_broken(cx, poll)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let poll = Pin::new(&mut self.io).poll_shutdown(cx);
        self.or_broken(cx, poll)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};

    use super::*;

    /// Keeps the far end of each connection.
    #[derive(Default)]
    struct Pipes(Mutex<Vec<DuplexStream>>);

    #[async_trait]
    impl Net for Pipes {
        async fn dial(&self, _: &str) -> io::Result<Box<dyn Io>> {
            let (near, far) = tokio::io::duplex(8);
            self.0.lock().unwrap().push(far);
            Ok(Box::new(near))
        }

        async fn listen(&self, _: &str) -> io::Result<Incoming> {
            Err(io::ErrorKind::Unsupported.into())
        }
    }

    #[tokio::test]
    async fn calls_fail_until_a_silent_peer_is_heard_again() {
        let (pipes, liveness) = (Arc::new(Pipes::default()), Arc::<Liveness>::default());
        let [calls, probes] = [OnSilence::Fail, OnSilence::Wait].map(|on_silence| WatchedNet {
            net: pipes.clone(),
            liveness: liveness.clone(),
            on_silence,
        });
        let mut call = calls.dial("peer").await.unwrap();
        let waiting = tokio::spawn(async move { call.read_u8().await });
        tokio::task::yield_now().await;
        assert!(liveness.mark_silent(liveness.heard_at()));
        assert!(waiting.await.unwrap().is_err());

        let mut probe = probes.dial("peer").await.unwrap();
        assert!(calls.dial("peer").await.is_err());
        let mut peer = pipes.0.lock().unwrap().pop().unwrap();
        peer.write_u8(1).await.unwrap();
        probe.read_u8().await.unwrap();
        assert!(calls.dial("peer").await.is_ok());
    }
}
