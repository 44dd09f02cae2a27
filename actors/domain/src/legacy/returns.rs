//! Returns and refunds tickets as releases before `Feature::Reversals` did.
//!
//! A *log level* is a version of the replicated log's rules. An order's *funds* are the amounts that pay for its
//! tickets, by source. An order's *shares* are the parts of its price that go to the organiser, partners, tax and the
//! platform. An order's *case* is its after-sale record. `planted(..)` enables a deliberate bug for mutation tests, and
//! is always false in production.

use crate::after_sale::{Fund, FundSource, OutboxTopic};
use crate::bugs::{Bug, planted};
use crate::change::Change;
use crate::ids::OrderId;
use crate::ledger::Shares;
use crate::outcome::SeatRuns;
use crate::price::{Price, sum};
use crate::sale::{Removal, Sale, withdraw_funds};

impl Sale {
    /// Debits the shares of the order's price in proportion to the refund, regardless of what was originally posted.
    /// Returns the released seats, and the funds that make up the `credit` for an exchange.
    pub(crate) fn take_back_at_level_2(
        &mut self,
        plan: Removal,
        credit: i64,
        changes: &mut Vec<Change>,
    ) -> (SeatRuns, Vec<Fund>) {
        let (id, partner) = (plan.order.id, plan.order.partner);
        let mut funds = self.funds(id);
        // `withdraw_funds` takes an amount out of the funds: first the refund, then the credit, and last the money that is
        // retained.
        let repaid = withdraw_funds(&mut funds, plan.refund().saturating_sub(credit));
        let credited = withdraw_funds(&mut funds, credit);
        if !planted(Bug::KeptFeeRefundedLater) {
            withdraw_funds(&mut funds, plan.retained());
        }
        let amount = sum(repaid.iter().map(|fund| fund.amount));
        let now_ms = self.now_ms;
        let by_partner = repaid
            .iter()
            .filter(|fund| fund.source == FundSource::Partner);
        self.change_case(id, |case| {
            case.at_partner
                .extend(by_partner.map(|fund| (now_ms, fund.amount.saturating_neg())));
            case.funds = funds;
            case.returned = case.returned.saturating_add(amount);
        });
        let currency = self.currency();
        plan.shares.debit(
            &mut self.after_sale.ledger,
            currency,
            plan.ticket_refund,
            plan.fee_refund,
        );
        let seats = self.vacate(plan, changes);
        for fund in repaid {
            self.repay(partner, fund);
        }
        self.notify(id, OutboxTopic::Returned { amount, credit });
        (seats, credited)
    }

    /// Returns the shares of an order's price less those of the tickets that stay.
    pub(crate) fn shares_beyond_at_level_2(
        &self,
        order: OrderId,
        rest: Option<&Price>,
        sections: &[u16],
    ) -> Shares {
        let remaining = rest.and_then(|rest| self.shares(order, rest, sections));
        self.shares_of(order).minus(&remaining.unwrap_or_default())
    }

    /// Returns whether tickets were returned at log level 2, which did not record what that left on the accounts.
    pub(crate) fn lost_tickets_at_level_2(&self, order: OrderId) -> bool {
        self.case(order).is_some_and(|case| {
            let lost = if self.is_paid(order) {
                case.gone.len() as u32
            } else {
                self.issued_ticket_count(order)
            };
            lost > self.reversals(order).iter().map(|it| it.tickets).sum()
        })
    }
}
