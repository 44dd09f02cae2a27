//! Tests a group's log level, the version of its log format. Until it is raised, the group behaves like the first
//! release. Deletion and oversized commands need level 2, so they are tested here too.
//!
//! From level 2 on, a sale's snapshot consists of separately versioned sections, called *chapters*.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use onsale_actors::Config;
use onsale_actors::codec::answer::{Answer, FailureReason};
use onsale_actors::codec::document;
use onsale_cluster::machine::MachineError;
use onsale_core::ids::{ChannelId, HoldId, OrderId, PartnerId, SaleId, SeatRef};
use onsale_core::orders::PriceList;
use onsale_core::price::{List, ShortString};
use onsale_core::rejection::Rejection;
use onsale_core::rules::SaleRules;
use onsale_domain::command::{Command, Request};
use onsale_log::v1 as log;
use onsale_map::level::{FIRST, SERVED};
use prost::Message as _;
use tokio::time::Instant;

use crate::solo::*;

fn has_raised(node: &TestNode) -> bool {
    node.group.log().iter().any(|committed| {
        let entry = log::Entry::decode(committed.payload.clone()).expect("an entry");
        let mut parts = entry.parts.iter();
        parts.any(|part| matches!(part.body, Some(log::part::Body::RaiseLevel(_))))
    })
}

/// Raises the cluster to level 2, and waits until the group has logged that.
async fn raise_log_level(node: &TestNode) {
    node.sales.set_cluster_level(2);
    while !has_raised(node) {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    // The entry may not be applied yet, but it will be before any later proposal is answered.
}

fn seats(count: u32) -> Vec<SeatRef> {
    let seat = |seat| SeatRef { section: 0, seat };
    (0..count).map(seat).collect()
}

#[tokio::test]
async fn command_is_not_proposed_before_the_group_reaches_its_level() {
    let node = TestNode::at_level(FIRST, Config::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    let note = Command::SetNote { note: "Doors at 18:30" };
    let entries = node.group.log().len();
    let refused = node.execute(&sale, note.clone()).await;
    let no_leader = Answer::Failed { reason: FailureReason::NoLeader, retry_after_ms: 0 };
    assert_eq!(refused, no_leader, "the gateway tries again");
    assert_eq!(node.group.log().len(), entries, "nothing was proposed");

    raise_log_level(&node).await;
    assert_done(&node.execute(&sale, note).await);
    assert_eq!(sale.remarks().await.unwrap().note, "Doors at 18:30");
}

#[tokio::test]
async fn group_below_the_served_level_proposes_nothing_until_it_is_raised() {
    let node = TestNode::at_level(FIRST, Config::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    // This is the state after a restart on the old log.
    node.sales.serve_from(SERVED);
    node.machine.lead(Some(1)).await;
    let entries = node.group.log().len();
    let no_leader = Answer::Failed { reason: FailureReason::NoLeader, retry_after_ms: 0 };
    assert_eq!(node.execute(&sale, hold_one(1)).await, no_leader);
    assert_eq!(node.group.log().len(), entries, "nothing was proposed");
    assert!(!node.sales.serves_all_groups());

    node.sales.set_cluster_level(SERVED);
    while sale.summary().await.unwrap().leads.is_none() {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    assert_eq!(sale.level().await.unwrap(), FIRST, "it has had no command yet");
    assert_done(&node.execute(&sale, hold_one(1)).await);
    assert_eq!(sale.level().await.unwrap(), SERVED);
}

#[tokio::test]
async fn only_an_unused_sale_can_be_deleted() {
    let node = TestNode::at_level(FIRST, Config::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    raise_log_level(&node).await;
    let try_delete = async || {
        node.sales.delete(&sale).await;
        node.sales.get(SaleId(1)).is_none()
    };
    assert!(!try_delete().await, "it is on sale");
    assert_done(&node.execute(&sale, hold_one(1)).await);
    node.execute(&sale, Command::CloseSale).await;
    assert!(!try_delete().await, "somebody holds a seat");
    node.execute(&sale, Command::ReleaseHold { hold: HoldId(1) }).await;
    assert!(try_delete().await);

    // Any order prevents deletion, even a cancelled one.
    let sold = node.open_sale(2, 1, &SaleRules::default()).await;
    for command in [hold_one(2), confirm(2), Command::CloseSale] {
        assert_done(&node.execute(&sold, command).await);
    }
    node.sales.delete(&sold).await;
    assert!(node.sales.get(SaleId(2)).is_some(), "somebody paid");
    let cancel = Command::CancelOrder { order: OrderId(2) };
    node.execute(&sold, cancel).await;
    node.sales.delete(&sold).await;
    assert!(node.sales.get(SaleId(2)).is_some(), "a refund may be owed");

    // Replaying the log gives the same result.
    let replica = TestNode::at_level(FIRST, Config::default()).await;
    let log = node.group.log().clone();
    for committed in log {
        replica.machine.deliver(committed).await.unwrap();
    }
    assert!(replica.sales.get(SaleId(1)).is_none());
    assert_eq!(replica.snapshot().await, node.snapshot().await);
}

/// A buyer may have paid even though the hold was released.
#[tokio::test]
async fn open_payment_prevents_deletion() {
    let node = TestNode::at_level(FIRST, Config::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    raise_log_level(&node).await;
    let prices = PriceList { list: List::plain(&[1_000; 4]), source: String::new() };
    let (order, provider) = (OrderId(1), ShortString::new("sandbox").expect("short"));
    let start = Command::StartPayment { hold: HoldId(1), order, provider };
    let release = Command::ReleaseHold { hold: HoldId(1) };
    let commands = [Command::SetPrices(Arc::new(prices)), hold_one(1), start, release, Command::CloseSale];
    for command in commands {
        assert_done(&node.execute(&sale, command).await);
    }
    node.sales.delete(&sale).await;
    assert!(node.sales.get(SaleId(1)).is_some(), "it may have been paid");
    let close = Command::ClosePayment { order, provider };
    node.execute(&sale, close).await;
    node.sales.delete(&sale).await;
    assert!(node.sales.get(SaleId(1)).is_none());
}

#[tokio::test]
async fn snapshot_uses_the_legacy_format_until_the_level_rises() {
    let node = TestNode::at_level(FIRST, Config::default()).await;
    let sale = node.open_sale(1, 1, &SaleRules::default()).await;
    node.execute(&sale, hold_one(1)).await;
    let before = log::GroupSnapshot::decode(node.snapshot().await).expect("decodes");
    assert_eq!(before.log_level, None);
    assert!(before.sales[0].contents.is_some() && before.sales[0].chapters.is_empty());

    raise_log_level(&node).await;
    let blocked = seats(2);
    let block = Command::BlockSeatsFor { purpose: "camera", seats: &blocked[1..] };
    assert_done(&node.execute(&sale, block).await);
    let bytes = node.snapshot().await;
    let after = log::GroupSnapshot::decode(bytes.clone()).expect("decodes");
    assert_eq!(after.log_level.unwrap().level, 2);
    assert!(after.sales[0].contents.is_none() && after.sales[0].chapters.len() == 4);

    // Another replica can restore either snapshot, and adopts its level.
    for (from, level) in [(Bytes::from(before.encode_to_vec()), None), (bytes, Some(2))] {
        let replica = TestNode::at_level(FIRST, Config::default()).await;
        replica.machine.restore(from).await.unwrap();
        let restored = log::GroupSnapshot::decode(replica.snapshot().await).expect("decodes");
        assert_eq!(restored.log_level.map(|stored| stored.level), level);
        let handle = replica.sales.get(SaleId(1)).unwrap();
        let purposes = handle.remarks().await.unwrap().purposes;
        assert_eq!(purposes.len(), usize::from(level.is_some()));
    }
}

#[tokio::test]
async fn a_chapter_or_a_level_of_a_later_version_stops_the_restore() {
    let node = TestNode::at_level(FIRST, Config::default()).await;
    node.open_sale(1, 1, &SaleRules::default()).await;
    raise_log_level(&node).await;
    node.announce_sale(2, 1, &SaleRules::default()).await;
    let valid = log::GroupSnapshot::decode(node.snapshot().await).expect("decodes");

    let mut unknown = valid.clone();
    unknown.sales[0].chapters[0].kind = 99;
    let mut newer = valid.clone();
    newer.sales[0].chapters[0].version = 2;
    let mut later = valid.clone();
    later.log_level = Some(log::LogLevel { level: 77, release: "9.8.7".into() });
    let mut damaged = valid;
    damaged.sales[0].chapters[1].hash ^= 1;
    for (snapshot, expected) in [
        (unknown, "chapter 99"),
        (newer, "chapter 1 in version 2"),
        (later, "start onsale 9.8.7 or later"),
        (damaged, "chapter 2 is damaged"),
    ] {
        let replica = TestNode::at_level(FIRST, Config::default()).await;
        let bytes = Bytes::from(snapshot.encode_to_vec());
        let error = replica.machine.restore(bytes).await;
        let error = error.expect_err(expected).to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[tokio::test]
async fn a_level_of_a_later_version_stops_the_replica() {
    let node = TestNode::at_level(FIRST, Config::default()).await;
    node.open_sale(1, 1, &SaleRules::default()).await;
    let raise = log::LogLevel { level: 77, release: "9.8.7".into() };
    let entry = log::Entry {
        parts: vec![log::Part { body: Some(log::part::Body::RaiseLevel(raise)), ..log::Part::default() }],
    };
    let last = node.group.log().last().expect("entries").clone();
    let delivered =
        node.machine.deliver(onsale_cluster::machine::Committed { payload: entry.encode_to_vec().into(), ..last });
    match delivered.await {
        Err(MachineError::Unreadable { why, .. }) => assert!(why.contains("9.8.7"), "{why}"),
        other => panic!("{other:?}"),
    }
}

/// Three times as many seats as a command record can name.
const STADIUM_ROWS: usize = 3_000;

#[tokio::test]
async fn a_stadium_is_blocked_in_one_call_and_a_retry_gets_the_same_answer() {
    let node = TestNode::at_level(FIRST, Config::default()).await;
    let sale = node.open_sale(1, STADIUM_ROWS, &SaleRules::default()).await;
    raise_log_level(&node).await;
    let all = seats(STADIUM_ROWS as u32 * 10);
    let request = Request {
        partner: PartnerId(0),
        channel: ChannelId(0),
        key: node.key(),
        hash: 0,
        command: Command::BlockSeatsFor { purpose: "rehearsal", seats: &all },
    };
    let mut first = None;
    for _ in 0..2 {
        let document = document::to_proto(&request).expect("encodes");
        let (collector, mut collected) = AnswerStream::new();
        let deadline = Instant::now() + Duration::from_secs(20);
        sale.import(document, collector as Arc<_>, deadline);
        let (_, answer) = collected.next().await;
        let Answer::Done { done, .. } = answer else {
            panic!("{answer:?}");
        };
        assert_eq!(done.seats.seats(), all.len() as u32);
        assert_eq!(*first.get_or_insert(done.clone()), done, "the first answer");
    }
    let blocked = sale.remarks().await.unwrap();
    assert_eq!(blocked.blocked, all.len() as u32);
    assert_eq!(blocked.purposes[0].name, "rehearsal");
    let refused = node.execute(&sale, hold_one(1)).await;
    let Answer::Rejected { rejection, .. } = refused else {
        panic!("{refused:?}");
    };
    assert!(matches!(rejection, Rejection::SoldOut { free: 0, .. }), "{rejection:?}");

    // A replica that replays the log reaches the same digest.
    let log = node.group.log().clone();
    let replica = TestNode::at_level(FIRST, Config::default()).await;
    for committed in log {
        replica.machine.deliver(committed).await.unwrap();
    }
    assert_eq!(node.digest().await, replica.digest().await);
}

#[tokio::test]
async fn voucher_with_a_balance_prevents_deletion() {
    use onsale_domain::command::Service;
    use onsale_domain::payments::slow::Transfer;
    let node = TestNode::at_level(FIRST, Config::default()).await;
    let sale = node.announce_sale(1, 1, &SaleRules::default()).await;
    raise_log_level(&node).await;
    let prices = PriceList { list: List::plain(&[1_000; 4]), source: String::new() };
    node.execute(&sale, Command::SetPrices(prices.into())).await;
    // Sell a voucher, and then reverse the sale.
    for amount in [500_i64, -500] {
        let transfer = Transfer::VoucherSold { key: 1, provider: None };
        let record = Service::RecordTransfer { reference: amount.to_string(), transfer, amount };
        node.execute(&sale, record.into()).await;
        node.sales.delete(&sale).await;
        assert_eq!(node.sales.get(SaleId(1)).is_some(), amount > 0);
    }
}
