//! How a connection begins that somebody opens to this node: its first byte says whether it speaks TLS, then it shows
//! a certificate or not. Whoever sends nothing is let go.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use std::time::Duration;

use cluster::components::{Accepted, Certified, Incoming};
use futures::StreamExt as _;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, ReadBuf};
use tokio_rustls::TlsAcceptor;

use crate::Tls;
use crate::names::certified;
use crate::trouble::explain;

/// A greeting is some milliseconds of work; whoever takes longer waits for something else.
const GREETING_MAX: Duration = Duration::from_secs(5);
/// Connections that may be at it at once on one listener.
const GREETED_AT_ONCE: usize = 4_096;

/// Begins each message in which TLS opens a connection.
const HANDSHAKE: u8 = 0x16;

const SPEAKS_TLS: &[u8] =
    b"HTTP/1.1 400 Bad Request\r\ncontent-type: text/plain\r\nconnection: close\r\n\r\n\
    This address requires TLS: use https://\n";

/// Who calls at an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Listener {
    /// Other nodes: both ends show certificates.
    Peers,
    Partners,
    /// Operators, browsers, and nodes that pass their calls on.
    Http,
}

pub(crate) fn greet_all(tls: Arc<Tls>, listener: Listener, incoming: Incoming) -> Incoming {
    let greeted = incoming.map(move |accepted| {
        let tls = Arc::clone(&tls);
        async move {
            let accepted = accepted?;
            let greeting = tokio::spawn(async move { tls.greet(listener, accepted).await });
            greeting.await.map_err(io::Error::other)?
        }
    });
    greeted.buffer_unordered(GREETED_AT_ONCE).boxed()
}

impl Tls {
    /// Returns the connection as its user will see it, with whom its certificate names.
    pub async fn greet(&self, listener: Listener, accepted: Accepted) -> io::Result<Accepted> {
        let greeting = tokio::time::timeout(GREETING_MAX, self.greet_now(listener, accepted));
        let greeted = greeting
            .await
            .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
        if let Err(error) = &greeted
            // Whoever only looks whether somebody listens says nothing.
            && error.kind() != io::ErrorKind::ConnectionAborted
        {
            self.refused.fetch_add(1, Ordering::Relaxed);
            tracing::warn!(?listener, why = explain(error), "a connection was refused");
        }
        greeted
    }

    async fn greet_now(&self, listener: Listener, mut accepted: Accepted) -> io::Result<Accepted> {
        let mut first = [0];
        if accepted.io.read(&mut first).await? == 0 {
            return Err(io::ErrorKind::ConnectionAborted.into());
        }
        let io = Replayed {
            first: Some(first[0]),
            io: accepted,
        };
        if first[0] != HANDSHAKE {
            return self.take_plain(listener, io).await;
        }
        let certificates = self.current.load_full();
        let config = match listener {
            Listener::Peers => &certificates.peers,
            Listener::Partners => &certificates.partners,
            Listener::Http => &certificates.http,
        };
        let stream = TlsAcceptor::from(Arc::clone(config)).accept(io).await?;
        let shown = stream.get_ref().1.peer_certificates();
        let certified = shown.and_then(|shown| shown.first()).map(certified);
        Ok(Accepted {
            io: Box::new(stream),
            certified: certified.unwrap_or(Certified::Nobody),
        })
    }

    async fn take_plain(&self, listener: Listener, mut io: Replayed) -> io::Result<Accepted> {
        if self.place.takes_plain {
            return Ok(Accepted::plain(io));
        }
        if listener == Listener::Http {
            // It may have gone.
            let _told = io.write_all(SPEAKS_TLS).await;
            let _told = io.shutdown().await;
        }
        Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "the other end does not use TLS",
        ))
    }
}

/// A connection whose first byte was looked at.
struct Replayed {
    first: Option<u8>,
    io: Accepted,
}

impl AsyncRead for Replayed {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if buf.remaining() > 0
            && let Some(first) = self.first.take()
        {
            buf.put_slice(&[first]);
            return Poll::Ready(Ok(()));
        }
        Pin::new(&mut self.io).poll_read(cx, buf)
    }
}

impl AsyncWrite for Replayed {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write_vectored(cx, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.io.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(cx)
    }
}
