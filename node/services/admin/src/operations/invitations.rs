//! Invitations: certificates that wait, sealed, for the node they are for.

use domain::Feature;
use onsale_api::operation::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use proto::log::v1::map_change::Change;
use proto::log::v1::{PutInvitation, TakeInvitation};

use crate::Admin;
use crate::refusals::map_failed;

const LIFE_MS: u64 = 3_600_000;

impl Admin {
    pub async fn keep_invitation(&self, (id, sealed): (String, Vec<u8>)) -> Answer<()> {
        self.require_feature(Feature::Invitations)?;
        let made_at_ms = self.now_ms();
        let put = PutInvitation {
            id,
            sealed: sealed.into(),
            made_at_ms,
            until_ms: made_at_ms + LIFE_MS,
        };
        let kept = self
            .parts
            .cluster
            .change_map(Change::PutInvitation(put))
            .await;
        kept.map(|_| ()).map_err(map_failed)
    }

    /// Gives it to the first who asks.
    pub async fn take_invitation(&self, id: String) -> Result<Vec<u8>, Problem> {
        let map = self.parts.cluster.map();
        let unknown = || {
            let why = "there is no such invitation: it has already been used or is more than an hour \
                 old. Create another with `onsale ctl nodes invite`";
            Problem::new(Reason::UnknownInvitation, why)
        };
        let known = map
            .invitations
            .get(&id)
            .filter(|known| known.until_ms > self.now_ms());
        let sealed = known.ok_or_else(unknown)?.sealed.clone();
        let taken = self
            .parts
            .cluster
            .change_map(Change::TakeInvitation(TakeInvitation { id }))
            .await;
        match taken.map_err(map_failed) {
            Ok(_) => Ok(sealed),
            Err(Refusal::Problem(problem)) => Err(problem),
            Err(Refusal::Elsewhere { .. }) => Err(Problem::new(
                Reason::NoLeader,
                "the leader is changing. Try again",
            )),
        }
    }
}
