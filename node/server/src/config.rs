//! A node's configuration file. `config/default.toml` documents every key, and a test keeps it equal to
//! `Config::default()`. `check` validates the values. Injected dependencies, such as the clock and the network, are in
//! `Components` instead.

pub mod check;
pub(crate) mod https;
mod shop;
mod suggestion;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};

use onsale_auth::captcha::CaptchaConfig;
use onsale_backup::BackupConfig;
use onsale_engine::privacy::PrivacyConfig;
use onsale_engine::shedding::SheddingConfig;
use onsale_engine::wallets::WalletConfig;
use serde::{Deserialize, Serialize};

pub use self::https::HttpsConfig;

pub use onsale_auth::issuer::IssuerConfig;
pub use onsale_engine::providers::{PaymentConfig, ProviderConfig};
pub use onsale_engine::trace::TraceConfig;
pub use onsale_grpc::PartnerConfig;
pub use shop::ShopConfig;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    pub node: NodeConfig,
    pub cluster: ClusterConfig,
    pub raft: RaftConfig,
    pub log: LogConfig,
    pub backup: BackupConfig,
    pub sale: SaleConfig,
    pub partner: PartnerConfig,
    pub shedding: SheddingConfig,
    pub http: HttpConfig,
    pub shop: ShopConfig,
    pub https: HttpsConfig,
    pub index: IndexConfig,
    pub trace: TraceConfig,
    pub payment: PaymentConfig,
    pub notifications: onsale_post::Config,
    pub wallet: WalletConfig,
    pub privacy: PrivacyConfig,
    pub tls: TlsConfig,
    pub access: AccessConfig,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct NodeConfig {
    /// A node keeps its ID even if it loses its data directory. See `onsale ctl nodes replace`.
    pub id: u64,
    pub data_dir: PathBuf,
    /// The number of runtime threads, not counting those of the write-ahead log. 0 follows the number of cores.
    pub threads: usize,
    /// The scheduling priority of the index and the forecasts.
    pub background_niceness: i32,
    /// The `host:port` addresses at which peers, partners and operators reach this node.
    pub peer_address: String,
    pub partner_address: String,
    pub http_address: String,
    /// The node's location, if set. Nodes in the same site and zone are assumed to fail together.
    pub site: String,
    pub zone: String,
    /// The format of the log on standard error: `text` or `json`.
    pub log_format: String,
    /// A filter in the syntax of tracing's `EnvFilter`.
    pub log_filter: String,
    /// The rate limit for each logging call site. 0 means unlimited.
    pub log_lines_per_s: u32,
}

/// Returns the number of cores that this process may use, which respects a container's CPU limit.
pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, |cores| cores.get())
}

impl NodeConfig {
    /// Even one core gets two threads by default, so that a long operation does not delay everything else.
    pub(crate) fn runtime_threads(&self, cores: usize) -> usize {
        if self.threads == 0 { cores.clamp(2, 64) } else { self.threads }
    }

    pub(crate) fn as_founder(&self) -> Founder {
        Founder {
            id: self.id,
            peer_address: self.peer_address.clone(),
            partner_address: self.partner_address.clone(),
            http_address: self.http_address.clone(),
        }
    }

    pub(crate) fn log_settings(&self) -> onsale_admin::logging::Settings {
        let (filter, format) = (self.log_filter.clone(), self.log_format.clone());
        onsale_admin::logging::Settings { filter, format, lines_per_s: self.log_lines_per_s }
    }
}

impl Default for NodeConfig {
    fn default() -> Self {
        NodeConfig {
            id: 1,
            data_dir: "data".into(),
            threads: 0,
            background_niceness: 19,
            peer_address: "127.0.0.1:7300".into(),
            partner_address: "127.0.0.1:7100".into(),
            http_address: "127.0.0.1:7200".into(),
            site: String::new(),
            zone: String::new(),
            log_format: "text".into(),
            log_filter: "info,openraft=error,openraft::raft::stream_append=off,actix_server=warn".into(),
            log_lines_per_s: 100,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ClusterConfig {
    /// The initial nodes of a new cluster, including this one. Empty means a single-node cluster. The node with the
    /// lowest ID creates the cluster, and the list is ignored once it exists.
    pub founders: Vec<Founder>,
    /// An alternative to `founders`: the HTTP address of a node whose cluster to join, as `host:port` or a URL.
    pub join: String,
    /// The number of Raft groups for sales in a new cluster.
    pub sale_groups: u32,
    /// The number of replicas of each group, capped at the number of nodes. A number in the cluster map overrides it.
    pub replicas: u32,
    /// If a node is unreachable for this long, its replicas and its vote move outside on-sales. 0 disables this.
    pub repair_after_s: u32,
    /// A secret that all nodes share. Peers without it are rejected.
    pub secret: String,
}

impl ClusterConfig {
    pub(crate) fn is_single_node(&self) -> bool {
        self.founders.len() <= 1 && self.join.is_empty()
    }

    /// The `host:port` of `join`, which may be written as a URL.
    pub(crate) fn join_address(&self) -> &str {
        let address = self.join.trim();
        let plain = address.strip_prefix("http://");
        let address = plain.or(address.strip_prefix("https://")).unwrap_or(address);
        address.strip_suffix('/').unwrap_or(address)
    }
}

impl Default for ClusterConfig {
    fn default() -> Self {
        ClusterConfig {
            founders: Vec::new(),
            join: String::new(),
            sale_groups: 8,
            replicas: 3,
            repair_after_s: 600,
            secret: String::new(),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Founder {
    pub id: u64,
    pub peer_address: String,
    pub partner_address: String,
    pub http_address: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RaftConfig {
    pub heartbeat_ms: u64,
    pub election_min_ms: u64,
    pub election_max_ms: u64,
    /// The number of log entries that a group keeps after a snapshot.
    pub keep_entries: u64,
    /// A group is snapshotted when its log since the last one is longer than this.
    pub snapshot_after_mib: u64,
    /// The limit on a group's uncommitted entries.
    pub in_flight_entries: usize,
    /// The size limit for merging proposals into one entry.
    pub entry_bytes_max: usize,
    /// Replicas compare digests of their state at this interval of entries, and whenever a group is idle.
    pub digest_entries: u64,
}

impl Default for RaftConfig {
    fn default() -> Self {
        RaftConfig {
            heartbeat_ms: 250,
            election_min_ms: 1000,
            election_max_ms: 1500,
            keep_entries: 2000,
            snapshot_after_mib: 256,
            in_flight_entries: 32,
            entry_bytes_max: 1 << 20,
            digest_entries: 256,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct LogConfig {
    pub segment_mib: u64,
    /// The size of the cache of recent entries for followers, shared by all groups.
    pub cache_mib: u64,
    /// The process exits if an fsync takes longer than this.
    pub sync_max_ms: u64,
}

impl Default for LogConfig {
    fn default() -> Self {
        LogConfig { segment_mib: 64, cache_mib: 16, sync_max_ms: 2000 }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SaleConfig {
    /// The capacity of a sale's command queue. Further commands are rejected as busy.
    pub queue_commands: usize,
    /// The most commands in one proposal.
    pub batch_commands: usize,
    pub batch_bytes: usize,
    /// The limit on a sale's uncommitted proposals.
    pub in_flight: usize,
    /// The most recent changes to keep for watchers; small sales keep fewer. A watcher that lags more needs a snapshot.
    pub changes_kept: usize,
    /// A move to another group is rolled back if it pauses the sale for longer than this.
    pub move_pause_max_ms: u64,
    /// A group keeps its copy of an event that has moved away for this long.
    pub move_keep_s: u32,
    /// A finished event is archived and leaves memory after this long without a command. 0 disables this.
    pub archive_after_s: u32,
}

impl Default for SaleConfig {
    fn default() -> Self {
        SaleConfig {
            queue_commands: 65_536,
            batch_commands: 1000,
            batch_bytes: 64 << 10,
            in_flight: 32,
            changes_kept: 65_536,
            move_pause_max_ms: 2_000,
            move_keep_s: 15,
            archive_after_s: 86_400,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct HttpConfig {
    /// The first operator's key, or empty for none. Further keys are created through the API.
    pub operator_key: String,
    /// A key that can only read `/metrics`, or empty for none.
    pub metrics_key: String,
    /// Whether `/metrics` requires a key on loopback too, and in an installation that has kept it open.
    pub metrics_need_key: bool,
    /// The URL at which staff open the console.
    pub public_url: String,
    /// The size limit of a request body. Seating plans are the largest.
    pub body_mib: usize,
    /// The number of threads that serve HTTP. 0 follows the number of cores.
    pub workers: usize,
}

impl HttpConfig {
    /// Workers only parse and authorise requests, whose work then runs on the runtime, so they need fewer cores.
    pub(crate) fn worker_threads(&self, cores: usize) -> usize {
        if self.workers == 0 { (cores / 2).clamp(1, 16) } else { self.workers }
    }
}

impl Default for HttpConfig {
    fn default() -> Self {
        HttpConfig {
            operator_key: String::new(),
            metrics_key: String::new(),
            metrics_need_key: false,
            public_url: String::new(),
            body_mib: 64,
            workers: 0,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct IndexConfig {
    pub enabled: bool,
    /// Memory sled may use for its cache.
    pub cache_mib: u64,
    /// The rate limit for indexing orders and holds, so that the index never starves the sale.
    pub rows_per_s_max: u32,
}

impl Default for IndexConfig {
    fn default() -> Self {
        IndexConfig { enabled: true, cache_mib: 64, rows_per_s_max: 50_000 }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TlsConfig {
    /// The node's certificate directory, as created by `onsale certs init`. Empty disables TLS.
    pub directory: PathBuf,
    /// An optional certificate from a public CA, to present to partners and browsers.
    pub certificate: PathBuf,
    pub key: PathBuf,
    /// Whether to accept and make plaintext connections beyond loopback, with or without certificates.
    pub allow_plaintext: bool,
}

impl TlsConfig {
    pub fn is_on(&self) -> bool {
        !self.directory.as_os_str().is_empty()
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct AccessConfig {
    /// The OpenID Connect providers that authenticate users who have no API key.
    pub issuers: Vec<IssuerConfig>,
    /// The CAPTCHA services of waiting rooms.
    pub captchas: Vec<CaptchaConfig>,
}

/// An error in a configuration file. It displays as one line with the file, the key and the reason.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("{}: cannot be read", file.display())]
    Unreadable { file: PathBuf, source: std::io::Error },
    #[error("{}: line {line}: {}{why}", file.display(), key_prefix(key))]
    Malformed {
        file: PathBuf,
        line: usize,
        /// Empty if the error precedes the first key.
        key: String,
        why: String,
    },
    #[error("{}: {fault}", file.display())]
    Invalid { file: PathBuf, fault: onsale_api::setting::SettingError },
}

fn key_prefix(key: &str) -> String {
    match key {
        "" => String::new(),
        key => format!("{key}: "),
    }
}

impl Config {
    /// Reads and validates a file. Missing keys get their defaults, and unknown keys are rejected.
    pub fn read(path: &Path) -> Result<Config, ConfigError> {
        Config::validate(&Config::read_text(path)?, path)
    }

    pub(crate) fn read_text(path: &Path) -> Result<String, ConfigError> {
        let unreadable = |source| ConfigError::Unreadable { file: path.into(), source };
        onsale_units::file::read_to_string(path, onsale_units::file::SETTINGS_BYTES_MAX).map_err(unreadable)
    }

    /// Parses and validates a file's text.
    pub(crate) fn validate(text: &str, path: &Path) -> Result<Config, ConfigError> {
        let config = Config::parse(text, path)?;
        let checked = config.check().and_then(|()| config.https.hosts(&config));
        checked.map_err(|fault| ConfigError::Invalid { file: path.into(), fault })?;
        Ok(config)
    }

    /// Parses a file's text, and uses `path` only for errors.
    pub fn parse(text: &str, path: &Path) -> Result<Config, ConfigError> {
        let malformed = |offset: usize, reason: String| {
            let (line, key) = locate(text, offset);
            ConfigError::Malformed { file: path.into(), line, key, why: reason }
        };
        let from_toml = |error: toml::de::Error| {
            // Only the first line of the parser's message is needed.
            let reason = suggestion::add_to(error.message().lines().next().unwrap_or(""));
            malformed(error.span().map_or(0, |span| span.start), reason)
        };
        toml::from_str(text).map_err(from_toml)
    }
}

/// Returns the line number of a byte offset, and the dotted key that is set there.
fn locate(text: &str, offset: usize) -> (usize, String) {
    let mut table = "";
    let mut location = (1, String::new());
    let mut start = 0;
    for (number, line) in text.split_inclusive('\n').enumerate() {
        let content = line.split('#').next().unwrap_or("").trim();
        if content.starts_with('[') {
            table = content.trim_matches(['[', ']', ' ']);
            location = (number + 1, table.to_owned());
        } else if let Some((key, _)) = content.split_once('=') {
            let dot = if table.is_empty() { "" } else { "." };
            location = (number + 1, format!("{table}{dot}{}", key.trim()));
        }
        start += line.len();
        if offset < start {
            location.0 = number + 1;
            break;
        }
    }
    location
}
