//! Performs the server side of the TLS handshake. The first byte of a connection shows whether it uses TLS. A client
//! that does not complete the handshake in time is disconnected.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::StreamExt as _;
use onsale_cluster::components::{ClientIdentity, InboundConnection, Incoming};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, ReadBuf};
use tokio_rustls::TlsAcceptor;

use crate::Tls;
use crate::errors::explain;
use crate::names::identity;

/// A handshake needs only milliseconds, so a client that takes this long is stalled.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The limit on concurrent handshakes for one listener.
const CONCURRENT_MAX: usize = 4_096;

/// The first byte of a TLS handshake record.
const HANDSHAKE: u8 = 0x16;

const TLS_REQUIRED: &[u8] = b"HTTP/1.1 400 Bad Request\r\ncontent-type: text/plain\r\nconnection: close\r\n\r\n\
    This address requires TLS: use https://\n";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Listener {
    /// For other nodes, with mutual TLS.
    Peers,
    Partners,
    /// For operators, browsers, and nodes that forward their requests.
    Http,
}

impl Tls {
    /// Performs the handshake on each incoming connection. A failed handshake yields an error item.
    pub fn accept_all(self: &Arc<Self>, listener: Listener, incoming: Incoming) -> Incoming {
        let tls = Arc::clone(self);
        let handshakes = incoming.map(move |accepted| {
            let tls = Arc::clone(&tls);
            async move {
                let accepted = accepted?;
                tokio::spawn(async move { tls.accept(listener, accepted).await }).await.map_err(io::Error::other)?
            }
        });
        handshakes.buffer_unordered(CONCURRENT_MAX).boxed()
    }

    /// Performs the handshake, and returns the decrypted connection with the identity from the client's certificate.
    pub async fn accept(&self, listener: Listener, accepted: InboundConnection) -> io::Result<InboundConnection> {
        let activity = accepted.activity.clone();
        let result = tokio::time::timeout(TIMEOUT, self.handshake(listener, accepted)).await;
        let result = result.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
        if let Err(error) = &result
            // Port probes close the connection without sending anything, and are not worth a warning.
            && error.kind() != io::ErrorKind::ConnectionAborted
        {
            self.refused.fetch_add(1, Ordering::Relaxed);
            tracing::warn!(?listener, why = explain(error), "a connection was refused");
        }
        result.map(|decrypted| InboundConnection { activity, ..decrypted })
    }

    async fn handshake(&self, listener: Listener, mut accepted: InboundConnection) -> io::Result<InboundConnection> {
        let mut first = [0];
        if accepted.io.read(&mut first).await? == 0 {
            return Err(io::ErrorKind::ConnectionAborted.into());
        }
        let io = Peeked { first: Some(first[0]), io: accepted };
        if first[0] != HANDSHAKE {
            return self.accept_plain(listener, io).await;
        }
        let certificates = self.current.load_full();
        let config = match listener {
            Listener::Peers => &certificates.peers,
            Listener::Partners => &certificates.partners,
            Listener::Http => &certificates.http,
        };
        let stream = TlsAcceptor::from(Arc::clone(config)).accept(io).await?;
        let chain = stream.get_ref().1.peer_certificates();
        let certified = chain.and_then(|chain| chain.first()).map_or(ClientIdentity::Nobody, identity);
        Ok(InboundConnection { certified, ..InboundConnection::plain(stream) })
    }

    async fn accept_plain(&self, listener: Listener, mut io: Peeked) -> io::Result<InboundConnection> {
        if self.settings.allows_plaintext {
            return Ok(InboundConnection::plain(io));
        }
        if listener == Listener::Http {
            // The client may already have disconnected.
            let _ = io.write_all(TLS_REQUIRED).await;
            let _ = io.shutdown().await;
        }
        Err(io::Error::new(io::ErrorKind::InvalidData, "the other end does not use TLS"))
    }
}

/// A connection that replays the first byte, which was read to detect TLS.
struct Peeked {
    first: Option<u8>,
    io: InboundConnection,
}

impl AsyncRead for Peeked {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if buf.remaining() > 0
            && let Some(first) = self.first.take()
        {
            buf.put_slice(&[first]);
            return Poll::Ready(Ok(()));
        }
        Pin::new(&mut self.io).poll_read(cx, buf)
    }
}

impl AsyncWrite for Peeked {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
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
