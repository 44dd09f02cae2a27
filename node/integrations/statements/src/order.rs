//! Our side of a reconciliation: orders and their transactions (movements), as the caller supplies them.

use serde::{Deserialize, Serialize};

/// The money and the tickets under one payment reference.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// Our reference as sent to the provider, or the payment reference of a partner that collects the money.
    pub reference: String,
    /// The number of valid tickets that this money pays for.
    pub tickets: u32,
    /// Whether our records say that this payment still covers tickets with a price.
    pub is_paid: bool,
    /// All movements except refunds that failed. A refund of zero needs no row in a statement: it says that the
    /// tickets were cancelled and the money was kept on purpose.
    pub movements: Vec<Movement>,
}

/// A completed or pending transaction in our records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Movement {
    pub kind: Kind,
    /// It may be empty.
    #[serde(rename = "theirs")]
    pub provider_id: String,
    /// Minor units, signed as the merchant sees them.
    pub amount: i64,
    pub currency: String,
    /// Unix time. A refund has the time at which it was promised or confirmed.
    pub at_ms: u64,
    /// False for a refund that we still owe or await, and for a pending debit.
    pub is_done: bool,
    /// The expected fee in minor units, positive when the provider takes it.
    pub fee: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Charge,
    Refund,
    Dispute,
    DisputeWon,
}

impl Order {
    /// Adds another order with the same reference. Shares of one charge add up.
    pub(crate) fn merge(&mut self, other: Order) {
        self.tickets = self.tickets.saturating_add(other.tickets);
        self.is_paid |= other.is_paid;
        for new in other.movements {
            let same = self.movements.iter_mut().find(|old| {
                [old.kind, new.kind] == [Kind::Charge; 2]
                    && old.provider_id == new.provider_id
                    && old.currency == new.currency
            });
            if let Some(old) = same {
                old.amount = old.amount.saturating_add(new.amount);
                old.fee = old.fee.zip(new.fee).map(|(a, b)| a.saturating_add(b));
            } else {
                self.movements.push(new);
            }
        }
    }
}

impl Movement {
    pub(crate) fn describe(&self) -> String {
        let kind = match self.kind {
            Kind::Charge => "charge",
            Kind::Refund => "refund",
            Kind::Dispute => "dispute",
            Kind::DisputeWon => "won dispute",
        };
        format!(
            "{kind} of {} at {}",
            crate::money::format_amount(self.amount, &self.currency),
            crate::time::format_time(self.at_ms)
        )
    }
}
