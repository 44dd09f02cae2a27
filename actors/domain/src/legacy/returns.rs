//! How tickets left an order before `Feature::Reversals`.

use crate::after_sale::{Fund, OutboxTopic, Source};
use crate::bugs::{Bug, planted};
use crate::change::Change;
use crate::ids::OrderId;
use crate::ledger::Shares;
use crate::outcome::SeatRuns;
use crate::price::{Price, sum};
use crate::sale::{Leaving, Sale, draw};

impl Sale {
    /// Debits the shares of the order's price in proportion to the refund, whatever was posted.
    pub(crate) fn take_back_at_level_2(
        &mut self,
        leaving: Leaving,
        credit: i64,
        changes: &mut Vec<Change>,
    ) -> (SeatRuns, Vec<Fund>) {
        let (id, partner) = (leaving.order.id, leaving.order.partner);
        let mut funds = self.funds(id);
        let repaid = draw(&mut funds, leaving.refund().saturating_sub(credit));
        let credited = draw(&mut funds, credit);
        if !planted(Bug::KeptFeeRefundedLater) {
            draw(&mut funds, leaving.kept());
        }
        let amount = sum(repaid.iter().map(|fund| fund.amount));
        let now_ms = self.now_ms;
        let by_partner = repaid.iter().filter(|fund| fund.source == Source::Partner);
        self.change_case(id, |case| {
            case.at_partner
                .extend(by_partner.map(|fund| (now_ms, fund.amount.saturating_neg())));
            case.funds = funds;
            case.returned = case.returned.saturating_add(amount);
        });
        let currency = self.currency();
        leaving.shares.debit(
            &mut self.after_sale.ledger,
            currency,
            leaving.for_tickets,
            leaving.for_fees,
        );
        let seats = self.vacate(leaving, changes);
        for fund in repaid {
            self.repay(partner, fund);
        }
        self.tell(id, OutboxTopic::Returned { amount, credit });
        (seats, credited)
    }

    /// Returns the shares of an order's price less those of the tickets that stay.
    pub(crate) fn shares_beyond_at_level_2(
        &self,
        order: OrderId,
        rest: Option<&Price>,
        sections: &[u16],
    ) -> Shares {
        let of_rest = rest.and_then(|rest| self.shares(order, rest, sections));
        self.shares_of(order).less(&of_rest.unwrap_or_default())
    }

    /// Level 2 did not record what a return left on the accounts.
    pub(crate) fn lost_tickets_at_level_2(&self, order: OrderId) -> bool {
        self.case(order).is_some_and(|case| {
            let lost = if self.is_paid(order) {
                case.gone.len() as u32
            } else {
                self.issued(order)
            };
            lost > self.reversals(order).iter().map(|it| it.tickets).sum()
        })
    }
}
