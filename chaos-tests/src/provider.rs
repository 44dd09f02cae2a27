//! The model of a payment provider's record of one charge, which every simulation with payments uses.
//!
//! Each simulation decides what happens to its charges, and how the sale learns of it. The arithmetic here shares no
//! code with the product, because `ledger` checks the product against it.

pub(crate) mod ledger;

use std::collections::BTreeSet;

use onsale_core::orders::{Dispute, DisputeStage, Money, OutsideKind, OutsideRefund};
use onsale_payments::sandbox::{self, DisputeState, Refund, RefundState};

#[derive(Clone, Debug, Default)]
pub(crate) struct Charge {
    pub reference: String,
    pub money: Money,
    /// The refunds that the sale has requested.
    pub refunds: Vec<Refund>,
    /// The numbers of the refunds that were refused permanently.
    pub refused: BTreeSet<u16>,
    /// The time limit for refunds has passed.
    pub is_too_old: bool,
    /// The refunds that the sale did not request: those made in the dashboard, and reversals.
    pub outside: Vec<OutsideRefund>,
    pub dispute: Option<Dispute>,
    /// The amount that staff have refunded from their own bank account.
    pub paid_manually: i64,
}

impl Charge {
    pub fn new(reference: &str, money: Money) -> Charge {
        Charge { reference: reference.to_owned(), money, ..Charge::default() }
    }

    /// Returns the amount that the provider still holds. Pending refunds and open disputes have been set aside.
    pub fn balance(&self) -> i64 {
        let outside = |kind| -> i64 {
            self.outside.iter().filter(|it| it.kind == kind && !it.has_failed).map(|it| it.amount).sum()
        };
        let disputed = self.dispute.filter(|it| it.stage != DisputeStage::Won).map_or(0, |it| it.amount);
        // A provider may report a dispute's money a second time, as a reversal.
        let taken_back = disputed.max(outside(OutsideKind::Reversal));
        let refunded: i64 = self.effective_refunds().map(|it| it.amount).sum();
        self.money.amount - refunded - outside(OutsideKind::Refund) - taken_back
    }

    /// Returns the amount that the buyer has paid and not got back.
    pub fn net(&self) -> i64 {
        self.balance() - self.paid_manually
    }

    pub fn has_dispute(&self, stage: DisputeStage) -> bool {
        self.dispute.is_some_and(|it| it.stage == stage)
    }

    /// Returns whether there is a dispute or a refund that the sale did not request.
    pub fn is_changed_outside(&self) -> bool {
        self.dispute.is_some() || !self.outside.is_empty()
    }

    /// Finds a refund by its number, which is its idempotency key.
    pub fn refund(&self, number: u16) -> Option<&Refund> {
        self.refunds.iter().find(|it| it.number == number)
    }

    /// Returns the requested refunds that have not failed.
    pub fn effective_refunds(&self) -> impl Iterator<Item = &Refund> {
        self.refunds.iter().filter(|it| it.state != RefundState::Failed)
    }

    /// Fails the successful refund with the lowest number, and returns that number.
    pub fn fail_refund(&mut self) -> Option<u16> {
        let refund = self.refunds.iter_mut().filter(|it| it.state == RefundState::Done).min_by_key(|it| it.number)?;
        refund.state = RefundState::Failed;
        Some(refund.number)
    }

    pub fn add_outside_refund(&mut self, amount: i64, kind: OutsideKind) {
        let reference = format!("re_{}", self.outside.len());
        self.outside.push(OutsideRefund { reference, amount, kind, has_failed: false });
    }

    /// Returns the charge as the sandbox provider's API reports it.
    pub fn report(&self) -> sandbox::Charge {
        let outside = self.outside.iter().map(|it| sandbox::OutsideRefund {
            id: it.reference.clone(),
            state: if it.has_failed { RefundState::Failed } else { RefundState::Done },
            amount: it.amount,
            overlaps_dispute: it.kind == OutsideKind::Reversal,
            is_reversal: it.kind == OutsideKind::Reversal,
        });
        let dispute = self.dispute.map(|it| sandbox::Dispute {
            state: match it.stage {
                DisputeStage::Open => DisputeState::Open,
                DisputeStage::Won => DisputeState::Won,
                DisputeStage::Lost => DisputeState::Lost,
            },
            amount: it.amount,
            fee: it.fee,
        });
        sandbox::Charge {
            id: self.reference.clone(),
            amount: self.money.amount,
            currency: self.money.currency().to_owned(),
            refunds: self.refunds.clone(),
            dispute,
            outside: outside.collect(),
            ..sandbox::Charge::default()
        }
    }
}
