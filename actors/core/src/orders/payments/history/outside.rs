//! Accounts for refunds made outside the sale, such as in the payment provider's dashboard, so that a buyer is not
//! refunded twice.
//!
//! Such money is an *advance* to the buyer until it is *offset* against a refund that the sale owes. That refund is
//! then not requested from the provider.

use super::{Dispute, DisputeStage, LostRefund, Refund};
use crate::orders::payments::{Charge, ChargeDisposition};
use crate::price::sum;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OutsideRefunds {
    /// The refunds made at the provider, each with the log time at which it was recorded.
    pub refunds: Vec<(u64, OutsideRefund)>,
    /// The refunds that staff paid from other funds, each with its log time.
    pub manual: Vec<(u64, OutsideRefund)>,
    /// Refund requests that were withdrawn. If the provider executes one anyway, it becomes an advance.
    pub withdrawn: Vec<Refund>,
    /// The amount that has been offset so far.
    pub offset: i64,
    /// The part of the disputed amount that was counted as a refund first.
    pub of_dispute: i64,
    /// The money of a lost dispute that came back, because it was won after all.
    pub reinstated: i64,
    /// The dispute was lost in part and the sale stands, so its money counts as one of these refunds.
    pub includes_dispute: bool,
    /// Those of `withdrawn` that the sale had requested in a part of the log that is lost.
    pub lost: Vec<LostRefund>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutsideRefund {
    /// The provider's ID for it, or the reference that staff gave.
    pub reference: String,
    pub amount: i64,
    pub kind: OutsideKind,
    /// A failure is final. A pending refund counts as made, because the provider has set its money aside.
    pub has_failed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutsideKind {
    Refund,
    /// The provider took the money back. If the charge has a dispute, this is that dispute's money.
    Reversal,
    /// The provider gave no kind. It is a lost dispute's money if it matches the disputed amount, and otherwise a
    /// refund.
    Unspecified,
    /// Staff recorded it, and the provider has not reported it.
    Recorded,
}

stored!(OutsideRefunds: [490: 1 includes_dispute, 2 lost] refunds manual withdrawn offset of_dispute reinstated);
stored!(OutsideRefund: reference amount kind has_failed);
stored!(OutsideKind: 1 Refund, 2 Reversal, 3 Unspecified, 4 Recorded);

static NONE: OutsideRefunds = OutsideRefunds {
    refunds: Vec::new(),
    manual: Vec::new(),
    withdrawn: Vec::new(),
    offset: 0,
    of_dispute: 0,
    reinstated: 0,
    includes_dispute: false,
    lost: Vec::new(),
};

impl OutsideRefunds {
    /// Returns the sum of the outside refunds that the provider itself has reported.
    pub fn reported(&self) -> i64 {
        let reported = self.effective().filter(|it| it.kind != OutsideKind::Recorded);
        sum(reported.map(|it| it.amount))
    }

    /// Makes room for a provider's report. It replaces what staff have recorded, however that is split.
    pub(super) fn replace_recorded(&mut self, amount: i64) {
        let mut left = amount;
        for (_, refund) in self.refunds.iter_mut().filter(|(_, it)| it.kind == OutsideKind::Recorded) {
            let part = left.min(refund.amount);
            refund.amount = refund.amount.saturating_sub(part);
            left = left.saturating_sub(part);
        }
        self.refunds.retain(|(_, it)| it.amount > 0);
    }

    fn effective(&self) -> impl Iterator<Item = &OutsideRefund> {
        self.refunds.iter().map(|(_, refund)| refund).filter(|refund| !refund.has_failed)
    }
}

impl Charge {
    pub fn outside_refunds(&self) -> &OutsideRefunds {
        self.history.as_ref().and_then(|it| it.outside.as_deref()).unwrap_or(&NONE)
    }

    pub fn outside_refunds_mut(&mut self) -> &mut OutsideRefunds {
        self.history.get_or_insert_default().outside.get_or_insert_default()
    }

    /// Returns the money that is reported both as a dispute and as a refund.
    pub fn overlap(&self) -> i64 {
        let Some(dispute) = self.dispute().filter(|it| it.stage != DisputeStage::Won) else {
            return 0;
        };
        let refunds = self.outside_refunds().effective();
        let unspecified = refunds.filter(|it| it.kind == OutsideKind::Unspecified);
        let total = sum(unspecified.map(|it| it.amount));
        // A reversal is always the dispute's money. An unspecified refund is too if the dispute was lost, and either
        // its own amount or the sum of all unspecified refunds equals the disputed amount.
        let refunds = self.outside_refunds().effective();
        let same = refunds.filter(|it| match it.kind {
            OutsideKind::Reversal => true,
            OutsideKind::Unspecified => {
                dispute.stage == DisputeStage::Lost && [it.amount, total].contains(&dispute.amount)
            }
            OutsideKind::Refund | OutsideKind::Recorded => false,
        });
        sum(same.map(|it| it.amount)).min(dispute.amount)
    }

    /// Returns the part of `overlap` that was reported as a dispute first, and so does not count as a refund.
    fn counted_by_dispute(&self) -> i64 {
        self.overlap().saturating_sub(self.outside_refunds().of_dispute)
    }

    /// Returns the disputed amount, less what is counted as a refund.
    pub fn disputed(&self) -> i64 {
        if self.is_lost_in_part() { 0 } else { self.dispute_beyond_refunds() }
    }

    /// Returns the part of the dispute that was not reported as a refund first.
    fn dispute_beyond_refunds(&self) -> i64 {
        self.dispute().map_or(0, |it| it.amount.saturating_sub(self.outside_refunds().of_dispute))
    }

    /// Returns whether a lost dispute counts as a partial refund. The rest of the charge still pays for its tickets.
    pub fn is_lost_in_part(&self) -> bool {
        self.outside_refunds().includes_dispute
    }

    /// Stores a lost dispute as an advance, which first replaces the refunds that are still owed.
    pub fn lose_in_part(&mut self, dispute: Dispute, at_ms: u64) {
        self.set_dispute(dispute);
        self.outside_refunds_mut().includes_dispute = true;
        self.offset_any_owed(at_ms);
    }

    /// Stores a dispute, without counting money twice that is also reported as a refund. Winning it undoes its
    /// reversals.
    pub(super) fn set_dispute(&mut self, dispute: Dispute) {
        let counted = self.counted_by_dispute();
        self.history.get_or_insert_default().dispute = Some(dispute);
        if self.outside_refunds().refunds.is_empty() {
            return;
        }
        let overlap = self.overlap();
        let outside = self.outside_refunds_mut();
        // Money stays counted as whatever was reported first. If 100 overlap and the dispute already counted 30, the
        // other 70 remain a refund.
        outside.of_dispute = overlap.saturating_sub(counted.max(0)).max(0);
        if dispute.stage == DisputeStage::Won {
            for (_, refund) in &mut outside.refunds {
                refund.has_failed |= refund.kind == OutsideKind::Reversal;
            }
        }
    }

    /// Prepares for a new dispute that is still open, which the refunds reported so far therefore did not settle.
    pub fn separate_earlier_refunds(&mut self) {
        let outside = self.history.as_mut().and_then(|it| it.outside.as_deref_mut());
        for (_, refund) in outside.into_iter().flat_map(|it| &mut it.refunds) {
            if refund.kind == OutsideKind::Unspecified {
                refund.kind = OutsideKind::Refund;
            }
        }
    }

    pub(super) fn refunded_outside(&self) -> i64 {
        let outside = self.outside_refunds();
        let executed = outside.withdrawn.iter().filter(|it| it.is_done);
        let late = executed.map(|it| it.amount);
        let dispute = self.is_lost_in_part().then(|| self.dispute_beyond_refunds());
        sum(outside.effective().map(|it| it.amount).chain(late).chain(dispute))
            .saturating_sub(self.counted_by_dispute())
    }

    /// Returns the part of `refunded` that did not go through the provider.
    pub fn refunded_manually(&self) -> i64 {
        let manual = &self.outside_refunds().manual;
        sum(manual.iter().map(|(_, it)| it.amount))
    }

    /// Returns the refunds that were settled without asking the provider.
    pub(super) fn settled_otherwise(&self) -> i64 {
        let offset = self.outside_refunds().offset;
        offset.saturating_add(self.refunded_manually())
    }

    /// Returns the outside refunds that are not offset yet. This is negative only within a command, after an offset
    /// refund has failed.
    pub fn advance(&self) -> i64 {
        self.refunded_outside().saturating_sub(self.outside_refunds().offset)
    }

    /// Returns the unrefunded amount of a charge whose disposition is unmatched, unless a dispute took it.
    pub fn unmatched(&self) -> i64 {
        if self.disposition != ChargeDisposition::Unmatched || self.is_lost() {
            return 0;
        }
        self.money.amount.saturating_sub(self.advance())
    }

    /// Covers as much of a refund as possible by the advance, and returns the rest.
    pub fn offset(&mut self, amount: i64) -> i64 {
        let covered = amount.min(self.advance());
        if covered <= 0 {
            return amount;
        }
        let outside = self.outside_refunds_mut();
        outside.offset = outside.offset.saturating_add(covered);
        amount.saturating_sub(covered)
    }

    /// Ends a negative advance, and returns the money that is owed again.
    pub(super) fn undo_offset(&mut self) -> i64 {
        let missing = self.advance().saturating_neg();
        self.outside_refunds_mut().offset = self.refunded_outside();
        let lost = if self.is_lost() { self.disputed() } else { 0 };
        missing.min(self.money.amount.saturating_sub(sum([lost, self.settled(), self.owed()])))
    }

    /// Stops asking for a refund. Its number is never used again, so the amount under a number never changes.
    pub fn withdraw(&mut self, refund: Refund) {
        self.next_refund_number = self.next_refund_number.max(refund.number.saturating_add(1));
        self.take_stop(refund.number);
        self.remove_part(refund.number);
        self.outside_refunds_mut().withdrawn.push(refund);
    }

    /// Removes a partial refund, so that stale webhooks about it are ignored.
    pub fn remove_part(&mut self, number: u16) {
        self.history.get_or_insert_default().parts.retain(|it| it.number != number);
    }

    /// Stores an outside refund, and returns whether anything changed.
    pub fn record_outside(&mut self, refund: &OutsideRefund, at_ms: u64) -> bool {
        let is_recorded = |it: &OutsideRefund| it.kind == OutsideKind::Recorded;
        let counted = self.counted_by_dispute();
        let outside = self.outside_refunds_mut();
        let is_same = |it: &OutsideRefund| !it.reference.is_empty() && it.reference == refund.reference;
        let index = outside.refunds.iter().position(|(_, it)| is_same(it));
        let Some((_, existing)) = index.and_then(|at| outside.refunds.get_mut(at)) else {
            if matches!(refund.kind, OutsideKind::Refund | OutsideKind::Unspecified) && !refund.has_failed {
                outside.replace_recorded(refund.amount);
            }
            outside.refunds.push((at_ms, refund.clone()));
            return !refund.has_failed;
        };
        // The reference is known, so merge the update into its entry.
        let before = existing.clone();
        if is_recorded(existing) && !is_recorded(refund) {
            existing.clone_from(refund);
        }
        if refund.kind == OutsideKind::Reversal {
            existing.kind = refund.kind;
        }
        existing.has_failed |= refund.has_failed;
        let has_changed = *existing != before;
        // It was counted as a refund before it turned out to be the money of an open dispute.
        if self.is_disputed() && !refund.has_failed {
            self.outside_refunds_mut().of_dispute = self.overlap().saturating_sub(counted);
        }
        has_changed
    }

    /// Offsets the advance against the refunds that are owed.
    ///
    /// The provider may have accepted a refund without saying so yet, and offsetting that one would pay the buyer
    /// twice. A refund is therefore only replaced if it has *stopped* (is no longer retried, and waits for staff),
    /// exceeds what is left of the charge, or matches the advance exactly (alone, or with all other owed refunds).
    pub fn offset_owed(&mut self, at_ms: u64) {
        self.offset_refunds(false, at_ms);
    }

    /// Works like `offset_owed`, but accepts the risk and may replace any owed refund.
    pub fn offset_any_owed(&mut self, at_ms: u64) {
        self.offset_refunds(true, at_ms);
    }

    fn offset_refunds(&mut self, replaces_any: bool, at_ms: u64) {
        let advance = self.advance();
        if advance < 0 {
            // An outside refund has failed after it was offset. Owe that money again, and leave it to staff.
            let amount = self.undo_offset();
            self.add_stopped_refund(amount, "a refund that was made outside Onsale has failed or was undone", at_ms);
        }
        // An unmatched charge that was fully refunded outside needs no review. The loop below settles it.
        if self.disposition == ChargeDisposition::Unmatched && advance >= self.money.amount {
            self.disposition = ChargeDisposition::Owed;
        }
        let refundable = sum([self.money.amount, self.refunded_manually()]).saturating_sub(self.refunded());
        let replaces_all = replaces_any || advance == self.owed();
        let mut owed = Vec::from_iter(self.refunds().filter(|it| !it.is_done));
        // Visit exact matches first, then stopped refunds, then the newest.
        owed.sort_by_key(|it| (it.amount == advance, self.is_stopped(it), it.number));
        for refund in owed.into_iter().rev() {
            let may_replace =
                replaces_all || self.is_stopped(&refund) || refund.amount > refundable || refund.amount == advance;
            if may_replace && self.advance() > 0 {
                // The rest of a stopped refund stays stopped. The exception is a refund that was too large for the
                // charge: its smaller rest can go ahead, unless staff have already refunded some money by hand.
                let stop = self
                    .take_stop(refund.number)
                    .filter(|_| refund.amount <= refundable || self.refunded_manually() > 0);
                let rest = self.offset(refund.amount);
                self.replace(refund, rest, stop, at_ms);
            }
        }
    }
}
