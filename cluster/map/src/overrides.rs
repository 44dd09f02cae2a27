//! Temporary manual overrides (`PutBrake`), with which an operator sheds classes of partner calls, or opens the circuit
//! breaker of an external service. Each node checks their expiry against its own clock. One that records a disabled
//! webhook does not expire.

use onsale_log::v1::PutBrake;

use super::{Map, MapRejection};

const OVERRIDES_MAX: usize = 1_000;
const NAME_MAX: usize = 200;
/// A lifted override is retained this long, so that every node sees that it was lifted.
const RETAIN_MS: u64 = 3_600_000;

impl Map {
    pub(super) fn put_override(&mut self, put: &PutBrake) -> Result<(), MapRejection> {
        self.insert_override(put)?;
        // Drop the overrides that have ended and were set more than `RETAIN_MS` ago. The change supplies the time, so
        // that all replicas agree.
        self.overrides.retain(|_, entry| {
            let retained_until_ms = entry.set_at_ms.saturating_add(RETAIN_MS);
            entry.is_disabled || entry.until_ms.max(retained_until_ms) >= put.set_at_ms
        });
        Ok(())
    }

    pub(super) fn insert_override(&mut self, put: &PutBrake) -> Result<(), MapRejection> {
        let has_room = self.overrides.len() < OVERRIDES_MAX || self.overrides.contains_key(&put.breaker);
        if !has_room || put.breaker.len() > NAME_MAX {
            return Err(MapRejection::BadValue);
        }
        self.overrides.insert(put.breaker.clone(), put.clone());
        Ok(())
    }
}

pub(super) fn audit_subject(put: &PutBrake) -> String {
    let seconds = put.until_ms.saturating_sub(put.set_at_ms) / 1_000;
    // An empty breaker name means load shedding, and an end time of 0 lifts the override.
    match (put.breaker.as_str(), put.until_ms) {
        ("", 0) => "shedding off".into(),
        ("", _) => format!("shedding of {} classes for {seconds} s", put.classes),
        (breaker, _) if put.is_disabled => format!("breaker {breaker} disabled by its receiver"),
        (breaker, 0) => format!("breaker {breaker} closed"),
        (breaker, _) => format!("breaker {breaker} open for {seconds} s"),
    }
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::map_change::Change;

    use super::*;

    #[test]
    fn overrides_survive_a_snapshot_and_old_ones_are_dropped() {
        let mut map = Map::default();
        let gone = PutBrake { breaker: "gone".into(), set_at_ms: 1, is_disabled: true, ..PutBrake::default() };
        map.apply(&Change::PutBrake(gone)).unwrap();
        for (breaker, set_at_ms, until_ms) in [
            ("lifted long ago", 1, 0),
            ("", 1, 3 * RETAIN_MS),
            ("lifted recently", RETAIN_MS, 0),
            ("new", 2 * RETAIN_MS, 0),
        ] {
            let put = PutBrake { breaker: breaker.into(), set_at_ms, until_ms, ..PutBrake::default() };
            map.apply(&Change::PutBrake(put)).unwrap();
        }
        assert!(map.overrides.keys().eq(["", "gone", "lifted recently", "new"]));
        assert_eq!(Map::decode(map.encode()).unwrap(), map);
    }
}
