//! Tests forwarding to another node over working, unresponsive and broken connections.
//!
//! A `Script` is a fake router that handles each batch with its next `Step`. `local` is the gateway's own node, and
//! `owner` the node that leads the sale. `Step::Remote(2)` routes to node 2.

use tonic::transport::{Endpoint, Server};

use super::*;

/// Starts a peer that serves `owner`'s sales, and returns a channel to it. Aborting the task disconnects it.
fn peer(owner: &Arc<Script>) -> (PeerChannel, tokio::task::JoinHandle<()>) {
    let (client, mut proxy_in) = tokio::io::duplex(1 << 20);
    let (mut proxy_out, server) = tokio::io::duplex(1 << 20);
    let service = Forwarding::service(owner.clone(), &Config::default(), tracer(0.0, 0).0);
    let wire = tokio::spawn(async move {
        let _ = tokio::io::copy_bidirectional(&mut proxy_in, &mut proxy_out).await;
    });
    tokio::spawn(async move {
        let once = tokio_stream::once(Ok::<_, std::io::Error>(server));
        let _ = Server::builder()
            .add_service(service)
            .serve_with_incoming(futures::StreamExt::chain(once, futures::stream::pending()))
            .await;
    });
    let client = Mutex::new(Some(client));
    let connector = tower::service_fn(move |_: tonic::codegen::http::Uri| {
        let client = client.lock().unwrap().take();
        async move { client.map(hyper_util::rt::TokioIo::new).ok_or_else(|| std::io::Error::other("the peer is gone")) }
    });
    let channel = Endpoint::from_static("http://peer").connect_with_connector_lazy(connector);
    (boxed(channel), wire)
}

#[tokio::test]
async fn calls_reach_the_owner_on_another_node() {
    let owner = Script::new([
        Step::Answers(vec![done(), rejected(Rejection::UnknownHold)]),
        Step::NoLeader,
        Step::Answers(vec![done()]),
    ]);
    let local = Script::new([Step::Remote(2), Step::Remote(2), Step::Remote(2)]);
    let (channel, _wire) = peer(&owner);
    *local.peer.lock().unwrap() = Some(channel);
    let gateway = gateway(&local);
    assert_eq!(send(&gateway, &[1, 2], WAIT).await, [(1, done()), (2, rejected(Rejection::UnknownHold))]);
    // The peer briefly loses leadership, so the gateway routes the call again.
    assert_eq!(send(&gateway, &[3], WAIT).await, [(3, done())]);
    assert_eq!(owner.batches(), [vec![1, 2], vec![3], vec![3]]);
}

/// A node that loses its data directory keeps its ID, but needs a new channel.
#[tokio::test]
async fn link_reconnects_to_a_replaced_node() {
    let before = Script::new([Step::Answers(vec![done()])]);
    let after = Script::new([Step::Answers(vec![done()])]);
    let local = Script::new(std::iter::repeat_with(|| Step::Remote(2)).take(1000));
    let (channel, wire) = peer(&before);
    *local.peer.lock().unwrap() = Some(channel);
    let gateway = gateway(&local);
    assert_eq!(send(&gateway, &[1], WAIT).await, [(1, done())]);
    wire.abort();
    let _ = wire.await;
    let (channel, _wire) = peer(&after);
    *local.peer.lock().unwrap() = Some(channel);
    assert_eq!(send(&gateway, &[2], WAIT).await, [(2, done())]);
    assert_eq!(after.batches(), [vec![2]]);
}

#[tokio::test]
async fn busy_metric_names_the_limit_that_was_hit() {
    let owner = Script::new([Step::Full]);
    let local = Script::new([Step::Full, Step::Remote(2), Step::Remote(3), Step::Answers(vec![done()])]);
    let (channel, _wire) = peer(&owner);
    *local.peer.lock().unwrap() = Some(channel);
    let config = Config { link_calls_max: 2, ..Config::default() };
    let (gateway, registry) = with_metrics(config, &local);
    // The first batch meets a full local queue, and the second a full remote one, which add to the same counter. The
    // third exceeds the link's limit of two calls.
    for (ids, bound, expected) in
        [(vec![1], "owner_queue", 1.0), (vec![2, 3], "owner_queue", 3.0), (vec![4, 5, 6], "link", 3.0)]
    {
        for (_, answer) in send(&gateway, &ids, WAIT).await {
            let busy = FailureReason::Busy;
            assert!(matches!(answer, Answer::Failed { reason, .. } if reason == busy));
        }
        let series = format!("onsale_gateway_busy_calls_total{{bound=\"{bound}\"}}");
        assert_eq!(metric(&registry, &series), expected, "{ids:?}");
    }
}

#[tokio::test]
async fn a_peer_that_falls_silent_leaves_the_outcome_unknown() {
    let owner = Script::new([Step::Silence]);
    let local = Script::new([Step::Remote(2)]);
    let (channel, _wire) = peer(&owner);
    *local.peer.lock().unwrap() = Some(channel);
    let wait = Duration::from_millis(500);
    let answers = send(&gateway(&local), &[1], wait).await;
    assert_eq!(answers, [(1, Answer::Unknown)]);
}

#[tokio::test]
async fn a_peer_that_cannot_be_reached_is_a_certain_failure() {
    let local = Script::new([Step::Remote(2), Step::Answers(vec![done()])]);
    let refusing = tower::service_fn(|_: tonic::codegen::http::Uri| async {
        Err::<hyper_util::rt::TokioIo<tokio::io::DuplexStream>, _>(std::io::Error::other("down"))
    });
    let channel = Endpoint::from_static("http://peer").connect_with_connector_lazy(refusing);
    *local.peer.lock().unwrap() = Some(boxed(channel));
    assert_eq!(send(&gateway(&local), &[1], WAIT).await, [(1, done())]);
    assert_eq!(local.batches().len(), 2);
}

/// During a partition, a connection attempt can hang until its own timeout.
#[tokio::test(start_paused = true)]
async fn hanging_connection_fails_calls_at_their_deadlines() {
    let local = Script::new(std::iter::repeat_with(|| Step::Remote(2)).take(1000));
    let hanging = tower::service_fn(|_: tonic::codegen::http::Uri| {
        std::future::pending::<Result<hyper_util::rt::TokioIo<tokio::io::DuplexStream>, std::io::Error>>()
    });
    let channel = Endpoint::from_static("http://peer").connect_with_connector_lazy(hanging);
    *local.peer.lock().unwrap() = Some(boxed(channel));
    let gateway = gateway(&local);
    let waits = [30, 700, 1_050, 1_900].map(Duration::from_millis);
    let checks = waits.map(async |wait| {
        let started = Instant::now();
        let answers = send_concurrently(&gateway, &[7], wait).await;
        assert!(matches!(answers[..], [(7, Answer::Failed { .. })]), "{answers:?}");
        let late = started.elapsed().saturating_sub(wait);
        assert!(late <= Duration::from_millis(150), "{late:?} after {wait:?}");
    });
    futures::future::join_all(checks).await;
    assert_eq!(gateway.calls_in_flight(), 0);
}
