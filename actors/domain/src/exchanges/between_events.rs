//! An exchange between dates: tickets of the *old* event are traded in for a cart in the *new* one.
//!
//! It is a transaction that the old event coordinates. The new event pins the cart, and can then no longer refuse. The
//! old event checks its tickets again in the step that decides and takes them back. They therefore need no lock: an
//! earlier scan, refund, dispute or cancellation aborts the exchange, and a later one finds them gone.
//!
//! The *credit* is the value of the old tickets that goes towards the new ones. It keeps its sources, as
//! `orders::purchase` describes. Personal data waits in the events' vaults, where an erasure finds it.

mod cost;
mod inherit;
mod new_event;
mod old_event;
mod orphan;
pub mod queries;
mod requests;

use std::sync::Arc;

pub use cost::Basis;
pub use inherit::Inheritance;
use new_event::CartState;
use onsale_core::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId, SaleId};
use onsale_core::orders::Money;
use onsale_core::outcome::SeatRun;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::Price;
use onsale_core::rejection::Rejection;
use onsale_core::stored;
pub use requests::{ExchangeRequests, Progress};

use crate::command::Work;
use crate::command::work::{Context, Part};
use crate::exchanges::{Rebooking, TradeIn};
use crate::orders::purchase::SourceKind;
use crate::orders::vault::Envelope;
use crate::protocol::{Finding, Plan, Refusal, Status, Transaction};
use crate::protocol::{Protocol, orphans::Link};
use crate::sale::Sale;

const SUBJECT: &str = "exchange";

/// What the clerk or the buyer asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exchange {
    pub old_event: SaleId,
    /// Without its note. Its total is that of `Sale::exchange_cost`.
    pub trade_in: TradeIn,
    /// The type of each old ticket.
    pub ticket_types: Vec<String>,
    pub hold: HoldId,
    /// The partner that owns the hold.
    pub seller: PartnerId,
    pub price: Money,
    pub payment: PaymentReference,
    /// The order's own partner asks for it, so no till is involved.
    pub by_buyer: bool,
}

/// All that either event needs to carry out its half, also after it has lost the transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExchangeWork {
    pub exchange: Exchange,
    pub inheritance: Inheritance,
    /// The deadlines and fees of this time apply.
    pub at_ms: u64,
    pub is_test: bool,
    /// The number of the clerk's note in the old event's vault.
    pub note: Option<u32>,
    /// The new event adds this when it votes.
    pub cart: Option<Cart>,
}

/// The contents of the hold before it was pinned.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cart {
    pub buyer: BuyerId,
    pub channel: ChannelId,
    pub deadline_ms: u64,
    pub seats: Vec<SeatRun>,
    pub price: Option<Price>,
    /// The new tickets get the old ones' discount from a shared code.
    pub has_old_discount: bool,
    /// A provider has collected the difference.
    pub is_prepaid: bool,
}

stored!(Exchange: old_event trade_in ticket_types hold seller price payment by_buyer);
stored!(ExchangeWork: exchange inheritance at_ms is_test note cart);
stored!(Cart: buyer channel deadline_ms seats price has_old_discount is_prepaid);

impl Exchange {
    /// Copies the terms of a rebooking, but none of its personal data.
    pub fn new(
        rebooking: &Rebooking,
        hold: HoldId,
        seller: PartnerId,
        price: Money,
        payment: PaymentReference,
    ) -> Exchange {
        Exchange {
            old_event: rebooking.old_event,
            trade_in: TradeIn { note: None, ..rebooking.trade_in.clone() },
            ticket_types: rebooking.holders.iter().map(|(kind, _)| kind.clone()).collect(),
            hold,
            seller,
            price,
            payment,
            by_buyer: false,
        }
    }

    /// Returns the old order and the new one.
    fn links(&self) -> [Link; 2] {
        let trade_in = &self.trade_in;
        [(self.old_event, trade_in.order), (trade_in.new_event, trade_in.new_order)]
    }

    /// Returns what the buyer pays on top of the credit.
    pub(super) fn due(&self) -> i64 {
        self.trade_in.total.saturating_sub(self.trade_in.credit)
    }
}

impl Part for ExchangeWork {
    fn name(&self) -> &'static str {
        SUBJECT
    }

    fn orders(&self, _plan: &Plan) -> Vec<(SaleId, OrderId)> {
        self.exchange.links().into()
    }

    fn with_details(&self, sale: &Sale) -> Option<Work> {
        Some(Work::Exchange(Box::new(ExchangeWork { cart: sale.cart_of(self), ..self.clone() })))
    }

    fn prepare(&self, sale: &mut Sale, cx: &mut Context<'_>) -> Result<(), Rejection> {
        sale.pin_cart(self, cx.changes)
    }

    fn check_commit(&self, sale: &Sale, _cx: &Context<'_>) -> Result<(), Rejection> {
        // The contact that waits in the new event must not be an address that was corrected meanwhile.
        let record = sale.after_sale_record(self.exchange.trade_in.order);
        if record.is_some_and(|it| it.email_changes != self.inheritance.email_changes) {
            return Err(Rejection::AlreadyNamed);
        }
        sale.check_unchanged(self).map(drop)
    }

    fn commit(&self, sale: &mut Sale, cx: &mut Context<'_>) {
        let note = if cx.is_coordinator() { sale.take_exchange_note(self) } else { None };
        if self.is_applied(sale, cx) {
            return;
        }
        let result = if cx.is_coordinator() {
            self.trade_in(sale, note.as_ref(), cx)
        } else {
            sale.sell_cart(self, CartState::Pinned, cx.changes)
        };
        // Only a reinstatement can have taken away what was prepared.
        if let Err(why) = result {
            sale.report_discrepancy(SUBJECT, self.orders(cx.plan), Finding::Lost { why });
        }
    }

    fn abort(&self, sale: &mut Sale, cx: &mut Context<'_>, _refusal: Refusal) {
        if !cx.is_coordinator() {
            return sale.unpin_cart(self, cx.changes);
        }
        sale.take_exchange_note(self);
        if !self.is_applied(sale, cx) {
            sale.record_rebooking(&self.exchange.trade_in, None);
        }
    }

    fn finish(&self, sale: &mut Sale, _cx: &mut Context<'_>) {
        if self.exchange.by_buyer {
            sale.reply_if_refused(&self.exchange, None);
        }
    }

    fn is_applied(&self, sale: &Sale, cx: &Context<'_>) -> bool {
        let Exchange { trade_in, hold, .. } = &self.exchange;
        if self.is_test && !sale.rules().test_mode {
            // Going live has deleted the test orders, and they must not come back.
            true
        } else if cx.is_coordinator() {
            sale.order_book().has_traded_in(trade_in)
        } else {
            sale.orders.get(trade_in.new_order).is_some_and(|it| it.hold == *hold)
        }
    }

    fn redo(&self, sale: &mut Sale, cx: &mut Context<'_>) -> Result<(), Rejection> {
        if cx.is_coordinator() {
            self.trade_in(sale, None, cx)
        } else {
            sale.sell_cart(self, CartState::Lost, cx.changes)
        }
    }

    /// If the old order itself is lost, the exchange stands as an orphan.
    fn is_reversed_by(&self, reason: Rejection) -> bool {
        reason != Rejection::UnknownOrder
    }

    fn undo(&self, sale: &mut Sale, cx: &mut Context<'_>, refusal: Refusal) -> bool {
        if cx.is_coordinator() {
            return sale.refund_credit(&self.exchange);
        }
        if sale.cancel_uncredited(&self.exchange, cx.changes) {
            return true;
        }
        if refusal.why != Rejection::UnknownOrder {
            return false;
        }
        // Nothing pays for an orphan any more, so its tickets end even if they have been changed or exchanged again.
        let ([old, new @ (_, new_order)], credits) = (self.exchange.links(), &self.inheritance.credits);
        let has_shares = credits.iter().any(|(kind, _)| *kind != SourceKind::Seller);
        sale.recall_shares(new, old, credits.len(), cx.changes) || has_shares && !sale.is_paid(new_order)
    }
}

impl ExchangeWork {
    /// Carries out the old event's part. If the old order is lost, that event waits for it.
    pub(crate) fn trade_in(
        &self,
        sale: &mut Sale,
        note: Option<&Arc<Envelope>>,
        cx: &mut Context<'_>,
    ) -> Result<(), Rejection> {
        let result = sale.accept_trade_in(self, note, cx.changes);
        if result == Err(Rejection::UnknownOrder) {
            sale.watch_orphan((cx.id, 0), Arc::new(cx.plan.clone()));
        }
        result
    }
}

impl Transaction {
    pub(crate) fn exchange(&self) -> Option<&ExchangeWork> {
        self.plan.exchange()
    }
}

impl Plan {
    pub(crate) fn exchange(&self) -> Option<&ExchangeWork> {
        match &self.work {
            Work::Exchange(work) => Some(work),
            _ => None,
        }
    }
}

impl Protocol {
    pub(crate) fn incoming_exchanges(&self) -> impl Iterator<Item = &ExchangeWork> {
        let open = self.open.values();
        open.filter(|it| it.status == Status::Prepared && !it.is_coordinator()).filter_map(Transaction::exchange)
    }
}
