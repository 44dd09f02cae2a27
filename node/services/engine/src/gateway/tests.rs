//! Tests the gateway's retries, limits and metrics against a scripted directory.

mod remote;

use std::collections::VecDeque;
use std::sync::Mutex;
use std::time::Duration;

use bytes::Bytes;
use onsale_actors::calls::AnswerReceiver;
use onsale_actors::codec::answer::{self, Answer};
use onsale_actors::codec::record::{self, Records};
use onsale_core::ids::{ChannelId, HoldId, IdempotencyKey, PartnerId};
use onsale_core::outcome::Done;
use onsale_core::rejection::Rejection;
use onsale_domain::command::{Command, CommandKind, Request};
use onsale_map::NodeId;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::*;
use crate::trace::testing::tracer;

const SALE: SaleId = SaleId(9);

/// The scripted response to one batch.
enum Step {
    /// One answer for each call.
    Answers(Vec<Answer>),
    NoLeader,
    Full,
    UnknownSale,
    Remote(NodeId),
    /// The batch is accepted and left in `Script::unanswered`.
    Silence,
}

/// A directory that responds to each batch with its next step.
#[derive(Default)]
struct Script {
    steps: Mutex<VecDeque<Step>>,
    /// The idempotency keys of each batch received.
    batches: Mutex<Vec<Vec<u32>>>,
    unanswered: Mutex<Vec<Calls>>,
    peer: Mutex<Option<PeerChannel>>,
}

impl Script {
    fn new(steps: impl IntoIterator<Item = Step>) -> Arc<Script> {
        Arc::new(Script { steps: Mutex::new(steps.into_iter().collect()), ..Script::default() })
    }

    fn batches(&self) -> Vec<Vec<u32>> {
        self.batches.lock().unwrap().clone()
    }
}

fn keys(records: &[u8]) -> Vec<u32> {
    Records::new(records).map(|bytes| record::split(bytes).unwrap().0.key.0 as u32).collect()
}

impl Directory for Script {
    fn route(&self, sale: SaleId, calls: Calls) -> Route {
        assert_eq!(sale, SALE);
        self.batches.lock().unwrap().push(keys(&calls.records));
        assert_eq!(keys(&calls.records).len(), calls.call_ids.len());
        match self.steps.lock().unwrap().pop_front() {
            Some(Step::Answers(answers)) => {
                assert_eq!(answers.len(), calls.call_ids.len());
                let mut packed = Vec::new();
                for (call_id, answer) in calls.call_ids.iter().zip(&answers) {
                    answer::encode(call_id, answer, &mut packed);
                }
                calls.answers.answer(packed.into(), answers.len() as u32);
                Route::Taken
            }
            Some(Step::Silence) => {
                self.unanswered.lock().unwrap().push(calls);
                Route::Taken
            }
            Some(Step::Full) => Route::Full(calls),
            Some(Step::UnknownSale) => Route::UnknownSale(calls),
            Some(Step::Remote(node)) => Route::Node(node, calls),
            Some(Step::NoLeader) | None => Route::NoLeader(calls),
        }
    }

    fn peer(&self, _: NodeId) -> Option<PeerChannel> {
        self.peer.lock().unwrap().clone()
    }
}

/// Decodes answers into an `Inbox`.
struct Caller(mpsc::UnboundedSender<(u32, Answer)>);
type Inbox = mpsc::UnboundedReceiver<(u32, Answer)>;

impl AnswerReceiver for Caller {
    fn answer(&self, packed: Bytes, count: u32) {
        let answers: Vec<_> = answer::decode(&packed).map(|(call_id, answer, _)| (call_id, answer)).collect();
        assert_eq!(answers.len(), count as usize);
        for answer in answers {
            self.0.send(answer).unwrap();
        }
    }
}

fn records(keys: &[u32]) -> Bytes {
    let mut records = Vec::new();
    for key in keys {
        let request = Request {
            partner: PartnerId(1),
            channel: ChannelId(1),
            key: IdempotencyKey((*key).into()),
            hash: 0,
            command: Command::ReleaseHold { hold: HoldId(1) },
        };
        record::encode(&request, &mut records).expect("fits");
    }
    records.into()
}

/// Builds a batch whose call IDs are also its idempotency keys.
fn batch(ids: &[u32], wait: Duration) -> (Calls, Inbox) {
    let (sender, inbox) = mpsc::unbounded_channel();
    let calls = Calls {
        records: records(ids),
        call_ids: ids.iter().copied().collect(),
        deadline: Instant::now() + wait,
        answers: Arc::new(Caller(sender)),
        trace: None,
    };
    (calls, inbox)
}

fn enqueue(gateway: &Gateway, ids: &[u32], wait: Duration) -> Inbox {
    let (calls, inbox) = batch(ids, wait);
    gateway.submit(SALE, calls, None);
    inbox
}

/// Submits a batch and returns its answers, sorted by call ID.
async fn send(gateway: &Gateway, ids: &[u32], wait: Duration) -> Vec<(u32, Answer)> {
    let all = send_concurrently(gateway, ids, wait).await;
    assert_eq!(gateway.calls_in_flight(), 0);
    all
}

/// Like `send`, but allows other calls to remain in flight.
async fn send_concurrently(gateway: &Gateway, ids: &[u32], wait: Duration) -> Vec<(u32, Answer)> {
    let mut answers = enqueue(gateway, ids, wait);
    let mut all = Vec::new();
    for _ in ids {
        let next = tokio::time::timeout(Duration::from_secs(60), answers.recv()).await;
        all.push(next.expect("every call is answered").unwrap());
    }
    all.sort_by_key(|(call_id, _)| *call_id);
    all
}

fn with_metrics(config: Config, script: &Arc<Script>) -> (Gateway, prometheus::Registry) {
    let registry = prometheus::Registry::new();
    let metrics = GatewayMetrics::new(&registry).unwrap();
    (Gateway::new(config, script.clone(), metrics), registry)
}

/// Returns the value of a series, or 0 if it is absent.
fn metric(registry: &prometheus::Registry, series: &str) -> f64 {
    let text = prometheus::TextEncoder::new().encode_to_string(&registry.gather()).unwrap();
    let value = text.lines().find_map(|line| line.strip_prefix(series));
    value.map_or(0.0, |value| value.trim().parse().expect("a number"))
}

fn gateway(script: &Arc<Script>) -> Gateway {
    with_metrics(Config::default(), script).0
}

fn done() -> Answer {
    Answer::Done { log_index: 1, done: Done::default() }
}

fn no_leader() -> Answer {
    Answer::Failed { reason: FailureReason::NoLeader, retry_after_ms: 0 }
}

fn rejected(rejection: Rejection) -> Answer {
    Answer::Rejected { at: Default::default(), rejection }
}

const WAIT: Duration = Duration::from_secs(2);

#[tokio::test(start_paused = true)]
async fn leader_change_delays_a_call_without_failing_it() {
    let script = Script::new([
        Step::NoLeader,
        Step::Answers(vec![no_leader()]),
        Step::Answers(vec![Answer::Unknown]),
        Step::Answers(vec![done()]),
    ]);
    let started = Instant::now();
    assert_eq!(send(&gateway(&script), &[5], WAIT).await, [(5, done())]);
    assert_eq!(script.batches(), vec![vec![5]; 4]);
    assert!(started.elapsed() < Duration::from_millis(500));
}

#[tokio::test(start_paused = true)]
async fn only_undecided_calls_are_retried() {
    let unknown_hold = rejected(Rejection::UnknownHold);
    let script = Script::new([
        Step::Answers(vec![done(), no_leader(), Answer::Unknown, unknown_hold.clone(), no_leader()]),
        Step::Answers(vec![done(), done()]),
        Step::Answers(vec![unknown_hold.clone()]),
    ]);
    let answers = send(&gateway(&script), &[1, 2, 3, 4, 5], WAIT).await;
    let expected = [(1, done()), (2, done()), (3, unknown_hold.clone()), (4, unknown_hold), (5, done())];
    assert_eq!(answers, expected);
    assert_eq!(script.batches(), [vec![1, 2, 3, 4, 5], vec![2, 5], vec![3]]);
}

#[tokio::test(start_paused = true)]
async fn without_a_leader_the_failure_is_certain_at_the_deadline() {
    let script = Script::new([]);
    let started = Instant::now();
    assert_eq!(send(&gateway(&script), &[5], WAIT).await, [(5, no_leader())]);
    assert!(started.elapsed() > WAIT - Duration::from_millis(300) && started.elapsed() <= WAIT);
    assert!(script.batches().len() > 5);
}

#[tokio::test(start_paused = true)]
async fn unknown_outcome_stays_unknown_if_the_retry_fails() {
    for after in [
        // The deadline passes without a leader: the first attempt may still have happened.
        vec![],
        // The key has expired, so the first attempt's outcome is lost.
        vec![Step::Answers(vec![rejected(Rejection::KeyExpired)])],
        vec![Step::Answers(vec![Answer::Failed { reason: FailureReason::DeadlinePassed, retry_after_ms: 0 }])],
        vec![Step::UnknownSale],
        // The sale refuses the retry, which says nothing about the first attempt.
        vec![Step::Answers(vec![Answer::Failed { reason: FailureReason::Busy, retry_after_ms: 250 }])],
    ] {
        let steps = std::iter::once(Step::Answers(vec![Answer::Unknown])).chain(after);
        let script = Script::new(steps);
        assert_eq!(send(&gateway(&script), &[5], WAIT).await, [(5, Answer::Unknown)]);
    }
}

#[tokio::test(start_paused = true)]
async fn definite_failure_of_a_first_attempt_is_not_retried() {
    let cases = [(Step::Full, FailureReason::Busy), (Step::UnknownSale, FailureReason::UnknownEvent)];
    for (step, expected) in cases {
        let script = Script::new([step]);
        let answers = send(&gateway(&script), &[5], WAIT).await;
        assert!(matches!(answers[0].1, Answer::Failed { reason, .. } if reason == expected), "{answers:?}");
        assert_eq!(script.batches().len(), 1);
    }
    let script = Script::new([Step::Answers(vec![rejected(Rejection::KeyExpired)])]);
    let answers = send(&gateway(&script), &[5], WAIT).await;
    assert_eq!(answers, [(5, rejected(Rejection::KeyExpired))]);
}

#[tokio::test(start_paused = true)]
async fn calls_that_wait_for_a_leader_do_not_count_as_load() {
    let gateway = gateway(&Script::new([Step::NoLeader]));
    let mut answers = enqueue(&gateway, &[1], WAIT);
    assert_eq!((gateway.calls_in_flight(), gateway.batches_in_flight()), (1, 0));
    assert!(answers.recv().await.is_some());
    assert_eq!((gateway.calls_in_flight(), gateway.batches_in_flight()), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn sale_learns_that_a_caller_has_gone() {
    let script = Script::new([Step::Silence]);
    let (calls, reply) = Calls::one(records(&[1]), Instant::now() + WAIT);
    gateway(&script).submit(SALE, calls, None);
    let queued = script.unanswered.lock().unwrap().pop().unwrap();
    assert!(!queued.answers.is_abandoned());
    drop(reply);
    assert!(queued.answers.is_abandoned());
}

#[tokio::test(start_paused = true)]
async fn two_calls_with_one_id_are_not_sent_again() {
    let script = Script::new([Step::Answers(vec![no_leader(), done()])]);
    let mut answers = send(&gateway(&script), &[5, 5], WAIT).await;
    answers.sort_by_key(|(_, answer)| *answer == done());
    assert_eq!(answers, [(5, no_leader()), (5, done())]);
}

#[tokio::test(start_paused = true)]
async fn calls_over_the_count_limit_are_busy() {
    let script = Script::new([Step::Silence, Step::Answers(vec![done(), done()])]);
    let config = Config { calls_max: 4, ..Config::default() };
    let (gateway, registry) = with_metrics(config, &script);
    let submit = |ids: &[u32]| enqueue(&gateway, ids, WAIT);
    let _waiting = submit(&[1, 2, 3]);
    let busy = Answer::Failed { reason: FailureReason::Busy, retry_after_ms: 50 };
    let mut refused = submit(&[4, 5]);
    assert_eq!(refused.recv().await, Some((4, busy.clone())));
    assert_eq!(refused.recv().await, Some((5, busy)));
    let by_calls = "onsale_gateway_busy_calls_total{bound=\"node_calls\"}";
    assert_eq!(metric(&registry, by_calls), 2.0);
    assert_eq!(gateway.calls_in_flight(), 3);
    assert!(gateway.is_over_half_full(), "more than half");
    let calls = script.unanswered.lock().unwrap().pop().unwrap();
    let (packed, count) = pack_failures(&calls.call_ids, FailureReason::Busy, 1);
    calls.answers.answer(packed, count);
    assert_eq!(gateway.calls_in_flight(), 0);
    assert!(!gateway.is_over_half_full());
}

#[tokio::test(start_paused = true)]
async fn calls_over_the_byte_limit_are_busy() {
    let script = Script::new([
        Step::Answers(vec![no_leader()]),
        Step::Answers(vec![done()]),
        Step::Silence,
        Step::Answers(vec![done()]),
    ]);
    let record_len = records(&[1]).len();
    let config = Config { call_bytes_max: record_len, ..Config::default() };
    let (gateway, registry) = with_metrics(config, &script);
    let submit = |id: u32| enqueue(&gateway, &[id], WAIT);
    let answer = submit(1).recv().await;
    assert_eq!(answer, Some((1, done())), "after it was sent again");
    assert_eq!(gateway.bytes_in_flight(), 0);

    let mut waiting = submit(2);
    assert_eq!((gateway.batches_in_flight(), gateway.bytes_in_flight()), (1, record_len));
    assert!(gateway.is_over_half_full(), "more than half");
    let busy = Answer::Failed { reason: FailureReason::Busy, retry_after_ms: 50 };
    assert_eq!(submit(3).recv().await, Some((3, busy)));
    let by_bytes = "onsale_gateway_busy_calls_total{bound=\"node_bytes\"}";
    assert_eq!(metric(&registry, by_bytes), 1.0);
    let calls = script.unanswered.lock().unwrap().pop().unwrap();
    let (packed, count) = pack_failures(&calls.call_ids, FailureReason::SaleFrozen, 0);
    calls.answers.answer(packed, count);
    drop(calls);
    assert!(waiting.recv().await.is_some());
    assert_eq!((gateway.batches_in_flight(), gateway.bytes_in_flight()), (0, 0));
    assert_eq!(submit(4).recv().await, Some((4, done())));
}

#[tokio::test(start_paused = true)]
async fn calls_are_counted_by_command_when_answered_out_of_order() {
    let script = Script::new([Step::Silence]);
    let (gateway, registry) = with_metrics(Config::default(), &script);
    let kinds = [CommandKind::PlaceHold, CommandKind::ConfirmHold, CommandKind::PlaceHold, CommandKind::JoinRoom];
    let mut records = Vec::new();
    for (kind, key) in kinds.into_iter().zip(1_u128..) {
        let header = record::Header {
            body_level: 0,
            kind,
            partner: PartnerId(1),
            channel: ChannelId(9),
            key: IdempotencyKey(key),
        };
        record::put_header(&mut records, header, 0).expect("fits");
    }
    let (mut calls, mut answers) = batch(&[1, 2, 3, 4], WAIT);
    calls.records = records.into();
    gateway.with_entry_point(EntryPoint::Session).submit(SALE, calls, None);
    let calls = script.unanswered.lock().unwrap().pop().unwrap();
    let failed = Answer::Failed { reason: FailureReason::SaleFrozen, retry_after_ms: 0 };
    let parts = [vec![(3, rejected(Rejection::UnknownHold)), (2, done())], vec![(1, done()), (4, failed)]];
    for part in parts {
        tokio::time::advance(Duration::from_millis(200)).await;
        let mut packed = Vec::new();
        for (call_id, answer) in &part {
            answer::encode(*call_id, answer, &mut packed);
        }
        calls.answers.answer(packed.into(), part.len() as u32);
    }
    for _ in 0..4 {
        answers.recv().await.unwrap();
    }
    for sample in [
        r#"calls_total{command="hold",to="here"} 2"#,
        r#"calls_total{command="confirm",to="here"} 1"#,
        r#"answered_calls_total{command="hold",entry="session",outcome="done"} 1"#,
        r#"answered_calls_total{command="hold",entry="session",outcome="rejected"} 1"#,
        r#"answered_calls_total{command="confirm",entry="session",outcome="done"} 1"#,
        r#"answered_calls_total{command="join",entry="session",outcome="undecided"} 1"#,
        r#"undecided_calls_total{command="join",ending="sale_frozen",entry="session"} 1"#,
        r#"answer_seconds_count{command="hold",entry="session"} 2"#,
        r#"answer_seconds_bucket{command="hold",entry="session",le="0.25"} 1"#,
        r#"channel_calls_total{channel="9",outcome="placed"} 1"#,
        r#"channel_calls_total{channel="9",outcome="refused"} 1"#,
        r#"channel_calls_total{channel="9",outcome="ordered"} 1"#,
        "calls_under_way 0",
    ] {
        let (series, expected) = sample.split_once(' ').unwrap();
        let value = metric(&registry, &format!("onsale_gateway_{series}"));
        assert_eq!(value.to_string(), expected, "{series}");
    }
}

#[tokio::test(start_paused = true)]
async fn each_attempt_of_a_traced_call_is_a_span() {
    let script = Script::new([Step::NoLeader, Step::Answers(vec![no_leader()]), Step::Answers(vec![done()])]);
    let (tracer, recorder) = tracer(1.0, 100);
    let call = tracer.start_call("place_hold", None, || None);
    let (calls, mut answers) = batch(&[1], WAIT);
    gateway(&script).submit(SALE, calls, call);
    assert_eq!(answers.recv().await, Some((1, done())));
    for _ in 0..100 {
        tokio::task::yield_now().await;
    }
    let spans = &recorder.parts()[0].spans;
    let attempts: Vec<_> = spans
        .iter()
        .filter(|span| span.name == "gateway")
        .map(|span| {
            assert_eq!(span.parent_span_id, spans[0].span_context.span_id());
            span.attributes[2].clone()
        })
        .collect();
    let attempt = |number: i64| opentelemetry::KeyValue::new("onsale.attempt", number);
    assert_eq!(attempts, [attempt(0), attempt(1), attempt(2)]);
}

#[tokio::test(start_paused = true)]
async fn simultaneous_commands_share_a_batch_and_get_their_own_answers() {
    // The retry delay carries the command's key, which makes every answer distinct.
    let answer = |retry_after_ms| Answer::Failed { reason: FailureReason::Busy, retry_after_ms };
    let batches = [0..256, 256..300, 300..301];
    let script = Script::new(batches.clone().map(|keys| Step::Answers(keys.map(answer).collect())));
    let batcher = Batcher::new(gateway(&script), Duration::from_secs(1));
    for keys in batches.clone() {
        let mut calls: Vec<_> = keys.clone().map(|key| Box::pin(batcher.execute(SALE, records(&[key])))).collect();
        for call in &mut calls {
            assert!(futures::poll!(call).is_pending());
        }
        for (key, call) in keys.zip(calls) {
            assert_eq!(call.await, answer(key));
        }
    }
    assert_eq!(script.batches(), batches.map(Vec::from_iter));
}
