//! Tests the Connect protocol over HTTP/1.1, and gRPC's multi-address targets, on bare sockets.

use std::io::Read as _;

use flate2::read::{GzDecoder, GzEncoder};
use onsale_grpc::Config;
use onsale_proto::channel::v1::PlaceHoldResponse;
use prost::Message as _;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

use super::fixture::{EVENT, TestNode};
use super::selling::{best, new_hold};

const HOLD: &str = "/onsale.channel.v1.SalesService/PlaceHold";
const CONFIRM: &str = "/onsale.channel.v1.SalesService/ConfirmHold?style=plain";

/// One connection, which must survive every refusal.
struct Client {
    socket: BufReader<TcpStream>,
    authorization: String,
}

struct Reply {
    head: String,
    body: Vec<u8>,
}

impl Client {
    async fn open(node: &TestNode) -> Client {
        let address = node.endpoint.uri().authority().unwrap().as_str();
        let socket = TcpStream::connect(address).await.unwrap();
        socket.set_nodelay(true).unwrap();
        let headers = node.auth(()).metadata().clone().into_headers();
        Client { socket: BufReader::new(socket), authorization: headers["authorization"].to_str().unwrap().to_owned() }
    }

    /// `header` comes first, so it takes precedence over the usual ones.
    async fn send_head(&mut self, path: &str, header: &str, length: usize) {
        let header = if header.is_empty() { "accept: */*" } else { header };
        let head = format!(
            "POST {path} HTTP/1.1\r\n{header}\r\nhost: a\r\nauthorization: {}\r\n\
             content-type: application/json; charset=UTF-8\r\ncontent-length: {length}\r\n\r\n",
            self.authorization
        );
        self.socket.write_all(head.as_bytes()).await.unwrap();
    }

    async fn reply(&mut self) -> Reply {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            assert_ne!(self.socket.read_line(&mut head).await.unwrap(), 0);
        }
        let length = head.lines().find_map(|it| it.strip_prefix("content-length: "));
        let mut body = vec![0; length.unwrap().parse().unwrap()];
        self.socket.read_exact(&mut body).await.unwrap();
        Reply { head, body }
    }

    async fn post(&mut self, path: &str, header: &str, body: &[u8]) -> Reply {
        self.send_head(path, header, body.len()).await;
        self.socket.write_all(body).await.unwrap();
        self.reply().await
    }
}

impl Reply {
    #[track_caller]
    fn json(&self, status: u16) -> Value {
        let body: Value = serde_json::from_slice(&self.body).unwrap();
        assert_eq!(self.head[9..12], status.to_string(), "{body}");
        body
    }
}

fn new_key(node: &TestNode) -> String {
    uuid::Uuid::from_slice(&node.key()).unwrap().to_string()
}

fn hold(node: &TestNode) -> Vec<u8> {
    let lines = json!([{ "seats": { "seats": [{ "section": 0, "seat": 0 }] } }]);
    let request = json!({ "eventId": EVENT, "idempotency_key": new_key(node), "lines": lines });
    request.to_string().into_bytes()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut compressed = Vec::new();
    GzEncoder::new(bytes, flate2::Compression::fast()).read_to_end(&mut compressed).unwrap();
    compressed
}

#[tokio::test]
async fn json_and_protobuf_sell_and_are_metered() {
    let node = TestNode::open(2, 1).await;
    let mut client = Client::open(&node).await;
    let held = client.post(HOLD, "content-encoding: gzip", &gzip(&hold(&node))).await.json(200);
    assert_eq!(held["seats"], json!([{ "section": 0, "first": 0, "count": 1 }]));
    let key = new_key(&node);
    let confirm =
        json!({ "event_id": EVENT, "idempotency_key": key, "hold_id": held["holdId"], "payment_reference": "p" });
    let order = client.post(CONFIRM, "", confirm.to_string().as_bytes()).await;
    assert_eq!(order.json(200)["order_id"], key);

    let taken = client.post(HOLD, "", &hold(&node)).await.json(400);
    assert_eq!(taken["code"], "failed_precondition");
    assert_eq!(taken["retry"], "with_other_seats");
    assert_eq!(taken["details"][0]["debug"]["reason"], "SEAT_TAKEN");

    let request = new_hold(&node, best(2)).encode_to_vec();
    let held = client.post(HOLD, "content-type: application/proto", &request).await;
    assert_eq!(PlaceHoldResponse::decode(&*held.body).unwrap().seats[0].count, 2);
    assert!(node.scrape().contains("onsale_rpc_seconds_count{method=\"place_hold\"} 3"));
    node.shut_down().await;
}

#[tokio::test]
async fn every_unary_method_checks_the_key_before_the_body_and_then_its_fields() {
    let node = TestNode::open(1, 1).await;
    let mut client = Client::open(&node).await;
    for method in onsale_proto::PARTNER_METHODS {
        let reply = client.post(method.path, "", br#"{"misspelt":1}"#).await;
        if method.is_stream {
            assert_eq!(reply.json(501)["code"], "unimplemented");
            continue;
        }
        let message = reply.json(400)["message"].to_string();
        assert!(message.contains("misspelt: is not a field"), "{message}");
        client.send_head(method.path, "authorization: Bearer wrong", 2).await;
        assert_eq!(client.reply().await.json(401)["code"], "unauthenticated");
        client.socket.write_all(b"{}").await.unwrap();
    }
}

#[tokio::test]
async fn unusable_requests_are_refused_without_effect() {
    let config = Config { message_bytes_max: 1000, ..Config::default() };
    let node = TestNode::open_with(config, Default::default(), 1, 1).await;
    let mut client = Client::open(&node).await;
    let (entries, valid, large) = (node.entries(), hold(&node), vec![b' '; 50_000]);
    let compressed = gzip(&large);
    for (path, header, body, status, reason) in [
        (HOLD, "", &large, 400, "TOO_LARGE"),
        (HOLD, "content-encoding: gzip", &compressed, 400, "TOO_LARGE"),
        (HOLD, "content-encoding: gzip", &valid, 400, "BAD_REQUEST"),
        (HOLD, "content-encoding: br", &valid, 501, "ENCODING_UNKNOWN"),
        (HOLD, "content-type: text/plain", &valid, 415, "BAD_REQUEST"),
        (HOLD, "connect-timeout-ms: 1s", &valid, 400, "BAD_REQUEST"),
        (HOLD, "connect-protocol-version: 2", &valid, 400, "BAD_REQUEST"),
        ("/v1/events", "", &valid, 404, "UNKNOWN_METHOD"),
        ("/grpc.health.v1.Health/Check", "", &large, 400, "TOO_LARGE"),
    ] {
        let error = client.post(path, header, body).await.json(status);
        assert_eq!([&error["reason"], &error["retry"]], [reason, "never"], "{header}");
    }
    assert_eq!(node.entries(), entries);
}

#[tokio::test]
async fn timeout_and_rate_limit_ask_for_the_same_request() {
    let config = Config { calls_per_s: 1, ..Config::default() };
    let node = TestNode::open_with(config, Default::default(), 1, 1).await;
    let mut client = Client::open(&node).await;
    client.send_head(HOLD, "connect-timeout-ms: 20", 2).await;
    assert_eq!(client.reply().await.json(504)["retry"], "same_request");
    client.socket.write_all(b"{}").await.unwrap();

    let request = hold(&node);
    for _ in 0..100 {
        let reply = client.post(HOLD, "", &request).await;
        if reply.head.contains("retry-after: ") {
            return assert_eq!(reply.json(429)["retry"], "same_request");
        }
    }
    panic!("the rate limit was not applied");
}

#[tokio::test]
async fn large_response_is_compressed_on_request() {
    let node = TestNode::open(400, 1).await;
    let mut client = Client::open(&node).await;
    let path = "/onsale.channel.v1.SeatsService/GetSeats";
    let request = json!({ "event_id": EVENT }).to_string().into_bytes();
    let plain = client.post(path, "accept-encoding: gzip;q=0", &request).await;
    let compressed = client.post(path, "accept-encoding: br, gzip", &request).await;
    let inflated: Value = serde_json::from_reader(GzDecoder::new(&*compressed.body)).unwrap();
    assert_eq!(inflated, plain.json(200));
}

#[tokio::test]
async fn repeated_seat_map_keeps_its_encoding_and_needs_a_key() {
    let node = TestNode::open(400, 1).await;
    let mut client = Client::open(&node).await;
    let path = "/onsale.channel.v1.CatalogueService/GetSeatMap";
    let request = json!({ "event_id": EVENT }).to_string().into_bytes();
    let first = client.post(path, "", &request).await.json(200);
    for _ in 0..2 {
        assert_eq!(client.post(path, "", &request).await.json(200), first);
        let compressed = client.post(path, "accept-encoding: gzip", &request).await;
        assert!(compressed.head.contains("content-encoding: gzip"));
        assert_eq!(serde_json::from_reader::<_, Value>(GzDecoder::new(&*compressed.body)).unwrap(), first);
        let plain = client.post(&format!("{path}?style=plain"), "", &request).await.json(200);
        assert!(plain["seat_map"].is_object() && first["seatMap"].is_object());
    }
    client.post(path, "authorization: Bearer wrong", &request).await.json(401);
}

#[tokio::test]
async fn grpc_call_with_several_addresses_as_its_authority_is_answered() {
    const HEADERS: u8 = 1;
    let node = TestNode::open(1, 1).await;
    let mut socket = Client::open(&node).await.socket;
    // HPACK for POST, http, the path /, the authority and the content type.
    let fields = b"\x83\x86\x84\x40\x0a:authority\x17127.0.0.1:1,127.0.0.1:2\x5f\x10application/grpc";
    let mut request = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0".to_vec();
    request.extend([0, 0, fields.len() as u8, HEADERS, 5, 0, 0, 0, 1]);
    request.extend(fields);
    socket.write_all(&request).await.unwrap();
    let mut head = [0; 9];
    // Skip the frames of stream 0, which is the connection itself.
    while head[8] == 0 {
        socket.read_exact(&mut head).await.unwrap();
        let mut payload = vec![0; u16::from_be_bytes([head[1], head[2]]).into()];
        socket.read_exact(&mut payload).await.unwrap();
    }
    assert_eq!(head[3], HEADERS);
}

#[tokio::test]
async fn http2_post_without_a_content_type_is_refused() {
    use tonic::codegen::{Service as _, http};

    let node = TestNode::open(1, 1).await;
    let mut channel = node.endpoint.connect().await.unwrap();
    std::future::poll_fn(|cx| channel.poll_ready(cx)).await.unwrap();
    let request = http::Request::post(HOLD).body(tonic::body::Body::empty()).unwrap();
    assert_eq!(channel.call(request).await.unwrap().status(), 415);
}
