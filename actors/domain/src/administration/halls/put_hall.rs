//! `PutHall`: saves the next version of an organiser's hall. If two editors start from the same one, only the first
//! succeeds.

use super::{CHANGED, Hall, Halls, QUOTA_BYTES, QUOTA_EXCEEDED};
use crate::command::service::{CommandResult, success};

impl Halls {
    pub(crate) fn put_hall(&mut self, hall: &Hall) -> CommandResult {
        let current = self.by_id.get(&hall.id);
        if current.is_some_and(|it| it.is_same_save(hall)) {
            return success();
        }
        if hall.version.checked_sub(1) != Some(current.map_or(0, |it| it.version)) {
            return Err(CHANGED);
        }
        let others = self.by_id.values().filter(|it| it.id != hall.id);
        if others.chain([hall]).map(Hall::counted_bytes).sum::<u64>() > QUOTA_BYTES.into() {
            return Err(QUOTA_EXCEEDED);
        }
        self.insert(hall);
        success()
    }
}
