//! Applies feature flags to the holds in a batch of calls, and records their outcomes for each flag.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use onsale_actors::calls::{AnswerReceiver, Calls};
use onsale_actors::codec::record::{self, Records};
use onsale_api::feature_flags::Behaviour;
use onsale_core::ids::SaleId;
use onsale_map::FEATURE_FLAGS_MAX;
use tokio::time::Instant;

use super::{Buyer, FeatureFlag, FeatureFlags};
use crate::answers::{CallOutcome, iter_packed};

/// The latency objective for holds.
const SLOW: Duration = Duration::from_millis(250);

/// Whether each flag is on for a hold, or `None` if the flag does not apply.
type FlagStates = [Option<bool>; FEATURE_FLAGS_MAX];

impl FeatureFlags {
    pub(crate) fn apply_to_holds(&self, event: SaleId, calls: &mut Calls) {
        let flags = self.all();
        let mut holds: HashMap<u32, FlagStates> = HashMap::new();
        let (mut changed, mut start): (Option<Vec<u8>>, usize) = (None, 0);
        for (bytes, call_id) in Records::new(&calls.records).zip(calls.call_ids.iter()) {
            let range = start..start + bytes.len();
            start = range.end;
            let Some((buyer, ttl_s)) = parse_hold(event, bytes) else {
                continue;
            };
            let mut states = FlagStates::default();
            for (state, flag) in states.iter_mut().zip(flags.iter()) {
                *state = match flag.behaviour {
                    // The flag replaces only the default hold time, which a TTL of 0 requests.
                    Behaviour::HoldTime if ttl_s == 0 => flag.is_on(&buyer),
                    Behaviour::Shop => flag.is_on(&buyer),
                    Behaviour::HoldTime | Behaviour::JoinChallenge => None,
                };
                if flag.behaviour == Behaviour::HoldTime && *state == Some(true) {
                    let records = changed.get_or_insert_with(|| calls.records.to_vec());
                    record::set_default_ttl(&mut records[range.clone()], flag.put.value);
                }
            }
            if states != FlagStates::default() {
                holds.insert(call_id, states);
            }
        }
        if let Some(records) = changed {
            calls.records = records.into();
        }
        if !holds.is_empty() {
            calls.answers =
                Arc::new(Observer { flags, holds, started: Instant::now(), answers: Arc::clone(&calls.answers) });
        }
    }
}

/// Returns the buyer and the requested TTL in seconds, if the record is a hold.
fn parse_hold(event: SaleId, bytes: &[u8]) -> Option<(Buyer, u32)> {
    let (header, body) = record::split(bytes)?;
    let (buyer, ttl_s) = record::hold_terms(header.kind, body)?;
    let buyer = Buyer { event, partner: header.partner, channel: header.channel, key: buyer.0 };
    Some((buyer, ttl_s))
}

/// Records the outcomes of holds, then forwards the answers to the caller.
struct Observer {
    flags: Arc<Vec<Arc<FeatureFlag>>>,
    holds: HashMap<u32, FlagStates>,
    started: Instant,
    answers: Arc<dyn AnswerReceiver>,
}

impl AnswerReceiver for Observer {
    fn answer(&self, packed: Bytes, count: u32) {
        let is_slow = self.started.elapsed() > SLOW;
        let outcomes = iter_packed(&packed).filter_map(|answer| {
            let states = self.holds.get(&answer.call_id)?;
            Some((states, answer.ending != CallOutcome::Done))
        });
        let outcomes: Vec<(&FlagStates, bool)> = outcomes.collect();
        for (index, flag) in self.flags.iter().enumerate() {
            let mut canary = flag.canary();
            for (states, has_failed) in &outcomes {
                if let Some(&Some(is_on)) = states.get(index) {
                    canary.observe_hold(is_on, *has_failed, is_slow);
                }
            }
        }
        self.answers.answer(packed, count);
    }

    fn is_abandoned(&self) -> bool {
        self.answers.is_abandoned()
    }
}
