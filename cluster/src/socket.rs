//! Opens listening sockets for HTTP, gRPC and peers.

use std::io;
use std::net::{SocketAddr, TcpListener, ToSocketAddrs};

use tokio::net::TcpSocket;

/// Browsers connect in bursts. A client beyond the backlog waits a second before it tries again.
const BROWSERS_BACKLOG: u32 = 4096;
/// Partners keep their connections, and replace one whose call timed out. On an overloaded node, a long backlog would
/// make every new connection time out as well, so that the node would never recover.
const CALLERS_BACKLOG: u32 = 128;

/// Listens on the first usable address, with a backlog that suits a burst of new connections. Needs a runtime.
pub fn listen(address: impl ToSocketAddrs) -> io::Result<TcpListener> {
    bind_first(address, BROWSERS_BACKLOG)
}

/// Like `listen`, with the short backlog for partners and peers.
pub(crate) fn listen_for_calls(address: impl ToSocketAddrs) -> io::Result<TcpListener> {
    bind_first(address, CALLERS_BACKLOG)
}

fn bind_first(address: impl ToSocketAddrs, backlog: u32) -> io::Result<TcpListener> {
    let mut bound = Err(io::ErrorKind::AddrNotAvailable.into());
    for address in address.to_socket_addrs()? {
        bound = bound.or_else(|_| bind(address, backlog));
    }
    bound
}

fn bind(address: SocketAddr, backlog: u32) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(backlog)?.into_std()
}

#[cfg(test)]
mod tests {
    use std::net::TcpStream;
    use std::time::Duration;

    #[tokio::test]
    async fn burst_of_connections_waits_in_the_backlog() {
        let listener = super::listen("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let connect = |_: &u32| TcpStream::connect_timeout(&address, Duration::from_secs(5)).is_ok();
        assert_eq!((0..300).take_while(connect).count(), 300);
    }

    #[tokio::test]
    async fn callers_beyond_a_short_backlog_stay_unconnected() {
        let listener = super::listen_for_calls("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let connect = |_: &u32| TcpStream::connect_timeout(&address, Duration::from_millis(500)).is_ok();
        assert!((100..200).contains(&(0..300).take_while(connect).count()));
    }
}
