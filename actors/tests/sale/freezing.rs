//! Tests panics in the domain logic, which either reject the command or freeze the sale until it is rebuilt.

use std::time::Duration;

use onsale_actors::Config;
use onsale_actors::codec::answer::{Answer, FailureReason};
use onsale_actors::faults::Faults;
use onsale_actors::sale::ReadFailure;
use onsale_core::ids::{HoldId, IdempotencyKey, OrderId, PartnerId, SaleId, VisitorId};
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_domain::command::Service;
use onsale_domain::orders::vault::Envelope;

use crate::solo::*;

/// The UUIDv7 key of the command that panics.
const POISON: IdempotencyKey = IdempotencyKey((NOW_MS as u128) << 80 | 7 << 76 | 0xdead);

fn is_frozen(answer: &Answer) -> bool {
    failure(answer) == Some(FailureReason::SaleFrozen)
}

#[tokio::test]
async fn a_panic_while_checking_is_rejected_as_a_bug_and_changes_nothing() {
    let faults = Faults { panic_in_check: Some(POISON), ..Faults::default() };
    let node = TestNode::start(Config::default(), faults).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    let answer = node.execute_with_key(&sale, POISON, hold_one(1)).await;
    assert_eq!(rejection(&answer), Some(Rejection::Bug), "{answer:?}");
    assert_done(&node.execute(&sale, hold_one(2)).await);
    assert_eq!(sale.summary().await.unwrap().counts.held, 1);
}

/// Otherwise the panic would stop the leader's replica, and a retry would stop the next leader's too.
#[tokio::test]
async fn panic_in_the_sold_out_fast_path_is_rejected_as_a_bug() {
    let faults = Faults { panic_in_check: Some(POISON), ..Faults::default() };
    let node = TestNode::start(Config::default(), faults).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    for hold in 1..=10 {
        node.execute(&sale, hold_one(hold)).await;
    }
    let rejection = async |key, hold| match node.execute_with_key(&sale, key, hold_one(hold)).await {
        Answer::Rejected { rejection, .. } => rejection,
        answer => panic!("{answer:?}"),
    };
    assert_eq!(rejection(POISON, 11).await, Rejection::Bug);
    let sold_out = rejection(node.key(), 12).await;
    let is_sold_out = matches!(sold_out, Rejection::SoldOut { .. });
    assert!(is_sold_out, "{sold_out:?}");
    assert_eq!(node.metric("onsale_sale_actors_failed_total"), 0.0);
}

#[tokio::test]
async fn a_panic_while_changing_freezes_that_sale_alone_until_it_is_released() {
    let faults = Faults { panic_in_change: Some(POISON), ..Faults::default() };
    let config = Config { journal_bytes: 300, ..Config::default() };
    let node = TestNode::start(config, faults).await;
    let sale = node.open_sale(1, 10, &SaleRules::default()).await;
    let other = node.open_sale(2, 10, &SaleRules::default()).await;
    for hold in 1..=9 {
        assert_done(&node.execute(&sale, hold_one(hold)).await);
    }
    // The second of three commands in one batch panics.
    let before = sale.export().await.unwrap();
    let mut records = Vec::new();
    put_record(node.key(), hold_one(10), &mut records);
    put_record(POISON, hold_one(11), &mut records);
    put_record(node.key(), hold_one(12), &mut records);
    let mut answers = node.submit(&sale, records, Duration::from_secs(5));
    assert_done(&answers.next().await.1);
    assert!(is_frozen(&answers.next().await.1), "the one that broke it");
    assert!(is_frozen(&answers.next().await.1), "after it");

    assert!(is_frozen(&node.execute(&sale, hold_one(13)).await));
    assert_eq!(sale.seats(false).await.err(), Some(ReadFailure::Frozen), "a half-changed sale is never read");
    // Reads must fail, instead of wrongly reporting that an order or room does not exist.
    let frozen_read = ReadFailure::Frozen;
    assert_eq!(sale.hold(HoldId(1)).await, Err(frozen_read));
    assert_eq!(sale.order(OrderId(1)).await, Err(frozen_read));
    let places = sale.queue_positions(vec![(VisitorId(1), PartnerId(1))]).await;
    assert_eq!(places.err(), Some(frozen_read));
    assert_eq!(sale.room().await.err(), Some(frozen_read));
    assert_eq!(sale.room_evidence().await.err(), Some(frozen_read));
    let proof = sale.proof(VisitorId(1), PartnerId(1)).await;
    assert_eq!(proof.err(), Some(frozen_read));
    let freeze_state = sale.summary().await.unwrap().frozen.expect("is frozen");
    assert_eq!(freeze_state.command, 1, "the index within the batch");
    // Other sales are unaffected.
    assert_done(&node.execute(&other, hold_one(1)).await);

    // The sale stays frozen when it is restored from a snapshot.
    let snapshot = node.snapshot().await;
    let replica = TestNode::start(Config::default(), faults).await;
    replica.machine.restore(snapshot).await.expect("restores");
    let copy = replica.sales.get(SaleId(1)).unwrap();
    assert_eq!(copy.summary().await.unwrap().frozen, Some(freeze_state));

    // Unfreezing rebuilds both copies with the ten holds that preceded the panic.
    for (node, sale) in [(&node, &sale), (&replica, &copy)] {
        assert_eq!(node.metric("onsale_sale_frozen"), 1.0);
        assert_eq!(node.sales.frozen_events(1).await.unwrap(), [1]);
        let result = node.sales.unfreeze(sale).await;
        assert!(matches!(result, onsale_cluster::group::ProposalOutcome::Committed { .. }));
        assert_eq!(sale.summary().await.unwrap().frozen, None);
        assert_eq!(node.metric("onsale_sale_frozen"), 0.0);
        assert!(node.sales.frozen_events(1).await.unwrap().is_empty());
        assert_eq!(sale.summary().await.unwrap().counts.held, 10);
    }
    let state = sale.export().await.unwrap().state;
    assert_eq!(state, copy.export().await.unwrap().state);
    assert!(state.revision > before.state.revision);
    assert_done(&node.execute(&sale, hold_one(14)).await);
}

#[tokio::test]
async fn freezing_right_after_an_erasure_retains_no_erased_data() {
    const KEY: &[u8] = b"the wrapped key of an envelope";
    let faults = Faults { panic_in_change: Some(POISON), ..Faults::default() };
    let node = TestNode::start(Config::default(), faults).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    // An envelope is a buyer's encrypted personal data. Only its key matters here.
    let envelope = Envelope { master: 1, key: KEY.into(), sealed: vec![2], fingerprint: 3, ..Envelope::default() };
    let describe =
        Service::DescribeOrder { order: OrderId(1), contact: Some(envelope.into()), referral: String::new() };
    for command in [hold_one(1), confirm(1), describe.into()] {
        assert_done(&node.execute(&sale, command).await);
    }
    let has_key = async || {
        let snapshot = node.snapshot().await;
        snapshot.windows(KEY.len()).any(|bytes| bytes == KEY)
    };
    assert!(has_key().await);

    // Erase it and panic in one batch, so that the last checkpoint predates the erasure.
    let (erase, mut records) = (Service::EraseEnvelopes { numbers: vec![0] }, Vec::new());
    put_record(node.key(), erase.into(), &mut records);
    put_record(POISON, hold_one(2), &mut records);
    let mut answers = node.submit(&sale, records, Duration::from_secs(5));
    assert_done(&answers.next().await.1);
    assert!(is_frozen(&answers.next().await.1));
    assert!(!has_key().await);
    node.sales.unfreeze(&sale).await;
    let erased = sale.read(|sale| sale.vault().header().erased).await;
    assert_eq!(erased, Ok(1));
}
