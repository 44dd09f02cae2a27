//! `JoinWaitlist`: subscribes a person to one message when tickets are available again. An event with a waiting room
//! uses its queue instead.
//!
//! In each *round*, `SweepOrders` notifies as many parties as there are tickets for, oldest first. The next round waits
//! for `HEAD_START_MS`, to give them time to buy.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::ids::{ChannelId, PartnerId};
use onsale_core::rejection::{Phase, Rejection};

use crate::command::Request;
use crate::command::service::{CommandResult, check_len, success};
use crate::exchanges::waitlist::HEAD_START_MS;
use crate::orders::TicketIndexKey;
use crate::orders::vault::{Envelope, Origin, Vault};
use crate::sale::Sale;
use crate::sale::after_sale::ROWS_MAX;

/// The oldest entries that one round considers.
const ROUND_MAX: usize = 2_000;
/// The most entries examined when counting resale offers.
const SEARCH_MAX: usize = 100;

impl Sale {
    pub(crate) fn join_waitlist(&mut self, request: &Request<'_>, contact: &Arc<Envelope>, party: u8) -> CommandResult {
        self.check_waitlist_open(contact)?;
        let origin = Origin::Waitlist { channel: request.channel, party: party.max(1) };
        let existing = self.vault.waitlist_entry(request.partner, contact);
        if existing.is_none() {
            check_len(self.vault.waitlist().len(), ROWS_MAX)?;
        }

        self.checks_passed = true;
        match existing {
            Some(number) => self.vault.change_waitlisted(number, origin),
            None => _ = self.store_envelope(request.partner, origin, contact),
        }
        success()
    }

    pub(crate) fn check_waitlist_open(&self, contact: &Envelope) -> Result<(), Rejection> {
        self.vault.check_new(contact)?;
        if self.room.is_some() {
            return Err(Rejection::QueueRequired);
        }
        let phase = self.online_phase_at(self.now_ms);
        // An announced event may still get a waiting room.
        if matches!(phase, Phase::Announced | Phase::Closed) {
            return Err(Rejection::NotOnSale { phase });
        }
        Ok(())
    }

    /// Returns whether somebody on the waiting list may still be notified.
    #[inline]
    pub(crate) fn has_waitlist(&self) -> bool {
        !self.vault.waitlist().is_empty()
            && self.online_phase_at(self.now_ms) != Phase::Closed
            && !self.is_event_cancelled()
    }

    /// Returns the vault entries of the parties to notify now. A party that is too large is skipped but keeps its
    /// position.
    pub(crate) fn waitlist_round(&self, now_ms: u64) -> Vec<u32> {
        if !self.has_waitlist()
            || now_ms < self.after_sale_header().waitlist_next_ms
            || self.online_phase_at(now_ms) != Phase::Open
        {
            return Vec::new();
        }
        let mut available = BTreeMap::<ChannelId, u32>::new();
        // `covered` counts the tickets wanted by the parties chosen so far. With 5 tickets and parties of 4, 2 and 1,
        // the first and third are notified.
        let (mut round, mut covered) = (Vec::new(), 0_u32);
        for number in self.vault.waitlist().iter().take(ROUND_MAX) {
            let Some(Origin::Waitlist { channel, party }) = self.vault.get(*number).map(|entry| entry.origin) else {
                continue;
            };
            let available = *available.entry(channel).or_insert_with(|| {
                let resale = self.resale_count(channel, now_ms);
                self.tickets_for(channel, now_ms).saturating_add(resale)
            });
            let needed = covered.saturating_add(party.into());
            if needed <= available {
                covered = needed;
                round.push(*number);
            }
        }
        round
    }

    /// Returns the tickets that a channel can sell now, without add-ons.
    fn tickets_for(&self, channel: ChannelId, now_ms: u64) -> u32 {
        let (sections, add_ons) = (self.availability(channel, None, now_ms), self.catalogue().add_ons());
        let admission = sections.iter().filter(|it| add_ons.iter().all(|spot| spot.section != Some(it.section)));
        let tickets = admission.map(|it| it.tickets).reduce(u32::saturating_add);
        // An event without inventory rules lists no sections, so use its total.
        tickets.unwrap_or_else(|| self.tickets_left(now_ms).0).min(self.seating.quota_left(channel))
    }

    fn resale_count(&self, channel: ChannelId, now_ms: u64) -> u32 {
        let offered = self.tickets_indexed_under(TicketIndexKey::Offered, Default::default()).take(SEARCH_MAX);
        let tickets = offered
            .filter(|number| !self.has_pending_resale(*number, now_ms) && self.resale_turn(*number).is_none())
            .filter_map(|number| self.ticket(number).ok());
        tickets.filter(|ticket| self.check_resellable(ticket, Some(channel), now_ms).is_ok()).count() as u32
    }

    pub(crate) fn notify_waitlist(&mut self) {
        let until_ms = self.now_ms.saturating_add(HEAD_START_MS);
        for number in self.waitlist_round(self.now_ms) {
            // There are no visitor numbers without a waiting room, so the vault entry's number serves as one.
            let origin = Origin::Visitor { number, is_waitlisted: true };
            self.vault.change_waitlisted(number, origin);
            self.notify_visitor(number, until_ms);
            self.after_sale.header.waitlist_next_ms = until_ms;
        }
    }
}

impl Vault {
    fn waitlist_entry(&self, partner: PartnerId, contact: &Envelope) -> Option<u32> {
        let mut entries = self.with_same_addresses(partner, contact);
        entries.find(|(_, entry)| matches!(entry.origin, Origin::Waitlist { .. })).map(|(number, _)| number)
    }
}
