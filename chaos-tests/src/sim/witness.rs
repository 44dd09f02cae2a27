//! The backup store of a run with two sites, reduced to its fence. Every node always reaches it.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use async_trait::async_trait;
use onsale_cluster::types::NodeId;
use onsale_cluster::witness::{Succession, Witness};

#[derive(Default)]
pub(crate) struct SimWitness(Mutex<Option<Succession>>);

#[async_trait]
impl Witness for SimWitness {
    async fn fence(&self) -> Result<Option<Succession>, String> {
        Ok(self.0.lock().unwrap_or_else(PoisonError::into_inner).clone())
    }

    async fn add_fence(&self, succession: Succession, _: BTreeSet<NodeId>) -> Result<bool, String> {
        let mut fence = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let next = succession.after(&fence.clone().unwrap_or_default());
        *fence = Some(next.ok_or("a successor has been replaced")?);
        Ok(true)
    }
}
