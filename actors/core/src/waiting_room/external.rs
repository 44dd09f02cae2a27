//! Tracks visitors whom a partner's own waiting room admitted with a signed token. Counting their tickets here ensures
//! that a token buys no more than it allows, whichever node it is presented to.
//!
//! These visitors never joined this room, so they appear in no lane and in no evidence.
//!
//! `planted` switches on a deliberate bug for mutation tests.

use std::collections::{BTreeMap, BTreeSet};

use crate::bugs::{Bug, planted};
use crate::ids::{PartnerId, VisitorId};
use crate::rejection::PassFault;
use crate::waiting_room::Refusal;

/// The claims of a partner's token. Its signature was verified before the command was proposed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Token {
    pub ends_ms: u64,
    pub tickets: u16,
}

/// Tokens with a longer lifetime are rejected, so that their usage need not be stored indefinitely.
pub const TOKEN_TTL_MAX_MS: u64 = 86_400_000;

/// The tickets held or bought with each unexpired token.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct TokenUsage {
    /// The expiry time and ticket count of each visitor.
    taken: BTreeMap<(PartnerId, VisitorId), (u64, u16)>,
    /// The same entries, ordered by expiry.
    expiries: BTreeSet<(u64, PartnerId, VisitorId)>,
}

/// The stored form of one visitor's token usage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TokenUsageState {
    pub partner: PartnerId,
    pub visitor: VisitorId,
    pub ends_ms: u64,
    pub taken: u16,
}

impl TokenUsage {
    pub(super) fn check(
        &self,
        visitor: VisitorId,
        partner: PartnerId,
        token: Token,
        tickets: u32,
        now_ms: u64,
    ) -> Result<(), Refusal> {
        if token.ends_ms <= now_ms {
            return Err(Refusal::PassExpired);
        }
        if token.ends_ms > now_ms.saturating_add(TOKEN_TTL_MAX_MS) {
            return Err(Refusal::PassInvalid(PassFault::LivesTooLong));
        }
        let entry = self.taken.get(&(partner, visitor));
        let taken = entry.map_or(0, |(_, taken)| *taken);
        let left = token.tickets.saturating_sub(taken);
        if tickets <= u32::from(left) { Ok(()) } else { Err(Refusal::PassSpent { left }) }
    }

    pub(super) fn has_taken(&self, visitor: VisitorId, partner: PartnerId) -> bool {
        self.taken.contains_key(&(partner, visitor))
    }

    pub(super) fn take(&mut self, visitor: VisitorId, partner: PartnerId, token: Token, tickets: u32) {
        if planted(Bug::TokenUnspent) {
            return;
        }
        let tickets = u16::try_from(tickets).unwrap_or(u16::MAX);
        let (ends_ms, taken) = self.taken.entry((partner, visitor)).or_insert((0, 0));
        self.expiries.remove(&(*ends_ms, partner, visitor));
        *ends_ms = (*ends_ms).max(token.ends_ms);
        self.expiries.insert((*ends_ms, partner, visitor));
        *taken = taken.saturating_add(tickets);
    }

    /// Credits unpaid tickets back to a token. Returns `false` if the visitor has not used one.
    pub(super) fn credit(&mut self, visitor: VisitorId, partner: PartnerId, tickets: u32) -> bool {
        let tickets = u16::try_from(tickets).unwrap_or(u16::MAX);
        match self.taken.get_mut(&(partner, visitor)) {
            Some((_, taken)) => {
                *taken = taken.saturating_sub(tickets);
                true
            }
            None => false,
        }
    }

    /// Drops the usage of expired tokens, which are no longer accepted anyway.
    pub(super) fn expire(&mut self, now_ms: u64) {
        while let Some(&(ends_ms, partner, visitor)) = self.expiries.first()
            && ends_ms <= now_ms
        {
            self.expiries.pop_first();
            self.taken.remove(&(partner, visitor));
        }
    }

    pub(super) fn next_expiry_ms(&self) -> Option<u64> {
        self.expiries.first().map(|(ends_ms, ..)| *ends_ms)
    }

    pub(super) fn export(&self) -> Vec<TokenUsageState> {
        let entries = self.taken.iter();
        entries
            .map(|(&(partner, visitor), &(ends_ms, taken))| TokenUsageState { partner, visitor, ends_ms, taken })
            .collect()
    }

    /// Returns `None` if the list is unsorted or has duplicates.
    pub(super) fn restore(states: &[TokenUsageState]) -> Option<TokenUsage> {
        let key = |state: &TokenUsageState| (state.partner, state.visitor);
        if !states.is_sorted_by(|a, b| key(a) < key(b)) {
            return None;
        }
        let mut usage = TokenUsage::default();
        for state in states {
            let TokenUsageState { partner, visitor, ends_ms, taken } = *state;
            usage.taken.insert((partner, visitor), (ends_ms, taken));
            usage.expiries.insert((ends_ms, partner, visitor));
        }
        Some(usage)
    }
}
