//! Identifies who calls, and for which organiser.

use onsale_api::call::Caller;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::role::Role;
use onsale_auth::{Identity, Refused};

use crate::LocalNode;

/// Returns the organiser that a request names, or else the one that its key is limited to.
pub fn organiser(name: Option<String>, caller: &Caller) -> Result<Option<String>, Problem> {
    let own = caller.organiser.as_deref();
    let Some(name) = name else {
        return Ok(own.map(str::to_owned));
    };
    onsale_api::requests::validate_text("organiser", &name)?;
    if !caller.can_access(&name) {
        let reason = format!("organiser: this key is limited to {:?}", own.unwrap_or_default());
        return Err(Problem::new(Reason::Forbidden, reason));
    }
    Ok(Some(name))
}

pub fn auth_problem(error: Refused) -> Problem {
    let reason = match error {
        // The node cannot tell yet whether the key is valid.
        Refused::NotReady => Reason::NotReady,
        _ => Reason::Unauthenticated,
    };
    Problem::new(reason, error)
}

impl LocalNode {
    pub fn to_caller(&self, identity: Identity) -> Caller {
        Caller {
            key_id: identity.key_id.to_string(),
            role: identity.role,
            organiser: identity.organiser,
            sells_as: match identity.partner {
                Some(partner) => Some((partner.id, partner.channel)),
                None if identity.role.has(Role::BoxOffice) => self.house_box_office(),
                None => None,
            },
        }
    }

    /// Returns whether a node belongs to the cluster. A removed one still has its certificate.
    pub fn is_member(&self, node_id: u64) -> bool {
        self.map().nodes.contains_key(&node_id)
    }
}
