//! Wrong clocks and one-way partitions. Buyers must be served while they last, and nothing may be lost.

use anyhow::{Context as _, Result, ensure};
use rand::RngExt as _;
use serde_json::{Value, json};

use super::Operator;
use crate::procs::proxy::Proxy;

const HOUR_S: i64 = 3_600;
/// Long enough to pass, in turn, a hold's deadline, the next on-sale, and the end of every event and retention period.
const JUMPS_S: [i64; 3] = [HOUR_S, 48 * HOUR_S, 730 * 24 * HOUR_S];

impl Operator {
    pub(super) fn jump_single_clock(&mut self) -> Result<()> {
        self.shrink_to(1)?;
        self.fleet.await_redundancy()?;
        self.jump_clock()?;
        self.grow()
    }

    /// Sets one node's clock wrong, and corrects it. Each happens either at boot or while the node runs.
    pub(super) fn jump_clock(&mut self) -> Result<()> {
        let node = self.any_member();
        let (sign, direction) = [(1, "forwards"), (-1, "backwards")][self.rng.random_range(0..2)];
        let offset_s = sign * JUMPS_S[self.rng.random_range(0..JUMPS_S.len())];
        let at_boot = self.rng.random();
        let when = if at_boot { "at boot" } else { "while running" };
        let size = self.fleet.members.len();
        self.count_case(&format!("clock jumps {direction} {when}, on 1 of {size} nodes"));
        self.set_clock(node, offset_s, at_boot)?;
        // A single node has no peers to compare its clock with.
        let state = match size {
            1 => "provisional",
            _ => "disagrees",
        };
        self.await_clock(node, state)?;
        self.make_leader(node)?;
        self.run_script(node, "sell")?;
        self.crowd.burst()?;
        // Lets retention and the schedules run.
        std::thread::sleep(std::time::Duration::from_secs(3));
        let at_boot = self.sometimes(0.3, "clock corrections at boot");
        self.set_clock(node, 0, at_boot)?;
        self.await_clock(node, "confirmed")?;
        self.run_script(node, "sell")
    }

    fn set_clock(&mut self, node: u64, offset_s: i64, at_boot: bool) -> Result<()> {
        if at_boot {
            self.fleet.kill(node);
        }
        self.fleet.set_clock(node, offset_s)?;
        if at_boot {
            self.fleet.start(node)?;
        }
        Ok(())
    }

    fn await_clock(&mut self, node: u64, state: &str) -> Result<()> {
        let goal = format!("node {node} reports its clock as `{state}`");
        let path = format!("/v1/nodes/{node}/clock");
        self.fleet.retry_until(&goal, |fleet| {
            let clock: Value = fleet.network.get(node, &path)?;
            ensure!(clock["state"] == state, "{clock}");
            Ok(())
        })
    }

    /// Blocks the connections that the peers open to a leader. The connections that it opens still work.
    pub(super) fn partition(&mut self) -> Result<()> {
        let node = self.any_member();
        let address = self.fleet.network.peer_address(node);
        let relay = Proxy::start(&address)?;
        let set_address = format!("nodes set-address {node} --peer-address");
        self.ctl(&format!("{set_address} {}", relay.address()))?;
        self.make_leader(node)?;
        self.crowd.burst()?;
        if self.sometimes(0.4, "partitions that block only responses") {
            relay.block_responses();
        } else {
            relay.block();
        }
        for other in self.fleet.members.clone() {
            if other != node {
                self.run_script(other, "sell")?;
            }
        }
        ensure!(relay.unblock() > 0, "the partition has blocked nothing");
        self.run_script(node, "sell")?;
        self.ctl(&format!("{set_address} {address}")).map(drop)
    }

    /// Makes a node lead one of the buyers' events.
    fn make_leader(&mut self, node: u64) -> Result<()> {
        let event = self.shop.events[self.rng.random_range(0..self.shop.events.len())];
        self.fleet.retry_until(&format!("node {node} leads event {event}"), |fleet| {
            let view: Value = fleet.network.get(node, &format!("/v1/events/{event}"))?;
            let group = view["group"].as_u64().context("the event has no group")?;
            if view["leader"] != node {
                let path = format!("/v1/groups/{group}/transfer");
                fleet.network.send(node, &path, Some(&json!({ "to": node })))?;
            }
            Ok(())
        })
    }
}
