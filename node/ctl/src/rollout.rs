//! `onsale ctl rollout`: has the operator's command restart one node after the other, and stops at the first trouble.
//!
//! It keeps no state: each node reports its version, so the same command line goes on where another has stopped.
//! `condition` judges the cluster, and `alarms` asks Prometheus.

mod alerts;
mod condition;

use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow, bail, ensure};
use clap::value_parser;
use condition::{Condition, Node, Version};

use self::alerts::Alarms;
use super::Shown;
use crate::client::Client;
use crate::top::poll::Lookout;

const LOOK_EVERY: Duration = Duration::from_millis(500);
/// Trouble that is over sooner, such as a change of leader, stops nothing.
const PASSING: Duration = Duration::from_secs(5);

/// Arguments of the command.
#[derive(clap::Args, Debug)]
pub struct Rollout {
    /// Shell command that installs and restarts one node. `ROLLOUT_NODE` holds the node's ID and `ROLLOUT_HOST` its
    /// host.
    #[arg(long, value_name = "COMMAND")]
    run: String,
    /// Version that each node must run after its restart. Nodes that already run it are skipped.
    #[arg(long, value_name = "VERSION")]
    to: Option<Version>,
    /// Restart only these nodes, such as 2,3.
    #[arg(long, value_delimiter = ',')]
    nodes: Vec<u64>,
    /// Seconds that the cluster must stay healthy after each restart.
    #[arg(long, default_value_t = 60, value_parser = value_parser!(u64).range(..=86_400))]
    watch_s: u64,
    /// Seconds that a node may take to restart and catch up.
    #[arg(long, default_value_t = 600, value_parser = value_parser!(u64).range(1..=86_400))]
    within_s: u64,
    /// Also stop if an Onsale alert fires on this Prometheus server, such as http://127.0.0.1:9090.
    #[arg(long, value_name = "URL")]
    prometheus: Option<String>,
    /// Alerts that do not stop the rollout, such as UnusualOrders,IndexLag.
    #[arg(
        long = "ignore-alert",
        alias = "despite",
        value_name = "ALERTS",
        value_delimiter = ',',
        requires = "prometheus"
    )]
    despite: Vec<String>,
    /// Continue even if a group has fewer than three voters. Its sales then stop during a restart.
    #[arg(long)]
    interrupt: bool,
}

struct Course {
    asked: Rollout,
    lookout: Lookout,
    alarms: Option<Alarms>,
    /// The nodes that are done, as they came back.
    done: Vec<Node>,
}

pub fn run(client: &Client, asked: Rollout) -> anyhow::Result<Shown> {
    let alarms = asked.prometheus.as_deref();
    let alarms = alarms.map(|url| Alarms::new(url, &asked.despite));
    let mut course = Course {
        alarms: alarms.transpose()?,
        lookout: Lookout::new(client, Vec::new()),
        asked,
        done: Vec::new(),
    };
    let mut left = course.plan()?;
    let mut restarted = Vec::new();
    while !left.is_empty() {
        let node = course.step(&left).map_err(|why| {
            let (restarted, left) = (listed(&restarted), listed(&left));
            anyhow!("the rollout has stopped: {why:#}. Nodes done: {restarted}; remaining: {left}")
        })?;
        left.remove(&node);
        restarted.push(node);
    }
    if restarted.is_empty() {
        // An earlier rollout may have stopped at its last node.
        let watched = course.watch();
        watched.context("no node needs a restart, but the cluster is unhealthy")?;
    }
    let said = format!("nodes restarted: {}", listed(&restarted));
    let shown = Shown::new(&serde_json::json!({ "restarted": restarted }), said)?;
    Ok(shown.unchanged_if(restarted.is_empty(), "no node needed a restart"))
}

impl Course {
    fn look(&mut self) -> anyhow::Result<Condition> {
        let mut condition = Condition::of(&self.lookout.look()?);
        if let Some(alarms) = &self.alarms {
            condition.troubles.extend(alarms.firing()?);
        }
        Ok(condition)
    }

    /// Returns the nodes to restart, or why the rollout cannot work.
    fn plan(&mut self) -> anyhow::Result<BTreeSet<u64>> {
        // A node that answers late once would be restarted although it runs the version already.
        let until = Instant::now() + PASSING;
        let mut condition = self.look()?;
        while condition.nodes.iter().any(|node| node.version.is_none()) && Instant::now() < until {
            sleep(LOOK_EVERY);
            condition = self.look()?;
        }
        let Rollout { to, nodes, .. } = &self.asked;
        if let Some(unknown) = nodes.iter().find(|id| condition.node(**id).is_none()) {
            bail!("there is no node {unknown}. List nodes with `onsale ctl nodes list`");
        }
        let oldest: Version = cluster::level::release(condition.log_level).parse()?;
        ensure!(
            to.as_ref().is_none_or(|to| !to.is_older_than(&oldest)),
            "the upgrade was finished, and versions before {oldest} cannot read the cluster's log"
        );
        let is_due = |node: &&Node| {
            (nodes.is_empty() || nodes.contains(&node.id)) && (to.is_none() || node.version != *to)
        };
        let due = condition.nodes.iter().filter(is_due);
        Ok(due.map(|node| node.id).collect())
    }

    /// Restarts one of the nodes that are left, and returns which.
    fn step(&mut self, left: &BTreeSet<u64>) -> anyhow::Result<u64> {
        let interrupt = self.asked.interrupt;
        let node = self.wait(PASSING, |now| now.next(left, interrupt).cloned())?;
        eprintln!("node {}: running the command", node.id);
        self.restart(&node)?;
        let within = Duration::from_secs(self.asked.within_s);
        let back = self.wait(within, |now| now.successor_of(&node).cloned())?;
        let version = back.version.as_ref();
        let version = version.map_or("an unknown version".to_owned(), Version::to_string);
        if let Some(to) = &self.asked.to {
            ensure!(
                back.version.as_ref() == Some(to),
                "node {} restarted with {version} instead of {to}",
                node.id
            );
        }
        self.done.push(back);
        let done = self.done.clone();
        self.wait(within, |now| now.stays_well(&done))?;
        let watch_s = self.asked.watch_s;
        eprintln!(
            "node {}: restarted with {version}; monitoring for {watch_s} s",
            node.id
        );
        self.watch()?;
        Ok(node.id)
    }

    fn watch(&mut self) -> anyhow::Result<()> {
        let until = Instant::now() + Duration::from_secs(self.asked.watch_s);
        let done = self.done.clone();
        loop {
            self.wait(PASSING, |now| now.stays_well(&done))?;
            if Instant::now() >= until {
                return Ok(());
            }
            sleep(LOOK_EVERY);
        }
    }

    /// Looks again and again until `find` succeeds. Returns its last complaint when the time is over.
    fn wait<T>(
        &mut self,
        within: Duration,
        find: impl Fn(&Condition) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let until = Instant::now() + within;
        loop {
            let is_last = Instant::now() >= until;
            match self.look().and_then(|now| find(&now)) {
                Err(_) if !is_last => sleep(LOOK_EVERY),
                found => return found,
            }
        }
    }

    fn restart(&self, node: &Node) -> anyhow::Result<()> {
        // The host comes from the cluster, so it is never part of the command's text.
        let status = Command::new("sh")
            .args(["-c", &self.asked.run])
            .env("ROLLOUT_NODE", node.id.to_string())
            .env("ROLLOUT_HOST", &node.host)
            .env_remove("ONSALE_KEY")
            .stdout(Stdio::from(std::io::stderr()))
            .status()
            .context("cannot start sh")?;
        ensure!(
            status.success(),
            "the command for node {} failed with {status}",
            node.id
        );
        Ok(())
    }
}

fn listed<'a>(ids: impl IntoIterator<Item = &'a u64>) -> String {
    let ids: Vec<String> = ids.into_iter().map(u64::to_string).collect();
    if ids.is_empty() {
        "none".to_owned()
    } else {
        ids.join(",")
    }
}
