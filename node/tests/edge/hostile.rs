//! A node disconnects or refuses unauthenticated clients that stall, flood it or send huge bodies, and keeps serving
//! other clients.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::TcpStream;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use super::node::Node;

/// Longer than any of the node's own timeouts.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Sends an incomplete request, and returns how long the node takes to close the connection.
fn time_to_disconnect(address: &str, prefix: &[u8]) -> Duration {
    let mut stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream.write_all(prefix).unwrap();
    let start = Instant::now();
    let mut received = Vec::new();
    match stream.read_to_end(&mut received) {
        Ok(_) => {}
        Err(error) if error.kind() == ErrorKind::ConnectionReset => {}
        Err(error) => panic!("after {prefix:?}: {error}"),
    }
    start.elapsed()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stalled_client_is_disconnected() {
    let node = Node::start(|_| {});
    let grpc = node.partner_addresses().remove(0);
    let waits: Vec<_> = [
        (node.http_address(), &b"GET / HTTP/1.1\r\nhost"[..]),
        (node.http_address(), b"POST /v1/log-in HTTP/1.1\r\nhost: a\r\ncontent-length: 99\r\n\r\n{"),
        (grpc.clone(), b""),
        (grpc, b"PRI * HTTP/2.0"),
    ]
    .into_iter()
    .map(|(address, prefix)| std::thread::spawn(move || time_to_disconnect(&address, prefix)))
    .collect();
    for wait in waits {
        assert!(wait.join().unwrap() < TIMEOUT);
    }
}

/// Opens HTTP/2 streams and resets each at once. Returns how many were sent before the node disconnected.
fn rapid_reset(address: &str) -> usize {
    const HEADERS: u8 = 1;
    const RST_STREAM: u8 = 3;
    const SETTINGS: u8 = 4;
    const END_HEADERS_AND_STREAM: u8 = 5;
    const CANCEL: u32 = 8;
    let frame = |kind: u8, flags: u8, stream: u32, body: &[u8]| {
        let length = (body.len() as u32).to_be_bytes();
        [&length[1..], &[kind, flags], &stream.to_be_bytes(), body].concat()
    };
    let mut stream = TcpStream::connect(address).unwrap();
    stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").unwrap();
    stream.write_all(&frame(SETTINGS, 0, 0, &[])).unwrap();
    // HPACK for method POST, scheme http, path /, authority "a" and the content type.
    let head = b"\x83\x86\x84\x01\x01a\x0f\x10\x10application/grpc";
    for number in 0..100_000 {
        let stream_id = 2 * number + 1;
        let open = frame(HEADERS, END_HEADERS_AND_STREAM, stream_id, head);
        let reset = frame(RST_STREAM, 0, stream_id, &CANCEL.to_be_bytes());
        if stream.write_all(&[open, reset].concat()).is_err() {
            return number as usize;
        }
    }
    100_000
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rapid_reset_client_is_disconnected_while_others_can_buy() {
    let node = Node::start(|_| {});
    let partner = node.api().create_partner("Shop").unwrap();
    let address = node.partner_addresses().remove(0);
    let floods: Vec<_> = (0..4)
        .map(|_| {
            let address = address.clone();
            std::thread::spawn(move || rapid_reset(&address))
        })
        .collect();
    let mut keys = node.keys(1);
    for _ in 0..50 {
        node.hold_best(&partner.key, keys.next_id()).await;
    }
    for flood in floods {
        let accepted = flood.join().unwrap();
        assert!(accepted < 100_000, "the client was not disconnected");
    }
    let (_, held, _) = node.counts();
    assert_eq!(held, 50);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn call_without_a_key_is_refused_before_its_body_arrives() {
    let node = Node::start(|_| {});
    let mut client = tonic::client::Grpc::new(node.channel().await);
    client.ready().await.unwrap();
    let never = tonic::Request::new(futures::stream::pending());
    let path = "/onsale.channel.v1.SalesService/PlaceHold".parse().unwrap();
    let call = client.streaming(never, path, tonic_prost::ProstCodec::<(), ()>::default());
    let response = tokio::time::timeout(TIMEOUT, call).await.unwrap();
    assert_eq!(response.unwrap_err().code(), tonic::Code::Unauthenticated);
}

/// Sends a login request with these headers, and returns the raw response.
fn log_in(address: &str, headers: &str, body: &[u8]) -> String {
    let mut stream = TcpStream::connect(address).unwrap();
    let head = format!("POST /v1/log-in HTTP/1.1\r\nhost: a\r\nconnection: close\r\n{headers}\r\n\r\n");
    stream.write_all(&[head.as_bytes(), body].concat()).unwrap();
    let mut response = String::new();
    // A node that has not read the whole request may reset the connection after responding.
    let _ended = stream.read_to_string(&mut response);
    response
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn huge_and_compressed_bodies_are_refused_unread() {
    let node = Node::start(|_| {});
    let huge = log_in(&node.http_address(), "content-length: 1073741824", b"{");
    assert!(huge.starts_with("HTTP/1.1 413"), "{huge}");
    let compressed = zstd::encode_all(std::io::repeat(b' ').take(64 << 20), 1).unwrap();
    let headers = format!("content-encoding: zstd\r\ncontent-length: {}", compressed.len());
    let refused = log_in(&node.http_address(), &headers, &compressed);
    assert!(refused.contains("send the body uncompressed"), "{refused}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn login_flood_is_throttled_while_others_can_buy() {
    let node = Node::start(|_| {});
    let partner = node.api().create_partner("Shop").unwrap();
    let sent = AtomicUsize::new(0);
    let address = node.http_address();
    let flood = std::thread::spawn(move || {
        let busy = AtomicUsize::new(0);
        let guess = || {
            while let number @ ..1000 = sent.fetch_add(1, Ordering::Relaxed) {
                let body = format!(r#"{{"name": "guest{number}", "password": "a guessed password"}}"#);
                let header = format!("content-length: {}", body.len());
                let response = log_in(&address, &header, body.as_bytes());
                let is_busy = response.contains("too many people are signing in at once");
                assert!(is_busy || response.starts_with("HTTP/1.1 401"), "{response}");
                busy.fetch_add(is_busy.into(), Ordering::Relaxed);
            }
        };
        std::thread::scope(|threads| (0..48).for_each(|_| drop(threads.spawn(guess))));
        busy.into_inner()
    });
    let mut keys = node.keys(1);
    for _ in 0..50 {
        node.hold_best(&partner.key, keys.next_id()).await;
    }
    assert!(flood.join().unwrap() > 0, "logins are not throttled");
    let (_, held, _) = node.counts();
    assert_eq!(held, 50);
    assert!(!node.log().contains("a guessed password"));
}

#[test]
fn idle_connections_leave_room_for_calls_and_probes() {
    const FILES: usize = 256;
    let directory = tempfile::tempdir().unwrap();
    let program = directory.path().join("onsale");
    // Another process writes the script. A file that this one had open could be inherited, and then not be executed.
    let script = format!("#!/bin/sh\nulimit -n {FILES}\nexec '{}' \"$@\"", crate::support::program::ONSALE);
    let write = r#"printf '%s\n' "$1" > "$0" && chmod +x "$0""#;
    assert!(std::process::Command::new("sh").args(["-c", write]).arg(&program).arg(script).status().unwrap().success());
    let local = crate::support::nodes::start_program(&program, 1, onsale_server::config::Config::default());
    let node = &local.nodes()[0];
    let send = |address: &str, request: &str| {
        let mut stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream.write_all(format!("{request} HTTP/1.1\r\nhost: a\r\n\r\n").as_bytes()).unwrap();
        stream
    };
    let status = |stream: &mut TcpStream| {
        let mut line = [0; 12];
        stream.read_exact(&mut line).unwrap();
        String::from_utf8_lossy(&line[9..]).into_owned()
    };
    // Every request is answered, although no client closes its connection, and they are more than the node has files.
    let mut open = Vec::new();
    for (address, request, count, expected) in
        [(&node.partner_address, "GET /", FILES, "404"), (&node.http_address, "GET /healthz", FILES / 8, "200")]
    {
        for _ in 0..count {
            let mut stream = send(address, request);
            assert_eq!(status(&mut stream), expected);
            open.push(stream);
        }
    }
    let key = local.api().create_partner("Shop").unwrap().key;
    // So is one behind unfinished bodies. They are enough to outlast the timeout if only their time limit ended them.
    let hold = "/onsale.channel.v1.SalesService/PlaceHold";
    for (address, path, count, request, expected) in [
        (&node.partner_address, hold, FILES / 4 + 8, "GET /", "404"),
        (&node.http_address, "/v1/log-in", FILES / 4, "GET /healthz", "200"),
    ] {
        let unfinished = format!(
            "POST {path} HTTP/1.1\r\nhost: a\r\nauthorization: Bearer {key}\r\ncontent-type: application/json\r\n\
             content-length: 99\r\n\r\n{{"
        );
        for _ in 0..count {
            let mut stream = TcpStream::connect(address).unwrap();
            stream.write_all(unfinished.as_bytes()).unwrap();
            open.push(stream);
        }
        assert_eq!(status(&mut send(address, request)), expected);
    }
    assert!(!std::fs::read_to_string(&node.log).unwrap().contains("Too many open files"));
}
