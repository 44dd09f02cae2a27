//! Stores invitations: encrypted certificates that wait in the cluster map until a joining node collects them.

use futures::future::BoxFuture;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Refusal};
use onsale_api::operations::platform::nodes::InviteNode;
use onsale_api::problem::{Problem, Reason};
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{PutInvitation, TakeInvitation};

use crate::PlatformAdmin;

const LIFETIME_MS: u64 = 3_600_000;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::keep_invitation);
}

impl PlatformAdmin {
    async fn keep_invitation(&self, _: &Call, InviteNode { body }: InviteNode) -> Answer<()> {
        let (id, encrypted) = body.into_invitation()?;
        let made_at_ms = self.node.now_ms();
        let put = PutInvitation { id, sealed: encrypted.into(), made_at_ms, until_ms: made_at_ms + LIFETIME_MS };
        self.node.change_map(Change::PutInvitation(put)).await
    }

    /// Returns an invitation and removes it, so that it can be used only once.
    pub fn take_invitation(&self, id: String) -> BoxFuture<'_, Result<Vec<u8>, Problem>> {
        Box::pin(async move {
            let map = self.node.map();
            let unknown = || {
                let reason = "there is no such invitation: it has already been used or is more than an hour \
                     old. Create another with `onsale ctl nodes invite`";
                Problem::new(Reason::UnknownInvitation, reason)
            };
            let invitation = map.invitations.get(&id).filter(|it| it.until_ms > self.node.now_ms());
            let encrypted = invitation.ok_or_else(unknown)?.sealed.clone();
            let take = Change::TakeInvitation(TakeInvitation { id });
            match self.node.change_map(take).await {
                Ok(()) => Ok(encrypted),
                Err(Refusal::Problem(problem)) => Err(problem),
                Err(Refusal::Elsewhere { .. }) => {
                    Err(Problem::new(Reason::NoLeader, "the leader is changing. Try again"))
                }
            }
        })
    }
}
