//! API keys and console users. The map stores only salted hashes, never secrets.

use std::fmt;

use onsale_log::v1 as pb;

use super::{Map, MapRejection};

#[derive(Clone, PartialEq, Eq)]
pub struct ApiKey {
    pub key_id: String,
    pub partner: u32,
    pub salt: Vec<u8>,
    /// SHA-256 over salt and secret.
    pub hash: Vec<u8>,
    /// Whether the key may call the cluster API.
    pub operator: bool,
    /// The role of a key that has more rights than a partner's, but fewer than an operator's.
    pub access: Option<pb::Access>,
}

/// The maximum length of each text field, in bytes.
const TEXT_MAX: usize = 255;

// The salt and the hash must not appear in logs.
impl fmt::Debug for ApiKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ApiKey")
            .field("key_id", &self.key_id)
            .field("partner", &self.partner)
            .field("operator", &self.operator)
            .finish_non_exhaustive()
    }
}

impl ApiKey {
    pub fn to_proto(&self) -> pb::PutKey {
        let ApiKey { key_id, partner, salt, hash, operator, access } = self;
        pb::PutKey {
            key_id: key_id.clone(),
            partner_id: *partner,
            salt: salt.clone().into(),
            hash: hash.clone().into(),
            operator: *operator,
            access: access.clone(),
        }
    }

    /// Returns the value that a token is bound to. It changes with the secret, the password or the second factor.
    pub fn fingerprint(&self) -> Vec<u8> {
        match self.access.as_ref().filter(|_| self.hash.is_empty()) {
            None => self.hash.clone(),
            Some(user) if user.factor_changes == 0 => user.password_hash.clone().into(),
            Some(user) => format!("{} {}", user.password_hash, user.factor_changes).into(),
        }
    }

    pub(super) fn from_proto(put: &pb::PutKey) -> Result<Self, MapRejection> {
        let pb::PutKey { key_id, partner_id, salt, hash, operator, access } = put;
        let has_password = access.as_ref().is_some_and(|access| !access.password_hash.is_empty());
        // There must be exactly one credential: an API secret or a password.
        if key_id.is_empty() || hash.is_empty() != has_password {
            return Err(MapRejection::BadValue);
        }
        if let Some(access) = access {
            let texts =
                [&access.organiser, &access.holder, &access.password_hash, &access.console_url, &access.language];
            let is_short = texts.iter().all(|text| text.len() <= TEXT_MAX);
            if access.role() == pb::Role::Unspecified || *operator || !is_short {
                return Err(MapRejection::BadValue);
            }
        }
        Ok(ApiKey {
            key_id: key_id.clone(),
            partner: *partner_id,
            salt: salt.to_vec(),
            hash: hash.to_vec(),
            operator: *operator,
            access: access.clone(),
        })
    }
}

impl Map {
    pub(super) fn put_key(&mut self, put: &pb::PutKey) -> Result<(), MapRejection> {
        let key = ApiKey::from_proto(put)?;
        // The keys of operators and staff do not need a partner.
        let needs_partner = !((key.operator || key.access.is_some()) && key.partner == 0);
        if needs_partner && !self.partners.contains_key(&key.partner) {
            return Err(MapRejection::UnknownPartner);
        }
        match self.keys.get(&key.key_id) {
            Some(stored) if *stored != key => Err(MapRejection::KeyExists),
            _ => {
                self.keys.insert(key.key_id.clone(), key);
                // Its creator may have lost their access while the request was under way.
                self.end_derived_access();
                Ok(())
            }
        }
    }

    /// Replaces a key only if it is unchanged, so that a password link works once across all nodes.
    pub(super) fn replace_key(&mut self, replace: &pb::ReplaceKey) -> Result<(), MapRejection> {
        let (Some(before), Some(after)) = (&replace.before, &replace.after) else {
            return Err(MapRejection::BadValue);
        };
        let (before, after) = (ApiKey::from_proto(before)?, ApiKey::from_proto(after)?);
        // The new key must have a role. It may drop its partner (0), but not switch to another.
        if after.access.is_none() || ![0, before.partner].contains(&after.partner) {
            return Err(MapRejection::BadValue);
        }
        let stored = self.keys.get_mut(&after.key_id).ok_or(MapRejection::UnknownKey)?;
        if *stored != before {
            return Err(MapRejection::KeyExists);
        }
        *stored = after;
        self.end_derived_access();
        Ok(())
    }

    pub(super) fn revoke_key(&mut self, revoke: &pb::RevokeKey) -> Result<(), MapRejection> {
        self.keys.remove(&revoke.key_id).ok_or(MapRejection::UnknownKey)?;
        self.end_derived_access();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(password: &str) -> pb::PutKey {
        let access = pb::Access { role: pb::Role::Sre.into(), password_hash: password.into(), ..Default::default() };
        pb::PutKey { key_id: "anna".into(), access: Some(access), ..Default::default() }
    }

    #[test]
    fn only_the_first_of_two_concurrent_replacements_applies() {
        let to = |password| pb::ReplaceKey { before: Some(user("old").into()), after: Some(user(password).into()) };
        let mut map = Map::default();
        assert_eq!(map.replace_key(&to("first")), Err(MapRejection::UnknownKey));
        map.put_key(&user("old")).unwrap();
        map.replace_key(&to("first")).unwrap();
        assert_eq!(map.replace_key(&to("second")), Err(MapRejection::KeyExists));
        assert_eq!(map.keys["anna"].to_proto(), user("first"));
    }
}
