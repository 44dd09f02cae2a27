//! The organisers' services, on loopback: a mail server, an OpenID Connect provider and a Stripe account.
//!
//! The mail server and the account check their secrets, which shows that the nodes can still decrypt them.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;

use serde_json::json;

/// The username `box` with the password `secret`.
const LOGIN: &str = "AUTH PLAIN AGJveABzZWNyZXQ=";

/// A server that runs until it is dropped.
pub struct Mock {
    pub address: SocketAddr,
    alive: Option<Arc<()>>,
}

impl Mock {
    pub fn start(serve: fn(&TcpStream) -> io::Result<()>) -> io::Result<Mock> {
        let (listener, alive) = (TcpListener::bind("127.0.0.1:0")?, Arc::new(()));
        let (address, owner) = (listener.local_addr()?, Arc::downgrade(&alive));
        std::thread::spawn(move || {
            for stream in listener.incoming().take_while(|_| owner.strong_count() > 0) {
                std::thread::spawn(move || serve(&stream?));
            }
        });
        Ok(Mock {
            address,
            alive: Some(alive),
        })
    }
}

impl Drop for Mock {
    fn drop(&mut self) {
        self.alive.take();
        // This only wakes the listener's thread.
        let _ = TcpStream::connect(self.address);
    }
}

pub fn smtp(mut stream: &TcpStream) -> io::Result<()> {
    stream.write_all(b"220 mock\r\n")?;
    let mut is_in_message = false;
    for line in BufReader::new(stream).lines() {
        let reply = match line?.as_str() {
            line if is_in_message && line != "." => continue,
            "DATA" => "354 continue\r\n",
            LOGIN => "235 ok\r\n",
            line if line.starts_with("AUTH") => "535 wrong password\r\n",
            line if line.starts_with("EHLO") => "250-mock\r\n250 AUTH PLAIN\r\n",
            _ => "250 ok\r\n",
        };
        is_in_message = reply.starts_with("354");
        stream.write_all(reply.as_bytes())?;
    }
    Ok(())
}

pub fn http(mut stream: &TcpStream) -> io::Result<()> {
    let lines = BufReader::new(stream).lines().map_while(Result::ok);
    let head: String = lines.take_while(|line| !line.is_empty()).collect();
    let is_refused = head.contains(" /v1/") && !head.contains("Bearer sk_test_secret");
    let status = if is_refused {
        "401 Unauthorized"
    } else {
        "200 OK"
    };
    let url = format!("http://{}", stream.local_addr()?);
    let body = json!({
        "issuer": url, "authorization_endpoint": url, "token_endpoint": url, "jwks_uri": url, "keys": [],
        "object": "list", "data": [],
    });
    let length = body.to_string().len();
    let response =
        format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}");
    stream.write_all(response.as_bytes())
}
