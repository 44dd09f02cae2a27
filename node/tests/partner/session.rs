//! Tests the session stream: floods, malformed calls, deadlines and revoked keys.
//!
//! A session carries *nested* calls, which are protobuf messages, and *packed* calls in a compact binary format.

use std::collections::HashMap;
use std::time::Duration;

use bytes::Bytes;
use onsale_actors::codec::answer::{Answer, decode};
use onsale_core::rejection::Rejection;
use onsale_grpc::Config;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use onsale_proto::channel::v1::session_call::Call;
use onsale_proto::channel::v1::session_result::Result as Outcome;
use onsale_proto::channel::v1::session_service_client::SessionServiceClient;
use onsale_proto::channel::v1::*;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Code, Streaming};

use super::fixture::{EVENT, TestNode};
use super::selling::{best, new_hold};

/// A partner's end of a session.
pub struct Session {
    requests: mpsc::Sender<SessionRequest>,
    pub responses: Streaming<SessionResponse>,
}

impl Session {
    pub async fn open(node: &TestNode) -> Session {
        Session::open_as(0, node, node.channel.clone(), None).await
    }

    async fn open_as(partner: usize, node: &TestNode, connection: Channel, timeout: Option<Duration>) -> Session {
        let (requests, outgoing) = mpsc::channel(16);
        let mut request = node.auth_as(partner, ReceiverStream::new(outgoing));
        if let Some(timeout) = timeout {
            request.set_timeout(timeout);
        }
        let responses = SessionServiceClient::new(connection).session(request).await.unwrap().into_inner();
        Session { requests, responses }
    }

    pub async fn send(&self, calls: Vec<SessionCall>, packed: Vec<u8>) {
        let request = SessionRequest { calls, packed: packed.into() };
        self.requests.send(request).await.unwrap();
    }

    /// Waits for exactly `packed` answers to packed calls and `nested` results of nested calls.
    pub async fn receive(&mut self, packed: usize, nested: usize) -> (Vec<(u32, Answer)>, Vec<SessionResult>) {
        let (mut answers, mut results) = (Vec::new(), Vec::new());
        while answers.len() < packed || results.len() < nested {
            let response = self.responses.message().await.unwrap().unwrap();
            answers.extend(decode(&response.packed).map(|(call_id, answer, _)| (call_id, answer)));
            results.extend(response.results);
        }
        assert_eq!((answers.len(), results.len()), (packed, nested));
        (answers, results)
    }
}

fn is_done(answer: &Answer) -> bool {
    matches!(answer, Answer::Done { .. })
}

fn failed_with(answer: &Answer, expected: FailureReason) -> bool {
    matches!(answer, Answer::Failed { reason, .. } if *reason == expected)
}

const PLACE_HOLD: u8 = 1;
const CONFIRM_HOLD: u8 = 4;

/// Encodes a packed call: a 32-byte header, followed by the body.
fn pack(kind: u8, call_id: u32, key: &[u8], body: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    bytes.extend((32 + body.len() as u16).to_le_bytes());
    bytes.extend([kind, 0]);
    bytes.extend(call_id.to_le_bytes());
    bytes.extend(EVENT.to_le_bytes());
    bytes.extend(key);
    bytes.extend(body);
    bytes
}

/// Encodes a packed hold of the best seat. The idempotency key is also the hold's ID.
pub fn hold_one(call_id: u32, key: &Bytes) -> Vec<u8> {
    let mut body = key.to_vec();
    body.extend([7; 16]); // buyer
    body.extend(60_u32.to_le_bytes()); // lifetime in seconds
    body.extend([1, 2]); // one line, of the kind "best available"
    body.extend(1_u16.to_le_bytes()); // quantity
    body.extend(u16::MAX.to_le_bytes()); // any category
    body.extend([0, 0]); // no flags, no sections
    pack(PLACE_HOLD, call_id, key, &body)
}

/// Encodes a packed confirmation. `key` is also the order's ID, and the payment reference is length-prefixed.
fn confirm(call_id: u32, key: &[u8], hold: &[u8]) -> Vec<u8> {
    let body = [hold, key, &[3], b"pay"].concat();
    pack(CONFIRM_HOLD, call_id, key, &body)
}

#[tokio::test]
async fn packed_and_nested_calls_can_be_mixed() {
    let node = TestNode::open(10, 5).await;
    let mut session = Session::open(&node).await;
    let keys: Vec<Bytes> = (0..50).map(|_| node.key()).collect();
    let packed = (0..).zip(&keys).flat_map(|(id, key)| hold_one(id, key)).collect();
    let nested = vec![
        SessionCall { call_id: 100, call: Some(Call::PlaceHold(new_hold(&node, best(2)))) },
        SessionCall { call_id: 101, call: Some(Call::PlaceHold(new_hold(&node, best(0)))) },
        SessionCall { call_id: 102, call: None },
    ];
    session.send(nested, packed).await;
    let (answers, results) = session.receive(50, 3).await;
    let mut seats = std::collections::HashSet::new();
    for (call_id, answer) in &answers {
        let Answer::Done { done, log_index } = answer else {
            panic!("{call_id}: {answer:?}");
        };
        assert!(*log_index > 0 && done.deadline_ms > 0);
        let run = done.seats.as_slice()[0];
        assert_eq!(run.count, 1);
        assert!(seats.insert((run.section, run.first)), "seat held twice");
    }
    let results: HashMap<_, _> = results.into_iter().map(|r| (r.call_id, r.result)).collect();
    assert!(matches!(&results[&100], Some(Outcome::Done(done)) if done.seats[0].count == 2));
    for (call_id, detail) in [(101, "lines[0].quantity: must be 1"), (102, "")] {
        let Some(Outcome::Failed(failed)) = &results[&call_id] else {
            panic!("{results:?}");
        };
        assert_eq!(failed.reason(), FailureReason::BadRequest);
        assert!(failed.detail.contains(detail), "{}", failed.detail);
    }

    // A repeated confirmation with the same key gets the same answer.
    let confirm_key = node.key();
    let packed =
        [confirm(1, &confirm_key, &keys[0]), confirm(2, &confirm_key, &keys[0]), confirm(3, &node.key(), &node.key())]
            .concat();
    session.send(vec![], packed).await;
    let (answers, _) = session.receive(3, 0).await;
    let answers: HashMap<_, _> = answers.into_iter().collect();
    let (Answer::Done { done: first, .. }, Answer::Done { done: second, .. }) = (&answers[&1], &answers[&2]) else {
        panic!("{answers:?}");
    };
    assert_eq!(first, second);
    assert!(matches!(answers[&3], Answer::Rejected { rejection: Rejection::UnknownHold, .. }));
}

/// Some libraries send each message in a separate frame. HTTP/2 counts small unread frames, and too many of them close
/// the connection with all its streams.
#[tokio::test]
async fn small_messages_wait_for_slow_readers() {
    const CALLS: u32 = 12_000;
    let node = TestNode::open(1, 5).await;
    let connection = node.connect_slowly().await;
    let (mut sessions, mut writers) = (Vec::new(), Vec::new());
    for _ in 0..3 {
        let session = Session::open_as(0, &node, connection.clone(), None).await;
        let requests = session.requests.clone();
        sessions.push(session);
        writers.push(tokio::spawn(async move {
            for call_id in 0..CALLS {
                let join = JoinRequest { event_id: EVENT, visitor: vec![7; 16].into(), ..JoinRequest::default() };
                let call = Some(Call::Join(join));
                let request =
                    SessionRequest { calls: vec![SessionCall { call_id, call }], ..SessionRequest::default() };
                requests.send(request).await.unwrap();
                // Wait until the transport has taken this message, so that it gets its own frame.
                while requests.capacity() < requests.max_capacity() {
                    tokio::task::yield_now().await;
                }
            }
        }));
    }
    // Let the writers fill all buffers before anything is read.
    tokio::time::sleep(Duration::from_millis(1_500)).await;
    for mut session in sessions {
        let (_, results) = session.receive(0, CALLS as usize).await;
        assert_eq!(results.len(), CALLS as usize);
    }
    for writer in writers {
        writer.await.unwrap();
    }
}

#[tokio::test]
async fn a_malformed_call_does_not_end_the_stream() {
    let node = TestNode::open(1, 5).await;
    let mut session = Session::open(&node).await;
    let mut truncated = hold_one(2, &node.key());
    // Drop the body's last byte, and adjust the length in the header to match.
    truncated.truncate(75);
    truncated[0..2].copy_from_slice(&75_u16.to_le_bytes());
    let operator_only = pack(32, 3, &node.key(), &[]);
    let packed = [
        hold_one(1, &node.key()),
        truncated,
        operator_only,
        hold_one(4, &node.key()),
        // Call 5 is shorter than a header, but its ID is readable.
        vec![9, 0, 1, 0, 5, 0, 0, 0],
    ]
    .concat();
    session.send(vec![], packed).await;
    let (answers, _) = session.receive(5, 0).await;
    for (call_id, answer) in answers {
        if matches!(call_id, 1 | 4) {
            assert!(is_done(&answer), "{call_id}");
        } else {
            assert!(failed_with(&answer, FailureReason::BadRequest), "{call_id}");
        }
    }
    session.send(vec![], hold_one(6, &node.key())).await;
    session.receive(1, 0).await;
    // A call that is truncated before its ID does end the stream.
    session.send(vec![], vec![1, 2, 3]).await;
    let status = session.responses.message().await.unwrap_err();
    assert_eq!(status.code(), Code::InvalidArgument);
}

#[tokio::test]
async fn a_flood_is_answered_busy_and_nothing_is_lost() {
    let config = Config { session_calls: 64, ..Config::default() };
    let node = TestNode::open_with(config, onsale_actors::Config::default(), 10, 5).await;
    let mut session = Session::open(&node).await;
    node.set_committing(false);
    let packed = (0..1000).flat_map(|id| hold_one(id, &node.key())).collect();
    session.send(vec![], packed).await;
    let (busy, _) = session.receive(1000 - 64, 0).await;
    for (call_id, answer) in busy {
        assert!(call_id >= 64);
        assert!(
            matches!(answer, Answer::Failed { reason: FailureReason::Busy, retry_after_ms } if retry_after_ms > 0),
            "{answer:?}"
        );
    }
    assert_eq!(node.gateway.calls_in_flight(), 64);
    node.set_committing(true);
    let (done, _) = session.receive(64, 0).await;
    assert!(done.iter().all(|(_, answer)| is_done(answer)));
    assert_eq!(node.gateway.calls_in_flight(), 0);
}

/// Exceeds the allowed burst by two seconds' worth of refusals, caused by both the stream's limit and the sale's.
#[tokio::test]
async fn refused_session_is_throttled_to_the_refusal_rate() {
    const PER_S: u32 = 1_000;
    let config = Config { session_calls: 50, refusals_per_s: PER_S, ..Config::default() };
    let actors_config = onsale_actors::Config { queue_commands: 10, ..onsale_actors::Config::default() };
    let node = TestNode::open_with(config, actors_config, 10, 5).await;
    let mut session = Session::open(&node).await;
    let start = tokio::time::Instant::now();
    for message in 0..30 {
        let packed = (0..100).flat_map(|id| hold_one(message * 100 + id, &node.key()));
        session.send(vec![], packed.collect()).await;
    }
    for (_, answer) in session.receive(3_000, 0).await.0 {
        assert!(failed_with(&answer, FailureReason::Busy), "{answer:?}");
    }
    // The first second's worth is an allowed burst, and the last message's delay comes after its answers.
    let minimum = Duration::from_secs_f64(f64::from(3_000 - PER_S - 100) / f64::from(PER_S));
    assert!(start.elapsed() >= minimum, "{:?}", start.elapsed());
}

/// One partner has half a minute of refusals ahead of it. The other partner must not wait for them.
#[tokio::test]
async fn throttled_session_does_not_slow_other_partners() {
    let config = Config { refusals_per_s: 100, ..Config::default() };
    let actors_config = onsale_actors::Config { queue_commands: 10, ..onsale_actors::Config::default() };
    let node = TestNode::open_with(config, actors_config, 10, 5).await;
    let mut flood = Session::open(&node).await;
    let requests = flood.requests.clone();
    let messages: Vec<Vec<u8>> = (0..30)
        .map(|message| {
            let calls = (0..100).flat_map(|id| hold_one(message * 100 + id, &node.key()));
            calls.collect()
        })
        .collect();
    let sending = tokio::spawn(async move {
        for packed in messages {
            let request = SessionRequest { calls: vec![], packed: packed.into() };
            // The stream closes when the test ends.
            if requests.send(request).await.is_err() {
                return;
            }
        }
    });
    let mut refused = 0;
    while refused < 100 {
        let response = flood.responses.message().await.unwrap();
        refused += decode(&response.unwrap().packed).count();
    }
    let mut other = Session::open_as(1, &node, node.connect().await, None).await;
    // The other partner's batch of 11 overflows the queue of 10 and is refused promptly. Its single call succeeds.
    let many = (0..11).flat_map(|id| hold_one(id, &node.key())).collect();
    other.send(vec![], many).await;
    other.send(vec![], hold_one(11, &node.key())).await;
    let (answers, _) = tokio::select! {
        biased;
        answers = other.receive(12, 0) => answers,
        _ = flood.receive(3_000 - refused, 0) => panic!("the other partner waited for the flood"),
    };
    let done = answers.iter().filter(|(_, answer)| is_done(answer));
    let done: Vec<u32> = done.map(|(call_id, _)| *call_id).collect();
    assert_eq!(done, [11], "{answers:?}");
    sending.abort();
}

#[tokio::test]
async fn sale_with_a_full_queue_answers_busy() {
    let actors_config = onsale_actors::Config { queue_commands: 100, ..onsale_actors::Config::default() };
    let node = TestNode::open_with(Config::default(), actors_config, 10, 5).await;
    let mut session = Session::open(&node).await;
    let packed: Vec<u8> = (0..101).flat_map(|id| hold_one(id, &node.key())).collect();
    session.send(vec![], packed).await;
    for (_, answer) in session.receive(101, 0).await.0 {
        assert!(failed_with(&answer, FailureReason::Busy), "{answer:?}");
    }
}

#[tokio::test]
async fn a_revoked_key_ends_its_streams() {
    let node = TestNode::open(1, 5).await;
    let mut session = Session::open(&node).await;
    session.send(vec![], hold_one(1, &node.key())).await;
    session.receive(1, 0).await;
    let mut seats = SeatsServiceClient::new(node.channel.clone())
        .watch_seats(node.auth(WatchSeatsRequest { event_id: EVENT, from_revision: 0 }))
        .await
        .unwrap()
        .into_inner();
    seats.message().await.unwrap().unwrap();
    node.revoke();
    // The streams end even though they are idle.
    let status = session.responses.message().await.unwrap_err();
    assert_eq!(status.code(), Code::Unauthenticated);
    let status = seats.message().await.unwrap_err();
    assert_eq!(status.code(), Code::Unauthenticated);
}

/// The stream's deadline applies to each call, even if the node's own timeout is longer.
#[tokio::test]
async fn pending_calls_are_answered_by_the_streams_deadline() {
    let second = Duration::from_secs(1);
    let node = TestNode::open(2, 5).await;
    let mut session = Session::open_as(0, &node, node.channel.clone(), Some(second)).await;
    node.set_leader(false).await;
    let nested = SessionCall { call_id: 1, call: Some(Call::PlaceHold(new_hold(&node, best(1)))) };
    session.send(vec![nested], hold_one(2, &node.key())).await;
    let answered = tokio::time::timeout(2 * second, session.receive(1, 1)).await;
    let (packed, nested) = answered.expect("no timeout");
    let reason = FailureReason::NoLeader;
    assert!(failed_with(&packed[0].1, reason), "{packed:?}");
    assert!(matches!(&nested[0].result, Some(Outcome::Failed(failed)) if failed.reason() == reason), "{nested:?}");
    let end = session.responses.message().await.unwrap_err();
    assert_eq!(end.code(), Code::DeadlineExceeded);
}

#[tokio::test]
async fn half_closed_session_still_gets_pending_answers() {
    let node = TestNode::open(1, 5).await;
    let mut session = Session::open(&node).await;
    node.set_committing(false);
    session.send(vec![], hold_one(1, &node.key())).await;
    drop(session.requests);
    node.set_committing(true);
    let response = session.responses.message().await.unwrap().unwrap();
    assert_eq!(decode(&response.packed).count(), 1);
    assert_eq!(session.responses.message().await.unwrap(), None);
}
