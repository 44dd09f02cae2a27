//! Kills and restarts nodes during the demo. Only one node is down at a time: the next kill waits until the previous
//! node has caught up.

use std::time::Duration;

use onsale_api::audit::SignedCheckpoint;
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::time::Instant;

use super::ledger::BuyerRecord;
use super::screen::Screen;
use crate::local::LocalCluster;
use crate::local::api::{self, Api};

/// Selects the nodes to kill.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Plan {
    /// The leader, when half of the seats are sold.
    LeaderHalfway,
    /// Random nodes, spread over the sale.
    Random(u32),
}

impl Plan {
    pub fn count(self) -> u32 {
        match self {
            Plan::LeaderHalfway => 1,
            Plan::Random(count) => count,
        }
    }

    /// Returns the number of places sold at which kill `index` is due.
    fn due_at(self, index: u32, for_sale: u64) -> u64 {
        for_sale * u64::from(index + 1) / u64::from(self.count() + 1)
    }

    /// Returns the number of places sold at which buyers pause until kill `index` is over.
    fn pause_at(self, index: u32, for_sale: u64) -> u64 {
        if index >= self.count() {
            return u64::MAX;
        }
        self.due_at(index + 1, for_sale).min(for_sale.saturating_sub(1))
    }
}

pub struct Kills {
    plan: Plan,
    for_sale: u64,
    done: u32,
    state: State,
    /// The longest pause in sales after each kill.
    pauses: Vec<Duration>,
    rng: StdRng,
    /// A checkpoint of the audit logs, taken just before the first kill.
    pub checkpoint: Option<SignedCheckpoint>,
}

enum State {
    Waiting,
    Down { node: usize, until: Instant },
    Restarting { node: usize, until: Instant },
}

/// Long enough to show that the other nodes keep selling.
const LEADER_DOWNTIME: Duration = Duration::from_millis(4000);
const READY_WITHIN: Duration = Duration::from_secs(60);

impl Kills {
    pub fn new(plan: Plan, for_sale: u64, rng: StdRng) -> Kills {
        Kills { plan, for_sale, done: 0, state: State::Waiting, pauses: Vec::new(), rng, checkpoint: None }
    }

    pub fn done(&self) -> u32 {
        self.done
    }

    /// Returns the number of places sold at which buyers must currently pause.
    pub(crate) fn pause_threshold(&self) -> u64 {
        match self.state {
            State::Waiting => self.plan.pause_at(self.done, self.for_sale),
            // A kill is not over until its node has recovered.
            State::Down { .. } | State::Restarting { .. } => {
                self.plan.pause_at(self.done.saturating_sub(1), self.for_sale)
            }
        }
    }

    /// Returns whether all kills are done and every node is up.
    pub fn is_over(&self) -> bool {
        matches!(self.state, State::Waiting) && self.done == self.plan.count()
    }

    pub fn longest_pause(&self) -> Duration {
        self.pauses.iter().max().copied().unwrap_or_default()
    }

    /// Advances the state machine. It is called several times a second, on the thread that owns the nodes.
    pub async fn step(
        &mut self,
        local: &mut LocalCluster,
        api: &Api,
        event: u64,
        sold: u64,
        record: &BuyerRecord,
        screen: &Screen,
    ) -> anyhow::Result<()> {
        let now = Instant::now();
        match self.state {
            State::Waiting => {
                let due = self.done < self.plan.count() && sold >= self.plan.due_at(self.done, self.for_sale);
                if due && self.checkpoint.is_none() {
                    let api = api.clone();
                    self.checkpoint = Some(api::run_blocking(move || api.checkpoint()).await?);
                }
                if due {
                    self.kill(local, api, event, record, screen).await?;
                }
            }
            State::Down { node, until } if now >= until => {
                local.restart(node)?;
                self.state = State::Restarting { node, until: now + READY_WITHIN };
            }
            State::Down { .. } => {}
            State::Restarting { node, until } => self.check_recovery(local, node, until, record, screen).await?,
        }
        Ok(())
    }

    async fn kill(
        &mut self,
        local: &mut LocalCluster,
        api: &Api,
        event: u64,
        record: &BuyerRecord,
        screen: &Screen,
    ) -> anyhow::Result<()> {
        let api = api.clone();
        let leader = api::run_blocking(move || api.event_without_retry(event)).await?.leader;
        let leader = leader.and_then(|id| local.index_of(id));
        let node = match self.plan {
            Plan::LeaderHalfway => match leader {
                Some(leader) => leader,
                // An election is in progress. Try again in the next step.
                None => return Ok(()),
            },
            Plan::Random(_) => self.rng.random_range(0..local.nodes().len()),
        };
        let downtime = match self.plan {
            Plan::LeaderHalfway => LEADER_DOWNTIME,
            Plan::Random(_) => Duration::from_millis(self.rng.random_range(300..2500)),
        };
        let now = Instant::now();
        record.stats().start_measuring_pauses(now);
        local.kill(node);
        let id = local.nodes()[node].id;
        let role = if Some(node) == leader { " (the leader)" } else { "" };
        screen.log(&format!("Killed node {id}{role} with SIGKILL"));
        self.done += 1;
        self.state = State::Down { node, until: now + downtime };
        Ok(())
    }

    async fn check_recovery(
        &mut self,
        local: &mut LocalCluster,
        node: usize,
        until: Instant,
        record: &BuyerRecord,
        screen: &Screen,
    ) -> anyhow::Result<()> {
        let address = local.nodes()[node].http_address.clone();
        let id = local.nodes()[node].id;
        local.check_alive(node)?;
        let ready = api::run_blocking(move || Ok(api::is_ready(&address))).await?;
        if !ready {
            if Instant::now() > until {
                anyhow::bail!("node {id} did not recover within {} s", READY_WITHIN.as_secs());
            }
            return Ok(());
        }
        let pause = record.stats().longest_pause().unwrap_or_default();
        self.pauses.push(pause);
        screen.log(&format!(
            "Node {id} restarted and caught up; the longest pause in sales was {} ms",
            pause.as_millis()
        ));
        self.state = State::Waiting;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kills_are_spread_and_sales_wait_for_them() {
        let plan = Plan::Random(4);
        let due: Vec<u64> = (0..4).map(|index| plan.due_at(index, 1000)).collect();
        assert_eq!(due, [200, 400, 600, 800]);
        let pauses: Vec<u64> = (0..5).map(|index| plan.pause_at(index, 1000)).collect();
        assert_eq!(pauses, [400, 600, 800, 999, u64::MAX]);
        assert_eq!(Plan::LeaderHalfway.due_at(0, 1000), 500);
        assert_eq!(Plan::Random(0).pause_at(0, 1000), u64::MAX);
    }
}
