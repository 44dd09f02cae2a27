//! A request that only another node can answer is forwarded to that node, at most once. An error's details are in its
//! field `in_the_way`.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use onsale_server::config::Config;
use onsale_tools::local::LocalCluster;

use crate::admin::client::{ApiCall, create_event, get, post, until};
use crate::admin::{CLUSTER, HALL, start};

/// Returns the indices of the event's leader and of one other node.
fn leader_and_other(cluster: &LocalCluster, event: u64) -> (usize, usize) {
    let path = format!("/v1/events/{event}");
    let response = ApiCall::new(cluster, "GET", &path).send_to(&cluster.nodes()[0].http_address);
    let leader = response.json()["leader"].as_u64().unwrap();
    let index = cluster.index_of(leader).unwrap();
    (index, (index + 1) % cluster.nodes().len())
}

#[test]
fn request_is_forwarded_at_most_once() {
    let event = create_event("Otello");
    let path = format!("/v1/events/{event}");
    let (leader, other) = leader_and_other(&CLUSTER, event);
    for node in [leader, other] {
        assert_eq!(get(&path).send(node).json()["name"], "Otello");
        // Errors are relayed unchanged.
        let closed = post(&format!("{path}/resume"), "").send(node);
        assert_eq!(closed.problem_reason(), "PHASE_FORBIDS");
        let behind = get(&format!("{path}/changes?from=999")).send(node);
        assert_eq!(behind.problem_reason(), "CONFLICT");
    }
    // A request that has already been forwarded is not forwarded again.
    let second = get(&path).header("x-onsale-hop", "1").send(other);
    assert_eq!(second.problem_reason(), "NO_LEADER");
    assert_eq!(second.json()["retry"], "later");
    let change = post(&format!("{path}/release"), "").header("x-onsale-hop", "1").send(other);
    assert_eq!(change.problem_reason(), "NO_LEADER");
    assert!(change.json()["in_the_way"]["idempotency_key"].is_string());
}

#[test]
fn forwarded_response_without_a_body_ends_with_its_headers() {
    let event = create_event("Falstaff");
    let (_, other) = leader_and_other(&CLUSTER, event);
    let address = &CLUSTER.nodes()[other].http_address;
    let key = CLUSTER.operator_key();
    let headers = format!("host: {address}\r\nauthorization: Bearer {key}\r\nif-none-match: *\r\nconnection: close");
    let responses = [("GET", "/layout"), ("DELETE", "")].map(|(method, rest)| {
        let request = format!("{method} /v1/events/{event}{rest} HTTP/1.1\r\n{headers}\r\n\r\n");
        let (mut stream, mut response) = (TcpStream::connect(address).unwrap(), String::new());
        stream.write_all(request.as_bytes()).unwrap();
        stream.read_to_string(&mut response).unwrap();
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        format!("{} {body:?}", &head[..12])
    });
    assert_eq!(responses, [r#"HTTP/1.1 304 """#, r#"HTTP/1.1 204 """#]);
}

#[test]
fn any_node_knows_that_an_id_is_in_no_event() {
    let event = create_event("Fidelio");
    let (_, other) = leader_and_other(&CLUSTER, event);
    for (kind, unknown) in [("orders", "UNKNOWN_ORDER"), ("holds", "UNKNOWN_HOLD")] {
        let path = format!("/v1/{kind}/00000000-0000-0000-0000-0000000000ff");
        let reason = until("the indexes are built", || {
            Some(get(&path).send(other).problem_reason()).filter(|reason| reason != "NOT_READY")
        });
        assert_eq!(reason, unknown);
    }
}

#[test]
fn forwarded_request_keeps_its_trace_id() {
    let event = create_event("Manon");
    let (_, other) = leader_and_other(&CLUSTER, event);
    let parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    let path = format!("/v1/events/{event}");
    let response = get(&path).header("traceparent", parent).send(other);
    assert_eq!(response.status, 200);
    let header = response.header("traceparent");
    assert!(header.starts_with(&parent[..36]), "{header}");
}

#[test]
fn error_names_the_unreachable_node() {
    let mut base = Config::default();
    base.cluster.replicas = 1;
    let mut cluster = start(3, base);
    let create = ApiCall::new(&cluster, "POST", "/v1/events?name=Aida&dedupe=true").body(HALL);
    let created = create.send_to(&cluster.nodes()[0].http_address).json();
    let event = created["event_id"].as_u64().unwrap();
    let (leader, other) = leader_and_other(&cluster, event);
    let id = cluster.nodes()[leader].id.to_string();
    cluster.kill(leader);
    let path = format!("/v1/events/{event}");
    let response = ApiCall::new(&cluster, "GET", &path).send_to(&cluster.nodes()[other].http_address);
    assert_eq!(response.problem_reason(), "NODE_UNREACHABLE");
    assert_eq!(response.json()["in_the_way"]["node_id"], id);
}

#[test]
fn shutdown_ends_open_feeds() {
    let mut cluster = start(1, Config::default());
    let address = cluster.nodes()[0].http_address.clone();
    let create = ApiCall::new(&cluster, "POST", "/v1/events?name=Aida&dedupe=true").body(HALL);
    let created = create.send_to(&address).json();
    let revision = &created["revision"];
    let path = format!("/v1/events/{}/changes?from={revision}", created["event_id"]);
    // A feed sends its response headers together with its first bytes.
    let mut feed = ApiCall::new(&cluster, "GET", &path).stream(&address);
    cluster.terminate(0, Duration::from_secs(20)).unwrap();
    let body = feed.body_mut().read_to_string().expect("the feed ends");
    assert!(body.starts_with(": connected\n\n"), "{body}");
}

#[test]
fn linearizable_read_needs_a_majority() {
    let mut cluster = start(3, Config::default());
    let event = until("an event is created", || {
        let create = ApiCall::new(&cluster, "POST", "/v1/events?name=Aida&dedupe=true").body(HALL);
        create.send_to(&cluster.nodes()[0].http_address).json()["event_id"].as_u64()
    });
    cluster.api().command(event, "open").unwrap();
    let read = |cluster: &LocalCluster, node: usize, query: &str| {
        ApiCall::new(cluster, "GET", &format!("/v1/events/{event}?{query}"))
            .send_to(&cluster.nodes()[node].http_address)
    };
    for node in 0..3 {
        let response =
            until("a leader answers", || Some(read(&cluster, node, "linearizable=true")).filter(|it| it.status == 200));
        assert_eq!(response.json()["phase"], "open");
    }
    until("other parameters are ignored", || (read(&cluster, 0, "_=1").status == 200).then_some(()));
    cluster.kill(1);
    cluster.kill(2);
    let problem = read(&cluster, 0, "linearizable=true").problem_reason();
    assert!(problem == "NO_LEADER" || problem == "NODE_UNREACHABLE", "{problem}");
}
