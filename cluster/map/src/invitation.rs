//! Single-use invitations for joining nodes. Each holds the node's certificates, encrypted with a secret that only the
//! invitee knows.

use onsale_log::v1 as pb;

use super::{Map, MapRejection};

/// The limit on unused invitations, far above any real need.
const INVITATIONS_MAX: usize = 100;
/// An invitation holds about six files of a few hundred bytes each.
const ENCRYPTED_BYTES_MAX: usize = 64 << 10;
const ID_MAX: usize = 64;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invitation {
    pub sealed: Vec<u8>,
    /// The expiry in Unix milliseconds.
    pub until_ms: u64,
}

impl Invitation {
    pub(super) fn to_proto(&self, id: &str) -> pb::PutInvitation {
        pb::PutInvitation {
            id: id.to_owned(),
            sealed: self.sealed.clone().into(),
            made_at_ms: 0,
            until_ms: self.until_ms,
        }
    }
}

impl Map {
    /// Adds an invitation, and drops those that had expired when it was created.
    pub(super) fn put_invitation(&mut self, put: &pb::PutInvitation) -> Result<(), MapRejection> {
        let pb::PutInvitation { id, sealed, made_at_ms, until_ms } = put;
        let is_valid = (1..=ID_MAX).contains(&id.len()) && (1..=ENCRYPTED_BYTES_MAX).contains(&sealed.len());
        if !is_valid || self.invitations.contains_key(id) {
            return Err(MapRejection::BadValue);
        }
        self.invitations.retain(|_, stored| stored.until_ms > *made_at_ms);
        if self.invitations.len() >= INVITATIONS_MAX {
            return Err(MapRejection::TooManyInvitations);
        }
        let invitation = Invitation { sealed: sealed.to_vec(), until_ms: *until_ms };
        self.invitations.insert(id.clone(), invitation);
        Ok(())
    }

    /// Consumes an invitation. Only one of two concurrent attempts succeeds.
    pub(super) fn take_invitation(&mut self, take: &pb::TakeInvitation) -> Result<(), MapRejection> {
        self.invitations.remove(&take.id).map(|_| ()).ok_or(MapRejection::UnknownInvitation)
    }
}
