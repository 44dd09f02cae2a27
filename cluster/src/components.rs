//! The injected dependencies that let a whole cluster run on one simulated thread: disks, network, time, randomness,
//! threads and process exit. Plain settings are in `Config`.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use async_trait::async_trait;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use onsale_connections::{Activity, Admitted};
use onsale_map::NodeId;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::disk::Disk;
pub use crate::production::production;

pub trait Io: AsyncRead + AsyncWrite + Send + Unpin + 'static {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin + 'static> Io for T {}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ClientIdentity {
    /// The client presented no certificate, and must authenticate with a secret.
    #[default]
    Nobody,
    Node(NodeId),
    /// The holder of the API key with this ID.
    Key(Arc<str>),
}

pub struct InboundConnection {
    pub io: Box<dyn Io>,
    pub certified: ClientIdentity,
    /// Tells the listener's budget which calls are in progress.
    pub activity: Activity,
}

impl InboundConnection {
    pub fn plain(io: impl Io) -> InboundConnection {
        InboundConnection { io: Box::new(io), certified: ClientIdentity::Nobody, activity: Activity::default() }
    }

    pub fn admitted(io: Admitted<impl Io>) -> InboundConnection {
        let activity = io.activity();
        InboundConnection { activity, ..InboundConnection::plain(io) }
    }
}

impl AsyncRead for InboundConnection {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_read(cx, buf)
    }
}

impl AsyncWrite for InboundConnection {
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

pub type Incoming = BoxStream<'static, io::Result<InboundConnection>>;

/// The transport between nodes. Production uses TCP, with TLS if certificates are configured.
#[async_trait]
pub trait Net: Send + Sync + 'static {
    /// Connects to `host:port` of a peer listener.
    async fn dial(&self, address: &str) -> io::Result<Box<dyn Io>>;
    async fn listen(&self, address: &str) -> io::Result<Incoming>;
}

/// The only source of wall-clock time. Monotonic time always comes from `tokio::time::Instant`.
pub trait WallClock: Send + Sync + 'static {
    fn now_ms(&self) -> u64;

    /// Returns the Unix time in nanoseconds, for trace spans that are shorter than a millisecond.
    fn now_ns(&self) -> u64 {
        self.now_ms().saturating_mul(1_000_000)
    }

    /// Returns the time to use for stored values and irreversible actions. Unlike `now_ms`, it ignores a jump of the
    /// system clock until the new time has been confirmed.
    fn confirmed_ms(&self) -> u64 {
        self.now_ms()
    }

    /// Returns whether `confirmed_ms` is known to be the present.
    fn is_confirmed(&self) -> bool {
        true
    }

    /// Returns the uncorrected system time, which peers compare with theirs.
    fn system_ms(&self) -> u64 {
        self.now_ms()
    }
}

/// Ends the process: production aborts, a simulation marks the node as crashed.
pub trait Halt: Send + Sync + 'static {
    fn halt(&self, reason: &str);
}

/// Runs background workers that may block: each on its own thread in production, and as a task in simulation.
pub trait WorkerSpawner: Send + Sync + 'static {
    fn run(&self, name: &str, future: BoxFuture<'static, ()>);

    /// Like `run`, but at a lower CPU priority if the platform supports it. `niceness` ranges from 0 to 19.
    fn run_low_priority(&self, name: &str, niceness: i32, future: BoxFuture<'static, ()>) {
        let _ = niceness;
        self.run(name, future);
    }
}

/// Wraps every future that calls into Raft. The simulation installs the node's seeded randomness; production does
/// nothing.
pub trait RaftScope: Send + Sync + 'static {
    fn enter<'a>(&self, future: BoxFuture<'a, ()>) -> BoxFuture<'a, ()>;
}

#[derive(Clone)]
pub struct Components {
    pub log_disk: Arc<dyn Disk>,
    pub snapshot_disk: Arc<dyn Disk>,
    pub net: Arc<dyn Net>,
    pub wall: Arc<dyn WallClock>,
    pub halt: Arc<dyn Halt>,
    pub workers: Arc<dyn WorkerSpawner>,
    pub scope: Arc<dyn RaftScope>,
    /// The random seed, which differs for each node and each start.
    pub seed: u64,
}

impl Components {
    /// Spawns a task that may call into Raft.
    pub fn spawn<F>(&self, future: F) -> tokio::task::JoinHandle<()>
    where
        F: Future<Output = ()> + Send + 'static,
    {
        tokio::spawn(self.scope.enter(Box::pin(future)))
    }

    /// Runs a future that calls into Raft inside the caller's task.
    pub async fn enter<T, F>(&self, future: F) -> T
    where
        T: Send,
        F: Future<Output = T> + Send,
    {
        let mut output = None;
        self.scope.enter(Box::pin(async { output = Some(future.await) })).await;
        output.expect("a scope runs its future to the end")
    }
}
