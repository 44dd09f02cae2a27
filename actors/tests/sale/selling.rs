//! Tests holds and orders through the sale actor: batching, retries, sold-out rejections, expiry and snapshots.
//! `open_sale` takes the sale's ID and its number of ten-seat rows.

use std::sync::atomic::Ordering;
use std::time::Duration;

use onsale_actors::Config;
use onsale_actors::codec::answer::{Answer, FailureReason};
use onsale_actors::faults::Faults;
use onsale_actors::sale::SaleHandle;
use onsale_cluster::machine::Committed;
use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_domain::command::Command;
use onsale_domain::sale::HoldLookup;
use onsale_log::v1 as log;
use prost::Message as _;
use tokio::time::Instant;

use crate::solo::*;

/// The group considers delivered entries applied, so only the sale can report this backlog.
#[tokio::test]
async fn delivered_but_unapplied_entries_are_counted() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 2, &SaleRules::default()).await;
    sale.summary().await.unwrap();
    assert_eq!(sale.unapplied_entries(), 0);
    for number in 1..=9_u64 {
        let mut records = Vec::new();
        put_record(node.key(), hold_one(number.into()), &mut records);
        let commands = log::Commands { count: 1, records: records.into() };
        let part = log::Part {
            sale_id: 1,
            at_ms: NOW_MS,
            body: Some(log::part::Body::Commands(commands)),
            ..log::Part::default()
        };
        let entry = log::Entry { parts: vec![part] };
        let committed = Committed { group: 1, term: 1, index: 100 + number, payload: entry.encode_to_vec().into() };
        // The runtime has one thread, so the actor cannot run until this task yields.
        node.machine.deliver(committed).await.expect("delivers");
        assert_eq!(sale.unapplied_entries(), number);
    }
    let summary = sale.summary().await.unwrap();
    assert_eq!((summary.applied_index, summary.counts.held), (109, 9));
    assert_eq!(sale.unapplied_entries(), 0);
}

#[tokio::test]
async fn a_seat_is_held_and_sold() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 2, &SaleRules::default()).await;
    let Answer::Done { done, log_index } = node.execute(&sale, hold_one(1)).await else { panic!("held") };
    assert_eq!(done.seats.seats(), 1);
    assert_eq!(log_index, 3, "create, open, hold");
    assert_eq!(done.deadline_ms, NOW_MS + 30 * 60 * 1000);
    let Answer::Done { done, .. } = node.execute(&sale, confirm(1)).await else { panic!("sold") };
    assert_eq!(done.seats.seats(), 1);
    let summary = sale.summary().await.unwrap();
    assert_eq!((summary.counts.sold, summary.counts.free), (1, 19));
    assert_eq!(sale.layout().await.unwrap(), "layout");
}

#[tokio::test]
async fn a_retry_gets_the_first_answer() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 2, &SaleRules::default()).await;
    let key = node.key();
    let first = node.execute_with_key(&sale, key, hold_one(1)).await;
    let Answer::Done { done: first, .. } = first else { panic!("held") };
    let retry = node.execute_with_key(&sale, key, hold_one(1)).await;
    let Answer::Done { done: retry, .. } = retry else { panic!("the same") };
    assert_eq!(first, retry);
    let other = node.execute_with_key(&sale, key, hold_one(2)).await;
    assert_eq!(rejection(&other), Some(Rejection::KeyReused), "{other:?}");
}

#[tokio::test]
async fn a_thousand_calls_are_batched_and_each_is_answered_once() {
    let config = Config { batch_commands: 100, ..Config::default() };
    let node = TestNode::start(config, Faults::default()).await;
    let sale = node.open_sale(1, 100, &SaleRules::default()).await;
    let before = node.group.entries.load(Ordering::SeqCst);
    let mut records = Vec::new();
    for hold in 1..=1000 {
        put_record(node.key(), hold_one(hold), &mut records);
    }
    let mut answers = node.submit(&sale, records, Duration::from_secs(10));
    let mut answered = vec![false; 1000];
    for _ in 0..1000 {
        let (call_id, answer) = answers.next().await;
        assert_done(&answer);
        assert!(!std::mem::replace(&mut answered[call_id as usize], true), "answered twice");
    }
    let new_entries = node.group.entries.load(Ordering::SeqCst) - before;
    assert_eq!(new_entries, 10, "a hundred per entry");
    assert_eq!(sale.summary().await.unwrap().counts.free, 0);
    assert_eq!(answers.try_next(), None);
}

#[tokio::test]
async fn invalid_record_fails_without_affecting_its_batch() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 2, &SaleRules::default()).await;
    let mut records = Vec::new();
    put_record(node.key(), hold_one(1), &mut records);
    let mut bad = Vec::new();
    put_record(node.key(), hold_one(2), &mut bad);
    // Byte 2 is the command's kind, and 200 is not a valid one.
    bad[2] = 200;
    records.extend_from_slice(&bad);
    put_record(node.key(), hold_one(3), &mut records);
    records.extend_from_slice(&bad);
    let mut answers = node.submit(&sale, records, Duration::from_secs(5));
    let mut all = Vec::new();
    for _ in 0..4 {
        all.push(answers.next().await);
    }
    all.sort_by_key(|(call_id, _)| *call_id);
    let failed = |answer: &Answer| failure(answer) == Some(FailureReason::BadRequest);
    let done = |answer: &Answer| matches!(answer, Answer::Done { .. });
    assert!(done(&all[0].1) && failed(&all[1].1) && done(&all[2].1) && failed(&all[3].1), "{all:?}");
}

#[tokio::test]
async fn call_ids_that_repeat_do_not_mix_up_the_answers_of_others() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 3, &SaleRules::default()).await;
    node.set_committing(false);
    let mut bad = Vec::new();
    put_record(node.key(), hold_one(99), &mut bad);
    // Give this record an invalid kind. It shares call ID 7 with a valid one.
    bad[2] = 200;
    let mut records = Vec::new();
    put_record(node.key(), hold_one(1), &mut records);
    put_record(node.key(), hold_one(2), &mut records);
    records.extend_from_slice(&bad);
    put_record(node.key(), hold_one(3), &mut records);
    let (collector, mut first) = AnswerStream::new();
    let calls = onsale_actors::calls::Calls {
        records: records.into(),
        call_ids: [7, 8, 7, 9].into_iter().collect(),
        deadline: Instant::now() + Duration::from_secs(30),
        answers: collector,
        trace: None,
    };
    assert!(sale.submit(calls).is_ok());
    let mut second = Vec::new();
    put_record(node.key(), confirm(3), &mut second);
    let mut second = node.submit(&sale, second, Duration::from_secs(30));
    node.set_committing(true);
    let mut done = Vec::new();
    for _ in 0..4 {
        match first.next().await {
            (call_id, Answer::Done { .. }) => done.push(call_id),
            (call_id, answer) => {
                assert_eq!(failure(&answer), Some(FailureReason::BadRequest));
                assert_eq!(call_id, 7);
            }
        }
    }
    assert_eq!(done, [7, 8, 9]);
    let Answer::Done { done, .. } = second.next().await.1 else { panic!("confirmed") };
    assert_eq!(done.deadline_ms, 0, "the answer to a confirmation, not to a hold");
}

#[tokio::test]
async fn sold_out_is_refused_without_an_entry_after_leadership_is_proved() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    let ten = [best_available(10)];
    assert_done(&node.execute(&sale, hold_lines(1, &ten)).await);
    assert_done(&node.execute(&sale, confirm(1)).await);
    let entries = node.group.entries.load(Ordering::SeqCst);
    let barriers = node.group.barriers.load(Ordering::SeqCst);
    let answer = node.execute(&sale, hold_one(2)).await;
    let Answer::Rejected { rejection: Rejection::SoldOut { free: 0, held: 0, .. }, at } = answer else {
        panic!("{answer:?}")
    };
    assert_eq!(at.revision, sale.summary().await.unwrap().revision);
    assert_eq!(node.group.entries.load(Ordering::SeqCst), entries);
    // One read barrier confirmed that this node still leads, so its sold-out state was not stale.
    assert_eq!(node.group.barriers.load(Ordering::SeqCst), barriers + 1);
}

#[tokio::test]
async fn hold_is_not_rejected_while_a_release_is_in_flight() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    let ten = [best_available(10)];
    assert_done(&node.execute(&sale, hold_lines(1, &ten)).await);
    let mut records = Vec::new();
    let release = Command::ReleaseHold { hold: HoldId(1) };
    put_record(node.key(), release, &mut records);
    put_record(node.key(), hold_one(2), &mut records);
    let mut answers = node.submit(&sale, records, Duration::from_secs(5));
    for _ in 0..2 {
        let (_, answer) = answers.next().await;
        assert_done(&answer);
    }
}

/// If these calls were proposed instead, each would force the next one into the log too.
#[tokio::test]
async fn rejections_wait_for_a_pending_release_without_a_log_entry() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    node.execute(&sale, hold_lines(1, &[best_available(10)])).await;
    let entries = node.group.entries.load(Ordering::SeqCst);
    node.set_committing(false);
    // This hold does not exist, so the release frees nothing.
    let release = Command::ReleaseHold { hold: HoldId(77) };
    let others = (2..=20).map(hold_one);
    let mut callers: Vec<_> =
        std::iter::once(release).chain(others).map(|command| node.submit_one(&sale, command)).collect();
    node.set_committing(true);
    for answers in &mut callers {
        let (_, answer) = answers.next().await;
        assert!(matches!(answer, Answer::Rejected { .. }), "{answer:?}");
    }
    let new_entries = node.group.entries.load(Ordering::SeqCst) - entries;
    assert_eq!(new_entries, 1, "only the release is logged");
}

#[tokio::test]
async fn retry_is_not_rejected_while_its_first_attempt_is_in_flight() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    node.execute(&sale, hold_lines(1, &[best_available(10)])).await;
    node.set_committing(false);
    let mut attempt = Vec::new();
    put_record(node.key(), hold_lines(2, &[best_available(10)]), &mut attempt);
    // The first attempt follows a release, so it will succeed. Until both commit, the event looks sold out to the
    // retry.
    let mut both = Vec::new();
    let release = Command::ReleaseHold { hold: HoldId(1) };
    put_record(node.key(), release, &mut both);
    both.extend_from_slice(&attempt);
    let mut first = node.submit(&sale, both, Duration::from_secs(5));
    let mut retry = node.submit(&sale, attempt, Duration::from_secs(5));
    node.set_committing(true);
    first.next().await;
    assert_done(&first.next().await.1);
    assert_done(&retry.next().await.1);
}

#[tokio::test]
async fn parked_calls_are_served_in_order() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    for hold in 1..=10 {
        node.execute(&sale, hold_one(hold)).await;
    }
    // All three calls are queued before the actor runs. The holds find the event sold out, and the release frees a seat
    // while they wait for the read barrier.
    let release = Command::ReleaseHold { hold: HoldId(1) };
    let [mut first, mut second, _] =
        [hold_one(11), hold_one(12), release].map(|command| node.submit_one(&sale, command));
    let (_, served) = first.next().await;
    assert_done(&served);
    let (_, late) = second.next().await;
    assert!(matches!(late, Answer::Rejected { .. }), "{late:?}");
}

/// Otherwise every replica would have to apply all waiting calls whenever one seat is freed.
#[tokio::test]
async fn one_free_seat_sends_one_caller_into_the_log() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    for hold in 1..=10 {
        node.execute(&sale, hold_one(hold)).await;
    }
    let release = Command::ReleaseHold { hold: HoldId(1) };
    let mut callers: Vec<_> =
        (11..=30).map(hold_one).chain([release]).map(|command| node.submit_one(&sale, command)).collect();
    let (_, served) = callers[0].next().await;
    assert_done(&served);
    for answers in &mut callers[1..20] {
        let (_, late) = answers.next().await;
        assert!(matches!(late, Answer::Rejected { .. }), "{late:?}");
    }
    assert_eq!(node.metric("onsale_sale_refused_without_entry_total"), 19.0);
}

#[tokio::test]
async fn hold_status_reports_how_it_ended() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let rules = SaleRules { hold_ttl_ms: 1000, ..SaleRules::default() };
    let sale = node.open_sale(1, 1, &rules).await;
    for hold in 1..=3 {
        node.execute(&sale, hold_one(hold)).await;
    }
    let status = async |hold| sale.hold(HoldId(hold)).await.unwrap();
    assert!(matches!(status(1).await, HoldLookup::Held(hold) if hold.id == HoldId(1)));
    let release = Command::ReleaseHold { hold: HoldId(1) };
    node.execute(&sale, release).await;
    node.execute(&sale, confirm(2)).await;
    node.clock.0.fetch_add(1000, Ordering::SeqCst);
    while sale.summary().await.unwrap().counts.holds > 0 {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    assert_eq!(status(1).await, HoldLookup::Gone(Rejection::HoldReleased));
    assert!(matches!(status(2).await, HoldLookup::Ordered(order) if order.id == OrderId(2)));
    assert_eq!(status(3).await, HoldLookup::Gone(Rejection::HoldExpired));
    assert_eq!(status(4).await, HoldLookup::Gone(Rejection::UnknownHold));

    // Reuse a hold ID for another order.
    node.execute(&sale, hold_one(2)).await;
    assert!(matches!(status(2).await, HoldLookup::Held(_)));
    let command = Command::ConfirmHold {
        hold: HoldId(2),
        order: OrderId(5),
        payment: PaymentReference::new(b"paid").expect("short"),
    };
    node.execute(&sale, command).await;
    assert!(matches!(status(2).await, HoldLookup::Ordered(order) if order.id == OrderId(5)));
}

#[tokio::test]
async fn a_hold_expires_by_the_clock_and_its_seats_come_back() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let rules = SaleRules { hold_ttl_ms: 1000, ..SaleRules::default() };
    let sale = node.open_sale(1, 1, &rules).await;
    assert_done(&node.execute(&sale, hold_one(1)).await);
    let revision = sale.summary().await.unwrap().revision;
    let mut feed = sale.watch(revision).await.unwrap();
    node.clock.0.fetch_add(999, Ordering::SeqCst);
    assert_eq!(sale.summary().await.unwrap().counts.held, 1);
    node.clock.0.fetch_add(1, Ordering::SeqCst);
    let expired = tokio::time::timeout(Duration::from_secs(10), feed.next()).await.expect("expires");
    assert!(!expired.unwrap().is_empty());
    let summary = sale.summary().await.unwrap();
    assert_eq!((summary.counts.held, summary.counts.free), (0, 10));
    let answer = node.execute(&sale, confirm(1)).await;
    assert_eq!(rejection(&answer), Some(Rejection::HoldExpired));
}

#[tokio::test]
async fn full_queue_refuses_calls_and_expired_calls_are_not_proposed() {
    let config = Config { queue_commands: 10, in_flight: 1, ..Config::default() };
    let node = TestNode::start(config, Faults::default()).await;
    let sale = node.open_sale(1, 10, &SaleRules::default()).await;
    // The first call occupies the only proposal slot. The next ten, already past their deadline, fill the queue.
    node.set_committing(false);
    let mut records = Vec::new();
    put_record(node.key(), hold_one(1), &mut records);
    let mut first = node.submit(&sale, records, Duration::from_secs(30));
    while sale.summary().await.unwrap().in_flight == 0 {
        tokio::task::yield_now().await;
    }
    let mut records = Vec::new();
    for hold in 2..=11 {
        put_record(node.key(), hold_one(hold), &mut records);
    }
    let mut late = node.submit(&sale, records.clone(), Duration::ZERO);
    let (collector, _answers) = AnswerStream::new();
    let calls = onsale_actors::calls::Calls {
        records: records.into(),
        call_ids: (0..10).collect(),
        deadline: Instant::now(),
        answers: collector,
        trace: None,
    };
    assert!(sale.submit(calls).is_err(), "the queue is full");
    node.set_committing(true);
    assert_done(&first.next().await.1);
    for _ in 0..10 {
        let (_, answer) = late.next().await;
        assert_eq!(failure(&answer), Some(FailureReason::DeadlinePassed));
    }
}

#[tokio::test(start_paused = true)]
async fn full_queue_has_a_bounded_reserve_for_confirmations() {
    let config = Config { queue_commands: 8, in_flight: 1, ..Config::default() };
    let node = TestNode::start(config, Faults::default()).await;
    let sale = node.open_sale(1, 10, &SaleRules::default()).await;
    let is_refused = |commands: Vec<Command<'static>>| {
        let (call_ids, mut records) = ((0..commands.len() as u32).collect(), Vec::new());
        for command in commands {
            put_record(node.key(), command, &mut records);
        }
        let (answers, _stream) = AnswerStream::new();
        let deadline = Instant::now() + Duration::from_secs(5);
        let calls = onsale_actors::calls::Calls { records: records.into(), call_ids, deadline, answers, trace: None };
        sale.submit(calls).is_err()
    };
    let _first = block_with_hold(&node, &sale, 1).await;
    let _queued: Vec<_> = (2..10).map(|hold| node.submit_one(&sale, hold_one(hold))).collect();
    assert!(is_refused(vec![hold_one(10)]));
    assert!(is_refused(vec![hold_one(10), confirm(10)]), "the confirmation needs its hold");
    let confirmations = [1, 2].map(|hold| node.submit_one(&sale, confirm(hold)));
    assert!(is_refused(vec![confirm(3)]), "the reserve is full");
    node.set_committing(true);
    for mut answers in confirmations {
        assert_done(&answers.next().await.1);
    }
}

/// Stops commits, and occupies the only proposal slot with this hold.
async fn block_with_hold(node: &TestNode, sale: &SaleHandle, hold: u128) -> AnswerStream {
    node.set_committing(false);
    let answers = node.submit_one(sale, hold_one(hold));
    while sale.summary().await.unwrap().in_flight == 0 {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    answers
}

/// Lets `ms` pass on both clocks once the sale has queued all calls, and then resumes commits.
async fn commit_after(node: &TestNode, sale: &SaleHandle, ms: u64) {
    sale.summary().await.unwrap();
    node.clock.0.fetch_add(ms, Ordering::SeqCst);
    tokio::time::advance(Duration::from_millis(ms)).await;
    node.set_committing(true);
}

#[tokio::test(start_paused = true)]
async fn waiting_calls_are_busy_if_late_or_abandoned_and_confirmations_go_first() {
    let config = Config { in_flight: 1, batch_commands: 2, ..Config::default() };
    let node = TestNode::start(config, Faults::default()).await;
    let sale = node.open_sale(1, 10, &SaleRules::default()).await;
    let record = |command| {
        let mut record = Vec::new();
        put_record(node.key(), command, &mut record);
        record
    };

    // Behind a long queue, holds get only half of their time.
    let mut first = block_with_hold(&node, &sale, 1).await;
    let records = [hold_one(2), confirm(1), hold_one(3)].map(record).concat();
    let mut mixed = node.submit(&sale, records, Duration::from_secs(5));
    commit_after(&node, &sale, 3_000).await;
    assert_done(&first.next().await.1);
    for expected in [0, 2] {
        let (call_id, answer) = mixed.next().await;
        assert_eq!((call_id, failure(&answer)), (expected, Some(FailureReason::Busy)));
    }
    assert_done(&mixed.next().await.1);

    // A short queue refuses nothing after one slow commit, except a hold that nobody waits for.
    let mut first = block_with_hold(&node, &sale, 4).await;
    let deadline = Instant::now() + Duration::from_secs(5);
    let (abandoned, reply) = onsale_actors::calls::Calls::one(record(hold_one(5)).into(), deadline);
    assert!(sale.submit(abandoned).is_ok());
    drop(reply);
    let mut patient = node.submit_one(&sale, hold_one(6));
    commit_after(&node, &sale, 3_000).await;
    assert_done(&first.next().await.1);
    assert_done(&patient.next().await.1);
    assert_eq!(sale.summary().await.unwrap().counts.held, 2);

    // After three slow commits, a call without time for its own is refused instead of ending unknown.
    for hold in [7, 8] {
        let mut slow = block_with_hold(&node, &sale, hold).await;
        commit_after(&node, &sale, 3_000).await;
        assert_done(&slow.next().await.1);
    }
    let _slow = block_with_hold(&node, &sale, 9).await;
    let mut late = node.submit_one(&sale, confirm(4));
    commit_after(&node, &sale, 3_000).await;
    assert_eq!(failure(&late.next().await.1), Some(FailureReason::Busy));
    assert_eq!(sale.queued_commands(), 0);
    assert_done(&node.execute(&sale, confirm(4)).await);
}

#[tokio::test]
async fn a_snapshot_brings_a_replica_to_the_same_state() {
    let node = TestNode::start(Config::default(), Faults::default()).await;
    let sale = node.open_sale(1, 5, &SaleRules::default()).await;
    node.open_sale(2, 5, &SaleRules::default()).await;
    for hold in 1..=7 {
        assert_done(&node.execute(&sale, hold_one(hold)).await);
    }
    assert_done(&node.execute(&sale, confirm(3)).await);
    let snapshot = node.snapshot().await;
    let other = TestNode::start(Config::default(), Faults::default()).await;
    other.open_sale(3, 1, &SaleRules::default()).await;
    other.machine.restore(snapshot.clone()).await.unwrap();
    assert!(other.sales.get(SaleId(3)).is_none(), "not in the snapshot");
    let restored = other.sales.get(SaleId(1)).unwrap();
    let state = sale.export().await.unwrap().state;
    assert_eq!(state, restored.export().await.unwrap().state);
    assert_eq!(snapshot, other.snapshot().await);
    let mut cut = snapshot.to_vec();
    cut.truncate(cut.len() / 2);
    assert!(other.machine.restore(cut.into()).await.is_err());
}
