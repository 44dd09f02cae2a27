//! The provider's books: what it has taken for each payment, and what it has sent back. They are the truth that the sales
//! are compared with.

use std::collections::BTreeMap;

use payments::PaymentId;
use payments::sandbox::{
    AskRefund, Charge, Dispute, DisputeState, OutsideRefund, Refund, RefundState, Standing,
};

#[derive(Clone, Debug, Default)]
pub struct Books {
    accounts: BTreeMap<PaymentId, Account>,
    /// What nobody should have asked for.
    pub wrong: Vec<String>,
}

/// One payment.
#[derive(Clone, Debug, Default)]
pub struct Account {
    pub charges: Vec<Charge>,
    /// Buyers have paid, and the money has not come yet: it cannot be stopped any more.
    under_way: u32,
    is_closed: bool,
    is_debit: bool,
}

/// Returns whether money has left a charge without a node asking for it.
pub fn is_taken_back(charge: &Charge) -> bool {
    charge.dispute.is_some() || !charge.outside.is_empty()
}

impl Account {
    /// Returns whether more money may come.
    fn is_open(&self) -> bool {
        !self.is_closed || self.under_way > 0
    }
}

impl Books {
    pub fn accounts(&self) -> impl Iterator<Item = (PaymentId, &Account)> {
        self.accounts.iter().map(|(id, account)| (*id, account))
    }

    /// Counts the refunds that are done and were for less than their charge.
    pub fn parts_refunded(&self) -> u64 {
        let charges = self.accounts.values().flat_map(|account| &account.charges);
        let parts = charges.flat_map(|charge| {
            let refunds = charge.refunds.iter();
            refunds
                .filter(|refund| refund.state == RefundState::Done && refund.amount < charge.amount)
        });
        parts.count() as u64
    }

    /// Returns whether a buyer may still pay. A payment that nobody has heard of is open: its page is a link.
    pub fn takes(&self, id: PaymentId) -> bool {
        self.accounts.get(&id).is_none_or(|known| !known.is_closed)
    }

    /// Notes that money will come so many times. Afterwards the page takes more, or not.
    pub fn await_money(&mut self, id: PaymentId, times: u32, takes_more: bool) {
        let account = self.accounts.entry(id).or_default();
        account.under_way += times;
        account.is_closed |= !takes_more;
    }

    /// Takes money that was under way.
    pub fn take(&mut self, id: PaymentId, charge: Charge) {
        let account = self.accounts.entry(id).or_default();
        account.under_way = account.under_way.saturating_sub(1);
        account.charges.push(charge);
    }

    /// Returns `false` if the payment has been paid in another way.
    pub fn start_debit(&mut self, id: PaymentId) -> bool {
        let debit = Account {
            under_way: 1,
            is_closed: true,
            is_debit: true,
            ..Account::default()
        };
        self.accounts.entry(id).or_insert(debit).is_debit
    }

    pub fn bounce(&mut self, id: PaymentId) {
        self.accounts.entry(id).or_default().under_way = 0;
    }

    fn first_charge(&mut self, id: PaymentId) -> Option<&mut Charge> {
        self.accounts.get_mut(&id)?.charges.first_mut()
    }

    /// Refunds a fraction of what is left, and returns whether there was anything.
    pub fn refund_outside(&mut self, id: PaymentId, divisor: i64) -> bool {
        let Some(charge) = self.first_charge(id).filter(|it| it.left() >= divisor) else {
            return false;
        };
        charge.outside.push(OutsideRefund {
            id: format!("re_{}", charge.outside.len()),
            state: RefundState::Done,
            amount: charge.left() / divisor,
            is_reversal: false,
            overlaps_dispute: false,
        });
        true
    }

    pub fn open_dispute(&mut self, id: PaymentId) {
        if let Some(charge) = self.first_charge(id).filter(|it| it.left() > 0) {
            let (state, amount) = (DisputeState::Open, charge.left());
            charge.dispute = Some(Dispute {
                state,
                amount,
                fee: 0,
            });
        }
    }

    /// Gives the buyer a fifth of the disputed amount, and returns whether there was a dispute.
    pub fn settle_dispute(&mut self, id: PaymentId) -> bool {
        let Some(dispute) = self.first_charge(id).and_then(|it| it.dispute.as_mut()) else {
            return false;
        };
        (dispute.state, dispute.amount) = (DisputeState::Lost, dispute.amount / 5);
        true
    }

    /// Lets no other buyer pay.
    pub fn close(&mut self, id: PaymentId) {
        self.accounts.entry(id).or_default().is_closed = true;
    }

    pub fn standing(&self, id: PaymentId) -> Standing {
        let account = self.accounts.get(&id);
        Standing {
            payment: id.to_string(),
            is_open: account.is_none_or(Account::is_open),
            charges: account.map_or_else(Vec::new, |account| account.charges.clone()),
            is_processing: account.is_some_and(|it| it.is_debit && it.is_open()),
            refusal: account
                .filter(|it| it.is_debit && !it.is_open() && it.charges.is_empty())
                .map(|_| "insufficient funds".into()),
        }
    }

    /// Sends a charge back. The same number is the same refund. Another one is made whatever became of the first, so that
    /// a sale that asks twice is found out. `None`: there is no such charge.
    pub fn refund(&mut self, id: PaymentId, ask: &AskRefund, state: RefundState) -> Option<bool> {
        let account = self.accounts.get_mut(&id)?;
        let mut charges = account.charges.iter_mut();
        let charge = charges.find(|charge| charge.id == ask.charge)?;
        let mut known = charge.refunds.iter();
        if known.any(|refund| refund.number == ask.number) {
            return Some(false);
        }
        let amount = ask.amount.unwrap_or(charge.amount);
        if amount > charge.left() {
            // The sale may not have heard of it yet.
            if is_taken_back(charge) {
                return Some(false);
            }
            let found = format!("{} of payment {id} is sent back twice", ask.charge);
            self.wrong.push(found);
        }
        let number = ask.number;
        charge.refunds.push(Refund {
            number,
            state,
            amount,
        });
        Some(true)
    }

    /// Notes how a refund has ended, also one that had been done.
    pub fn end_refund(&mut self, id: PaymentId, ask: &AskRefund, state: RefundState) {
        let charges = self.accounts.get_mut(&id).map(|known| &mut known.charges);
        let mut charges = charges.into_iter().flatten();
        let charge = charges.find(|charge| charge.id == ask.charge);
        let mut refunds = charge.into_iter().flat_map(|charge| &mut charge.refunds);
        if let Some(refund) = refunds.find(|refund| refund.number == ask.number) {
            refund.state = state;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: PaymentId = PaymentId { event: 7, order: 1 };

    fn charged() -> Books {
        let mut books = Books::default();
        books.await_money(ID, 1, false);
        let charge = Charge {
            id: "ch_1".into(),
            amount: 500,
            currency: "EUR".into(),
            ..Charge::default()
        };
        assert!(books.standing(ID).is_open, "its money is on the way");
        books.take(ID, charge);
        books
    }

    fn ask(number: u16) -> AskRefund {
        AskRefund {
            payment: ID.to_string(),
            charge: "ch_1".into(),
            number,
            amount: None,
        }
    }

    #[test]
    fn a_page_that_is_closed_still_takes_what_is_on_its_way() {
        let mut books = charged();
        assert!(!books.standing(ID).is_open && !books.takes(ID));
        let other = PaymentId { order: 2, ..ID };
        assert!(books.takes(other) && books.standing(other).is_open);
        books.close(other);
        assert!(!books.takes(other) && !books.standing(other).is_open);
    }

    #[test]
    fn a_charge_that_is_sent_back_twice_is_found_out() {
        let mut books = charged();
        assert_eq!(books.refund(ID, &ask(0), RefundState::Done), Some(true));
        assert_eq!(books.refund(ID, &ask(0), RefundState::Done), Some(false));
        books.end_refund(ID, &ask(0), RefundState::Failed);
        assert_eq!(books.refund(ID, &ask(1), RefundState::Done), Some(true));
        assert!(books.wrong.is_empty(), "{:?}", books.wrong);
        assert_eq!(books.refund(ID, &ask(2), RefundState::Done), Some(true));
        assert_eq!(books.wrong.len(), 1);
    }
}
