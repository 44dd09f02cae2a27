//! Returns and refunds tickets as releases before `Feature::Reversals` did.
//!
//! Their logs, at log level 2, must still replay to the same state, so this behaviour cannot change.
//!
//! An order's *funds* are the amounts that paid for it, by source. Its *shares* are the parts of its price that go to
//! the organiser, partners, tax and the platform.

use onsale_core::bugs::{Bug, planted};
use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::outcome::SeatRuns;
use onsale_core::price::{Price, sum};

use crate::money::ledger::Shares;
use crate::money::postings::withdraw_funds;
use crate::orders::outbox::OutboxTopic;
use crate::returns::removal::Removal;
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource};
use crate::sale::parts::OrderBook;

impl Sale {
    /// Debits the shares of the order's price in proportion to the refund, regardless of what was originally posted.
    /// Returns the released seats, and the funds that make up the `credit` for an exchange.
    pub(crate) fn take_back_at_level_2(
        &mut self,
        removal: Removal,
        credit: i64,
        changes: &mut Vec<Change>,
    ) -> (SeatRuns, Vec<Fund>) {
        let (id, partner) = (removal.order.id, removal.order.partner);
        let mut funds = self.funds(id);
        // Take the refund out of the funds first, then the credit, and last the money that the organiser retains.
        let repaid = withdraw_funds(&mut funds, removal.refund().saturating_sub(credit));
        let credited = withdraw_funds(&mut funds, credit);
        // `planted` is true only in mutation tests.
        if !planted(Bug::KeptFeeRefundedLater) {
            withdraw_funds(&mut funds, removal.retained());
        }
        let amount = sum(repaid.iter().map(|fund| fund.amount));
        let now_ms = self.now_ms;
        // The partner itself pays back what it collected, so record that as a negative cash flow (`at_partner`).
        let by_partner = repaid.iter().filter(|fund| fund.source == FundSource::Partner);
        self.change_after_sale_record(id, |record| {
            record.at_partner.extend(by_partner.map(|fund| (now_ms, fund.amount.saturating_neg())));
            record.funds = funds;
            record.returned = record.returned.saturating_add(amount);
        });
        let currency = self.pricing().currency();
        removal.shares.debit(&mut self.after_sale.ledger, currency, removal.ticket_refund, removal.fee_refund);
        let seats = self.vacate(removal, changes);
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
        remaining_price: Option<&Price>,
        sections: &[u16],
    ) -> Shares {
        let remaining = remaining_price.and_then(|rest| self.shares(order, rest, sections));
        self.shares_of(order).minus(&remaining.unwrap_or_default())
    }
}

impl OrderBook<'_> {
    /// Returns whether any ticket was returned at log level 2. Later levels record a reversal for each return, so this
    /// is the case if the order has lost more tickets than its reversals account for.
    pub(crate) fn lost_tickets_at_level_2(self, order: OrderId) -> bool {
        self.after_sale_record(order).is_some_and(|record| {
            let removed_tickets =
                if self.is_paid(order) { record.gone.len() as u32 } else { self.issued_ticket_count(order) };
            removed_tickets > self.reversals(order).iter().map(|it| it.tickets).sum()
        })
    }
}
