//! Records which order each refund is for, when one charge pays for several, as after an exchange.
//!
//! A charge's refunds are laid end to end, and a *position* is the total refunded before some point: refunds of 30 and
//! 20 have the spans 0..30 and 30..50. A refund keeps its span when it is renumbered or partly paid in another way, so
//! the record never changes. Refunds for the charge's own order are omitted.

use super::Dispute;
use crate::ids::{OrderId, SaleId};
use crate::orders::payments::Charge;
use crate::price::sum;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    pub from: i64,
    pub amount: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Payee {
    /// An order in this event that resulted from an exchange.
    Order {
        order: OrderId,
    },
    /// The borrower of a loan. `from` is the position within that loan.
    Loan {
        id: OrderId,
        from: i64,
    },
    SeasonPart {
        event: SaleId,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Repayment {
    pub span: Span,
    pub payee: Payee,
}

stored!(Span: from amount);
stored!(Payee: 1 Order { order }, 2 Loan { id from }, 3 SeasonPart { event });
stored!(Repayment: span payee);

impl Span {
    pub fn between(from: i64, until: i64) -> Span {
        Span { from, amount: until.saturating_sub(from).max(0) }
    }

    pub fn until(self) -> i64 {
        self.from.saturating_add(self.amount)
    }

    pub fn total(spans: &[Span]) -> i64 {
        sum(spans.iter().map(|it| it.amount))
    }
}

impl Repayment {
    /// Returns the parts of `all` that lie within the spans.
    pub fn within(all: &[Repayment], spans: &[Span]) -> Vec<Repayment> {
        let parts = spans.iter().flat_map(|span| all.iter().map(|it| it.cut_to(*span)));
        parts.filter(|it| it.span.amount > 0).collect()
    }

    fn cut_to(self, to: Span) -> Repayment {
        let span = Span::between(self.span.from.max(to.from), self.span.until().min(to.until()));
        let skipped = span.from.saturating_sub(self.span.from);
        let payee = match self.payee {
            Payee::Loan { id, from } => Payee::Loan { id, from: from.saturating_add(skipped) },
            other @ (Payee::Order { .. } | Payee::SeasonPart { .. }) => other,
        };
        Repayment { span, payee }
    }

    pub fn total(all: &[Repayment], is_wanted: impl Fn(Payee) -> bool) -> i64 {
        sum(all.iter().filter(|it| is_wanted(it.payee)).map(|it| it.span.amount))
    }

    /// Returns the repayments of one loan, as positions within it.
    pub fn of_loan(all: &[Repayment], loan: OrderId) -> Vec<Span> {
        let spans = all.iter().filter_map(|repayment| match repayment.payee {
            Payee::Loan { id, from } if id == loan => Some(Span { from, amount: repayment.span.amount }),
            _ => None,
        });
        spans.collect()
    }
}

impl Charge {
    pub fn repayments(&self) -> &[Repayment] {
        self.history.as_ref().map_or(&[], |it| &it.repayments)
    }

    pub fn position(&self) -> i64 {
        sum(self.partial_refunds().iter().map(|it| it.amount).chain([self.settled_otherwise()]))
    }

    /// Records whom the next refund is for.
    pub fn note_payees(&mut self, payees: &[(Payee, i64)]) {
        let mut from = self.position();
        for &(payee, amount) in payees {
            let repayment = Repayment { span: Span { from, amount }, payee };
            self.history.get_or_insert_default().repayments.push(repayment);
            from = from.saturating_add(amount);
        }
    }

    /// Returns the spans of the owed refunds, oldest first. Those without a position end at 0.
    pub fn unpaid_spans(&self) -> Vec<Span> {
        let owed = self.refunds().filter(|it| !it.is_done);
        let mut spans = Vec::from_iter(owed.map(|it| Span::between(it.until.saturating_sub(it.amount), it.until)));
        spans.sort_unstable();
        spans
    }

    /// Returns the refunds that losing a dispute would replace. If some money stays owed, these are the newest.
    pub fn spans_replaced_by(&self, dispute: Dispute, funded: i64) -> Vec<Span> {
        let mut lost = self.clone();
        lost.record_dispute(dispute, funded, 0);
        let mut left = self.owed().saturating_sub(lost.owed()).max(0);
        let spans = self.unpaid_spans().into_iter().rev().map(|span| {
            let amount = left.min(span.amount);
            left = left.saturating_sub(amount);
            Span::between(span.until().saturating_sub(amount), span.until())
        });
        spans.collect()
    }
}
