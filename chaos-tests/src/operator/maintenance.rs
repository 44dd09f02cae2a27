//! Maintenance routines that must lose no data: changes of membership, site takeovers, erasures, key rotation, load
//! shedding and upgrades. They follow the guides in `docs/operator/`.
//!
//! A *routine* is an operating procedure that runs while buyers keep buying. `sometimes` randomly enables a named
//! variant, and `ctl_unless` accepts an error which shows that an earlier attempt has already succeeded.

use std::fs;

use anyhow::{Context as _, Result, ensure};
use onsale_map::ROOT_GROUP;
use rand::RngExt as _;
use rand::seq::SliceRandom as _;

use super::buyer::Basket;
use super::fleet::SALE_GROUPS;
use super::{Operator, SMALL};

impl Operator {
    pub(super) fn drain(&mut self) -> Result<()> {
        let node = self.any_member();
        self.ctl(&format!("nodes drain {node}"))?;
        self.fleet.await_groups("the drained node leads nothing", |group| group.leader.is_some_and(|it| it != node))?;
        self.fleet.restart(node)?;
        self.fleet.await_redundancy()?;
        if self.sometimes(0.5, "disks lost during a drain") {
            let other = self.fleet.members.iter().find(|it| **it != node);
            self.replace_disk_of(*other.context("no other node")?)?;
        }
        self.ctl(&format!("nodes promote {node}")).map(drop)
    }

    /// Adds a node, and then removes a random one.
    pub(super) fn exchange_machine(&mut self) -> Result<()> {
        self.add_node()?;
        if !self.sometimes(0.6, "drains right after a promotion") {
            self.fleet.await_redundancy()?;
        }
        let node = self.any_member();
        self.remove(node, "")
    }

    pub(super) fn shrink_to(&mut self, size: usize) -> Result<()> {
        while self.fleet.members.len() > size {
            let node = self.any_member();
            self.remove(node, "--accept-reduced-redundancy")?;
        }
        Ok(())
    }

    pub(super) fn grow(&mut self) -> Result<()> {
        (self.fleet.members.len()..SMALL).try_for_each(|_| self.add_node())
    }

    /// Adds or removes nodes until the cluster has `size`, which is at least three.
    pub(super) fn resize(&mut self, size: usize) -> Result<()> {
        while self.fleet.members.len() != size {
            let count = self.fleet.members.len();
            if count < size {
                self.add_node()?;
            } else {
                self.shrink_to(count - 1)?;
            }
            self.fleet.await_redundancy()?;
        }
        Ok(())
    }

    /// Raises the replicas of five nodes to five, sells with two nodes down, and lowers the number again.
    pub(super) fn raise_replicas(&mut self) -> Result<()> {
        let node = self.any_member();
        self.fleet.retry_until("seven replicas are refused", |fleet| {
            let refusal = fleet.ctl(node, "nodes replicas 7").err().context("they were accepted")?;
            ensure!(refusal.to_string().contains("need 7 active nodes"), "{refusal}");
            Ok(())
        })?;
        self.ctl("nodes replicas 5")?;
        self.await_replicas(5)?;
        let mut victims = self.fleet.members.clone();
        victims.retain(|it| *it != node);
        victims.shuffle(&mut self.rng);
        victims.truncate(2);
        victims.iter().for_each(|victim| self.fleet.kill(*victim));
        self.run_script(node, "sell")?;
        victims.iter().try_for_each(|victim| self.fleet.start(*victim))?;
        self.fleet.await_redundancy()?;
        self.ctl("nodes replicas 3 --accept-reduced-redundancy")?;
        self.await_replicas(3)
    }

    /// Waits until each sale group has `count` voters, and every member votes in the root group.
    fn await_replicas(&mut self, count: usize) -> Result<()> {
        let members = self.fleet.members.len();
        self.fleet.await_groups(&format!("every group has {count} replicas"), |group| {
            let wanted = if group.group_id == ROOT_GROUP { members } else { count };
            !group.members_changing && group.voters.len() == wanted
        })?;
        Ok(())
    }

    fn add_node(&mut self) -> Result<()> {
        let node = self.fleet.join()?;
        let promote = format!("nodes promote {node}");
        if self.sometimes(0.2, "promotions of a dead node") {
            self.fleet.kill(node);
            self.ctl(&promote)?;
            self.pause(3_000);
            self.fleet.await_redundancy()?;
            self.fleet.start(node)?;
        } else {
            self.ctl(&promote)?;
        }
        self.fleet.members.push(node);
        Ok(())
    }

    fn remove(&mut self, node: u64, flag: &str) -> Result<()> {
        self.ctl(&format!("nodes drain {node}"))?;
        self.fleet.members.retain(|it| *it != node);
        self.ctl_unless(&format!("nodes remove {node} {flag}"), Some("no node"))?;
        self.fleet.retry_until("the removed node is out of service", |fleet| {
            let is_ready = fleet.network.send(node, "/readyz?allow_drained=true", None).is_ok();
            ensure!(!is_ready, "node {node} is still ready");
            ensure!(!self.shop.is_served_by(node), "node {node} still accepts the shop's key");
            Ok(())
        })?;
        self.fleet.uses_founders = false;
        self.fleet.wipe(node)
    }

    pub(super) fn replace_disk(&mut self) -> Result<()> {
        let node = self.any_member();
        self.replace_disk_of(node)
    }

    fn replace_disk_of(&mut self, node: u64) -> Result<()> {
        self.fleet.members.retain(|it| *it != node);
        self.fleet.start_empty(node)?;
        self.ctl_unless(&format!("nodes replace {node}"), Some("nothing to replace"))?;
        self.fleet.members.push(node);
        self.fleet.await_ready(node)
    }

    /// Adds standbys at the other site, where nodes join from now on.
    pub(super) fn add_standbys(&mut self, count: usize) -> Result<Vec<u64>> {
        self.fleet.site = if self.fleet.site == "west" { "east" } else { "west" };
        let add = |_| {
            let node = self.fleet.join()?;
            self.ctl(&format!("standby add {node}"))?;
            Ok(node)
        };
        (0..count).map(add).collect()
    }

    /// Either moves permanently to a site with three nodes, or moves to a site with one node and back.
    pub(super) fn take_over(&mut self) -> Result<()> {
        let home = self.fleet.site;
        let is_permanent = self.sometimes(0.3, "takeovers by three standbys");
        let mut standbys = self.add_standbys(if is_permanent { 3 } else { 1 })?;
        self.switch_site(&mut standbys)?;
        if !is_permanent {
            self.fleet.site = home;
            self.switch_site(&mut standbys)?;
        }
        standbys.into_iter().try_for_each(|node| self.remove(node, ""))
    }

    /// Hands the cluster over to `standbys`. Afterwards, that list holds the former members.
    fn switch_site(&mut self, standbys: &mut Vec<u64>) -> Result<()> {
        self.await_caught_up(standbys)?;
        self.crowd.burst()?;
        let old = self.fleet.members.len();
        // A node of either site may receive the command, or crash during it.
        self.fleet.members.append(standbys);
        self.ctl(&format!("standby take-over {}", self.fleet.site))?;
        standbys.extend(self.fleet.members.drain(..old));
        self.fleet.await_redundancy().map(drop)
    }

    pub(super) fn move_event(&mut self) -> Result<()> {
        let command = self.random_move()?;
        self.ctl(&command).map(drop)
    }

    /// Returns the command that moves one of the events to another group.
    pub(super) fn random_move(&mut self) -> Result<String> {
        let event = self.shop.events[self.rng.random_range(0..self.shop.events.len())];
        let view = self.shop.http(&format!("/v1/events/{event}"), None)?;
        let group = view["group"].as_u64().context("the event has no group")?;
        let target = group % SALE_GROUPS + 1;
        Ok(format!("events move {event} --to {target}"))
    }

    /// Erases a person's data. The nodes purge their files in the background, while later routines run.
    pub(super) fn erase(&mut self) -> Result<()> {
        let email = self.people.pop().context("nobody is left to erase")?;
        self.ctl(&format!("privacy erase --email {email}"))?;
        self.erased.push(email);
        Ok(())
    }

    /// Replaces the master key and forgets the old one, so that later restarts and restores have only the new key.
    pub(super) fn rotate_key(&mut self) -> Result<()> {
        let [file, next] = ["master.key", "next.key"].map(|it| self.fleet.directory.join(it));
        let install = |keys: &str| fs::write(&next, keys).and_then(|()| fs::rename(&next, &file));
        let old = fs::read_to_string(&file)?;
        let new = hex::encode(self.rng.random::<[u8; 32]>());
        let before = self.shop.http("/v1/master-key", None)?;
        install(&format!("{old}\n{new}"))?;
        self.ctl_unless("master-key rotate", Some("no node has a new key"))?;
        self.fleet.retry_until("the rotation has finished", |_| {
            let key = self.shop.http("/v1/master-key", None)?;
            ensure!(key["key_id"] != before["key_id"] && key["is_finished"] == true, "{key}");
            Ok(())
        })?;
        install(&new)?;
        let node = self.any_member();
        self.fleet.restart(node)?;
        self.run_script(node, "use-secrets")
    }

    /// Enables load shedding. A buyer who has already started paying must still get tickets.
    pub(super) fn shed(&mut self) -> Result<()> {
        let class = ["watching", "holds", "payments"][self.rng.random_range(0..3)];
        self.buyer.start_payment(Basket::Tickets)?;
        self.ctl(&format!("shed {class} --for 15m"))?;
        self.buyer.pay()?;
        self.ctl("shed --off")?;
        self.buyer.buy(Basket::Tickets)
    }

    pub(super) fn upgrade(&mut self) -> Result<()> {
        if self.fleet.installed != self.fleet.current {
            self.count_case("upgrades from the release");
            self.staff.allowed.new_fields = true;
            self.staff.runner.is_on_release = false;
            self.fleet.installed = self.fleet.current.clone();
        }
        let hook = self.fleet.restart_hook();
        self.ctl(&format!("rollout --watch-s 0 --run '{hook}'"))?;
        self.ctl("upgrade finish").map(drop)
    }
}
