//! The unsafe settings of keys, and the defaults that an installation has kept from an earlier release.

use onsale_admin::accounts::roles_of;
use onsale_admin::house_box_office;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::defaults::PARTNER_CALLS_PER_S;
use onsale_api::operations::platform::safety::{DropKeptDefault, LimitKeyToOwnOrders};
use onsale_api::operations::team::partners::KeyId;
use onsale_api::problem::{Problem, Reason};
use onsale_api::safety::{SafetyFix, UnsafeSetting};
use onsale_auth::role::{Right, Role};
use onsale_auth::username;
use onsale_log::v1::map_change::Change;
use onsale_map::{ApiKey, KeptDefault, Map, level};
use onsale_team::usernames;
use onsale_team::usernames::organiser_of;
use onsale_units::message;
use serde_json::{Value, json};

use super::setting;
use crate::PlatformAdmin;

/// The defaults that a request can drop, by their names in the API. TLS needs the nodes' configuration instead.
const DROPPABLE: [(&str, KeptDefault); 7] = [
    ("open_metrics", KeptDefault::OpenMetrics),
    ("optional_second_factor", KeptDefault::OptionalSecondFactor),
    ("unprotected_sessions", KeptDefault::UnprotectedSessions),
    ("unchecked_links", KeptDefault::UncheckedLinks),
    ("unlimited_email", KeptDefault::UnlimitedEmail),
    ("unlimited_partners", KeptDefault::UnlimitedPartners),
    ("bare_numbers", KeptDefault::BareNumbers),
];

pub(super) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::drop_kept_default);
    routes.add(PlatformAdmin::limit_to_own_orders);
}

impl PlatformAdmin {
    pub(super) fn unsafe_access_settings(&self, caller: &Caller) -> Vec<UnsafeSetting> {
        let (map, settings, mut found) = (self.node.map(), &self.node.parts.settings, Vec::new());
        if !caller.role.may(Right::ManageKeys) {
            return found;
        }
        let mut add = |row: UnsafeSetting, path: String| {
            found.push(UnsafeSetting { fix: Some(SafetyFix::new("DELETE", path, Value::Null)), ..row });
        };
        for (name, default) in DROPPABLE.into_iter().filter(|(_, it)| caller.organiser.is_none() && map.keeps(*it)) {
            let (risk, remedy) = match default {
                KeptDefault::OpenMetrics if !settings.metrics_need_key => {
                    (message!("unsafe.metrics"), message!("unsafe.metrics_fix"))
                }
                KeptDefault::OptionalSecondFactor if !settings.has_local_console => {
                    (message!("unsafe.factor"), message!("unsafe.factor_fix"))
                }
                KeptDefault::UnlimitedEmail if self.messages.has_server_without_quota() => {
                    (message!("unsafe.quota"), message!("unsafe.quota_fix"))
                }
                KeptDefault::UnlimitedPartners if settings.partner_calls_per_s == PARTNER_CALLS_PER_S => {
                    (message!("unsafe.rate"), message!("unsafe.rate_fix"))
                }
                KeptDefault::BareNumbers if !settings.has_local_console => {
                    (message!("unsafe.numbers"), message!("unsafe.numbers_fix"))
                }
                KeptDefault::UnprotectedSessions if !settings.has_local_console => {
                    (message!("unsafe.sessions"), message!("unsafe.sessions_fix"))
                }
                KeptDefault::UncheckedLinks if !settings.has_local_console && self.team.lacks_shared_console_url() => {
                    (message!("unsafe.links"), message!("unsafe.links_fix"))
                }
                _ => continue,
            };
            add(setting(name, "", risk, remedy), format!("/v1/kept-defaults/{name}"));
        }
        for key in map.keys.values().filter(|key| caller.can_access(organiser_of(key)) && handles_all_orders(&map, key))
        {
            let id = username::strip_own_suffix(&key.key_id, caller.organiser.as_deref());
            let holder = key.access.as_ref().map(|it| it.holder.as_str()).filter(|it| !it.is_empty());
            let subject = holder.map_or_else(|| id.to_owned(), |holder| format!("{holder} ({id})"));
            let path = format!("/v1/keys/{}/all-orders", onsale_units::url::percent_encode(id));
            add(setting("key_for_all_orders", &subject, message!("unsafe.key"), message!("unsafe.key_fix")), path);
        }
        let providers = map.identity_providers.values();
        for provider in providers.filter(|it| caller.can_access(&it.organiser) && !it.requires_verified_email) {
            let path =
                format!("/v1/identity-provider?organiser={}", onsale_units::url::percent_encode(&provider.organiser));
            let body = json!({
                "name": provider.name,
                "issuer": provider.issuer,
                "client_id": provider.client_id,
                "trust_unverified_email": false,
            });
            let (risk, remedy) = (message!("unsafe.sign_on"), message!("unsafe.sign_on_fix"));
            let fix = Some(SafetyFix::new("PUT", path, body));
            found.push(UnsafeSetting { fix, ..setting("unverified_sign_on", &provider.name, risk, remedy) });
        }
        // A trial on loopback has no outside partners.
        if caller.organiser.is_none() && settings.partner_calls_per_s == 0 && !settings.has_local_console {
            found.push(setting("no_rate_limit", "", message!("unsafe.rate"), message!("unsafe.rate_key")));
        }
        if caller.organiser.is_none() && settings.has_shared_host {
            found.push(setting("shared_host", "", message!("unsafe.host"), message!("unsafe.host_fix")));
        }
        if caller.organiser.is_none() && settings.serves_plaintext {
            found.push(setting("plaintext", "", message!("unsafe.plaintext"), message!("unsafe.plaintext_fix")));
        }
        found
    }

    /// Replaces a default of an earlier release with today's, for good.
    async fn drop_kept_default(&self, _: &Call, DropKeptDefault { default: name }: DropKeptDefault) -> Answer<()> {
        let Some((_, default)) = DROPPABLE.into_iter().find(|(known, _)| *known == name) else {
            let names = DROPPABLE.map(|(name, _)| name).join(" or ");
            return Err(Problem::new(Reason::UnknownPath, format!("name: must be {names}")).into());
        };
        self.node.require_level(level::KEPT_DEFAULTS)?;
        self.node.require_owner()?;
        if default == KeptDefault::OptionalSecondFactor {
            // Managers would be locked out if nobody could set up a factor.
            let master = self.node.shop_master().await;
            master.map_err(|error| Problem::new(Reason::Conflict, format!("cannot store second factors: {error}")))?;
        }
        if default == KeptDefault::UnprotectedSessions {
            let master = self.node.shop_master().await;
            master.map_err(|error| Problem::new(Reason::Conflict, format!("cannot protect sessions: {error}")))?;
        }
        self.node.change_map(Change::DropKeptDefault(default.into())).await
    }

    /// Limits a box-office key to its partner's orders.
    async fn limit_to_own_orders(
        &self,
        call: &Call,
        LimitKeyToOwnOrders { key_id: KeyId(key_id) }: LimitKeyToOwnOrders,
    ) -> Answer<()> {
        let map = self.node.map();
        let before = usernames::find_for(&map, &key_id, &call.caller);
        let before = before.ok_or_else(|| Problem::new(Reason::UnknownKey, "no key has this ID"))?;
        if !is_outside_box_office(before) {
            return Err(Problem::bad_request("key_id: must be a partner's box-office key").into());
        }
        let mut after = before.clone();
        after.access.get_or_insert_default().all_orders = Some(false);
        self.team.replace_key(before, &after).await
    }
}

fn is_outside_box_office(key: &ApiKey) -> bool {
    roles_of(key).has(Role::BoxOffice) && ![0, house_box_office::partner().id].contains(&key.partner)
}

/// Returns whether a key handles other partners' orders, by choice or by the default of an earlier release.
fn handles_all_orders(map: &Map, key: &ApiKey) -> bool {
    is_outside_box_office(key)
        && key.access.as_ref().is_some_and(|access| access.all_orders != Some(false))
        && map.sellers.owner(key.partner).is_none()
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::Access;

    use super::*;

    #[test]
    fn outside_key_is_unsafe_unless_it_is_limited_to_its_orders() {
        let is_unsafe = |partner, all_orders| {
            let access = Some(Access { role: Role::BoxOffice.to_stored().into(), all_orders, ..Access::default() });
            let key = ApiKey { key_id: "key".into(), partner, salt: vec![], hash: vec![1], operator: false, access };
            handles_all_orders(&Map::default(), &key)
        };
        assert!(is_unsafe(1, None) && is_unsafe(1, Some(true)));
        assert!(!is_unsafe(1, Some(false)));
        assert!(!is_unsafe(0, None) && !is_unsafe(house_box_office::partner().id, None));
    }
}
