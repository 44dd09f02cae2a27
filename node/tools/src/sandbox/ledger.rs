//! The sandbox provider's in-memory ledger: each payment's charges, refunds and disputes.

use std::collections::HashMap;

use onsale_payments::sandbox::{
    ChangesPage, ChangesQuery, Charge, CreateRefund, Dispute, DisputeState, OutsideRefund, PaymentRequest,
    PaymentStatus, Refund, RefundState,
};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::Switches;

pub struct Ledger {
    /// The faults to inject.
    pub switches: Switches,
    payments: HashMap<String, PaymentStatus>,
    /// The pending debits.
    debits: HashMap<String, PaymentRequest>,
    /// The number in the most recent charge or refund ID.
    number: u64,
    rng: StdRng,
    rows: Rows,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PayError {
    Paid,
    Expired,
    /// A bank debit is pending.
    Pending,
}

/// The way in which one webhook is delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    Normal,
    Twice,
    /// Delayed by this many seconds.
    Late(u64),
    Lost,
}

const LATE_MAX_S: u64 = 20;
const PAGE_ROWS: usize = 500;

impl Ledger {
    /// IDs start after `number`, so that different runs can use different IDs.
    pub fn new(switches: Switches, seed: u64, number: u64) -> Ledger {
        Ledger {
            switches,
            payments: HashMap::new(),
            debits: HashMap::new(),
            number,
            rows: Rows::default(),
            rng: StdRng::seed_from_u64(seed),
        }
    }

    fn happens(&mut self, probability: f64) -> bool {
        probability > 0.0 && self.rng.random_bool(probability)
    }

    /// Returns a payment's status. An unknown payment is open, because it exists only as a signed link until it is
    /// used.
    pub fn status(&self, payment: &str) -> PaymentStatus {
        let existing = self.payments.get(payment).cloned();
        existing.unwrap_or_else(|| PaymentStatus {
            payment: payment.to_owned(),
            is_open: true,
            is_processing: self.debits.contains_key(payment),
            ..PaymentStatus::default()
        })
    }

    /// Checks that a payment can be made now.
    pub fn check(&self, link: &PaymentRequest, now_s: u64) -> Result<(), PayError> {
        let status = self.status(&link.payment);
        match status.is_open {
            _ if status.is_processing => Err(PayError::Pending),
            true if now_s < link.until_s => Ok(()),
            false if !status.charges.is_empty() => Err(PayError::Paid),
            _ => Err(PayError::Expired),
        }
    }

    pub fn pay(&mut self, link: &PaymentRequest, now_s: u64) -> Result<PaymentStatus, PayError> {
        self.check(link, now_s)?;
        // Injected faults may make the charge one cent short, or duplicate it.
        let Switches { short, twice, .. } = self.switches;
        let missing = i64::from(self.happens(short));
        let times = 1 + usize::from(self.happens(twice));
        let mut status = self.status(&link.payment);
        status.charges.reserve_exact(times);
        for _ in 0..times {
            self.number += 1;
            let charge = Charge {
                id: format!("ch_{:08}", self.number),
                amount: link.amount - missing,
                currency: link.currency.clone(),
                ..Charge::default()
            };
            self.rows.add("charge", &link.payment, &charge, charge.amount, 0);
            status.charges.push(charge);
        }
        status.is_open = false;
        self.payments.insert(link.payment.clone(), status.clone());
        Ok(status)
    }

    pub fn start_debit(&mut self, link: &PaymentRequest, now_s: u64) -> Result<PaymentStatus, PayError> {
        self.check(link, now_s)?;
        self.debits.insert(link.payment.clone(), link.clone());
        Ok(self.status(&link.payment))
    }

    /// Clears or fails a pending debit, however long ago its page expired.
    pub fn end_debit(&mut self, payment: &str, clears: bool) -> Option<PaymentStatus> {
        let link = self.debits.remove(payment)?;
        if clears {
            // A time of 0 passes the check of the page's expiry.
            return self.pay(&link, 0).ok();
        }
        self.close(payment);
        self.payments.get_mut(payment)?.refusal = Some("the bank returned the debit".into());
        Some(self.status(payment))
    }

    /// Refunds an amount of a payment's first charge, as staff would in a provider's dashboard.
    pub fn refund_outside(&mut self, payment: &str, amount: i64) -> Option<PaymentStatus> {
        let charge = self.payments.get_mut(payment)?.charges.first_mut();
        let charge = charge.filter(|charge| (1..=charge.remaining_amount()).contains(&amount))?;
        self.number += 1;
        let id = format!("re_{:08}", self.number);
        let row = Charge { id: id.clone(), ..charge.clone() };
        self.rows.add("refund", payment, &row, -amount, 0);
        charge.outside.push(OutsideRefund {
            id,
            state: RefundState::Done,
            amount,
            is_reversal: false,
            overlaps_dispute: false,
        });
        Some(self.status(payment))
    }

    /// Closes a payment, so that it can no longer be paid. Has no effect while a debit is pending.
    pub fn close(&mut self, payment: &str) -> PaymentStatus {
        if self.debits.contains_key(payment) {
            return self.status(payment);
        }
        let status = PaymentStatus { is_open: false, ..self.status(payment) };
        self.payments.insert(payment.to_owned(), status.clone());
        status
    }

    /// Refunds all or part of a charge. A repeated refund number, or an amount above what is left, changes nothing.
    /// Returns `None` if the charge does not exist.
    pub fn refund(&mut self, request: &CreateRefund) -> Option<PaymentStatus> {
        // An injected fault makes the refund fail at once, or stay pending until `fail_pending_refunds`. Neither moves
        // money, so neither appears in the statement.
        let fails = self.happens(self.switches.refund_fails);
        let fails_later = self.happens(self.switches.refund_returns);
        let status = self.payments.get_mut(&request.payment)?;
        let charge = status.charges.iter_mut().find(|charge| charge.id == request.charge)?;
        let amount = request.amount.unwrap_or(charge.amount);
        let is_duplicate = charge.refunds.iter().any(|it| it.number == request.number);
        if !is_duplicate && (0..=charge.remaining_amount()).contains(&amount) {
            if !fails && !fails_later {
                let mut row = charge.clone();
                row.id = format!("{}/{}", charge.id, request.number);
                self.rows.add("refund", &request.payment, &row, -amount, 0);
            }
            charge.refunds.push(Refund {
                amount,
                number: request.number,
                state: match (fails, fails_later) {
                    (true, _) => RefundState::Failed,
                    (false, true) => RefundState::Pending,
                    (false, false) => RefundState::Done,
                },
            });
        }
        Some(status.clone())
    }

    pub(crate) fn fail_pending_refunds(&mut self, payment: &str) -> PaymentStatus {
        if let Some(status) = self.payments.get_mut(payment) {
            let refunds = status.charges.iter_mut().flat_map(|it| &mut it.refunds);
            let pending = refunds.filter(|refund| refund.state == RefundState::Pending);
            pending.for_each(|refund| refund.state = RefundState::Failed);
        }
        self.status(payment)
    }

    /// Decides at random how the next webhook is delivered.
    pub(crate) fn next_delivery(&mut self) -> Delivery {
        if self.switches.is_down {
            return Delivery::Lost;
        }
        if !self.happens(self.switches.misbehave) {
            return Delivery::Normal;
        }
        match self.rng.random_range(0..3) {
            0 => Delivery::Twice,
            1 => Delivery::Late(self.rng.random_range(1..=LATE_MAX_S)),
            _ => Delivery::Lost,
        }
    }

    /// Returns the current status of each payment in a page of the statement's rows.
    pub fn changes(&self, query: ChangesQuery) -> ChangesPage {
        let rows = &self.rows.payments;
        let first = rows.partition_point(|(at_s, _)| *at_s < query.from_s).max(query.cursor);
        let page = rows.iter().skip(first).take(PAGE_ROWS);
        let next = Some(first.saturating_add(PAGE_ROWS)).filter(|next| *next < rows.len());
        ChangesPage { payments: page.map(|(_, payment)| self.status(payment)).collect(), next }
    }

    /// Returns all transactions as CSV.
    pub fn statement(&self) -> String {
        format!("time,kind,payment,id,amount,currency,fee\n{}", self.rows.csv)
    }

    /// Opens or decides a dispute about the remainder of a payment's first charge. `max` caps the amount that the buyer
    /// claims or gets.
    pub fn dispute(&mut self, payment: &str, state: DisputeState, max: i64) -> Option<PaymentStatus> {
        let status = self.payments.get_mut(payment)?;
        let charge = status.charges.first_mut()?;
        let opened =
            Dispute { state: DisputeState::Open, amount: charge.remaining_amount().min(max), fee: DISPUTE_FEE };
        if charge.dispute.is_none() {
            let (amount, fee) = (opened.amount, opened.fee);
            self.rows.add("dispute", payment, charge, -amount, fee);
        }
        let existing = charge.dispute.unwrap_or(opened);
        if existing.state == DisputeState::Open {
            // Opening the dispute withheld its amount. The merchant gets back all of it after a win, and the part above
            // `max` after a loss: losing a dispute of 500 with a `max` of 200 releases 300.
            let (amount, released) = match state {
                DisputeState::Open => (existing.amount, 0),
                DisputeState::Won => (existing.amount, existing.amount),
                DisputeState::Lost => (existing.amount.min(max), (existing.amount - max).max(0)),
            };
            charge.dispute = Some(Dispute { state, amount, ..existing });
            if released > 0 {
                self.rows.add("dispute_won", payment, charge, released, 0);
            }
        }
        Some(status.clone())
    }
}

const DISPUTE_FEE: i64 = 2_000;

/// The statement's CSV rows.
#[derive(Default)]
struct Rows {
    csv: String,
    /// The Unix time and the payment of each row.
    payments: Vec<(u64, String)>,
}

impl Rows {
    fn add(&mut self, kind: &str, payment: &str, charge: &Charge, amount: i64, fee: i64) {
        let (Charge { id, currency, .. }, at_ms) = (charge, super::now_s() * 1_000);
        self.csv += &format!("{at_ms},{kind},{payment},{id},{amount},{currency},{fee}\n");
        self.payments.push((at_ms / 1_000, payment.to_owned()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn link() -> PaymentRequest {
        PaymentRequest {
            payment: "7-01".into(),
            amount: 500,
            currency: "EUR".into(),
            until_s: 100,
            back: String::new(),
            options: String::new(),
        }
    }

    #[test]
    fn payment_is_charged_once_and_refunded_once() {
        let mut ledger = Ledger::new(Switches::default(), 1, 0);
        assert_eq!(ledger.check(&link(), 100), Err(PayError::Expired));
        let paid = ledger.pay(&link(), 99).expect("in time");
        assert_eq!((paid.is_open, paid.charges.len()), (false, 1));
        assert_eq!(ledger.pay(&link(), 99), Err(PayError::Paid));
        let refund =
            |number| CreateRefund { payment: "7-01".into(), charge: paid.charges[0].id.clone(), number, amount: None };
        // The second request repeats a refund number, and the third finds nothing left to refund.
        for number in [0, 0, 1] {
            let status = ledger.refund(&refund(number)).expect("a charge");
            assert_eq!(status.charges[0].refunds.len(), 1);
        }
        let statement = ledger.statement();
        assert!(statement.contains("refund,7-01,ch_00000001/0,-500,EUR,0"));
    }

    #[test]
    fn pending_debit_cannot_be_closed_or_paid_again() {
        let mut ledger = Ledger::new(Switches::default(), 1, 0);
        ledger.start_debit(&link(), 99).unwrap();
        assert!(ledger.close("7-01").is_open);
        assert_eq!(ledger.pay(&link(), 99), Err(PayError::Pending));
        let paid = ledger.end_debit("7-01", true).unwrap();
        assert!(!paid.is_open && !paid.is_processing && paid.charges.len() == 1);
        assert_eq!(ledger.end_debit("7-01", false), None);
    }

    #[test]
    fn closed_payment_cannot_be_paid() {
        let mut ledger = Ledger::new(Switches::default(), 1, 0);
        assert!(ledger.status("7-01").is_open);
        assert!(!ledger.close("7-01").is_open);
        assert_eq!(ledger.pay(&link(), 1), Err(PayError::Expired));
    }
}
