//! A mock `Source` that runs real sales, with a naive model of the index: a plain list of rows that is scanned in full.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use async_trait::async_trait;
use onsale_actors::sale::Bookings;
use onsale_core::change::{Change, Fact};
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, Revision, SaleId};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{SectionPlan, Venue};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};

use super::super::row::{Row, RowState};
use super::super::{Kind, Query, Source};

pub const START_MS: u64 = 1_700_000_000_000;

/// The sales of a node, and whether they are under heavy load.
#[derive(Clone, Default)]
pub struct MockSales {
    by_id: Arc<Mutex<BTreeMap<u64, ModelSale>>>,
    pub is_under_load: Arc<AtomicBool>,
}

/// A sale, and the rows that the index should have for it.
#[derive(Clone)]
pub struct ModelSale {
    pub sale: Sale,
    pub rows: Vec<Row>,
    last_key: u128,
}

/// An operation on a sale. Holds and orders are selected by their index in order of creation.
#[derive(Clone, Copy, Debug)]
pub enum Action {
    Hold {
        buyer: u8,
        partner: u8,
    },
    Confirm(usize),
    Release(usize),
    Extend(usize),
    Cancel(usize),
    /// Refunds the first ticket of an order.
    Return(usize),
    /// Advances time by this number of minutes.
    Wait(u8),
    Reopen,
}

impl ModelSale {
    pub fn new() -> ModelSale {
        let venue = Venue { sections: vec![SectionPlan::General { capacity: 10_000, category: 0 }] };
        let rules = SaleRules { test_mode: true, ..SaleRules::default() };
        let mut model = ModelSale {
            sale: Sale::new(&venue, rules, 7, onsale_core::bounds::FIRST_LEVEL).unwrap(),
            rows: Vec::new(),
            last_key: 0,
        };
        model.command(SaleId(0), 0, START_MS, Command::OpenSale);
        model
    }

    fn command(&mut self, id: SaleId, partner: u8, at_ms: u64, command: Command<'_>) -> Vec<Change> {
        self.last_key += 1;
        let request = Request {
            partner: PartnerId(partner.into()),
            channel: ChannelId(1),
            // As in a UUIDv7, the top 48 bits are the time.
            key: IdempotencyKey(u128::from(at_ms) << 80 | self.last_key),
            hash: self.last_key as u64,
            command,
        };
        let mut changes = Vec::new();
        // Actions need not be valid, so rejections are ignored. The model follows only the changes that the sale
        // reports.
        let _ = self.sale.apply(at_ms, &request, &mut changes);
        changes.iter().for_each(|change| self.update_rows(id, change));
        changes
    }

    pub fn act(&mut self, id: SaleId, act: Action) -> Vec<Change> {
        let now = self.sale.now_ms();
        // Returns the hold, order and partner of row `n`, wrapping around. Missing IDs are replaced by unknown ones.
        let nth = |rows: &[Row], n: usize| {
            let row = rows.get(n % rows.len().max(1));
            row.map_or((HoldId(1), OrderId(1), 0), |row| {
                let order = row.order.unwrap_or(OrderId(1));
                (row.hold, order, row.partner.0 as u8)
            })
        };
        match act {
            Action::Hold { buyer, partner } => {
                let place = PlaceHold {
                    token: None,
                    options: None,
                    // The shift leaves gaps between hold IDs, so that `Confirm` can use the ID plus 1 for the order.
                    hold: HoldId(self.last_key << 8),
                    buyer: BuyerId(buyer.into()),
                    ttl_ms: 0,
                    lines: &[HoldLine::General { section: 0, quantity: 2 }],
                    seats: &[],
                    sections: &[],
                };
                self.command(id, partner, now + 1_000, Command::PlaceHold(place))
            }
            Action::Confirm(n) => {
                let (hold, _, partner) = nth(&self.rows, n);
                // Some partners use the same ID for the hold and the order.
                let order = OrderId(hold.0 + u128::from(n % 3 == 0));
                let payment = PaymentReference::new(b"paid").unwrap();
                let command = Command::ConfirmHold { hold, order, payment };
                self.command(id, partner, now + 10, command)
            }
            Action::Release(n) => {
                let (hold, _, partner) = nth(&self.rows, n);
                self.command(id, partner, now, Command::ReleaseHold { hold })
            }
            Action::Extend(n) => {
                let (hold, _, partner) = nth(&self.rows, n);
                let ttl_ms = 45 * 60_000;
                self.command(id, partner, now, Command::ExtendHold { hold, ttl_ms })
            }
            Action::Cancel(n) => {
                let (_, order, partner) = nth(&self.rows, n);
                self.command(id, partner, now, Command::CancelOrder { order })
            }
            Action::Return(n) => {
                let (_, order, partner) = nth(&self.rows, n);
                let refund = onsale_domain::command::Service::TakeBack { order, places: vec![0] };
                self.command(id, partner, now, refund.into())
            }
            Action::Wait(minutes) => {
                let later = now + u64::from(minutes) * 60_000;
                self.command(id, 0, later, Command::ExpireHolds)
            }
            Action::Reopen => self.command(id, 0, now, Command::ReopenSale),
        }
    }

    fn update_rows(&mut self, sale: SaleId, change: &Change) {
        let rows = &mut self.rows;
        match change.fact {
            Fact::HoldPlaced { hold, buyer, partner, channel, seats, deadline_ms } => {
                rows.push(Row {
                    sale,
                    at_ms: change.at_ms,
                    hold,
                    order: None,
                    state: RowState::Held,
                    partner,
                    channel,
                    buyer,
                    seats,
                    held_at_ms: change.at_ms,
                    deadline_ms,
                });
            }
            Fact::HoldChanged { hold, seats, deadline_ms } => {
                let row = active_hold(rows, hold);
                row.seats = seats;
                row.deadline_ms = deadline_ms;
            }
            Fact::HoldReleased { hold, .. } => {
                active_hold(rows, hold).state = RowState::Released;
            }
            Fact::HoldExpired { hold, .. } => {
                active_hold(rows, hold).state = RowState::Expired;
            }
            Fact::OrderPlaced { order, hold, seats, .. } => {
                let row = active_hold(rows, hold);
                row.order = Some(order);
                row.state = RowState::Paid;
                row.at_ms = change.at_ms;
                row.seats = seats;
            }
            Fact::OrderCancelled { order } => {
                let row = rows.iter_mut().find(|row| row.order == Some(order));
                row.unwrap().state = RowState::Cancelled;
            }
            Fact::OrderShrunk { order, seats } => {
                let row = rows.iter_mut().find(|row| row.order == Some(order));
                row.unwrap().seats = seats;
            }
            Fact::SaleReopened { .. } => rows.retain(|row| row.order.is_none()),
            Fact::SeatsChanged { .. } | Fact::PhaseChanged { .. } | Fact::PlanRevised { .. } | Fact::RulesSet => {}
        }
    }

    pub fn bookings(&self) -> Bookings {
        Bookings {
            revision: self.sale.revision(),
            holds: self.sale.holds().cloned().collect(),
            orders: self.sale.orders().collect(),
        }
    }
}

fn active_hold(rows: &mut [Row], hold: HoldId) -> &mut Row {
    let held = |row: &&mut Row| row.state == RowState::Held && row.hold == hold;
    rows.iter_mut().find(held).unwrap()
}

impl MockSales {
    pub fn with(ids: &[u64]) -> MockSales {
        let models = ids.iter().map(|sale| (*sale, ModelSale::new()));
        let sales = MockSales::default();
        sales.lock().extend(models);
        sales
    }

    pub fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, ModelSale>> {
        self.by_id.lock().unwrap()
    }

    pub fn act(&self, sale: u64, act: Action) -> Arc<[Change]> {
        let mut sales = self.lock();
        let model = sales.get_mut(&sale).unwrap();
        model.act(SaleId(sale), act).into()
    }

    /// Returns the rows that the index should find, without paging.
    pub fn rows(&self, query: &Query) -> Vec<Row> {
        let sales = self.lock();
        let rows = sales.values().flat_map(|it| it.rows.iter().copied());
        let mut rows: Vec<Row> = rows.filter(|row| matches(query, row)).collect();
        rows.sort_by_key(|row| (row.at_ms, row.sale, row.id()));
        rows
    }
}

/// Implements the filter independently of the code under test.
fn matches(query: &Query, row: &Row) -> bool {
    let Query { kind, event, among, partner, buyer, states, id, from_ms, to_ms, newest: _, limit: _, page_token: _ } =
        query;
    if *kind == Kind::Orders && row.order.is_none() {
        return false;
    }
    if let Some(id) = *id {
        let by_hold = *kind == Kind::Holds && row.hold == HoldId(id);
        if row.order != Some(OrderId(id)) && !by_hold {
            return false;
        }
    }
    event.is_none_or(|event| event == row.sale)
        && partner.is_none_or(|partner| partner == row.partner)
        && among.as_ref().is_none_or(|among| among.contains(&row.sale))
        && buyer.is_none_or(|buyer| buyer == row.buyer)
        && (states.is_empty() || states.contains(&row.state))
        && from_ms.is_none_or(|from| row.at_ms >= from)
        && to_ms.is_none_or(|to| row.at_ms < to)
}

#[async_trait]
impl Source for MockSales {
    fn is_rushed(&self) -> bool {
        self.is_under_load.load(Ordering::Relaxed)
    }

    fn sales(&self) -> Option<Vec<SaleId>> {
        Some(self.lock().keys().copied().map(SaleId).collect())
    }

    async fn revision(&self, sale: SaleId) -> Option<Revision> {
        self.lock().get(&sale.0).map(|it| it.sale.revision())
    }

    async fn bookings(&self, sale: SaleId) -> Option<Bookings> {
        self.lock().get(&sale.0).map(ModelSale::bookings)
    }
}
