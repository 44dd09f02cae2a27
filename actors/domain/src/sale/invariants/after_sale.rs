//! The invariants of the ledger, funds and tickets.
//!
//! An order's *funds* are the amounts that pay for its tickets, by source. *Kept* (retained) money was not refunded
//! when its tickets were returned, such as a cancellation fee. A *premium* is the amount paid above face value for a
//! resold ticket.

use std::collections::BTreeMap;

use onsale_core::ids::OrderId;
use onsale_core::order::OrderState;
use onsale_core::price::sum;
use onsale_core::violation::InvariantReporter;

use crate::money::ledger::{Account, Cause};
use crate::sale::Sale;
use crate::sale::after_sale::FundSource;
use crate::sale::parts::OrderBook;

impl Sale {
    pub(crate) fn check_after_sale(&self, claim: &mut InvariantReporter<'_>) {
        let mut check = |invariant, violation: Option<String>| {
            let holds = violation.is_none();
            claim(invariant, holds, violation.unwrap_or_default());
        };
        let unbalanced = self.ledger().postings().find(|posting| !posting.is_balanced());
        check("each posting sums to zero", unbalanced.map(|posting| format!("{posting:?}")));
        check("provider account balances match the payments", self.provider_mismatch());
        check("refundable funds are covered", self.order_book().overdrawn());
        check("the voucher account equals the sum of voucher balances", self.voucher_mismatch());
        let records = &self.after_sale.ticket_records;
        let invalid = records.all().find(|(number, record)| {
            (record.offer.is_some() || !record.medium.is_empty()) && self.ticket(*number).is_err()
        });
        check("only a valid ticket has a resale offer, wristband or card", invalid.map(|ticket| format!("{ticket:?}")));
        let entered = records.all().filter(|(_, it)| it.has_entered()).count();
        let is_miscounted = entered != self.after_sale_header().tally.entered as usize;
        check("tickets that entered are counted", is_miscounted.then(|| entered.to_string()));
    }

    /// Reverses every payment and transfer in a copy of the ledger, and describes any balance left on a provider's
    /// account.
    fn provider_mismatch(&self) -> Option<String> {
        let mut ledger = self.ledger().clone();
        for payment in self.order_book().all_payments() {
            ledger.draft_charges(payment, &payment.charges, -1);
        }
        let transfers = self.ledger().postings().filter(|posting| posting.cause == Cause::Transfer);
        for leg in transfers.flat_map(|posting| posting.legs.iter()) {
            ledger.draft(leg.account, leg.currency, leg.amount.saturating_neg());
        }
        ledger.post(0, Cause::Transfer, OrderId(0));
        let leftover = ledger.balances().find(|it| it.account.custodian().is_some());
        leftover.map(|leg| format!("{leg:?}"))
    }

    /// Reports a negative voucher balance, or a ledger account (a credit, so negative) that does not offset their sum.
    fn voucher_mismatch(&self) -> Option<String> {
        let left = || self.after_sale.vouchers.iter().copied();
        let booked = self.ledger().balances().filter(|leg| leg.account == Account::Vouchers);
        let difference = sum(left().chain(booked.map(|leg| leg.amount)));
        let difference = difference.saturating_add(self.gift_card_balance());
        (difference != 0 || left().any(|left| left < 0)).then(|| difference.to_string())
    }
}

impl OrderBook<'_> {
    /// Describes an order whose funds exceed its price, or a payment that funds more than it has left.
    fn overdrawn(self) -> Option<String> {
        let mut claimed: BTreeMap<OrderId, i64> = BTreeMap::new();
        for (id, record) in self.orders.records() {
            let funds = self.funds(id);
            let priced = self.price_of_order(id).filter(|_| record.state == OrderState::Paid);
            if sum(funds.iter().map(|fund| fund.amount)) > priced.map_or(0, |priced| priced.price.total) {
                return Some(format!("{id:?} {funds:?}"));
            }
            let retained_and_premium = self.recorded_money(id).into_iter().flat_map(|it| {
                let premium = it.premium.map(|premium| premium.fund);
                it.kept.iter().copied().chain(premium)
            });
            for fund in retained_and_premium.filter(|it| !self.has_lost_dispute(it.source)).chain(funds) {
                if let FundSource::Payment { order } = fund.source {
                    let amount = claimed.entry(order).or_default();
                    *amount = amount.saturating_add(fund.amount);
                }
            }
        }
        let overdrawn = self.all_payments().find(|payment| {
            let order = payment.order;
            let here = [claimed.get(&order).copied(), self.purchases.parked(order)];
            let lent = self.lent(FundSource::Payment { order });
            payment.refundable() < sum(here.into_iter().flatten().chain([lent]))
        });
        overdrawn.map(|payment| format!("{payment:?}"))
    }
}
