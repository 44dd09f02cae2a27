//! The log level of a group: what stands before it is as the first release had it, what came with it is
//! proposed behind it only.

use std::sync::Arc;
use std::time::Duration;

use actors::Config;
use actors::codec::answer::{Answer, FailureReason};
use actors::codec::document;
use actors::faults::Faults;
use bytes::Bytes;
use cluster::machine::MachineFault;
use domain::PriceList;
use domain::command::{Command, Request};
use domain::ids::{ChannelId, HoldId, OrderId, PartnerId, SaleId, SeatRef};
use domain::price::{List, Word};
use domain::rejection::Rejection;
use domain::rules::SaleRules;
use prost::Message as _;
use proto::log::v1 as log;
use tokio::time::Instant;

use crate::solo::*;

async fn snapshot(solo: &Solo) -> Bytes {
    let taken = solo.machine.snapshot().await.expect("queues");
    taken.await.expect("answers")()
}

fn has_raised(solo: &Solo) -> bool {
    solo.group.log().iter().any(|committed| {
        let entry = log::Entry::decode(committed.payload.clone()).expect("an entry");
        let mut parts = entry.parts.iter();
        parts.any(|part| matches!(part.body, Some(log::part::Body::RaiseLevel(_))))
    })
}

/// The cluster has come to level 2, and the group follows in its log.
pub async fn raise(solo: &Solo) {
    solo.sales.follow_level(2);
    while !has_raised(solo) {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    // The entry is delivered when whatever is proposed behind it is answered.
}

fn seats(count: u32) -> Vec<SeatRef> {
    let seat = |seat| SeatRef { section: 0, seat };
    (0..count).map(seat).collect()
}

#[tokio::test]
async fn nothing_of_a_level_is_proposed_before_the_group_has_come_to_it() {
    let solo = Solo::start(Config::default(), Faults::default()).await;
    let sale = solo.open_sale(1, 1, &SaleRules::default()).await;
    let note = Command::SetNote {
        note: "Doors at 18:30",
    };
    let entries = solo.group.log().len();
    let refused = solo.ask(&sale, note.clone()).await;
    let no_leader = Answer::Failed {
        reason: FailureReason::NoLeader,
        retry_after_ms: 0,
    };
    assert_eq!(refused, no_leader, "the gateway tries again");
    assert_eq!(solo.group.log().len(), entries, "nothing was proposed");

    raise(&solo).await;
    let done = solo.ask(&sale, note).await;
    assert!(matches!(done, Answer::Done { .. }), "{done:?}");
    assert_eq!(sale.remarks().await.expect("reads").note, "Doors at 18:30");
}

#[tokio::test]
async fn a_sale_is_deleted_only_while_nobody_has_anything_of_it() {
    let solo = Solo::start(Config::default(), Faults::default()).await;
    let sale = solo.open_sale(1, 1, &SaleRules::default()).await;
    raise(&solo).await;
    let is_gone = async || {
        solo.sales.delete(&sale).await;
        solo.sales.get(SaleId(1)).is_none()
    };
    assert!(!is_gone().await, "it is on sale");
    let held = solo.ask(&sale, hold_one(1)).await;
    assert!(matches!(held, Answer::Done { .. }), "{held:?}");
    solo.ask(&sale, Command::CloseSale).await;
    assert!(!is_gone().await, "somebody holds a seat");
    solo.ask(&sale, Command::ReleaseHold { hold: HoldId(1) })
        .await;
    assert!(is_gone().await);

    // An order keeps its event for ever, paid or cancelled.
    let sold = solo.open_sale(2, 1, &SaleRules::default()).await;
    for command in [hold_one(2), confirm(2), Command::CloseSale] {
        let done = solo.ask(&sold, command).await;
        assert!(matches!(done, Answer::Done { .. }), "{done:?}");
    }
    solo.sales.delete(&sold).await;
    assert!(solo.sales.get(SaleId(2)).is_some(), "somebody paid");
    let cancel = Command::CancelOrder { order: OrderId(2) };
    solo.ask(&sold, cancel).await;
    solo.sales.delete(&sold).await;
    assert!(solo.sales.get(SaleId(2)).is_some(), "and has a claim");

    // A replica that reads the log again comes to the same.
    let again = Solo::start(Config::default(), Faults::default()).await;
    let log = solo.group.log().clone();
    for committed in log {
        again.machine.deliver(committed).await.expect("is known");
    }
    assert!(again.sales.get(SaleId(1)).is_none());
    assert_eq!(snapshot(&again).await, snapshot(&solo).await);
}

/// Whoever let go of a hold may have paid all the same.
#[tokio::test]
async fn a_sale_stays_while_money_for_it_is_at_a_payment_provider() {
    let solo = Solo::start(Config::default(), Faults::default()).await;
    let sale = solo.open_sale(1, 1, &SaleRules::default()).await;
    raise(&solo).await;
    let prices = PriceList {
        list: List::plain(&[1_000; 4]),
        source: String::new(),
    };
    let (order, provider) = (OrderId(1), Word::new("sandbox").expect("short"));
    let start = Command::StartPayment {
        hold: HoldId(1),
        order,
        provider,
    };
    let release = Command::ReleaseHold { hold: HoldId(1) };
    let commands = [
        Command::SetPrices(Arc::new(prices)),
        hold_one(1),
        start,
        release,
        Command::CloseSale,
    ];
    for command in commands {
        let done = solo.ask(&sale, command).await;
        assert!(matches!(done, Answer::Done { .. }), "{done:?}");
    }
    solo.sales.delete(&sale).await;
    assert!(solo.sales.get(SaleId(1)).is_some(), "it may have been paid");
    let close = Command::ClosePayment { order, provider };
    solo.ask(&sale, close).await;
    solo.sales.delete(&sale).await;
    assert!(solo.sales.get(SaleId(1)).is_none());
}

#[tokio::test]
async fn a_snapshot_is_that_of_the_first_release_until_the_level_rises() {
    let solo = Solo::start(Config::default(), Faults::default()).await;
    let sale = solo.open_sale(1, 1, &SaleRules::default()).await;
    solo.ask(&sale, hold_one(1)).await;
    let before = log::GroupSnapshot::decode(snapshot(&solo).await).expect("decodes");
    assert_eq!(before.log_level, None);
    assert!(before.sales[0].contents.is_some() && before.sales[0].chapters.is_empty());

    raise(&solo).await;
    let kept = seats(2);
    let block = Command::BlockSeatsFor {
        purpose: "camera",
        seats: &kept[1..],
    };
    let done = solo.ask(&sale, block).await;
    assert!(matches!(done, Answer::Done { .. }), "{done:?}");
    let bytes = snapshot(&solo).await;
    let after = log::GroupSnapshot::decode(bytes.clone()).expect("decodes");
    assert_eq!(after.log_level.expect("is written").level, 2);
    assert!(after.sales[0].contents.is_none() && after.sales[0].chapters.len() == 4);

    // Another replica goes on from either, and from the later one at its level.
    for (from, level) in [
        (Bytes::from(before.encode_to_vec()), None),
        (bytes, Some(2)),
    ] {
        let there = Solo::start(Config::default(), Faults::default()).await;
        there.machine.restore(from).await.expect("opens");
        let taken = log::GroupSnapshot::decode(snapshot(&there).await).expect("decodes");
        assert_eq!(taken.log_level.map(|stored| stored.level), level);
        let handle = there.sales.get(SaleId(1)).expect("is here");
        let purposes = handle.remarks().await.expect("reads").purposes;
        assert_eq!(purposes.len(), usize::from(level.is_some()));
    }
}

#[tokio::test]
async fn a_chapter_or_a_level_of_a_later_version_stops_the_restore() {
    let solo = Solo::start(Config::default(), Faults::default()).await;
    solo.open_sale(1, 1, &SaleRules::default()).await;
    raise(&solo).await;
    solo.announce_sale(2, 1, &SaleRules::default()).await;
    let sound = log::GroupSnapshot::decode(snapshot(&solo).await).expect("decodes");

    let mut unknown = sound.clone();
    unknown.sales[0].chapters[0].kind = 99;
    let mut newer = sound.clone();
    newer.sales[0].chapters[0].version = 2;
    let mut later = sound.clone();
    later.log_level = Some(log::LogLevel {
        level: 77,
        release: "9.8.7".into(),
    });
    let mut damaged = sound;
    damaged.sales[0].chapters[1].hash ^= 1;
    for (snapshot, why) in [
        (unknown, "chapter 99"),
        (newer, "chapter 1 in version 2"),
        (later, "start onsale 9.8.7 or later"),
        (damaged, "chapter 2 is damaged"),
    ] {
        let there = Solo::start(Config::default(), Faults::default()).await;
        let refused = there.machine.restore(snapshot.encode_to_vec().into()).await;
        let refused = refused.expect_err(why).to_string();
        assert!(refused.contains(why), "{refused}");
    }
}

#[tokio::test]
async fn a_level_of_a_later_version_stops_the_replica() {
    let solo = Solo::start(Config::default(), Faults::default()).await;
    solo.open_sale(1, 1, &SaleRules::default()).await;
    let raise = log::LogLevel {
        level: 77,
        release: "9.8.7".into(),
    };
    let entry = log::Entry {
        parts: vec![log::Part {
            body: Some(log::part::Body::RaiseLevel(raise)),
            ..log::Part::default()
        }],
    };
    let last = solo.group.log().last().expect("entries").clone();
    let delivered = solo.machine.deliver(cluster::machine::Committed {
        payload: entry.encode_to_vec().into(),
        ..last
    });
    match delivered.await {
        Err(MachineFault::Unreadable { why, .. }) => assert!(why.contains("9.8.7"), "{why}"),
        went_on => panic!("{went_on:?}"),
    }
}

/// Three times as many seats as a command record can name.
const STADIUM_ROWS: usize = 3_000;

#[tokio::test]
async fn a_stadium_is_blocked_in_one_call_and_a_retry_gets_the_same_answer() {
    let solo = Solo::start(Config::default(), Faults::default()).await;
    let sale = solo.open_sale(1, STADIUM_ROWS, &SaleRules::default()).await;
    raise(&solo).await;
    let all = seats(STADIUM_ROWS as u32 * 10);
    let request = Request {
        partner: PartnerId(0),
        channel: ChannelId(0),
        key: solo.key(),
        hash: 0,
        command: Command::BlockSeatsFor {
            purpose: "rehearsal",
            seats: &all,
        },
    };
    let mut first = None;
    for _ in 0..2 {
        let document = document::to_proto(&request).expect("encodes");
        let (collector, mut collected) = Collected::new();
        let deadline = Instant::now() + Duration::from_secs(20);
        sale.import(document, collector as Arc<_>, deadline);
        let (_, answer) = collected.next().await;
        let Answer::Done { done, .. } = answer else {
            panic!("{answer:?}");
        };
        assert_eq!(done.seats.seats(), all.len() as u32);
        assert_eq!(*first.get_or_insert(done.clone()), done, "the first answer");
    }
    let blocked = sale.remarks().await.expect("reads");
    assert_eq!(blocked.blocked, all.len() as u32);
    assert_eq!(blocked.purposes[0].name, "rehearsal");
    let refused = solo.ask(&sale, hold_one(1)).await;
    let Answer::Rejected { rejection, .. } = refused else {
        panic!("{refused:?}");
    };
    assert!(
        matches!(rejection, Rejection::SoldOut { free: 0, .. }),
        "{rejection:?}"
    );

    // A replica that is told the same log stands where this one does.
    let log = solo.group.log().clone();
    let there = Solo::start(Config::default(), Faults::default()).await;
    for committed in log {
        there.machine.deliver(committed).await.expect("is taken");
    }
    let mut digests = Vec::new();
    for node in [&solo, &there] {
        let digest = node.machine.digest().await.expect("queues");
        digests.push(digest.await.expect("answers"));
    }
    assert_eq!(digests[0], digests[1]);
}

#[tokio::test]
async fn a_sale_stays_while_a_voucher_for_it_is_worth_something() {
    use domain::command::{Service, Transfer};
    let solo = Solo::start(Config::default(), Faults::default()).await;
    let sale = solo.announce_sale(1, 1, &SaleRules::default()).await;
    raise(&solo).await;
    let prices = PriceList {
        list: List::plain(&[1_000; 4]),
        source: String::new(),
    };
    solo.ask(&sale, Command::SetPrices(prices.into())).await;
    for amount in [500_i64, -500] {
        let transfer = Transfer::VoucherSold {
            key: 1,
            provider: None,
        };
        solo.ask(
            &sale,
            Service::RecordTransfer {
                reference: amount.to_string(),
                transfer,
                amount,
            }
            .into(),
        )
        .await;
        solo.sales.delete(&sale).await;
        assert_eq!(solo.sales.get(SaleId(1)).is_some(), amount > 0);
    }
}
