//! An in-process TCP proxy in front of one node, which simulates partitions where network namespaces are unavailable.
//! While it is blocked, it holds data back without reporting an error to either side.

use std::io;
use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::runtime::Runtime;
use tokio::sync::watch;

pub struct Proxy {
    address: String,
    /// Whether each direction is blocked: first requests, then responses.
    blocked: [watch::Sender<bool>; 2],
    stalls: Arc<AtomicU64>,
    /// Stops the proxy when it is dropped.
    _runtime: Runtime,
}

const READ_BYTES: usize = 16 << 10;

impl Proxy {
    pub fn start(to: &str) -> io::Result<Proxy> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        listener.set_nonblocking(true)?;
        let address = listener.local_addr()?.to_string();
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let blocked = [false; 2].map(watch::Sender::new);
        let gates = blocked.each_ref().map(watch::Sender::subscribe);
        let stalls = Arc::new(AtomicU64::new(0));
        let listener = {
            let _guard = runtime.enter();
            tokio::net::TcpListener::from_std(listener)?
        };
        let (to, counter) = (to.to_owned(), Arc::clone(&stalls));
        runtime.spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let (to, [requests, responses], counter) = (to.clone(), gates.clone(), Arc::clone(&counter));
                tokio::spawn(async move {
                    let Ok(server) = TcpStream::connect(&to).await else {
                        return;
                    };
                    let ((from_client, to_client), (from_server, to_server)) =
                        (client.into_split(), server.into_split());
                    // When either side closes, both connections are dropped.
                    tokio::select! {
                        _ = forward(from_client, to_server, requests, &counter) => {}
                        _ = forward(from_server, to_client, responses, &counter) => {}
                    }
                });
            }
        });
        Ok(Proxy { address, blocked, stalls, _runtime: runtime })
    }

    pub fn address(&self) -> &str {
        &self.address
    }

    pub(crate) fn block(&self) {
        self.blocked[0].send_replace(true);
        self.block_responses();
    }

    pub(crate) fn block_responses(&self) {
        self.blocked[1].send_replace(true);
    }

    /// Lets data flow again, and returns how many reads were held back.
    pub(crate) fn unblock(&self) -> u64 {
        for gate in &self.blocked {
            gate.send_replace(false);
        }
        self.stalls.swap(0, Ordering::Relaxed)
    }
}

async fn forward(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    mut gate: watch::Receiver<bool>,
    stalls: &AtomicU64,
) -> io::Result<()> {
    let mut buffer = vec![0; READ_BYTES];
    loop {
        let count = from.read(&mut buffer).await?;
        if count == 0 {
            return Ok(());
        }
        if *gate.borrow() {
            stalls.fetch_add(1, Ordering::Relaxed);
        }
        if gate.wait_for(|blocked| !blocked).await.is_err() {
            return Ok(());
        }
        to.write_all(&buffer[..count]).await?;
    }
}
