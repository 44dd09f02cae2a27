//! A *pass* lets an admitted visitor hold a limited number of tickets until it expires. This file charges holds to
//! passes, credits unpaid tickets back, and expires passes.

use crate::ids::{PartnerId, VisitorId};
use crate::rejection::PassFault;
use crate::waiting_room::visitors::Visitor;
use crate::waiting_room::{Refusal, Token, VisitorPhase, WaitingRoom};

/// The averaging window of `recent_rate`.
const RECENT_MS: u64 = 30_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Pass {
    pub(super) ends_ms: u64,
    pub(super) spent: u16,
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

    /// Returns the recent admission rate, in thousandths of a visitor per second, at which a new leader can resume.
    pub fn recent_rate(&self, now_ms: u64) -> u64 {
        let life_ms = u64::from(self.plan.pass_life_ms);
        let since = now_ms.saturating_add(life_ms).saturating_sub(RECENT_MS);
        // Passes expire in the order they were issued, so the queue is sorted.
        let before = self
            .expiries
            .partition_point(|(ends_ms, _)| *ends_ms <= since);
        let admitted = self.expiries.len().saturating_sub(before) as u64;
        admitted
            .saturating_mul(1_000_000)
            .checked_div(RECENT_MS)
            .unwrap_or(0)
    }

    /// Counts the visitors who were admitted so recently that they may still be choosing seats.
    pub fn let_in_lately(&self, now_ms: u64) -> u64 {
        let life_ms = self.plan.pass_life_ms;
        let ends_ms = now_ms.saturating_add(life_ms.into());
        let since = ends_ms.saturating_sub(super::pace::choosing_ms(life_ms));
        let before = self
            .expiries
            .partition_point(|(ends_ms, _)| *ends_ms <= since);
        self.expiries.len().saturating_sub(before) as u64
    }

    /// Checks that a visitor's pass covers this many more tickets.
    pub fn may_spend(
        &self,
        visitor: VisitorId,
        partner: PartnerId,
        tickets: u32,
    ) -> Result<(), Refusal> {
        let Some((number, entry)) = self.visitors.find(visitor, partner) else {
            return Err(Refusal::NotAdmitted);
        };
        match entry.phase() {
            VisitorPhase::Removed => return Err(self.removal_of(number)),
            VisitorPhase::Waiting | VisitorPhase::Left => return Err(Refusal::NotAdmitted),
            VisitorPhase::Admitted | VisitorPhase::Served | VisitorPhase::Expired => {}
        }
        if entry.partner != partner {
            return Err(Refusal::ElsewhereAlready);
        }
        let Some(pass) = self.passes.get(&number) else {
            return Err(Refusal::PassExpired);
        };
        if self.external.has_taken(visitor, partner) {
            return Err(Refusal::PassInvalid(PassFault::AnotherPassUsed));
        }
        let left = self.plan.pass_tickets.saturating_sub(pass.spent);
        if tickets <= u32::from(left) {
            Ok(())
        } else {
            Err(Refusal::PassSpent { left })
        }
    }

    /// Works like `may_spend` for a token from a partner's own waiting room.
    pub fn may_take_outside(
        &self,
        visitor: VisitorId,
        partner: PartnerId,
        token: Token,
        tickets: u32,
        now_ms: u64,
    ) -> Result<(), Refusal> {
        // A visitor cannot use both a pass and a token, or released seats could be credited to the wrong one.
        let has_pass = |(number, entry): (u32, &Visitor)| {
            entry.partner == partner && self.passes.contains_key(&number)
        };
        if self.visitors.find(visitor, partner).is_some_and(has_pass) {
            return Err(Refusal::PassInvalid(PassFault::AnotherPassUsed));
        }
        self.external
            .check(visitor, partner, token, tickets, now_ms)
    }

    pub fn take_outside(
        &mut self,
        visitor: VisitorId,
        partner: PartnerId,
        token: Token,
        tickets: u32,
    ) {
        self.external.take(visitor, partner, token, tickets);
    }

    /// Charges tickets to a visitor's pass. The caller must have checked `may_spend`.
    pub fn spend(&mut self, visitor: VisitorId, partner: PartnerId, tickets: u32) {
        let tickets = u16::try_from(tickets).unwrap_or(u16::MAX);
        let Some((number, _)) = self.visitors.find(visitor, partner) else {
            return;
        };
        let Some(pass) = self.passes.get_mut(&number) else {
            return;
        };
        if pass.spent == 0 && tickets > 0 {
            self.census.at_the_desk = self.census.at_the_desk.saturating_sub(1);
        }
        pass.spent = pass.spent.saturating_add(tickets);
    }

    /// Credits unpaid tickets back to a visitor's token or pass, unless it has expired.
    pub fn give_back(&mut self, visitor: VisitorId, partner: PartnerId, tickets: u32) {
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
        if pass.spent > 0 && pass.spent <= tickets {
            self.census.at_the_desk = self.census.at_the_desk.saturating_add(1);
        }
        pass.spent = pass.spent.saturating_sub(tickets);
    }

    pub(super) fn end_pass(&mut self, number: u32) {
        let Some(pass) = self.passes.remove(&number) else {
            return;
        };
        let phase = match pass.spent {
            0 => {
                self.census.at_the_desk = self.census.at_the_desk.saturating_sub(1);
                self.census.expired = self.census.expired.saturating_add(1);
                VisitorPhase::Expired
            }
            _ => {
                self.census.served = self.census.served.saturating_add(1);
                VisitorPhase::Served
            }
        };
        self.visitors.set_phase(number, phase);
    }
}
