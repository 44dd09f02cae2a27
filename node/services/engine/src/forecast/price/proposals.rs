//! Keeps each sale's latest price proposal in memory until an operator decides on it. A proposal cannot be decided once
//! it has expired or been replaced, or on another node.

use std::collections::BTreeMap;
use std::sync::Mutex;

use onsale_core::ids::SaleId;
use onsale_units::lock;

use super::{Reason, Suggestion};

const TTL_MS: u64 = 15 * 60_000;
/// Beyond this number of sales, the oldest proposal is evicted.
const SALES_MAX: usize = 1_000;

#[derive(Clone, Debug, PartialEq)]
pub struct Proposal {
    /// A UUIDv7, which includes the creation time.
    pub id: u128,
    pub made_at_ms: u64,
    pub why: Reason,
    pub suggestions: Vec<Suggestion>,
}

#[derive(Debug, Default)]
pub struct Proposals {
    pending: Mutex<BTreeMap<SaleId, Proposal>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no such proposal is pending on this node: it was already decided, has expired or was replaced")]
pub struct ProposalNotFound;

impl Proposals {
    pub fn put(&self, sale: SaleId, proposal: Proposal) {
        let mut pending = lock(&self.pending);
        if pending.len() >= SALES_MAX && !pending.contains_key(&sale) {
            let oldest = pending.iter().min_by_key(|(_, it)| it.made_at_ms);
            if let Some(oldest) = oldest.map(|(sale, _)| *sale) {
                pending.remove(&oldest);
            }
        }
        pending.insert(sale, proposal);
    }

    /// Removes and returns a pending proposal, so that it is decided only once.
    pub fn decide(&self, sale: SaleId, id: u128, now_ms: u64) -> Result<Proposal, ProposalNotFound> {
        let mut pending = lock(&self.pending);
        let is_valid = |it: &Proposal| it.id == id && now_ms <= it.made_at_ms + TTL_MS;
        if pending.get(&sale).is_some_and(is_valid) {
            pending.remove(&sale).ok_or(ProposalNotFound)
        } else {
            Err(ProposalNotFound)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_proposal_is_decided_once_while_it_is_fresh() {
        let store = Proposals::default();
        let proposal =
            |id, made_at_ms| Proposal { id, made_at_ms, why: Reason::SellsOutEarly, suggestions: Vec::new() };
        let sale = SaleId(1);
        store.put(sale, proposal(7, 1_000));
        store.put(sale, proposal(8, 2_000));
        assert_eq!(store.decide(sale, 7, 3_000), Err(ProposalNotFound));
        assert_eq!(store.decide(SaleId(2), 8, 3_000), Err(ProposalNotFound));
        assert_eq!(store.decide(sale, 8, 2_001 + TTL_MS), Err(ProposalNotFound));
        assert!(store.decide(sale, 8, 3_000).is_ok());
        assert_eq!(store.decide(sale, 8, 3_000), Err(ProposalNotFound));
        for other in 0..2_000 {
            store.put(SaleId(other), proposal(9, other));
        }
        assert_eq!(store.pending.lock().unwrap().len(), SALES_MAX);
    }
}
