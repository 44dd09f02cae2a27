//! Revokes or shortens API keys and password links when their creator, the *source*, loses the access to create them.
//!
//! This runs with every change to a key and after a restore. It needs no clock, because nothing outlasts its source. A
//! key's source is always a team member, even if the key was created with another key. Entries of older log levels name
//! no source, and never change here.

use onsale_log::v1::{Access, Role};

use super::{ApiKey, Map};

fn roles(access: &Access) -> impl Iterator<Item = Role> {
    access.more_roles().chain([access.role()])
}

fn can_grant(source: &ApiKey, key: &ApiKey) -> bool {
    let source_has = |role| source.access.iter().flat_map(roles).any(|it| it == role);
    let is_staff = |role| matches!(role, Role::Organiser | Role::BoxOffice | Role::Scanner);
    let is_agent = key.access.as_ref().is_some_and(|it| it.is_agent);
    let is_for_staff = (key.partner == 0 || is_agent) && key.access.iter().flat_map(roles).all(is_staff);
    source.operator || source_has(Role::Operator) || (source_has(Role::Organiser) && is_for_staff)
}

fn expiry_ms(key: &ApiKey) -> u64 {
    let until_ms = key.access.as_ref().map(|access| access.until_ms);
    until_ms.filter(|it| *it != 0).unwrap_or(u64::MAX)
}

impl Map {
    pub(super) fn end_derived_access(&mut self) {
        // Keys go first, because a key can be the source of a link.
        for (id, limit_ms) in self.source_limits(|access| &access.source) {
            match (limit_ms, self.keys.get_mut(&id)) {
                (Some(limit_ms), Some(key)) => shorten(key, limit_ms),
                _ => drop(self.keys.remove(&id)),
            }
        }
        self.end_webhooks();
        for (id, limit_ms) in self.source_limits(|access| &access.link_source) {
            if let Some(member) = self.keys.get_mut(&id)
                && limit_ms.is_none_or(|limit_ms| limit_ms < expiry_ms(member))
                && let Some(access) = &mut member.access
            {
                // This invalidates the link, whose signature covers its source.
                access.link_source.clear();
                // Expire an open invitation (0 means none), or it could still be accepted by email or single sign-on.
                access.invited_until_ms = access.invited_until_ms.min(1);
            }
        }
    }

    /// Returns the ID of each key that has a source, with that source's expiry, or `None` if it cannot grant the key.
    fn source_limits(&self, source_of: fn(&Access) -> &String) -> Vec<(String, Option<u64>)> {
        let limit = |key: &ApiKey| {
            let id = key.access.as_ref().map(source_of);
            let source = self.keys.get(id.filter(|id| !id.is_empty())?);
            let source = source.filter(|source| can_grant(source, key));
            Some((key.key_id.clone(), source.map(expiry_ms)))
        };
        self.keys.values().filter_map(limit).collect()
    }
}

fn shorten(key: &mut ApiKey, limit_ms: u64) {
    let is_longer = expiry_ms(key) > limit_ms;
    let Some(access) = &mut key.access else {
        return;
    };
    if is_longer {
        access.until_ms = limit_ms;
    }
    if let Some(pairing) = &mut access.pairing {
        pairing.until_ms = pairing.until_ms.min(limit_ms);
    }
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::{PairingLimits, PutKey, ReplaceKey, RevokeKey};

    use super::*;

    fn entry(id: &str, role: Role, adjust: fn(&mut Access)) -> PutKey {
        let mut access = Access { role: role.into(), ..Access::default() };
        adjust(&mut access);
        let hash = if access.password_hash.is_empty() { "hash" } else { "" };
        PutKey { key_id: id.into(), hash: hash.into(), access: Some(access), ..PutKey::default() }
    }

    /// A manager has created two keys and paired a phone, and one of the keys has invited somebody.
    fn team() -> Map {
        let mut map = Map { raised_to: crate::level::HIGHEST, ..Map::default() };
        for put in [
            entry("manager", Role::Operator, |it| it.password_hash = "$".into()),
            entry("audit", Role::Auditor, |it| it.source = "manager".into()),
            entry("script", Role::Organiser, |it| it.source = "manager".into()),
            entry("phone", Role::Scanner, |it| {
                (it.source, it.until_ms) = ("manager".into(), 10);
                it.pairing = Some(Box::new(PairingLimits { until_ms: 900, ..PairingLimits::default() }));
            }),
            entry("invited", Role::BoxOffice, |it| {
                (it.password_hash, it.invited_until_ms) = ("!".into(), 700);
                it.link_source = "script".into();
            }),
        ] {
            map.put_key(&put).unwrap();
        }
        map
    }

    fn with_manager(role: Role, until_ms: u64) -> Map {
        let mut map = team();
        let mut after = map.keys["manager"].to_proto();
        let before = Some(after.clone().into());
        let access = after.access.as_mut().unwrap();
        (access.role, access.until_ms) = (role.into(), until_ms);
        let after = Some(after.into());
        map.replace_key(&ReplaceKey { before, after }).unwrap();
        map
    }

    fn access(map: &Map, id: &str) -> Access {
        map.keys[id].access.clone().unwrap()
    }

    fn ids(map: &Map) -> String {
        Vec::from_iter(map.keys.keys().cloned()).join(" ")
    }

    #[test]
    fn demotion_ends_what_the_new_role_cannot_create() {
        let map = with_manager(Role::Organiser, 0);
        assert_eq!(ids(&map), "invited manager phone script");
        assert_eq!(access(&map, "invited").invited_until_ms, 700);
        let map = with_manager(Role::Scanner, 0);
        assert_eq!(ids(&map), "invited manager");
        assert_eq!(access(&map, "invited").invited_until_ms, 1);
    }

    #[test]
    fn earlier_end_shortens_keys_and_survives_a_restore() {
        let later = with_manager(Role::Operator, 500);
        assert_eq!(access(&later, "script").until_ms, 500);
        let phone = access(&later, "phone");
        assert_eq!((phone.until_ms, phone.pairing.unwrap().until_ms), (10, 500));
        assert_eq!(access(&later, "invited").link_source, "");
        let mut restored = team();
        restored.rewind(&later, &Default::default());
        assert_eq!(restored.keys, later.keys);
    }

    #[test]
    fn removal_also_ends_a_key_that_arrives_later() {
        let mut map = team();
        let (key_id, late) = ("manager".into(), map.keys["script"].to_proto());
        map.revoke_key(&RevokeKey { key_id }).unwrap();
        map.put_key(&late).unwrap();
        assert_eq!(ids(&map), "invited");
    }
}
