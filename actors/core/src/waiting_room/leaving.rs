//! Takes visitors out of the waiting room when they leave or an operator removes them. Both are recorded in the
//! published evidence from which anyone can verify the queue.
//!
//! `planted` switches on a deliberate bug for mutation tests.

use super::visitors::{KeyMatch, Visitor};
use super::{Reason, Refusal, Removal, VisitorPhase, WaitingRoom};
use crate::bugs::{Bug, planted};
use crate::ids::{PartnerId, VisitorId};

impl WaitingRoom {
    /// Removes a visitor at their own request. Does nothing if their pass has already ended.
    pub fn leave(&mut self, visitor: VisitorId, partner: PartnerId, now_ms: u64) -> Result<(), Refusal> {
        self.remove_with_reason(visitor, partner, Reason::Left, now_ms)
    }

    /// Records that a visitor whose pass has ended has left, so that they can join again.
    pub fn depart(&mut self, visitor: VisitorId, partner: PartnerId, at_ms: u64) {
        if let Some((number, entry)) = self.visitors.find(visitor, partner)
            && matches!(entry.phase(), VisitorPhase::Served | VisitorPhase::Expired)
            && self.departed.insert(number)
        {
            self.removals.push(Removal { number, at_ms, reason: Reason::Left });
        }
    }

    /// Returns whether the visitor with this number waits or has a pass.
    pub fn is_present(&self, number: u32) -> bool {
        let phase = self.visitors.get(number).map(Visitor::phase);
        matches!(phase, Some(VisitorPhase::Waiting | VisitorPhase::Admitted))
    }

    /// Makes the visitor with this number leave, if they are present.
    pub fn withdraw(&mut self, number: u32, now_ms: u64) {
        let visitor = self.visitors.get(number).copied();
        if let Some(entry) = visitor.filter(|_| self.is_present(number)) {
            let _never_refused = self.leave(entry.id(), entry.partner, now_ms);
        }
    }

    /// Removes a waiting or admitted visitor for breaking a rule. `partner` may be omitted if the key is unambiguous.
    pub fn remove(
        &mut self,
        visitor: VisitorId,
        partner: Option<PartnerId>,
        reason: u32,
        now_ms: u64,
    ) -> Result<(), Refusal> {
        let partner = match (partner, self.visitors.match_key(visitor)) {
            (_, KeyMatch::Missing) => return Err(Refusal::UnknownVisitor),
            (None, KeyMatch::Ambiguous) => return Err(Refusal::SeveralVisitors),
            (None, KeyMatch::Unique(partner)) | (Some(partner), _) => partner,
        };
        self.remove_with_reason(visitor, partner, Reason::Rule(reason), now_ms)
    }

    fn remove_with_reason(
        &mut self,
        visitor: VisitorId,
        partner: PartnerId,
        reason: Reason,
        now_ms: u64,
    ) -> Result<(), Refusal> {
        let (number, entry) = self.visitors.find(visitor, partner).ok_or(Refusal::UnknownVisitor)?;
        if entry.partner != partner {
            return Err(Refusal::ElsewhereAlready);
        }
        let (phase, lane) = (entry.phase(), entry.lane);
        match phase {
            VisitorPhase::Left | VisitorPhase::Served | VisitorPhase::Expired => return Ok(()),
            VisitorPhase::Removed => return Err(self.removal_of(number)),
            VisitorPhase::Waiting => {
                if let Some(lane) = self.lanes.get_mut(usize::from(lane)) {
                    lane.drop_out(number);
                }
                self.visitor_counts.waiting = self.visitor_counts.waiting.saturating_sub(1);
            }
            VisitorPhase::Admitted => {
                let spent = self.passes.remove(&number).map_or(0, |pass| pass.spent);
                if spent == 0 {
                    self.visitor_counts.active = self.visitor_counts.active.saturating_sub(1);
                }
                self.drop_stale_expiries();
            }
        }
        let phase = match reason {
            Reason::Left => {
                self.visitor_counts.left = self.visitor_counts.left.saturating_add(1);
                VisitorPhase::Left
            }
            Reason::Rule(_) => {
                self.visitor_counts.removed = self.visitor_counts.removed.saturating_add(1);
                VisitorPhase::Removed
            }
        };
        self.visitors.set_phase(number, phase);
        if !planted(Bug::RemovalUnrecorded) {
            self.removals.push(Removal { number, at_ms: now_ms, reason });
        }
        Ok(())
    }
}
