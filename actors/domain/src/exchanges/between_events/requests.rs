//! Tracks a buyer's request to exchange tickets for another event's, until its transaction begins.
//!
//! The request waits in the new event until any difference is paid. That money is set aside, and a message asks the old
//! event to begin. If the exchange fails at any step, the old event replies, and the new one refunds the money.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::idempotency::RETENTION_MS;
use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::orders::{Payment, Stage};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use super::Exchange;
use super::queries::{CartCost, OldTickets};
use crate::command::Message;
use crate::exchanges::{CounterQuote, TradeIn, check_even};
use crate::orders::till::Tender;
use crate::protocol::Status;
use crate::protocol::orphans::Link;
use crate::sale::Sale;
use crate::sale::parts::Commitments;

/// The most unfinished and recently refused requests of one event.
const REQUESTS_MAX: u32 = 10_000;

/// Buyers' exchanges into this event, by their new order. Each new one removes those that have ended.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExchangeRequests {
    by_order: BTreeMap<OrderId, Request>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Request {
    exchange: Arc<Exchange>,
    /// The old order's count when its contact was copied.
    email_changes: u32,
    at_ms: u64,
    /// Only `Deciding` and `Refused` are stored. The rest follows from the payment and the order.
    progress: Option<Progress>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// A difference is due. See its payment for the status.
    HasPayment,
    Deciding,
    Refused {
        why: Rejection,
    },
    Done,
}

stored!(ExchangeRequests: by_order);
stored!(Request: exchange email_changes at_ms progress);
stored!(Progress: 1 HasPayment, 2 Deciding, 3 Refused { why }, 4 Done);

impl Exchange {
    /// Builds a buyer's exchange from the results of its `queries`.
    pub fn quoted(
        [(old_event, order), (new_event, new_order)]: [Link; 2],
        hold: HoldId,
        seller: PartnerId,
        old: &OldTickets,
        cart: &CartCost,
        quote: CounterQuote,
    ) -> Result<Exchange, Rejection> {
        check_even(old.places.len() as u32, cart.tickets)?;
        if old.currency != cart.price.currency {
            return Err(Rejection::AnotherCurrency);
        }
        Ok(Exchange {
            old_event,
            trade_in: TradeIn {
                order,
                places: old.places.clone(),
                new_event,
                new_order,
                total: cart.cost,
                credit: quote.credit,
                refund: quote.refund,
                is_overridden: false,
                note: None,
                tender: Tender::default(),
            },
            ticket_types: old.types.clone(),
            hold,
            seller,
            price: cart.price,
            payment: PaymentReference::new(b"exchange").unwrap_or_default(),
            by_buyer: true,
        })
    }
}

impl Sale {
    pub fn is_exchange_deciding(&self, order: OrderId) -> bool {
        self.commitments().is_exchange_deciding(order)
    }

    fn exchange_requests(&self) -> &BTreeMap<OrderId, Request> {
        &self.extensions.exchange_requests.by_order
    }

    fn exchange_requests_mut(&mut self) -> &mut BTreeMap<OrderId, Request> {
        &mut Arc::make_mut(&mut self.extensions.exchange_requests).by_order
    }

    /// Checks that there is room for a request, and returns the ended ones that it replaces.
    pub(crate) fn check_new_request(&self, order: OrderId) -> Result<Vec<OrderId>, Rejection> {
        let requests = self.exchange_requests();
        let ended = requests.iter().filter(|(order, request)| match request.progress {
            Some(Progress::Refused { .. }) => request.at_ms.saturating_add(RETENTION_MS) < self.now_ms,
            _ => !self.commitments().awaits_difference(**order) && !self.is_exchange_deciding(**order),
        });
        let ended = Vec::from_iter(ended.map(|(order, _)| *order));
        if requests.contains_key(&order) {
            Err(Rejection::OrderIdInUse)
        } else if requests.len().saturating_sub(ended.len()) >= REQUESTS_MAX as usize {
            Err(Rejection::TooMuchToKeep { max: REQUESTS_MAX })
        } else {
            Ok(ended)
        }
    }

    pub(crate) fn add_request(&mut self, exchange: &Arc<Exchange>, email_changes: u32, ended: &[OrderId]) {
        let request = Request { exchange: Arc::clone(exchange), email_changes, at_ms: self.now_ms, progress: None };
        let requests = self.exchange_requests_mut();
        for order in ended {
            requests.remove(order);
        }
        requests.insert(exchange.trade_in.new_order, request);
    }

    pub(crate) fn send_exchange_request(&mut self, order: OrderId) {
        if let Some(request) = self.exchange_requests_mut().get_mut(&order) {
            request.progress = Some(Progress::Deciding);
            let (exchange, email_changes) = (Arc::clone(&request.exchange), request.email_changes);
            self.send(exchange.old_event, Message::ExchangeRequest { exchange, email_changes });
        }
    }

    pub(crate) fn receive_exchange_request(
        &mut self,
        exchange: &Exchange,
        email_changes: u32,
        changes: &mut Vec<Change>,
    ) {
        // After a correction, the new tickets would go to an address that has lost the order.
        let [(_, old), (_, new)] = exchange.links();
        let is_repeat = self.rebooked(old, new).is_some() || self.exchange_transaction(old, new).is_some();
        let begun = if is_repeat || self.email_changes(old) == email_changes {
            self.begin_exchange(exchange, None, changes)
        } else {
            Err(Rejection::UnknownOrder)
        };
        if begun.is_err() {
            // A repetition of the request must not succeed after the buyer has heard of the refusal.
            self.record_rebooking(&exchange.trade_in, None);
        }
        self.reply_if_refused(exchange, begun.err());
    }

    /// Tells the new event, unless the exchange is under way or done. `refusal` says why it has not begun.
    pub(super) fn reply_if_refused(&mut self, exchange: &Exchange, refusal: Option<Rejection>) {
        let [(_, old), (new_event, order)] = exchange.links();
        let why = match self.exchange_transaction(old, order).map(|it| it.status) {
            Some(Status::Prepared | Status::Committed) => return,
            Some(Status::Aborted { refusal } | Status::Reversed { refusal }) => refusal.why,
            None => refusal.unwrap_or(Rejection::OrderIdInUse),
        };
        self.send(new_event, Message::ExchangeRefusal { order, why });
    }

    /// Ends a request, refunds its difference, and removes its personal data. The buyer keeps the hold.
    pub(crate) fn receive_exchange_refusal(&mut self, from: SaleId, order: OrderId, why: Rejection) {
        // A prepared part follows only its transaction.
        if (self.commitments().awaits_difference(order) || self.is_exchange_deciding(order))
            && self.check_no_exchange_into(order).is_ok()
            && let Some(request) = self.exchange_requests_mut().get_mut(&order)
            && request.exchange.old_event == from
        {
            request.progress = Some(Progress::Refused { why });
            let exchange = Arc::clone(&request.exchange);
            self.drop_exchange_people(&exchange);
            if self.payment(order).is_some_and(Payment::is_for_exchange) {
                self.refund_parked(order);
            }
        }
    }

    pub(crate) fn restate_exchange_requests(&mut self) {
        for order in self.commitments().deciding_exchanges() {
            self.send_exchange_request(order);
        }
    }

    pub(crate) fn abandon_exchange_requests(&mut self, peer: SaleId) {
        for order in self.commitments().deciding_exchanges() {
            self.receive_exchange_refusal(peer, order, Rejection::UnknownOrder);
        }
    }

    /// Brings back the requests whose payments a reinstatement has brought back.
    pub fn reinstate_exchange_requests(&mut self, recorded: &ExchangeRequests) {
        for (order, request) in &recorded.by_order {
            let own = self.exchange_requests().get(order).and_then(|it| it.progress);
            let fits =
                |it: &Payment| it.is_for_exchange() && (it.stage == Stage::Awaiting) == request.progress.is_none();
            if own.is_none() && self.payment(*order).is_some_and(fits) {
                self.exchange_requests_mut().insert(*order, request.clone());
            }
        }
    }
}

impl Commitments<'_> {
    pub(crate) fn exchange_progress(self, order: OrderId, hold: HoldId, partner: PartnerId) -> Option<Progress> {
        let (owner, progress) = if let Some(payment) = self.book.payment(order) {
            ((payment.hold, payment.partner), payment.is_for_exchange().then_some(Progress::HasPayment))
        } else if let Some(record) = self.book.orders.get(order) {
            ((record.hold, record.partner), self.book.purchase_id(order).map(|_| Progress::Done))
        } else {
            let Request { exchange, progress, .. } = self.exchange_requests.by_order.get(&order)?;
            ((exchange.hold, exchange.seller), *progress)
        };
        progress.filter(|_| owner == (hold, partner))
    }

    /// Returns whether the old event has been asked, and this one does not know the outcome yet.
    pub(crate) fn is_exchange_deciding(self, order: OrderId) -> bool {
        let request = self.exchange_requests.by_order.get(&order);
        request.is_some_and(|it| it.progress == Some(Progress::Deciding)) && self.book.orders.get(order).is_none()
    }

    pub(crate) fn awaits_difference(self, order: OrderId) -> bool {
        self.exchange_requests.by_order.get(&order).is_some_and(|it| it.progress.is_none())
            && self.book.payment(order).is_some_and(|it| it.stage == Stage::Awaiting && it.is_for_exchange())
    }

    fn deciding_exchanges(self) -> Vec<OrderId> {
        let orders = self.exchange_requests.by_order.keys().copied();
        orders.filter(|it| self.is_exchange_deciding(*it)).collect()
    }
}
