//! Converts `SeasonService` requests to commands.

use onsale_core::ids::{HoldId, OrderId, SaleId};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_domain::command::{Command, Service};
use onsale_domain::holds::cart::CounterCart;
use onsale_domain::protocol::EVENTS_MAX;
use onsale_proto::channel::v1::{
    CancelSeasonRequest, ConfirmSeasonRequest, PlaceHoldRequest, StartPaymentRequest, StartSeasonPaymentRequest,
};

use super::{CommandBuffers, ToRecord, Violations};

impl Violations {
    /// Returns the events of a season ticket, starting with `first`.
    pub fn events(&mut self, first: SaleId, others: &[u64]) -> Vec<SaleId> {
        let max = EVENTS_MAX - 1;
        if !(1..=max).contains(&others.len()) {
            self.add("other_event_ids", format!("must have 1 to {max} events, but has {}", others.len()));
            return Vec::new();
        }
        let mut events = vec![first];
        for other in others {
            if events.contains(&SaleId(*other)) {
                self.add("other_event_ids", format!("event {other} is listed twice"));
            }
            events.push(SaleId(*other));
        }
        events
    }

    /// Returns each event of a payment with the price of its part.
    pub fn parts(&mut self, request: &StartSeasonPaymentRequest) -> Vec<(SaleId, i64)> {
        if request.payment.is_none() {
            self.add("payment", "is missing");
        }
        let events = self.events(request.event_id(), &request.other_event_ids);
        let add = |sum: i64, total: &i64| sum.checked_add(*total).filter(|_| *total >= 0);
        match request.totals.iter().try_fold(0, add) {
            _ if request.totals.len() != 1 + request.other_event_ids.len() => {
                self.add("totals", "must have one amount for each event");
            }
            None => self.add("totals", "must not be negative, and their sum must fit in 64 bits"),
            Some(0) => self.add("totals", "there is nothing to pay: call ConfirmSeason instead"),
            Some(_) => {}
        }
        events.into_iter().zip(request.totals.clone()).collect()
    }
}

pub struct SeasonHold {
    pub hold: PlaceHoldRequest,
    pub renewal_code: Option<u128>,
}

impl ToRecord for SeasonHold {
    fn event_id(&self) -> SaleId {
        SaleId(self.hold.event_id)
    }

    fn key(&self) -> Option<&[u8]> {
        self.hold.key()
    }

    fn command<'a>(&'a self, key: u128, violations: &mut Violations, lists: &'a mut CommandBuffers) -> Command<'a> {
        match (self.hold.command(key, violations, lists), self.renewal_code) {
            (Command::PlaceHold(hold), Some(code)) => Command::from(Service::HoldRenewal {
                hold: hold.hold,
                buyer: hold.buyer,
                code,
                cart: Box::new(CounterCart {
                    lines: hold.lines.to_vec(),
                    seats: hold.seats.to_vec(),
                    options: hold.options.cloned().unwrap_or_default(),
                    ..CounterCart::default()
                }),
            }),
            (command, _) => command,
        }
    }

    fn pass(&self) -> &[u8] {
        if self.renewal_code.is_some() { &[] } else { self.hold.pass() }
    }
}

impl ToRecord for ConfirmSeasonRequest {
    event_and_key!();

    fn command<'a>(&'a self, key: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        let payment = PaymentReference::new(self.payment_reference.as_bytes());
        let payment = payment.filter(|payment| !payment.as_bytes().is_empty());
        if payment.is_none() {
            let message = format!(
                "must be 1 to {} bytes. To pay through a provider, call StartSeasonPayment",
                PaymentReference::LEN_MAX
            );
            violations.add("payment_reference", message);
        }
        Command::from(Service::BuySeason {
            hold: HoldId(violations.uuid("hold_id", &self.hold_id)),
            order: OrderId(violations.uuid_or("order_id", &self.order_id, key)),
            events: violations.events(SaleId(self.event_id), &self.other_event_ids),
            payment: payment.unwrap_or_default(),
        })
    }
}

impl ToRecord for StartSeasonPaymentRequest {
    fn event_id(&self) -> SaleId {
        SaleId(self.payment.as_ref().map_or(0, |payment| payment.event_id))
    }

    fn key(&self) -> Option<&[u8]> {
        Some(self.payment.as_ref().map_or(&[], |payment| &payment.idempotency_key))
    }

    fn command<'a>(&'a self, key: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        let missing = StartPaymentRequest::default();
        let payment = self.payment.as_ref().unwrap_or(&missing);
        let provider = ShortString::new(&payment.provider).unwrap_or_else(|| {
            violations.add("payment.provider", "is too long");
            ShortString::default()
        });
        Command::from(Service::PaySeason {
            hold: HoldId(violations.uuid("payment.hold_id", &payment.hold_id)),
            order: OrderId(violations.uuid_or("payment.order_id", &payment.order_id, key)),
            parts: violations.parts(self),
            provider,
        })
    }
}

impl ToRecord for CancelSeasonRequest {
    event_and_key!();

    fn command<'a>(&'a self, _: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        let order = OrderId(violations.uuid("order_id", &self.order_id));
        Command::from(Service::CancelSeason { order, by_tiers: self.by_tiers })
    }
}
