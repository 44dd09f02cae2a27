//! The invariants of the ledger, funds and tickets.

use std::collections::BTreeMap;

use crate::after_sale::Source;
use crate::ids::OrderId;
use crate::ledger::{Account, Cause};
use crate::order::OrderState;
use crate::price::sum;
use crate::sale::Sale;
use crate::violation::Claim;

impl Sale {
    pub(crate) fn check_after_sale(&self, claim: &mut Claim<'_>) {
        let mut refute = |invariant, found: Option<String>| {
            claim(invariant, found.is_none(), found.unwrap_or_default());
        };
        let uneven = self.books().postings().find(|posting| !posting.is_even());
        refute(
            "each posting sums to zero",
            uneven.map(|posting| format!("{posting:?}")),
        );
        refute(
            "the providers' accounts are what the payments say",
            self.stray_cash(),
        );
        refute("no more can go back than was taken", self.overdrawn());
        refute(
            "the vouchers' account is what is left on them",
            self.stray_vouchers(),
        );
        let mut stubs = self.after_sale.ticket_records.all();
        let ghost = stubs.find(|(number, stub)| {
            (stub.offer.is_some() || !stub.medium.is_empty()) && self.ticket(*number).is_err()
        });
        refute(
            "only a good ticket is on offer or has a medium",
            ghost.map(|ghost| format!("{ghost:?}")),
        );
        let entered = self
            .after_sale
            .ticket_records
            .all()
            .filter(|(_, stub)| stub.has_entered())
            .count();
        let is_miscounted = entered != self.desk().tally.entered as usize;
        refute(
            "tickets that entered are counted",
            is_miscounted.then(|| entered.to_string()),
        );
    }

    /// Takes every payment and transfer out of a copy of the books, and names what is left on the providers' accounts.
    fn stray_cash(&self) -> Option<String> {
        let mut ledger = self.books().clone();
        for payment in self.all_payments() {
            ledger.draft_cash(payment, -1);
        }
        let transfers = self
            .books()
            .postings()
            .filter(|posting| posting.cause == Cause::Transfer);
        for leg in transfers.flat_map(|posting| posting.legs.iter()) {
            ledger.draft(leg.account, leg.currency, leg.amount.saturating_neg());
        }
        ledger.post(0, Cause::Transfer, OrderId(0));
        let stray = ledger
            .balances()
            .find(|leg| leg.account.provider().is_some());
        stray.map(|leg| format!("{leg:?}"))
    }

    fn overdrawn(&self) -> Option<String> {
        let mut claimed: BTreeMap<OrderId, i64> = BTreeMap::new();
        for (id, bill) in self.orders.bills() {
            let funds = self.funds(id);
            let priced = self
                .price_of_order(id)
                .filter(|_| bill.state == OrderState::Paid);
            if sum(funds.iter().map(|fund| fund.amount))
                > priced.map_or(0, |priced| priced.price.total)
            {
                return Some(format!("{id:?} {funds:?}"));
            }
            let money = self.recorded_money(id).into_iter();
            let others = money.flat_map(|it| {
                it.kept
                    .iter()
                    .copied()
                    .chain(it.premium.map(|premium| premium.fund))
            });
            for fund in others
                .filter(|fund| !self.is_lost(fund.source))
                .chain(funds)
            {
                if let Source::Payment { order } = fund.source {
                    let amount = claimed.entry(order).or_default();
                    *amount = amount.saturating_add(fund.amount);
                }
            }
        }
        let mut payments = self.all_payments();
        let short = payments
            .find(|payment| payment.left() < claimed.get(&payment.order).copied().unwrap_or(0));
        short.map(|payment| format!("{payment:?}"))
    }

    fn stray_vouchers(&self) -> Option<String> {
        let left = || self.after_sale.vouchers.iter().copied();
        let booked = self
            .books()
            .balances()
            .filter(|leg| leg.account == Account::Vouchers);
        let stray = sum(left().chain(booked.map(|leg| leg.amount)));
        (stray != 0 || left().any(|left| left < 0)).then(|| stray.to_string())
    }
}
