//! The backup store of a run with two sites, reduced to its fence. Each node reaches it over a link of its own.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use onsale_cluster::witness::{Succession, Witness};
use onsale_map::NodeId;

#[derive(Clone, Default)]
pub(crate) struct SimWitness(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    fence: Option<Succession>,
    cut_off: BTreeSet<NodeId>,
}

impl SimWitness {
    pub(crate) fn link(&self, node: NodeId) -> Arc<dyn Witness> {
        Arc::new(Link { store: self.clone(), node })
    }

    /// Cuts the links of these nodes, and repairs all others.
    pub(crate) fn cut_off(&self, nodes: &[NodeId]) {
        self.lock().cut_off = nodes.iter().copied().collect();
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct Link {
    store: SimWitness,
    node: NodeId,
}

impl Link {
    fn reach(&self) -> Result<MutexGuard<'_, State>, String> {
        let state = self.store.lock();
        if state.cut_off.contains(&self.node) { Err("the link is cut".into()) } else { Ok(state) }
    }
}

#[async_trait]
impl Witness for Link {
    async fn fence(&self) -> Result<Option<Succession>, String> {
        Ok(self.reach()?.fence.clone())
    }

    async fn add_fence(&self, succession: Succession, _: BTreeSet<NodeId>) -> Result<bool, String> {
        let mut state = self.reach()?;
        let next = succession.after(&state.fence.clone().unwrap_or_default());
        state.fence = Some(next.ok_or("a successor has been replaced")?);
        Ok(true)
    }
}
