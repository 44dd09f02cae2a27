//! Reads the ledger as revenue, for reports. Nothing here is stored, and no decision depends on it.
//!
//! Three figures come from the orders instead: discounts and ticket counts, which have no account, and the money that a
//! partner collected, which its account mixes with its commission. From log level 3 on, a later command never changes
//! the lines of an earlier time.
//!
//! A *reversal* is one refund, exchange or chargeback.

use core::ops::{Range, RangeInclusive};

use onsale_core::ids::OrderId;
use onsale_core::orders::payments::Currency;
use onsale_core::price::sum;

use crate::money::ledger::{Account, Cause, Posting};
use crate::sale::Sale;
use crate::sale::parts::{OrderBook, Pricing};

/// `Sales` and `Refunds` add up to the five items that follow them. The last four are for information.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RevenueItem {
    Sales,
    /// Negative. It includes lost disputes.
    Refunds,
    Tax {
        rate_ppm: u32,
    },
    Organiser,
    Fees,
    Commission,
    /// Negative: the organiser gets this money, although no buyer paid it.
    PlatformDiscounts,
    Discounts,
    /// The change in the value of unspent vouchers.
    Vouchers,
    ProviderFees,
    /// A count: issued less returned. Only an event has tickets.
    Tickets,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RevenueLine {
    pub at_ms: u64,
    pub currency: Currency,
    pub item: RevenueItem,
    pub amount: i64,
}

impl Sale {
    /// Returns the exclusive upper bound of the `numbers` for `revenue_lines`.
    pub fn revenue_len(&self) -> u32 {
        self.orders_placed().max(self.ledger().postings_len() as u32)
    }

    /// Returns a period that contains all lines.
    pub fn revenue_period_ms(&self) -> RangeInclusive<u64> {
        let posted = self.ledger().posting(0).map(|posting| posting.at_ms);
        let placed = self.nth_order(0).and_then(|order| self.orders.get(order));
        let placed = placed.map(|record| record.placed_at_ms);
        let first_ms = posted.into_iter().chain(placed).min();
        first_ms.unwrap_or(u64::MAX)..=self.date_of(self.now_ms)
    }

    /// Calls `add` with the lines of the postings and orders in `numbers`. Only totals over all numbers are meaningful.
    pub fn revenue_lines(&self, numbers: Range<u32>, add: &mut dyn FnMut(RevenueLine)) {
        self.revenue_lines_of(numbers.clone(), numbers, add);
    }

    /// Works like `revenue_lines`, with separate numbers for the orders and the postings.
    pub fn revenue_lines_of(&self, orders: Range<u32>, postings: Range<u32>, add: &mut dyn FnMut(RevenueLine)) {
        let has_tickets = self.kind().is_event();
        let mut add = |at_ms: u64, currency: Currency, item: RevenueItem, amount: i64| {
            let has_currency = currency != [0; 3];
            if amount != 0 && has_currency && (has_tickets || item != RevenueItem::Tickets) {
                add(RevenueLine { at_ms: self.date_of(at_ms), currency, item, amount });
            }
        };
        let currency = self.pricing().currency();
        for posting in postings.filter_map(|number| self.ledger().posting(number)) {
            // A provider's fee stays in the report when it passes to the account's holder.
            let is_passed_on = self.ledger().moves_own_funds(posting);
            read_posting(posting, |currency, item, amount| {
                if !is_passed_on || item != RevenueItem::ProviderFees {
                    add(posting.at_ms, currency, item, amount);
                }
            });
        }
        for order in orders.filter_map(|number| self.nth_order(number)) {
            self.order_book().read_tickets(order, |at_ms, item, amount| add(at_ms, currency, item, amount));
            self.order_book().read_collected(order, |at_ms, item, amount| {
                add(at_ms, currency, item, amount);
                // `read_posting` counts the partner's net balance as commission, so add the collected money back.
                add(at_ms, currency, RevenueItem::Commission, amount);
            });
        }
    }
}

impl Pricing<'_> {
    pub(crate) fn discount(self, order: OrderId) -> i64 {
        let price = self.orders.price_of(order);
        price.map_or(0, |price| sum(price.discounts.iter().map(|it| it.amount)))
    }
}

impl OrderBook<'_> {
    /// Reports an order's tickets and discounts at the time of its sale, and each returned ticket at its return.
    fn read_tickets(self, order: OrderId, mut add: impl FnMut(u64, RevenueItem, i64)) {
        let record = self.after_sale_record(order);
        // The number originally sold is the tickets that the order still has, plus those of every reversal.
        let mut tickets = if self.is_paid(order) {
            let removed = record.map_or(0, |record| record.gone.len() as u32);
            self.issued_ticket_count(order).saturating_sub(removed)
        } else {
            0
        };
        for reversal in self.reversals(order) {
            tickets = tickets.saturating_add(reversal.tickets);
            let change = i64::from(reversal.tickets).wrapping_neg();
            add(reversal.at_ms, RevenueItem::Tickets, change);
        }
        // `chosen_at_ms` marks an order from an exchange or resale. An imported purchase was sold in another system.
        let is_purchase = record.is_none_or(|record| record.chosen_at_ms.is_none());
        if is_purchase && self.is_imported(order) && self.purchases.exchanged_from(order).is_none() {
            return;
        }
        let at_ms = self.orders.get(order).map_or(0, |it| it.placed_at_ms);
        add(at_ms, RevenueItem::Tickets, tickets.into());
        // An exchanged or resold ticket inherits a discount that is already counted.
        if is_purchase {
            let recorded = self.recorded_money(order).map(|money| money.first_discount);
            let discount = recorded.unwrap_or_else(|| self.pricing().discount(order));
            add(at_ms, RevenueItem::Discounts, discount);
        }
    }

    /// Reports each amount that the order's partner collected or refunded, at the time it was posted.
    pub(crate) fn read_collected(self, order: OrderId, mut add: impl FnMut(u64, RevenueItem, i64)) {
        let mut movements = self.partner_cash_flows(order);
        // Seats leased to an offline box office are posted as sold, and unsold ones are later deducted from the first
        // movement. Undo that, and report each deduction at its own time.
        if let Some((_, first)) = movements.first_mut() {
            for reversal in self.reversals(order) {
                *first = first.wrapping_add(reversal.uncollected);
                let change = reversal.uncollected.wrapping_neg();
                add(reversal.at_ms, RevenueItem::Sales, change);
            }
        }
        for (at_ms, amount) in movements {
            add(at_ms, sales_or_refunds(amount), amount);
        }
    }
}

fn sales_or_refunds(amount: i64) -> RevenueItem {
    if amount < 0 { RevenueItem::Refunds } else { RevenueItem::Sales }
}

pub(crate) fn read_posting(posting: &Posting, mut add: impl FnMut(Currency, RevenueItem, i64)) {
    use RevenueItem::*;
    for leg in posting.legs.iter() {
        let (debit, credit) = (leg.amount, leg.amount.wrapping_neg());
        // A leg either gives a party its share (tax, organiser, fees), or records where the buyer's money is. The
        // latter add up to a sale or a refund, depending on the posting's cause.
        let buyer_item = match posting.cause {
            Cause::Opening => return,
            Cause::Transfer => None,
            Cause::Sale | Cause::Referral | Cause::Stray => Some(Sales),
            Cause::Return | Cause::Refund | Cause::Dispute => Some(Refunds),
            // A resale premium is in the payment or refund beside it, and is not revenue.
            Cause::Exchange | Cause::Resale if leg.account == Account::ResaleProfit => Some(sales_or_refunds(credit)),
            Cause::Exchange | Cause::Resale => Some(sales_or_refunds(debit)),
        };
        match leg.account {
            Account::Vouchers => add(leg.currency, Vouchers, credit),
            Account::ProviderCost => add(leg.currency, ProviderFees, debit),
            // The fee of Stripe Connect comes out of the organiser's share.
            Account::FeeIncome if posting.cause == Cause::Transfer => {
                add(leg.currency, Fees, credit);
                add(leg.currency, Organiser, debit);
            }
            _ => {}
        }
        let Some(buyer_item) = buyer_item else {
            continue;
        };
        let (item, amount) = match leg.account {
            Account::Tax { rate_ppm } => (Tax { rate_ppm }, credit),
            Account::Organiser => (Organiser, credit),
            Account::FeeIncome => (Fees, credit),
            Account::Partner { .. } => (Commission, credit),
            Account::PromotionCost => (PlatformDiscounts, credit),
            _ => (buyer_item, debit),
        };
        add(leg.currency, item, amount);
    }
}
