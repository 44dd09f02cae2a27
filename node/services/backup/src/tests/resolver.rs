//! Tests the resolver after each kind of loss, on a chain of exchanges: order 1 of event 1 becomes order 2 of event 2,
//! and then order 3 of event 3. While an exchange is open, another buyer takes the new event's next order number.

mod baskets;
mod gift_cards;
mod seasons;

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_actors::codec::snapshot;
use onsale_api::text::id_text;
use onsale_api::transactions::DiscrepancyView;
use onsale_core::hold_request::HoldLine;
use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId, SeatRef};
use onsale_core::order::OrderState;
use onsale_core::outcome::Outcome;
use onsale_domain::Sale;
use onsale_domain::box_office::tills::Session;
use onsale_domain::command::{Command, Service, Work};
use onsale_domain::exchanges::TradeIn;
use onsale_domain::exchanges::between_events::Exchange;
use onsale_domain::holds::cart::CounterCart;
use onsale_log::v1 as log;
use onsale_map::level::HIGHEST;

use super::Fixture;
use super::carry_over::{POINT_MS, START_MS, creation};
use crate::carry_over::{apply, prepare};
use crate::converge::events::advance_clock;
use crate::converge::{resolve_sales, settle_restore_point};
use crate::cut::Groups;
use crate::cut::{RestoreState, unpack};
use crate::organisers;
use crate::reapply::{Choices, Recording};

type Sales = BTreeMap<SaleId, Sale>;

const NOW_MS: u64 = START_MS + 60_000;

fn run<'a>(sale: &mut Sale, command: impl Into<Command<'a>>) {
    let outcome = apply(sale, PartnerId(0), command.into());
    assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
}

fn hold(id: u128, seat: u32) -> Service {
    let cart = Box::new(CounterCart {
        lines: vec![HoldLine::Seats { count: 1 }],
        seats: vec![SeatRef { section: 0, seat }],
        ..CounterCart::default()
    });
    Service::HoldAtCounter { hold: HoldId(id), cart }
}

fn sell(sale: &mut Sale, id: u128, seat: u32) {
    run(sale, hold(id, seat));
    let (hold, order, payment) = (HoldId(id), OrderId(id), Default::default());
    run(sale, Command::ConfirmHold { hold, order, payment });
}

fn exchange(old: u64, new: u64) -> Service {
    let exchange = Box::new(Exchange {
        old_event: SaleId(old),
        trade_in: TradeIn {
            order: OrderId(old.into()),
            places: vec![0],
            new_event: SaleId(new),
            new_order: OrderId(new.into()),
            total: 0,
            credit: 0,
            refund: 0,
            is_overridden: false,
            note: None,
            tender: Default::default(),
        },
        ticket_types: vec![String::new()],
        hold: HoldId(new.into()),
        seller: PartnerId(0),
        price: onsale_core::orders::Money::new("", 0),
        by_buyer: false,
        payment: Default::default(),
    });
    Service::BeginExchange { exchange, note: None }
}

/// Stores each actor in a group of its own.
fn pack(sales: &Sales) -> Groups {
    let groups = sales.iter().map(|(id, sale)| log::GroupSnapshot {
        sales: vec![log::SaleSnapshot { sale_id: id.0, ..snapshot::write(&sale.export(), HIGHEST) }],
        log_level: onsale_map::level::to_proto(HIGHEST),
        ..Default::default()
    });
    (1..).zip(groups).collect()
}

fn unpack_all<'a>(groups: impl IntoIterator<Item = &'a log::GroupSnapshot>) -> Sales {
    let stored = groups.into_iter().flat_map(|group| &group.sales);
    stored.map(|it| (SaleId(it.sale_id), unpack(it).unwrap())).collect()
}

/// Delivers all messages, and returns the state after each step.
fn deliver_all(sales: &mut Sales) -> Vec<Groups> {
    let next = |sales: &Sales| sales.iter().find_map(|(id, it)| it.protocol().deliveries(*id).next());
    let mut states = Vec::new();
    while let Some(batch) = next(sales) {
        run(sales.get_mut(&batch.to).unwrap(), batch.delivery());
        run(sales.get_mut(&batch.from).unwrap(), batch.acknowledgement(false));
        states.push(pack(sales));
    }
    states
}

fn open_sales() -> Sales {
    let log::part::Body::CreateSale(created) = creation() else { unreachable!() };
    let venue = onsale_actors::codec::venue::from_proto(&created.venue.unwrap()).unwrap();
    Sales::from([1, 2, 3].map(|id| {
        let mut sale = Sale::new(&venue, Default::default(), id, HIGHEST).unwrap();
        advance_clock(&mut sale, START_MS);
        run(&mut sale, Command::OpenSale);
        (SaleId(id), sale)
    }))
}

/// Returns the state after each step of the chain.
fn history() -> Vec<Groups> {
    let mut sales = open_sales();
    sell(sales.get_mut(&SaleId(1)).unwrap(), 1, 0);
    let mut states = vec![pack(&sales)];
    for (old, new) in [(1_u64, 2_u64), (2, 3)] {
        sales.values_mut().for_each(|it| advance_clock(it, START_MS + old));
        run(sales.get_mut(&SaleId(new)).unwrap(), hold(new.into(), 0));
        run(sales.get_mut(&SaleId(old)).unwrap(), exchange(old, new));
        states.push(pack(&sales));
        sell(sales.get_mut(&SaleId(new)).unwrap(), 10 + u128::from(new), 1);
        states.extend(deliver_all(&mut sales));
    }
    states
}

/// Returns the paid orders of the chain, and checks that nothing is left under way.
fn paid(sales: &Sales) -> Vec<u128> {
    for (id, sale) in sales {
        assert_eq!(sale.pending_work(*id).next(), None);
        assert_eq!(onsale_domain::sale::invariants::check(sale), []);
    }
    let orders = sales.values().flat_map(Sale::orders);
    orders.filter(|it| it.state == OrderState::Paid && it.id.0 < 10).map(|it| it.id.0).collect()
}

fn discrepancies(sales: &Sales) -> usize {
    sales.values().map(|it| it.protocol().discrepancies.len()).sum()
}

/// Does what the leaders of a running cluster do. Returns the number of actors in which the resolver was due.
fn resolve_online(sales: &mut Sales, term: u64, now_ms: u64) -> usize {
    let mut count = 0;
    for sale in sales.values_mut() {
        advance_clock(sale, now_ms);
        if let Some(command) = sale.due_resolution(term, now_ms) {
            run(sale, command);
            count += 1;
        }
    }
    deliver_all(sales);
    count
}

#[test]
fn buyer_has_one_ticket_or_is_named_wherever_the_logs_end() {
    let history = history();
    let [first, second, third] = [1, 2, 3].map(|group| {
        let mut states = Vec::from_iter(history.iter().map(|it| &it[&group]));
        states.dedup();
        states
    });
    for (a, first) in first.iter().enumerate() {
        for (b, second) in second.iter().enumerate() {
            for (c, third) in third.iter().enumerate() {
                let mut sales = unpack_all([*first, second, third]);
                let notes = resolve_sales(&mut sales, START_MS, NOW_MS).unwrap().join("\n");
                let orders = paid(&sales);
                // If no log has the first exchange's commit, the second can only be reported.
                let is_named = a < 3 && b < 4 && notes.contains(&id_text(3));
                assert!(orders.len() == 1 || is_named, "{a} {b} {c} leaves {orders:?}: {notes}");
                let again = resolve_sales(&mut sales, START_MS, NOW_MS).unwrap();
                assert_eq!((paid(&sales), again), (orders, Vec::new()), "{a} {b} {c}");
            }
        }
    }
}

#[test]
fn takeover_completes_the_chain_and_is_resolved_once() {
    let history = history();
    for lost in 1..=3 {
        let mut groups = history.last().unwrap().clone();
        groups.insert(lost, history[0][&lost].clone());
        let mut sales = unpack_all(groups.values());
        let due = [0, 7, 7, 7].map(|term| resolve_online(&mut sales, term, NOW_MS));
        assert_eq!((due, paid(&sales)), ([0, 2, 1, 0], vec![3]), "{lost}");
    }
}

/// Merges the later orders of these events.
fn reinstate(sales: &mut Sales, base: &Groups, last: &Groups, events: &[u32]) {
    for event in events {
        let [base, last] = [base, last].map(|it| unpack(&it[event].sales[0]).unwrap().export());
        let (recording, id) = (Recording::new(base, last).unwrap(), SaleId((*event).into()));
        let recording = Recording::decode(&recording.encode().unwrap()).unwrap();
        let (merged, report) = recording.merge(&sales[&id].export(), &Choices::default(), NOW_MS).unwrap();
        assert!(report.unfit.is_empty(), "{report:?}");
        sales.insert(id, merged);
    }
}

#[test]
fn every_restore_point_is_reinstated_with_the_original_order_numbers() {
    let history = history();
    let last = history.last().unwrap();
    let numbers = |sales: &Sales| Vec::from_iter(sales.values().flat_map(Sale::orders).map(|it| it.id));
    for base in &history {
        let mut restore = RestoreState { groups: base.clone(), later_groups: last.clone(), ..Default::default() };
        settle_restore_point(&mut restore).unwrap();
        let mut sales = unpack_all(restore.groups.values());
        assert_eq!(paid(&sales).len(), 1);
        reinstate(&mut sales, base, last, &[1, 2, 3]);
        resolve_online(&mut sales, 0, NOW_MS + 600_000);
        assert_eq!((paid(&sales), discrepancies(&sales)), (vec![3], 0));
        assert_eq!(numbers(&sales), numbers(&unpack_all(last.values())));
    }
}

#[test]
fn interrupted_reinstatement_is_completed_after_a_delay() {
    let history = history();
    for events in [&[2][..], &[1, 2], &[1, 3]] {
        let mut sales = unpack_all(history[0].values());
        reinstate(&mut sales, &history[0], history.last().unwrap(), events);
        assert_eq!(resolve_online(&mut sales, 7, NOW_MS), 0);
        resolve_online(&mut sales, 7, NOW_MS + 600_000);
        assert_eq!(paid(&sales), [3], "{events:?}");
        assert_ne!(discrepancies(&sales), 0);
    }
}

#[test]
fn new_order_is_not_reinstated_without_its_old_one() {
    let history = history();
    let [base, last] = [&history[0], history.last().unwrap()].map(|it| unpack(&it[&3].sales[0]).unwrap().export());
    let choices = Choices { skipped: [2].into(), ..Choices::default() };
    let recording = Recording::new(base.clone(), last).unwrap();
    let (merged, report) = recording.merge(&base, &choices, NOW_MS).unwrap();
    assert!(report.unfit[&OrderId(3)].contains("of event 2"));
    assert_eq!(Vec::from_iter(report.changed), [OrderId(13)]);
    assert!(merged.order(OrderId(3)).is_none());
}

/// Loses event 3's part of the chain, and lets another cart take its seat before the resolver runs.
fn reverse_last_exchange(history: &[Groups]) -> Sale {
    let last = history.last().unwrap();
    let mut sales = unpack_all([&last[&1], &last[&2], &history[0][&3]]);
    run(sales.get_mut(&SaleId(3)).unwrap(), hold(20, 0));
    resolve_sales(&mut sales, START_MS, NOW_MS).unwrap();
    sales.remove(&SaleId(3)).unwrap()
}

#[test]
fn lost_part_of_a_reversed_exchange_is_not_reinstated() {
    let history = history();
    let [base, last] = [&history[0], history.last().unwrap()].map(|it| unpack(&it[&3].sales[0]).unwrap().export());
    // The seat is free again.
    let mut current = base.clone();
    current.extensions = reverse_last_exchange(&history).extensions().clone();
    let recording = Recording::new(base, last).unwrap();
    let (merged, report) = recording.merge(&current, &Choices::default(), NOW_MS).unwrap();
    assert!(report.unfit[&OrderId(3)].contains("was reversed"));
    assert!(merged.order(OrderId(3)).is_none());
    assert!(merged.order(OrderId(13)).is_some());
}

#[test]
fn lost_part_of_a_reversed_exchange_names_the_difference_paid() {
    let mut state = reverse_last_exchange(&history()).export();
    let protocol = Arc::make_mut(&mut state.extensions.protocol);
    let (id, record) = protocol.transactions().next().unwrap();
    let (id, mut record) = (*id, record.clone());
    if let Work::Exchange(work) = &mut Arc::make_mut(&mut record.plan).work {
        work.exchange.price = onsale_core::orders::Money::new("EUR", 6_000);
        (work.exchange.trade_in.total, work.exchange.trade_in.credit) = (6_000, 5_000);
    }
    protocol.closed.insert(id, record);
    let sale = Sale::restore(state).unwrap();
    let detail = DiscrepancyView::new(SaleId(3), &sale, &sale.protocol().discrepancies[0], 0).detail;
    assert!(detail.contains("a difference of 10.00 EUR"), "{detail}");
    assert!(detail.contains("one of its seats"), "{detail}");
}

#[test]
fn lost_event_is_reported_until_dismissed() {
    let mut sales = unpack_all(history().last().unwrap().values().take(2));
    let notes = resolve_sales(&mut sales, START_MS, NOW_MS).unwrap().concat();
    assert!(notes.contains(&id_text(2)) && notes.contains("event 3 is lost"), "{notes}");
    let sale = sales.get_mut(&SaleId(2)).unwrap();
    let serial = sale.protocol().discrepancies[0].serial;
    run(sale, Service::DismissDiscrepancy { serial });
    resolve_sales(&mut sales, START_MS, NOW_MS).unwrap();
    assert_eq!(discrepancies(&sales), 0);
}

#[tokio::test]
async fn organiser_from_after_the_restore_point_keeps_its_cash_sessions() {
    let raise = log::map_change::Change::RaiseLevel(onsale_map::level::to_proto(HIGHEST).unwrap());
    let fixture = Fixture::backup_with_sales(vec![(START_MS, raise)], Vec::new());
    let mut restore = RestoreState::at(&fixture.backup(), POINT_MS).await.unwrap();
    let (id, mut sale) = (SaleId::of_organiser("Opera"), Sale::named_organiser("Opera", 1).unwrap());
    let change = Box::new(Session { name: "Foyer".into(), steps: vec![Default::default()], ..Default::default() });
    run(&mut sale, Service::AppendToTill { change });
    let expected = sale.organiser().cloned();
    restore.later_groups.insert(2, pack(&[(id, sale)].into())[&1].clone());

    organisers::add_later(&mut restore).unwrap();
    let report = prepare(&mut restore).unwrap();
    assert!(report.notes.concat().contains("kept: till \"Foyer\""));
    assert_eq!(unpack_all(restore.groups.values())[&id].organiser().cloned(), expected);
    assert_eq!(restore.map.actor(id.0).unwrap().organiser, "Opera");
    assert_eq!((report.orders.len(), restore.map.sales.len()), (1, 1));
}
