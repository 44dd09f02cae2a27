//! The production implementations of `Components`: directories on disk, TCP, threads, the system clock, and abort.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use async_trait::async_trait;
use futures::StreamExt;
use futures::future::BoxFuture;
use rand::TryRng;
use rand::rngs::SysRng;
use tokio::net::{TcpListener, TcpStream, lookup_host};
use tokio_stream::wrappers::TcpListenerStream;

use crate::components::{Components, Halt, InboundConnection, Incoming, Io, Net, RaftScope, WallClock, WorkerSpawner};
use crate::disk::directory::DirectoryDisk;

/// Creates the production components, which store their data in `log` and `snapshots` under `data_dir`.
pub fn production(data_dir: &Path) -> io::Result<Components> {
    let log = data_dir.join("log");
    let snapshots = data_dir.join("snapshots");
    let seed = SysRng.try_next_u64().map_err(io::Error::other)?;
    Ok(Components {
        log_disk: Arc::new(DirectoryDisk::open(&log)?),
        snapshot_disk: Arc::new(DirectoryDisk::open(&snapshots)?),
        net: Arc::new(Tcp),
        wall: Arc::new(SystemWallClock),
        halt: Arc::new(Abort),
        workers: Arc::new(Threads),
        scope: Arc::new(NoScope),
        seed,
    })
}

/// TCP without Nagle's delay.
pub struct Tcp;

#[async_trait]
impl Net for Tcp {
    async fn dial(&self, address: &str) -> io::Result<Box<dyn Io>> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        Ok(Box::new(stream))
    }

    async fn listen(&self, address: &str) -> io::Result<Incoming> {
        let addresses: Vec<_> = lookup_host(address).await?.collect();
        let listener = TcpListener::from_std(crate::socket::listen_for_calls(&addresses[..])?)?;
        let accepted = TcpListenerStream::new(listener).map(|accepted| {
            let stream = accepted?;
            stream.set_nodelay(true)?;
            Ok(InboundConnection::plain(stream))
        });
        Ok(accepted.boxed())
    }
}

pub struct SystemWallClock;

impl WallClock for SystemWallClock {
    fn now_ms(&self) -> u64 {
        // A clock before 1970 is just another wrong clock, which the median of all nodes corrects.
        let since = SystemTime::now().duration_since(UNIX_EPOCH);
        since.map_or(0, |since| since.as_millis() as u64)
    }

    fn now_ns(&self) -> u64 {
        let since = SystemTime::now().duration_since(UNIX_EPOCH);
        since.map_or(0, |since| since.as_nanos() as u64)
    }
}

/// Ends the process at once: nothing may be flushed, answered or retried after a failed sync.
pub struct Abort;

impl Halt for Abort {
    fn halt(&self, reason: &str) {
        eprintln!("onsale: fatal error: {reason}");
        std::process::abort();
    }
}

/// Runs each worker on its own thread, using the timers of the current runtime.
pub struct Threads;

impl WorkerSpawner for Threads {
    fn run(&self, name: &str, future: BoxFuture<'static, ()>) {
        let runtime = tokio::runtime::Handle::current();
        let thread = std::thread::Builder::new().name(name.into());
        if let Err(error) = thread.spawn(move || runtime.block_on(future)) {
            // A node cannot work without these threads.
            Abort.halt(&format!("cannot start the {name} thread: {error}"));
        }
    }

    fn run_low_priority(&self, name: &str, niceness: i32, future: BoxFuture<'static, ()>) {
        let niced = async move {
            // On Linux, a priority applies to this thread and those that it starts. If the call fails, the work runs at
            // normal priority.
            let _ignored = rustix::process::setpriority_process(None, niceness);
            future.await;
        };
        self.run(name, Box::pin(niced));
    }
}

/// Runs Raft's futures unchanged. Only simulations need to wrap them.
pub struct NoScope;

impl RaftScope for NoScope {
    fn enter<'a>(&self, future: BoxFuture<'a, ()>) -> BoxFuture<'a, ()> {
        future
    }
}
