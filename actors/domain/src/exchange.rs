//! An exchange between dates: staff trade tickets of the *old* event in for a cart in the *new* one.
//!
//! It is a transaction that the old event coordinates. The new event pins the cart, and can then no longer refuse. The
//! old event checks its tickets again in the step that decides and takes them back. They therefore need no lock: an
//! earlier scan, refund, dispute or cancellation aborts the exchange, and a later one finds them gone.
//!
//! The *credit* is the value of the old tickets that goes towards the new ones. It passes through the counter's account
//! in both ledgers. Personal data waits in the events' vaults, where an erasure finds it.

mod new_event;
mod old_event;

use crate::after_sale::{Rebooking, TradeIn};
use crate::ids::{ChannelId, HoldId, OrderId, PartnerId, SaleId};
use crate::orders::Money;
use crate::outcome::SeatRun;
use crate::payment_reference::PaymentReference;
use crate::price::{AppliedDiscount, Price, PricedTicket};
use crate::protocol::{Context, Finding, Part, Plan, Status, Transaction, Work};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::season::Refusal;
use crate::till::{Method, Tender};

const SUBJECT: &str = "exchange";

/// What the clerk asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exchange {
    pub old_event: SaleId,
    /// Without its note.
    pub trade_in: TradeIn,
    /// The type of each old ticket.
    pub ticket_types: Vec<String>,
    pub hold: HoldId,
    /// The partner that owns the hold.
    pub seller: PartnerId,
    pub price: Money,
    pub payment: PaymentReference,
}

/// All that either event needs to carry out its half, also after it has lost the transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExchangeWork {
    pub exchange: Exchange,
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
    pub channel: ChannelId,
    pub deadline_ms: u64,
    pub seats: Vec<SeatRun>,
    pub price: Option<Price>,
}

stored!(Exchange: old_event trade_in ticket_types hold seller price payment);
stored!(ExchangeWork: exchange at_ms is_test note cart);
stored!(Cart: channel deadline_ms seats price);
stored!(Price: version origin at_ms open tickets off tax total codes);
stored!(AppliedDiscount: rule ticket amount);
stored_as! {
    PricedTicket: |it| (it.packed_kind(), it.price), Some(it).map(|(kind, price)| PricedTicket::unpack(kind, price));
}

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
            trade_in: TradeIn {
                note: None,
                ..rebooking.trade_in.clone()
            },
            ticket_types: rebooking.holders.iter().map(|it| it.0.clone()).collect(),
            hold,
            seller,
            price,
            payment,
        }
    }
}

impl Part for ExchangeWork {
    fn name(&self) -> &'static str {
        SUBJECT
    }

    fn orders(&self, _plan: &Plan) -> Vec<(SaleId, OrderId)> {
        let trade_in = &self.exchange.trade_in;
        vec![
            (self.exchange.old_event, trade_in.order),
            (trade_in.new_event, trade_in.new_order),
        ]
    }

    fn with_details(&self, sale: &Sale) -> Option<Work> {
        let cart = sale.cart_of(self.exchange.hold);
        Some(Work::Exchange(Box::new(ExchangeWork {
            cart,
            ..self.clone()
        })))
    }

    fn prepare(&self, sale: &mut Sale, cx: &mut Context<'_>) -> Result<(), Rejection> {
        sale.pin_cart(self, cx.changes)
    }

    fn check_commit(&self, sale: &Sale, _cx: &Context<'_>) -> Result<(), Rejection> {
        sale.check_quoted_trade_in(&self.exchange.trade_in, self.at_ms)
            .map(drop)
    }

    fn commit(&self, sale: &mut Sale, cx: &mut Context<'_>) {
        let note = cx.is_coordinator().then(|| sale.take_exchange_note(self));
        if self.is_applied(sale, cx) {
            return;
        }
        let result = match note {
            Some(note) => sale.accept_trade_in(self, note.as_ref(), cx.changes),
            None => sale.sell_cart(self, true, cx.changes),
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

    fn is_applied(&self, sale: &Sale, cx: &Context<'_>) -> bool {
        let Exchange { trade_in, hold, .. } = &self.exchange;
        if self.is_test && !sale.rules().test_mode {
            // Going live has deleted the test orders, and they must not come back.
            true
        } else if cx.is_coordinator() {
            sale.has_traded_in(trade_in)
        } else {
            sale.orders
                .get(trade_in.new_order)
                .is_some_and(|it| it.hold == *hold)
        }
    }

    fn redo(&self, sale: &mut Sale, cx: &mut Context<'_>) -> Result<(), Rejection> {
        if cx.is_coordinator() {
            sale.accept_trade_in(self, None, cx.changes)
        } else {
            sale.sell_cart(self, false, cx.changes)
        }
    }

    /// If the old order itself is lost, the new tickets are all that the buyer has for the money.
    fn is_reversed_by(&self, reason: Rejection) -> bool {
        reason != Rejection::UnknownOrder
    }

    fn undo(&self, sale: &mut Sale, cx: &mut Context<'_>) -> bool {
        if cx.is_coordinator() {
            sale.owe_credit(&self.exchange.trade_in)
        } else {
            sale.cancel_uncredited(&self.exchange, cx.changes)
        }
    }
}

impl Transaction {
    fn exchange(&self) -> Option<&ExchangeWork> {
        match &self.plan.work {
            Work::Exchange(work) => Some(work),
            _ => None,
        }
    }
}

impl Sale {
    /// Returns the undecided exchanges out of this event, or else those into it.
    fn prepared_exchanges(&self, is_old_event: bool) -> impl Iterator<Item = &ExchangeWork> {
        let open = self.protocol().open.values();
        open.filter(move |it| it.status == Status::Prepared && it.is_coordinator() == is_old_event)
            .filter_map(Transaction::exchange)
    }
}

/// Returns the tender (clerk and payment method) for the credit, which involves neither cash nor a card.
fn on_account(tender: &Tender) -> Tender {
    Tender {
        method: Method::Other,
        tendered: 0,
        defers_refund: false,
        ..tender.clone()
    }
}
