//! Checks that searches return the same rows as a naive model, for any sequence of commands, any batching of their
//! changes, and after rebuilds.

use onsale_core::ids::{BuyerId, PartnerId, SaleId};
use proptest::prelude::*;

use super::super::coalesce::{Drain, Outcome};
use super::super::rebuild::{Progress, Rebuild};
use super::super::row::{Row, RowState};
use super::super::search::run_query;
use super::super::state::{IndexState, Watermark};
use super::super::store::MemoryStore;
use super::super::{Kind, Query};
use super::mock_sales::{Action, MockSales, ModelSale, START_MS};

const SALES: [u64; 2] = [3, 500];

fn act() -> impl Strategy<Value = Action> {
    prop_oneof![
        8 => (0..4_u8, 0..3_u8).prop_map(|(buyer, partner)| Action::Hold { buyer, partner }),
        8 => any::<usize>().prop_map(Action::Confirm),
        2 => any::<usize>().prop_map(Action::Release),
        2 => any::<usize>().prop_map(Action::Extend),
        2 => any::<usize>().prop_map(Action::Cancel),
        2 => any::<usize>().prop_map(Action::Return),
        1 => (1..40_u8).prop_map(Action::Wait),
        1 => Just(Action::Reopen),
    ]
}

/// Generates steps of a sale index, an action, and whether to write the pending changes afterwards.
fn steps() -> impl Strategy<Value = Vec<(usize, Action, bool)>> {
    let ends_batch = prop::bool::weighted(0.3);
    prop::collection::vec((0..SALES.len(), act(), ends_batch), 1..80)
}

fn query() -> impl Strategy<Value = Query> {
    let kind = prop::sample::select(vec![Kind::Orders, Kind::Holds]);
    let states = prop::sample::subsequence(RowState::ALL.to_vec(), 0..4);
    let time = || prop::option::weighted(0.3, START_MS..START_MS + 3_600_000);
    let ids = (
        prop::option::weighted(0.3, prop::sample::select(SALES.to_vec())),
        prop::option::weighted(0.3, 0..3_u32),
        prop::option::weighted(0.3, 0..4_u128),
        prop::option::weighted(0.2, (0..40_u128, 0..2_u128)),
    );
    let among = prop::option::weighted(0.3, prop::sample::subsequence(SALES.to_vec(), 0..=2));
    (kind, states, among, ids, time(), time(), 1..5_usize).prop_map(
        |(kind, states, among, (event, partner, buyer, id), from_ms, to_ms, limit)| Query {
            kind,
            event: event.map(SaleId),
            among: among.map(|sales| sales.into_iter().map(SaleId).collect()),
            partner: partner.map(PartnerId),
            buyer: buyer.map(BuyerId),
            states,
            // The mock's hold IDs are multiples of 256, and an order's ID is the same or one more.
            id: id.map(|(hold, order)| (hold << 8) + order),
            from_ms,
            to_ms,
            limit,
            newest: None,
            page_token: None,
        },
    )
}

/// Collects all pages of a search.
fn search_all(index: &IndexState, query: &Query) -> Vec<Row> {
    let (mut rows, mut query) = (Vec::new(), query.clone());
    loop {
        let page = run_query(index, &query).unwrap();
        assert!(page.rows.len() <= query.limit || query.id.is_some());
        rows.extend(page.rows);
        query.page_token = page.next_page_token;
        if query.page_token.is_none() {
            return rows;
        }
    }
}

/// Returns an empty index with a watermark at each sale's first revision.
fn index(sales: &[u64]) -> IndexState {
    let store = Box::new(MemoryStore::default());
    let index = IndexState::open(store).unwrap();
    let mut index = index.unwrap();
    for sale in sales {
        let epoch = index.begin_rebuild(SaleId(*sale)).unwrap();
        let watermark = Watermark { revision: 1, epoch, ..Watermark::default() };
        index.finish_rebuild(SaleId(*sale), watermark).unwrap();
    }
    index
}

fn rebuild(index: &mut IndexState, sale: u64, model: &ModelSale) {
    let bookings = Some(model.bookings());
    let mut rebuild = Rebuild::begin(index, SaleId(sale), bookings, 0).unwrap();
    while let Progress::More(_) = rebuild.step(index).unwrap() {}
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, ..ProptestConfig::default() })]
    #[test]
    fn searches_match_naive_model(
        steps in steps(),
        queries in prop::collection::vec(query(), 8),
    ) {
        let sales = MockSales::with(&SALES);
        let mut index = index(&SALES);
        let mut waiting = Vec::new();
        for (at, (sale, act, ends_batch)) in steps.iter().enumerate() {
            let sale = SALES[*sale];
            waiting.push((SaleId(sale), sales.act(sale, *act)));
            if !ends_batch && at + 1 < steps.len() {
                continue;
            }
            let mut drain = Drain::new(&index);
            for (sale, changes) in waiting.drain(..) {
                prop_assert_eq!(drain.apply(sale, &changes), Outcome::Applied);
            }
            let writes = drain.finish().unwrap();
            index.write(writes).unwrap();
            index.sweep().unwrap();
        }
        for query in &queries {
            prop_assert_eq!(search_all(&index, query), sales.rows(query));
        }

        // A rebuild restores all orders and live holds, except for the details that only the changes carry.
        let sales = sales.lock();
        for (sale, model) in &*sales {
            rebuild(&mut index, *sale, model);
            while index.sweep().unwrap() {}
            let query = Query {
                kind: Kind::Holds,
                event: Some(SaleId(*sale)),
                limit: 7,
                ..Query::default()
            };
            let mut expected = model.rows.clone();
            expected.retain(|row| row.order.is_some() || row.state == RowState::Held);
            expected.sort_by_key(|row| (row.at_ms, row.id()));
            for row in expected.iter_mut().filter(|row| row.order.is_some()) {
                row.held_at_ms = row.at_ms;
                row.deadline_ms = 0;
            }
            prop_assert_eq!(search_all(&index, &query), expected);
        }
    }
}

#[test]
fn duplicate_changes_are_skipped_and_missing_ones_are_detected() {
    let sales = MockSales::with(&[3]);
    let hold = Action::Hold { buyer: 1, partner: 1 };
    let (first, second, third) = (sales.act(3, hold), sales.act(3, hold), sales.act(3, hold));
    let mut index = index(&[3]);
    let apply = |drain: &mut Drain<'_>, changes| drain.apply(SaleId(3), changes);
    let mut drain = Drain::new(&index);
    assert_eq!(apply(&mut drain, &first), Outcome::Applied);
    assert_eq!(apply(&mut drain, &first), Outcome::Applied);
    assert_eq!(apply(&mut drain, &third), Outcome::Mismatch);
    let writes = drain.finish().unwrap();
    assert_eq!((writes.rows, writes.watermarks.len()), (0, 0));
    let query = Query { kind: Kind::Holds, limit: 9, ..Query::default() };
    assert_eq!(search_all(&index, &query), []);

    let mut drain = Drain::new(&index);
    for changes in [&first, &second, &third] {
        assert_eq!(apply(&mut drain, changes), Outcome::Applied);
    }
    let writes = drain.finish().unwrap();
    index.write(writes).unwrap();
    assert_eq!(search_all(&index, &query), sales.rows(&query));
}

/// Returns sale 3 with 24 orders, and its index.
fn with_orders() -> (MockSales, IndexState) {
    let (sales, mut index) = (MockSales::with(&[3]), index(&[3]));
    for buyer in 0..24 {
        let mut drain = Drain::new(&index);
        for act in [Action::Hold { buyer, partner: 1 }, Action::Confirm(buyer.into()), Action::Wait(1)] {
            drain.apply(SaleId(3), &sales.act(3, act));
        }
        let writes = drain.finish().unwrap();
        index.write(writes).unwrap();
    }
    (sales, index)
}

#[test]
fn restart_repeats_only_an_unfinished_sweep() {
    let restart = |index: IndexState| IndexState::open(index.store).unwrap().unwrap();
    let (sales, mut index) = with_orders();
    let chunks = index.archive.metas.len();
    index = restart(index);
    assert!(!index.sweep().unwrap());

    rebuild(&mut index, 3, &sales.lock()[&3]);
    assert!(index.sweep().unwrap());
    index = restart(index);
    assert!(index.archive.metas.len() > chunks);
    while index.sweep().unwrap() {}
    assert_eq!(index.archive.metas.len(), chunks);
    assert!(!restart(index).sweep().unwrap());
}

#[test]
fn search_for_newest_rows_skips_old_ones() {
    let (sales, index) = with_orders();
    let query = Query { newest: Some(8), limit: 5, ..Query::default() };
    let (all, newest) = (sales.rows(&query), search_all(&index, &query));
    assert_eq!(all.len(), 24);
    assert!((8..=16).contains(&newest.len()) && all.ends_with(&newest));
}
