//! A replica outside any cluster. It applies a group's log by the code of a node, so its digests are those of a node.

use std::sync::Arc;

use actors::clock::Clock;
use actors::faults::Faults;
use actors::metrics::SaleMetrics;
use actors::{SaleMachines, Sales};
use anyhow::{Context as _, anyhow};
use async_trait::async_trait;
use bytes::Bytes;
use cluster::group::{BarrierFailure, Group, Leadership, ProposeReply};
use cluster::machine::{Committed, Machine, Machines as _};
use cluster::types::{GroupId, Term};
use domain::Sale;
use domain::ids::SaleId;
use tokio::runtime::Runtime;

use super::log::FROZEN;

pub struct Witness {
    machine: Arc<dyn Machine>,
    sales: Arc<Sales>,
    runtime: Runtime,
}

impl Witness {
    pub fn start(group: GroupId) -> anyhow::Result<Witness> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .build()
            .context("cannot start a runtime")?;
        let apart = Arc::new(Apart(group));
        let metrics = SaleMetrics::new(&Default::default())?;
        let (config, faults) = (actors::Config::default(), Faults::default());
        let started = Sales::start(config, apart.clone(), metrics, faults, u64::MAX);
        let sales = runtime.block_on(started).map_err(|why| anyhow!("{why}"))?;
        Ok(Witness {
            machine: SaleMachines(Arc::clone(&sales)).machine(group, apart),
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

    /// Returns the group's digest behind all that was delivered.
    pub fn digest(&self) -> anyhow::Result<u64> {
        let digest = async { self.machine.digest().await?.await };
        Ok(self.runtime.block_on(digest)?)
    }

    pub fn sale_digest(&self, sale: u64) -> anyhow::Result<u64> {
        self.digest()?;
        let sale = self.sales.get(SaleId(sale)).context("it was deleted")?;
        let digest = self.runtime.block_on(sale.read(Sale::digest));
        digest.map_err(|_| anyhow!(FROZEN))
    }
}

/// A group that nobody leads, with a clock that stands still. A replica that follows takes its time from the log.
struct Apart(GroupId);

impl Clock for Apart {
    fn now_ms(&self) -> u64 {
        0
    }
}

#[async_trait]
impl Group for Apart {
    fn id(&self) -> GroupId {
        self.0
    }

    fn propose(&self, _: Term, _: Bytes, reply: ProposeReply) -> Result<(), ProposeReply> {
        Err(reply)
    }

    async fn read_barrier(&self) -> Result<u64, BarrierFailure> {
        Err(BarrierFailure::NotLeader { leader: None })
    }

    fn leadership(&self) -> Leadership {
        Leadership::default()
    }
}
