//! The values of the keys that an event's policy omits. The server's table of defaults supplies them.

use onsale_domain::event::options::EventOptions;
use onsale_domain::event::policy::{Policy, RefundTier, ReturnPolicy};
use toml::de::DeTable;

use super::entry_faults::entry_faults;

/// `PolicyDefaults::default()` is the behaviour of a sale in which no policy was ever stored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PolicyDefaults {
    pub refunds_until: RefundEnd,
    /// `None`: the waiting list only notifies.
    pub waitlist_reserve_ms: Option<u64>,
    pub shows_season_code: bool,
    pub opening_needs_prices: bool,
    pub hides_given_codes: bool,
    pub refuses_entry_faults: bool,
    /// `None`: the event has no mail server.
    pub email: Option<DefaultEmail>,
    /// Whether the first mail server joins a list of `notifications` that omits `buyer_email`. `None` if there is a
    /// server already, or if none can join later.
    pub adds_later_email: Option<bool>,
    /// The longest grace period of a bank transfer. It is shorter if the time to pay is.
    pub transfer_grace_ms: u64,
    /// Whether the ticket types of group buying can be neither returned nor exchanged.
    pub group_tickets_are_final: bool,
}

/// Until when a buyer gets a full refund if a policy has no refund tiers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RefundEnd {
    Start,
    #[default]
    End,
}

/// The destination that sends an event's email unless its policy names another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DefaultEmail {
    pub destination: String,
    /// All destinations that send email.
    pub alternatives: Vec<String>,
    /// Whether it joins a list of `notifications` that has none of them.
    pub is_added: bool,
}

impl RefundEnd {
    pub(super) fn tier(self) -> RefundTier {
        match self {
            RefundEnd::Start => RefundTier::UNTIL_START,
            RefundEnd::End => RefundTier::UNTIL_END,
        }
    }
}

impl PolicyDefaults {
    /// Returns the terms of a policy without `[returns]`. `None` means a full refund until the end.
    pub(super) fn returns(&self) -> Option<ReturnPolicy> {
        (self.refunds_until != RefundEnd::End).then(|| self.full_refund())
    }

    pub(super) fn full_refund(&self) -> ReturnPolicy {
        let tier = self.refunds_until.tier();
        ReturnPolicy { refund_tiers: vec![tier], with_fees: true, never: Vec::new(), exchange: Some(tier) }
    }

    /// Returns the policy of an event that has no policy file.
    pub fn policy(&self, starts_at_ms: u64) -> (Policy, EventOptions) {
        (
            Policy { starts_at_ms, returns: self.returns(), ..Policy::default() },
            EventOptions {
                waitlist_reserve_ms: self.waitlist_reserve_ms,
                shows_season_code: self.shows_season_code,
                opening_needs_prices: self.opening_needs_prices,
                hides_given_codes: self.hides_given_codes,
                ..EventOptions::default()
            },
        )
    }

    /// Returns the defaults for the next version of a stored policy. A key that its file omits keeps its stored value.
    pub fn kept_by(mut self, policy: &Policy, options: &EventOptions) -> PolicyDefaults {
        let omits = |path: &[&str]| !has_key(&policy.source, path);
        if refunds_until_end(policy) && omits(&["returns", "until"]) {
            self.refunds_until = RefundEnd::End;
        }
        if options.waitlist_reserve_ms.is_none() && omits(&["waiting_list"]) {
            self.waitlist_reserve_ms = None;
        }
        if returnable_group_types(policy).next().is_some() && omits(&["groups", "returnable"]) {
            self.group_tickets_are_final = false;
        }
        self.refuses_entry_faults &= entry_faults(policy).is_empty();
        if !options.shows_season_code && omits(&["season_code"]) {
            self.shows_season_code = false;
        }
        if !options.opening_needs_prices && omits(&["open_without_prices"]) {
            self.opening_needs_prices = false;
        }
        if !options.hides_given_codes && omits(&["giver_sees_codes"]) {
            self.hides_given_codes = false;
        }
        if !policy.destinations.is_empty() && !options.awaits_mail_server && omits(&["buyer_email"]) {
            self.adds_later_email = self.adds_later_email.and(Some(false));
            if let Some(email) = self.email.as_mut().filter(|it| it.is_missing_from(policy)) {
                email.is_added = false;
            }
        }
        self
    }
}

impl DefaultEmail {
    /// Returns whether a policy lists destinations, but none that sends email.
    pub fn is_missing_from(&self, policy: &Policy) -> bool {
        !policy.destinations.is_empty() && !self.is_among(&policy.destinations)
    }

    pub(super) fn is_among(&self, destinations: &[String]) -> bool {
        destinations.iter().any(|it| self.alternatives.contains(it))
    }
}

/// Returns whether a policy refunds tickets after their start.
pub fn refunds_until_end(policy: &Policy) -> bool {
    policy.returns.as_ref().is_none_or(|it| it.refund_tiers == [RefundTier::UNTIL_END])
}

/// Returns the ticket types with which a buyer can complete a group and then leave it.
pub fn returnable_group_types(policy: &Policy) -> impl Iterator<Item = &String> {
    let never = policy.returns.as_ref().map_or(&[][..], |it| &it.never);
    let types = policy.groups.iter().flat_map(|it| &it.types);
    types.filter(move |kind| !never.iter().any(|it| it.eq_ignore_ascii_case(kind)))
}

/// Returns whether a file sets a key. `path` lists its tables, and then its name.
pub fn has_key(text: &str, path: &[&str]) -> bool {
    fn contains(table: &DeTable<'_>, path: &[&str]) -> bool {
        let Some((name, rest)) = path.split_first() else { return true };
        let mut values = table.iter().filter(|(key, _)| key.get_ref().eq_ignore_ascii_case(name));
        values.any(|(_, value)| rest.is_empty() || value.get_ref().as_table().is_some_and(|it| contains(it, rest)))
    }
    DeTable::parse(text).is_ok_and(|table| contains(table.get_ref(), path))
}
