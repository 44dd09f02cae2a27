//! What anybody on the network may do to a node's addresses: say nothing, say it slowly, take it back by the thousand.
//! Others are served meanwhile.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::TcpStream;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use super::node::Node;

/// Longer than a node waits for anybody.
const PATIENCE: Duration = Duration::from_secs(20);

/// Opens a connection, says a part of what begins one, and waits until the node hangs up.
fn hung_up_on(address: &str, begin: &[u8]) -> Duration {
    let mut stream = TcpStream::connect(address).expect("connects");
    stream.set_read_timeout(Some(PATIENCE)).expect("is set");
    stream.write_all(begin).expect("is sent");
    let begun = Instant::now();
    let mut said = Vec::new();
    match stream.read_to_end(&mut said) {
        Ok(_) => {}
        Err(error) if error.kind() == ErrorKind::ConnectionReset => {}
        Err(error) => panic!("after {begin:?}: {error}"),
    }
    begun.elapsed()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_begins_and_does_not_go_on_is_let_go() {
    let node = Node::start(|_| {});
    let partners = node.partner_addresses().remove(0);
    let waits: Vec<_> = [
        (node.http_address(), &b"GET / HTTP/1.1\r\nhost"[..]),
        (
            node.http_address(),
            b"POST /v1/log-in HTTP/1.1\r\nhost: a\r\ncontent-length: 99\r\n\r\n{",
        ),
        (partners.clone(), b""),
        (partners, b"PRI * HTTP/2.0"),
    ]
    .into_iter()
    .map(|(address, begin)| std::thread::spawn(move || hung_up_on(&address, begin)))
    .collect();
    for wait in waits {
        assert!(wait.join().expect("ends") < PATIENCE);
    }
}

/// Calls by the thousand, each taken back at once.
fn reset_by_the_thousand(address: &str) -> usize {
    let frame = |kind: u8, flags: u8, stream: u32, body: &[u8]| {
        let length = (body.len() as u32).to_be_bytes();
        [&length[1..], &[kind, flags], &stream.to_be_bytes(), body].concat()
    };
    let mut stream = TcpStream::connect(address).expect("connects");
    stream
        .write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        .expect("is sent");
    stream.write_all(&frame(4, 0, 0, &[])).expect("is sent");
    // POST, http, /, and an authority of one letter.
    let head = [0x83, 0x86, 0x84, 0x01, 0x01, b'a'];
    for number in 0..100_000 {
        let call = 2 * number + 1;
        let both = [
            frame(1, 5, call, &head),
            frame(3, 0, call, &8u32.to_be_bytes()),
        ]
        .concat();
        if stream.write_all(&both).is_err() {
            return number as usize;
        }
    }
    100_000
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_takes_calls_back_by_the_thousand_is_let_go_and_others_buy() {
    let node = Node::start(|_| {});
    let partner = node.api().partner("Shop").expect("is made");
    let address = node.partner_addresses().remove(0);
    let floods: Vec<_> = (0..4)
        .map(|_| {
            let address = address.clone();
            std::thread::spawn(move || reset_by_the_thousand(&address))
        })
        .collect();
    let mut keys = node.keys(1);
    for _ in 0..50 {
        node.hold_best(&partner.key, keys.make()).await;
    }
    for flood in floods {
        let taken = flood.join().expect("ends");
        assert!(taken < 100_000, "nobody stopped it");
    }
    assert_eq!(node.counts().1, 50);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_call_without_a_key_is_refused_before_its_message_has_come() {
    let node = Node::start(|_| {});
    let mut client = tonic::client::Grpc::new(node.channel().await);
    client.ready().await.expect("is ready");
    let never = tonic::Request::new(futures::stream::pending());
    let path = "/onsale.channel.v1.SalesService/PlaceHold"
        .parse()
        .expect("is a path");
    let called = client.streaming(never, path, tonic_prost::ProstCodec::<(), ()>::default());
    let answer = tokio::time::timeout(PATIENCE, called)
        .await
        .expect("is answered");
    assert_eq!(
        answer.expect_err("is refused").code(),
        tonic::Code::Unauthenticated
    );
}

/// Sends a log-in with these headers, and returns the whole answer.
fn log_in(address: &str, headers: &str, body: &[u8]) -> String {
    let mut stream = TcpStream::connect(address).expect("connects");
    let head =
        format!("POST /v1/log-in HTTP/1.1\r\nhost: a\r\nconnection: close\r\n{headers}\r\n\r\n");
    stream
        .write_all(&[head.as_bytes(), body].concat())
        .expect("is sent");
    let mut answer = String::new();
    // A node that has not read all of the request may reset the connection behind its answer.
    let _ended = stream.read_to_string(&mut answer);
    answer
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn huge_and_compressed_bodies_are_refused_unread() {
    let node = Node::start(|_| {});
    let huge = log_in(&node.http_address(), "content-length: 1073741824", b"{");
    assert!(huge.starts_with("HTTP/1.1 413"), "{huge}");
    let packed = zstd::encode_all(std::io::repeat(b' ').take(64 << 20), 1).expect("compresses");
    let headers = format!("content-encoding: zstd\r\ncontent-length: {}", packed.len());
    let refused = log_in(&node.http_address(), &headers, &packed);
    assert!(refused.contains("send the body uncompressed"), "{refused}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn log_ins_by_the_thousand_are_turned_away_and_others_buy() {
    let node = Node::start(|_| {});
    let partner = node.api().partner("Shop").expect("is made");
    let sent = AtomicUsize::new(0);
    let address = node.http_address();
    let flood = std::thread::spawn(move || {
        let busy = AtomicUsize::new(0);
        let guess = || {
            while let number @ ..1000 = sent.fetch_add(1, Ordering::Relaxed) {
                let body =
                    format!(r#"{{"name": "guest{number}", "password": "a guessed password"}}"#);
                let answer = log_in(
                    &address,
                    &format!("content-length: {}", body.len()),
                    body.as_bytes(),
                );
                let is_busy = answer.contains("too many people are signing in at once");
                assert!(is_busy || answer.starts_with("HTTP/1.1 401"), "{answer}");
                busy.fetch_add(is_busy.into(), Ordering::Relaxed);
            }
        };
        std::thread::scope(|threads| (0..48).for_each(|_| drop(threads.spawn(guess))));
        busy.into_inner()
    });
    let mut keys = node.keys(1);
    for _ in 0..50 {
        node.hold_best(&partner.key, keys.make()).await;
    }
    assert!(flood.join().expect("ends") > 0, "the lane has no bound");
    assert_eq!(node.counts().1, 50);
    assert!(!node.log().contains("a guessed password"));
}
