//! Applies releases to a batch of partners' calls on its way to the sale, and notes how its holds end.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use actors::calls::{Answers, Calls};
use actors::codec::record::{self, Records};
use bytes::Bytes;
use cluster::map::RELEASES_MAX;
use domain::ids::SaleId;
use onsale_api::feature_flags::Behaviour;
use tokio::time::Instant;

use super::{Buyer, FeatureFlag, FeatureFlags};
use crate::answers::{Ending, heads};

/// The objective for holds.
const SLOW: Duration = Duration::from_millis(250);

/// For each release, whether a hold gets it; `None`: it is not meant.
type Sides = [Option<bool>; RELEASES_MAX];

impl FeatureFlags {
    pub fn apply_to_holds(&self, event: SaleId, calls: &mut Calls) {
        let all = self.all();
        let mut holds: HashMap<u32, Sides> = HashMap::new();
        let (mut changed, mut start): (Option<Vec<u8>>, usize) = (None, 0);
        for (bytes, call_id) in Records::new(&calls.records).zip(calls.call_ids.iter()) {
            let place = start..start + bytes.len();
            start = place.end;
            let Some((buyer, ttl_s)) = hold(event, bytes) else {
                continue;
            };
            let mut sides = Sides::default();
            for (side, release) in sides.iter_mut().zip(all.iter()) {
                *side = match release.behaviour {
                    Behaviour::HoldTime if ttl_s == 0 => release.is_on(&buyer),
                    Behaviour::Shop => release.is_on(&buyer),
                    Behaviour::HoldTime | Behaviour::JoinChallenge => None,
                };
                if release.behaviour == Behaviour::HoldTime && *side == Some(true) {
                    let records = changed.get_or_insert_with(|| calls.records.to_vec());
                    record::give_ttl(&mut records[place.clone()], release.put.value);
                }
            }
            if sides != Sides::default() {
                holds.insert(call_id, sides);
            }
        }
        if let Some(records) = changed {
            calls.records = records.into();
        }
        if !holds.is_empty() {
            calls.answers = Arc::new(Observed {
                all,
                holds,
                taken: Instant::now(),
                answers: Arc::clone(&calls.answers),
            });
        }
    }
}

/// Returns the buyer of a hold and the seconds that it names.
fn hold(event: SaleId, bytes: &[u8]) -> Option<(Buyer, u32)> {
    let (header, body) = record::split(bytes)?;
    let (buyer, ttl_s) = record::hold_terms(header.kind, body)?;
    let buyer = Buyer {
        event,
        partner: header.partner,
        channel: header.channel,
        key: buyer.0,
    };
    Some((buyer, ttl_s))
}

/// Counts the answers of holds on their way to the caller.
struct Observed {
    all: Arc<Vec<Arc<FeatureFlag>>>,
    holds: HashMap<u32, Sides>,
    taken: Instant,
    answers: Arc<dyn Answers>,
}

impl Answers for Observed {
    fn answer(&self, packed: Bytes, count: u32) {
        let is_slow = self.taken.elapsed() > SLOW;
        let ended = heads(&packed).filter_map(|head| {
            let sides = self.holds.get(&head.call_id)?;
            Some((sides, head.ending != Ending::Done))
        });
        let ended: Vec<(&Sides, bool)> = ended.collect();
        for (at, release) in self.all.iter().enumerate() {
            let mut trial = release.trial();
            for (sides, has_failed) in &ended {
                if let Some(&Some(is_on)) = sides.get(at) {
                    trial.observe_hold(is_on, *has_failed, is_slow);
                }
            }
        }
        self.answers.answer(packed, count);
    }
}
