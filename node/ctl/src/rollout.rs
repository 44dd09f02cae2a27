//! `onsale ctl rollout`: restarts one node at a time with the operator's shell command, and stops at the first problem.
//!
//! It keeps no state. Each node reports its version, so repeating the command resumes an interrupted rollout. `health`
//! assesses the cluster, `alerts` queries Prometheus, and `lock` keeps other rollouts out.

mod alerts;
mod health;
mod lock;

use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use clap::value_parser;
use health::{Health, Node, Version};
use onsale_map::level;

use self::alerts::Alerts;
use self::lock::Lock;
use crate::client::Client;
use crate::top::poll::Poller;
use crate::{Output, api};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// A problem that ends within this time, such as a leader change, does not stop the rollout.
const GRACE: Duration = Duration::from_secs(5);

/// Arguments of the command.
#[derive(clap::Args, Debug)]
pub struct Rollout {
    /// Shell command that installs and restarts one node. `ROLLOUT_NODE` holds the node's ID and `ROLLOUT_HOST` its
    /// host.
    #[arg(long, value_name = "COMMAND")]
    run: String,
    /// Version that each node must run after its restart. Nodes that already run it are skipped. Fails if all do.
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
    #[arg(long, value_name = "ALERTS", value_delimiter = ',', requires = "prometheus")]
    ignore_alert: Vec<String>,
    /// Continue even if a group has fewer than three voters. Its sales then stop during a restart.
    #[arg(long)]
    interrupt: bool,
}

struct Runner {
    args: Rollout,
    poller: Poller,
    alerts: Option<Alerts>,
    lock: Option<Lock>,
    /// The restarted nodes, as they were first seen after their restart.
    done: Vec<Node>,
}

pub fn run(client: &Client, args: Rollout) -> Result<Output> {
    let lock = if checked_log_level(client)? >= u64::from(level::ROLLOUT_LOCKS) {
        Some(Lock::take(client)?)
    } else {
        eprintln!("This cluster has no lock for rollouts until its upgrade is finished. Run only one at a time.");
        None
    };
    let alerts = args.prometheus.as_deref().map(|url| Alerts::new(url, &args.ignore_alert));
    let mut runner =
        Runner { alerts: alerts.transpose()?, poller: Poller::new(client, Vec::new()), lock, args, done: Vec::new() };
    let mut remaining = runner.plan()?;
    let mut restarted = Vec::new();
    while !remaining.is_empty() {
        let node = runner.step(&remaining).map_err(|error| {
            let (restarted, remaining) = (join_ids(&restarted), join_ids(&remaining));
            anyhow!("the rollout has stopped: {error:#}. Nodes done: {restarted}; remaining: {remaining}")
        })?;
        remaining.remove(&node);
        restarted.push(node);
    }
    if restarted.is_empty() {
        // An earlier rollout may have stopped at its last node.
        runner.watch().context("no node needs a restart, but the cluster is unhealthy")?;
        if let Some(to) = &runner.args.to {
            bail!(
                "no node was restarted, because each already runs {to}. The cluster is healthy. To install another \
                 build with the same version, omit --to"
            );
        }
    }
    let text = format!("nodes restarted: {}", join_ids(&restarted));
    let output = Output::new(&serde_json::json!({ "restarted": restarted }), text)?;
    Ok(output.unchanged_if(restarted.is_empty(), "no node needed a restart"))
}

/// Returns the cluster's log level, or fails if this release cannot serve it. It reads only that field, because an
/// older release lacks others.
fn checked_log_level(client: &Client) -> Result<u64> {
    let nodes = client.json(&api::ListNodes {})?;
    let log_level = nodes["log_level"].as_u64().unwrap_or(0);
    ensure!(
        log_level >= u64::from(level::SERVED),
        "the cluster's log level is below {}, so an upgraded node would not serve. If every node runs {}, run \
         `onsale ctl upgrade finish` first. Otherwise stop all nodes, install this version, and start them, which \
         migrates the data",
        level::SERVED,
        level::first_release(level::SERVED)
    );
    Ok(log_level)
}

impl Runner {
    fn poll(&mut self) -> Result<Health> {
        let mut health = Health::from_sample(&self.poller.poll()?);
        if let Some(alerts) = &self.alerts {
            health.problems.extend(alerts.firing()?);
        }
        Ok(health)
    }

    /// Returns the nodes to restart, or why the rollout cannot work.
    fn plan(&mut self) -> Result<BTreeSet<u64>> {
        // Wait for missing versions. Otherwise one slow response would cause an unnecessary restart.
        let until = Instant::now() + GRACE;
        let mut health = self.poll()?;
        while health.nodes.iter().any(|node| node.version.is_none()) && Instant::now() < until {
            sleep(POLL_INTERVAL);
            health = self.poll()?;
        }
        let Rollout { to, nodes, .. } = &self.args;
        if let Some(unknown) = nodes.iter().find(|id| health.node(**id).is_none()) {
            bail!("there is no node {unknown}. List nodes with `onsale ctl nodes list`");
        }
        // The log level is the version of the replicated log's format, which older releases cannot read.
        let oldest: Version = level::first_release(health.log_level).parse()?;
        ensure!(
            to.as_ref().is_none_or(|to| !to.is_older_than(&oldest)),
            "the upgrade was finished, and versions before {oldest} cannot read the cluster's log"
        );
        let is_due =
            |node: &&Node| (nodes.is_empty() || nodes.contains(&node.id)) && (to.is_none() || node.version != *to);
        Ok(health.nodes.iter().filter(is_due).map(|node| node.id).collect())
    }

    /// Restarts one of the remaining nodes, and returns its ID.
    fn step(&mut self, remaining: &BTreeSet<u64>) -> Result<u64> {
        let interrupt = self.args.interrupt;
        let node = self.wait(GRACE, |health| health.next_to_restart(remaining, interrupt).cloned())?;
        self.lock.as_ref().map_or(Ok(()), Lock::renew)?;
        eprintln!("node {}: running the command", node.id);
        self.restart(&node)?;
        let timeout = Duration::from_secs(self.args.within_s);
        let after = self.wait(timeout, |health| health.restarted(&node).cloned())?;
        let version = after.version.as_ref().map_or("an unknown version".to_owned(), Version::to_string);
        if let Some(to) = &self.args.to {
            ensure!(after.version.as_ref() == Some(to), "node {} restarted with {version} instead of {to}", node.id);
        }
        self.done.push(after);
        let done = self.done.clone();
        self.wait(timeout, |health| health.check_stable(&done))?;
        let watch_s = self.args.watch_s;
        eprintln!("node {}: restarted with {version}; monitoring for {watch_s} s", node.id);
        self.watch()?;
        Ok(node.id)
    }

    /// Checks that the cluster stays healthy for `--watch-s`.
    fn watch(&mut self) -> Result<()> {
        let until = Instant::now() + Duration::from_secs(self.args.watch_s);
        let done = self.done.clone();
        loop {
            self.wait(GRACE, |health| health.check_stable(&done))?;
            if Instant::now() >= until {
                return Ok(());
            }
            sleep(POLL_INTERVAL);
        }
    }

    /// Polls until `check` succeeds, or returns its last error after the timeout.
    fn wait<T>(&mut self, timeout: Duration, check: impl Fn(&Health) -> Result<T>) -> Result<T> {
        let until = Instant::now() + timeout;
        loop {
            let is_last = Instant::now() >= until;
            match self.poll().and_then(|health| check(&health)) {
                Err(_) if !is_last => sleep(POLL_INTERVAL),
                result => return result,
            }
        }
    }

    fn restart(&self, node: &Node) -> Result<()> {
        // The host comes from the cluster, so it is never part of the command's text.
        let status = Command::new("sh")
            .args(["-c", &self.args.run])
            .env("ROLLOUT_NODE", node.id.to_string())
            .env("ROLLOUT_HOST", &node.host)
            .env_remove("ONSALE_KEY")
            .stdout(Stdio::from(std::io::stderr()))
            .status()
            .context("cannot start sh")?;
        ensure!(status.success(), "the command for node {} failed with {status}", node.id);
        Ok(())
    }
}

fn join_ids<'a>(ids: impl IntoIterator<Item = &'a u64>) -> String {
    let ids: Vec<String> = ids.into_iter().map(u64::to_string).collect();
    if ids.is_empty() { "none".to_owned() } else { ids.join(",") }
}
