//! Produces the evidence from which anyone can verify the waiting room's shuffle, and each visitor's Merkle proof of
//! having been in it.
//!
//! The *commitment* is the seed's hash, published in advance.

use sha2::{Digest as _, Sha256};

use crate::ids::{PartnerId, VisitorId};
use crate::waiting_room::lane::Lane;
use crate::waiting_room::merkle::Hash;
use crate::waiting_room::shuffle::Evidence;
use crate::waiting_room::{WaitingRoom, shuffle};

impl WaitingRoom {
    /// Returns the data needed to recompute the queue order. The seed is included only after the shuffle.
    pub fn evidence(&self) -> Evidence {
        Evidence {
            commitment: self.plan.seed.commitment(),
            lobby_root: self.tree.root(),
            lobby_len: self.tree.len(),
            lane_lens: self.lanes.iter().map(Lane::lobby_len).collect(),
            seed: self.shuffled_by.map(|_| self.plan.seed),
            beacon: self.beacon,
            removals: self.removals.clone(),
        }
    }

    /// Returns the seed and the beacon, once the draw has used them.
    pub fn revealed(&self) -> (Option<shuffle::Seed>, Option<Hash>) {
        (self.shuffled_by.map(|_| self.plan.seed), self.beacon)
    }

    /// Returns a visitor's number and Merkle proof, or `None` if they joined after the lobby closed.
    pub fn inclusion_proof(&self, visitor: VisitorId, partner: PartnerId) -> Option<(u32, Vec<Hash>)> {
        let (number, _) = self.visitors.find(visitor, partner)?;
        let leaf = |number: u64| self.leaf(number as u32);
        Some((number, self.tree.path(u64::from(number), leaf)?))
    }

    /// Returns the salt of a visitor's alias, if the room uses aliases. Only that visitor may learn it.
    pub fn salt(&self, number: u32) -> Option<Hash> {
        let secret = self.alias_secret?;
        let hash = Sha256::new().chain_update(secret).chain_update(number.to_be_bytes());
        Some(hash.finalize().into())
    }

    /// Returns the ID under which the evidence lists a visitor.
    pub(super) fn published_id(&self, number: u32, visitor: VisitorId) -> VisitorId {
        shuffle::published_id(visitor, self.salt(number))
    }

    fn leaf(&self, number: u32) -> Hash {
        self.visitors.get(number).map_or([0; 32], |visitor| {
            let id = self.published_id(number, visitor.id());
            shuffle::leaf(number, id, visitor.lane, visitor.party)
        })
    }
}
