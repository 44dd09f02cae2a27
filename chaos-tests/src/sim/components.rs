//! Simulated implementations of a node's dependencies: the network, worker threads, the wall clock and process exit.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use async_trait::async_trait;
use futures::future::BoxFuture;
use futures::stream::StreamExt as _;
use onsale_cluster::components::{Halt, InboundConnection, Incoming, Io, Net, WallClock, WorkerSpawner};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use turmoil::net::{TcpListener, TcpStream};

use super::computer::Computer;
use super::trace::Trace;

/// The port for peers. Every byte on these connections is part of the trace.
pub(crate) const PEER_PORT: u16 = 7101;
/// The port for partners. Responses contain unordered maps, so the trace has their meaning instead of their bytes.
pub(crate) const PARTNER_PORT: u16 = 7201;

/// One host's access to the simulated network.
#[derive(Clone)]
pub struct SimNet {
    pub trace: Trace,
    pub host: String,
    /// `None` for a host that is not a node, and so never exits.
    pub computer: Option<Arc<Computer>>,
}

#[async_trait]
impl Net for SimNet {
    async fn dial(&self, address: &str) -> io::Result<Box<dyn Io>> {
        let stream = TcpStream::connect(split_address(address)?).await;
        let outcome = if stream.is_ok() { "dialled" } else { "refused" };
        self.trace.event(&self.host, outcome, format_args!("{address}"));
        Ok(Box::new(self.traced(stream?, address)?))
    }

    async fn listen(&self, address: &str) -> io::Result<Incoming> {
        let (_, port) = split_address(address)?;
        let listener = TcpListener::bind(("0.0.0.0", port)).await?;
        let net = self.clone();
        let local = format!("here:{port}");
        let accepted = futures::stream::unfold((listener, net, local), |(listener, net, local)| async move {
            let accepted = listener.accept().await;
            let stream = accepted.and_then(|(stream, from)| {
                net.trace.event(&net.host, "accepted", format_args!("{from} at {local}"));
                Ok(InboundConnection::plain(net.traced(stream, &local)?))
            });
            Some((stream, (listener, net, local)))
        });
        Ok(accepted.boxed())
    }
}

impl SimNet {
    fn traced(&self, stream: TcpStream, address: &str) -> io::Result<TracedStream> {
        let (_, port) = split_address(address)?;
        Ok(TracedStream {
            stream,
            trace: self.trace.clone(),
            host: self.host.clone(),
            computer: self.computer.clone(),
            is_peer: port == PEER_PORT,
        })
    }
}

fn split_address(address: &str) -> io::Result<(&str, u16)> {
    let parts = address.rsplit_once(':');
    parts
        .and_then(|(host, port)| Some((host, port.parse().ok()?)))
        .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, "not host:port"))
}

/// A connection whose writes are part of the trace.
struct TracedStream {
    stream: TcpStream,
    trace: Trace,
    host: String,
    computer: Option<Arc<Computer>>,
    is_peer: bool,
}

impl AsyncRead for TracedStream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl AsyncWrite for TracedStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        // A process that has exited sends nothing, even before the simulator crashes its host.
        if self.computer.as_ref().is_some_and(|it| it.is_halted()) {
            return Poll::Pending;
        }
        let written = Pin::new(&mut self.stream).poll_write(cx, buf);
        if let (Poll::Ready(Ok(length)), true) = (&written, self.is_peer) {
            self.trace.bytes(&self.host, &buf[..*length]);
        }
        written
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

/// Runs blocking writers as tasks instead of threads, because the simulated disk sleeps instead of blocking.
pub(crate) struct TaskLanes;

impl WorkerSpawner for TaskLanes {
    fn run(&self, _: &str, future: BoxFuture<'static, ()>) {
        tokio::spawn(future);
    }
}

pub(crate) struct SimWallClock(pub Arc<Computer>);

impl WallClock for SimWallClock {
    fn now_ms(&self) -> u64 {
        self.0.wall_ms()
    }
}

/// Marks the process as exited. The simulator crashes the host before it can run again.
pub(crate) struct SimHalt {
    pub computer: Arc<Computer>,
    pub trace: Trace,
}

impl Halt for SimHalt {
    fn halt(&self, reason: &str) {
        self.trace.event(&self.computer.name, "halt", format_args!("{reason}"));
        self.computer.halt(reason);
    }
}
