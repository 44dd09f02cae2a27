//! The signed evidence file with which anyone can recompute a waiting room's queue order. The cluster API writes it,
//! and `onsale verify-queue` verifies it.
//!
//! The *lobby* is everyone who joined before the sale opened. It is shuffled with a seed whose hash (the *commitment*)
//! was published in advance, mixed with a public random value (the *beacon*). A visitor's `place` is their position in
//! a lane, and *released* means admitted.
//!
//! A file must equal the serialisation of its content byte for byte. The signature by the cluster's pass key covers
//! what the shuffle cannot prove, such as why a visitor was removed.

use ed25519_dalek::{Signature, Signer as _, SigningKey, VerifyingKey};
use onsale_api::queue_evidence::{Content, Departure, Evidence, Visitor};
use onsale_auth::pass::PassKey;
use onsale_core::ids::{SaleId, VisitorId};
use onsale_core::waiting_room::shuffle::{EvidenceEntry, Mismatch, Seed};
use onsale_core::waiting_room::{Reason, Removal, shuffle};
use serde::Serialize;

/// A summary of a file that passed verification.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Verdict {
    pub event_id: u64,
    pub key_id: String,
    pub visitors: usize,
    pub lobby: u64,
    pub released: usize,
    pub removed: usize,
    pub has_beacon: bool,
}

#[derive(Debug, thiserror::Error)]
pub enum EvidenceError {
    #[error("this is not a valid queue evidence file: {0}")]
    Unreadable(String),
    #[error("the file was changed: it is not in its original format. Download it again")]
    Rewritten,
    #[error("{field} is not {bytes} bytes in hexadecimal")]
    Hex { field: &'static str, bytes: usize },
    #[error("the signature does not match this content and key {key_id}")]
    Signature { key_id: String },
    #[error("signed by key {found}, not by {expected}")]
    OtherKey { found: String, expected: String },
    #[error("{}", describe(.0))]
    Misfit(Mismatch),
}

fn describe(mismatch: &Mismatch) -> String {
    match mismatch {
        Mismatch::SeedHidden => "the lobby has not been shuffled yet, so the seed is still secret".into(),
        Mismatch::Commitment => "the seed does not match the commitment".into(),
        Mismatch::Root => "the visitor list does not match the hash taken when the lobby closed".into(),
        Mismatch::LobbyLen => "the visitor list is shorter than the recorded lobby size".into(),
        Mismatch::LaneLen { lane } => format!("lane {lane} does not match its recorded length"),
        Mismatch::Place { number, expected } => format!("visitor {number} belongs at position {expected}"),
        Mismatch::Overtaken { number } => format!("visitor {number} was admitted before someone ahead of them"),
        Mismatch::PassedOver { number } => {
            format!("visitor {number} was skipped although enough tickets were available")
        }
        Mismatch::Removal { number } => format!("visitor {number} was removed twice or never joined"),
    }
}

/// Returns the contents of the evidence file.
pub fn sign(event_id: SaleId, evidence: &shuffle::Evidence, entries: &[EvidenceEntry], key: &PassKey) -> Vec<u8> {
    let content = Content {
        event_id: event_id.0,
        commitment: hex(&evidence.commitment),
        lobby_root: hex(&evidence.lobby_root),
        lobby_len: evidence.lobby_len,
        lane_lens: evidence.lane_lens.clone(),
        seed: evidence.seed.map(|seed| hex(&seed.0)),
        beacon: evidence.beacon.map(|beacon| hex(&beacon)),
        removals: evidence.removals.iter().map(encode_removal).collect(),
        visitors: entries.iter().map(encode_visitor).collect(),
    };
    let signature = SigningKey::from_bytes(&key.secret).sign(&to_json(&content));
    to_json(&Evidence {
        content,
        key_id: key.key_id.clone(),
        public_key: hex(&key.public),
        signature: hex(&signature.to_bytes()),
    })
}

/// Verifies the signature and recomputes the queue order. If `key_id` is given, that key must be the signer.
pub fn verify(file: &[u8], key_id: Option<&str>) -> Result<Verdict, EvidenceError> {
    let evidence: Evidence =
        serde_json::from_slice(file).map_err(|error| EvidenceError::Unreadable(error.to_string()))?;
    let json = file.strip_suffix(b"\n").unwrap_or(file);
    if to_json(&evidence) != json {
        return Err(EvidenceError::Rewritten);
    }
    verify_signature(&evidence, key_id)?;
    let content = evidence.content;
    let entries: Vec<EvidenceEntry> = content.visitors.iter().map(decode_visitor).collect::<Result<_, _>>()?;
    let seed = content.seed.map(|text| unhex("seed", &text).map(Seed));
    let beacon = content.beacon.map(|text| unhex("beacon", &text));
    let published = shuffle::Evidence {
        commitment: unhex("commitment", &content.commitment)?,
        lobby_root: unhex("lobby_root", &content.lobby_root)?,
        lobby_len: content.lobby_len,
        lane_lens: content.lane_lens,
        seed: seed.transpose()?,
        beacon: beacon.transpose()?,
        removals: content.removals.iter().map(decode_removal).collect(),
    };
    shuffle::verify(&published, &entries).map_err(EvidenceError::Misfit)?;
    Ok(Verdict {
        event_id: content.event_id,
        key_id: evidence.key_id,
        visitors: entries.len(),
        lobby: content.lobby_len,
        released: entries.iter().filter(|entry| entry.released_as.is_some()).count(),
        removed: content.removals.len(),
        has_beacon: published.beacon.is_some(),
    })
}

fn verify_signature(evidence: &Evidence, expected: Option<&str>) -> Result<(), EvidenceError> {
    let public: [u8; 32] = unhex("public_key", &evidence.public_key)?;
    let signature = Signature::from_bytes(&unhex("signature", &evidence.signature)?);
    let found = onsale_auth::pass::key_id_of(&public);
    if let Some(expected) = expected.filter(|expected| *expected != found) {
        return Err(EvidenceError::OtherKey { found, expected: expected.to_owned() });
    }
    let is_signed = VerifyingKey::from_bytes(&public)
        .is_ok_and(|key| key.verify_strict(&to_json(&evidence.content), &signature).is_ok());
    if !is_signed || found != evidence.key_id {
        return Err(EvidenceError::Signature { key_id: evidence.key_id.clone() });
    }
    Ok(())
}

fn encode_removal(removal: &Removal) -> Departure {
    Departure {
        number: removal.number,
        at_ms: removal.at_ms,
        reason: match removal.reason {
            Reason::Left => None,
            Reason::Rule(rule) => Some(rule),
        },
    }
}

fn decode_removal(departure: &Departure) -> Removal {
    Removal {
        number: departure.number,
        at_ms: departure.at_ms,
        reason: departure.reason.map_or(Reason::Left, Reason::Rule),
    }
}

fn encode_visitor(entry: &EvidenceEntry) -> Visitor {
    Visitor {
        visitor: format!("{:032x}", entry.visitor.0),
        lane: entry.lane,
        place: entry.place,
        party: entry.party,
        passed_with: entry.passed_with,
        released_as: entry.released_as,
    }
}

fn decode_visitor(entry: &Visitor) -> Result<EvidenceEntry, EvidenceError> {
    let visitor: [u8; 16] = unhex("visitor", &entry.visitor)?;
    Ok(EvidenceEntry {
        visitor: VisitorId(u128::from_be_bytes(visitor)),
        lane: entry.lane,
        place: entry.place,
        party: entry.party,
        passed_with: entry.passed_with,
        released_as: entry.released_as,
    })
}

fn to_json(value: &impl Serialize) -> Vec<u8> {
    // Serialising numbers, strings and lists cannot fail.
    serde_json::to_vec(value).unwrap_or_default()
}

pub fn hex(bytes: &[u8]) -> String {
    hex::encode(bytes)
}

pub fn unhex<const N: usize>(field: &'static str, text: &str) -> Result<[u8; N], EvidenceError> {
    let invalid = || EvidenceError::Hex { field, bytes: N };
    let (pairs, rest) = text.as_bytes().as_chunks::<2>();
    if pairs.len() != N || !rest.is_empty() {
        return Err(invalid());
    }
    let mut bytes = [0; N];
    for (byte, pair) in bytes.iter_mut().zip(pairs) {
        let digits = std::str::from_utf8(pair).map_err(|_| invalid())?;
        *byte = u8::from_str_radix(digits, 16).map_err(|_| invalid())?;
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use onsale_core::ids::{ChannelId, PartnerId};
    use onsale_core::waiting_room::pace::AdmissionLimits;
    use onsale_core::waiting_room::{Arrival, LaneRules, Plan, WaitingRoom};

    use super::*;

    fn file() -> Vec<u8> {
        let lane = LaneRules { channel: None, class: None, weight: 1 };
        let plan = Plan {
            lobby_at_ms: 0,
            open_at_ms: 1_000,
            seed: Seed([7; 32]),
            waits_for_beacon: true,
            pass_ttl_ms: 600_000,
            pass_tickets: 4,
            ceilings: AdmissionLimits::default(),
            lanes: vec![lane],
        };
        let mut room = WaitingRoom::new(1, plan).unwrap();
        for visitor in 1..=20 {
            let arrival = Arrival {
                visitor: VisitorId(visitor),
                partner: PartnerId(1),
                channel: ChannelId(1),
                class: 0,
                party: 1 + (visitor % 4) as u8,
            };
            room.join(&arrival, 10).unwrap();
        }
        // Remove one visitor with reason code 42, then open the room and admit five.
        room.remove(VisitorId(3), None, 42, 20).unwrap();
        room.run_timers(1_000);
        room.set_beacon([9; 32]).unwrap();
        room.admit_up_to(5, 2, 1_001, |_| {});
        sign(SaleId(4_711), &room.evidence(), &room.evidence_entries(), &PassKey::new([1; 32], 0))
    }

    #[test]
    fn evidence_verifies_only_if_unchanged() {
        let good = file();
        let verdict = verify(&good, None).unwrap();
        assert_eq!((verdict.visitors, verdict.lobby), (20, 20));
        assert_eq!((verdict.released, verdict.removed), (5, 1));
        let key_id = verdict.key_id.as_str();
        assert!(verify(&good, Some(key_id)).is_ok());
        assert!(verify(&good, Some("0000000000000000")).is_err());
        for at in 0..good.len() {
            for bit in [0, 1, 4] {
                let mut changed = good.clone();
                changed[at] ^= 1 << bit;
                let result = verify(&changed, None);
                assert!(result.is_err(), "byte {at}: {result:?}");
            }
            assert!(verify(&good[..at], None).is_err());
        }
    }

    /// Recomputing the shuffle exposes even a forger who has the signing key.
    #[test]
    fn forged_order_is_detected_despite_valid_signature() {
        let key = PassKey::new([1; 32], 0);
        let evidence: Evidence = serde_json::from_slice(&file()).unwrap();
        let verify_forged = |change: &dyn Fn(&mut Content)| {
            let mut evidence = evidence.clone();
            change(&mut evidence.content);
            let signature = SigningKey::from_bytes(&key.secret).sign(&to_json(&evidence.content));
            evidence.signature = hex(&signature.to_bytes());
            verify(&to_json(&evidence), None)
        };
        assert!(verify_forged(&|_| {}).is_ok());
        let results = [
            verify_forged(&|content| content.visitors.swap(0, 1)),
            verify_forged(&|content| content.visitors[5].place ^= 1),
            verify_forged(&|content| content.visitors[7].visitor.replace_range(31.., "f")),
            verify_forged(&|content| content.seed = Some("00".repeat(32))),
            verify_forged(&|content| content.beacon = None),
            verify_forged(&|content| content.removals.clear()),
            verify_forged(&|content| content.lobby_len -= 1),
            verify_forged(&|content| {
                let visitors = content.visitors.iter_mut();
                let waiting = visitors.filter(|it| it.released_as.is_none());
                waiting.max_by_key(|it| it.place).unwrap().released_as = Some(5);
            }),
        ];
        for (change, result) in results.into_iter().enumerate() {
            assert!(matches!(result, Err(EvidenceError::Misfit(_))), "{change}: {result:?}");
        }
    }
}
