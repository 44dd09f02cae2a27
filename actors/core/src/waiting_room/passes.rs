//! A *pass* lets an admitted visitor hold a limited number of tickets until it expires. This file charges holds to
//! passes, credits unpaid tickets back, and expires passes.

use crate::ids::{PartnerId, VisitorId};
use crate::rejection::PassFault;
use crate::waiting_room::visitors::Visitor;
use crate::waiting_room::{Refusal, Token, VisitorPhase, WaitingRoom};

/// The averaging window of `recent_rate`.
const RECENT_MS: u64 = 30_000;
/// The shortest window of `resume_rate`, so that one large admission does not count as a rate.
const RESUME_MIN_MS: u64 = 2_000;
/// The number of used passes that show whether visitors keep to their party size.
const PARTIES_MIN: u64 = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pass {
    pub(super) ends_ms: u64,
    pub spent: u16,
}

impl WaitingRoom {
    /// Discards stale entries at the front of the expiry queue, so that it starts with an active pass.
    pub(super) fn drop_stale_expiries(&mut self) {
        while let Some((_, number)) = self.expiries.front()
            && !self.passes.contains_key(number)
        {
            self.expiries.pop_front();
        }
    }

    /// Returns the recent admission rate, in thousandths of a visitor per second.
    pub fn recent_rate(&self, now_ms: u64) -> u64 {
        let lifetime_ms = u64::from(self.plan.pass_ttl_ms);
        // Only expiry times are stored. A pass issued after `now - RECENT_MS` expires after that time plus its
        // lifetime.
        let since = now_ms.saturating_add(lifetime_ms).saturating_sub(RECENT_MS);
        let admitted = self.count_expiring_after(since);
        // Convert from visitors per millisecond to thousandths of a visitor per second.
        admitted.saturating_mul(1_000_000).checked_div(RECENT_MS).unwrap_or(0)
    }

    /// Returns the rate at which a new leader resumes: `recent_rate`, without the time before the first active pass.
    pub fn resume_rate(&self, now_ms: u64) -> u64 {
        let ends_ms = now_ms.saturating_add(self.plan.pass_ttl_ms.into());
        let first = self.expiries.front();
        let age_ms = first.map_or(RECENT_MS, |(first_ms, _)| ends_ms.saturating_sub(*first_ms));
        self.recent_rate(now_ms)
            .saturating_mul(RECENT_MS)
            .checked_div(age_ms.clamp(RESUME_MIN_MS, RECENT_MS))
            .unwrap_or(0)
    }

    /// Estimates the tickets that choosing visitors will leave on their passes, because their parties are smaller.
    ///
    /// They are expected to exceed their party size as much as earlier visitors did. The estimate is 0 until most passes
    /// have been used, because the first buyers may all be bots.
    pub fn unwanted_tickets(&self, now_ms: u64) -> u64 {
        let unused = self.visitor_counts.active;
        if (self.passes.len() as u64).saturating_sub(unused) < unused.max(PARTIES_MIN) {
            return 0;
        }
        let (limit, since) = (self.plan.pass_tickets, self.choosing_expiry_ms(now_ms));
        // All three count tickets beyond the party size.
        let (mut allowed, mut left, mut undecided) = (0_u64, 0_u64, 0_u64);
        for (number, pass) in &self.passes {
            let party = self.visitors.get(*number).map_or(limit, |it| it.party.into());
            let extra = u64::from(limit.saturating_sub(party));
            if pass.spent > 0 {
                allowed = allowed.saturating_add(extra);
                left = left.saturating_add(limit.saturating_sub(pass.spent.max(party)).into());
            } else if pass.ends_ms > since {
                undecided = undecided.saturating_add(extra);
            }
        }
        undecided.saturating_mul(left).checked_div(allowed).unwrap_or(0)
    }

    /// Counts the visitors who were admitted so recently that they may still be choosing seats.
    pub fn recently_admitted(&self, now_ms: u64) -> u64 {
        self.count_expiring_after(self.choosing_expiry_ms(now_ms))
    }

    /// Returns the expiry of a pass whose time to choose ends now.
    fn choosing_expiry_ms(&self, now_ms: u64) -> u64 {
        let lifetime_ms = self.plan.pass_ttl_ms;
        let ends_ms = now_ms.saturating_add(lifetime_ms.into());
        ends_ms.saturating_sub(super::pace::choosing_ms(lifetime_ms))
    }

    /// Counts the passes that expire after a time, and so were issued less than one pass lifetime before it.
    fn count_expiring_after(&self, at_ms: u64) -> u64 {
        // Passes expire in the order they were issued, so the queue is sorted.
        let earlier = self.expiries.partition_point(|(ends_ms, _)| *ends_ms <= at_ms);
        self.expiries.len().saturating_sub(earlier) as u64
    }

    /// Makes every pass last for at least this much longer, up to half its lifetime. With more, it would look like a
    /// recent admission.
    pub fn keep_passes(&mut self, for_ms: u64, now_ms: u64) {
        let until_ms = self.kept_until_ms(for_ms, now_ms);
        for (ends_ms, number) in self.expiries.iter_mut().take_while(|(ends_ms, _)| *ends_ms < until_ms) {
            *ends_ms = until_ms;
            if let Some(pass) = self.passes.get_mut(number) {
                pass.ends_ms = until_ms;
            }
        }
    }

    /// Returns whether `KeepPasses` would extend a pass.
    pub fn has_pass_to_keep(&self, for_ms: u64, now_ms: u64) -> bool {
        self.expiries.front().is_some_and(|(ends_ms, _)| *ends_ms < self.kept_until_ms(for_ms, now_ms))
    }

    fn kept_until_ms(&self, for_ms: u64, now_ms: u64) -> u64 {
        now_ms.saturating_add(for_ms.min(u64::from(self.plan.pass_ttl_ms >> 1)))
    }

    pub fn check_pass(&self, visitor: VisitorId, partner: PartnerId, tickets: u32) -> Result<(), Refusal> {
        let (number, entry) = self.visitors.find(visitor, partner).ok_or(Refusal::NotAdmitted)?;
        match entry.phase() {
            VisitorPhase::Removed => return Err(self.removal_of(number)),
            VisitorPhase::Waiting | VisitorPhase::Left => return Err(Refusal::NotAdmitted),
            VisitorPhase::Admitted | VisitorPhase::Served | VisitorPhase::Expired => {}
        }
        if entry.partner != partner {
            return Err(Refusal::ElsewhereAlready);
        }
        let pass = self.passes.get(&number).ok_or(Refusal::PassExpired)?;
        if self.external.has_taken(visitor, partner) {
            return Err(Refusal::PassInvalid(PassFault::AnotherPassUsed));
        }
        let left = self.plan.pass_tickets.saturating_sub(pass.spent);
        if tickets <= u32::from(left) { Ok(()) } else { Err(Refusal::PassSpent { left }) }
    }

    /// Checks that this many more tickets do not exceed the party with which an admitted visitor joined.
    pub fn check_party(&self, visitor: VisitorId, partner: PartnerId, tickets: u32) -> Result<(), Refusal> {
        let (number, entry) = self.visitors.find(visitor, partner).ok_or(Refusal::NotAdmitted)?;
        let left = u16::from(entry.party).saturating_sub(self.passes.get(&number).map_or(0, |it| it.spent));
        if tickets <= u32::from(left) { Ok(()) } else { Err(Refusal::PassSpent { left }) }
    }

    /// Works like `check_pass` for a token from a partner's own waiting room.
    pub fn check_external_token(
        &self,
        visitor: VisitorId,
        partner: PartnerId,
        token: Token,
        tickets: u32,
        now_ms: u64,
    ) -> Result<(), Refusal> {
        // A visitor cannot use both a pass and a token, or released seats could be credited to the wrong one.
        let has_pass = |(number, entry): (u32, &Visitor)| entry.partner == partner && self.passes.contains_key(&number);
        if self.visitors.find(visitor, partner).is_some_and(has_pass) {
            return Err(Refusal::PassInvalid(PassFault::AnotherPassUsed));
        }
        self.external.check(visitor, partner, token, tickets, now_ms)
    }

    pub fn spend_external_token(&mut self, visitor: VisitorId, partner: PartnerId, token: Token, tickets: u32) {
        self.external.take(visitor, partner, token, tickets);
    }

    /// Charges tickets to a visitor's pass. The caller must have checked `check_pass`.
    pub fn spend(&mut self, visitor: VisitorId, partner: PartnerId, tickets: u32) {
        let tickets = u16::try_from(tickets).unwrap_or(u16::MAX);
        let Some((number, _)) = self.visitors.find(visitor, partner) else {
            return;
        };
        let Some(pass) = self.passes.get_mut(&number) else {
            return;
        };
        // `active` counts the passes with no tickets charged, so the first charge removes this one.
        if pass.spent == 0 && tickets > 0 {
            self.visitor_counts.active = self.visitor_counts.active.saturating_sub(1);
        }
        pass.spent = pass.spent.saturating_add(tickets);
    }

    /// Credits unpaid tickets back to a visitor's token or pass, unless it has expired.
    pub fn credit_tickets(&mut self, visitor: VisitorId, partner: PartnerId, tickets: u32) {
        if self.external.credit(visitor, partner, tickets) {
            return;
        }
        let tickets = u16::try_from(tickets).unwrap_or(u16::MAX);
        let Some((number, _)) = self.visitors.find(visitor, partner) else {
            return;
        };
        let Some(pass) = self.passes.get_mut(&number) else {
            return;
        };
        // If all its tickets come back, the pass counts as unused again.
        if pass.spent > 0 && pass.spent <= tickets {
            self.visitor_counts.active = self.visitor_counts.active.saturating_add(1);
        }
        pass.spent = pass.spent.saturating_sub(tickets);
    }

    pub(super) fn end_pass(&mut self, number: u32) {
        let Some(pass) = self.passes.remove(&number) else {
            return;
        };
        let phase = if pass.spent == 0 {
            self.visitor_counts.active = self.visitor_counts.active.saturating_sub(1);
            self.visitor_counts.expired = self.visitor_counts.expired.saturating_add(1);
            VisitorPhase::Expired
        } else {
            self.visitor_counts.served = self.visitor_counts.served.saturating_add(1);
            VisitorPhase::Served
        };
        self.visitors.set_phase(number, phase);
    }
}
