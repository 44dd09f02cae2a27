//! Lists the settings that are unsafe, each with its risk and the request that fixes it.
//!
//! `events` has the rows of an event, `access` those of keys and sign-in, `backup` those of the backup, and
//! `configuration` those of the node's file.

mod access;
mod backup;
mod configuration;
mod events;

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::platform::safety::{ListUnsafeEventSettings, ListUnsafeSettings};
use onsale_api::safety::{UnsafeSetting, UnsafeSettings};
use onsale_auth::role::Right;
use onsale_core::ids::SaleId;
use onsale_units::{Message, message};

use crate::PlatformAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::list_unsafe_settings);
    routes.add(PlatformAdmin::list_unsafe_event_settings);
    access::routes(routes);
}

impl PlatformAdmin {
    /// Lists what the caller may fix. Finished events are left out.
    async fn list_unsafe_settings(&self, call: &Call, _: ListUnsafeSettings) -> Answer<UnsafeSettings> {
        let caller = &call.caller;
        let mut found = UnsafeSettings::default();
        found.settings.extend(self.unsafe_access_settings(caller));
        if caller.organiser.is_none() && caller.role.may(Right::ManageNodes) {
            let settings = &self.node.parts.settings;
            // A trial on loopback has no outside users.
            if !settings.has_local_console {
                found.settings.extend(configuration::unsafe_settings(&settings.allow_private, &settings.destinations));
            }
            found.settings.extend(Box::pin(self.unsafe_backup_settings()).await);
            found.settings.extend(self.migration_copies().into_iter().map(|(node, path)| {
                let subject = format!("node {node}: {path}");
                setting("migration_copy", &subject, message!("unsafe.copy"), message!("unsafe.copy_fix"))
            }));
        }
        if caller.role.may(Right::Refund) {
            found.settings.extend(self.unsafe_payment_accounts(caller));
        }
        if caller.role.may(Right::ManageEvents) {
            for event in self.node.select_events(caller, |index, own| Vec::from_iter(index.current(own))) {
                let event_id = SaleId(event.sale_id);
                match self.unsafe_event_settings(event_id).await {
                    Ok(settings) => found.settings.extend(settings),
                    Err(_) => found.events_elsewhere.push(event_id.0),
                }
            }
        }
        Ok(found)
    }

    async fn list_unsafe_event_settings(
        &self,
        _: &Call,
        ListUnsafeEventSettings { event_id }: ListUnsafeEventSettings,
    ) -> Answer<UnsafeSettings> {
        Ok(UnsafeSettings { settings: self.unsafe_event_settings(event_id).await?, events_elsewhere: Vec::new() })
    }

    fn unsafe_payment_accounts(&self, caller: &Caller) -> Vec<UnsafeSetting> {
        let (map, mut providers) = (self.node.map(), self.node.providers().all());
        providers.retain(|provider| {
            let stored = map.payment_accounts.get(provider.name.as_str());
            stored.map_or(caller.organiser.is_none(), |it| caller.can_access(&it.organiser))
                && provider.live_account().is_some_and(|it| it.misses_refund_notices())
        });
        Vec::from_iter(providers.iter().map(|it| {
            setting("no_refund_notices", it.name.as_str(), message!("unsafe.v2_key"), message!("unsafe.v2_key_fix"))
        }))
    }
}

/// Returns a setting that concerns no particular event, and that no request fixes.
fn setting(kind: &str, subject: &str, risk: Message, remedy: Message) -> UnsafeSetting {
    UnsafeSetting { kind: kind.into(), event_id: None, subject: subject.into(), risk, remedy, fix: None }
}
