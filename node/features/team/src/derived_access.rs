//! Keys and password links end with the access of the team member who created them, their *source*. This file finds
//! the source of a new one, previews what a change to a member would end, and transfers keys to another member.
//!
//! A key that a key creates has the same source as its creator. Revoking the old key of a rotation therefore leaves the
//! new one alone, and removing the member behind them ends both. A *login* is a member who was created with a password.
//! It has a source until the member replaces that password, which the creator knows.

use onsale_admin::accounts::{member, roles_of};
use onsale_admin::caller::auth_problem;
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::team::members::{GetDerivedAccess, TakeOverKeys};
use onsale_api::operations::team::partners::KeyId;
use onsale_api::problem::Problem;
use onsale_api::team_security::{DerivedAccess, DerivedAccessQuery, DerivedKey};
use onsale_api::text::time_text;
use onsale_api::{requests, team};
use onsale_auth::{Identity, Refused, username};
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{ReplaceKey, RevokeKey};
use onsale_map::{ApiKey, Map};

use crate::TeamAdmin;
use crate::members::{find_member, replacement};

pub(crate) fn routes(routes: &mut Routes<'_, TeamAdmin>) {
    routes.add(TeamAdmin::preview_derived_access);
    routes.add(TeamAdmin::take_over_keys);
}

impl TeamAdmin {
    fn stored_key(&self, caller: &Caller) -> Result<Option<ApiKey>, Problem> {
        let map = self.node.map();
        // The configured key and the people of a configured issuer (`SUBJECT at ISSUER`) are not stored.
        let id = caller.key_id.as_str();
        let is_configured = id == &*Identity::first_operator().key_id || id.contains(" at ");
        match map.keys.get(id) {
            // The caller was removed during this request.
            None if !is_configured => Err(auth_problem(Refused::Invalid)),
            key => Ok(key.cloned()),
        }
    }

    /// Returns the member with whose access a new key of the caller ends. Empty means none.
    pub fn key_source(&self, caller: &Caller) -> Result<String, Problem> {
        Ok(match self.stored_key(caller)? {
            Some(key) if member(&key).is_some() => key.key_id,
            key => key.and_then(|key| key.access).unwrap_or_default().source,
        })
    }

    pub(crate) fn link_source(&self, caller: &Caller) -> Result<String, Problem> {
        Ok(self.stored_key(caller)?.map(|key| key.key_id).unwrap_or_default())
    }

    /// Tries a member's removal or change on a copy of the map, and lists what else it would end.
    async fn preview_derived_access(
        &self,
        call: &Call,
        GetDerivedAccess { key_id: KeyId(key_id), query }: GetDerivedAccess,
    ) -> Answer<DerivedAccess> {
        let map = self.node.map();
        let (subject, mut changed) = (find_member(&map, &call.caller, &key_id)?, Map::clone(&map));
        changed.apply(&planned(subject, query)?).map_err(internal)?;
        while end_next_level(&mut changed).is_some() {}
        let mut ended = DerivedAccess::default();
        for (id, key) in &map.keys {
            let (after, Some(access)) = (changed.keys.get(id), &key.access) else { continue };
            let has_expired = (1..=self.node.now_ms()).contains(&access.until_ms);
            if *id == subject.key_id || after == Some(key) || has_expired {
                continue;
            }
            let after = after.and_then(|key| key.access.as_ref());
            if member(key).is_some() && after.is_some_and(|it| it.until_ms == access.until_ms) {
                ended.links.push(username::without_suffix(id).into());
            } else {
                ended.keys.push(DerivedKey {
                    key_id: username::strip_own_suffix(id, call.caller.organiser.as_deref()).into(),
                    holder: access.holder.clone(),
                    role: roles_of(key).name(),
                    until: after.map(|access| time_text(access.until_ms)),
                });
            }
        }
        Ok(ended)
    }

    /// Ends the keys whose source has just ended with its own source. Storing a key unchanged makes the map end them.
    pub(crate) async fn end_indirect_access(&self) -> Answer<()> {
        let mut map = Map::clone(&self.node.map());
        while let Some(key) = end_next_level(&mut map) {
            self.replace_key(&key, &key).await?;
        }
        Ok(())
    }

    /// Makes a member's keys and paired phones depend on the caller instead. The links that they created end.
    async fn take_over_keys(&self, call: &Call, TakeOverKeys { key_id: KeyId(key_id) }: TakeOverKeys) -> Answer<()> {
        let caller = &call.caller;
        let former = self.editable_member(caller, &key_id)?.key_id;
        self.node.require_confirmation()?;
        let (source, map) = (self.key_source(caller)?, self.node.map());
        let is_taken_over = |key: &ApiKey| key.access.as_ref().is_some_and(|it| it.source == former);
        // First end the unused links that the member's keys created. The second loop moves the keys themselves.
        for before in map.keys.values() {
            if let Some(access) = &before.access
                && access.link_source != caller.key_id
                && map.keys.get(&access.link_source).is_some_and(is_taken_over)
            {
                // This voids the link's signature, and the invitation then expires with the member's access.
                let mut after = before.clone();
                after.access.get_or_insert_default().link_source.clone_from(&former);
                self.replace_key(before, &after).await?;
            }
        }
        let map = self.node.map();
        for before in map.keys.values() {
            if is_taken_over(before) {
                let mut after = before.clone();
                // A login becomes independent, because it may be the caller or the caller's source.
                after.access.get_or_insert_default().source =
                    if member(before).is_some() { String::new() } else { source.clone() };
                self.replace_key(before, &after).await?;
            }
        }
        Ok(())
    }
}

/// Each change of a key makes the map end one more level of derived keys. Triggers that, and returns a key it affects.
fn end_next_level(map: &mut Map) -> Option<ApiKey> {
    let keys = map.keys.clone();
    let derived = keys.values().find(|key| key.access.as_ref().is_some_and(|it| !it.source.is_empty()))?;
    map.apply(&replacement(derived, derived)).ok()?;
    keys.values().find(|key| map.keys.get(&key.key_id) != Some(*key)).cloned()
}

fn planned(member: &ApiKey, plan: DerivedAccessQuery) -> Result<Change, Problem> {
    let Some(roles) = plan.roles else {
        return Ok(Change::RevokeKey(RevokeKey { key_id: member.key_id.clone() }));
    };
    let mut after = member.to_proto();
    let access = after.access.get_or_insert_default();
    let roles = Vec::from_iter(roles.split(',').map(String::from));
    team::roles(&roles, &access.organiser)?.write(access);
    access.until_ms = plan.until.map(|it| requests::parse_unix_ms("until", &it)).transpose()?.unwrap_or(0);
    Ok(Change::ReplaceKey(ReplaceKey { before: Some(member.to_proto().into()), after: Some(after.into()) }))
}
