//! Who has how many seats: the limit per buyer and the quotas of channels.
//!
//! A quota is a guaranteed floor and a share in the rest. A channel that has `used` seats held and
//! sold may take `q` more if `used + q` is within its cap, and what goes beyond its floor fits into
//! the shared rest: all seats that are not blocked, less all floors, less what all channels have
//! beyond their floors. A channel without rules has floor 0 and no cap.
//!
//! The limit counts tickets and a quota counts places: see `Weight`.
//!
//! The sums are derived from holds and what is sold and not part of the state. Buyers are counted only
//! while the rules limit them, because it costs a table access on every hold. From log level 2 on a buyer
//! is one of a partner's, unless the rules say that all partners share their keys, and whoever has no key
//! is nobody in particular; before it everybody with one key was one person.

use crate::bugs::{Bug, planted};
use crate::features::Feature;
use crate::id_table::IdTable;
use crate::ids::{BuyerId, ChannelId, PartnerId};
use crate::rejection::Rejection;
use crate::rules::{ChannelRules, SaleRules};
use crate::seating::buyer::Whose;
use crate::seating::holds::KeptHold;
use crate::seating::{Seating, Weight};
use crate::warm::{Lines, warm_first};

#[derive(Clone, Debug)]
pub(crate) struct Usage {
    counts_buyers: bool,
    whose: Whose,
    /// Seats held and sold; buyers with none are not there.
    buyers: IdTable<u32>,
    /// Seats held and sold, sorted by channel; a channel once there stays.
    channels: Vec<(ChannelId, u32)>,
}

/// By buyer and by channel, those with no seats left out.
type SortedUsage = (Vec<(u128, u32)>, Vec<(ChannelId, u32)>);

impl Usage {
    pub(crate) fn new(seed: u64, rules: &SaleRules, level: u32) -> Usage {
        Usage {
            counts_buyers: rules.buyer_limit > 0,
            whose: if !Feature::BuyersPerPartner.is_active_at(level) {
                Whose::First
            } else if rules.shared_buyers {
                Whose::All
            } else {
                Whose::Partner { seed }
            },
            buyers: IdTable::new(seed),
            channels: Vec::new(),
        }
    }

    /// See `Sale::warm`.
    #[inline]
    pub(crate) fn warm(&self) {
        warm_first(&self.channels);
        if self.counts_buyers {
            self.buyers.warm();
        }
    }

    /// As `warm`, for a buyer who is about to be counted.
    #[inline]
    pub(crate) fn warm_buyer<'a>(
        &'a self,
        partner: PartnerId,
        buyer: BuyerId,
        lines: &mut Lines<'a>,
    ) {
        if self.counts_buyers
            && let Some(person) = self.whose.person(partner, buyer)
        {
            self.buyers.warm_id(person, lines);
        }
    }

    #[inline]
    pub(super) fn whose(&self) -> Whose {
        self.whose
    }

    pub(crate) fn of_channels(&self) -> &[(ChannelId, u32)] {
        &self.channels
    }

    /// Seats held and sold of all channels.
    pub(crate) fn of_all(&self) -> u64 {
        let seats = self.channels.iter().map(|(_, used)| u64::from(*used));
        seats.fold(0, u64::saturating_add)
    }

    #[inline]
    pub(crate) fn take(
        &mut self,
        partner: PartnerId,
        buyer: BuyerId,
        channel: ChannelId,
        Weight { tickets, places }: Weight,
    ) {
        match self
            .channels
            .binary_search_by_key(&channel, |(channel, _)| *channel)
        {
            Ok(at) => {
                if let Some((_, used)) = self.channels.get_mut(at) {
                    *used = used.saturating_add(places);
                }
            }
            Err(at) => self.channels.insert(at, (channel, places)),
        }
        if !self.counts_buyers {
            return;
        }
        let Some(person) = self.whose.person(partner, buyer) else {
            return;
        };
        match self.buyers.get_mut(person) {
            Some(has) => *has = has.saturating_add(tickets),
            None => self.buyers.insert(person, tickets),
        }
    }

    #[inline]
    pub(crate) fn give_back(
        &mut self,
        partner: PartnerId,
        buyer: BuyerId,
        channel: ChannelId,
        Weight { tickets, places }: Weight,
    ) {
        if let Ok(at) = self
            .channels
            .binary_search_by_key(&channel, |(channel, _)| *channel)
            && let Some((_, used)) = self.channels.get_mut(at)
        {
            *used = used.saturating_sub(places);
        }
        if !self.counts_buyers {
            return;
        }
        let Some(person) = self.whose.person(partner, buyer) else {
            return;
        };
        if let Some(has) = self.buyers.get_mut(person) {
            *has = has.saturating_sub(tickets);
            if *has == 0 {
                self.buyers.remove(person);
            }
        }
    }

    pub(crate) fn of_buyer(&self, partner: PartnerId, buyer: BuyerId) -> u32 {
        let person = self.whose.person(partner, buyer);
        let has = person.and_then(|person| self.buyers.get(person));
        has.copied().unwrap_or(0)
    }

    pub(crate) fn of_channel(&self, channel: ChannelId) -> u32 {
        let at = self
            .channels
            .binary_search_by_key(&channel, |(channel, _)| *channel);
        at.ok()
            .and_then(|at| self.channels.get(at))
            .map_or(0, |(_, used)| *used)
    }

    /// Buyers and channels that have seats, sorted.
    pub(crate) fn sorted(&self) -> SortedUsage {
        let mut buyers: Vec<(u128, u32)> =
            self.buyers.entries().map(|(id, has)| (id, *has)).collect();
        buyers.sort_unstable();
        let channels = self
            .channels
            .iter()
            .copied()
            .filter(|(_, used)| *used > 0)
            .collect();
        (buyers, channels)
    }
}

impl Seating {
    /// Counts anew from holds and what is sold.
    pub(crate) fn counted_usage(&self) -> Usage {
        let mut usage = Usage::new(self.hash_seed, &self.rules, self.level);
        for KeptHold { hold, .. } in self.holds.iter() {
            usage.take(
                hold.partner,
                hold.buyer,
                hold.channel,
                self.weigh(&hold.seats),
            );
        }
        for sold in self.sold.iter().filter(|sold| !sold.is_back) {
            usage.take(
                sold.partner,
                sold.buyer,
                sold.channel,
                self.weigh(&sold.seats),
            );
        }
        usage
    }

    pub(crate) fn recount_usage(&mut self) {
        self.usage = self.counted_usage();
    }

    /// Checks that the buyer and the channel may have this much more.
    #[inline]
    pub(crate) fn check_limits(
        &self,
        partner: PartnerId,
        buyer: BuyerId,
        channel: ChannelId,
        Weight { tickets, places }: Weight,
    ) -> Result<(), Rejection> {
        let limit = self.rules.buyer_limit;
        if limit > 0 {
            let already = self.usage.of_buyer(partner, buyer);
            if already.saturating_add(tickets) > limit && self.corporate(channel).is_none() {
                return Err(Rejection::LimitPerBuyer { limit, already });
            }
        }
        if self.rules.channels.is_empty() {
            return Ok(());
        }
        let left = self.quota_left(channel);
        match places > left {
            true => Err(Rejection::ChannelQuota { left }),
            false => Ok(()),
        }
    }

    /// Seats the channel may still take, whether they are free or not.
    pub(crate) fn quota_left(&self, channel: ChannelId) -> u32 {
        let [free, held, sold, _] = self.seats.totals;
        let mut rest = u64::from(free)
            .saturating_add(u64::from(held))
            .saturating_add(u64::from(sold))
            .saturating_sub(
                self.roles
                    .as_ref()
                    .map_or(0, |roles| roles.uncounted.into()),
            );
        let mut beyond = 0_u64;
        for ChannelRules { floor, .. } in &self.rules.channels {
            if !planted(Bug::FloorIgnored) {
                rest = rest.saturating_sub(u64::from(*floor));
            }
        }
        for (channel, used) in &self.usage.channels {
            beyond = beyond.saturating_add(u64::from(
                used.saturating_sub(self.terms_of(*channel).floor),
            ));
        }
        let ChannelRules { floor, cap, .. } = self.terms_of(channel);
        let used = self.usage.of_channel(channel);
        let within_floor = u64::from(floor.saturating_sub(used));
        let within_quota = within_floor.saturating_add(rest.saturating_sub(beyond));
        let within_cap = cap.saturating_sub(used);
        u32::try_from(within_quota)
            .unwrap_or(u32::MAX)
            .min(within_cap)
    }

    /// The rules of a channel.
    fn terms_of(&self, channel: ChannelId) -> ChannelRules {
        let at = self
            .rules
            .channels
            .binary_search_by_key(&channel, |rules| rules.channel);
        let unlisted = ChannelRules {
            channel,
            floor: 0,
            cap: u32::MAX,
            hold_ttl_ms: 0,
        };
        at.ok()
            .and_then(|at| self.rules.channels.get(at))
            .copied()
            .unwrap_or(unlisted)
    }

    /// Returns how long a hold of the channel lives if the caller asks for nothing else, and how long it may live.
    pub(super) fn hold_times(&self, channel: ChannelId) -> (u32, u32) {
        let life_max_ms = self.rules.hold_life_max_ms;
        match self.corporate(channel) {
            Some(terms) => (terms.hold_ms, terms.hold_ms.max(life_max_ms)),
            None => (self.default_ttl_ms(channel), life_max_ms),
        }
    }

    /// How long a hold of the channel lives if the caller asks for nothing else.
    pub(crate) fn default_ttl_ms(&self, channel: ChannelId) -> u32 {
        match self.terms_of(channel).hold_ttl_ms {
            0 => self.rules.hold_ttl_ms,
            ttl_ms => ttl_ms,
        }
    }
}
