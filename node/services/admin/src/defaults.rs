//! Chooses the policy defaults that depend on this node and the organiser. `onsale_api::defaults` has the rest.

use onsale_api::defaults;
use onsale_delivery::dispatcher::NO_SERVER;
use onsale_delivery::dispatcher::mail_servers::STORED_SERVER;
use onsale_domain::event::options::EventOptions;
use onsale_domain::event::policy::Policy;
use onsale_engine::notifier::Notifications as _;
use onsale_map::level;
use onsale_prices::policy::{DefaultEmail, PolicyDefaults};

use crate::LocalNode;

impl LocalNode {
    /// Returns whether the safe defaults can be stored. Until an upgrade is finished, new events get those of the
    /// earlier release, which differ for the console.
    pub fn has_safe_defaults(&self) -> bool {
        self.map().log_level() >= level::SAFE_DEFAULTS
    }

    /// Without an organiser or a public shop, a sale may open with no price list and leave the prices to partners.
    pub fn opening_needs_prices(&self, organiser: &str) -> bool {
        !organiser.is_empty() && self.providers().has_any_public_shop()
    }

    /// Returns what the omitted keys mean in the policy of a new event.
    pub fn policy_defaults(&self, organiser: &str) -> PolicyDefaults {
        let dispatcher = self.dispatcher();
        let destination = dispatcher.default_email(organiser, NO_SERVER).to_owned();
        let configured = self.parts.settings.destinations.iter().map(|it| it.name.clone());
        let mut alternatives = Vec::from_iter(configured.chain([STORED_SERVER.to_owned()]));
        alternatives.retain(|name| dispatcher.sends_email(organiser, std::slice::from_ref(name)));
        let email = (destination != NO_SERVER).then_some(DefaultEmail { destination, alternatives, is_added: true });
        if !self.has_safe_defaults() {
            return PolicyDefaults {
                email,
                transfer_grace_ms: defaults::TRANSFER_GRACE_MS,
                ..PolicyDefaults::default()
            };
        }
        PolicyDefaults {
            refunds_until: defaults::REFUNDS_UNTIL,
            group_tickets_are_final: defaults::GROUP_TICKETS_ARE_FINAL,
            waitlist_reserve_ms: Some(defaults::WAITING_LIST_RESERVE_MS),
            shows_season_code: defaults::ONE_SEASON_CODE,
            opening_needs_prices: self.opening_needs_prices(organiser),
            hides_given_codes: !defaults::GIVER_SEES_CODES,
            refuses_entry_faults: true,
            adds_later_email: email.is_none().then_some(true),
            email,
            transfer_grace_ms: defaults::TRANSFER_GRACE_MS,
        }
    }

    /// Returns the defaults for editing a stored policy, in which an omitted key keeps its stored value.
    pub fn kept_defaults(&self, organiser: &str, policy: &Policy, options: &EventOptions) -> PolicyDefaults {
        self.policy_defaults(organiser).kept_by(policy, options)
    }
}
