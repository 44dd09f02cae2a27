//! Stores invitations: encrypted certificates that wait in the cluster map until a joining node collects them.

use onsale_api::operation::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_proto::log::v1::map_change::Change;
use onsale_proto::log::v1::{PutInvitation, TakeInvitation};

use crate::Admin;

const LIFETIME_MS: u64 = 3_600_000;

impl Admin {
    pub async fn keep_invitation(&self, (id, encrypted): (String, Vec<u8>)) -> Answer<()> {
        let made_at_ms = self.now_ms();
        let put = PutInvitation { id, sealed: encrypted.into(), made_at_ms, until_ms: made_at_ms + LIFETIME_MS };
        self.change_map(Change::PutInvitation(put)).await
    }

    /// Returns an invitation and removes it, so that it can be used only once.
    pub async fn take_invitation(&self, id: String) -> Result<Vec<u8>, Problem> {
        let map = self.map();
        let unknown = || {
            let reason = "there is no such invitation: it has already been used or is more than an hour \
                 old. Create another with `onsale ctl nodes invite`";
            Problem::new(Reason::UnknownInvitation, reason)
        };
        let invitation = map.invitations.get(&id);
        let invitation = invitation.filter(|it| it.until_ms > self.now_ms());
        let encrypted = invitation.ok_or_else(unknown)?.sealed.clone();
        let take = Change::TakeInvitation(TakeInvitation { id });
        match self.change_map(take).await {
            Ok(()) => Ok(encrypted),
            Err(Refusal::Problem(problem)) => Err(problem),
            Err(Refusal::Elsewhere { .. }) => Err(Problem::new(Reason::NoLeader, "the leader is changing. Try again")),
        }
    }
}
