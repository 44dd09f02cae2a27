//! A standalone replica for verifying a backup. It applies a group's log with a node's own code, so it computes the
//! same digests.

use std::sync::Arc;

use anyhow::{Context as _, anyhow};
use bytes::Bytes;
use onsale_actors::{SaleMachines, Sales};
use onsale_backup::{Leaderless, idle_sales};
use onsale_cluster::machine::{Committed, Machine, Machines as _};
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_map::GroupId;
use tokio::runtime::Runtime;

use super::log::FROZEN;

pub struct ShadowReplica {
    machine: Arc<dyn Machine>,
    sales: Arc<Sales>,
    runtime: Runtime,
}

impl ShadowReplica {
    pub fn start(group: GroupId) -> anyhow::Result<ShadowReplica> {
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_time().build().context("cannot start a runtime")?;
        let sales = runtime.block_on(idle_sales())?;
        Ok(ShadowReplica {
            machine: SaleMachines(Arc::clone(&sales)).machine(group, Arc::new(Leaderless(group))),
            sales,
            runtime,
        })
    }

    pub fn restore(&self, state: Bytes) -> anyhow::Result<()> {
        Ok(self.runtime.block_on(self.machine.restore(state))?)
    }

    pub fn deliver(&self, entry: Committed) -> anyhow::Result<()> {
        Ok(self.runtime.block_on(self.machine.deliver(entry))?)
    }

    /// Returns the group's digest after all delivered entries.
    pub fn digest(&self) -> anyhow::Result<u64> {
        let digest = async { self.machine.digest().await?.await };
        Ok(self.runtime.block_on(digest)?)
    }

    pub fn sale_digest(&self, sale: u64) -> anyhow::Result<u64> {
        // Wait until all delivered entries have been applied.
        self.digest()?;
        let sale = self.sales.get(SaleId(sale)).context("it was deleted")?;
        let digest = self.runtime.block_on(sale.read(Sale::digest));
        digest.map_err(|_| anyhow!(FROZEN))
    }

    #[cfg(test)]
    pub fn snapshot(&self) -> anyhow::Result<Bytes> {
        let snapshot = async { self.machine.snapshot().await?.await };
        Ok(self.runtime.block_on(snapshot)?())
    }
}
