//! The commit-and-reveal scheme that makes the waiting room's shuffle verifiable, and its verifier.
//!
//! The seed's hash is published before the lobby closes and the seed afterwards, so the seed cannot be tailored to the
//! visitors and anyone can recompute the order. An operator who knows the seed could still time arrivals. A *beacon*
//! prevents that: a public random value that nobody knew when the lobby closed.
//!
//! ```text
//!   commitment = SHA-256("onsale lobby seed" ‖ seed)
//!   shuffled_by = seed, or SHA-256("onsale lobby beacon" ‖ seed ‖ beacon)
//!   key of a lane = the first 16 bytes, as two little-endian u64, of
//!                   SHA-256("onsale lobby lane" ‖ shuffled_by ‖ lane u8 ‖ len u32, little-endian)
//!   leaf = SHA-256(0 ‖ number u32 ‖ visitor 16 bytes ‖ lane u8 ‖ party u8), all numbers big-endian
//! ```

use sha2::{Digest as _, Sha256};

use crate::ids::VisitorId;
use crate::waiting_room::merkle::Hash;
use crate::waiting_room::permutation::{Key, Permutation};
use crate::waiting_room::{Removal, merkle};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seed(pub Hash);

impl Seed {
    /// Returns the hash that is published before the lobby closes.
    pub fn commitment(&self) -> Hash {
        Sha256::new().chain_update(b"onsale lobby seed").chain_update(self.0).finalize().into()
    }

    pub(crate) fn mixed_with(&self, beacon: Option<&Hash>) -> Seed {
        let Some(beacon) = beacon else { return *self };
        let hash = Sha256::new_with_prefix(b"onsale lobby beacon").chain_update(self.0).chain_update(beacon);
        Seed(hash.finalize().into())
    }

    /// Derives the key for shuffling a lane of `len` visitors.
    pub fn key(&self, lane: u8, len: u32) -> Key {
        let hash: Hash = Sha256::new()
            .chain_update(b"onsale lobby lane")
            .chain_update(self.0)
            .chain_update([lane])
            .chain_update(len.to_le_bytes())
            .finalize()
            .into();
        let words = u128::from_le_bytes(hash.first_chunk().copied().unwrap_or_default());
        Key(words as u64, (words >> 64) as u64)
    }
}

/// Returns the visitor's key or, with a salt, their alias: the first 16 bytes of SHA-256(salt ‖ key). The salt stops
/// readers from guessing a customer number, and the hash stops the seller from assigning one entry to two visitors.
pub fn published_id(visitor: VisitorId, salt: Option<Hash>) -> VisitorId {
    let Some(salt) = salt else { return visitor };
    let hash: Hash = Sha256::new().chain_update(salt).chain_update(visitor.0.to_be_bytes()).finalize().into();
    VisitorId(u128::from_be_bytes(hash.first_chunk().copied().unwrap_or_default()))
}

/// Returns the Merkle leaf hash of a visitor's entry.
pub fn leaf(number: u32, visitor: VisitorId, lane: u8, party: u8) -> Hash {
    let mut bytes = [0; 22];
    let (head, rest) = bytes.split_at_mut(4);
    head.copy_from_slice(&number.to_be_bytes());
    let (middle, last) = rest.split_at_mut(16);
    middle.copy_from_slice(&visitor.0.to_be_bytes());
    last.copy_from_slice(&[lane, party]);
    merkle::leaf_hash(&bytes)
}

/// The data that is published so that anyone can verify a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Evidence {
    pub commitment: Hash,
    /// The Merkle root of the lobby's visitors.
    pub lobby_root: Hash,
    pub lobby_len: u64,
    pub lane_lens: Vec<u32>,
    /// Revealed after the shuffle.
    pub seed: Option<Seed>,
    pub beacon: Option<Hash>,
    /// Oldest first.
    pub removals: Vec<Removal>,
}

/// One visitor's entry in the published list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EvidenceEntry {
    pub visitor: VisitorId,
    pub lane: u8,
    /// The position in the lane that the room claims.
    pub place: u32,
    /// The number of tickets wanted.
    pub party: u8,
    /// If the party was skipped for being too large, the number of tickets that were left.
    pub passed_with: Option<u8>,
    /// The visitor's zero-based admission number, if they were admitted.
    pub released_as: Option<u64>,
}

/// The reason why verification failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mismatch {
    SeedHidden,
    /// The seed does not match the commitment.
    Commitment,
    /// The list does not match the Merkle root.
    Root,
    LobbyLen,
    LaneLen {
        lane: u8,
    },
    /// The visitor's position differs from the computed one.
    Place {
        number: u32,
        expected: u32,
    },
    /// The visitor was admitted before someone who was waiting ahead of them in the same lane.
    Overtaken {
        number: u32,
    },
    /// The visitor was skipped although enough tickets were left.
    PassedOver {
        number: u32,
    },
    /// A removal is duplicated, or refers to an unknown visitor.
    Removal {
        number: u32,
    },
}

/// Recomputes the queue from the evidence and checks it against `entries`, which must be in arrival order.
pub fn verify(evidence: &Evidence, entries: &[EvidenceEntry]) -> Result<(), Mismatch> {
    let seed = evidence.seed.ok_or(Mismatch::SeedHidden)?;
    if seed.commitment() != evidence.commitment {
        return Err(Mismatch::Commitment);
    }
    verify_lobby(evidence, entries)?;
    let lanes = verify_places(&seed.mixed_with(evidence.beacon.as_ref()), evidence, entries)?;
    let removed = verify_removals(evidence, entries)?;
    for lane in lanes {
        verify_admissions(&lane, entries, &removed)?;
    }
    Ok(())
}

fn verify_lobby(evidence: &Evidence, entries: &[EvidenceEntry]) -> Result<(), Mismatch> {
    let mut tree = merkle::Tree::default();
    let lobby = usize::try_from(evidence.lobby_len).map_err(|_| Mismatch::LobbyLen)?;
    let lobby = entries.get(..lobby).ok_or(Mismatch::LobbyLen)?;
    for (number, entry) in (0_u32..).zip(lobby) {
        tree.push(leaf(number, entry.visitor, entry.lane, entry.party));
    }
    if tree.root() == evidence.lobby_root { Ok(()) } else { Err(Mismatch::Root) }
}

/// Checks every visitor's position, and returns each lane's visitor numbers in queue order.
fn verify_places(
    shuffled_by: &Seed,
    evidence: &Evidence,
    entries: &[EvidenceEntry],
) -> Result<Vec<Vec<u32>>, Mismatch> {
    // Group the visitors by lane in arrival order, and count how many in each lane were in the lobby.
    let mut members: Vec<Vec<u32>> = vec![Vec::new(); evidence.lane_lens.len()];
    let mut lobby_lens = vec![0_u32; evidence.lane_lens.len()];
    for (number, entry) in (0_u32..).zip(entries) {
        let lane = usize::from(entry.lane);
        let (Some(members), Some(lobby_len)) = (members.get_mut(lane), lobby_lens.get_mut(lane)) else {
            return Err(Mismatch::LaneLen { lane: entry.lane });
        };
        members.push(number);
        if u64::from(number) < evidence.lobby_len {
            *lobby_len = lobby_len.saturating_add(1);
        }
    }
    // Repeat each lane's shuffle, which maps a visitor's arrival `rank` within the lane to their queue position.
    let mut lanes = Vec::with_capacity(members.len());
    for ((lane, members), (counted, claimed)) in (0_u8..).zip(&members).zip(lobby_lens.iter().zip(&evidence.lane_lens))
    {
        if counted != claimed {
            return Err(Mismatch::LaneLen { lane });
        }
        let permutation = Permutation::new(shuffled_by.key(lane, *claimed), *claimed);
        let mut queue = vec![u32::MAX; members.len()];
        for (rank, number) in (0_u32..).zip(members) {
            let expected = permutation.place(rank);
            let claimed = entries.get(*number as usize).map(|entry| entry.place);
            if claimed != Some(expected) {
                return Err(Mismatch::Place { number: *number, expected });
            }
            if let Some(place) = queue.get_mut(expected as usize) {
                *place = *number;
            }
        }
        lanes.push(queue);
    }
    Ok(lanes)
}

/// Returns whether each visitor left or was removed.
fn verify_removals(evidence: &Evidence, entries: &[EvidenceEntry]) -> Result<Vec<bool>, Mismatch> {
    let mut removed = vec![false; entries.len()];
    for Removal { number, .. } in &evidence.removals {
        match removed.get_mut(*number as usize) {
            Some(removed) if !*removed => *removed = true,
            _ => return Err(Mismatch::Removal { number: *number }),
        }
    }
    Ok(removed)
}

/// Checks that a lane was admitted in queue order, apart from parties that were too large for the remaining tickets.
fn verify_admissions(queue: &[u32], entries: &[EvidenceEntry], removed: &[bool]) -> Result<(), Mismatch> {
    let mut last_admission: Option<u64> = None;
    let mut has_waiting = false;
    for number in queue {
        let entry = entries.get(*number as usize);
        // A party of 4 that was skipped with 3 tickets left is exempt from the order check. With 4 left, the skip was
        // unfair.
        match entry.and_then(|entry| Some((entry.passed_with?, entry.party))) {
            Some((left, party)) if left < party => continue,
            Some(_) => return Err(Mismatch::PassedOver { number: *number }),
            None => {}
        }
        // Admission numbers must rise along the queue, and nobody may be admitted behind a waiting visitor.
        match entry.and_then(|entry| entry.released_as) {
            Some(at) if has_waiting || last_admission.is_some_and(|last| last >= at) => {
                return Err(Mismatch::Overtaken { number: *number });
            }
            Some(at) => last_admission = Some(at),
            None => has_waiting |= !removed.get(*number as usize).copied().unwrap_or(false),
        }
    }
    Ok(())
}
