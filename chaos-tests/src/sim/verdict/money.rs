//! Compares the provider's ledger with each replica. Every charge must pay for an order, be refunded once, or be listed
//! as unmatched. No order may be paid without a charge, and no discount may exceed its limits.

use std::collections::BTreeMap;

use onsale_core::ids::OrderId;
use onsale_core::order::{Order, OrderState};
use onsale_core::orders::{Charge, ChargeDisposition, Money, Payment};
use onsale_core::price::Limits;
use onsale_domain::Sale;

use super::Replica;
use crate::provider::Charge as ProviderCharge;
use crate::provider::ledger::{Account, Balances};
use crate::sim::plan::{Plan, THEATRE};
use crate::sim::provider::HOST;
use crate::sim::provider::ledger::ProviderLedger;
use crate::sim::setup::prices::COUPON_OFF;
use crate::sim::shop::history::History;

/// The payment reference of orders for which the partner took the money itself.
pub(crate) const PARTNER_REFERENCE: &str = "paid";
const CURRENCY: &str = "EUR";

/// One replica's payments, paid orders and balances.
#[derive(Clone, Debug)]
pub struct MoneyView {
    payments: Vec<Payment>,
    orders: Vec<PaidOrder>,
    /// Keyed by the ID of the discount rule.
    discounts: BTreeMap<String, DiscountUsage>,
    balances: Balances,
    /// Whether a payment is open, a refund is owed, or a cancelled event still has orders to refund.
    pub is_due: bool,
}

#[derive(Clone, Debug)]
struct PaidOrder {
    id: OrderId,
    /// The price of the tickets that it has now.
    total: i64,
    reference: String,
    has_returns: bool,
}

/// The total discount that one rule has given on paid orders.
#[derive(Clone, Debug)]
pub(crate) struct DiscountUsage {
    amount: i64,
    pub orders: u32,
    limits: Limits,
}

impl DiscountUsage {
    fn exceeds_limit(&self) -> bool {
        let Limits { budget, uses, .. } = &self.limits;
        budget.is_some_and(|max| self.amount > max) || uses.is_some_and(|max| self.orders > max)
    }

    /// Returns whether nothing is left for another order.
    pub(crate) fn is_used_up(&self) -> bool {
        let Limits { budget, uses, .. } = &self.limits;
        budget.is_some_and(|max| self.amount + COUPON_OFF > max) || uses.is_some_and(|max| self.orders >= max)
    }
}

/// Recomputes each rule's total discount from the prices of the paid orders.
pub(crate) fn discount_usage(sale: &Sale) -> BTreeMap<String, DiscountUsage> {
    let mut discounts: BTreeMap<String, DiscountUsage> = BTreeMap::new();
    for order in sale.orders().filter(is_paid) {
        let Some(priced) = sale.price_of_order(order.id) else {
            continue;
        };
        for entries in priced.price.discounts.chunk_by(|a, b| a.rule == b.rule) {
            let limits = &priced.price_list.list.limits[usize::from(entries[0].rule)];
            let sum = discounts.entry(limits.id.clone()).or_insert_with(|| DiscountUsage {
                amount: 0,
                orders: 0,
                limits: limits.clone(),
            });
            sum.amount += entries.iter().map(|off| off.amount).sum::<i64>();
            sum.orders += 1;
        }
    }
    discounts
}

fn is_paid(order: &Order) -> bool {
    order.state == OrderState::Paid
}

impl MoneyView {
    /// Returns `None` if the sale has no prices.
    pub fn new(sale: &Sale, payments: Vec<Payment>) -> Option<MoneyView> {
        sale.price_list()?;
        let orders = sale.orders().filter(is_paid).map(|order| PaidOrder {
            id: order.id,
            total: (sale.price_of_order(order.id)).map_or(0, |priced| priced.price.total),
            reference: text(order.payment.as_bytes()),
            has_returns: sale.after_sale_record(order.id).is_some_and(|it| !it.gone.is_empty()),
        });
        Some(MoneyView {
            orders: orders.collect(),
            discounts: discount_usage(sale),
            balances: Balances::of(sale),
            is_due: sale.has_payments_due() || sale.orders_to_sweep() > 0,
            payments,
        })
    }

    pub(crate) fn has_unmatched(&self) -> bool {
        self.payments.iter().flat_map(|it| &it.charges).any(|it| it.unmatched() > 0)
    }

    /// Counts the orders that have lost some of their tickets to a lost refund.
    pub(crate) fn lost_returns(&self) -> u64 {
        let is_reduced = |it: &&Payment| self.order(it.order).is_some_and(|order| order.has_returns);
        let charges = self.payments.iter().filter(is_reduced).filter_map(Payment::paying_charge);
        charges.filter(|it| !it.outside_refunds().lost.is_empty()).count() as u64
    }

    fn order(&self, id: OrderId) -> Option<&PaidOrder> {
        self.orders.iter().find(|order| order.id == id)
    }

    /// Returns the discrepancies between this replica and the provider.
    fn compare(&self, sale: u64, ledger: &ProviderLedger) -> Vec<String> {
        let mut expected = Balances::default();
        for (_, account) in ledger.accounts().filter(|(id, _)| id.event == sale) {
            account.charges.iter().for_each(|charge| expected.add_charge(HOST, charge));
        }
        // The simulation has no bank, and `charge_error` checks unmatched money.
        let mut errors = Vec::from_iter(self.balances.check(&expected, &[Account::Bank, Account::Unmatched]).err());
        if sale == THEATRE {
            // The theatre's charges are refunded in parts and pay for several orders. The `tickets` module checks them.
            return errors;
        }
        // Pair each of the provider's charges with the sale's record. A record that is left over has no real charge.
        let mut recorded: BTreeMap<(u128, String), &Charge> = BTreeMap::new();
        for payment in &self.payments {
            let charges = payment.charges.iter();
            let keyed = charges.map(|charge| ((payment.order.0, text(charge.reference.as_bytes())), charge));
            recorded.extend(keyed);
        }
        for (id, account) in ledger.accounts().filter(|(id, _)| id.event == sale) {
            for actual in &account.charges {
                let charge = recorded.remove(&(id.order, actual.reference.clone()));
                let order = self.order(OrderId(id.order));
                if let Some(error) = charge_error(actual, charge, order) {
                    errors.push(format!("{actual:?} for order {:x}: {error}", id.order));
                }
            }
        }
        let phantom = recorded.into_iter();
        errors.extend(phantom.map(|((order, name), charge)| {
            format!("order {order:x} has {name}, which the provider never charged: {charge:?}")
        }));
        // Every paid order needs a charge, unless it is free or the partner took the money.
        for PaidOrder { id, total, reference, .. } in &self.orders {
            let mut accounts = ledger.accounts();
            let has_paid = accounts.any(|(paid, account)| {
                paid.order == id.0 && account.charges.iter().any(|actual| actual.reference == *reference)
            });
            if *total > 0 && reference != PARTNER_REFERENCE && !has_paid {
                let order = id.0;
                errors
                    .push(format!("order {order:x} of {total} is paid by {reference:?}, but there is no such charge"));
            }
        }
        let exceeded = self.discounts.iter().filter(|(_, it)| it.exceeds_limit());
        errors.extend(exceeded.map(|(rule, it)| format!("{rule} gave too much: {it:?}")));
        errors
    }
}

/// Checks the sale's record of a charge against the provider's.
fn charge_error(actual: &ProviderCharge, charge: Option<&Charge>, order: Option<&PaidOrder>) -> Option<&'static str> {
    let Some(charge) = charge else {
        return Some("the sale has no record of it");
    };
    if charge.money != actual.money {
        return Some("the sale recorded another amount");
    }
    if actual.is_changed_outside() {
        // The money was refunded or disputed directly at the provider, so refunds cannot be counted. Instead, some
        // money must remain if and only if the sale still counts on it.
        let pays = charge.disposition == ChargeDisposition::Pays && order.is_some();
        let expects_money = pays || charge.unmatched() > 0;
        let is_right = if expects_money {
            let keeps_rest = charge.is_lost_in_part() && actual.balance() == actual.money.amount - charge.refunded();
            actual.balance() > 0 && (actual.dispute.is_none() || keeps_rest)
        } else {
            actual.balance() == 0
        };
        return (!is_right).then_some("its remainder does not match its order");
    }
    let paid_for = order.filter(|_| charge.disposition == ChargeDisposition::Pays);
    if !charge.outside_refunds().withdrawn.is_empty() || paid_for.is_some_and(|it| it.has_returns) {
        // The sale had lost a refund, or made a partial one. For each ticket, the buyer has either it or its money.
        let is_right = actual.balance() == paid_for.map_or(0, |it| it.total);
        return (!is_right).then_some("after a lost or partial refund, its remainder is not the price of its tickets");
    }
    // Compare what the sale did with the charge against the provider's number of refunds that did not fail: one for a
    // refunded charge, and none for a charge that pays for an order or waits for staff.
    match (charge.disposition, actual.effective_refunds().count()) {
        (ChargeDisposition::Refunded, 1) | (ChargeDisposition::Unmatched, 0) => None,
        (ChargeDisposition::Pays, 0) => match order {
            None => Some("it pays for an order that is not there"),
            Some(order) if order.reference != actual.reference => Some("the order is paid otherwise"),
            Some(order) if Money::new(CURRENCY, order.total) != charge.money => Some("the order costs another amount"),
            Some(_) => None,
        },
        (ChargeDisposition::Owed, _) => Some("it was never refunded"),
        (ChargeDisposition::Refunded, 0) => Some("its recorded refund was never made"),
        (ChargeDisposition::Refunded | ChargeDisposition::Unmatched | ChargeDisposition::Pays, _) => {
            Some("it was refunded too often")
        }
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Runs all payment checks. Call it after payments have settled.
pub fn check(plan: &Plan, replicas: &[Replica], ledger: &ProviderLedger, history: &History) -> Vec<String> {
    let mut errors = ledger.violations.clone();
    for replica in replicas {
        let Replica { node, sale, money, .. } = replica;
        let mismatches = money.iter().flat_map(|money| money.compare(*sale, ledger));
        errors.extend(mismatches.map(|error| format!("sale {sale} on n{node}: {error}")));
        // More buyers try the coupon than its limit allows, so it must run out.
        if let (true, Some(money)) = (plan.is_coupon_race, money)
            && !money.discounts.values().any(DiscountUsage::is_used_up)
        {
            let discounts = &money.discounts;
            errors
                .push(format!("sale {sale} on n{node}: all wanted the coupon, and some of it is left: {discounts:?}"));
        }
    }
    // The status that a buyer saw must hold in the end. `is_over` means that the payment ended unpaid.
    for ((sale, order), payment) in &history.payments {
        let view = history.orders.get(&(*sale, *order));
        let view = view.and_then(Option::as_ref);
        let is_paid = view.is_some_and(|view| view.is_paid);
        if payment.is_over && is_paid {
            errors.push(format!("sale {sale}: order {order:x} was reported as over, and is paid"));
        }
        if payment.is_paid && !payment.may_be_cancelled && !is_paid {
            errors.push(format!("sale {sale}: order {order:x} was reported as paid, but is {view:?}"));
        }
    }
    if plan.is_coupon_race {
        let idle = (1..=plan.nodes).filter(|node| !history.coupons.contains_key(node));
        errors.extend(idle.map(|node| format!("n{node} made no sale with the coupon")));
    }
    errors
}
