//! Tests restores of exchanges and imports across three events, with each log truncated at every step.
//!
//! An array such as `[3, 2, 0]` gives the number of steps of each event's log that reached the backup. An exchange
//! (*rebooking*) has four steps: the new event holds a seat and begins, the old event decides, and the new event
//! finishes.

use std::sync::Arc;

use onsale_api::text::id_text;
use onsale_core::hold_request::HoldLine;
use onsale_core::ids::{ChannelId, HoldId, OrderId, PartnerId, SaleId, SeatRef};
use onsale_core::order::OrderState;
use onsale_core::payment_reference::PaymentReference;
use onsale_domain::Sale;
use onsale_domain::administration::import::{
    ImportedOrder, ImportedTicket, Item, Manifest, NO_HOME, Places, StagedPart, Step,
};
use onsale_domain::command::{Command, Service};
use onsale_domain::exchanges::{RebookStep, Rebooking, TradeIn};
use onsale_domain::holds::cart::CounterCart;
use onsale_log::v1 as log;
use onsale_log::v1::part::Body;
use prost::Message as _;

use super::Fixture;
use super::carry_over::{START_MS, command, creation, purchase};
use crate::converge;
use crate::cut::{RestoreState, unpack};
use crate::reapply::{Choices, Recording};

/// The log entries of each event. An event has the ID of its group.
type Logs = [Vec<(u64, Body)>; 3];

/// Returns a backup at the log level of release 0.3, with one chunk for each entry.
fn truncated_backup(logs: &Logs, ends: [usize; 3]) -> Fixture {
    let fixture = Fixture::new();
    fixture.log(0, 0, [bytes::Bytes::new()]);
    for ((group, log), end) in (1_u32..).zip(logs).zip(ends) {
        let level = Body::RaiseLevel(onsale_map::level::to_proto(3).unwrap());
        let opening = [(START_MS, level), (START_MS, creation()), command(START_MS, 1, Command::OpenSale)];
        let entry = |(at_ms, body): (u64, Body)| {
            let part = log::Part { sale_id: group.into(), at_ms, body: Some(body), ..Default::default() };
            bytes::Bytes::from(log::Entry { parts: vec![part] }.encode_to_vec())
        };
        fixture.log_until(group, 0, START_MS, opening.map(entry));
        for (index, step) in (3..).zip(&log[..end]) {
            fixture.log_until(group, index, step.0, [entry(step.clone())]);
        }
    }
    fixture
}

/// Restores the truncated logs. `groups` has the states as replayed, and `later_groups` has them after unfinished work
/// is settled. Also returns the notes for the operator.
async fn restore_truncated(logs: &Logs, ends: [usize; 3], complete_ms: u64) -> (RestoreState, String) {
    let fixture = truncated_backup(logs, ends);
    let mut restored = RestoreState::latest(&fixture.backup()).await.unwrap();
    let notes = converge::settle_sales(&fixture.backup(), complete_ms, &mut restored.later_groups);
    (restored, notes.unwrap().join("\n"))
}

/// Returns the paid orders, and checks that nothing is left under way.
fn paid_orders<'a>(groups: impl Iterator<Item = &'a log::GroupSnapshot>) -> Vec<u128> {
    let mut paid = Vec::new();
    for sale in groups.map(sale) {
        let header = sale.after_sale_header();
        assert!(header.rebookings.is_empty() && header.imports.current.is_none());
        assert!(onsale_domain::sale::invariants::check(&sale).is_empty());
        let orders = sale.orders().filter(|it| it.state == OrderState::Paid);
        paid.extend(orders.map(|it| it.id.0));
    }
    paid
}

fn sale(group: &log::GroupSnapshot) -> Sale {
    unpack(&group.sales[0]).unwrap()
}

/// Order 1 of event 1 is exchanged for order 2 of event 2, and that for order 3 of event 3. The steps are an hour
/// apart:
///
/// - Event 1: hold, confirm, decide.
/// - Event 2: hold, begin, finish, decide.
/// - Event 3: hold, begin, finish.
fn exchange_chain() -> Logs {
    let mut logs = [purchase(START_MS, 1).to_vec(), Vec::new(), Vec::new()];
    for old in [1_u8, 2] {
        let (new, at) = (old + 1, |step: u64| hour(3 * u64::from(old) + step));
        let rebook = |number, step| {
            let step = Box::new(step);
            command(at(number), 0, Service::Rebook { step }.into())
        };
        let order = OrderId(new.into());
        let trade_in = Box::new(TradeIn {
            order: OrderId(old.into()),
            places: vec![0],
            new_event: SaleId(new.into()),
            new_order: order,
            total: 0,
            credit: 0,
            refund: 0,
            is_overridden: false,
            note: None,
            tender: Default::default(),
        });
        let begin = RebookStep::Begin {
            hold: HoldId(order.0),
            price: onsale_core::orders::Money::new("", 0),
            payment: PaymentReference::default(),
            rebooking: Box::new(Rebooking {
                old_event: SaleId(old.into()),
                trade_in: (*trade_in).clone(),
                contact: None,
                holders: vec![(String::new(), None)],
            }),
        };
        let cart = Box::new(CounterCart {
            lines: vec![HoldLine::Seats { count: 1 }],
            seats: vec![SeatRef { section: 0, seat: 0 }],
            ..CounterCart::default()
        });
        let hold = HoldId(order.0);
        let hold = command(at(0), 2, Service::HoldAtCounter { hold, cart }.into());
        let finish = RebookStep::Finish { order, is_agreed: true };
        // Event N has the log at index N - 1, so the first line extends the new event's log, and the second the old's.
        logs[usize::from(old)].extend([hold, rebook(0, begin), rebook(2, finish)]);
        logs[usize::from(old) - 1].push(rebook(1, RebookStep::Decide { trade_in }));
    }
    logs
}

const WHOLE_CHAIN: [usize; 3] = [3, 4, 3];

fn hour(number: u64) -> u64 {
    START_MS + number * 3_600_000
}

#[tokio::test]
async fn buyer_has_one_ticket_or_is_listed_wherever_the_logs_end() {
    let logs = exchange_chain();
    let ends = [2, 3].map(|a| [1, 2, 3, 4].map(|b| [1, 2, 3].map(|c| [a, b, c])));
    for ends @ [first, second, third] in ends.into_iter().flatten().flatten() {
        // The backup is complete up to the earliest step that any log has lost.
        let lost = logs.iter().zip(ends).filter_map(|(log, end)| log.get(end));
        let complete_ms = lost.map(|step| step.0).min().unwrap_or(hour(9));
        let (restored, notes) = restore_truncated(&logs, ends, complete_ms).await;
        let paid = paid_orders(restored.later_groups.values());
        let is_listed = |order| notes.contains(&id_text(order));
        let is_right = match ends {
            // Event 2 has no record of either exchange, so the halves in the other events are listed for the operator.
            [_, 1, _] => {
                paid.contains(&1) == (first == 2)
                    && paid.contains(&3) == (third == 3)
                    && is_listed(1) == (first == 3)
                    && is_listed(3) == (third > 1)
            }
            // Event 2 gave up its order, but event 3 has no record of the exchange.
            [_, 4, 1] => paid.is_empty() && is_listed(2) && is_listed(3),
            // Neither event has a record of the second exchange.
            [_, _, 1] => paid == [2],
            // Both exchanges can be completed.
            _ => paid == [3] && notes.is_empty() == ((first, second) == (3, 4)),
        };
        assert!(is_right, "{ends:?} leaves {paid:?}: {notes}");
    }
}

#[tokio::test]
async fn exchange_at_the_restore_point_ends_as_it_did_and_can_be_reinstated() {
    let (mut restored, _) = restore_truncated(&exchange_chain(), WHOLE_CHAIN, hour(9)).await;
    for point in [[2, 2, 0], [3, 2, 0]] {
        let (at_point, _) = restore_truncated(&exchange_chain(), point, hour(9)).await;
        let base = at_point.groups;
        restored.groups.clone_from(&base);
        converge::settle_restore_point(&mut restored).unwrap();
        assert_eq!(paid_orders(restored.groups.values()), [2]);
        for group in 1..=3_u32 {
            let [base, last, current] =
                [&base, &restored.later_groups, &restored.groups].map(|it| sale(&it[&group]).export());
            let recording = Recording::new(base, last).unwrap();
            let (merged, report) = recording.merge(&current, &Choices::default(), current.now_ms).unwrap();
            let state = merged.order(OrderId(group.into())).unwrap().state;
            assert!(report.unfit.is_empty(), "{report:?}");
            assert_eq!(state == OrderState::Paid, group == 3);
        }
    }
}

#[tokio::test]
async fn skipped_or_conflicting_half_of_an_exchange_blocks_the_other() {
    let old_event = async |logs, ends| sale(&restore_truncated(&logs, ends, hour(9)).await.0.groups[&1]).export();
    let base = old_event(exchange_chain(), [2, 0, 0]).await;
    let recorded = old_event(exchange_chain(), WHOLE_CHAIN).await;
    let mut logs = exchange_chain();
    logs[0][2] = command(hour(9), 5, Command::CancelOrder { order: OrderId(1) });
    let refunded = old_event(logs, [3, 0, 0]).await;
    let recording = Recording::new(base.clone(), recorded.clone()).unwrap();
    // Each row has the old event's current state, the order to skip, and the orders that must be refused. Order 9 does
    // not exist, so skipping it skips nothing.
    for (current, skipped, refused) in
        [(&base, 1, vec![2]), (&base, 2, vec![1]), (&refunded, 9, vec![1, 2]), (&recorded, 1, vec![])]
    {
        let choices = Choices { skipped: [skipped].into(), ..Choices::default() };
        let (_, report) = recording.merge(current, &choices, current.now_ms).unwrap();
        assert!(report.changes_nothing());
        assert_eq!(Vec::from_iter(report.unfit.keys().map(|id| id.0)), refused);
    }
}

/// Returns logs that each import one order in four steps: begin, stage, decide and apply. Event 1 coordinates, and the
/// test uses only events 1 and 2.
fn import() -> Logs {
    [1, 2, 3].map(SaleId).map(|event| {
        let (items, home) = (imported_order(event.0), SaleId(1));
        let steps = [
            Step::Begin { event, home },
            Step::Stage { batch: 0, items },
            Step::Decide { is_committed: true },
            Step::Apply,
        ];
        steps.map(|step| command(hour(1), 0, Service::Import { id: 5, step }.into())).to_vec()
    })
}

fn imported_order(id: u64) -> Arc<Vec<Item>> {
    let order = Box::new(ImportedOrder {
        id: OrderId(id.into()),
        partner: PartnerId(1),
        channel: ChannelId(1),
        reference: PaymentReference::default(),
        places: Places::Best { section: None },
        price_version: 0,
        tickets: vec![ImportedTicket::default()],
        contact: None,
        is_announced: false,
        season: Vec::new(),
    });
    Arc::new(vec![Item::Order { order }])
}

#[tokio::test]
async fn import_and_its_undo_are_reinstated() {
    let (restored, _) = restore_truncated(&import(), [0; 3], START_MS).await;
    let (mut sale, id, event) = (sale(&restored.groups[&1]), 5, SaleId(1));
    sale.raise_level(onsale_core::features::Feature::HIGHEST_LEVEL);
    let empty = sale.export();
    let parts = vec![StagedPart { event, batches: 1, orders: vec![OrderId(1)] }];
    let [_, _, imported, undone] = [
        Service::Import { id, step: Step::Begin { event, home: NO_HOME } },
        Service::Import { id, step: Step::Stage { batch: 0, items: imported_order(1) } },
        Service::CommitImport { manifest: Box::new(Manifest { id, parts, card_issuer: None }) },
        Service::UndoImport { id, event, deleted: Vec::new() },
    ]
    .map(|service| {
        let _ = crate::carry_over::apply(&mut sale, PartnerId(0), service.into());
        sale.export()
    });
    for (base, last, is_undone) in [(&empty, &imported, false), (&empty, &undone, true), (&imported, &undone, true)] {
        let recording = Recording::new(base.clone(), last.clone()).unwrap();
        let (merged, _) = recording.merge(base, &Choices::default(), hour(9)).unwrap();
        assert_eq!(merged.is_undone_order(OrderId(1)), is_undone);
        assert_eq!(merged.extensions().imports, last.extensions.imports);
    }
}

#[tokio::test]
async fn import_is_completed_undone_or_listed_wherever_the_logs_end() {
    let logs = import();
    for ends in (0..=4).flat_map(|home| (0..=4).map(move |other| [home, other, 0])) {
        let (restored, notes) = restore_truncated(&logs, ends, START_MS).await;
        let mut staged = vec![1_u128, 2];
        // An event has staged its order after two steps, and committed the import after three.
        staged.retain(|id| ends[*id as usize - 1] >= 2);
        assert!(staged.iter().all(|id| notes.contains(&id_text(*id))), "{ends:?}: {notes}");
        let is_committed = ends.iter().any(|end| *end >= 3);
        let expected = if is_committed { staged } else { Vec::new() };
        assert_eq!(paid_orders(restored.later_groups.values()), expected, "{ends:?}");
    }
    let (mut restored, notes) = restore_truncated(&logs, [4, 4, 0], hour(2)).await;
    assert_eq!(notes, "");
    for (point, expected) in [([2, 2, 0], vec![]), ([3, 2, 0], vec![1, 2])] {
        restored.groups = restore_truncated(&logs, point, START_MS).await.0.groups;
        converge::settle_restore_point(&mut restored).unwrap();
        assert_eq!(paid_orders(restored.groups.values()), expected);
    }
}
