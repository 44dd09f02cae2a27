//! Refunds, cancellations and payouts by staff. Each one checks its outcome against the model.
//!
//! A parameter named `at` is an index into the model's list of tickets, and `place` is a ticket's position in its
//! order. A *leased* order holds the seats that a box office sells offline.

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_domain::command::Service;
use rand::RngExt as _;

use super::Simulation;

impl Simulation {
    /// Returns the resale premium that is refunded with one ticket. Only an order's last valid ticket carries it.
    pub(super) fn refundable_premium(&self, order: OrderId) -> i64 {
        let tickets = self.tickets.iter();
        let valid = tickets.filter(|it| it.is_valid && it.ticket.order == order);
        if self.sale.has(Feature::ResalePremiums) && valid.count() == 1 { self.sale.premium(order) } else { 0 }
    }

    /// Cancels a ticket with a full refund, whatever the return policy says.
    pub(super) fn cancel_with_refund(&mut self, at: usize) {
        let ((order, place), model) = (self.order_and_place(at), self.tickets[at]);
        let premium = self.refundable_premium(order);
        let service = Service::TakeBack { order, places: vec![place] };
        let is_blocked = self.sale.has(Feature::DisputeSettlement) && self.is_disputed(order);
        let is_allowed = model.is_valid && !self.is_leased(order) && !is_blocked;
        let amount = model.paid.map(|paid| paid + premium);
        self.refund(at, service, is_allowed, amount);
    }

    /// Cancels a ticket without a refund.
    pub(super) fn void(&mut self, at: usize) {
        let (order, place) = self.order_and_place(at);
        let service = Service::VoidTickets { order, places: vec![place] };
        let is_allowed = self.tickets[at].is_valid && !self.is_leased(order);
        self.refund(at, service, is_allowed, Some(0));
    }

    /// Refunds an amount while the tickets stay valid. The amount is small, the maximum, or too much.
    pub(super) fn refund_goodwill(&mut self, at: usize) {
        let (order, _) = self.order_and_place(at);
        let max = self.sale.refundable(order).unwrap_or(0);
        let amount = [100, max, max + 100][self.rng.random_range(0..3)];
        let succeeded = self.apply_service(Service::RefundAmount { order, amount, refuses_repeat: false });
        let is_allowed = (1..=max).contains(&amount);
        self.expect_eq("whether an amount is refunded", succeeded, is_allowed);
        if succeeded {
            let remaining = self.sale.refundable(order);
            self.expect_eq("the refundable amount", remaining, Ok(max - amount));
            // The model can no longer predict how much each of the order's tickets would refund.
            for model in &mut self.tickets {
                model.paid.take_if(|_| model.ticket.order == order);
            }
        }
    }

    /// Settles everything that the sale owes. Repeating the command must fail.
    pub(super) fn pay_debts(&mut self) {
        let debts = Vec::from_iter(self.sale.debts().map(|it| (it.creditor, it.amount)));
        if !debts.is_empty() {
            let settle = Service::SettleDebts { debts };
            let outcomes = [self.apply_service(settle.clone()), self.apply_service(settle)];
            self.expect_eq("whether debts are settled twice", outcomes, [true, false]);
        }
        self.expect_eq("whether debts are left", self.sale.has_debts(), false);
    }
}
