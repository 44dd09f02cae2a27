//! Enforces the ticket limit per buyer and the seat quota per sales channel.
//!
//! A channel has a guaranteed minimum (`floor`) and a maximum (`cap`), which default to 0 and unlimited. Seats beyond
//! its floor come from a shared pool: all unblocked seats, minus all floors, minus what the channels already use beyond
//! their floors. The buyer limit counts tickets, whereas a quota counts places: see `LimitUsage`.
//!
//! The counts are derived from holds and orders, and are not stored. Buyers are counted only while the rules or a fair
//! waiting room limit them, because that costs a table access on every hold.

use crate::bugs::{Bug, planted};
use crate::collections::IdTable;
use crate::collections::prefetch::{CacheLines, prefetch_first};
use crate::features::Feature;
use crate::ids::{BuyerId, ChannelId, PartnerId};
use crate::rejection::Rejection;
use crate::rules::{ChannelRules, SaleRules};
use crate::seating::buyer::KeyScope;
use crate::seating::{HoldEntry, LimitUsage, Seating};

#[derive(Clone, Debug)]
pub(crate) struct Usage {
    counts_buyers: bool,
    scope: KeyScope,
    /// Held and sold tickets per person. People with none have no entry.
    buyers: IdTable<u32>,
    /// Held and sold seats, sorted by channel. Entries are never removed.
    channels: Vec<(ChannelId, u32)>,
}

/// The non-zero counts per buyer and per channel.
type SortedUsage = (Vec<(u128, u32)>, Vec<(ChannelId, u32)>);

impl Usage {
    pub(crate) fn new(seed: u64, rules: &SaleRules, level: u32) -> Usage {
        Usage {
            counts_buyers: rules.buyer_limit > 0,
            scope: if !Feature::BuyersPerPartner.is_active_at(level) {
                KeyScope::Legacy
            } else if rules.shared_buyers {
                KeyScope::Shared
            } else {
                KeyScope::Partner { seed }
            },
            buyers: IdTable::new(seed),
            channels: Vec::new(),
        }
    }

    #[inline]
    pub(crate) fn prefetch(&self) {
        prefetch_first(&self.channels);
        if self.counts_buyers {
            self.buyers.prefetch();
        }
    }

    /// Prefetches the entry of a buyer who is about to be counted.
    #[inline]
    pub(crate) fn prefetch_buyer<'a>(&'a self, partner: PartnerId, buyer: BuyerId, lines: &mut CacheLines<'a>) {
        if self.counts_buyers
            && let Some(person) = self.scope.person(partner, buyer)
        {
            self.buyers.prefetch_id(person, lines);
        }
    }

    #[inline]
    pub(super) fn scope(&self) -> KeyScope {
        self.scope
    }

    pub(crate) fn by_channel(&self) -> &[(ChannelId, u32)] {
        &self.channels
    }

    /// Returns the number of held and sold seats across all channels.
    pub(crate) fn total(&self) -> u64 {
        let seats = self.channels.iter().map(|(_, used)| u64::from(*used));
        seats.fold(0, u64::saturating_add)
    }

    #[inline]
    pub(crate) fn add(
        &mut self,
        partner: PartnerId,
        buyer: BuyerId,
        channel: ChannelId,
        LimitUsage { tickets, places }: LimitUsage,
    ) {
        match self.channel_index(channel) {
            Ok(at) => {
                if let Some((_, used)) = self.channels.get_mut(at) {
                    *used = used.saturating_add(places);
                }
            }
            Err(at) => self.channels.insert(at, (channel, places)),
        }
        if !self.counts_buyers || tickets == 0 {
            return;
        }
        let Some(person) = self.scope.person(partner, buyer) else {
            return;
        };
        match self.buyers.get_mut(person) {
            Some(count) => *count = count.saturating_add(tickets),
            None => self.buyers.insert(person, tickets),
        }
    }

    #[inline]
    pub(crate) fn subtract(
        &mut self,
        partner: PartnerId,
        buyer: BuyerId,
        channel: ChannelId,
        LimitUsage { tickets, places }: LimitUsage,
    ) {
        if let Ok(at) = self.channel_index(channel)
            && let Some((_, used)) = self.channels.get_mut(at)
        {
            *used = used.saturating_sub(places);
        }
        if !self.counts_buyers {
            return;
        }
        let Some(person) = self.scope.person(partner, buyer) else {
            return;
        };
        if let Some(count) = self.buyers.get_mut(person) {
            *count = count.saturating_sub(tickets);
            if *count == 0 {
                self.buyers.remove(person);
            }
        }
    }

    pub(crate) fn of_buyer(&self, partner: PartnerId, buyer: BuyerId) -> u32 {
        let person = self.scope.person(partner, buyer);
        let count = person.and_then(|person| self.buyers.get(person));
        count.copied().unwrap_or(0)
    }

    #[inline]
    fn channel_index(&self, channel: ChannelId) -> Result<usize, usize> {
        self.channels.binary_search_by_key(&channel, |(id, _)| *id)
    }

    pub(crate) fn of_channel(&self, channel: ChannelId) -> u32 {
        self.channel_index(channel).ok().and_then(|at| self.channels.get(at)).map_or(0, |(_, used)| *used)
    }

    pub(crate) fn sorted(&self) -> SortedUsage {
        let mut buyers = Vec::from_iter(self.buyers.entries().map(|(id, count)| (id, *count)));
        buyers.sort_unstable();
        let channels = self.channels.iter().filter(|(_, used)| *used > 0);
        (buyers, channels.copied().collect())
    }
}

impl Seating {
    /// Recomputes the usage from the holds and orders.
    pub(crate) fn counted_usage(&self) -> Usage {
        let mut usage = Usage::new(self.hash_seed, &self.rules, self.level);
        usage.counts_buyers |= self.limits_visitors;
        for HoldEntry { hold, .. } in self.holds.iter() {
            usage.add(hold.partner, hold.buyer, hold.channel, self.limit_usage(&hold.seats));
        }
        for sold in self.sold.iter().filter(|sold| !sold.is_returned) {
            usage.add(sold.partner, sold.buyer, sold.channel, self.limit_usage(&sold.seats));
        }
        usage
    }

    /// Returns whether a channel is exempt from the limits on a buyer's tickets.
    pub fn is_corporate(&self, channel: ChannelId) -> bool {
        self.corporate(channel).is_some()
    }

    pub fn recount_usage(&mut self) {
        self.usage = self.counted_usage();
    }

    /// Starts or stops counting buyers for a fair waiting room.
    pub fn limit_visitors(&mut self, limits_visitors: bool) {
        if core::mem::replace(&mut self.limits_visitors, limits_visitors) != limits_visitors {
            self.recount_usage();
        }
    }

    /// Returns the tickets that count against a buyer's limit, or 0 if the event has none.
    pub fn tickets_of_buyer(&self, partner: PartnerId, buyer: BuyerId) -> u32 {
        self.usage.of_buyer(partner, buyer)
    }

    /// Checks that a visitor of a fair room gets no more than `pass_tickets` in all their turns together. The rules'
    /// `buyer_limit` replaces this limit.
    #[inline]
    pub fn check_visitor_limit(
        &self,
        partner: PartnerId,
        channel: ChannelId,
        buyer: BuyerId,
        tickets: u32,
        pass_tickets: u16,
    ) -> Result<(), Rejection> {
        if !self.limits_visitors || self.rules.buyer_limit > 0 || tickets == 0 {
            return Ok(());
        }
        let (limit, already) = (u32::from(pass_tickets), self.usage.of_buyer(partner, buyer));
        if already.saturating_add(tickets) > limit && !self.is_corporate(channel) {
            return Err(Rejection::LimitPerBuyer { limit, already });
        }
        Ok(())
    }

    /// Checks that adding these tickets and places keeps the buyer and the channel within their limits.
    #[inline]
    pub fn check_limits(
        &self,
        partner: PartnerId,
        buyer: BuyerId,
        channel: ChannelId,
        LimitUsage { tickets, places }: LimitUsage,
    ) -> Result<(), Rejection> {
        let limit = self.rules.buyer_limit;
        if limit > 0 {
            let already = self.usage.of_buyer(partner, buyer);
            if already.saturating_add(tickets) > limit && !self.is_corporate(channel) {
                return Err(Rejection::LimitPerBuyer { limit, already });
            }
        }
        if self.rules.channels.is_empty() {
            return Ok(());
        }
        let left = self.quota_left(channel);
        if places > left { Err(Rejection::ChannelQuota { left }) } else { Ok(()) }
    }

    /// Returns the channel's remaining quota, regardless of whether that many seats are available.
    ///
    /// With 100 seats and floors of 30 and 20, 50 are shared. If the first channel uses 40, it has taken 10 of those,
    /// so the second can have its own 20 plus 40, up to its cap.
    pub fn quota_left(&self, channel: ChannelId) -> u32 {
        // The sections of passes and add-ons (`uncounted`) are outside all quotas.
        let uncounted = self.roles.as_ref().map_or(0, |roles| roles.uncounted);
        let [free, held, sold, _blocked] = self.seats.totals.map(u64::from);
        let unblocked = free.saturating_add(held).saturating_add(sold);
        let mut shared = unblocked.saturating_sub(u64::from(uncounted));
        let mut shared_used = 0_u64;
        for ChannelRules { floor, .. } in &self.rules.channels {
            // `planted` is true only when a mutation test switches on that deliberate bug.
            if !planted(Bug::FloorIgnored) {
                shared = shared.saturating_sub(u64::from(*floor));
            }
        }
        for (channel, used) in &self.usage.channels {
            let beyond_floor = used.saturating_sub(self.channel_rules(*channel).floor);
            shared_used = shared_used.saturating_add(u64::from(beyond_floor));
        }
        let ChannelRules { floor, cap, .. } = self.channel_rules(channel);
        let used = self.usage.of_channel(channel);
        let within_floor = u64::from(floor.saturating_sub(used));
        let within_quota = within_floor.saturating_add(shared.saturating_sub(shared_used));
        let within_cap = cap.saturating_sub(used);
        u32::try_from(within_quota).unwrap_or(u32::MAX).min(within_cap)
    }

    fn channel_rules(&self, channel: ChannelId) -> ChannelRules {
        let at = self.rules.channels.binary_search_by_key(&channel, |rules| rules.channel);
        let unlisted = ChannelRules { channel, floor: 0, cap: u32::MAX, hold_ttl_ms: 0 };
        at.ok().and_then(|at| self.rules.channels.get(at)).copied().unwrap_or(unlisted)
    }

    /// Returns the default and the maximum lifetime of a hold in this channel.
    pub(super) fn hold_times(&self, channel: ChannelId) -> (u32, u32) {
        let lifetime_max_ms = self.rules.hold_lifetime_max_ms;
        match self.corporate(channel) {
            Some(terms) => (terms.hold_ms, terms.hold_ms.max(lifetime_max_ms)),
            None => (self.default_ttl_ms(channel), lifetime_max_ms),
        }
    }

    pub fn default_ttl_ms(&self, channel: ChannelId) -> u32 {
        match self.channel_rules(channel).hold_ttl_ms {
            0 => self.rules.hold_ttl_ms,
            ttl_ms => ttl_ms,
        }
    }
}
