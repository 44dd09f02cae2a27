//! Gives an event the values of the table of defaults, `onsale_api::defaults`.

use std::sync::Arc;

use onsale_api::defaults;
use onsale_api::listing::DraftAccess;
use onsale_api::operation::{Answer, NewEvent};
use onsale_cluster::{author, level};
use onsale_domain::command::Service;
use onsale_domain::options::EventOptions;
use onsale_domain::policy::Policy;
use onsale_engine::notifier::Notifications as _;
use onsale_prices::policy::{DefaultEmail, PolicyDefaults};
use onsale_proto::log::v1::PutListing;
use onsale_proto::log::v1::map_change::Change;

use crate::Admin;
use crate::notifications::dispatcher::{NO_SERVER, STORED_SERVER};

impl Admin {
    /// Returns whether the safe defaults can be stored. Until an upgrade is finished, new events get those of the
    /// earlier release, which differ for the console.
    pub fn has_safe_defaults(&self) -> bool {
        self.map().log_level() >= level::SAFE_DEFAULTS
    }

    /// Makes a reserved event a draft, before it has anything to show.
    pub(super) async fn hide_new_event(&self, sale_id: u64, event: &NewEvent) -> Answer<()> {
        let access = match (self.has_safe_defaults(), event.is_from_console) {
            (true, _) => defaults::NEW_EVENT_ACCESS,
            (false, true) => DraftAccess::AnyLink,
            (false, false) => return Ok(()),
        };
        if self.map().listings.contains_key(&sale_id) {
            return Ok(());
        }
        let mut listing = PutListing { sale_id, ..PutListing::default() };
        DraftAccess::set(&mut listing, Some(access));
        // The creation has its own audit record.
        author::scope(None, self.change_map(Change::PutListing(listing))).await
    }

    /// Decides who sells a new event, and stores its ticket secret and the policy that it has until it gets a file.
    pub(super) async fn store_defaults(&self, sale_id: u64, event: &NewEvent) -> Answer<()> {
        let is_safe = self.has_safe_defaults();
        match event.invited_only {
            Some(false) => self.restrict_sellers(sale_id, false, false).await?,
            Some(true) => self.restrict_new_event(sale_id, true).await?,
            None if is_safe && defaults::is_invited_only(&event.organiser) => {
                self.restrict_new_event(sale_id, true).await?;
            }
            None => {}
        }
        let has_policy = self.query(sale_id, |sale, _| !sale.after_sale_header().policies.is_empty()).await?;
        if is_safe && !has_policy {
            let starts_at_ms = u64::try_from(event.starts_at_ms).unwrap_or(0);
            let (policy, options) = self.policy_defaults(&event.organiser).policy(starts_at_ms);
            let set = Service::SetPolicyWithOptions { policy: Arc::new(policy), options: Arc::new(options) };
            author::scope(None, Box::pin(self.run_service(sale_id, crate::step(event.key, 0x50), set))).await?;
        }
        if is_safe {
            // Tickets that are sold before the event has a secret would get numbers that anybody can compute.
            author::scope(None, Box::pin(self.ensure_secret(sale_id, event.key))).await?;
        }
        Ok(())
    }

    /// Trials on loopback, and the operator's own events, may leave the prices to partners.
    pub(crate) fn opening_needs_prices(&self, organiser: &str) -> bool {
        !organiser.is_empty() && self.providers().has_any_public_shop()
    }

    /// Returns what the omitted keys mean in the policy of a new event.
    pub(crate) fn policy_defaults(&self, organiser: &str) -> PolicyDefaults {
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

    /// Returns the same for the next version of a stored policy.
    pub(crate) fn kept_defaults(&self, organiser: &str, policy: &Policy, options: &EventOptions) -> PolicyDefaults {
        self.policy_defaults(organiser).kept_by(policy, options)
    }
}
