//! A test network over loopback TCP, with logical addresses and links that can be cut. As in a real partition, a cut
//! connection stalls instead of breaking, and dialling across a cut hangs.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};

use async_trait::async_trait;
use futures::StreamExt;
use onsale_cluster::components::{InboundConnection, Incoming, Io, Net};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio_stream::wrappers::{TcpListenerStream, WatchStream};

/// The network that connects all nodes of a test.
#[derive(Clone)]
pub struct Network {
    ports: Arc<Mutex<BTreeMap<String, u16>>>,
    cut: watch::Sender<Cuts>,
}

#[derive(Clone, Default)]
struct Cuts {
    /// Addresses cut off from all others.
    isolated: BTreeSet<String>,
    /// The dialling and the listening end of connections that are cut.
    one_way: BTreeSet<[String; 2]>,
    /// The ends of connections that are reset and refused.
    rejected: BTreeSet<[String; 2]>,
}

impl Cuts {
    fn is_open(&self, ends: &[String; 2]) -> bool {
        !self.one_way.contains(ends) && ends.iter().all(|end| !self.isolated.contains(end))
    }
}

impl Network {
    pub fn new() -> Self {
        Network { ports: Arc::default(), cut: watch::Sender::new(Cuts::default()) }
    }

    /// Returns the transport for the node at `address`.
    pub fn net(&self, address: &str) -> Arc<dyn Net> {
        Arc::new(Node { net: self.clone(), address: address.into() })
    }

    pub fn isolate(&self, address: &str) {
        self.cut.send_modify(|cut| {
            cut.isolated.insert(address.into());
        });
    }

    /// Cuts the connections that one node opens to another, but not those in the other direction.
    pub fn drop_connections(&self, from: &str, to: &str) {
        self.cut.send_modify(|cut| {
            cut.one_way.insert([from.into(), to.into()]);
        });
    }

    /// Resets and refuses connections to this address, as a firewall can. The node's own connections stay open.
    pub fn reject(&self, address: &str) {
        self.ports.lock().unwrap().remove(address);
        // Wake the open connections, so that they notice.
        self.cut.send_modify(|_| {});
    }

    /// Works like `reject`, for the connections of one node.
    pub fn reject_from(&self, from: &str, to: &str) {
        self.cut.send_modify(|cut| {
            cut.rejected.insert([from.into(), to.into()]);
        });
    }

    pub fn heal(&self) {
        self.cut.send_replace(Cuts::default());
    }
}

struct Node {
    net: Network,
    address: String,
}

impl Node {
    fn ends(&self, to: &str) -> [String; 2] {
        [self.address.clone(), to.into()]
    }
}

#[async_trait]
impl Net for Node {
    async fn dial(&self, address: &str) -> io::Result<Box<dyn Io>> {
        let ends = self.ends(address);
        let mut cut = self.net.cut.subscribe();
        let open = |cut: &Cuts| cut.is_open(&ends);
        cut.wait_for(open).await.map_err(io::Error::other)?;
        let port = self.net.ports.lock().unwrap().get(address).copied();
        let port = port.filter(|_| !cut.borrow().rejected.contains(&ends));
        let port = port.ok_or(io::ErrorKind::ConnectionRefused)?;
        let stream = TcpStream::connect(("127.0.0.1", port)).await?;
        stream.set_nodelay(true)?;
        Ok(Box::new(Connection {
            stream,
            ends,
            ports: self.net.ports.clone(),
            changes: WatchStream::new(self.net.cut.subscribe()),
            cut: self.net.cut.subscribe(),
        }))
    }

    async fn listen(&self, address: &str) -> io::Result<Incoming> {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await?;
        let port = listener.local_addr()?.port();
        let ports = &self.net.ports;
        ports.lock().unwrap().insert(address.into(), port);
        let accepted = TcpListenerStream::new(listener).map(|accepted| {
            let stream = accepted?;
            stream.set_nodelay(true)?;
            Ok(InboundConnection::plain(stream))
        });
        Ok(accepted.boxed())
    }
}

/// The dialling end of a connection, which stalls both directions while the link is cut.
struct Connection {
    stream: TcpStream,
    ends: [String; 2],
    ports: Arc<Mutex<BTreeMap<String, u16>>>,
    changes: WatchStream<Cuts>,
    cut: watch::Receiver<Cuts>,
}

impl Connection {
    /// Returns `Ready` while the link is open.
    fn poll_open(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            let is_open = self.cut.borrow().is_open(&self.ends);
            // Poll even while the link is open, so that the next change wakes this task.
            match self.changes.poll_next_unpin(cx) {
                Poll::Ready(Some(_)) => continue,
                Poll::Ready(None) | Poll::Pending if is_open => return Poll::Ready(()),
                Poll::Ready(None) | Poll::Pending => return Poll::Pending,
            }
        }
    }
}

impl AsyncRead for Connection {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        std::task::ready!(self.poll_open(cx));
        if !self.ports.lock().unwrap().contains_key(&self.ends[1]) || self.cut.borrow().rejected.contains(&self.ends) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()));
        }
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        std::task::ready!(self.poll_open(cx));
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
