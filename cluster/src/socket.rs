//! Opens listening sockets for HTTP, gRPC and peers.

use std::io;
use std::net::{SocketAddr, TcpListener, ToSocketAddrs};

use tokio::net::TcpSocket;

/// The standard library's backlog is 128. A client beyond the backlog waits a second before it tries again.
const BACKLOG: u32 = 4096;

/// Listens on the first usable address, with a backlog that suits a burst of new connections. Needs a runtime.
pub fn listen(address: impl ToSocketAddrs) -> io::Result<TcpListener> {
    let mut bound = Err(io::ErrorKind::AddrNotAvailable.into());
    for address in address.to_socket_addrs()? {
        bound = bound.or_else(|_| bind(address));
    }
    bound
}

fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)?.into_std()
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
}
