//! Gives behaviours to a share of the buyers, who stay in it as it grows.
//!
//! The node that is called decides, before the log: replicas see the cluster map at different moments, so no sale ever
//! asks. `holds.rs` and `waiting_room/entry.rs` carry the behaviours out, `verdict.rs` compares buyers with and without
//! one, and `feature_flag_watch` follows the map and switches a bad one off.

mod holds;
mod verdict;

use std::hash::Hasher as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use arc_swap::ArcSwap;
use cluster::map::{BUCKETS, Map};
use domain::ids::{ChannelId, PartnerId, SaleId};
use onsale_api::feature_flags::{Behaviour, Side};
use proto::log::v1::PutRelease;
use siphasher::sip::SipHasher24;

use self::verdict::Trial;

/// A buyer or visitor at an event.
#[derive(Clone, Copy, Debug)]
pub struct Buyer {
    pub event: SaleId,
    pub partner: PartnerId,
    pub channel: ChannelId,
    /// The partner's key for the person; 0: none.
    pub key: u128,
}

/// One revision of a release that is in force, and how its calls have fared on this node.
pub struct FeatureFlag {
    pub put: PutRelease,
    pub behaviour: Behaviour,
    seed: [u8; 16],
    trial: Mutex<Trial>,
}

impl FeatureFlag {
    /// Returns `None` for a release that nobody gets, and for one that only a later version knows.
    fn new(put: &PutRelease) -> Option<FeatureFlag> {
        let behaviour = Behaviour::of(&put.name)?;
        let is_in_force = put.buckets > 0 && put.returned.is_empty();
        let release = FeatureFlag {
            behaviour,
            seed: put.seed.as_ref().try_into().ok()?,
            trial: Mutex::default(),
            put: put.clone(),
        };
        (is_in_force && behaviour.values().0.contains(&put.value)).then_some(release)
    }

    /// Returns whether a buyer gets the behaviour; `None`: the release is not for this event or channel, or there is no buyer.
    pub fn is_on(&self, buyer: &Buyer) -> Option<bool> {
        let (channels, events) = (&self.put.channels, &self.put.sale_ids);
        let is_meant = buyer.key != 0
            && (channels.is_empty() || channels.contains(&buyer.channel.0.into()))
            && (events.is_empty() || events.contains(&buyer.event.0));
        is_meant.then(|| self.bucket(buyer) < self.put.buckets)
    }

    /// Leaves the event out, so that a buyer is treated alike at all of them.
    fn bucket(&self, buyer: &Buyer) -> u32 {
        let mut hash = SipHasher24::new_with_key(&self.seed);
        hash.write(&buyer.partner.0.to_be_bytes());
        hash.write(&buyer.key.to_be_bytes());
        (hash.finish() % u64::from(BUCKETS)) as u32
    }

    /// Counts a join that goes on: one without the behaviour, or one that has met its challenge.
    pub fn observe_join(&self, is_on: bool) {
        self.trial().observe_join(is_on);
    }

    /// Counts a join that is answered with a challenge. It has failed unless a join that meets one follows.
    pub fn observe_challenge(&self) {
        self.trial().observe_challenge();
    }

    /// Returns the calls without and with the behaviour in the last window that was judged.
    pub fn last_window(&self) -> Option<[Side; 2]> {
        self.trial().last
    }

    pub(crate) fn trial(&self) -> MutexGuard<'_, Trial> {
        self.trial.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The releases that are in force on a node, sorted by name.
#[derive(Default)]
pub struct FeatureFlags {
    is_any: AtomicBool,
    all: ArcSwap<Vec<Arc<FeatureFlag>>>,
}

impl FeatureFlags {
    /// Returns whether any is in force: the one branch that selling pays while none is.
    #[inline]
    pub fn is_any(&self) -> bool {
        self.is_any.load(Ordering::Relaxed)
    }

    pub fn all(&self) -> Arc<Vec<Arc<FeatureFlag>>> {
        self.all.load_full()
    }

    /// Returns the release of a behaviour if it is meant for a buyer, and whether that buyer gets it.
    pub fn find(&self, behaviour: Behaviour, buyer: &Buyer) -> Option<(Arc<FeatureFlag>, bool)> {
        if !self.is_any() {
            return None;
        }
        let all = self.all.load();
        let release = all.iter().find(|release| release.behaviour == behaviour)?;
        Some((Arc::clone(release), release.is_on(buyer)?))
    }

    /// Takes over what the map says. A release that has changed begins a new trial.
    pub(crate) fn follow(&self, map: &Map) {
        let before = self.all();
        let all = map.releases.values().filter_map(|put| {
            let known = before.iter().find(|known| known.put == *put);
            known
                .cloned()
                .or_else(|| FeatureFlag::new(put).map(Arc::new))
        });
        let all: Vec<Arc<FeatureFlag>> = all.collect();
        self.is_any.store(!all.is_empty(), Ordering::Relaxed);
        self.all.store(Arc::new(all));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn put(seed: u8, buckets: u32) -> PutRelease {
        PutRelease {
            name: "shop-cart".into(),
            seed: vec![seed; 16].into(),
            buckets,
            ..PutRelease::default()
        }
    }

    fn buyer(key: u128) -> Buyer {
        Buyer {
            event: SaleId(7),
            partner: PartnerId(1),
            channel: ChannelId(2),
            key,
        }
    }

    fn chosen(put: &PutRelease) -> Vec<u128> {
        let release = FeatureFlag::new(put).expect("is in force");
        let is_on = |key: &u128| release.is_on(&buyer(*key)) == Some(true);
        (0..=20_000).filter(is_on).collect()
    }

    #[test]
    fn a_share_is_met_keeps_its_buyers_as_it_grows_and_is_independent_of_others() {
        let (one, ten) = (chosen(&put(1, 100)), chosen(&put(1, 1_000)));
        assert!((150..250).contains(&one.len()), "{}", one.len());
        assert!((1_850..2_150).contains(&ten.len()), "{}", ten.len());
        assert!(one.iter().all(|key| ten.contains(key)));
        let other = chosen(&put(2, 1_000));
        let both = ten.iter().filter(|key| other.contains(key)).count();
        assert!((150..250).contains(&both), "{both}");
        assert_eq!(chosen(&put(1, BUCKETS)).len(), 20_000, "all but nobody");
    }

    #[test]
    fn only_the_named_channels_and_events_are_meant() {
        for (channels, sale_ids, expected) in [
            (vec![1, 2], vec![7], Some(true)),
            (vec![1], vec![], None),
            (vec![], vec![8], None),
        ] {
            let put = PutRelease {
                channels,
                sale_ids,
                ..put(1, BUCKETS)
            };
            let release = FeatureFlag::new(&put).expect("is in force");
            assert_eq!(release.is_on(&buyer(1)), expected);
        }
    }
}
