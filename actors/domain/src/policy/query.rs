//! Reads the policy of an event that another node may lead.

use std::sync::Arc;

use super::Policy;
use crate::exchange::queries::EventQuery;
use crate::ledger::holders::Holders;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::stored::Stored;

/// Returns the holders of the event's accounts, and its policy.
pub struct GetPolicy;

impl Stored for GetPolicy {
    fn put(&self, _: &mut Vec<u8>) {}

    fn take(_: &mut &[u8]) -> Option<Self> {
        Some(GetPolicy)
    }
}

impl EventQuery for GetPolicy {
    const NUMBER: u32 = 225;
    type Output = (Arc<Holders>, Arc<Policy>);

    fn run(&self, sale: &Sale, _: u64) -> Result<Self::Output, Rejection> {
        Ok((Arc::clone(&sale.extensions().holders), Arc::clone(sale.policy())))
    }
}
