//! Brakes that operators set for a time: on classes of partners' calls, and on the calls to outside services.
//! Each node compares their ends with its own clock.

use proto::log::v1::PutBrake;

use super::{Map, MapRejection};

const BRAKES_MAX: usize = 1_000;
const NAME_MAX: usize = 200;
/// A brake that was lifted stays this long, so that every node sees that it was.
const KEPT_MS: u64 = 3_600_000;

impl Map {
    pub(super) fn put_brake(&mut self, put: &PutBrake) -> Result<(), MapRejection> {
        self.keep_brake(put)?;
        self.brakes.retain(|_, brake| {
            brake.until_ms.max(brake.set_at_ms.saturating_add(KEPT_MS)) >= put.set_at_ms
        });
        Ok(())
    }

    pub(super) fn keep_brake(&mut self, put: &PutBrake) -> Result<(), MapRejection> {
        let has_room = self.brakes.len() < BRAKES_MAX || self.brakes.contains_key(&put.breaker);
        if !has_room || put.breaker.len() > NAME_MAX {
            return Err(MapRejection::BadValue);
        }
        self.brakes.insert(put.breaker.clone(), put.clone());
        Ok(())
    }
}

/// Describes a change for its audit record.
pub(super) fn subject(put: &PutBrake) -> String {
    let seconds = put.until_ms.saturating_sub(put.set_at_ms) / 1_000;
    match (put.breaker.as_str(), put.until_ms) {
        ("", 0) => "shedding off".into(),
        ("", _) => format!("shedding of {} classes for {seconds} s", put.classes),
        (breaker, 0) => format!("breaker {breaker} closed"),
        (breaker, _) => format!("breaker {breaker} open for {seconds} s"),
    }
}

#[cfg(test)]
mod tests {
    use proto::log::v1::map_change::Change;

    use super::*;

    #[test]
    fn brakes_survive_a_snapshot_and_old_ones_are_forgotten() {
        let mut map = Map::default();
        for (breaker, set_at_ms, until_ms) in [
            ("lifted long ago", 1, 0),
            ("", 1, 3 * KEPT_MS),
            ("lifted of late", KEPT_MS, 0),
            ("new", 2 * KEPT_MS, 0),
        ] {
            let put = PutBrake {
                breaker: breaker.into(),
                classes: 0,
                set_at_ms,
                until_ms,
            };
            map.apply(&Change::PutBrake(put)).expect("is taken");
        }
        assert!(map.brakes.keys().eq(["", "lifted of late", "new"]));
        assert_eq!(Map::decode(map.encode()).expect("is read"), map);
    }
}
