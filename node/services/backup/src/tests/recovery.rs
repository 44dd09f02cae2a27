//! Tests what a recovery does by itself: reinstating, reading the lost tail of a takeover, and continuing the backup.

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Phase;
use onsale_domain::command::{Command, Service};
use onsale_log::v1 as log;
use onsale_log::v1::map_change::Change;

use super::carry_over::{EVENT, LATER_MS, POINT_MS, START_MS, command, purchase, restore_options_at, sale_entry};
use super::*;
use crate::cut::{RestoreState, unpack};
use crate::generations::Lineage;
use crate::lost_tail::LostTail;

#[tokio::test]
async fn restore_to_a_point_reinstates_later_orders_unless_they_are_reviewed() {
    for (is_reviewed, reinstated) in [(false, 1), (true, 0)] {
        let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
        let options = restore::Options { fences: true, is_reviewed, ..restore_options_at(POINT_MS) };
        let report = fixture.restore(&options).await.unwrap().carried_over;
        assert_eq!((report.reinstated, report.decisions), (reinstated, Vec::new()));
    }
}

/// Reads the tail beyond the state at `POINT_MS`, or beyond the whole backup.
async fn tail(fixture: &Fixture, is_behind: bool) -> LostTail {
    let logs = [(0, 6), (1, 4), (2, 0)].map(|(group_id, shared_index)| log::SurvivingLog {
        group_id,
        shared_index,
        last_term: 1,
        last_index: if is_behind { shared_index } else { 100 },
        is_checked: false,
    });
    LostTail::replay(&fixture.backup(), &logs).await.unwrap()
}

#[tokio::test]
async fn lost_tail_brings_back_orders_and_revocations_once() {
    let key = log::PutKey { key_id: "lost".into(), operator: true, hash: vec![1].into(), ..Default::default() };
    let revocation = Change::RevokeKey(log::RevokeKey { key_id: "lost".into() });
    let changes = vec![(START_MS, Change::PutKey(key)), (LATER_MS, revocation.clone())];
    let fixture = Fixture::backup_with_sales(changes, Vec::new());
    fixture.log(1, 7, [sale_entry(command(LATER_MS, 90, Command::SetTicketSecret { secret: [7; 32] }))]);
    assert_eq!(tail(&fixture, false).await.actors().count(), 0);

    let (survivors, tail) = (RestoreState::at(&fixture.backup(), POINT_MS).await.unwrap(), tail(&fixture, true).await);
    assert_eq!(tail.repair_map(&survivors.map).unwrap().changes, [revocation]);
    assert_eq!(tail.repair_map(&survivors.later_map).unwrap().changes, []);
    let lost = tail.changes_of(SaleId(EVENT), 1).unwrap();
    let repair = lost.repair(&unpack(&survivors.groups[&1].sales[0]).unwrap().export(), LATER_MS).unwrap();
    let sale = repair.sale.unwrap();
    assert_eq!((repair.orders, repair.has_conflicts), (1, false));
    assert_eq!((sale.counts().orders, sale.phase(), sale.ticket_secret()), (2, Phase::Open, Some([7; 32])));
    assert!(lost.repair(&sale.export(), LATER_MS).unwrap().sale.is_none());
}

#[tokio::test]
async fn lost_tail_repeats_a_cancellation_and_keeps_a_pause() {
    for (lost, needs_action) in [(Command::from(Service::CancelEvent), false), (Command::PauseSale, true)] {
        let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
        fixture.log(1, 7, [sale_entry(command(LATER_MS, 90, lost))]);
        let survivors = RestoreState::at(&fixture.backup(), POINT_MS).await.unwrap();
        let [current, last] = [&survivors.groups, &survivors.later_groups].map(|it| unpack(&it[&1].sales[0]).unwrap());
        let changes = tail(&fixture, true).await.changes_of(SaleId(EVENT), 1).unwrap();
        let repair = changes.repair(&current.export(), LATER_MS).unwrap();
        let sale = repair.sale.unwrap();
        assert_eq!((sale.phase(), &sale.after_sale_header().status), (last.phase(), &last.after_sale_header().status));
        assert_eq!(repair.notes.iter().any(|it| it.needs_action), needs_action, "{:?}", repair.notes);
    }
}

#[tokio::test]
async fn lost_tail_replaces_an_event_whose_uncommitted_order_contradicts_it() {
    // The survivor gave the third seat and number to order 4, but the next leader gave them to order 3.
    let survivor = Fixture::backup_with_sales(Vec::new(), Vec::new());
    survivor.log(1, 7, purchase(LATER_MS + 1, 4).map(sale_entry));
    let survivor = RestoreState::at(&survivor.backup(), POINT_MS).await.unwrap();
    let current = unpack(&survivor.later_groups[&1].sales[0]).unwrap().export();
    for is_cancelled in [false, true] {
        let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
        let cancellation = is_cancelled.then(|| command(LATER_MS + 1, 90, Command::CancelOrder { order: OrderId(3) }));
        fixture.log(1, 7, purchase(LATER_MS + 1, 3).into_iter().chain(cancellation).map(sale_entry));
        let tail = tail(&fixture, true).await;
        let lost = tail.changes_of(SaleId(EVENT), 1).unwrap();
        let repair = lost.repair(&current, LATER_MS).unwrap();
        assert!(!repair.has_conflicts && repair.notes.iter().all(|it| !it.needs_action), "{:?}", repair.notes);
        let state = repair.sale.unwrap().export();
        assert_eq!((Vec::from_iter(state.orders.iter().map(|it| it.id.0)), state.phase), (vec![1, 2, 3], Phase::Open));
        assert!(lost.repair(&state, LATER_MS).unwrap().sale.is_none());

        // After a move, the event may have acknowledged order 4 in a group that has survived.
        let moved = tail.changes_of(SaleId(EVENT), 2).unwrap().repair(&current, LATER_MS).unwrap();
        assert!(moved.sale.is_none_or(|it| it.export().orders[2].id == OrderId(4)));
    }
}

#[test]
fn only_a_successor_begins_a_generation() {
    let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
    let (location, number) = (&fixture.store, |store: Store| generations::split(&store.to_string()).1);
    let own = |lineage: &Lineage| number(lineage.own_generation(location).unwrap());
    let stranger = Lineage { incarnations: [(1, 99)].into(), term: 1, ..Lineage::default() };
    let restored = Lineage { expelled: [(1, 11)].into(), ..stranger.clone() };
    let survivor = Lineage { incarnations: [(2, 22)].into(), term: 2_000, ..Lineage::default() };
    assert_eq!([&stranger, &restored, &survivor].map(own), [1, 2, 2]);

    // A generation without data is not restored, and is not given to another successor.
    let second = generations::nth(location, 2);
    Claim::acquire(&second, &restored.incarnations, Takeover { term: 1, is_unfinished: false }).unwrap();
    assert_eq!([&restored, &survivor].map(own), [2, 3]);
    assert_eq!(number(Backup::newest(location).unwrap().store), 1);
    assert_eq!(survivor.predecessor(location).unwrap().map(number), Some(1));

    assert_eq!(generations::delete_replaced(location, &second, START_MS).unwrap(), 0);
    assert_eq!(generations::delete_replaced(location, &second, u64::MAX).unwrap(), 3);
    assert_eq!(own(&restored), 2);
}
