//! Reads the policy of an event that another node may lead.

use std::sync::Arc;

use onsale_core::rejection::Rejection;
use onsale_core::stored_empty;

use crate::event::policy::Policy;
use crate::event::queries::EventQuery;
use crate::money::ledger::holders::Holders;
use crate::sale::Sale;

/// Returns the holders of the event's accounts, and its policy.
pub struct GetPolicy;

stored_empty!(GetPolicy);

impl EventQuery for GetPolicy {
    const NUMBER: u32 = 225;
    type Output = (Arc<Holders>, Arc<Policy>);

    fn run(&self, sale: &Sale, _: u64) -> Result<Self::Output, Rejection> {
        Ok((Arc::clone(&sale.extensions().holders), Arc::clone(sale.policy())))
    }
}
