//! The lock that keeps two rollouts from restarting nodes at the same time. It expires unless its holder renews it.

use onsale_log::v1::RolloutLock;

use super::{Map, MapRejection};
use crate::level;

const TEXT_BYTES_MAX: usize = 200;

impl Map {
    /// Takes, renews or releases the lock.
    pub(super) fn put_rollout_lock(&mut self, put: &RolloutLock) -> Result<(), MapRejection> {
        let is_too_long = put.id.len().max(put.holder.len()) > TEXT_BYTES_MAX;
        if self.log_level() < level::ROLLOUT_LOCKS || put.id.is_empty() || is_too_long {
            return Err(MapRejection::BadValue);
        }
        if self.rollout_lock.as_ref().is_some_and(|held| held.id != put.id && held.until_ms > put.at_ms) {
            return Err(MapRejection::EpochMoved);
        }
        self.rollout_lock = (put.until_ms > put.at_ms).then(|| put.clone());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lock_has_one_holder_until_it_expires_or_is_released() {
        let mut map = Map { raised_to: level::ROLLOUT_LOCKS, ..Map::default() };
        let mut put = |id: &str, at_ms, until_ms| {
            map = Map::decode(map.encode()).unwrap();
            map.put_rollout_lock(&RolloutLock { id: id.into(), at_ms, until_ms, ..RolloutLock::default() }).is_ok()
        };
        assert!(put("a", 10, 70) && put("a", 20, 80));
        assert!(!put("b", 79, 139) && !put("b", 79, 0));
        assert!(put("b", 80, 140) && !put("a", 81, 141));
        assert!(put("b", 90, 0) && put("a", 91, 151));
    }
}
