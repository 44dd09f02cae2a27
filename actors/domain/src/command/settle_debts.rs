//! `SettleDebts`: staff record that they have paid refunds or voucher balances out. All of them are recorded, or none.
//!
//! A partner's account was credited with the refund already, so only vouchers and resale profits need a posting.

use std::collections::BTreeMap;

use super::service::{Served, at_most, served};
use crate::after_sale::{Creditor, DEBTS_MAX, Debt, EventStatus};
use crate::ids::OrderId;
use crate::ledger::{Account, Cause};
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    /// Returns the open debts: those to buyers by order ID, resale profits, then vouchers in the order of their sale.
    pub fn debts(&self) -> impl Iterator<Item = Debt> {
        let refunds = self.after_sale.unpaid.iter().map(|&order| Debt {
            creditor: Creditor::Buyer { order },
            amount: self.debt(Creditor::Buyer { order }),
            partner: self.orders.bill(order).map(|bill| bill.partner),
            order: Some(order),
            reference: String::new(),
        });
        let vouchers = self
            .owes_vouchers()
            .then(|| self.after_sale.vouchers.entries());
        let vouchers = vouchers
            .into_iter()
            .flatten()
            .filter(|(_, left)| **left > 0);
        let cases = (self.profit_owed() > 0).then(|| self.after_sale.cases.entries());
        let resellers = cases
            .into_iter()
            .flatten()
            .filter(|(_, case)| case.profit > 0);
        let profits = resellers
            .map(|(order, _)| OrderId(order))
            .map(|order| Debt {
                creditor: Creditor::Reseller { order },
                amount: self.debt(Creditor::Reseller { order }),
                partner: None,
                order: Some(order),
                reference: String::new(),
            });
        refunds
            .chain(profits.filter(|debt| debt.amount > 0))
            .chain(vouchers.map(|(key, &amount)| {
                let label = self
                    .after_sale
                    .voucher_labels
                    .get(key)
                    .cloned()
                    .unwrap_or_default();
                Debt {
                    creditor: Creditor::Voucher { key },
                    amount,
                    partner: None,
                    order: label.order,
                    reference: label.reference,
                }
            }))
    }

    pub fn debt(&self, creditor: Creditor) -> i64 {
        let owed = match creditor {
            Creditor::Buyer { order } => self.recorded_money(order).map(|money| money.unpaid),
            Creditor::Voucher { key } => self
                .voucher(key)
                .filter(|_| self.desk().fate == EventStatus::Cancelled),
            Creditor::Reseller { order } => self.case(order).map(|case| {
                let paid = case.money.as_ref().map_or(0, |money| money.profit_paid);
                // `Transfer::ResaleProfitPaid` pays profits out without naming their orders.
                case.profit
                    .saturating_sub(paid)
                    .min(self.profit_owed())
                    .max(0)
            }),
        };
        owed.unwrap_or(0)
    }

    pub fn has_debts(&self) -> bool {
        !self.after_sale.unpaid.is_empty() || self.owes_vouchers()
    }

    /// What one seller has to pay back does not reduce what the others are owed.
    fn profit_owed(&self) -> i64 {
        let balance = self
            .books()
            .balances()
            .find(|leg| leg.account == Account::ResaleProfit);
        self.after_sale
            .overpaid_profit
            .saturating_sub(balance.map_or(0, |leg| leg.amount))
    }

    fn owes_vouchers(&self) -> bool {
        self.desk().fate == EventStatus::Cancelled
            && self
                .books()
                .balances()
                .any(|leg| leg.account == Account::Vouchers)
    }

    pub(super) fn settle_debts(&mut self, debts: &[(Creditor, i64)]) -> Served {
        at_most(debts.len(), DEBTS_MAX)?;
        let mut left = BTreeMap::new();
        for &(creditor, amount) in debts {
            let owed = left.entry(creditor).or_insert_with(|| self.debt(creditor));
            if !(1..=*owed).contains(&amount) {
                return Err(Rejection::AmountNotAllowed {
                    most: owed.unsigned_abs(),
                });
            }
            *owed = owed.saturating_sub(amount);
        }

        self.changing = true;
        for (creditor, unpaid) in left {
            match creditor {
                Creditor::Reseller { order } => {
                    let paid = self.debt(creditor).saturating_sub(unpaid).max(0);
                    let mut money = self.money_of(order);
                    money.profit_paid = money.profit_paid.saturating_add(paid);
                    self.put_money(order, money);
                    self.draft(Account::ResaleProfit, paid);
                    self.draft(Account::Bank, paid.saturating_neg());
                    self.post(Cause::Transfer, OrderId(0));
                }
                Creditor::Buyer { order } => {
                    let mut money = self.money_of(order);
                    money.unpaid = unpaid;
                    self.put_money(order, money);
                }
                Creditor::Voucher { key } => {
                    let change = unpaid.saturating_sub(self.debt(creditor));
                    self.load_voucher(key, change);
                    self.draft(Account::Bank, change);
                    self.post(Cause::Transfer, OrderId(0));
                }
            }
        }
        served()
    }
}
