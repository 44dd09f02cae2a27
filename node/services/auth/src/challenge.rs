//! The challenge that a suspected bot must solve to join a waiting room: a trait, and proof of work as its default
//! implementation. CAPTCHAs need a network call, and are in `captcha`.

use onsale_core::ids::{SaleId, VisitorId};
use sha2::{Digest as _, Sha256};

use crate::bugs::{Bug, planted};

/// A stateless challenge, which must be the same on every node.
pub trait Challenge: Send + Sync + 'static {
    /// `secret` is shared by the cluster.
    fn issue(&self, secret: &[u8; 32], event: SaleId, visitor: VisitorId, now_ms: u64) -> String;

    /// Returns whether an answer solves a recently issued challenge.
    fn is_solved(&self, solution: &Solution<'_>) -> bool;
}

/// A visitor's answer, with the parameters of its challenge.
#[derive(Clone, Copy)]
pub struct Solution<'a> {
    pub secret: &'a [u8; 32],
    pub event: SaleId,
    pub visitor: VisitorId,
    pub hardness: u8,
    pub answer: &'a [u8],
    pub now_ms: u64,
}

/// The visitor must find an answer for which `SHA-256(challenge ‖ visitor ‖ answer)` has `hardness` leading zero bits.
pub struct ProofOfWork;

/// A challenge is valid in its own ten-minute slot and the next.
const SLOT_MS: u64 = 600_000;

impl ProofOfWork {
    fn challenge(secret: &[u8; 32], event: SaleId, visitor: VisitorId, slot: u64) -> String {
        let hash = Sha256::new()
            .chain_update(b"onsale challenge")
            .chain_update(secret)
            .chain_update(event.0.to_be_bytes())
            .chain_update(visitor.0.to_be_bytes())
            .chain_update(slot.to_be_bytes())
            .finalize();
        hex::encode(&hash[..16])
    }

    /// Returns the number of leading zero bits in an answer's hash.
    pub fn zero_bits(challenge: &str, visitor: VisitorId, answer: &[u8]) -> u32 {
        let hash =
            Sha256::new().chain_update(challenge).chain_update(visitor.0.to_be_bytes()).chain_update(answer).finalize();
        let mut bits = 0;
        for byte in hash {
            bits += byte.leading_zeros();
            if byte != 0 {
                break;
            }
        }
        bits
    }
}

impl Challenge for ProofOfWork {
    fn issue(&self, secret: &[u8; 32], event: SaleId, visitor: VisitorId, now_ms: u64) -> String {
        ProofOfWork::challenge(secret, event, visitor, now_ms / SLOT_MS)
    }

    fn is_solved(&self, solution: &Solution<'_>) -> bool {
        let Solution { secret, event, visitor, hardness, answer, now_ms } = *solution;
        let slot = now_ms / SLOT_MS;
        // A deliberate bug for mutation tests.
        if planted(Bug::AnswerUnchecked) {
            return !answer.is_empty();
        }
        !answer.is_empty()
            && [slot, slot.saturating_sub(1)].into_iter().any(|slot| {
                let challenge = ProofOfWork::challenge(secret, event, visitor, slot);
                ProofOfWork::zero_bits(&challenge, visitor, answer) >= u32::from(hardness)
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn solution_is_valid_only_for_its_visitor_event_and_time() {
        let (secret, event, visitor) = ([7; 32], SaleId(1), VisitorId(9));
        let challenge = ProofOfWork.issue(&secret, event, visitor, SLOT_MS);
        let answer = (0_u32..)
            .map(u32::to_be_bytes)
            .find(|answer| ProofOfWork::zero_bits(&challenge, visitor, answer) >= 10)
            .unwrap();
        let solution = Solution { secret: &secret, event, visitor, hardness: 10, answer: &answer, now_ms: SLOT_MS };
        assert!(ProofOfWork.is_solved(&solution));
        let next = Solution { now_ms: 3 * SLOT_MS - 1, ..solution };
        assert!(ProofOfWork.is_solved(&next));
        let mut wrong = [solution; 5];
        wrong[0].now_ms = 3 * SLOT_MS;
        wrong[1].visitor = VisitorId(10);
        wrong[2].event = SaleId(2);
        wrong[3].hardness = 40;
        wrong[4].answer = b"";
        assert!(wrong.iter().all(|wrong| !ProofOfWork.is_solved(wrong)));
    }
}
