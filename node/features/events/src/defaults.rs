//! Applies `onsale_api::defaults` to an event while it is being created.

use std::sync::Arc;

use onsale_api::call::{Answer, NewEvent};
use onsale_api::defaults;
use onsale_api::listing::DraftAccess;
use onsale_cluster::author;
use onsale_core::ids::SaleId;
use onsale_domain::command::Service;
use onsale_log::v1::PutListing;
use onsale_log::v1::map_change::Change;

use crate::{DEFAULTS_STEP, EventAdmin};

impl EventAdmin {
    /// Makes a reserved event a draft, before it has anything to show.
    pub(crate) async fn hide_new_event(&self, sale_id: SaleId, event: &NewEvent) -> Answer<()> {
        let access = match (self.node.has_safe_defaults(), event.is_from_console) {
            (true, _) => defaults::NEW_EVENT_ACCESS,
            (false, true) => DraftAccess::AnyLink,
            (false, false) => return Ok(()),
        };
        if self.node.map().listings.contains_key(&sale_id.0) {
            return Ok(());
        }
        let mut listing = PutListing { sale_id: sale_id.0, ..PutListing::default() };
        DraftAccess::set(&mut listing, Some(access));
        // The creation has its own audit record.
        author::scope(None, self.node.change_map(Change::PutListing(listing))).await
    }

    /// Decides who sells a new event, and stores its ticket secret and its default policy.
    pub(crate) async fn store_defaults(&self, sale_id: SaleId, event: &NewEvent) -> Answer<()> {
        let is_safe = self.node.has_safe_defaults();
        if event.invited_only == Some(false) {
            self.admit_all_partners(sale_id, vec![sale_id]).await?;
        } else if event.invited_only.unwrap_or(is_safe && defaults::is_invited_only(&event.organiser)) {
            self.set_invited_only(sale_id, true).await?;
        }
        let has_policy = self.node.query(sale_id, |sale, _| !sale.after_sale_header().policies.is_empty()).await?;
        if is_safe && !has_policy {
            let starts_at_ms = u64::try_from(event.starts_at_ms).unwrap_or(0);
            let (policy, options) = self.node.policy_defaults(&event.organiser).policy(starts_at_ms);
            let set = Service::SetPolicyWithOptions { policy: Arc::new(policy), options: Arc::new(options) };
            let key = onsale_admin::commands::step(event.key, DEFAULTS_STEP);
            author::scope(None, self.node.run_service(sale_id, key, set)).await?;
        }
        if is_safe {
            // Tickets that are sold before the event has a secret would get numbers that anybody can compute.
            author::scope(None, self.box_office.ensure_secret(sale_id, event.key)).await?;
        }
        Ok(())
    }
}
