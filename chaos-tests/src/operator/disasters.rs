//! The disaster-recovery procedures, which may lose the last few seconds of writes. Each is the one command of
//! `docs/operator/backup-and-restore.md`. The operator then only makes the decisions that the report leaves.
//!
//! Each one determines the time before which every write must survive, and kills the nodes during a burst of purchases,
//! while money moves in the `tail` of the log.

use std::path::Path;

use anyhow::{Context as _, Result, anyhow, ensure};
use onsale_api::recovery::{LastRecovery, RecoveryNote, RecoveryReport, RecoveryStep};
use onsale_api::text::time_text;
use onsale_backup::{Backup, Store};
use rand::RngExt as _;
use serde_json::json;

use super::buyer::Basket;
use super::fleet::{Fleet, SALE_GROUPS};
use super::state::State;
use super::{Operator, now_ms};

impl Operator {
    /// Picks a restore point, makes various changes after it, and restores the cluster to that point.
    pub(super) fn restore_earlier(&mut self) -> Result<()> {
        self.await_backup()?;
        let basket = self.buyer.any_whole_basket();
        self.buyer.start_payment(basket)?;
        self.crowd.burst()?;
        let point = (now_ms(), self.staff.expected.clone());
        self.buyer.pay()?;
        self.make_changes("changes by staff after a restore point")?;
        if self.rng.random() {
            self.buyer.refund()?;
        } else if self.sometimes(0.5, "chargebacks after the restore point") {
            self.buyer.charge_back(&self.fleet.provider)?;
        }
        if self.sometimes(0.3, "erasures after the restore point") {
            self.erase()?;
        }
        if self.sometimes(0.3, "moves after the restore point") {
            self.move_event()?;
        }
        if self.sometimes(0.2, "key rotations after the restore point") {
            self.rotate_key()?;
        }
        self.restore(Some(point))
    }

    /// Restores the latest backup. With `point`, which is a time and the expected state then, restores to that time.
    pub(super) fn restore(&mut self, point: Option<(u64, State)>) -> Result<()> {
        // Lose all nodes. Writes that the backup does not cover may be lost with them.
        let flows = self.begin_flows()?;
        self.await_backup()?;
        let target = self.any_member();
        let moving = if self.sometimes(0.3, "moves in flight at a disaster") {
            let command = self.random_move()?;
            Some(self.fleet.spawn_ctl(target, &command)?)
        } else {
            None
        };
        self.crowd.burst()?;
        if moving.is_some() {
            self.pause(500);
        }
        let mut lost = self.lose_tail(flows, &[])?;
        drop(moving);
        let (backup, complete_ms) = (self.fleet.backup_dir(), backed_up_until_ms(&self.fleet)?);
        self.fleet.log(&format!("the backup is complete until {complete_ms}"));
        for purchase in self.purchases() {
            purchase.allow_loss_from(complete_ms);
        }
        let from = backup.to_string_lossy();
        if point.is_none() && self.sometimes(0.3, "backups with a damaged head") {
            std::fs::write(Path::new(&open_backup(&self.fleet)?.location()).join(format!("heads/{target}")), "")?;
        } else {
            self.fleet.run(&[
                "verify-backup",
                "--from",
                &from,
                "--master-key",
                &self.fleet.master_key().to_string_lossy(),
            ])?;
        }

        // Restore either every node in place, or one empty node from which the cluster grows again.
        let mut command = vec!["restore"];
        if self.sometimes(0.6, "restores in place") {
            command.push("--in-place");
            self.fleet.members = std::mem::take(&mut lost);
        } else {
            command.extend(["--from", &from]);
            self.fleet.wipe(target)?;
            self.fleet.configure(target)?;
            self.fleet.members = vec![target];
            lost.retain(|it| *it != target);
        }
        let at = point.as_ref().map(|(at_ms, _)| time_text(*at_ms));
        command.extend(at.iter().flat_map(|at| ["--at", at]));
        let mut output = String::new();
        for node in self.fleet.members.clone() {
            let data = self.fleet.data_dir(node).display().to_string();
            let config = format!("{data}.toml");
            let args = [&command[..], &["--config", &config, &data]].concat();
            output += &self.fleet.run(&args)?;
        }
        for node in self.fleet.members.clone() {
            self.fleet.start(node)?;
        }
        if self.sometimes(0.3, "crashes during a recovery") {
            self.crash_member()?;
        }
        if let Some((_, state)) = point {
            self.staff.allow_listed(state, &output);
        }
        self.reopen(&lost)
    }

    /// Kills a member at some point of its start or of the recovery, and starts it again.
    fn crash_member(&mut self) -> Result<()> {
        let victim = self.any_member();
        self.pause(4_000);
        self.fleet.kill(victim);
        self.fleet.start(victim)
    }

    /// Waits for the end of the recovery. Only the staff's changes that a restore has undone may be left to a person.
    fn read_report(&mut self) -> Result<RecoveryReport> {
        let report = self.fleet.retry_until("the recovery has finished", |fleet| {
            let LastRecovery { recovery } = fleet.network.get(fleet.members[0], "/v1/recovery")?;
            let report = recovery.context("the cluster has no record of a recovery")?;
            ensure!(report.step == RecoveryStep::Done, "{report:?}");
            Ok(report)
        })?;
        self.fleet.log(&format!("{report:?}"));
        ensure!(report.new_backup.is_some(), "the backup has not continued: {report:?}");
        for (label, count) in [
            ("orders reinstated by a recovery", report.reinstated_orders),
            ("payments, refunds and disputes that only the provider knew", report.repaired_payments),
        ] {
            *self.tally.entry(label.into()).or_default() += count as usize;
        }
        for RecoveryNote { event_id, text } in &report.decisions {
            let is_about = |event: &u64| *event_id == Some(*event) || text.contains(&event.to_string());
            let is_undone = report.restored_to.is_some() && !self.shop.events.iter().any(is_about);
            ensure!(is_undone, "the recovery needs a manual step: {text}");
        }
        Ok(report)
    }

    /// Resumes the staff's events that a restore to a point has paused.
    fn acknowledge(&mut self, report: &RecoveryReport) -> Result<()> {
        for event in self.staff.open_events() {
            let resume = format!("events resume {event}");
            if report.decisions.iter().any(|it| it.text.contains(&resume)) {
                self.ctl(&resume)?;
            }
        }
        self.ctl("recovery acknowledge").map(drop)
    }

    /// Loses two of the three nodes, and recovers the cluster from the survivor.
    pub(super) fn recover(&mut self) -> Result<()> {
        let survivor = self.any_member();
        let lost = self.lose_all_but(vec![survivor])?;
        self.ctl(&format!("nodes recover --lost {},{} --accept-data-loss", lost[0], lost[1]))?;
        self.reopen(&lost)
    }

    /// Loses the whole primary site, and forces the standby site to take over.
    pub(super) fn force_take_over(&mut self) -> Result<()> {
        let count = self.rng.random_range(1..=2);
        let standbys = self.add_standbys(count)?;
        let lost = self.lose_all_but(standbys)?;
        let force = format!("standby take-over {} --force", self.fleet.site);
        // Without the confirmation, the takeover must end the lost site's lease, and wait for that.
        let waits = self.sometimes(0.4, "takeovers that wait for the lease");
        let confirmation = if waits { "" } else { "--primary-is-off" };
        let node = self.any_member();
        // Without `--lose-since`, the command only reports from when writes would be lost. This closure reads that
        // time, and returns the command that accepts the loss.
        let confirmed_command = |fleet: &mut Fleet| {
            let (Ok(output) | Err(output)) = fleet.ctl(node, &force).map_err(|it| it.to_string());
            let (_, since) = output.rsplit_once("--lose-since ").context(output.clone())?;
            Ok(format!("{force} {confirmation} --lose-since {since}"))
        };
        let args = self.fleet.retry_until("the takeover states its loss", confirmed_command)?;
        let first = self.spawn_with_crash(node, &args)?;
        if self.fleet.finish(first).is_err() {
            self.fleet.retry_until("the takeover succeeds", |fleet| {
                fleet.ctl(node, &args).or_else(|_| {
                    // After a restart, a standby may be able to guarantee only an earlier time.
                    let args = confirmed_command(fleet)?;
                    fleet.ctl(node, &args)
                })
            })?;
        }
        self.reopen(&lost)
    }

    /// Kills all other members during a burst, marks the writes that may be lost, and returns the killed nodes.
    fn lose_all_but(&mut self, survivors: Vec<u64>) -> Result<Vec<u64>> {
        let flows = self.begin_flows()?;
        let complete_ms = self.await_caught_up(&survivors)?;
        self.fleet.log(&format!("the survivors are complete until {complete_ms}"));
        self.fleet.members.retain(|it| !survivors.contains(it));
        if self.sometimes(0.4, "survivors that had fallen behind") {
            self.fleet.kill(survivors[0]);
            self.crowd.burst()?;
            self.await_backup()?;
        }
        self.crowd.burst()?;
        let lost = self.lose_tail(flows, &survivors)?;
        // What only the backup has must come back too.
        let complete_ms = complete_ms.max(backed_up_until_ms(&self.fleet)?);
        self.fleet.log(&format!("together with the backup, they are complete until {complete_ms}"));
        for node in &survivors {
            if !self.fleet.is_running(*node) {
                self.fleet.start(*node)?;
            }
        }
        self.fleet.members = survivors;
        for purchase in self.purchases() {
            purchase.allow_loss_from(complete_ms);
        }
        Ok(lost)
    }

    /// Audits the recovered cluster, restarts the buyers, and grows the cluster to at least three nodes.
    fn reopen(&mut self, lost: &[u64]) -> Result<()> {
        self.fleet.await_redundancy()?;
        let report = self.read_report()?;
        self.check_cut()?;
        self.audit()?;
        // A season ticket shows that both events sell.
        let season = self.buyer.insist_on_payment(Basket::Season)?;
        self.buyer.insist_on_order(season)?;
        self.acknowledge(&report)?;
        let meet_fence = !lost.is_empty() && self.sometimes(0.4, "lost nodes that reach only the backup");
        if meet_fence {
            self.check_fence(lost)?;
        }
        self.crowd.start();
        // Lost nodes always return in one way or the other.
        if !lost.is_empty() && (!meet_fence || self.rng.random()) {
            self.count_case("lost nodes that reach their successors");
            let old: Result<Vec<_>> = lost.iter().map(|node| self.fleet.boot(*node)).collect();
            for (node, mut process) in lost.iter().zip(old?) {
                self.fleet.retry_until("the lost nodes are fenced off", |_| {
                    process.try_wait()?.context("one is still running")
                })?;
                let log = std::fs::read_to_string(self.fleet.data_dir(*node).with_extension("log"))?;
                let reason = log.lines().rfind(|it| it.starts_with("onsale: ")).unwrap_or_default();
                ensure!(reason.contains(" replaced"), "node {node} has ended for another reason: {reason}");
            }
        }
        lost.iter().try_for_each(|node| self.fleet.wipe(*node))?;
        self.grow()
    }

    /// Brings the lost nodes back while their successors are down, so that only the backup can stop them.
    fn check_fence(&mut self, lost: &[u64]) -> Result<()> {
        let members = self.fleet.members.clone();
        members.iter().for_each(|node| self.fleet.kill(*node));
        lost.iter().try_for_each(|node| self.fleet.start(*node))?;
        let mut tickets = self.buyer.purchases.iter().flat_map(|it| &it.tickets);
        let ticket = tickets.next().context("the buyer has no ticket")?;
        let gate = format!("/v1/events/{}/gate/redeem", ticket.event);
        let scan = json!({ "gate": "north", "code": ticket.code });
        // From their start, they must refuse everything, and in the end for the right reason.
        self.fleet.retry_until("the lost nodes have found the fence", |fleet| {
            let mut other_reason = None;
            for &node in lost {
                for (what, outcome) in [
                    ("sells", self.shop.hold_at(node)),
                    ("checks tickets", fleet.network.send(node, &gate, Some(&scan)).map(drop)),
                    ("is ready", fleet.network.send(node, "/readyz?allow_drained=true", None).map(drop)),
                ] {
                    match outcome {
                        Ok(()) => return Ok(Err(anyhow!("node {node} {what}, although it was replaced"))),
                        Err(error) if format!("{error:#}").contains("has replaced this cluster") => {}
                        Err(error) => other_reason = Some(error.context(format!("whether node {node} {what}"))),
                    }
                }
            }
            other_reason.map_or(Ok(Ok(())), Err)
        })??;
        lost.iter().for_each(|node| self.fleet.kill(*node));
        members.iter().try_for_each(|node| self.fleet.start(*node))?;
        self.fleet.await_redundancy().map(drop)
    }

    /// Waits until the replicas on `nodes` have applied everything acknowledged so far. Returns the time at which the
    /// wait began.
    pub(super) fn await_caught_up(&mut self, nodes: &[u64]) -> Result<u64> {
        let start_ms = now_ms();
        let before = self.fleet.await_redundancy()?;
        let goal = format!("nodes {nodes:?} have caught up");
        let active = self.fleet.members.clone();
        self.fleet.await_groups(&goal, |group| {
            let earlier = before.iter().filter(|it| it.group_id == group.group_id);
            let replicas = earlier.flat_map(|it| &it.members);
            let last = replicas.map(|it| it.last_log).max();
            // A standby has every group, but a member only those that are placed on it.
            let mut hosts = nodes.iter().filter(|node| !active.contains(node) || group.replicas.contains(node));
            hosts.all(|node| {
                let mut members = group.members.iter();
                members.any(|it| it.node_id == *node && Some(it.applied) >= last)
            })
        })?;
        Ok(start_ms)
    }

    fn await_backup(&mut self) -> Result<()> {
        let start_ms = now_ms();
        self.fleet.retry_until("the backup has caught up", |fleet| {
            let until_ms = backed_up_until_ms(fleet)?;
            ensure!(until_ms > start_ms, "it ends at {}", time_text(until_ms));
            Ok(())
        })
    }
}

fn open_backup(fleet: &Fleet) -> Result<Backup> {
    let store = Store::at(&fleet.backup_dir().to_string_lossy())?;
    Backup::newest(&onsale_server::backup_keys::of_file(store, &fleet.master_key())?)
}

fn backed_up_until_ms(fleet: &Fleet) -> Result<u64> {
    let backup = open_backup(fleet)?;
    ensure!(backup.groups().len() as u64 > SALE_GROUPS, "the backup lacks a group");
    backup.covered_until_ms().context("the backup has no restore point")
}
