//! Mock servers on loopback for the tests of all crates.

pub mod accounts;
pub mod dns;
pub mod http;
pub mod smtp;

use std::io;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Binds a free port on loopback.
pub fn listen() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").expect("a port is free")
}

/// A TCP server that handles each connection on a thread of its own. Dropping it frees the port.
#[must_use]
pub struct Server {
    pub address: SocketAddr,
    is_open: Arc<AtomicBool>,
}

impl Server {
    pub fn start<F>(listener: TcpListener, handle: F) -> Server
    where
        F: Fn(&TcpStream) -> io::Result<()> + Send + Sync + 'static,
    {
        let address = listener.local_addr().expect("the listener is bound");
        let is_open = Arc::new(AtomicBool::new(true));
        let (accepts, handle) = (Arc::clone(&is_open), Arc::new(handle));
        std::thread::spawn(move || {
            let streams = listener.incoming().flatten();
            for stream in streams.take_while(|_| accepts.load(Ordering::SeqCst)) {
                let handle = Arc::clone(&handle);
                std::thread::spawn(move || handle(&stream));
            }
        });
        Server { address, is_open }
    }

    /// Keeps the server running until the process ends, and returns its address.
    pub fn detach(self) -> SocketAddr {
        std::mem::ManuallyDrop::new(self).address
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.is_open.store(false, Ordering::SeqCst);
        // This connection only wakes the listener's thread.
        let _ = TcpStream::connect(self.address);
    }
}
