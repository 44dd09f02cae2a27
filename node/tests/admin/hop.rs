//! The one hop: a call that only another node can answer is passed on to it, once.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use onsale::config::Config;
use tools::local::Local;

use crate::admin::ask::{Asked, event, get, post, until};
use crate::admin::{CLUSTER, HALL, start};

/// The nodes that answer with what another knows, beside the one that knows it.
fn leader_and_another(cluster: &Local, event: u64) -> (usize, usize) {
    let path = format!("/v1/events/{event}");
    let shown = Asked::by(cluster, "GET", &path).send_to(&cluster.nodes()[0].http_address);
    let leader = shown.json()["leader"].as_u64().expect("has a leader");
    let index = cluster.index_of(leader).expect("is one of them");
    (index, (index + 1) % cluster.nodes().len())
}

#[test]
fn a_call_only_another_node_can_answer_is_passed_on_once() {
    let event = event("Otello");
    let path = format!("/v1/events/{event}");
    let (leader, another) = leader_and_another(&CLUSTER, event);
    for node in [leader, another] {
        assert_eq!(get(&path).send(node).json()["name"], "Otello");
        // Problems come through as they are.
        let closed = post(&format!("{path}/resume"), "").send(node);
        assert_eq!(closed.problem(), "PHASE_FORBIDS");
        let behind = get(&format!("{path}/changes?from=999")).send(node);
        assert_eq!(behind.problem(), "CONFLICT");
    }
    // What has come over a hop goes no further.
    let second = get(&path).header("x-onsale-hop", "1").send(another);
    assert_eq!(second.problem(), "NO_LEADER");
    assert_eq!(second.json()["retry"], "later");
    let change = post(&format!("{path}/release"), "")
        .header("x-onsale-hop", "1")
        .send(another);
    assert_eq!(change.problem(), "NO_LEADER");
    assert!(change.json()["in_the_way"]["idempotency_key"].is_string());
}

#[test]
fn forwarded_response_without_a_body_ends_with_its_headers() {
    let event = event("Falstaff");
    let (_, another) = leader_and_another(&CLUSTER, event);
    let (address, key) = (
        &CLUSTER.nodes()[another].http_address,
        CLUSTER.operator_key(),
    );
    let headers = format!(
        "host: {address}\r\nauthorization: Bearer {key}\r\nif-none-match: *\r\nconnection: close"
    );
    let responses = [("GET", "/layout"), ("DELETE", "")].map(|(method, rest)| {
        let request = format!("{method} /v1/events/{event}{rest} HTTP/1.1\r\n{headers}\r\n\r\n");
        let (mut stream, mut response) = (TcpStream::connect(address).unwrap(), String::new());
        stream.write_all(request.as_bytes()).unwrap();
        stream.read_to_string(&mut response).unwrap();
        let (head, body) = response.split_once("\r\n\r\n").expect("has a head");
        format!("{} {body:?}", &head[..12])
    });
    assert_eq!(responses, [r#"HTTP/1.1 304 """#, r#"HTTP/1.1 204 """#]);
}

#[test]
fn what_an_index_lacks_may_be_on_the_nodes_it_names() {
    let event = event("Fidelio");
    let (leader, another) = leader_and_another(&CLUSTER, event);
    let leader = CLUSTER.nodes()[leader].id.to_string();
    for kind in ["orders", "holds"] {
        let path = format!("/v1/{kind}/00000000-0000-0000-0000-0000000000ff");
        let nodes = until("the index is built", || {
            let absent = get(&path).send(another);
            assert_eq!(absent.problem(), "NOT_READY");
            let nodes = &absent.json()["in_the_way"]["nodes"];
            nodes.as_str().map(str::to_owned)
        });
        assert!(nodes.contains(&leader), "{nodes} but not {leader}");
    }
}

#[test]
fn a_traced_call_is_one_trace_on_both_nodes() {
    let event = event("Manon");
    let (_, another) = leader_and_another(&CLUSTER, event);
    let asked = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    let path = format!("/v1/events/{event}");
    let answer = get(&path).header("traceparent", asked).send(another);
    assert_eq!(answer.status, 200);
    let (told, asked) = (answer.header("traceparent"), &asked[..36]);
    assert!(told.starts_with(asked), "{told}");
}

#[test]
fn a_node_that_cannot_be_reached_is_named() {
    let mut base = Config::default();
    base.cluster.replicas = 1;
    let mut cluster = start(3, base);
    let create = Asked::by(&cluster, "POST", "/v1/events?name=Aida&dedupe=true").body(HALL);
    let created = create.send_to(&cluster.nodes()[0].http_address).json();
    let event = created["event_id"].as_u64().expect("has an id");
    let (leader, another) = leader_and_another(&cluster, event);
    let id = cluster.nodes()[leader].id.to_string();
    cluster.kill(leader);
    let path = format!("/v1/events/{event}");
    let answer = Asked::by(&cluster, "GET", &path).send_to(&cluster.nodes()[another].http_address);
    assert_eq!(answer.problem(), "NODE_UNREACHABLE");
    assert_eq!(answer.json()["in_the_way"]["node_id"], id);
}

#[test]
fn a_node_that_leaves_ends_its_feeds() {
    let mut cluster = start(1, Config::default());
    let address = cluster.nodes()[0].http_address.clone();
    let create = Asked::by(&cluster, "POST", "/v1/events?name=Aida&dedupe=true").body(HALL);
    let created = create.send_to(&address).json();
    let revision = &created["revision"];
    let path = format!("/v1/events/{}/changes?from={revision}", created["event_id"]);
    // The head of a feed's answer comes with its first bytes.
    let mut feed = Asked::by(&cluster, "GET", &path).begin(&address);
    let ended = cluster.terminate(0, Duration::from_secs(20));
    ended.expect("ends by itself");
    let told = feed
        .body_mut()
        .read_to_string()
        .expect("is read to its end");
    assert!(told.starts_with(": connected\n\n"), "{told}");
}

#[test]
fn a_proved_read_of_an_event_needs_a_majority() {
    let mut cluster = start(3, Config::default());
    let event = until("an event is created", || {
        let create = Asked::by(&cluster, "POST", "/v1/events?name=Aida&dedupe=true").body(HALL);
        create.send_to(&cluster.nodes()[0].http_address).json()["event_id"].as_u64()
    });
    cluster.api().command(event, "open").expect("opens");
    let read = |cluster: &Local, node: usize, query: &str| {
        Asked::by(cluster, "GET", &format!("/v1/events/{event}?{query}"))
            .send_to(&cluster.nodes()[node].http_address)
    };
    for node in 0..3 {
        let shown = until("a leader answers", || {
            Some(read(&cluster, node, "linearizable=true")).filter(|shown| shown.status == 200)
        });
        assert_eq!(shown.json()["phase"], "open");
    }
    until("other parameters are ignored", || {
        (read(&cluster, 0, "_=1").status == 200).then_some(())
    });
    cluster.kill(1);
    cluster.kill(2);
    let problem = read(&cluster, 0, "linearizable=true").problem();
    assert!(
        problem == "NO_LEADER" || problem == "NODE_UNREACHABLE",
        "{problem}"
    );
}
