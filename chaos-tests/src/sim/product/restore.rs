//! Cuts each group's log at a different time, replays it as a restore does, and runs the product's resolver.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context as _, anyhow};
use onsale_actors::SaleMachines;
use onsale_actors::codec::snapshot;
use onsale_backup::{Leaderless, idle_sales, resolve_groups};
use onsale_cluster::machine::Machines as _;
use onsale_core::ids::SaleId;
use onsale_log::v1::GroupSnapshot;
use onsale_map::GroupId;
use prost::Message as _;
use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;

use crate::product::draw::Workload;
use crate::product::memory::Simulation;
use crate::product::{Actors, fixture, oracle};
use crate::sim::computer::START_MS;
use crate::sim::coverage::{Activity, Counts};
use crate::sim::simulator::Simulator;

/// How far the ends of the logs may be apart, in each restore.
const SPREADS_MS: [u64; 3] = [300, 1_000, 3_000];

#[derive(Default)]
struct Backup {
    ends_ms: BTreeMap<GroupId, u64>,
    groups: BTreeMap<GroupId, GroupSnapshot>,
}

/// Restores several times, each shortly after one of `starts_ms`.
pub fn check(
    sim: &Simulator,
    workload: &Workload,
    starts_ms: &[u64],
    rng: &mut StdRng,
    coverage: &mut Counts,
) -> anyhow::Result<()> {
    let groups = 1..=sim.plan().sale_groups;
    let mut backups = Vec::new();
    for spread_ms in SPREADS_MS {
        let first_ms = starts_ms.choose(rng).context("no script has run")?;
        let ends_ms = groups.clone().map(|group| (group, first_ms + rng.random_range(0..spread_ms)));
        backups.push(Backup { ends_ms: ends_ms.collect(), ..Backup::default() });
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build()?;
    for group in groups {
        runtime.block_on(replay(sim, group, &mut backups))?;
    }
    let now_ms = START_MS + sim.now.ms();
    for Backup { ends_ms, mut groups } in backups {
        let complete_ms = START_MS + ends_ms.values().min().unwrap_or(&0);
        resolve_groups(&mut groups, complete_ms, now_ms)?;
        let Some(actors) = unpack(&groups)? else {
            continue;
        };
        coverage.add(Activity::Restore, 1);
        super::count(oracle::findings(&actors), coverage);
        // The restored cluster's leaders finish what needs time or the directory.
        let now_ms = actors.values().map(|it| it.now_ms()).fold(now_ms, u64::max);
        let result = Simulation::new(actors, workload.clone(), 0, now_ms).finish(true);
        result.map_err(|error| anyhow!("restored from logs that end at {ends_ms:?}: {error}"))?;
    }
    Ok(())
}

/// Replays a group's log once, and takes a snapshot where each backup ends.
async fn replay(sim: &Simulator, group: GroupId, backups: &mut [Backup]) -> anyhow::Result<()> {
    let machine = SaleMachines(idle_sales().await?).machine(group, Arc::new(Leaderless(group)));
    let mut log = sim.monitor.log_of(group).into_iter().peekable();
    backups.sort_by_key(|it| it.ends_ms[&group]);
    for backup in backups {
        while let Some((_, entry)) = log.next_if(|(at_ms, _)| *at_ms <= backup.ends_ms[&group]) {
            machine.deliver(entry).await?;
        }
        let encode = machine.snapshot().await?.await?;
        backup.groups.insert(group, GroupSnapshot::decode(encode())?);
    }
    Ok(())
}

/// Returns `None` if an actor is in no group. Simulated moves keep the old copy for only half a second, so one log can
/// end after that copy is discarded, and the other before the new one arrives.
fn unpack(groups: &BTreeMap<GroupId, GroupSnapshot>) -> anyhow::Result<Option<Actors>> {
    let mut actors = Actors::new();
    for id in fixture::actors() {
        let mut all = groups.values().flat_map(|it| &it.sales);
        let Some(found) = all.find(|it| SaleId(it.sale_id) == id) else {
            return Ok(None);
        };
        actors.insert(id, snapshot::read(found.contents.as_ref(), &found.chapters)?);
    }
    Ok(Some(actors))
}
