//! The lock that `onsale ctl rollout` holds while it restarts nodes.

use onsale_admin::refusals::{conflict, map_change_failed};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::platform::upgrade::SetRolloutLock;
use onsale_api::problem::Problem;
use onsale_api::requests::LockRollout;
use onsale_api::timestamp;
use onsale_cluster::node::MapFailure;
use onsale_log::v1::RolloutLock;
use onsale_log::v1::map_change::Change;
use onsale_map::{MapRejection, level};

use crate::PlatformAdmin;

const TTL_S_MAX: u32 = 3_600;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::lock_rollout);
}

impl PlatformAdmin {
    /// Takes or renews the lock, or releases it if `ttl_s` is 0.
    async fn lock_rollout(&self, _: &Call, SetRolloutLock { body }: SetRolloutLock) -> Answer<()> {
        let LockRollout { id, holder, ttl_s } = body;
        if ttl_s > TTL_S_MAX {
            return Err(Problem::bad_request(format!("ttl_s: must be at most {TTL_S_MAX}")).into());
        }
        if self.node.map().log_level() < level::ROLLOUT_LOCKS {
            let reason = "the lock needs log level 5. Run `onsale ctl upgrade finish` first";
            return Err(Problem::bad_request(reason).into());
        }
        let at_ms = self.node.now_ms();
        let lock = RolloutLock { id, holder, at_ms, until_ms: at_ms + u64::from(ttl_s) * 1_000 };
        match self.node.parts.cluster.change_map(Change::PutRolloutLock(lock)).await {
            Ok(_) => Ok(()),
            Err(MapFailure::Rejected(MapRejection::EpochMoved)) => {
                let held = self.node.map().rollout_lock.clone().map_or_else(String::new, |it| {
                    format!(" ({:?}, until {})", it.holder, timestamp::format(it.until_ms as i64))
                });
                let reason = format!(
                    "another rollout has the lock{held}. Wait until it ends. If it was interrupted, its lock expires by \
                     itself"
                );
                Err(conflict(reason))
            }
            Err(failure) => Err(map_change_failed(failure)),
        }
    }
}
