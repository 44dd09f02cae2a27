//! The provider's books against what each replica holds: all money that was taken pays for an order, went back once, or is
//! listed for somebody to look at; no order is paid without money; and no discount gave away more than it may.

use std::collections::BTreeMap;

use domain::ids::OrderId;
use domain::ledger::{Account, Leg};
use domain::order::{Order, OrderState};
use domain::price::Limits;
use domain::{Charge, ChargeDisposition, Money, Payment, Sale};
use payments::sandbox::{Charge as Taken, Refund, RefundState};

use super::Replica;
use crate::sim::plan::{Plan, THEATRE};
use crate::sim::provider::books::{Books, is_taken_back};
use crate::sim::setup::prices::COUPON_OFF;
use crate::sim::shop::ledger::Ledger;

/// The reference with which the partner says that it has the money itself.
pub const OWN_WORD: &str = "paid";
const CURRENCY: &str = "EUR";

/// What a replica says of money.
#[derive(Clone, Debug)]
pub struct MoneySeen {
    payments: Vec<Payment>,
    orders: Vec<OrderSeen>,
    /// By rule.
    given: BTreeMap<String, Given>,
    balances: Vec<Leg>,
    /// Something is open at the provider, owed back, or not swept yet.
    pub is_due: bool,
}

#[derive(Clone, Debug)]
struct OrderSeen {
    id: OrderId,
    total: i64,
    reference: String,
}

/// What a rule has taken off the orders that are paid.
#[derive(Clone, Debug)]
pub struct Given {
    amount: i64,
    pub orders: u32,
    limits: Limits,
}

impl Given {
    fn is_too_much(&self) -> bool {
        let Limits { budget, uses, .. } = &self.limits;
        budget.is_some_and(|most| self.amount > most) || uses.is_some_and(|most| self.orders > most)
    }

    /// Returns whether nothing is left for another order.
    pub fn is_used_up(&self) -> bool {
        let Limits { budget, uses, .. } = &self.limits;
        budget.is_some_and(|most| self.amount + COUPON_OFF > most)
            || uses.is_some_and(|most| self.orders >= most)
    }
}

/// Adds up what each rule took off the paid orders, one price after the other.
pub fn given(sale: &Sale) -> BTreeMap<String, Given> {
    let mut given: BTreeMap<String, Given> = BTreeMap::new();
    for order in sale.orders().filter(is_paid) {
        let Some(priced) = sale.price_of_order(order.id) else {
            continue;
        };
        for of_rule in priced.price.off.chunk_by(|a, b| a.rule == b.rule) {
            let limits = &priced.by.list.limits[usize::from(of_rule[0].rule)];
            let sum = given.entry(limits.id.clone()).or_insert_with(|| Given {
                amount: 0,
                orders: 0,
                limits: limits.clone(),
            });
            sum.amount += of_rule.iter().map(|off| off.amount).sum::<i64>();
            sum.orders += 1;
        }
    }
    given
}

fn is_paid(order: &Order) -> bool {
    order.state == OrderState::Paid
}

impl MoneySeen {
    /// `None` of a sale without prices.
    pub fn of(sale: &Sale, payments: Vec<Payment>) -> Option<MoneySeen> {
        sale.price_list()?;
        let orders = sale.orders().filter(is_paid).map(|order| OrderSeen {
            id: order.id,
            total: (sale.price_of_order(order.id)).map_or(0, |priced| priced.price.total),
            reference: text(order.payment.as_bytes()),
        });
        Some(MoneySeen {
            orders: orders.collect(),
            given: given(sale),
            balances: sale.books().balances().collect(),
            is_due: sale.has_payments_due() || sale.unswept() > 0,
            payments,
        })
    }

    fn order(&self, id: OrderId) -> Option<&OrderSeen> {
        self.orders.iter().find(|order| order.id == id)
    }

    /// Compares the provider's account in the sale's books with the provider's own, in each currency.
    fn reconcile(&self, sale: u64, books: &Books) -> Vec<String> {
        let mut found = Vec::new();
        let mut excess: BTreeMap<String, i64> = BTreeMap::new();
        let accounts = books.accounts().filter(|(id, _)| id.event == sale);
        for taken in accounts.flat_map(|(_, account)| &account.charges) {
            *excess.entry(taken.currency.clone()).or_default() += taken.left();
        }
        for leg in &self.balances {
            let (currency, amount) = (leg.currency, leg.amount);
            let currency = Money { currency, amount }.currency().to_owned();
            match leg.account {
                Account::Provider { .. } => *excess.entry(currency).or_default() -= amount,
                Account::RefundsDue { .. } | Account::Disputed { .. } => {
                    found.push(format!("money is still in flight: {leg:?}"))
                }
                _ => {}
            }
        }
        if excess.values().any(|amount| *amount != 0) {
            found.push(format!(
                "the provider has {excess:?} more than the books say"
            ));
        }
        found
    }

    /// Says what is wrong of a sale's money.
    fn compare(&self, sale: u64, books: &Books) -> Vec<String> {
        let mut found = self.reconcile(sale, books);
        if sale == THEATRE {
            // Its charges go back in parts and pay for several orders: `tickets` checks what is kept of them.
            return found;
        }
        let mut known: BTreeMap<(u128, String), &Charge> = BTreeMap::new();
        for payment in &self.payments {
            let charges = payment.charges.iter();
            let named = charges
                .map(|charge| ((payment.order.0, text(charge.reference.as_bytes())), charge));
            known.extend(named);
        }
        for (id, account) in books.accounts().filter(|(id, _)| id.event == sale) {
            for taken in &account.charges {
                let charge = known.remove(&(id.order, taken.id.clone()));
                let order = self.order(OrderId(id.order));
                if let Some(wrong) = wrong_charge(taken, charge, order) {
                    found.push(format!("{taken:?} for order {:x}: {wrong}", id.order));
                }
            }
        }
        let unfounded = known.into_iter();
        found.extend(unfounded.map(|((order, name), charge)| {
            format!("order {order:x} has {name}, which nobody has taken: {charge:?}")
        }));
        for OrderSeen {
            id,
            total,
            reference,
        } in &self.orders
        {
            let mut accounts = books.accounts();
            let has_paid = accounts.any(|(paid, account)| {
                paid.order == id.0 && account.charges.iter().any(|taken| taken.id == *reference)
            });
            if *total > 0 && reference != OWN_WORD && !has_paid {
                let order = id.0;
                found.push(format!(
                    "order {order:x} of {total} stands as paid by {reference:?}, and nobody has paid"
                ));
            }
        }
        let too_much = self.given.iter().filter(|(_, given)| given.is_too_much());
        found.extend(too_much.map(|(rule, given)| format!("{rule} gave too much: {given:?}")));
        found
    }
}

/// Where money has to be, by what the provider has done with it.
fn wrong_charge(
    taken: &Taken,
    charge: Option<&Charge>,
    order: Option<&OrderSeen>,
) -> Option<&'static str> {
    let Some(charge) = charge else {
        return Some("nobody has heard of it");
    };
    let money = (charge.money.amount, charge.money.currency());
    if money != (taken.amount, taken.currency.as_str()) {
        return Some("it was taken for another amount");
    }
    if is_taken_back(taken) {
        let pays = charge.lot == ChargeDisposition::Pays && order.is_some();
        let is_kept = pays || charge.unmatched() > 0;
        let is_right = if is_kept {
            taken.left() > 0 && taken.dispute.is_none()
        } else {
            taken.left() == 0
        };
        return (!is_right).then_some("what is left of it does not fit its order");
    }
    let has_gone_back = |refund: &Refund| refund.state != RefundState::Failed;
    let back = taken.refunds.iter().filter(|refund| has_gone_back(refund));
    match (charge.lot, back.count()) {
        (ChargeDisposition::Refunded, 1) | (ChargeDisposition::Unmatched, 0) => None,
        (ChargeDisposition::Pays, 0) => match order {
            None => Some("it pays for an order that is not there"),
            Some(order) if order.reference != taken.id => Some("the order is paid otherwise"),
            Some(order) if (order.total, CURRENCY) != money => {
                Some("the order costs another amount")
            }
            Some(_) => None,
        },
        (ChargeDisposition::Owed, _) => Some("it never went back"),
        (ChargeDisposition::Refunded, 0) => Some("it is said to have gone back, and has not"),
        (
            ChargeDisposition::Refunded | ChargeDisposition::Unmatched | ChargeDisposition::Pays,
            _,
        ) => Some("it went back"),
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Everything about money, once it is at rest.
pub fn judge(plan: &Plan, replicas: &[Replica], books: &Books, ledger: &Ledger) -> Vec<String> {
    let mut found = books.wrong.clone();
    for replica in replicas {
        let Replica {
            node, sale, money, ..
        } = replica;
        let wrong = money.iter().flat_map(|money| money.compare(*sale, books));
        found.extend(wrong.map(|wrong| format!("sale {sale} on n{node}: {wrong}")));
        if let (true, Some(money)) = (plan.is_rush, money)
            && !money.given.values().any(Given::is_used_up)
        {
            let given = &money.given;
            found.push(format!(
                "sale {sale} on n{node}: all wanted the coupon, and some of it is left: {given:?}"
            ));
        }
    }
    for ((sale, order), begun) in &ledger.payments {
        let seen = ledger.orders.get(&(*sale, *order)).and_then(Option::as_ref);
        let is_paid = seen.is_some_and(|seen| seen.is_paid);
        if begun.is_over && is_paid {
            found.push(format!(
                "sale {sale}: order {order:x} was reported as over, and is paid"
            ));
        }
        if begun.is_paid && !begun.may_be_cancelled && !is_paid {
            found.push(format!(
                "sale {sale}: order {order:x} was told to be paid, and is {seen:?}"
            ));
        }
    }
    if plan.is_rush {
        let idle = (1..=plan.nodes).filter(|node| !ledger.coupons.contains_key(node));
        found.extend(idle.map(|node| format!("n{node} has sold nobody the coupon")));
    }
    found
}
