//! Feature flags, which enable a behaviour for a percentage of buyers. Buyers keep it as the percentage grows.
//!
//! The node that receives a call applies the flags before the command is logged. Sales never read flags, because
//! replicas see the cluster map change at different times. `holds` and the waiting room implement the behaviours,
//! `canary` compares buyers with and without a flag, and `feature_flag_watch` rolls harmful flags back.

mod canary;
mod holds;

use std::hash::Hasher as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use arc_swap::ArcSwap;
use onsale_api::feature_flags::{Behaviour, CohortCounts};
use onsale_core::ids::{ChannelId, PartnerId, SaleId};
use onsale_log::v1::PutRelease;
use onsale_map::{BUCKETS, Map};
use onsale_units::lock;
use siphasher::sip::SipHasher24;

use self::canary::Canary;

#[derive(Clone, Copy, Debug)]
pub struct Buyer {
    pub event: SaleId,
    pub partner: PartnerId,
    pub channel: ChannelId,
    /// The partner's key for the person, or 0 if there is none.
    pub key: u128,
}

/// One revision of an active flag, with the outcomes of its calls on this node.
pub struct FeatureFlag {
    /// The flag's definition in the cluster map.
    pub put: PutRelease,
    pub behaviour: Behaviour,
    seed: [u8; 16],
    canary: Mutex<Canary>,
}

impl FeatureFlag {
    /// Returns `None` if the flag is off for everyone, or is known only to a later version.
    fn new(put: &PutRelease) -> Option<FeatureFlag> {
        let behaviour = Behaviour::of(&put.name)?;
        // `buckets` is the share of buyers, out of `BUCKETS`. `returned` is the reason for a rollback, or empty.
        let is_active = put.buckets > 0 && put.returned.is_empty();
        let flag = FeatureFlag {
            behaviour,
            seed: put.seed.as_ref().try_into().ok()?,
            canary: Mutex::default(),
            put: put.clone(),
        };
        let (allowed_values, ..) = behaviour.values();
        (is_active && allowed_values.contains(&put.value)).then_some(flag)
    }

    /// Returns whether a buyer gets the behaviour, or `None` without a key or outside the flag's events and channels.
    pub fn is_on(&self, buyer: &Buyer) -> Option<bool> {
        let (channels, events) = (&self.put.channels, &self.put.sale_ids);
        let in_scope = buyer.key != 0
            && (channels.is_empty() || channels.contains(&buyer.channel.0.into()))
            && (events.is_empty() || events.contains(&buyer.event.0));
        in_scope.then(|| self.bucket(buyer) < self.put.buckets)
    }

    /// The event is not hashed, so that a buyer gets the same behaviour at every event.
    fn bucket(&self, buyer: &Buyer) -> u32 {
        let mut hash = SipHasher24::new_with_key(&self.seed);
        hash.write(&buyer.partner.0.to_be_bytes());
        hash.write(&buyer.key.to_be_bytes());
        (hash.finish() % u64::from(BUCKETS)) as u32
    }

    /// Counts a waiting-room join that proceeds, because the flag is off or its challenge was solved.
    pub fn observe_join(&self, is_on: bool) {
        self.canary().observe_join(is_on);
    }

    /// Counts a join that was challenged. It counts as failed unless a join with a solution follows.
    pub fn observe_challenge(&self) {
        self.canary().observe_challenge();
    }

    /// Returns the counts without and with the behaviour in the last evaluated window.
    pub fn last_window(&self) -> Option<[CohortCounts; 2]> {
        self.canary().last
    }

    pub(crate) fn canary(&self) -> MutexGuard<'_, Canary> {
        lock(&self.canary)
    }
}

/// A node's active feature flags, sorted by name.
#[derive(Default)]
pub struct FeatureFlags {
    is_any: AtomicBool,
    all: ArcSwap<Vec<Arc<FeatureFlag>>>,
}

impl FeatureFlags {
    /// Returns whether any flag is active. Without flags, this check is their only cost on the hot path.
    #[inline]
    pub(crate) fn is_any(&self) -> bool {
        self.is_any.load(Ordering::Relaxed)
    }

    pub fn all(&self) -> Arc<Vec<Arc<FeatureFlag>>> {
        self.all.load_full()
    }

    /// Returns the flag for a behaviour if the buyer is in its scope, and whether it is on for that buyer.
    pub fn find(&self, behaviour: Behaviour, buyer: &Buyer) -> Option<(Arc<FeatureFlag>, bool)> {
        if !self.is_any() {
            return None;
        }
        let all = self.all.load();
        let flag = all.iter().find(|flag| flag.behaviour == behaviour)?;
        Some((Arc::clone(flag), flag.is_on(buyer)?))
    }

    /// Loads the flags from the map. A changed flag starts with fresh statistics.
    pub(crate) fn sync(&self, map: &Map) {
        let before = self.all();
        let all = map.feature_flags.values().filter_map(|put| {
            let unchanged = before.iter().find(|flag| flag.put == *put).cloned();
            unchanged.or_else(|| FeatureFlag::new(put).map(Arc::new))
        });
        let all = Vec::from_iter(all);
        self.is_any.store(!all.is_empty(), Ordering::Relaxed);
        self.all.store(Arc::new(all));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn put(seed: u8, buckets: u32) -> PutRelease {
        PutRelease { name: "shop-cart".into(), seed: vec![seed; 16].into(), buckets, ..PutRelease::default() }
    }

    fn buyer(key: u128) -> Buyer {
        Buyer { event: SaleId(7), partner: PartnerId(1), channel: ChannelId(2), key }
    }

    fn enabled_keys(put: &PutRelease) -> Vec<u128> {
        let flag = FeatureFlag::new(put).unwrap();
        let is_on = |key: &u128| flag.is_on(&buyer(*key)) == Some(true);
        (0..=20_000).filter(is_on).collect()
    }

    #[test]
    fn rollout_is_proportional_sticky_and_independent_of_other_flags() {
        let (one, ten) = (enabled_keys(&put(1, 100)), enabled_keys(&put(1, 1_000)));
        assert!((150..250).contains(&one.len()), "{}", one.len());
        assert!((1_850..2_150).contains(&ten.len()), "{}", ten.len());
        assert!(one.iter().all(|key| ten.contains(key)));
        let other = enabled_keys(&put(2, 1_000));
        let both = ten.iter().filter(|key| other.contains(key)).count();
        assert!((150..250).contains(&both), "{both}");
        let everyone = enabled_keys(&put(1, BUCKETS));
        assert_eq!(everyone.len(), 20_000, "all but key 0");
    }

    #[test]
    fn flag_applies_only_to_its_channels_and_events() {
        for (channels, sale_ids, expected) in
            [(vec![1, 2], vec![7], Some(true)), (vec![1], vec![], None), (vec![], vec![8], None)]
        {
            let put = PutRelease { channels, sale_ids, ..put(1, BUCKETS) };
            assert_eq!(FeatureFlag::new(&put).unwrap().is_on(&buyer(1)), expected);
        }
    }
}
