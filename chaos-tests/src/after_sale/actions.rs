//! Random actions of buyers, gates, box offices and organisers. Each one checks its outcome against the model.
//!
//! A parameter named `at` or `old_ticket` is an index into the model's list of tickets.

use std::sync::Arc;

use onsale_core::check_in::Scan;
use onsale_core::features::Feature;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, OrderId};
use onsale_core::orders::Deal;
use onsale_core::outcome::SeatRun;
use onsale_core::payment_reference::PaymentReference;
use onsale_domain::command::{Command, Service};
use onsale_domain::exchanges::make_deal::{MakeDeal, Payer};
use onsale_domain::payments::slow::Transfer;
use rand::RngExt as _;

use super::{ModelTicket, Simulation, provider};
use crate::fuzz::samples::services;

const VOUCHER: u128 = 7;

/// Seats that are assigned to a box office, which sells them offline.
pub(super) struct Lease {
    order: OrderId,
    until_ms: u64,
    reported: Vec<u16>,
}

impl Simulation {
    pub(super) fn step(&mut self) {
        // Recent tickets are the most likely to be valid.
        let count = self.tickets.len();
        let recent = count.saturating_sub(14)..count.max(1);
        let at = self.rng.random_range(recent);
        match self.rng.random_range(0..112) {
            _ if count == 0 => self.buy(),
            0..14 => self.buy(),
            14..30 => self.pay(),
            30..42 => self.scan(at),
            42..56 => self.return_ticket(at),
            56..66 => self.exchange(at),
            66..78 => self.transfer_or_resell(at),
            78..84 => self.process_refunds(),
            84..88 => self.advance_dispute(),
            88..95 => self.advance_lease(),
            95..97 => self.change_policy(),
            97..100 => self.cancel_with_refund(at),
            // The remaining actions do not exist under older versions of the sale's rules.
            _ if !self.sale.has(Feature::Reversals) => {}
            100..103 => self.refund_goodwill(at),
            103..105 => self.void(at),
            105..109 => self.refund_outside(),
            109..111 => self.report_pending_debit(),
            _ => self.pay_debts(),
        }
    }

    /// Sets the sample policy with a random refund percentage and without entry rules, and tops up the voucher.
    pub(super) fn change_policy(&mut self) {
        self.refund_percent = 10 * self.rng.random_range(0..=10);
        let mut lines: Vec<_> = services::POLICY.lines().collect();
        lines.retain(|line| !line.starts_with("entry"));
        // The sample refunds 80 percent less a fee.
        let percent = self.refund_percent.to_string();
        let text = lines.join("\n").replace("80, fee = 1", &percent);
        let mut policy = services::policy(&text).expect("the policy is valid");
        if self.sale.has(Feature::SlowPayments) {
            policy.slow_payment_ms = 300_000;
        }
        self.apply_service(Service::SetPolicy { policy: Arc::new(policy) });
        let reference = self.next_id().to_string();
        let transfer = Transfer::VoucherSold { key: VOUCHER, provider: None };
        self.apply_service(Service::RecordTransfer { reference, transfer, amount: 700 });
    }

    fn place_hold(&mut self, quantity: u16) -> HoldId {
        let hold = HoldId(self.next_id());
        let best = HoldLine::BestAvailable {
            quantity,
            category: CategoryChoice::Any,
            section_count: 0,
            accessible: false,
            split: true,
        };
        let lines = &[if self.rng.random() { best } else { HoldLine::General { section: 1, quantity } }];
        self.apply(Command::PlaceHold(PlaceHold {
            hold,
            buyer: BuyerId(hold.0),
            ttl_ms: 90_000,
            lines,
            seats: &[],
            sections: &[],
            token: None,
            options: None,
        }));
        hold
    }

    fn buy(&mut self) {
        let quantity = self.rng.random_range(1..=4);
        let (hold, order) = (self.place_hold(quantity), OrderId(self.next_id()));
        match self.rng.random_range(0..4) {
            0 => return self.make_deal(hold, Deal::Voucher { key: VOUCHER }, None),
            1 => self.apply(Command::ConfirmHold { hold, order, payment: PaymentReference::default() }),
            _ => self.apply(Command::StartPayment { hold, order, provider: provider::name() }),
        };
        self.track_order(order, None);
        self.apply_service(Service::DescribeOrder { order, contact: None, referral: "RADIO".into() });
    }

    /// Buys with a voucher, or makes an exchange or resale that replaces `old_ticket`.
    fn make_deal(&mut self, hold: HoldId, deal: Deal, old_ticket: Option<usize>) {
        let order = OrderId(self.next_id());
        let payer = match self.rng.random_range(0..3) {
            0 => Payer::Partner { reference: PaymentReference::default(), most: i64::MAX },
            _ => Payer::Provider { provider: provider::name() },
        };
        let was_allowed = old_ticket.is_none_or(|at| self.can_give_up(at));
        if self
            .apply_service(Service::MakeDeal { params: MakeDeal { order, hold, buyer: BuyerId(order.0), deal, payer } })
        {
            self.expect_eq("whether the old ticket was released", true, was_allowed);
            self.track_order(order, old_ticket);
        }
    }

    /// Records an order in the model. A placed order replaces `old_ticket`, and an unpaid one opens a checkout.
    pub(super) fn track_order(&mut self, order: OrderId, old_ticket: Option<usize>) {
        if !self.add_tickets(order) {
            let payment = self.sale.payment(order);
            if let Some(payment) = payment.filter(|it| it.charges.is_empty()) {
                let money = payment.money;
                self.provider.checkouts.push(provider::Checkout { order, money, old_ticket });
            }
        } else if let Some(at) = old_ticket {
            let is_unused = self.tickets[at].is_valid && !self.tickets[at].has_entered;
            self.expect_eq("whether the old ticket was usable", is_unused, true);
            self.tickets[at].is_valid = false;
            if self.sale.has(Feature::ExchangesKeepTerms) {
                // The new order keeps the refund terms of the old one.
                let refund_percent = self.tickets[at].refund_percent;
                let tickets = self.tickets.iter_mut();
                let new = tickets.filter(|it| it.ticket.order == order);
                let money = self.sale.after_sale_record(order).and_then(|record| record.money.as_ref());
                for model in new {
                    model.refund_percent = refund_percent;
                    // After a goodwill refund, the model no longer knows what each ticket is worth.
                    if money.is_some_and(|it| it.goodwill > 0) {
                        model.paid = None;
                    }
                }
            }
        }
    }

    pub(super) fn is_leased(&self, order: OrderId) -> bool {
        self.lease.as_ref().is_some_and(|it| it.order == order)
    }

    /// Returns whether the buyer may return, exchange, transfer or resell a ticket.
    fn can_give_up(&self, at: usize) -> bool {
        let model = self.tickets[at];
        model.is_valid
            && !model.has_entered
            && !self.is_leased(model.ticket.order)
            && !self.is_disputed(model.ticket.order)
    }

    /// Returns a ticket's order, and its index within that order.
    pub(super) fn order_and_place(&self, at: usize) -> (OrderId, u16) {
        let ticket = self.tickets[at].ticket;
        (ticket.order, ticket.number.place)
    }

    /// Scans a ticket's current or previous code, online or offline. The scan may be uploaded twice.
    fn scan(&mut self, at: usize) {
        let ModelTicket { ticket, is_valid, has_entered, offer, .. } = self.tickets[at];
        // The generation counts how often the code was reissued, so one less is the previous code.
        let generation = self.rng.random_range(ticket.generation.saturating_sub(1)..=ticket.generation);
        let is_admissible =
            is_valid && generation == ticket.generation && offer.is_none() && !self.is_disputed(ticket.order);
        let (is_offline, id) = (self.rng.random_bool(0.3), self.next_id() as u64);
        let at_ms = self.now_ms - self.rng.random_range(0..200_000);
        let scan = Scan { id, at_ms, gate: "north".into(), is_offline, ..Scan::default() };
        // An offline scan of the previous code counts if it happened before the ticket was reissued.
        let was_admissible =
            is_valid && is_offline && generation < ticket.generation && at_ms < self.tickets[at].reissued_ms;
        // An offline gate has already let the holder in, so it uses up even a ticket that is on offer or disputed.
        let is_used = is_admissible || was_admissible || is_valid && is_offline && generation == ticket.generation;
        let enters = (is_admissible || was_admissible) && !has_entered;
        let before = self.sale.conflicts(ticket.number).len();
        for _ in 0..self.rng.random_range(1..=2) {
            let is_stored =
                self.apply_service(Service::RecordScan { ticket: ticket.number, generation, scan: scan.clone() });
            self.expect_eq("whether a scan is stored", is_stored, enters || is_offline);
        }
        // An offline scan that should have been refused must leave at least one conflict. The exact number depends on
        // how its time compares with the ticket's other scans.
        let conflicts = self.sale.conflicts(ticket.number).len();
        if is_offline && !enters {
            let has_conflict = conflicts >= before.max(1);
            self.expect_eq("whether there is a conflict", has_conflict, true);
        } else {
            self.expect_eq("the number of conflicts", conflicts, before);
        }
        self.tickets[at].has_entered |= is_used;
        // Using a ticket withdraws its resale offer.
        self.tickets[at].offer.take_if(|_| is_used);
    }

    fn return_ticket(&mut self, at: usize) {
        let ((order, place), model) = (self.order_and_place(at), self.tickets[at]);
        let premium = self.refundable_premium(order);
        let service = Service::ReturnTickets { order, places: vec![place], refund_least: 0 };
        // The refund is a percentage of what was paid, capped at the list price. Adding 50 rounds to the nearest cent.
        let refund = |paid: i64| ((paid + premium).min(model.list_price) * model.refund_percent + 50) / 100;
        self.refund(at, service, self.can_give_up(at), model.paid.map(refund));
    }

    /// Applies a command that invalidates a ticket, and checks its outcome and the refunded amount.
    pub(super) fn refund(&mut self, at: usize, service: Service, is_allowed: bool, amount: Option<i64>) {
        let returned = |sim: &Simulation| {
            sim.sale.after_sale_record(sim.order_and_place(at).0).map_or(0, |record| record.returned)
        };
        let before = returned(self);
        let succeeded = self.apply_service(service);
        self.expect_eq("whether a ticket is returned", succeeded, is_allowed);
        self.tickets[at].is_valid &= !succeeded;
        if succeeded
            && self.has_flat_prices
            && let Some(amount) = amount
        {
            self.expect_eq("the refund", returned(self) - before, amount);
        }
    }

    fn exchange(&mut self, at: usize) {
        let (old, place) = self.order_and_place(at);
        let (places, quantity) = (vec![place], self.rng.random_range(0..=2));
        let seats = vec![SeatRun { section: 0, count: 1, first: self.rng.random_range(0..16) }];
        let (hold, deal) = match quantity {
            0 => (HoldId(self.next_id()), Deal::Move { old, places, seats }),
            quantity => (self.place_hold(quantity), Deal::Exchange { old, places }),
        };
        self.make_deal(hold, deal, Some(at));
    }

    fn transfer_or_resell(&mut self, at: usize) {
        let ((order, place), model) = (self.order_and_place(at), self.tickets[at]);
        if let Some(price) = model.offer.filter(|_| self.rng.random_bool(0.8)) {
            let hold = HoldId(self.next_id());
            let ticket = model.ticket.number;
            return self.make_deal(hold, Deal::Resale { ticket, price }, Some(at));
        }
        let is_resale = self.rng.random_bool(0.7);
        let price = is_resale.then(|| 100 * self.rng.random_range(0..15));
        let number = model.ticket.number;
        let is_allowed = self.can_give_up(at) && !self.sale.has_pending_resale(number, self.now_ms);
        let succeeded = self.apply_service(match price {
            None => Service::GiveTicket { order, place, holder: None },
            price => Service::OfferTicket { order, place, price },
        });
        self.expect_eq("whether a ticket changes hands", succeeded, is_allowed);
        if succeeded {
            self.tickets[at].offer = price;
            self.tickets[at].ticket.generation += 1;
            self.tickets[at].reissued_ms = self.now_ms;
        }
    }

    /// Starts a lease if there is none. Otherwise reports a sale under the lease, or tries to end it by force.
    fn advance_lease(&mut self) {
        let Some(Lease { order, until_ms, mut reported }) = self.lease.take() else {
            let (order, until_ms) = (OrderId(self.next_id()), self.now_ms + 100_000);
            self.apply_service(Service::LeaseSeats {
                order,
                seats: vec![SeatRun { section: 1, count: 4, first: 0 }],
                until_ms,
            });
            self.lease = self.add_tickets(order).then_some(Lease { order, until_ms, reported: Vec::new() });
            return;
        };
        let (is_forced, is_last) = (self.rng.random_bool(0.3), self.rng.random_bool(0.3));
        let sold = if is_forced { Vec::new() } else { vec![self.rng.random_range(0..4)] };
        reported.extend(&sold);
        // When the lease ends, the tickets that were neither reported as sold nor scanned become invalid.
        let is_unsold = |model: &ModelTicket| {
            model.ticket.order == order && !model.has_entered && !reported.contains(&model.ticket.number.place)
        };
        let unreported = self.tickets.iter().filter(|model| is_unsold(model)).count() as u32;
        let succeeded = self.apply_service(if is_forced {
            Service::EndLease { order, unreported }
        } else {
            Service::ReportLease { order, sold, is_last }
        });
        self.expect_eq("whether a lease is reported or ended", succeeded, !is_forced || self.now_ms >= until_ms);
        if succeeded && (is_forced || is_last) {
            self.tickets.iter_mut().for_each(|model| model.is_valid &= !is_unsold(model));
        } else {
            self.lease = Some(Lease { order, until_ms, reported });
        }
    }
}
