//! Runs a local cluster of real node processes for the demo, the benchmark and tests. Each node listens on loopback,
//! has its own data directory, and can be killed and restarted. The nodes exit with the process that started them.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow, bail};
use onsale_cluster::components::{Net, WallClock as _};
use onsale_server::config::{Config, Founder, RaftConfig};
use onsale_tls::provision::Authorities;

use crate::load::connect::{MachineClock, Tcp};

pub mod api;
pub mod metrics;
pub mod ports;
pub mod process;
pub mod provider;

pub use api::Api;
use process::Process;
pub use process::Usage;

/// How quickly the cluster notices that a leader is gone.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum Profile {
    /// Heartbeat 250 ms, election 1.0 to 1.5 s.
    #[default]
    Default,
    /// Heartbeat 40 ms, election 150 to 250 ms.
    Fast,
}

impl Profile {
    fn apply(self, raft: &mut RaftConfig) {
        if self == Profile::Fast {
            raft.heartbeat_ms = 40;
            raft.election_min_ms = 150;
            raft.election_max_ms = 250;
        }
    }
}

#[derive(Clone, Debug)]
pub struct Settings {
    /// The executable of `onsale`.
    pub executable: PathBuf,
    pub nodes: usize,
    pub profile: Profile,
    /// The directory for the nodes' data. By default, a temporary one is used.
    pub data: Option<PathBuf>,
    /// The template for every node's configuration, to which IDs and addresses are added. `tls.directory` is the
    /// directory of the CAs, in which each node gets a subdirectory.
    pub base: Config,
}

impl Settings {
    /// Returns settings that run the nodes from the current executable.
    pub fn for_current_exe(nodes: usize, profile: Profile) -> anyhow::Result<Settings> {
        let executable = std::env::current_exe().context("cannot find the path of the onsale executable")?;
        // In a benchmark, one partner makes all the calls.
        let mut base = Config::default();
        (base.partner.calls_per_s, base.partner.reports_per_s) = (0, 0);
        Ok(Settings { executable, nodes, profile, data: None, base })
    }
}

/// A running local cluster. Dropping it kills every node at once.
pub struct LocalCluster {
    executable: PathBuf,
    nodes: Vec<Node>,
    operator_key: String,
    secret: String,
    base: Config,
    dir: PathBuf,
    /// Deletes a temporary `dir` on drop.
    _temporary: Option<tempfile::TempDir>,
}

/// Issues a node's certificates, and returns their directory. Creates the CAs if necessary.
pub fn certificates(base: &Config, node: u64) -> anyhow::Result<PathBuf> {
    let now_s = MachineClock.now_ms() / 1000;
    let authorities = if base.tls.directory.join(onsale_tls::directory::NODE_CA_FILE).exists() {
        Authorities::read(&base.tls.directory)?
    } else {
        Authorities::make(&base.tls.directory, "local", now_s)?
    };
    Ok(authorities.issue_node(node, &[], now_s)?)
}

/// One node of a local cluster, which may be stopped.
pub struct Node {
    pub id: u64,
    pub peer_address: String,
    pub partner_address: String,
    pub http_address: String,
    config: PathBuf,
    /// The log file, which accumulates across restarts.
    pub log: PathBuf,
    process: Option<Process>,
}

/// Leaves out the defaults, so that an older program is not given keys that it does not know.
fn config_text(config: &Config) -> anyhow::Result<String> {
    let mut tables = toml::Table::try_from(config)?;
    for (name, defaults) in toml::Table::try_from(Config::default())? {
        if let Some(toml::Value::Table(table)) = tables.get_mut(&name) {
            table.retain(|key, value| defaults.get(key) != Some(&*value));
        }
    }
    tables.retain(|_, table| table.as_table().is_none_or(|keys| !keys.is_empty()));
    Ok(toml::to_string(&tables)?)
}

impl LocalCluster {
    /// Starts the nodes, and blocks until all are ready.
    pub fn start(settings: Settings) -> anyhow::Result<LocalCluster> {
        let mut local = LocalCluster::launch(settings)?;
        local.wait_all_ready()?;
        Ok(local)
    }

    /// The async form of `start`.
    pub async fn start_async(settings: Settings) -> anyhow::Result<LocalCluster> {
        let mut local = LocalCluster::launch(settings)?;
        let deadline = Instant::now() + READY_WITHIN;
        for index in 0..local.nodes.len() {
            loop {
                local.check_all_alive()?;
                let address = local.nodes[index].http_address.clone();
                if api::run_blocking(move || Ok(api::is_ready(&address))).await? {
                    break;
                }
                if Instant::now() > deadline {
                    return Err(local.not_ready(index, READY_WITHIN));
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
        Ok(local)
    }

    /// Starts the nodes and a sandbox payment provider. See `Provider::start` for `fault_rate`.
    pub(crate) async fn start_with_provider(
        mut settings: Settings,
        fault_rate: f64,
    ) -> anyhow::Result<(LocalCluster, provider::RunningProvider)> {
        let provider = provider::Provider::new()?;
        provider.configure(&mut settings.base);
        let local = LocalCluster::start_async(settings).await?;
        let provider = provider.start(&local.executable, &local, fault_rate)?;
        Ok((local, provider))
    }

    fn launch(settings: Settings) -> anyhow::Result<LocalCluster> {
        let (dir, temporary) = match &settings.data {
            Some(dir) => {
                std::fs::create_dir_all(dir)
                    .with_context(|| format!("cannot create the directory {}", dir.display()))?;
                if dir.read_dir()?.next().is_some() {
                    bail!("the directory {} is not empty. Choose a new or empty directory.", dir.display());
                }
                (dir.canonicalize()?, None)
            }
            None => {
                let temporary = tempfile::Builder::new()
                    .prefix("onsale-")
                    .tempdir()
                    .context("cannot create a data directory for the nodes")?;
                (temporary.path().to_owned(), Some(temporary))
            }
        };
        let mut base = settings.base;
        settings.profile.apply(&mut base.raft);
        let mut local = LocalCluster {
            executable: settings.executable,
            nodes: Vec::new(),
            operator_key: secret(),
            secret: secret(),
            base,
            dir,
            _temporary: temporary,
        };
        for id in 1..=settings.nodes as u64 {
            local.add_node(id)?;
        }
        // The founders are the cluster's initial members, which every node's configuration lists.
        let founders: Vec<Founder> = local.nodes.iter().map(Node::founder).collect();
        for index in 0..local.nodes.len() {
            local.configure(index, &founders, String::new())?;
            local.restart(index)?;
        }
        Ok(local)
    }

    /// Starts existing nodes from their configuration files, and waits until all are ready. Their data is not deleted
    /// afterwards.
    pub fn resume(executable: PathBuf, files: &[PathBuf]) -> anyhow::Result<LocalCluster> {
        let first = files.first().context("no configuration file was given")?;
        let dir = first.parent().context("the configuration file has no parent directory")?;
        let base = Config::read(first)?;
        let mut local = LocalCluster {
            executable,
            nodes: Vec::new(),
            operator_key: base.http.operator_key.clone(),
            secret: base.cluster.secret.clone(),
            dir: dir.to_owned(),
            base,
            _temporary: None,
        };
        for file in files {
            let node = Config::read(file)?.node;
            local.nodes.push(Node {
                id: node.id,
                peer_address: node.peer_address,
                partner_address: node.partner_address,
                http_address: node.http_address,
                config: file.clone(),
                log: file.with_extension("log"),
                process: None,
            });
        }
        // Start all nodes before waiting, because each may need the others to become ready.
        for index in 0..local.nodes.len() {
            local.restart(index)?;
        }
        local.wait_all_ready()?;
        Ok(local)
    }

    /// Starts a new node that joins the cluster, and returns its index. It hosts no sales until it is promoted.
    pub fn join_one(&mut self) -> anyhow::Result<usize> {
        self.join_with(|_| {})
    }

    /// Like `join_one`, but applies `change` to the new node's configuration.
    pub fn join_with(&mut self, change: impl FnOnce(&mut Config)) -> anyhow::Result<usize> {
        let seed_address = self.nodes[0].http_address.clone();
        let id = self.nodes.iter().map(|node| node.id).max().unwrap_or(0) + 1;
        self.add_node(id)?;
        let index = self.nodes.len() - 1;
        self.configure(index, &[], seed_address)?;
        self.reconfigure(index, change)?;
        self.restart(index)?;
        self.wait_ready(index, READY_WITHIN)?;
        Ok(index)
    }

    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    pub fn index_of(&self, id: u64) -> Option<usize> {
        self.nodes.iter().position(|node| node.id == id)
    }

    pub fn operator_key(&self) -> &str {
        &self.operator_key
    }

    pub fn directory(&self) -> &Path {
        &self.dir
    }

    /// Returns a client for the nodes' HTTP API.
    pub fn api(&self) -> Api {
        let addresses = self.nodes.iter().map(|node| node.http_address.clone());
        Api::new(addresses.collect(), &self.operator_key)
    }

    pub fn partner_addresses(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.partner_address.clone()).collect()
    }

    /// Starts to build a partner's client for all nodes.
    pub(crate) fn partner_client(&self, key: &str) -> anyhow::Result<onsale_client::Builder> {
        use crate::load::connect::{Bearer, builder, channels};

        let channels = channels(&self.net()?, &self.partner_addresses())?;
        Ok(builder(channels, &Bearer::new(key)?))
    }

    /// Kills a node with SIGKILL, so that it can neither flush nor notify its peers.
    pub fn kill(&mut self, index: usize) {
        if let Some(process) = self.nodes[index].process.take() {
            process.kill();
        }
    }

    /// Sends SIGTERM, and waits for a clean shutdown.
    pub fn terminate(&mut self, index: usize, timeout: Duration) -> anyhow::Result<()> {
        let Some(process) = self.nodes[index].process.take() else {
            return Ok(());
        };
        let id = self.nodes[index].id;
        match process.terminate(timeout)? {
            Some(status) if status.success() && !self.has_panicked(index)? => Ok(()),
            Some(status) => bail!("node {id} exited with {status}{}", self.log_tail(index)),
            None => bail!("node {id} did not stop within {} s", timeout.as_secs()),
        }
    }

    /// Starts a node's process without waiting for it to become ready.
    pub fn restart(&mut self, index: usize) -> anyhow::Result<()> {
        let node = &mut self.nodes[index];
        let process = Process::start(&self.executable, &node.config, &node.log)
            .with_context(|| format!("cannot start {}", self.executable.display()))?;
        node.process = Some(process);
        Ok(())
    }

    pub fn is_running(&self, index: usize) -> bool {
        self.nodes[index].process.is_some()
    }

    /// Fails if the node's process has exited.
    pub fn check_alive(&mut self, index: usize) -> anyhow::Result<()> {
        let id = self.nodes[index].id;
        let Some(process) = &mut self.nodes[index].process else {
            bail!("node {id} is not running");
        };
        if let Some(status) = process.try_wait()? {
            bail!("node {id} exited with {status}{}", self.log_tail(index));
        }
        Ok(())
    }

    /// A founder cannot become ready while another is down, so the node that exited is the one to report.
    fn check_all_alive(&mut self) -> anyhow::Result<()> {
        (0..self.nodes.len()).try_for_each(|index| self.check_alive(index))
    }

    fn wait_all_ready(&mut self) -> anyhow::Result<()> {
        for index in 0..self.nodes.len() {
            let deadline = Instant::now() + READY_WITHIN;
            while !self.is_ready(index)? {
                self.check_all_alive()?;
                if Instant::now() > deadline {
                    return Err(self.not_ready(index, READY_WITHIN));
                }
                std::thread::sleep(POLL_INTERVAL);
            }
        }
        Ok(())
    }

    /// Returns whether the node reports that it is ready. Fails if its process has exited.
    pub fn is_ready(&mut self, index: usize) -> anyhow::Result<bool> {
        self.check_alive(index)?;
        Ok(api::is_ready(&self.nodes[index].http_address))
    }

    pub fn wait_ready(&mut self, index: usize, timeout: Duration) -> anyhow::Result<()> {
        let deadline = Instant::now() + timeout;
        while !self.is_ready(index)? {
            if Instant::now() > deadline {
                return Err(self.not_ready(index, timeout));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    fn not_ready(&self, index: usize, timeout: Duration) -> anyhow::Error {
        anyhow!("node {} was not ready within {} s{}", self.nodes[index].id, timeout.as_secs(), self.log_tail(index))
    }

    /// Returns each node's CPU time and memory, which are zero for a stopped node.
    pub fn usage(&self) -> Vec<Usage> {
        let usage = |process: &Process| process.usage().unwrap_or_default();
        self.nodes.iter().map(|node| node.process.as_ref().map(usage).unwrap_or_default()).collect()
    }

    pub(crate) fn cpu(&self) -> Duration {
        self.usage().iter().map(|usage| usage.cpu).sum()
    }

    fn add_node(&mut self, id: u64) -> anyhow::Result<()> {
        // Nodes that are not running have not bound their ports, so those ports look free and must be excluded.
        let uses_port = |node: &Node, port: u16| {
            let suffix = format!(":{port}");
            [&node.peer_address, &node.partner_address, &node.http_address]
                .iter()
                .any(|address| address.ends_with(&suffix))
        };
        let is_taken = |port| self.nodes.iter().any(|node| uses_port(node, port));
        let [peer, partner, http] = ports::reserve(is_taken).context("no free port on loopback")?;
        self.nodes.push(Node {
            id,
            peer_address: format!("127.0.0.1:{peer}"),
            partner_address: format!("127.0.0.1:{partner}"),
            http_address: format!("127.0.0.1:{http}"),
            config: self.dir.join(format!("node-{id}.toml")),
            log: self.dir.join(format!("node-{id}.log")),
            process: None,
        });
        Ok(())
    }

    /// Writes a node's configuration. It either founds the cluster with `founders`, or joins the node at the address
    /// `join`.
    fn configure(&self, index: usize, founders: &[Founder], join: String) -> anyhow::Result<()> {
        let node = &self.nodes[index];
        let mut config = self.base.clone();
        config.node.id = node.id;
        // The nodes share one disk and have no supervisor, so a long disk stall must not make them all exit.
        config.log.sync_max_ms = config.log.sync_max_ms.max(SYNC_MAX_MS);
        config.node.data_dir = self.dir.join(format!("node-{}", node.id));
        config.node.peer_address.clone_from(&node.peer_address);
        config.node.partner_address = node.partner_address.clone();
        config.node.http_address.clone_from(&node.http_address);
        if config.tls.is_on() {
            config.tls.directory = certificates(&self.base, node.id)?;
        }
        config.cluster.founders = founders.to_vec();
        config.cluster.join = join;
        config.cluster.secret.clone_from(&self.secret);
        config.http.operator_key.clone_from(&self.operator_key);
        let text = config_text(&config).context("cannot write the configuration")?;
        std::fs::write(&node.config, text).with_context(|| format!("cannot write {}", node.config.display()))
    }

    /// Changes a node's configuration file. The change takes effect at the next start.
    pub fn reconfigure(&self, index: usize, change: impl FnOnce(&mut Config)) -> anyhow::Result<()> {
        let file = &self.nodes[index].config;
        let mut config = Config::read(file)?;
        change(&mut config);
        std::fs::write(file, config_text(&config)?).with_context(|| format!("cannot write {}", file.display()))
    }

    /// Returns the network for partner clients, which uses TLS if the nodes do.
    pub fn net(&self) -> anyhow::Result<Arc<dyn Net>> {
        if !self.base.tls.is_on() {
            return Ok(Arc::new(Tcp));
        }
        let ca_cert = self.base.tls.directory.join(onsale_tls::directory::NODE_CA_FILE);
        Ok(Arc::new(onsale_tls::Client::new(Arc::new(Tcp), &ca_cert, None)?))
    }

    /// Searches the node's log for a panic, because a panicking thread does not end the process.
    fn has_panicked(&self, index: usize) -> anyhow::Result<bool> {
        let log = std::fs::read_to_string(&self.nodes[index].log)?;
        Ok(log.contains("panicked at"))
    }

    /// Formats the end of a node's log for an error message.
    fn log_tail(&self, index: usize) -> String {
        let log = &self.nodes[index].log;
        let Ok(text) = std::fs::read_to_string(log) else {
            return String::new();
        };
        let lines: Vec<&str> = text.lines().rev().take(LOG_TAIL_LINES).collect();
        let tail: String = lines.iter().rev().flat_map(|line| ["\n  ", *line]).collect();
        format!("; last lines of {}:{tail}", log.display())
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

impl Drop for LocalCluster {
    fn drop(&mut self) {
        for index in 0..self.nodes.len() {
            // A failing test deletes the nodes' directory, so print their logs first.
            if std::thread::panicking() {
                let id = self.nodes[index].id;
                let state = match &mut self.nodes[index].process {
                    None => "is not running".to_owned(),
                    Some(process) => match process.try_wait() {
                        Ok(None) => "runs".to_owned(),
                        Ok(Some(status)) => format!("exited with {status}"),
                        Err(error) => error.to_string(),
                    },
                };
                eprintln!("node {id} {state}{}", self.log_tail(index));
            }
            self.kill(index);
        }
    }
}

/// The lowest value that local nodes get for `log.sync_max_ms`, the longest disk sync that a node tolerates.
const SYNC_MAX_MS: u64 = 20_000;
const LOG_TAIL_LINES: usize = 12;
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Recovery of a long log may take a while on a busy machine.
pub(crate) const READY_WITHIN: Duration = Duration::from_secs(60);

/// Returns 32 random hexadecimal digits.
pub(crate) fn secret() -> String {
    use rand::Rng as _;
    let mut rng: rand::rngs::StdRng = rand::make_rng();
    format!("{:016x}{:016x}", rng.next_u64(), rng.next_u64())
}

#[cfg(test)]
mod tests;
