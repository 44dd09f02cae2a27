//! Compares a sale at rest with the books of the providers and the bank.

use std::collections::{BTreeMap, BTreeSet};

use domain::ids::OrderId;
use domain::ledger::{Account, Currency};
use domain::order::OrderState;
use domain::{ChargeDisposition, DisputeStage, Money};

use super::provider::{Entry, Taken};
use super::{OWN_WORD, PROVIDERS, Till, Wrong};

/// The money at each provider, at the bank, in fees, and that which fits no order.
#[derive(Debug, Default, PartialEq)]
struct Balances(BTreeMap<(&'static str, Currency), i64>);

impl Balances {
    fn add(&mut self, account: &'static str, currency: Currency, amount: i64) {
        *self.0.entry((account, currency)).or_default() += amount;
        self.0.retain(|_, sum| *sum != 0);
    }
}

impl Till {
    /// Fails with both sides' view of an order, and the commands that led there.
    pub(super) fn require(&self, holds: bool, order: u128, what: &str) -> Result<(), Wrong> {
        if holds {
            return Ok(());
        }
        let taken = Vec::from_iter(self.books.iter().filter(|(entry, _)| entry.0 == order));
        let payment = self.sale.payment(OrderId(order));
        let mut lines = vec![format!("{what}\n{taken:?}\n{payment:?}")];
        for (_, command) in self.heard.iter().filter(|it| it.0 == order) {
            let line = format!("{command:?}");
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
        Err(lines.join("\n"))
    }

    fn is_paid(&self, order: u128) -> bool {
        self.sale
            .order(OrderId(order))
            .is_some_and(|it| it.state == OrderState::Paid)
    }

    fn total(&self, order: u128) -> i64 {
        self.sale
            .price_of_order(OrderId(order))
            .map_or(0, |it| it.price.total)
    }

    pub(super) fn compare(&mut self) -> Result<(), Wrong> {
        self.look()?;
        let (mut own, mut paying) = (Balances::default(), BTreeSet::new());
        for (entry, taken) in self.books.clone() {
            if self.compare_charge(&entry, &taken, &mut own)? {
                paying.insert(entry.0);
            }
        }
        for (order, left) in self.transfers.clone() {
            let is_paid = self.is_paid(order);
            self.require(
                left == self.total(order) * i64::from(is_paid),
                order,
                &format!("the bank has kept {left}"),
            )?;
            self.count("paid by transfer", is_paid);
            own.add("bank", *b"EUR", left);
            paying.insert(order);
        }
        for order in self.sale.orders() {
            let id = order.id.0;
            let is_covered =
                paying.contains(&id) || order.payment.as_bytes() == OWN_WORD || self.total(id) == 0;
            self.require(is_covered || !self.is_paid(id), id, "nobody has paid")?;
        }
        let ledger = self.ledger();
        if ledger == own {
            Ok(())
        } else {
            Err(format!("the ledger has {ledger:?}, the books have {own:?}"))
        }
    }

    /// Checks that a charge pays for an order, has gone back exactly once, or is listed. Returns whether it pays.
    fn compare_charge(
        &mut self,
        entry: &Entry,
        taken: &Taken,
        own: &mut Balances,
    ) -> Result<bool, Wrong> {
        let (order, provider, name) = (entry.0, entry.1, entry.2.as_slice());
        let charge = self.sale.payment(OrderId(order)).and_then(|payment| {
            let mut charges = payment.charges.iter();
            charges.find(|it| it.reference.as_bytes() == name && payment.taker(it).is(provider))
        });
        let Some(charge) = charge else {
            // Nobody polls a provider at which no payment was started.
            let is_polled = provider == PROVIDERS[0] && self.begun.iter().any(|it| it.0 == order);
            return self
                .require(!is_polled, order, "a charge is unknown")
                .map(|()| false);
        };
        let (kept, is_lost) = (
            taken.left - taken.by_hand,
            taken.has_dispute(DisputeStage::Lost),
        );
        let outside: i64 = taken.outside.iter().map(|it| it.amount).sum();
        let has_bought = charge.lot == ChargeDisposition::Pays;
        let pays = has_bought && self.is_paid(order);
        let is_listed = charge.lot == ChargeDisposition::Unmatched && !is_lost;
        if pays {
            let is_named = self
                .sale
                .order(OrderId(order))
                .is_some_and(|it| it.payment.as_bytes() == name);
            let is_price = self.begun.contains(&(order, taken.money))
                && (outside > 0 || taken.money == Money::new("EUR", self.total(order)));
            self.require(is_named && is_price, order, "the wrong charge pays")?;
            self.require(kept > 0 && !is_lost, order, "tickets outlive their money")?;
            let is_right = self.sale.refundable(OrderId(order)) == Ok(kept)
                && kept >= taken.money.amount - outside;
            self.require(
                is_right,
                order,
                "the order has another amount than the provider",
            )?;
        } else if is_listed {
            self.require(
                kept > 0 && kept == charge.unmatched(),
                order,
                "the wrong amount is listed",
            )?;
        } else {
            self.require(kept == 0, order, &format!("the buyer is short of {kept}"))?;
            let is_unasked = has_bought && !is_lost && !self.given_up.contains(&order);
            self.require(
                !is_unasked || outside >= taken.money.amount,
                order,
                "tickets ended without a reason",
            )?;
            self.count("ended by an outside refund", is_unasked);
        }
        self.count("paid", pays);
        self.count("partial outside refund", pays && outside > 0);
        self.count("unmatched", is_listed);
        self.count("refunded", taken.refunds.values().any(|it| it.1));

        let (currency, fee) = (taken.money.currency, taken.dispute.map_or(0, |it| it.fee));
        own.add(provider, currency, taken.left - fee);
        own.add("fees", currency, fee);
        own.add("bank", currency, -taken.by_hand);
        own.add("unmatched", currency, -kept * i64::from(is_listed));
        Ok(pays)
    }

    fn ledger(&self) -> Balances {
        let (books, mut sums) = (self.sale.books(), Balances::default());
        for leg in books.balances() {
            let account = match leg.account {
                Account::Provider { provider } => {
                    let name = books.providers()[provider as usize];
                    PROVIDERS
                        .into_iter()
                        .find(|it| name.is(it))
                        .unwrap_or("bank")
                }
                Account::Bank => "bank",
                Account::ProviderCost => "fees",
                Account::Unmatched { .. } => "unmatched",
                Account::RefundsDue { .. } => "refunds due",
                Account::Disputed { .. } => "disputed",
                _ => continue,
            };
            sums.add(account, leg.currency, leg.amount);
        }
        sums
    }
}
