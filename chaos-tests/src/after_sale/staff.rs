//! Refunds, cancellations and payouts by staff, each with what the naive list expects of it.

use domain::Feature;
use domain::command::Service;
use domain::ids::OrderId;
use rand::RngExt as _;

use super::House;

impl House {
    /// Returns the resale premium that is at stake when one ticket leaves an order.
    pub(super) fn leaving_premium(&self, order: OrderId) -> i64 {
        let good = self
            .tickets
            .iter()
            .filter(|it| it.is_good && it.ticket.order == order);
        if self.sale.has(Feature::ResalePremiums) && good.count() == 1 {
            self.sale.premium(order)
        } else {
            0
        }
    }

    pub(super) fn take_back(&mut self, at: usize) {
        let ((order, place), known) = (self.name(at), self.tickets[at]);
        let premium = self.leaving_premium(order);
        let service = Service::TakeBack {
            order,
            places: vec![place],
        };
        let is_blocked = self.sale.has(Feature::DisputeSettlement) && self.is_disputed(order);
        let is_allowed = known.is_good && !self.is_leased(order) && !is_blocked;
        self.refund(
            at,
            service,
            is_allowed,
            known.paid.map(|paid| paid + premium),
        );
    }

    pub(super) fn void(&mut self, at: usize) {
        let (order, place) = self.name(at);
        let service = Service::VoidTickets {
            order,
            places: vec![place],
        };
        let is_allowed = self.tickets[at].is_good && !self.is_leased(order);
        self.refund(at, service, is_allowed, Some(0));
    }

    pub(super) fn goodwill(&mut self, at: usize) {
        let (order, _) = self.name(at);
        let most = self.sale.refundable(order).unwrap_or(0);
        let amount = [100, most, most + 100][self.draw.random_range(0..3)];
        let is_done = self.serve(Service::RefundAmount { order, amount });
        self.expect(
            "whether an amount is refunded",
            is_done,
            (1..=most).contains(&amount),
        );
        if is_done {
            self.expect(
                "what is left to refund",
                self.sale.refundable(order),
                Ok(most - amount),
            );
            for known in &mut self.tickets {
                known.paid.take_if(|_| known.ticket.order == order);
            }
        }
    }

    pub(super) fn pay_debts(&mut self) {
        let debts: Vec<_> = self
            .sale
            .debts()
            .map(|it| (it.creditor, it.amount))
            .collect();
        if !debts.is_empty() {
            let settle = Service::SettleDebts { debts };
            let outcomes = [self.serve(settle.clone()), self.serve(settle)];
            self.expect("whether debts are settled twice", outcomes, [true, false]);
        }
        self.expect("whether debts are left", self.sale.has_debts(), false);
    }
}
