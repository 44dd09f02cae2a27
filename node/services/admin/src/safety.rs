//! Lists the settings that are unsafe, each with the request that fixes it, and records the choice of one.
//!
//! `events` has the rows of an event, `access` those of keys and sign-in, `backup` those of the backup, and
//! `configuration` those of the node's file.

mod access;
mod backup;
mod configuration;
mod events;

use futures::future::BoxFuture;
use onsale_api::operation::Operator;
use onsale_api::safety::{UnsafeSetting, UnsafeSettings};
use onsale_auth::role::Right;
use onsale_cluster::author;
use onsale_units::message;

use crate::Admin;

impl Admin {
    /// Lists what the caller may fix. Finished events are left out.
    pub async fn unsafe_settings(&self, caller: &Operator) -> UnsafeSettings {
        let mut found = UnsafeSettings::default();
        found.settings.extend(self.unsafe_access_settings(caller));
        let settings = &self.parts.settings;
        // A trial on loopback has no outside users.
        if caller.organiser.is_none() && caller.role.may(Right::ManageNodes) && !settings.has_local_console {
            found.settings.extend(configuration::unsafe_settings(&settings.allow_private, &settings.destinations));
        }
        if caller.organiser.is_none() && caller.role.may(Right::ManageNodes) {
            found.settings.extend(Box::pin(self.unsafe_backup_settings()).await);
            found.settings.extend(self.migration_copies().into_iter().map(|(node, path)| UnsafeSetting {
                kind: "migration_copy".to_owned(),
                event_id: None,
                subject: format!("node {node}: {path}"),
                risk: message!("unsafe.copy"),
                remedy: message!("unsafe.copy_fix"),
                fix: None,
            }));
        }
        if caller.role.may(Right::Refund) {
            found.settings.extend(self.unsafe_payment_accounts(caller));
        }
        if caller.role.may(Right::ManageEvents) {
            for event in self.select_events(caller, |index, own| Vec::from_iter(index.current(own))) {
                match self.unsafe_event_settings(event.sale_id).await {
                    Ok(settings) => found.settings.extend(settings),
                    Err(_) => found.events_elsewhere.push(event.sale_id),
                }
            }
        }
        found
    }

    fn unsafe_payment_accounts(&self, caller: &Operator) -> Vec<UnsafeSetting> {
        let (map, mut providers) = (self.map(), self.providers().all());
        providers.retain(|provider| {
            let stored = map.payment_accounts.get(provider.name.as_str());
            stored.map_or(caller.organiser.is_none(), |it| caller.can_access(&it.organiser))
                && provider.live_account().is_some_and(|it| it.misses_refund_notices())
        });
        Vec::from_iter(providers.iter().map(|provider| UnsafeSetting {
            kind: "no_refund_notices".to_owned(),
            event_id: None,
            subject: provider.name.as_str().to_owned(),
            risk: message!("unsafe.v2_key"),
            remedy: message!("unsafe.v2_key_fix"),
            fix: None,
        }))
    }

    /// Makes a change whose audit record names the unsafe `choices` in it, if there are any.
    pub async fn choose_unsafely<T>(&self, organiser: &str, choices: &[&str], change: BoxFuture<'_, T>) -> T {
        if choices.is_empty() {
            return change.await;
        }
        let values = format!("unsafe choice: {}", choices.join("; "));
        author::scope(author::with_values(organiser, values, self.map().log_level()), change).await
    }
}
