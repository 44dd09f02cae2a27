//! Manages the nodes of one seed: their processes, configuration files and clocks, and the commands run against them.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use anyhow::{Context as _, Result, bail, ensure};
use onsale_api::responses::{GroupList, GroupView};
use onsale_api::text::time_text;
use onsale_server::config::Config;
use onsale_tools::local::process::Process;
use onsale_tools::local::provider::{Provider, RunningProvider};

use super::network::{KEY, MACHINES, Network};
use super::{TIMEOUT, now_ms, retry_until};

pub(crate) const SALE_GROUPS: u64 = 2;
const FOUNDERS: [u64; 3] = [1, 2, 3];

pub struct Fleet {
    pub network: Arc<Network>,
    pub provider: RunningProvider,
    pub directory: PathBuf,
    /// The nodes that should be active and running.
    pub members: Vec<u64>,
    /// The site of nodes that join.
    pub site: &'static str,
    /// Whether empty nodes start with `cluster.founders`, as they may until a node is added or removed.
    pub uses_founders: bool,
    /// The binary under test, which runs the commands.
    pub current: PathBuf,
    /// The binary with which nodes start. Before an upgrade, it is the older release.
    pub installed: PathBuf,
    /// The library that shifts the nodes' clocks, in seeds that need it.
    fake_time: Option<PathBuf>,
    processes: BTreeMap<u64, Process>,
    /// The node-specific part of each configuration file.
    identities: BTreeMap<u64, String>,
    payment_config: String,
    journal: File,
}

/// A command that is running.
pub struct Command {
    process: Process,
    output: tempfile::NamedTempFile,
}

impl Fleet {
    /// Starts the payment provider and a cluster of three.
    pub fn bootstrap(current: &Path, installed: &Path, fake_time: Option<PathBuf>, directory: &Path) -> Result<Fleet> {
        let (network, provider) = (Arc::new(Network::claim()?), Provider::new()?);
        let mut config = Config::default();
        provider.configure(&mut config);
        let sandbox = &config.payment.providers[0];
        let callbacks = MACHINES.map(|node| network.http_address(node));
        fs::write(directory.join("master.key"), "5a".repeat(32))?;
        let mut fleet = Fleet {
            payment_config: format!(
                "payment.providers = [{{ name = {:?}, page = {:?}, address = {:?}, secret = {:?} }}]",
                sandbox.name, sandbox.page, sandbox.address, sandbox.secret
            ),
            provider: provider.start_for(current, callbacks, directory, 0.0)?,
            network,
            directory: directory.into(),
            members: FOUNDERS.into(),
            site: "west",
            uses_founders: true,
            current: current.into(),
            installed: installed.into(),
            fake_time,
            processes: BTreeMap::new(),
            identities: BTreeMap::new(),
            journal: File::create(directory.join("operator.log"))?,
        };
        for node in FOUNDERS {
            fleet.start_empty(node)?;
        }
        fleet.await_redundancy()?;
        Ok(fleet)
    }

    pub fn log(&self, text: &str) {
        // The journal only explains a failure, so it must not cause one.
        let time = time_text(now_ms());
        let _ = writeln!(&self.journal, "{time} {}", text.trim_end());
    }

    pub(crate) fn data_dir(&self, node: u64) -> PathBuf {
        self.directory.join(format!("node-{node}"))
    }

    pub(crate) fn master_key(&self) -> PathBuf {
        self.directory.join("master.key")
    }

    pub(crate) fn backup_dir(&self) -> PathBuf {
        self.directory.join("backup")
    }

    /// Writes a node's configuration, using only keys that its release accepts.
    pub(crate) fn configure(&self, node: u64) -> Result<PathBuf> {
        let file = self.data_dir(node).with_extension("toml");
        let lines: [&str; _] = [
            &self.identities[&node],
            &self.payment_config,
            &format!("backup.to = {:?}", self.backup_dir()),
            &format!("shop.address = {:?}", self.network.shop_address(node)),
            &format!("http.operator_key = {KEY:?}"),
            &format!("cluster.sale_groups = {SALE_GROUPS}"),
            include_str!("node.toml"),
            if self.installed == self.current { "payment.refund_unmatched_after_s = 1" } else { "" },
        ];
        fs::write(&file, lines.join("\n"))?;
        Ok(file)
    }

    /// Kills a node and removes its data. The directory is kept under another name for debugging.
    pub(crate) fn wipe(&mut self, node: u64) -> Result<()> {
        self.kill(node);
        let data = self.data_dir(node);
        if data.exists() {
            self.log(&format!("wipe node {node}"));
            fs::rename(&data, data.with_extension(now_ms().to_string()))?;
        }
        Ok(())
    }

    /// Starts a node without data.
    pub(crate) fn start_empty(&mut self, node: u64) -> Result<()> {
        self.wipe(node)?;
        self.uses_founders &= FOUNDERS.contains(&node);
        let membership = if self.uses_founders {
            let founders = FOUNDERS.map(|it| format!("{{ {} }}", self.network.identity_config(it)));
            format!("founders = [{}]", founders.join(", "))
        } else {
            let other = self.members.iter().find(|it| **it != node);
            let address = self.network.http_address(*other.context("no node is left")?);
            format!("join = {address:?}")
        };
        let keys = self.network.identity_config(node);
        let (site, data) = (self.site, self.data_dir(node));
        let identity = format!(
            "node = {{ {keys}, threads = 1, background_niceness = 0, site = {site:?}, data_dir = {data:?} }}\ncluster.{membership}"
        );
        self.identities.insert(node, identity);
        self.set_clock(node, 0)?;
        self.configure(node)?;
        self.start(node)
    }

    /// Starts an unused machine, and waits until it has joined.
    pub fn join(&mut self) -> Result<u64> {
        let node = MACHINES.into_iter().find(|it| !self.processes.contains_key(it));
        let node = node.context("all machines are in use")?;
        self.start_empty(node)?;
        self.await_ready(node)?;
        Ok(node)
    }

    pub fn start(&mut self, node: u64) -> Result<()> {
        let process = self.boot(node)?;
        self.processes.insert(node, process);
        Ok(())
    }

    /// Starts a node without supervising it, so it is allowed to exit. Buyers call it like any other node.
    pub(crate) fn boot(&self, node: u64) -> Result<Process> {
        self.log(&format!("start node {node}"));
        self.network.booted.fetch_or(1 << node, Ordering::Relaxed);
        let [config, log, clock] = ["toml", "log", "clock"].map(|it| self.data_dir(node).with_extension(it));
        let Some(library) = &self.fake_time else {
            return Ok(Process::start(&self.installed, &config, &log)?);
        };
        let arguments: [&str; 9] = [
            &format!("LD_PRELOAD={}", library.display()),
            &format!("FAKETIME_TIMESTAMP_FILE={}", clock.display()),
            "FAKETIME_CACHE_DURATION=1",
            "FAKETIME_DONT_FAKE_MONOTONIC=1",
            "NO_FAKE_STAT=1",
            &self.installed.to_string_lossy(),
            "serve",
            "--config",
            &config.to_string_lossy(),
        ];
        let arguments = arguments.map(OsStr::new);
        Ok(Process::run(Path::new("env"), &arguments, &log)?)
    }

    /// Shifts a node's wall clock. A running node sees the change within a second.
    pub(crate) fn set_clock(&self, node: u64, offset_s: i64) -> Result<()> {
        self.log(&format!("the clock of node {node} is off by {offset_s} s"));
        let [new, clock] = ["new", "clock"].map(|it| self.data_dir(node).with_extension(it));
        fs::write(&new, format!("{offset_s:+}\n"))?;
        Ok(fs::rename(new, clock)?)
    }

    pub(crate) fn is_running(&self, node: u64) -> bool {
        self.processes.contains_key(&node)
    }

    pub fn kill(&mut self, node: u64) {
        self.network.booted.fetch_and(!(1 << node), Ordering::Relaxed);
        // Dropping a `Process` kills it.
        if self.processes.remove(&node).is_some() {
            self.log(&format!("kill -9 node {node}"));
        }
    }

    /// Stops a node with SIGTERM, and starts it with the present configuration and program.
    pub(crate) fn restart(&mut self, node: u64) -> Result<()> {
        self.log(&format!("stop node {node}"));
        let process = self.processes.remove(&node).context("not running")?;
        let status = process.terminate(TIMEOUT)?;
        ensure!(status.is_some(), "node {node} ignores SIGTERM");
        self.configure(node)?;
        self.start(node)
    }

    fn spawn(&self, arguments: &[&str]) -> Result<Command> {
        self.log(&format!("$ onsale {}", arguments.join(" ")));
        let arguments: Vec<&OsStr> = arguments.iter().map(OsStr::new).collect();
        let output = tempfile::NamedTempFile::new_in(&self.directory)?;
        let process = Process::run(&self.current, &arguments, output.path())?;
        Ok(Command { process, output })
    }

    /// Starts `onsale ctl`. Spaces separate the arguments, except between single quotes.
    pub(crate) fn spawn_ctl(&self, node: u64, line: &str) -> Result<Command> {
        let url = format!("http://{}", self.network.http_address(node));
        let mut arguments = vec!["ctl", "--url", &url, "--key", KEY];
        for (index, part) in line.split('\'').enumerate() {
            if index % 2 == 1 {
                arguments.push(part);
            } else {
                arguments.extend(part.split_whitespace());
            }
        }
        self.spawn(&arguments)
    }

    /// Returns a hook for `ctl rollout --run`. It writes the node's ID to a file, and waits until `finish` has
    /// restarted that node.
    pub(crate) fn restart_hook(&self) -> String {
        let directory = &self.directory;
        format!(
            "cd {directory:?}; echo $ROLLOUT_NODE >next; mv next due; timeout 120 sh -c \"while [ -e due ]; do sleep 0.2; done\""
        )
    }

    /// Waits for a command. Returns its output, as an error if it failed.
    pub(crate) fn finish(&mut self, mut command: Command) -> Result<String> {
        let due = self.directory.join("due");
        let status = retry_until("the command ends", || {
            if let Ok(node) = fs::read_to_string(&due) {
                self.restart(node.trim().parse()?)?;
                fs::remove_file(&due)?;
            }
            Ok(command.process.try_wait()?.context("it is still running"))
        });
        let output = fs::read_to_string(command.output.path())?;
        self.log(&output);
        ensure!(status?.success(), "{}", output.trim_end());
        Ok(output)
    }

    pub fn run(&mut self, arguments: &[&str]) -> Result<String> {
        self.finish(self.spawn(arguments)?)
    }

    pub fn ctl(&mut self, node: u64, line: &str) -> Result<String> {
        self.finish(self.spawn_ctl(node, line)?)
    }

    /// Retries until an attempt succeeds. Fails immediately if a node exits unexpectedly.
    pub(crate) fn retry_until<T>(&mut self, goal: &str, mut attempt: impl FnMut(&mut Fleet) -> Result<T>) -> Result<T> {
        retry_until(goal, || {
            for (node, process) in &mut self.processes {
                if let Some(status) = process.try_wait()? {
                    bail!("node {node} has ended with {status}");
                }
            }
            Ok(attempt(self))
        })
    }

    pub(crate) fn await_ready(&mut self, node: u64) -> Result<()> {
        self.retry_until(&format!("node {node} is ready"), |fleet| {
            fleet.network.send(node, "/readyz?allow_drained=true", None).map(drop)
        })
    }

    /// Waits until every group meets a condition, and returns the groups.
    pub(crate) fn await_groups(&mut self, goal: &str, is_met: impl Fn(&GroupView) -> bool) -> Result<Vec<GroupView>> {
        self.retry_until(goal, |fleet| {
            let GroupList { groups, .. } = fleet.network.get(fleet.members[0], "/v1/groups")?;
            ensure!(groups.len() as u64 > SALE_GROUPS, "groups are missing");
            match groups.iter().find(|group| !is_met(group)) {
                Some(group) => bail!("{group:?}"),
                None => Ok(groups),
            }
        })
    }

    /// Waits until every group has a leader, only members vote, and three or more members tolerate a failure.
    pub(crate) fn await_redundancy(&mut self) -> Result<Vec<GroupView>> {
        let members = self.members.clone();
        members.iter().try_for_each(|node| self.await_ready(*node))?;
        self.await_groups(&format!("nodes {members:?} carry every group"), |group| {
            let has = |node: &u64, state| {
                let mut replicas = group.members.iter();
                replicas.any(|it| it.node_id == *node && it.state == state)
            };
            let votes = |node| members.contains(node) && (has(node, "leader") || has(node, "follower"));
            !group.members_changing
                && (members.len() < 3 || group.voters.len() >= 3)
                && group.voters.iter().all(votes)
                && group.voters.iter().any(|node| has(node, "leader"))
                && group.members.iter().all(|it| it.state != "stopped")
        })
    }
}
