//! A finished sale leaves memory, and nothing outside its node can tell.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use actors::archive::{Archive, ArchivedBytes, Note};
use actors::codec::answer::Answer;
use actors::faults::Faults;
use actors::{Config, SaleHandle};
use bytes::Bytes;
use cluster::level::{FIRST, HIGHEST};
use domain::command::Command;
use domain::ids::{OrderId, SaleId};
use domain::rules::SaleRules;
use domain::{Feature, Sale};

use crate::solo::{NOW_MS, Solo, confirm, hold_one};

const DAY_MS: u64 = 86_400_000;

/// Counts what lies on it by the references to itself.
#[derive(Debug, Default)]
struct Counted(Arc<IsBroken>);

type IsBroken = AtomicBool;

struct Kept(Vec<u8>, Arc<IsBroken>);

impl Archive for Counted {
    fn put(&self, bytes: Vec<u8>) -> io::Result<Box<dyn ArchivedBytes>> {
        Ok(Box::new(Kept(bytes, Arc::clone(&self.0))))
    }

    fn note(&self, _: &Sale, now_ms: u64) -> Note {
        Note {
            content: Box::new(now_ms),
            until_ms: now_ms + DAY_MS,
        }
    }
}

impl ArchivedBytes for Kept {
    fn read(&self) -> io::Result<Vec<u8>> {
        if self.1.load(Ordering::SeqCst) {
            return Err(io::Error::other("too many open files"));
        }
        Ok(self.0.clone())
    }
}

async fn node() -> (Solo, Arc<Counted>) {
    let (solo, shelf) = (
        Solo::start(Config::default(), Faults::default()).await,
        Arc::<Counted>::default(),
    );
    solo.sales.rest_on(shelf.clone());
    (solo, shelf)
}

/// A sale with one order, which is closed if that is said.
async fn sold(solo: &Solo, id: u64, is_closed: bool) -> SaleHandle {
    let sale = solo.open_sale(id, 2, &SaleRules::default()).await;
    let commands = [hold_one(1), confirm(1)].into_iter();
    for command in commands.chain(is_closed.then_some(Command::CloseSale)) {
        assert!(matches!(
            solo.ask(&sale, command).await,
            Answer::Done { .. }
        ));
    }
    sale
}

/// Returns how many sales rest after two rounds.
async fn rounds(solo: &Solo, starts_at_ms: u64) -> f64 {
    for _ in 0..2 {
        solo.sales.put_to_rest(|_| starts_at_ms).await;
    }
    solo.metric("onsale_sale_resting")
}

async fn outside(solo: &Solo) -> (Bytes, u64) {
    let encode = solo.machine.snapshot().await.unwrap().await.unwrap();
    (
        encode(),
        solo.machine.digest().await.unwrap().await.unwrap(),
    )
}

#[tokio::test(start_paused = true)]
async fn only_what_is_closed_or_over_and_idle_rests() {
    let (solo, _shelf) = node().await;
    let (closed, _open) = (sold(&solo, 1, true).await, sold(&solo, 2, false).await);
    assert_eq!(rounds(&solo, 0).await, 0.0, "not idle yet");
    solo.clock.0.fetch_add(2 * DAY_MS, Ordering::SeqCst);
    for _ in 0..3 {
        closed.order(OrderId(1)).await.unwrap();
        solo.sales.put_to_rest(|_| 0).await;
    }
    assert_eq!(solo.metric("onsale_sale_resting"), 0.0, "somebody reads it");
    assert_eq!(
        rounds(&solo, NOW_MS + 2 * DAY_MS).await,
        1.0,
        "the other has only begun"
    );
    assert_eq!(rounds(&solo, NOW_MS).await, 2.0);
}

#[tokio::test(start_paused = true)]
async fn snapshots_digests_and_figures_are_the_same_and_load_nothing() {
    for level in FIRST..=HIGHEST {
        let (solo, _shelf) = node().await;
        solo.sales.follow_level(level);
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        let (sale, _open) = (sold(&solo, 1, true).await, sold(&solo, 2, false).await);
        solo.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
        let seen = async || {
            let looks = (
                sale.summary().await,
                sale.figures().await,
                sale.remarks().await,
            );
            (outside(&solo).await, format!("{looks:?}"))
        };
        let before = seen().await;
        assert_eq!(rounds(&solo, 0).await, 1.0);
        assert_eq!(seen().await, before);
        assert_eq!(solo.metric("onsale_sale_loads_total"), 0.0);

        let (restarted, _shelf) = node().await;
        restarted.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
        restarted.machine.restore(before.0.0.clone()).await.unwrap();
        assert_eq!(restarted.metric("onsale_sale_resting"), 1.0);
        assert_eq!(outside(&restarted).await, before.0);
        let sale = restarted.sales.get(SaleId(1)).unwrap();
        assert_eq!(sale.layout().await.unwrap(), "layout");
    }
}

#[tokio::test(start_paused = true)]
async fn sale_archived_during_an_upgrade_agrees_with_replayed_and_restored_replicas() {
    let (solo, _shelf) = node().await;
    let raise = async |level| {
        solo.sales.follow_level(level);
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    };
    raise(Feature::LedgerDigest.level() - 1).await;
    let sale = solo.open_sale(1, 2, &SaleRules::default()).await;
    solo.sell_at_a_price(&sale, 1).await;
    solo.ask(&sale, Command::CloseSale).await;
    solo.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
    assert_eq!(rounds(&solo, 0).await, 1.0);
    let cut = async || (Some(outside(&solo).await.0), solo.group.log().len());
    let before = cut().await;
    raise(HIGHEST).await;
    let after = cut().await;
    solo.ask(&sale, Command::CancelOrder { order: OrderId(1) })
        .await;
    assert_eq!(sale.read(|sale| sale.books().postings_len()).await, Ok(2));

    for (snapshot, applied) in [(None, 0), before, after] {
        let (replica, _shelf) = node().await;
        if let Some(snapshot) = snapshot {
            replica.machine.restore(snapshot).await.unwrap();
        }
        let entries = solo.group.log()[applied..].to_vec();
        for entry in entries {
            replica.machine.deliver(entry).await.unwrap();
        }
        assert_eq!(outside(&replica).await.1, outside(&solo).await.1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_late_command_brings_the_sale_back_and_clears_the_shelf() {
    let (solo, shelf) = node().await;
    let sale = sold(&solo, 1, true).await;
    solo.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
    assert_eq!(rounds(&solo, 0).await, 1.0);
    let noted = async || {
        sale.read_or_note(|_, _| 0, |at_ms: &u64| Some(*at_ms))
            .await
            .unwrap()
    };
    assert_eq!(
        (noted().await, solo.metric("onsale_sale_loads_total")),
        (NOW_MS + DAY_MS, 0.0)
    );
    solo.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
    let renewed = (noted().await, noted().await);
    assert_eq!(
        renewed,
        (0, NOW_MS + 2 * DAY_MS),
        "an old note is written again"
    );
    assert_eq!(sale.bookings().await.unwrap().orders.len(), 1);
    assert_eq!(
        (
            solo.metric("onsale_sale_resting"),
            Arc::strong_count(&shelf.0)
        ),
        (1.0, 2)
    );
    let cancel = Command::CancelOrder { order: OrderId(1) };
    assert!(matches!(solo.ask(&sale, cancel).await, Answer::Done { .. }));
    assert_eq!(sale.summary().await.unwrap().counts.sold, 0);
    assert_eq!(
        (rounds(&solo, 0).await, Arc::strong_count(&shelf.0)),
        (0.0, 1)
    );
}

#[tokio::test(start_paused = true)]
async fn a_shelf_that_fails_for_a_while_fails_calls_and_not_the_replica() {
    let (solo, shelf) = node().await;
    let sale = sold(&solo, 1, true).await;
    solo.clock.0.fetch_add(DAY_MS, Ordering::SeqCst);
    assert_eq!(rounds(&solo, 0).await, 1.0);
    let cancel = || solo.ask(&sale, Command::CancelOrder { order: OrderId(1) });
    shelf.0.store(true, Ordering::SeqCst);
    assert!(sale.order(OrderId(1)).await.is_err() && sale.export().await.is_err());
    assert!(matches!(cancel().await, Answer::Failed { .. }));
    shelf.0.store(false, Ordering::SeqCst);
    assert!(matches!(cancel().await, Answer::Done { .. }));
}
