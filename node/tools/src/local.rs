//! Local clusters of real node processes for the demo, the benchmark and tests: starts them on
//! loopback with a folder each, watches over them, kills and restarts them. They end with the
//! process that started them. It decides nothing about what is sold.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};

use cluster::components::{Net, WallClock as _};
use onsale::config::{Config, Founder, RaftConfig};
use tls::making::Authorities;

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

/// What a local cluster is started with.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The executable of `onsale`.
    pub executable: PathBuf,
    pub nodes: usize,
    pub profile: Profile,
    /// Where the nodes keep their data; a folder that is removed at the end when absent.
    pub data: Option<PathBuf>,
    /// The base of every node's configuration; identity and addresses are filled in. `tls.folder` is that of the
    /// authorities: each node gets its own in there.
    pub base: Config,
}

impl Settings {
    /// This very program.
    pub fn of_this_program(nodes: usize, profile: Profile) -> anyhow::Result<Settings> {
        let executable =
            std::env::current_exe().context("cannot find the path of the onsale executable")?;
        Ok(Settings {
            executable,
            nodes,
            profile,
            data: None,
            base: Config::default(),
        })
    }
}

/// A running local cluster. Dropping it kills every node at once.
pub struct Local {
    executable: PathBuf,
    nodes: Vec<Node>,
    operator_key: String,
    secret: String,
    base: Config,
    folder: PathBuf,
    /// Removes the folder at the end, when nobody named one.
    _temporary: Option<tempfile::TempDir>,
}

/// The folder of a node's certificates.
pub fn certificates(base: &Config, node: u64) -> anyhow::Result<PathBuf> {
    let now_s = MachineClock.now_ms() / 1000;
    let authorities = match base.tls.folder.join(tls::folder::NODES).exists() {
        true => Authorities::read(&base.tls.folder)?,
        false => Authorities::make(&base.tls.folder, "local", now_s)?,
    };
    Ok(authorities.node(node, &[], now_s)?)
}

/// One node of it, running or not.
pub struct Node {
    pub id: u64,
    pub peer_address: String,
    pub partner_address: String,
    pub http_address: String,
    config: PathBuf,
    /// What its process says, from all its starts.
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

impl Local {
    /// Starts the nodes and waits, blocking, until each says that it is ready.
    pub fn start(settings: Settings) -> anyhow::Result<Local> {
        let mut local = Local::launch(settings)?;
        local.wait_all_ready()?;
        Ok(local)
    }

    /// Starts the nodes and waits until each says that it is ready. To be awaited on a thread that
    /// lives as long as the cluster.
    pub async fn started(settings: Settings) -> anyhow::Result<Local> {
        let mut local = Local::launch(settings)?;
        let until = Instant::now() + READY_WITHIN;
        for index in 0..local.nodes.len() {
            loop {
                local.check_all_alive()?;
                let address = local.nodes[index].http_address.clone();
                if api::off(move || Ok(api::is_ready(&address))).await? {
                    break;
                }
                if Instant::now() > until {
                    return Err(local.not_ready(index, READY_WITHIN));
                }
                tokio::time::sleep(LOOK_EVERY).await;
            }
        }
        Ok(local)
    }

    fn launch(settings: Settings) -> anyhow::Result<Local> {
        let (folder, temporary) = match &settings.data {
            Some(folder) => {
                std::fs::create_dir_all(folder)
                    .with_context(|| format!("cannot create the directory {}", folder.display()))?;
                if folder.read_dir()?.next().is_some() {
                    bail!(
                        "the directory {} is not empty. Choose a new or empty directory.",
                        folder.display()
                    );
                }
                (folder.canonicalize()?, None)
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
        let mut local = Local {
            executable: settings.executable,
            nodes: Vec::new(),
            operator_key: secret(),
            secret: secret(),
            base,
            folder,
            _temporary: temporary,
        };
        for id in 1..=settings.nodes as u64 {
            local.prepare(id)?;
        }
        let founders: Vec<Founder> = local.nodes.iter().map(Node::founder).collect();
        for index in 0..local.nodes.len() {
            local.configure(index, &founders, String::new())?;
            local.restart(index)?;
        }
        Ok(local)
    }

    /// Starts nodes that were set up before, each from its own configuration file, and waits until all are
    /// ready. Folders and files stay where they are when the nodes end.
    pub fn resume(executable: PathBuf, files: &[PathBuf]) -> anyhow::Result<Local> {
        let first = files.first().context("no configuration file was given")?;
        let folder = first
            .parent()
            .context("the configuration file has no parent directory")?;
        let base = Config::read(first)?;
        let mut local = Local {
            executable,
            nodes: Vec::new(),
            operator_key: base.http.operator_key.clone(),
            secret: base.cluster.secret.clone(),
            folder: folder.to_owned(),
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
        // All at once: a node may wait for the others.
        for index in 0..local.nodes.len() {
            local.restart(index)?;
        }
        local.wait_all_ready()?;
        Ok(local)
    }

    /// Starts one more node that asks to be taken into the cluster; it carries nothing until it is
    /// promoted. Its index.
    pub fn join_one(&mut self) -> anyhow::Result<usize> {
        self.join_with(|_| {})
    }

    /// Does the same with a configuration of the node's own.
    pub fn join_with(&mut self, change: impl FnOnce(&mut Config)) -> anyhow::Result<usize> {
        let through = self.nodes[0].http_address.clone();
        let id = self.nodes.iter().map(|node| node.id).max().unwrap_or(0) + 1;
        self.prepare(id)?;
        let index = self.nodes.len() - 1;
        self.configure(index, &[], through)?;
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

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// The cluster API of all nodes.
    pub fn api(&self) -> Api {
        let addresses = self
            .nodes
            .iter()
            .map(|node| node.http_address.clone())
            .collect();
        Api::new(addresses, &self.operator_key)
    }

    pub fn partner_addresses(&self) -> Vec<String> {
        self.nodes
            .iter()
            .map(|node| node.partner_address.clone())
            .collect()
    }

    /// `kill -9`: nothing is flushed, nobody is told.
    pub fn kill(&mut self, index: usize) {
        if let Some(process) = self.nodes[index].process.take() {
            process.kill();
        }
    }

    /// SIGTERM, then waits until the node has left in good order.
    pub fn terminate(&mut self, index: usize, within: Duration) -> anyhow::Result<()> {
        let Some(process) = self.nodes[index].process.take() else {
            return Ok(());
        };
        let id = self.nodes[index].id;
        match process.terminate(within)? {
            Some(status) if status.success() && !self.has_panicked(index)? => Ok(()),
            Some(status) => bail!("node {id} exited with {status}{}", self.last_words(index)),
            None => bail!("node {id} did not stop within {} s", within.as_secs()),
        }
    }

    /// Starts the node's process on its folder; it is not yet ready.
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

    /// An error when the node's process has ended.
    pub fn check_alive(&mut self, index: usize) -> anyhow::Result<()> {
        let id = self.nodes[index].id;
        let Some(process) = &mut self.nodes[index].process else {
            bail!("node {id} is not running");
        };
        if let Some(status) = process.ended()? {
            bail!("node {id} exited with {status}{}", self.last_words(index));
        }
        Ok(())
    }

    /// A founder is not ready while another is missing, so the one that ended has the cause.
    fn check_all_alive(&mut self) -> anyhow::Result<()> {
        (0..self.nodes.len()).try_for_each(|index| self.check_alive(index))
    }

    fn wait_all_ready(&mut self) -> anyhow::Result<()> {
        for index in 0..self.nodes.len() {
            let until = Instant::now() + READY_WITHIN;
            while !self.is_ready(index)? {
                self.check_all_alive()?;
                if Instant::now() > until {
                    return Err(self.not_ready(index, READY_WITHIN));
                }
                std::thread::sleep(LOOK_EVERY);
            }
        }
        Ok(())
    }

    /// Whether the node answers that it is ready. An error when its process has ended.
    pub fn is_ready(&mut self, index: usize) -> anyhow::Result<bool> {
        self.check_alive(index)?;
        Ok(api::is_ready(&self.nodes[index].http_address))
    }

    pub fn wait_ready(&mut self, index: usize, within: Duration) -> anyhow::Result<()> {
        let until = Instant::now() + within;
        while !self.is_ready(index)? {
            if Instant::now() > until {
                return Err(self.not_ready(index, within));
            }
            std::thread::sleep(LOOK_EVERY);
        }
        Ok(())
    }

    fn not_ready(&self, index: usize, within: Duration) -> anyhow::Error {
        anyhow::anyhow!(
            "node {} was not ready within {} s{}",
            self.nodes[index].id,
            within.as_secs(),
            self.last_words(index)
        )
    }

    /// CPU time and memory of each node's process; zero of one that is not running.
    pub fn usage(&self) -> Vec<Usage> {
        self.nodes
            .iter()
            .map(|node| match &node.process {
                Some(process) => process.usage().unwrap_or_default(),
                None => Usage::default(),
            })
            .collect()
    }

    fn prepare(&mut self, id: u64) -> anyhow::Result<()> {
        let has = |node: &Node, port: u16| {
            let tail = format!(":{port}");
            [
                &node.peer_address,
                &node.partner_address,
                &node.http_address,
            ]
            .iter()
            .any(|address| address.ends_with(&tail))
        };
        let is_taken = |port| self.nodes.iter().any(|node| has(node, port));
        let [peer, partner, http] = ports::free(is_taken).context("no free port on loopback")?;
        self.nodes.push(Node {
            id,
            peer_address: format!("127.0.0.1:{peer}"),
            partner_address: format!("127.0.0.1:{partner}"),
            http_address: format!("127.0.0.1:{http}"),
            config: self.folder.join(format!("node-{id}.toml")),
            log: self.folder.join(format!("node-{id}.log")),
            process: None,
        });
        Ok(())
    }

    fn configure(&self, index: usize, founders: &[Founder], join: String) -> anyhow::Result<()> {
        let node = &self.nodes[index];
        let mut config = self.base.clone();
        config.node.id = node.id;
        // All nodes share one disk and nobody starts them again: a long pause of it must not end them
        // all at once.
        config.log.sync_max_ms = config.log.sync_max_ms.max(SYNC_MAX_MS);
        config.node.data_dir = self.folder.join(format!("node-{}", node.id));
        config.node.peer_address.clone_from(&node.peer_address);
        config
            .node
            .partner_address
            .clone_from(&node.partner_address);
        config.node.http_address.clone_from(&node.http_address);
        if config.tls.is_on() {
            config.tls.folder = certificates(&self.base, node.id)?;
        }
        config.cluster.founders = founders.to_vec();
        config.cluster.join = join;
        config.cluster.secret.clone_from(&self.secret);
        config.http.operator_key.clone_from(&self.operator_key);
        let text = config_text(&config).context("cannot write the configuration")?;
        std::fs::write(&node.config, text)
            .with_context(|| format!("cannot write {}", node.config.display()))
    }

    /// Changes what a node is configured with from its next start on.
    pub fn reconfigure(
        &self,
        index: usize,
        change: impl FnOnce(&mut Config),
    ) -> anyhow::Result<()> {
        let file = &self.nodes[index].config;
        let mut config = Config::read(file)?;
        change(&mut config);
        std::fs::write(file, config_text(&config)?)
            .with_context(|| format!("cannot write {}", file.display()))
    }

    /// How partners reach the nodes.
    pub fn net(&self) -> anyhow::Result<Arc<dyn Net>> {
        if !self.base.tls.is_on() {
            return Ok(Arc::new(Tcp));
        }
        let authority = self.base.tls.folder.join(tls::folder::NODES);
        Ok(Arc::new(tls::Client::new(Arc::new(Tcp), &authority, None)?))
    }

    /// Whether a thread of any of its processes did, which by itself ends none.
    fn has_panicked(&self, index: usize) -> anyhow::Result<bool> {
        let log = std::fs::read_to_string(&self.nodes[index].log)?;
        Ok(log.contains("panicked at"))
    }

    /// The end of a node's log, for a message about why it ended.
    fn last_words(&self, index: usize) -> String {
        let log = &self.nodes[index].log;
        let Ok(text) = std::fs::read_to_string(log) else {
            return String::new();
        };
        let lines: Vec<&str> = text.lines().rev().take(LAST_WORDS).collect();
        let mut words = format!("; last lines of {}:", log.display());
        for line in lines.iter().rev() {
            words.push_str("\n  ");
            words.push_str(line);
        }
        words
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

impl Drop for Local {
    fn drop(&mut self) {
        for index in 0..self.nodes.len() {
            // Who fails for its nodes' sake takes their folder along: what they said is told first.
            if std::thread::panicking() {
                let id = self.nodes[index].id;
                let standing = match &mut self.nodes[index].process {
                    None => "is not running".to_owned(),
                    Some(process) => match process.ended() {
                        Ok(None) => "runs".to_owned(),
                        Ok(Some(status)) => format!("exited with {status}"),
                        Err(error) => error.to_string(),
                    },
                };
                eprintln!("node {id} {standing}{}", self.last_words(index));
            }
            if let Some(process) = self.nodes[index].process.take() {
                process.kill();
            }
        }
    }
}

const SYNC_MAX_MS: u64 = 20_000;
/// Lines of a node's log that tell why it ended.
const LAST_WORDS: usize = 12;
const LOOK_EVERY: Duration = Duration::from_millis(20);
/// Recovery of a long log may take a while on a busy machine.
pub const READY_WITHIN: Duration = Duration::from_secs(60);

/// 32 hexadecimal digits nobody can guess.
pub(crate) fn secret() -> String {
    use rand::Rng as _;
    let mut rng: rand::rngs::StdRng = rand::make_rng();
    format!("{:016x}{:016x}", rng.next_u64(), rng.next_u64())
}

/// CPU time this process has used.
pub fn own_cpu() -> io::Result<Duration> {
    process::own_cpu()
}

#[cfg(test)]
mod tests;
