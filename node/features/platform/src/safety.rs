//! Lists the settings that are unsafe, each with its risk and the request that fixes it.
//!
//! `events` has the rows of an event, `access` those of keys and sign-in, `backup` those of the backup, and
//! `configuration` those of the node's file.

mod access;
mod backup;
mod configuration;
mod events;

use std::cmp::Reverse;

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::platform::safety::{ListUnsafeEventSettings, ListUnsafeSettings};
use onsale_api::safety::{UnsafeSetting, UnsafeSettings};
use onsale_auth::role::Right;
use onsale_engine::query::{Gathered, Query, Share};
use onsale_units::message::MessageId;
use onsale_units::{Message, message};
use serde::{Deserialize, Serialize};

use crate::PlatformAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::list_unsafe_settings);
    routes.add(PlatformAdmin::list_unsafe_event_settings);
    routes.add_query(PlatformAdmin::check_events);
    access::routes(routes);
}

#[derive(Serialize, Deserialize)]
struct CheckEvents {}

impl Query for CheckEvents {
    const NAME: &'static str = "platform.check_event_settings";
    type Part = Vec<SentSetting>;
}

/// A setting as it travels between nodes. The JSON of a message lacks the IDs by which the console translates it.
#[derive(Serialize, Deserialize)]
struct SentSetting {
    setting: UnsafeSetting,
    message_ids: Vec<MessageId>,
}

impl SentSetting {
    fn new(setting: UnsafeSetting) -> SentSetting {
        SentSetting { message_ids: [setting.risk.ids(), setting.remedy.ids()].concat(), setting }
    }

    fn into_setting(self) -> UnsafeSetting {
        let SentSetting { setting, message_ids } = self;
        let restore = |message: &Message| Message::quoting(message.as_str(), &message_ids);
        UnsafeSetting { risk: restore(&setting.risk), remedy: restore(&setting.remedy), ..setting }
    }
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
            let events = self.node.current_event_ids(caller).await;
            let Gathered { parts, missing } = self.node.page_queries().ask(CheckEvents {}, events).await?;
            let mut of_events = Vec::from_iter(parts.into_iter().flatten().map(SentSetting::into_setting));
            of_events.sort_by_key(|it| Reverse(it.event_id));
            found.settings.append(&mut of_events);
            found.events_elsewhere.extend(missing.events.iter().map(|id| id.0));
        }
        Ok(found)
    }

    async fn check_events(&self, _: &CheckEvents, share: &Share) -> Answer<Vec<SentSetting>> {
        let mut found = Vec::new();
        for replica in &share.events {
            match self.unsafe_event_settings(replica.id()).await {
                Ok(settings) => found.extend(settings.into_iter().map(SentSetting::new)),
                Err(_) => share.skip(replica.id()),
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
