//! Which teams must have a second factor. A member's factor is part of their key, and the proposing node checks codes.

use onsale_log::v1 as pb;

use super::sellers::set_member;
use super::{ApiKey, Map, MapRejection};

impl ApiKey {
    pub fn second_factor(&self) -> Option<&pb::SecondFactor> {
        self.access.as_ref()?.second_factor.as_deref()
    }
}

/// Returns whether two versions of a key differ at most by the codes from an authenticator app that were tried.
pub fn differs_only_by_attempts(one: &pb::PutKey, other: &pb::PutKey) -> bool {
    let [one, other] = [one.clone(), other.clone()].map(|mut key| {
        if let Some(factor) = key.access.as_mut().and_then(|it| it.second_factor.as_mut()) {
            (factor.last_step, factor.failures, factor.locked_until_ms) = (0, 0, 0);
        }
        key
    });
    one == other
}

impl Map {
    pub(super) fn require_second_factor(&mut self, put: &pb::RequireSecondFactor) -> Result<(), MapRejection> {
        set_member(&mut self.second_factor_teams, put.organiser.clone(), put.is_required);
        Ok(())
    }

    /// Returns whether a team member may do nothing but set up a second factor.
    pub fn lacks_second_factor(&self, key: &ApiKey) -> bool {
        key.access.as_ref().is_some_and(|access| {
            !access.password_hash.is_empty()
                && access.role() != pb::Role::Partner
                && access.second_factor.is_none()
                && self.second_factor_teams.contains(&access.organiser)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(second_factor: Option<pb::SecondFactor>) -> pb::PutKey {
        pb::PutKey {
            key_id: "user".into(),
            access: Some(pb::Access {
                role: pb::Role::Operator.into(),
                password_hash: "$".into(),
                second_factor: second_factor.map(Box::new),
                ..Default::default()
            }),
            ..Default::default()
        }
    }

    fn factor(secret: &'static str, last_step: u64) -> Option<pb::SecondFactor> {
        Some(pb::SecondFactor { sealed_secret: secret.into(), last_step, ..Default::default() })
    }

    #[test]
    fn factor_and_requirement_survive_rotation_snapshot_and_restore() {
        let (mut earlier, mut later) = (Map::default(), Map::default());
        earlier.put_key(&user(None)).unwrap();
        later.put_key(&user(factor("old", 7))).unwrap();
        later.raised_to = crate::level::HIGHEST;
        later.second_factor_teams.insert(String::new());
        assert!(later.lacks_second_factor(&earlier.keys["user"]));
        let rotation = pb::ReplaceSecret { old_salt: "old".into(), encrypted: "new".into() };
        later.replace_secret(&rotation).unwrap();
        earlier.rewind(&Map::decode(later.encode()).unwrap(), &Default::default());
        assert_eq!(earlier.keys["user"].to_proto(), user(factor("new", 7)));
        assert!(earlier.second_factor_teams.contains(""));
    }

    #[test]
    fn sign_in_is_not_a_change_of_credentials() {
        let before = user(factor("one", 1));
        assert!(differs_only_by_attempts(&before, &user(factor("one", 2))));
        assert!(!differs_only_by_attempts(&before, &user(factor("two", 1))));
    }
}
