//! Cash sessions of box-office tills. Each is an append-only list of steps, from opening to closing. The takings
//! themselves are recorded in the sales. These rules serve only logs and clusters below log level 4, from which on the
//! organiser's actor owns the sessions.
//!
//! Successive versions of the cluster map share the sessions through `Arc`, and the map's digest uses their cached
//! checksums.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_log::v1::{Till, TillAction, TillStep};
use prost::Message as _;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::MapRejection;

/// All cash sessions by ID. The IDs are UUIDv7, so the oldest comes first.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CashSessions(Arc<BTreeMap<Arc<str>, Arc<Stored>>>);

impl Eq for CashSessions {}

#[derive(Debug, PartialEq)]
struct Stored {
    till: Till,
    bytes: usize,
    checksum: u64,
}

// Every replica must apply the same limits, so changing one needs a new log level.
const OPEN_MAX: usize = 200;
const STEPS_MAX: usize = 100;
const CHANGE_BYTES_MAX: usize = 4 << 10;
const ORGANISER_BYTES_MAX: usize = 2 << 20;
const CLUSTER_BYTES_MAX: usize = 32 << 20;

impl CashSessions {
    pub fn get(&self, id: &str) -> Option<&Till> {
        self.0.get(id).map(|stored| &stored.till)
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Till> {
        self.0.values().map(|stored| &stored.till)
    }

    pub fn open_sessions(&self) -> impl Iterator<Item = &Till> {
        self.iter().filter(|till| CashSessions::closing(till).is_none())
    }

    pub fn closing(till: &Till) -> Option<&TillStep> {
        till.steps.last().filter(|step| step.action() == TillAction::Close)
    }

    /// Appends the only step of `change` to its session. A retry changes nothing.
    pub(super) fn append(&mut self, change: &Till) -> Result<(), MapRejection> {
        let step = match change.steps.as_slice() {
            [step] if change.encoded_len() <= CHANGE_BYTES_MAX => step,
            _ => return Err(MapRejection::BadValue),
        };
        // `call` identifies the request that added a step.
        let is_retry = |it: &TillStep| (&it.call, it.action, it.amount) == (&step.call, step.action, step.amount);
        let till = match (self.get(&change.id), step.action()) {
            (Some(stored), _) if stored.organiser != change.organiser => {
                return Err(MapRejection::BadValue);
            }
            (Some(stored), _) if stored.steps.iter().any(is_retry) => return Ok(()),
            (None, TillAction::Open) => {
                let open = || self.open_sessions().filter(|till| till.organiser == change.organiser);
                if open().any(|till| till.name.eq_ignore_ascii_case(&change.name)) {
                    return Err(MapRejection::TillAlreadyOpen);
                }
                if open().count() >= OPEN_MAX {
                    return Err(MapRejection::TillLimitReached);
                }
                change.clone()
            }
            // A session must begin with `Open`, and cannot be opened twice.
            (None, _) | (_, TillAction::Open | TillAction::Unspecified) => {
                return Err(MapRejection::BadValue);
            }
            (Some(stored), _) if CashSessions::closing(stored).is_some() => {
                return Err(MapRejection::TillClosed);
            }
            // The opening step does not count towards the limit, hence `>`. A full session can still be closed.
            (Some(stored), action) if action != TillAction::Close && stored.steps.len() > STEPS_MAX => {
                return Err(MapRejection::TillLimitReached);
            }
            (Some(stored), _) => {
                let mut till = stored.clone();
                till.steps.push(step.clone());
                till
            }
        };
        // Prune before inserting, so that the session being closed still counts as open and is not removed.
        if step.action() == TillAction::Close {
            self.prune(Some(change.organiser.as_str()), ORGANISER_BYTES_MAX);
            self.prune(None, CLUSTER_BYTES_MAX);
        }
        self.insert(till);
        Ok(())
    }

    /// Removes the oldest closed sessions of an organiser, or of all, until the rest fit in `bytes_max`.
    fn prune(&mut self, organiser: Option<&str>, bytes_max: usize) {
        let is_counted =
            |till: &Till| CashSessions::closing(till).is_some() && organiser.is_none_or(|name| name == till.organiser);
        let counted = self.0.values().filter(|stored| is_counted(&stored.till));
        let mut bytes: usize = counted.map(|stored| stored.bytes).sum();
        Arc::make_mut(&mut self.0).retain(|_, stored| {
            let is_removed = bytes > bytes_max && is_counted(&stored.till);
            if is_removed {
                bytes -= stored.bytes;
            }
            !is_removed
        });
    }

    pub(super) fn insert(&mut self, till: Till) {
        let (id, encoded) = (Arc::from(till.id.as_str()), till.encode_to_vec());
        let stored = Stored { till, bytes: encoded.len(), checksum: xxh3_64(&encoded) };
        Arc::make_mut(&mut self.0).insert(id, Arc::new(stored));
    }

    pub(super) fn remove_all_of(&mut self, organiser: &str) {
        Arc::make_mut(&mut self.0).retain(|_, stored| stored.till.organiser != organiser);
    }

    pub(super) fn digest(&self, seed: u64) -> u64 {
        self.0.values().fold(seed, |digest, stored| xxh3_64_with_seed(&stored.checksum.to_le_bytes(), digest))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Map;

    fn change(id: &str, action: TillAction, call: usize) -> Till {
        let step = TillStep { action: action.into(), call: call.to_string(), ..TillStep::default() };
        Till { id: id.into(), name: id.into(), steps: vec![step], ..Till::default() }
    }

    #[test]
    fn steps_count_once_and_a_closed_session_never_changes() {
        let mut tills = CashSessions::default();
        for action in [TillAction::Open, TillAction::MoveCash, TillAction::Close].repeat(2) {
            tills.append(&change("a", action, 0)).unwrap();
        }
        assert_eq!(tills.get("a").unwrap().steps.len(), 3);
        for action in [TillAction::Join, TillAction::MoveCash, TillAction::Close] {
            assert_eq!(tills.append(&change("a", action, 1)), Err(MapRejection::TillClosed));
        }
    }

    #[test]
    fn full_session_can_be_closed_which_frees_its_name() {
        let mut tills = CashSessions::default();
        tills.append(&change("a", TillAction::Open, 0)).unwrap();
        for call in 0..STEPS_MAX {
            tills.append(&change("a", TillAction::MoveCash, call)).unwrap();
        }
        assert_eq!(tills.append(&change("a", TillAction::Join, 0)), Err(MapRejection::TillLimitReached));
        assert_eq!(tills.append(&change("A", TillAction::Open, 0)), Err(MapRejection::TillAlreadyOpen));
        tills.append(&change("a", TillAction::Close, 0)).unwrap();
        assert_eq!(tills.append(&change("A", TillAction::Open, 0)), Ok(()));
    }

    #[test]
    fn pruning_removes_only_the_organisers_oldest_closed_sessions() {
        let mut tills = CashSessions::default();
        let closed = |id| change(id, TillAction::Close, 0);
        tills.insert(change("a", TillAction::Open, 0));
        tills.insert(Till { organiser: "Opera".into(), ..closed("b") });
        tills.insert(closed("c"));
        tills.insert(closed("d"));
        tills.prune(Some(""), closed("d").encoded_len());
        assert_eq!(String::from_iter(tills.iter().map(|till| till.id.as_str())), "abd");
    }

    #[test]
    fn snapshots_and_digests_cover_the_sessions() {
        let mut map = Map::default();
        map.tills.insert(change("a", TillAction::Open, 0));
        assert_ne!(map.digest(), Map::default().digest());
        assert_eq!(Map::decode(map.encode()).unwrap(), map);
    }
}
