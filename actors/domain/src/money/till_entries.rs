//! Writes and reads till entries, which record the money that a box-office clerk takes or pays out. Each amount is
//! derived from the change to the order rather than passed in, so it cannot differ from the ledger.
//!
//! A `Tender` says who handled the money and how.

use onsale_core::ids::OrderId;
use onsale_core::price::sum;
use onsale_core::rejection::Rejection;

use crate::money::Creditor;
use crate::money::ledger::{Account, Cause};
use crate::orders::till::{Purpose, Tender, TillEntry, counter_of};
use crate::sale::Sale;
use crate::sale::after_sale::FundSource;
use crate::sale::parts::OrderBook;

impl Sale {
    pub fn all_till_entries(&self) -> impl Iterator<Item = &TillEntry> {
        self.after_sale.records.iter().flat_map(|record| &record.till)
    }

    /// Returns the number on an order's tickets, counted from 1.
    pub fn printed_number(&self, order: OrderId) -> Option<u32> {
        Some(self.orders.number_of(order)?.saturating_add(1))
    }

    /// Runs `work`, and records what it collects or refunds for `orders` without a provider or a voucher.
    pub(crate) fn with_till_entries<T>(
        &mut self,
        tender: &Tender,
        purpose: Purpose,
        orders: &[OrderId],
        work: impl FnOnce(&mut Sale) -> Result<T, Rejection>,
    ) -> Result<T, Rejection> {
        let before = orders.iter().map(|&order| {
            let owed = self.debt(Creditor::Buyer { order });
            (order, self.order_book().net_collected(order), owed)
        });
        let before = Vec::from_iter(before);
        let result = work(self)?;
        for (order, collected, owed) in before {
            let amount = self.order_book().net_collected(order).saturating_sub(collected);
            // A negative amount is a refund. If it is deferred, it adds to the debt to the buyer. Otherwise the clerk
            // pays it now, and the debt stays as it was.
            if amount < 0 && tender.defers_refund {
                self.set_unpaid(order, owed.saturating_sub(amount));
                continue;
            }
            if amount < 0 {
                self.set_unpaid(order, owed);
            }
            if amount != 0 || purpose == Purpose::Sale {
                self.add_till_entry(tender, purpose, order, amount);
            }
        }
        Ok(result)
    }

    pub(crate) fn set_unpaid(&mut self, order: OrderId, unpaid: i64) {
        let mut money = self.money_of(order);
        money.unpaid = unpaid;
        self.edit_orders().put_money(order, money);
    }

    pub(crate) fn add_till_entry(&mut self, tender: &Tender, purpose: Purpose, order: OrderId, amount: i64) {
        let Some(partner) = self.orders.get(order).map(|record| record.partner) else {
            return;
        };
        self.checks_passed = true;
        let entry = TillEntry { at_ms: self.now_ms, order, purpose, amount, tender: tender.clone() };
        self.change_after_sale_record(order, |record| {
            record.till.reserve_exact(1);
            record.till.push(entry);
        });
        // The ledger has booked the amount to the order's partner. If another counter handled the money, transfer the
        // amount to that counter's account.
        if counter_of(partner) != counter_of(tender.seller) {
            self.draft(Account::Partner { partner: tender.seller }, amount);
            self.draft(Account::Partner { partner }, amount.saturating_neg());
            self.post(Cause::Transfer, order);
            self.change_after_sale_record(order, |record| {
                let taken = record.taken_elsewhere.saturating_add(amount.max(0));
                let direct = record.funds.iter().filter(|it| it.source == FundSource::Partner);
                // Record the amount only if other counters collected all of the order's direct payments. If the partner
                // collected a part itself, it pays the refunds that it requests, and no other counter owes them.
                if sum(direct.map(|fund| fund.amount)) <= taken {
                    record.taken_elsewhere = taken;
                }
            });
        }
    }
}

impl OrderBook<'_> {
    fn net_collected(self, order: OrderId) -> i64 {
        sum(self.partner_cash_flows(order).into_iter().map(|(_, amount)| amount))
    }

    pub(crate) fn collected_by_other_counters(self, order: OrderId) -> i64 {
        self.after_sale_record(order).map_or(0, |record| record.taken_elsewhere)
    }
}
