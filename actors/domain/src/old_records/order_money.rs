//! Reconstructs the money of an order that was resold or refunded before `Feature::Reversals` recorded it.

use onsale_core::ids::OrderId;
use onsale_core::orders::Deal;
use onsale_core::price::sum;

use crate::money::ledger::{Account, Cause, PostedShares, Posting};
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource, OrderMoney, Premium};
use crate::sale::parts::{OrderBook, OrderTerms};

impl Sale {
    /// Corrects `money` from the ledger, because returns under version 2 of the rules did not record what they posted
    /// and retained.
    pub(crate) fn recover_level_2_money(&self, order: OrderId, money: &mut OrderMoney) {
        if self.order_book().has_money_history(order)
            && let Some(posted) = self.posted_in_ledger(order)
        {
            // Any amount that the ledger has beyond the current tickets must have been retained from a return.
            // Example: 55 posted for remaining tickets of 50 means that 5 was `kept`, perhaps as a cancellation fee.
            let amount = posted.total().saturating_sub(money.posted.total());
            if amount == 0 {
                money.posted = posted;
            } else if amount > 0
                && let Some(source) = self.order_terms().sole_source(order, posted.total())
            {
                money.kept = vec![Fund { source, amount }];
                money.posted_for_kept = posted.minus(&money.posted);
            }
        }
    }

    /// Adds up an order's sale, referral and returns. The posting of an exchange or a resale mixes two orders and is
    /// left out, so the caller has to check the total.
    fn posted_in_ledger(&self, order: OrderId) -> Option<PostedShares> {
        let (record, ledger) = (self.orders.get(order)?, self.ledger());
        let is_sale = |posting: &&Posting| (posting.order, posting.cause) == (order, Cause::Sale);
        let sale = ledger.postings_at(record.placed_at_ms).filter(is_sale).last()?;
        let index = &self.after_sale.level_2_postings;
        let later = index.range((order, 0)..=(order, u32::MAX)).filter_map(|(_, number)| ledger.posting(*number));
        let returns = later.clone().filter(|it| it.cause == Cause::Return);
        let collected = self.partner_cash_flows(order).into_iter().map(|(_, amount)| amount);
        // More partner refunds than return postings means that one was part of an exchange or a resale.
        if collected.clone().filter(|amount| *amount < 0).count() > returns.count() {
            return None;
        }
        let legs = later.chain([sale]).flat_map(|posting| posting.legs.iter());
        let credits =
            legs.filter(|leg| leg.account.has_price_share()).map(|leg| (leg.account, leg.amount.wrapping_neg()));
        // The partner's account mixes its share with the money that it collected, so cancel out the latter.
        let correction = (Account::Partner { partner: record.partner }, sum(collected));
        Some(credits.chain([correction]).collect())
    }
}

impl OrderBook<'_> {
    /// Derives the amount paid above face value in a resale. This needs a provider payment, because only that names the
    /// seller.
    pub(crate) fn unrecorded_premium(self, order: OrderId) -> Option<Premium> {
        let payment = self.payment(order)?;
        let Deal::Resale { ticket, .. } = payment.deal.as_deref()? else {
            return None;
        };
        let face_value = self.orders.price_of(order)?.total;
        let paid = payment.paying_charge()?.money.amount;
        let amount = paid.saturating_sub(face_value);
        let (seller, source) = (self.orders.nth(ticket.order)?, FundSource::Payment { order });
        (amount > 0).then_some(Premium { seller, fund: Fund { source, amount } })
    }
}

impl OrderTerms<'_> {
    /// Returns the source that holds all of `amount` for this order, if no exchange can have used any of it.
    fn sole_source(self, order: OrderId, amount: i64) -> Option<FundSource> {
        let record = self.book.after_sale_record(order)?;
        if let Some(payment) = self.book.payment(order) {
            // `funded_orders` are those that this one was exchanged for.
            let is_sole = record.funded_orders.is_empty() && !payment.spans_events();
            return (is_sole && payment.refundable() == amount).then_some(FundSource::Payment { order });
        }
        let collected = sum(record.at_partner.iter().map(|(_, amount)| *amount));
        (self.calendar.header.tally.exchanged == 0 && collected == amount).then_some(FundSource::Partner)
    }
}
