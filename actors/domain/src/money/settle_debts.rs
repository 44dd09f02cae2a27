//! `SettleDebts`: staff record that they have paid refunds or voucher balances out. All of them are recorded, or none.
//!
//! Only vouchers and resale profits need a ledger posting. A buyer's refund was credited to the partner's account when
//! it became due.

use std::collections::BTreeMap;

use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::price::sum;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::money::debts::DEBTS_MAX;
use crate::money::ledger::{Account, Cause};
use crate::money::{Creditor, Debt};
use crate::orders::till::{Method, Purpose, Tender};
use crate::sale::Sale;
use crate::sale::after_sale::AfterSaleRecord;
use crate::sale::parts::Pricing;

impl Sale {
    /// Returns the open debts: those to buyers by order ID, resale profits, then vouchers in the order of their sale.
    pub fn debts(&self) -> impl Iterator<Item = Debt> {
        let debt_to = move |creditor: Creditor| Debt {
            creditor,
            amount: self.debt(creditor),
            partner: None,
            order: creditor.order(),
            reference: String::new(),
        };
        let after_sale = &self.after_sale;
        let refunds = after_sale.unpaid.iter().map(move |&order| Debt {
            partner: self.orders.get(order).map(|it| it.partner),
            ..debt_to(Creditor::Buyer { order })
        });
        let records = (self.profit_owed() > 0).then(|| after_sale.records.entries());
        let resellers = records.into_iter().flatten().filter(|(_, it)| it.profit > 0);
        let profits = resellers.map(move |(id, _)| debt_to(Creditor::Reseller { order: OrderId(id) }));
        let balances = self.owes_vouchers().then(|| after_sale.vouchers.entries());
        let unspent =
            balances.into_iter().flatten().filter(|(key, it)| **it > 0 && !self.stored_value().is_voucher_frozen(*key));
        let vouchers = unspent.map(|(key, &amount)| {
            let label = self.after_sale.voucher_labels.get(key).cloned().unwrap_or_default();
            Debt {
                creditor: Creditor::Voucher { key },
                amount,
                partner: None,
                order: label.order,
                reference: label.reference,
            }
        });
        let profits = profits.filter(|debt| debt.amount > 0);
        refunds.chain(profits).chain(vouchers)
    }

    pub fn debt(&self, creditor: Creditor) -> i64 {
        let owed = match creditor {
            Creditor::Buyer { order } => self.order_book().recorded_money(order).map(|money| money.unpaid),
            Creditor::Voucher { key } => self
                .voucher(key)
                .filter(|_| !self.stored_value().is_voucher_frozen(key))
                .filter(|_| self.is_event_cancelled()),
            Creditor::Reseller { order } => self.after_sale_record(order).map(|record| {
                // A bulk transfer pays profits out without marking their orders as paid, so cap the order's unmarked
                // profit at the total that is still owed.
                record.unmarked_profit().min(self.profit_owed()).max(0)
            }),
        };
        owed.unwrap_or(0)
    }

    pub fn has_debts(&self) -> bool {
        !self.after_sale.unpaid.is_empty() || self.owes_vouchers()
    }

    pub fn price_step(&self, order: Option<OrderId>) -> i64 {
        self.pricing().price_step(order)
    }

    /// Returns the resale profit that transfers have paid to sellers who are not marked as paid yet.
    fn unassigned_profit(&self) -> i64 {
        let records = self.after_sale.records.entries();
        sum(records.map(|(_, record)| record.unmarked_profit())).saturating_sub(self.profit_owed()).max(0)
    }

    /// Returns the resale profit that is left to pay out. What one seller has to pay back does not reduce it.
    pub fn profit_owed(&self) -> i64 {
        let mut balances = self.ledger().balances();
        let balance = balances.find(|leg| leg.account == Account::ResaleProfit);
        let balance = balance.map_or(0, |leg| leg.amount);
        // A debt is a credit, so `balance` is negative. It is net of overpayments, which are added back.
        // Example: one seller is owed 30 and another was overpaid 10. The balance is -20, and 10 - (-20) = 30.
        self.after_sale.overpaid_profit.saturating_sub(balance)
    }

    fn owes_vouchers(&self) -> bool {
        self.is_event_cancelled() && self.after_sale.vouchers.iter().any(|left| *left > 0)
    }

    pub(crate) fn settle_debts(&mut self, debts: &[(Creditor, i64)]) -> CommandResult {
        check_len(debts.len(), DEBTS_MAX)?;
        let mut left = BTreeMap::new();
        for &(creditor, amount) in debts {
            let owed = left.entry(creditor).or_insert_with(|| self.debt(creditor));
            // A partial payment must be a multiple of the price list's rounding step.
            let is_on_step = amount == *owed || self.pricing().is_multiple_of_step(creditor.order(), amount);
            if !(1..=*owed).contains(&amount) || !is_on_step {
                return Err(Rejection::AmountNotAllowed { most: owed.unsigned_abs() });
            }
            *owed = owed.saturating_sub(amount);
        }

        self.checks_passed = true;
        let mut unassigned = None;
        for (creditor, unpaid) in left {
            match creditor {
                Creditor::Reseller { order } => {
                    let unmarked = self.after_sale_record(order).map_or(0, AfterSaleRecord::unmarked_profit);
                    let paid = unmarked.saturating_sub(unpaid);
                    // Money that a transfer has posted already is not posted again: if it covered 20 of the 30 paid,
                    // post 10.
                    let unassigned = unassigned.get_or_insert_with(|| self.unassigned_profit());
                    let unposted = paid.saturating_sub(*unassigned).max(0);
                    *unassigned = unassigned.saturating_sub(paid).max(0);
                    let mut money = self.money_of(order);
                    money.profit_paid = money.profit_paid.saturating_add(paid);
                    self.edit_orders().put_money(order, money);
                    self.draft(Account::ResaleProfit, unposted);
                    self.draft(Account::Bank, unposted.saturating_neg());
                    self.post(Cause::Transfer, OrderId(0));
                }
                Creditor::Buyer { order } => {
                    let change = unpaid.saturating_sub(self.debt(creditor));
                    self.set_unpaid(order, unpaid);
                    // The order's partner was credited with this refund, but was not asked to pay it. The organiser has
                    // the money of an imported order.
                    let is_organisers = self.has(Feature::ImportedRefunds) && self.is_imported(order);
                    if self.has(Feature::AccountHolders)
                        && let Some(seller) = self.refunding_counter(order).or(is_organisers.then_some(PartnerId(0)))
                    {
                        let tender = Tender { seller, method: Method::Other, ..Tender::default() };
                        self.add_till_entry(&tender, Purpose::Payout, order, change);
                    }
                }
                Creditor::Voucher { key } => {
                    let change = unpaid.saturating_sub(self.debt(creditor));
                    self.credit_voucher(key, change);
                    self.draft(Account::Bank, change);
                    self.post(Cause::Transfer, OrderId(0));
                }
            }
        }
        success()
    }
}

impl Pricing<'_> {
    /// Returns the unit of which amounts must be multiples, from the order's price list or else the current one.
    pub(crate) fn price_step(self, order: Option<OrderId>) -> i64 {
        match order.and_then(|order| self.listed_price_of_order(order)) {
            Some(priced) => priced.price_list.list.terms.step(),
            None => self.price_list().map_or(1, |(_, it)| it.list.terms.step()),
        }
    }

    pub(crate) fn is_multiple_of_step(self, order: Option<OrderId>, amount: i64) -> bool {
        amount.checked_rem(self.price_step(order)).unwrap_or(0) == 0
    }
}
