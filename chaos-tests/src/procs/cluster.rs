//! Starts, stops and monitors a cluster of node processes. Each node gets its own network namespace, disk and resource
//! limits, where the machine supports them.
//!
//! A parameter named `at` is a node's index, which is its ID minus one.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::sync::Arc;
use std::time::{Duration, Instant};

use onsale_map::level;
use onsale_server::config::{Config, Founder};
use onsale_tools::local::api::{self, Api};
use onsale_tools::local::ports;
use rand::Rng as _;
use rand::rngs::StdRng;
use toml::{Table, Value};

use super::disk::Disk;
use super::facility::Facilities;
use super::leftovers::{CleanupList, Leftover};
use super::limits::Limits;
use super::namespace::NamespaceGuard;
use super::network::Network;
use super::process::{LaunchOptions, Process};
use super::proxy::Proxy;
use super::{BoxError, box_error};

/// The configuration of a cluster.
#[derive(Clone, Debug)]
pub struct Plan {
    pub nodes: usize,
    /// The program under test.
    pub binary: PathBuf,
    /// An older version, for tests of upgrades and mixed versions.
    pub second_binary: Option<PathBuf>,
    /// The directory for disks and logs.
    pub work_dir: PathBuf,
    pub disk_mib: u64,
    /// Whether the nodes run under libfaketime, so that their wall clocks can be shifted.
    pub fake_clocks: bool,
    /// Whether to use a 40 ms heartbeat and an election timeout of 150 to 250 ms instead of the defaults.
    pub fast: bool,
    pub sale_groups: u32,
    pub bootstrap: Bootstrap,
}

/// How a cluster is first formed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bootstrap {
    /// All nodes are founders.
    Together,
    /// The first node starts alone, as with plain `serve`. The others must join.
    Alone,
    /// All nodes are founders and run the second binary. A cluster that the current version creates never accepts older
    /// versions.
    BySecondBinary,
}

pub struct Cluster {
    // The drop order matters: stop the nodes, leave the buyers' namespace, and finally run the clean-up list.
    pub nodes: Vec<Node>,
    _namespace: Option<NamespaceGuard>,
    pub network: Option<Network>,
    pub plan: Plan,
    facilities: Facilities,
    dir: PathBuf,
    operator_key: String,
    secret: String,
    cleanup: Arc<CleanupList>,
}

pub struct Node {
    pub id: u64,
    peer_address: String,
    partner_address: String,
    pub http_address: String,
    /// A proxy between the buyers and the node, used if namespaces are unavailable.
    pub proxy: Option<Proxy>,
    pub disk: Option<Disk>,
    pub limits: Limits,
    pub binary: PathBuf,
    dir: PathBuf,
    /// The length of the node's log when `binary` was installed.
    log_offset: usize,
    process: Option<Process>,
}

const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Recovery on a busy machine may take a while.
pub(crate) const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// A killed process exits within this time, unless it is blocked on a frozen disk.
const KILL_TIMEOUT: Duration = Duration::from_secs(20);

impl Cluster {
    /// Starts the nodes and waits until all are ready. Moves the calling thread into the buyers' network namespace.
    pub fn start(plan: Plan, facilities: &Facilities) -> Result<Cluster, BoxError> {
        let cleanup = CleanupList::open()?;
        let dir = plan.work_dir.join(cleanup.name());
        cleanup.record(Leftover::Directory(dir.clone()))?;
        std::fs::create_dir_all(&dir)?;
        let (mut network, mut guard) = (None, None);
        if facilities.has_namespaces() {
            let created = Network::create(&cleanup)?;
            guard = Some(created.enter_clients()?);
            network = Some(created);
        }
        let mut cluster = Cluster {
            nodes: Vec::new(),
            _namespace: guard,
            network,
            facilities: facilities.clone(),
            dir,
            operator_key: secret(),
            secret: secret(),
            cleanup,
            plan,
        };
        let founder_count = match cluster.plan.bootstrap {
            Bootstrap::Alone => 1,
            Bootstrap::Together | Bootstrap::BySecondBinary => cluster.plan.nodes,
        };
        for _ in 0..founder_count {
            cluster.add_node_resources()?;
        }
        let founders: Vec<Founder> = match cluster.plan.bootstrap {
            Bootstrap::Alone => Vec::new(),
            Bootstrap::Together | Bootstrap::BySecondBinary => cluster.nodes.iter().map(Node::founder).collect(),
        };
        let binary = match cluster.plan.bootstrap {
            Bootstrap::BySecondBinary => cluster.plan.second_binary.clone(),
            Bootstrap::Together | Bootstrap::Alone => Some(cluster.plan.binary.clone()),
        };
        let binary = binary.ok_or_else(|| box_error("there is no second binary"))?;
        for at in 0..cluster.nodes.len() {
            cluster.install(at, &binary);
            cluster.configure(at, &founders, "")?;
            cluster.launch(at)?;
        }
        cluster.wait_ready(READY_TIMEOUT)?;
        Ok(cluster)
    }

    /// Starts a new node that joins the cluster, and returns its index.
    pub fn join(&mut self) -> Result<usize, BoxError> {
        let contact = self.ready_node()?;
        let contact = self.nodes[contact].http_address.clone();
        let at = self.add_node_resources()?;
        self.configure(at, &[], &contact)?;
        self.launch(at)?;
        self.wait_one_ready(at, READY_TIMEOUT)?;
        Ok(at)
    }

    /// Creates the next node's disk, addresses and limits without starting it, and returns its index.
    fn add_node_resources(&mut self) -> Result<usize, BoxError> {
        let at = self.nodes.len();
        let id = at as u64 + 1;
        let dir = self.dir.join(format!("n{id}"));
        let mut disk = None;
        if self.facilities.disks {
            disk = Some(Disk::create(&self.cleanup, &dir, self.plan.disk_mib)?);
        } else {
            std::fs::create_dir_all(&dir)?;
        }
        let (host, [peer, partner, http]) = match &mut self.network {
            Some(network) => (network.add_node()?.to_string(), [7300, 7100, 7200]),
            None => ("127.0.0.1".to_owned(), self.free_ports()?),
        };
        let partner_address = format!("{host}:{partner}");
        let proxy = match &self.network {
            Some(_) => None,
            None => Some(Proxy::start(&partner_address)?),
        };
        self.nodes.push(Node {
            id,
            peer_address: format!("{host}:{peer}"),
            partner_address,
            http_address: format!("{host}:{http}"),
            proxy,
            disk,
            limits: Limits::create(&self.cleanup, id, &self.facilities.controllers)?,
            binary: self.plan.binary.clone(),
            dir,
            log_offset: 0,
            process: None,
        });
        self.shift_clock(at, "+0")?;
        Ok(at)
    }

    /// Returns loopback ports that no node is configured to use, including nodes that are temporarily down.
    fn free_ports(&self) -> Result<[u16; 3], BoxError> {
        let is_taken = |port: u16| {
            let suffix = format!(":{port}");
            let mut nodes = self.nodes.iter();
            nodes.any(|node| {
                let addresses = [&node.peer_address, &node.partner_address, &node.http_address];
                addresses.iter().any(|address| address.ends_with(&suffix))
            })
        };
        ports::reserve(is_taken).map_err(|error| box_error(format!("no free port on loopback: {error}")))
    }

    fn configure(&self, at: usize, founders: &[Founder], join: &str) -> Result<(), BoxError> {
        let node = &self.nodes[at];
        let mut config = Config::default();
        config.node.id = node.id;
        config.node.data_dir = node.dir.join("data");
        config.node.peer_address.clone_from(&node.peer_address);
        config.node.partner_address = node.partner_address.clone();
        config.node.http_address.clone_from(&node.http_address);
        config.cluster.founders = founders.to_vec();
        config.cluster.join = join.to_owned();
        config.cluster.secret.clone_from(&self.secret);
        config.cluster.sale_groups = self.plan.sale_groups;
        config.cluster.replicas = match self.plan.nodes {
            0..=4 => 3,
            _ => 5,
        };
        config.http.operator_key.clone_from(&self.operator_key);
        // Nodes in network namespaces have addresses that are not on loopback.
        config.tls.allow_plaintext = self.network.is_some() && !predates_required_tls(&node.binary);
        // Small segments are created and deleted even in a short run.
        config.log.segment_mib = SEGMENT_MIB;
        config.raft.entry_bytes_max = ENTRY_BYTES_MAX;
        config.index.cache_mib = 8;
        if self.plan.fast {
            config.raft.heartbeat_ms = 40;
            config.raft.election_min_ms = 150;
            config.raft.election_max_ms = 250;
        }
        let text = toml_of(&config)?;
        std::fs::write(self.file(at, "toml"), text)?;
        Ok(())
    }

    /// Sets the binary that a node runs from its next start.
    pub fn install(&mut self, at: usize, binary: &Path) {
        self.nodes[at].log_offset = self.log_of(at).len();
        self.nodes[at].binary = binary.to_owned();
    }

    /// Starts a node's process without waiting for it to be ready.
    pub(crate) fn launch(&mut self, at: usize) -> Result<(), BoxError> {
        let (config, log) = (self.file(at, "toml"), self.file(at, "log"));
        let mut environment = Vec::new();
        if let (true, Some(library)) = (self.plan.fake_clocks, &self.facilities.fake_time) {
            let set = |name: &str, value: String| (name.to_owned(), value);
            let wall = self.file(at, "wall").to_string_lossy().into_owned();
            environment.extend([
                set("LD_PRELOAD", library.to_string_lossy().into_owned()),
                set("FAKETIME_TIMESTAMP_FILE", wall),
                set("FAKETIME_NO_CACHE", "1".to_owned()),
                set("FAKETIME_DONT_FAKE_MONOTONIC", "1".to_owned()),
            ]);
        }
        let node = &self.nodes[at];
        let network = self.network.as_ref();
        let options = LaunchOptions {
            program: &node.binary,
            config: &config,
            log: &log,
            namespace: network.map(|network| network.node(at).descriptor()),
            limits: &node.limits,
            environment: &environment,
        };
        let process = Process::start(&self.cleanup, &options);
        let process = process.map_err(|error| box_error(format!("{}: {error}", node.binary.display())))?;
        self.nodes[at].process = Some(process);
        Ok(())
    }

    /// Shifts a node's wall clock by an offset in seconds, such as `+7200` or `-7200`.
    pub(crate) fn shift_clock(&self, at: usize, offset: &str) -> Result<(), BoxError> {
        // libfaketime rereads the file on every clock call. Renaming ensures that it never sees a half-written one.
        let (wall, draft) = (self.file(at, "wall"), self.file(at, "draft"));
        std::fs::write(&draft, format!("{offset}\n"))?;
        std::fs::rename(draft, wall)?;
        Ok(())
    }

    pub fn kill(&mut self, at: usize) -> Result<(), BoxError> {
        if let Some(process) = &self.nodes[at].process {
            process.kill();
        }
        self.reap(at)
    }

    /// Kills several nodes as nearly simultaneously as possible, and waits for them to exit.
    pub(crate) fn kill_all_of(&mut self, nodes: &[usize]) -> Result<(), BoxError> {
        self.send_kill(nodes);
        self.reap_all(nodes)
    }

    pub(crate) fn send_kill(&self, nodes: &[usize]) {
        for at in nodes {
            self.signal(*at, libc::SIGKILL);
        }
    }

    /// Waits for killed processes to exit.
    pub(crate) fn reap_all(&mut self, nodes: &[usize]) -> Result<(), BoxError> {
        nodes.iter().try_for_each(|at| self.reap(*at))
    }

    fn reap(&mut self, at: usize) -> Result<(), BoxError> {
        if let Some(mut process) = self.nodes[at].process.take()
            && process.wait(KILL_TIMEOUT)?.is_none()
        {
            return Err(box_error(format!("node {} cannot be killed", at + 1)));
        }
        Ok(())
    }

    pub(crate) fn signal(&self, at: usize, signal: libc::c_int) {
        if let Some(process) = &self.nodes[at].process {
            process.signal(signal);
        }
    }

    /// Sends SIGTERM, and fails unless the node shuts down cleanly.
    pub(crate) fn terminate(&mut self, at: usize, timeout: Duration) -> Result<(), BoxError> {
        let Some(mut process) = self.nodes[at].process.take() else {
            return Ok(());
        };
        process.signal(libc::SIGTERM);
        match process.wait(timeout)? {
            Some(status) if status.success() && !self.has_panicked(at) => Ok(()),
            Some(status) => {
                Err(box_error(format!("node {} ended with {status} after SIGTERM{}", at + 1, self.log_tail(at))))
            }
            None => {
                process.kill();
                Err(box_error(format!("node {} does not end", at + 1)))
            }
        }
    }

    /// Returns the exit status if a node has exited. The node then no longer counts as running.
    pub(crate) fn exit_status(&mut self, at: usize) -> Result<Option<ExitStatus>, BoxError> {
        let Some(process) = &mut self.nodes[at].process else {
            return Ok(None);
        };
        let status = process.try_wait()?;
        if status.is_some() {
            self.nodes[at].process = None;
        }
        Ok(status)
    }

    pub(crate) fn is_running(&self, at: usize) -> bool {
        self.nodes[at].process.is_some()
    }

    pub(crate) fn running(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|at| self.is_running(*at)).collect()
    }

    /// Waits until every running node is ready. Fails if one exits.
    pub(crate) fn wait_ready(&mut self, timeout: Duration) -> Result<(), BoxError> {
        let deadline = Instant::now() + timeout;
        self.running()
            .into_iter()
            .try_for_each(|at| self.wait_one_ready(at, deadline.saturating_duration_since(Instant::now())))
    }

    pub(crate) fn wait_one_ready(&mut self, at: usize, timeout: Duration) -> Result<(), BoxError> {
        let (id, deadline) = (at + 1, Instant::now() + timeout);
        loop {
            if let Some(status) = self.exit_status(at)? {
                let tail = self.log_tail(at);
                return Err(box_error(format!("node {id} ended with {status}{tail}")));
            }
            if api::is_ready(&self.nodes[at].http_address) {
                return Ok(());
            }
            if Instant::now() > deadline {
                let (seconds, tail) = (timeout.as_secs(), self.log_tail(at));
                return Err(format!("node {id} is not ready after {seconds} s{tail}").into());
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    fn ready_node(&self) -> Result<usize, BoxError> {
        let mut running = self.running().into_iter();
        let found = running.find(|at| api::is_ready(&self.nodes[*at].http_address));
        found.ok_or_else(|| box_error("no node is ready"))
    }

    /// Returns an HTTP API client that uses only the given nodes.
    pub(crate) fn api_of(&self, nodes: &[usize]) -> Api {
        let addresses = nodes.iter().map(|at| self.nodes[*at].http_address.clone()).collect();
        Api::new(addresses, &self.operator_key)
    }

    pub fn api(&self) -> Api {
        self.api_of(&self.running())
    }

    /// Returns the address at which buyers reach each node.
    pub(crate) fn partner_addresses(&self) -> Vec<String> {
        let address = |node: &Node| match &node.proxy {
            Some(proxy) => proxy.address().to_owned(),
            None => node.partner_address.clone(),
        };
        self.nodes.iter().map(address).collect()
    }

    pub fn network(&mut self) -> Result<&mut Network, BoxError> {
        let network = self.network.as_mut();
        network.ok_or_else(|| box_error("there are no namespaces"))
    }

    pub fn disk(&mut self, at: usize) -> Result<&mut Disk, BoxError> {
        let disk = self.nodes[at].disk.as_mut();
        disk.ok_or_else(|| box_error("there is no disk"))
    }

    pub(crate) fn data_dir(&self, at: usize) -> PathBuf {
        self.nodes[at].dir.join("data")
    }

    pub(crate) fn log_of(&self, at: usize) -> String {
        std::fs::read_to_string(self.file(at, "log")).unwrap_or_default()
    }

    /// Returns what a node has logged since its present binary was installed.
    pub(crate) fn log_of_binary(&self, at: usize) -> String {
        let log = self.log_of(at);
        log.get(self.nodes[at].log_offset..).unwrap_or_default().to_owned()
    }

    fn file(&self, at: usize, extension: &str) -> PathBuf {
        self.dir.join(format!("node-{}.{extension}", at + 1))
    }

    /// Checks the log, because a panicking thread does not end the process. Panics of the older binary are ignored.
    fn has_panicked(&self, at: usize) -> bool {
        self.nodes[at].binary == self.plan.binary && self.log_of_binary(at).contains("panicked at")
    }

    fn log_tail(&self, at: usize) -> String {
        let log = self.log_of(at);
        let lines: Vec<&str> = log.lines().collect();
        let tail_start = lines.len().saturating_sub(8);
        // Also include panics, which may come long before the errors that they cause in other tasks. Rust prints the
        // message on the line after "panicked at", so both lines are kept.
        let panics = |at: &usize| lines[at.saturating_sub(1)..=*at].iter().any(|line| line.contains("panicked at"));
        let shown = (0..tail_start).filter(panics).chain(tail_start..lines.len());
        let lines: Vec<&str> = shown.map(|at| lines[at]).collect();
        format!("; the end of its log:\n  {}", lines.join("\n  "))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for node in &mut self.nodes {
            if let Some(disk) = &mut node.disk {
                // A process that is blocked on a frozen disk cannot be killed.
                let _ = disk.thaw();
            }
        }
        let all: Vec<usize> = (0..self.nodes.len()).collect();
        if let Err(error) = self.kill_all_of(&all) {
            eprintln!("procs: {error}");
        }
    }
}

impl Node {
    fn founder(&self) -> Founder {
        Founder {
            id: self.id,
            peer_address: self.peer_address.clone(),
            partner_address: self.partner_address.clone(),
            http_address: self.http_address.clone(),
        }
    }
}

const SEGMENT_MIB: u64 = 1;
const ENTRY_BYTES_MAX: usize = 256 << 10;

/// Returns the default directory for disks: shared memory if it has enough space, otherwise the temporary directory.
pub fn default_work_dir() -> PathBuf {
    let memory = PathBuf::from("/dev/shm");
    let free = rustix::fs::statvfs(&memory).map_or(0, |stats| stats.f_bavail * stats.f_frsize);
    if free >= MEMORY_BYTES_MIN { memory } else { std::env::temp_dir() }
}

/// Enough space for five disks.
const MEMORY_BYTES_MIN: u64 = 2 << 30;

/// Serialises only the values that differ from the defaults, because an older binary does not know every key.
fn toml_of(config: &Config) -> Result<String, BoxError> {
    let mut table = Table::try_from(config)?;
    remove_defaults(&mut table, &Table::try_from(Config::default())?);
    Ok(toml::to_string(&table)?)
}

fn remove_defaults(table: &mut Table, defaults: &Table) {
    table.retain(|name, value| match (value, defaults.get(name)) {
        (Value::Table(table), Some(Value::Table(defaults))) => {
            remove_defaults(table, defaults);
            !table.is_empty()
        }
        (value, defaults) => defaults != Some(value),
    });
}

/// Returns whether a program is older than the first release that needs `tls.allow_plaintext` without TLS. It refuses
/// that setting, and a cluster that it has founded does not need it after an upgrade.
fn predates_required_tls(binary: &Path) -> bool {
    let numbers = |version: &str| -> Vec<u32> { version.split('.').map_while(|it| it.parse().ok()).collect() };
    let output = Command::new(binary).arg("--version").output().map(|it| it.stdout).unwrap_or_default();
    let output = String::from_utf8_lossy(&output);
    let version = output.split_whitespace().nth(1);
    version.is_some_and(|it| numbers(it) < numbers(level::first_release(level::KEPT_DEFAULTS)))
}

/// Returns 32 random hexadecimal digits.
fn secret() -> String {
    let mut rng: StdRng = rand::make_rng();
    format!("{:016x}{:016x}", rng.next_u64(), rng.next_u64())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn config_omits_defaults_and_round_trips() {
        assert_eq!(toml_of(&Config::default()).unwrap(), "");
        let mut config = Config::default();
        config.node.id = 7;
        config.raft.election_max_ms = 250;
        let text = toml_of(&config).unwrap();
        assert_eq!(text, "[node]\nid = 7\n\n[raft]\nelection_max_ms = 250\n");
        let parsed: Config = toml::from_str(&text).unwrap();
        assert_eq!(Table::try_from(parsed), Table::try_from(config));
    }
}
