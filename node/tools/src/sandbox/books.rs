//! The provider's books: what was taken for each payment, and what went back.

use std::collections::HashMap;
use std::fmt::Write as _;

use payments::sandbox::{
    Ask, AskRefund, Charge, Dispute, DisputeState, OutsideRefund, Refund, RefundState, Standing,
};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::Switches;

pub struct Books {
    pub switches: Switches,
    payments: HashMap<String, Standing>,
    /// The pending debits.
    debits: HashMap<String, Ask>,
    /// Charges so far.
    number: u64,
    draw: StdRng,
    /// The rows of the statement.
    rows: String,
}

/// Why a page takes no money.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotTaken {
    #[error("This order has already been paid.")]
    Paid,
    #[error("This payment has expired. You have not been charged.")]
    Over,
    #[error("A bank debit for this order is pending.")]
    Pending,
}

/// What becomes of one piece of news.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    Straight,
    Twice,
    /// By so many seconds.
    Late(u64),
    Lost,
}

/// How late news may be.
const LATE_MAX_S: u64 = 20;

impl Books {
    /// Charges are numbered behind `number`, so that no two runs have the same ones.
    pub fn new(switches: Switches, seed: u64, number: u64) -> Books {
        Books {
            switches,
            payments: HashMap::new(),
            debits: HashMap::new(),
            number,
            rows: String::new(),
            draw: StdRng::seed_from_u64(seed),
        }
    }

    fn happens(&mut self, share: f64) -> bool {
        share > 0.0 && self.draw.random_bool(share)
    }

    /// How a payment stands. One that nobody has heard of may still be paid: its page is a link.
    pub fn standing(&self, payment: &str) -> Standing {
        let known = self.payments.get(payment).cloned();
        known.unwrap_or_else(|| Standing {
            payment: payment.to_owned(),
            is_open: true,
            is_processing: self.debits.contains_key(payment),
            ..Standing::default()
        })
    }

    /// Returns why a page would take no money now.
    pub fn check(&self, ask: &Ask, now_s: u64) -> Result<(), NotTaken> {
        let standing = self.standing(&ask.payment);
        match standing.is_open {
            _ if standing.is_processing => Err(NotTaken::Pending),
            true if now_s < ask.until_s => Ok(()),
            false if !standing.charges.is_empty() => Err(NotTaken::Paid),
            _ => Err(NotTaken::Over),
        }
    }

    pub fn pay(&mut self, ask: &Ask, now_s: u64) -> Result<Standing, NotTaken> {
        self.check(ask, now_s)?;
        let Switches { short, twice, .. } = self.switches;
        let missing = i64::from(self.happens(short));
        let times = 1 + usize::from(self.happens(twice));
        let mut standing = self.standing(&ask.payment);
        standing.charges.reserve_exact(times);
        for _ in 0..times {
            self.number += 1;
            let charge = Charge {
                id: format!("ch_{:08}", self.number),
                amount: ask.amount - missing,
                currency: ask.currency.clone(),
                ..Charge::default()
            };
            note(
                &mut self.rows,
                "charge",
                &ask.payment,
                (&charge, None),
                (charge.amount, 0),
            );
            standing.charges.push(charge);
        }
        standing.is_open = false;
        self.payments.insert(ask.payment.clone(), standing.clone());
        Ok(standing)
    }

    pub fn start_debit(&mut self, ask: &Ask, now_s: u64) -> Result<Standing, NotTaken> {
        self.check(ask, now_s)?;
        self.debits.insert(ask.payment.clone(), ask.clone());
        Ok(self.standing(&ask.payment))
    }

    /// Clears or fails a pending debit, however long ago its page expired.
    pub fn end_debit(&mut self, payment: &str, clears: bool) -> Option<Standing> {
        let ask = self.debits.remove(payment)?;
        if clears {
            return self.pay(&ask, 0).ok();
        }
        self.close(payment);
        self.payments.get_mut(payment)?.refusal = Some("the bank returned the debit".into());
        Some(self.standing(payment))
    }

    /// Refunds an amount of a payment's first charge, as staff would in a provider's dashboard.
    pub fn refund_outside(&mut self, payment: &str, amount: i64) -> Option<Standing> {
        let charge = self.payments.get_mut(payment)?.charges.first_mut();
        let charge = charge.filter(|charge| (1..=charge.left()).contains(&amount))?;
        self.number += 1;
        let id = format!("re_{:08}", self.number);
        let row = Charge {
            id: id.clone(),
            ..charge.clone()
        };
        note(
            &mut self.rows,
            "refund",
            payment,
            (&row, None),
            (-amount, 0),
        );
        charge.outside.push(OutsideRefund {
            id,
            state: RefundState::Done,
            amount,
            is_reversal: false,
            overlaps_dispute: false,
        });
        Some(self.standing(payment))
    }

    /// Takes no money for it from now on, unless a debit is pending.
    pub fn close(&mut self, payment: &str) -> Standing {
        if self.debits.contains_key(payment) {
            return self.standing(payment);
        }
        let standing = Standing {
            is_open: false,
            ..self.standing(payment)
        };
        self.payments.insert(payment.to_owned(), standing.clone());
        standing
    }

    /// Sends a charge back, or a part. The same number is the same refund; money that is back goes back once. `None`: there is no such
    /// charge.
    pub fn refund(&mut self, ask: &AskRefund) -> Option<Standing> {
        let Switches {
            refund_fails,
            refund_returns,
            ..
        } = self.switches;
        let (fails, returns) = (self.happens(refund_fails), self.happens(refund_returns));
        let standing = self.payments.get_mut(&ask.payment)?;
        let mut charges = standing.charges.iter_mut();
        let charge = charges.find(|charge| charge.id == ask.charge)?;
        let amount = ask.amount.unwrap_or(charge.amount);
        let is_known = charge
            .refunds
            .iter()
            .any(|refund| refund.number == ask.number);
        if !is_known && (0..=charge.left()).contains(&amount) {
            if !fails && !returns {
                note(
                    &mut self.rows,
                    "refund",
                    &ask.payment,
                    (charge, Some(ask.number)),
                    (-amount, 0),
                );
            }
            charge.refunds.push(Refund {
                amount,
                number: ask.number,
                state: match (fails, returns) {
                    (true, _) => RefundState::Failed,
                    (false, true) => RefundState::Pending,
                    (false, false) => RefundState::Done,
                },
            });
        }
        Some(standing.clone())
    }

    /// Refunds that were under way come back.
    pub fn return_refunds(&mut self, payment: &str) -> Standing {
        if let Some(standing) = self.payments.get_mut(payment) {
            let refunds = standing
                .charges
                .iter_mut()
                .flat_map(|charge| &mut charge.refunds);
            let pending = refunds.filter(|refund| refund.state == RefundState::Pending);
            pending.for_each(|refund| refund.state = RefundState::Failed);
        }
        self.standing(payment)
    }

    /// Draws what becomes of news.
    pub fn way(&mut self) -> Way {
        if self.switches.is_down {
            return Way::Lost;
        }
        if !self.happens(self.switches.misbehave) {
            return Way::Straight;
        }
        match self.draw.random_range(0..3) {
            0 => Way::Twice,
            1 => Way::Late(self.draw.random_range(1..=LATE_MAX_S)),
            _ => Way::Lost,
        }
    }

    /// All money that came and went, as CSV.
    pub fn statement(&self) -> String {
        format!("time,kind,payment,id,amount,currency,fee\n{}", self.rows)
    }

    /// Opens a dispute about what is left of a payment's first charge, or decides it. The buyer claims or gets at
    /// most `most`.
    pub fn dispute(&mut self, payment: &str, state: DisputeState, most: i64) -> Option<Standing> {
        let standing = self.payments.get_mut(payment)?;
        let charge = standing.charges.first_mut()?;
        let opened = Dispute {
            state: DisputeState::Open,
            amount: charge.left().min(most),
            fee: DISPUTE_FEE,
        };
        if charge.dispute.is_none() {
            note(
                &mut self.rows,
                "dispute",
                payment,
                (charge, None),
                (-opened.amount, opened.fee),
            );
        }
        let known = charge.dispute.unwrap_or(opened);
        if known.state == DisputeState::Open {
            let (amount, released) = match state {
                DisputeState::Open => (known.amount, 0),
                DisputeState::Won => (known.amount, known.amount),
                DisputeState::Lost => (known.amount.min(most), (known.amount - most).max(0)),
            };
            charge.dispute = Some(Dispute {
                state,
                amount,
                ..known
            });
            if released > 0 {
                note(
                    &mut self.rows,
                    "dispute_won",
                    payment,
                    (charge, None),
                    (released, 0),
                );
            }
        }
        Some(standing.clone())
    }
}

const DISPUTE_FEE: i64 = 2_000;

/// Adds a row about a charge, or about one of its refunds.
fn note(
    rows: &mut String,
    kind: &str,
    payment: &str,
    (charge, refund): (&Charge, Option<u16>),
    (amount, fee): (i64, i64),
) {
    let (Charge { id, currency, .. }, at_ms) = (charge, super::now_s() * 1_000);
    let number = refund.map_or_else(String::new, |number| format!("/{number}"));
    // Writing to a string does not fail.
    let _ = writeln!(
        rows,
        "{at_ms},{kind},{payment},{id}{number},{amount},{currency},{fee}"
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ask() -> Ask {
        Ask {
            payment: "7-01".into(),
            amount: 500,
            currency: "EUR".into(),
            until_s: 100,
            back: String::new(),
            options: String::new(),
        }
    }

    #[test]
    fn money_is_taken_once_and_goes_back_once() {
        let mut books = Books::new(Switches::default(), 1, 0);
        assert_eq!(books.check(&ask(), 100), Err(NotTaken::Over));
        let paid = books.pay(&ask(), 99).expect("in time");
        assert_eq!((paid.is_open, paid.charges.len()), (false, 1));
        assert_eq!(books.pay(&ask(), 99), Err(NotTaken::Paid));
        let refund = |number| AskRefund {
            payment: "7-01".into(),
            charge: paid.charges[0].id.clone(),
            number,
            amount: None,
        };
        for number in [0, 0, 1] {
            let standing = books.refund(&refund(number)).expect("a charge");
            assert_eq!(standing.charges[0].refunds.len(), 1);
        }
        assert!(
            books
                .statement()
                .contains("refund,7-01,ch_00000001/0,-500,EUR,0")
        );
    }

    #[test]
    fn pending_debit_cannot_be_closed_or_paid_again() {
        let mut books = Books::new(Switches::default(), 1, 0);
        books.start_debit(&ask(), 99).unwrap();
        assert!(books.close("7-01").is_open);
        assert_eq!(books.pay(&ask(), 99), Err(NotTaken::Pending));
        let paid = books.end_debit("7-01", true).unwrap();
        assert!(!paid.is_open && !paid.is_processing && paid.charges.len() == 1);
        assert_eq!(books.end_debit("7-01", false), None);
    }

    #[test]
    fn a_closed_page_takes_nothing() {
        let mut books = Books::new(Switches::default(), 1, 0);
        assert!(books.standing("7-01").is_open);
        assert!(!books.close("7-01").is_open);
        assert_eq!(books.pay(&ask(), 1), Err(NotTaken::Over));
    }
}
