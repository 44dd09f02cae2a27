//! The ledger oracle: computes the balances that a settled sale must have from the providers' records, and compares
//! them with its ledger.
//!
//! The ledger is double-entry: assets and costs are positive, and money that is owed is negative. An unmatched charge
//! of 700 is +700 at the provider and -700 in `Unmatched`.

use std::collections::BTreeMap;

use onsale_core::orders::Money;
use onsale_core::orders::payments::Currency;
use onsale_domain::Sale;
use onsale_domain::money::ledger;

use super::Charge;

/// The accounts that can be checked against records outside the sale.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Account {
    /// The money at the provider of this name.
    Held(String),
    /// The account from which staff pay manual refunds.
    Bank,
    Fees,
    /// Money that belongs to no order and waits for staff.
    Unmatched,
    // No record adds to these two, so any money that is left in them is a difference.
    RefundsDue,
    Disputed,
}

/// The nonzero balances by account and currency.
#[derive(Clone, Debug, Default)]
pub(crate) struct Balances(BTreeMap<(Account, Currency), i64>);

impl Balances {
    /// Reads the balances of a sale's ledger.
    pub fn of(sale: &Sale) -> Balances {
        let (ledger, mut balances) = (sale.ledger(), Balances::default());
        for leg in ledger.balances() {
            let account = match leg.account {
                ledger::Account::Held { custodian } => {
                    Account::Held(ledger.custodians()[custodian as usize].name().as_str().to_owned())
                }
                ledger::Account::Bank => Account::Bank,
                ledger::Account::ProviderCost => Account::Fees,
                ledger::Account::Unmatched { .. } => Account::Unmatched,
                ledger::Account::RefundsDue { .. } => Account::RefundsDue,
                ledger::Account::Disputed { .. } => Account::Disputed,
                _ => continue,
            };
            balances.add(account, Money { currency: leg.currency, amount: leg.amount });
        }
        balances
    }

    pub fn add(&mut self, account: Account, money: Money) {
        *self.0.entry((account, money.currency)).or_default() += money.amount;
        self.0.retain(|_, sum| *sum != 0);
    }

    pub fn add_charge(&mut self, provider: &str, charge: &Charge) {
        let money = |amount| Money { amount, ..charge.money };
        let fee = charge.dispute.map_or(0, |it| it.fee);
        self.add(Account::Held(provider.to_owned()), money(charge.balance() - fee));
        self.add(Account::Fees, money(fee));
        self.add(Account::Bank, money(-charge.paid_manually));
    }

    /// Compares a ledger's balances with the expected ones, except in the accounts of which a simulation has no record.
    pub fn check(&self, expected: &Balances, unmodelled: &[Account]) -> Result<(), String> {
        let [actual, expected] =
            [self, expected].map(|it| Vec::from_iter(it.0.iter().filter(|(key, _)| !unmodelled.contains(&key.0))));
        if actual == expected { Ok(()) } else { Err(format!("the ledger has {actual:?}, expected {expected:?}")) }
    }
}
