//! Reads visitors' queue positions and fairness proofs, and checks each response against earlier ones.
//!
//! The API calls a visitor's queue status a `Place`. The *lobby* is everyone who joined before the opening. A fairness
//! proof shows that a visitor is in the lobby's Merkle tree, and that the shuffle's seed matches its published hash.

use bytes::Bytes;
use onsale_core::ids::VisitorId;
use onsale_core::waiting_room::merkle::{Hash, is_included};
use onsale_core::waiting_room::shuffle::{Seed, leaf};
use onsale_map::NodeId;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::VisitorPhase;
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::time::timeout;

use super::Shop;
use super::admission::party_size_of;
use super::connections::Partner;
use super::queue_history::{ClosedLobby, Phase, Position, Progress, Publication};
use super::request::id;

/// The maximum number of other visitors in a `StatusMany` call.
const OTHERS_MAX: usize = 6;

impl Shop {
    /// Reads a visitor's position from a random node.
    pub(super) async fn status(
        &self,
        rng: &mut StdRng,
        partner: Partner,
        event_id: u64,
        visitor: u128,
    ) -> Option<pb::Place> {
        let node = self.random_node(rng);
        let body = pb::StatusRequest { event_id, visitor: id(visitor) };
        let mut admission = self.admission_client(node);
        let call = admission.status(self.request_as(partner, body));
        let reply = self.call_with_timeout("status", node, call).await.ok()?;
        let place = reply.into_inner().place?;
        self.check_position(node, partner, event_id, visitor, &place, None);
        Some(place)
    }

    /// Reads a visitor's position together with some others. A linearizable read must not lag any earlier response.
    pub(super) async fn status_many(
        &self,
        rng: &mut StdRng,
        partner: Partner,
        event_id: u64,
        visitor: u128,
        linearizable: bool,
    ) -> Option<pb::Place> {
        let node = self.random_node(rng);
        let mut visitors = vec![visitor];
        visitors.extend(self.sample_visitors(rng, event_id));
        let floors: Vec<Option<Progress>> = {
            let history = self.history();
            let ids = visitors.iter();
            ids.map(|visitor| history.queue.progress(event_id, *visitor)).collect()
        };
        let body =
            pb::StatusManyRequest { event_id, visitors: visitors.iter().copied().map(id).collect(), linearizable };
        let mut admission = self.admission_client(node);
        let call = admission.status_many(self.request_as(partner, body));
        let reply = self.call_with_timeout("status_many", node, call).await.ok()?;
        let places = reply.into_inner().places;
        if places.len() != visitors.len() {
            let (expected, actual) = (visitors.len(), places.len());
            self.report_violation(format!(
                "sale {event_id}: n{node} returned {actual} positions instead of {expected}"
            ));
            return None;
        }
        for ((visitor, place), floor) in visitors.iter().zip(&places).zip(floors) {
            let floor = floor.filter(|_| linearizable);
            self.check_position(node, partner, event_id, *visitor, place, floor);
        }
        places.into_iter().next()
    }

    /// Streams a visitor's position until they stop waiting or the call times out.
    pub(super) async fn watch_place(
        &self,
        rng: &mut StdRng,
        partner: Partner,
        event_id: u64,
        visitor: u128,
    ) -> Option<pb::Place> {
        let node = self.random_node(rng);
        let body = pb::WatchPlaceRequest { event_id, visitor: id(visitor) };
        let mut admission = self.admission_client(node);
        let opening = async {
            let call = admission.watch_place(self.request_as(partner, body));
            let mut stream = call.await?.into_inner();
            // The current position arrives immediately.
            let first = stream.message().await?;
            Ok((stream, first))
        };
        let (mut stream, mut next) = self.call_with_timeout("watch_place", node, opening).await.ok()?;
        let mut last = None;
        while let Some(place) = next.and_then(|reply| reply.place) {
            self.check_position(node, partner, event_id, visitor, &place, None);
            let is_last = phase_of(&place) >= Phase::Admitted;
            last = Some(place);
            if is_last || self.is_closing() {
                break;
            }
            // The stream ends at its deadline, or when the node stops.
            let reply = timeout(self.inner.plan.call_timeout, stream.message()).await;
            next = reply.ok()?.ok()?;
        }
        last
    }

    /// Fetches and verifies the Merkle proof that a visitor is in the lobby.
    pub(super) async fn check_proof(&self, rng: &mut StdRng, partner: Partner, event_id: u64, visitor: u128) {
        let node = self.random_node(rng);
        let body = pb::ProofRequest { event_id, visitor: id(visitor) };
        let mut admission = self.admission_client(node);
        let call = admission.proof(self.request_as(partner, body));
        let Ok(reply) = self.call_with_timeout("proof", node, call).await else {
            return;
        };
        let proof = reply.into_inner();
        let error = proof_error(visitor, &proof).or_else(|| {
            let publication = publication_of(&proof);
            let mut history = self.history();
            let record = &history.queue.visitors[&(event_id, visitor)];
            let number = record.number.filter(|_| !record.may_be_gone());
            match number {
                Some(number) if number != proof.number => {
                    Some(format!("number {number} is proved as {}", proof.number))
                }
                _ => history.queue.record_publication(event_id, publication),
            }
        });
        if let Some(error) = error {
            self.report_violation(format!(
                "sale {event_id}: n{node}'s proof for visitor {visitor:x} is wrong: {error}"
            ));
        }
    }

    /// Checks and records a reported position. For a linearizable read, `floor` is the progress known before it.
    fn check_position(
        &self,
        node: NodeId,
        partner: Partner,
        event_id: u64,
        visitor: u128,
        place: &pb::Place,
        floor: Option<Progress>,
    ) {
        let mut history = self.history();
        let queue = &mut history.queue;
        let Some(record) = queue.visitors.get(&(event_id, visitor)) else {
            return;
        };
        let phase = phase_of(place);
        let is_own_partner = record.partner == partner;
        let mut errors = Vec::new();
        if !is_own_partner && phase != Phase::Unknown {
            errors.push(format!("is visible to another partner: {place:?}"));
        }
        let removed_by = (place.phase() == VisitorPhase::Removed).then_some(place.removal_reason);
        if removed_by.is_some() && removed_by != record.removal {
            errors.push(format!("was removed without a request: {place:?}"));
        }
        if is_own_partner {
            let now = Progress { phase, ahead: place.ahead };
            errors.extend(queue.record_progress(event_id, visitor, now, floor));
        }
        if phase != Phase::Unknown {
            let is_admitted = place.phase() == VisitorPhase::Admitted;
            let position = Position {
                number: place.number,
                lane: place.lane,
                place: place.place,
                pass_ends_ms: is_admitted.then_some(place.pass_ends_ms),
            };
            errors.extend(queue.record_position(event_id, visitor, position));
        }
        let violations =
            errors.into_iter().map(|error| format!("sale {event_id}: n{node} says that visitor {visitor:x} {error}"));
        history.violations.extend(violations);
    }

    fn sample_visitors(&self, rng: &mut StdRng, sale: u64) -> Vec<u128> {
        let history = self.history();
        let visitors = history.queue.visitors.range((sale, 0)..=(sale, u128::MAX));
        let visitors: Vec<u128> = visitors.map(|((_, visitor), _)| *visitor).collect();
        let count = rng.random_range(0..=OTHERS_MAX.min(visitors.len()));
        let mut sample: Vec<u128> = (0..count).map(|_| visitors[rng.random_range(0..visitors.len())]).collect();
        sample.dedup();
        sample
    }
}

fn phase_of(place: &pb::Place) -> Phase {
    match place.phase() {
        VisitorPhase::Unknown | VisitorPhase::Unspecified => Phase::Unknown,
        VisitorPhase::Lobby => Phase::Lobby,
        VisitorPhase::Shuffled | VisitorPhase::Waiting | VisitorPhase::SoldOut => Phase::Waiting,
        VisitorPhase::Admitted => Phase::Admitted,
        VisitorPhase::Served
        | VisitorPhase::Expired
        | VisitorPhase::Left
        | VisitorPhase::Removed
        | VisitorPhase::Closed => Phase::Over,
    }
}

/// Describes what is wrong with a proof, if anything.
fn proof_error(visitor: u128, proof: &pb::ProofResponse) -> Option<String> {
    let (Ok(lane), Ok(party)) = (u8::try_from(proof.lane), u8::try_from(proof.party_size)) else {
        return Some("there is no such lane or party".into());
    };
    if proof.party_size != party_size_of(visitor) {
        return Some(format!("a party of {party}"));
    }
    let path: Option<Vec<Hash>> = proof.path.iter().map(hash).collect();
    let (Some(path), Some(root)) = (path, hash(&proof.lobby_root)) else {
        return Some("a hash has the wrong length".into());
    };
    let line = leaf(proof.number, VisitorId(visitor), lane, party);
    let (number, len) = (u64::from(proof.number), proof.lobby_len);
    // A visitor who joined after the lobby closed is not in the tree.
    if number < len && !is_included(line, number, len, &path, &root) {
        return Some(format!("line {number} of {len} does not lead to the root"));
    }
    if number >= len && !path.is_empty() {
        return Some(format!("line {number} has a path in a list of {len}"));
    }
    // The seed stays secret until the lobby closes, so there may be none to check.
    let seed = hash(&proof.seed)?;
    (Seed(seed).commitment()[..] != proof.commitment[..]).then(|| "the seed does not match its commitment".into())
}

fn hash(bytes: &Bytes) -> Option<Hash> {
    Hash::try_from(&bytes[..]).ok()
}

fn publication_of(proof: &pb::ProofResponse) -> Publication {
    let closed = (!proof.seed.is_empty()).then(|| ClosedLobby {
        root: proof.lobby_root.clone(),
        len: proof.lobby_len,
        seed: proof.seed.clone(),
        beacon: proof.beacon.clone(),
    });
    Publication { commitment: proof.commitment.clone(), closed }
}
