//! Everything that can be set for a node, in one TOML file. `config/default.toml` lists every key
//! with its meaning and equals `Config::default()` (tested). Values only: what is injected is in
//! `Components`. Which values make sense is said in `check`. Read by `serve` and by whoever starts
//! local clusters.

mod aliases;
pub mod check;
mod shop;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};

use onsale_auth::captcha::CaptchaConfig;
use onsale_backup::BackupConfig;
use onsale_engine::privacy::PrivacyConfig;
use onsale_engine::shedding::SheddingConfig;
use onsale_engine::wallets::WalletConfig;
use serde::{Deserialize, Serialize};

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
    pub index: IndexConfig,
    pub trace: TraceConfig,
    pub payment: PaymentConfig,
    pub post: post::Config,
    pub wallet: WalletConfig,
    pub privacy: PrivacyConfig,
    pub tls: TlsConfig,
    pub access: AccessConfig,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct NodeConfig {
    /// A node that lost its folder keeps it: `onsale ctl nodes replace`.
    pub id: u64,
    pub data_dir: PathBuf,
    /// Runtime threads beside the log's own.
    pub threads: usize,
    /// The scheduling priority of the index and the forecasts.
    pub background_niceness: i32,
    /// Where peers, partners and operators reach this node, `host:port` each.
    pub peer_address: String,
    pub partner_address: String,
    pub http_address: String,
    /// Where the node stands; empty: not named. Nodes of one site and zone may fail together.
    pub site: String,
    pub zone: String,
    /// `text` or `json`, to standard error.
    pub log_format: String,
    /// As in tracing's EnvFilter.
    pub log_filter: String,
    /// Lines that one place of the program may log in a second; 0 is no limit.
    pub log_lines_per_s: u32,
}

impl Default for NodeConfig {
    fn default() -> Self {
        NodeConfig {
            id: 1,
            data_dir: "data".into(),
            threads: 2,
            background_niceness: 19,
            peer_address: "127.0.0.1:7300".into(),
            partner_address: "127.0.0.1:7100".into(),
            http_address: "127.0.0.1:7200".into(),
            site: String::new(),
            zone: String::new(),
            log_format: "text".into(),
            log_filter: "info,openraft=error,openraft::raft::stream_append=off,actix_server=warn"
                .into(),
            log_lines_per_s: 100,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ClusterConfig {
    /// The nodes a new cluster starts with, this one among them; empty: a cluster of this node
    /// alone. The node with the lowest id founds it. Not read again once the cluster exists.
    pub founders: Vec<Founder>,
    /// Instead: ask this node's HTTP address to be taken into its cluster. `host:port`, or
    /// `http://host:port`.
    pub join: String,
    /// Sale groups of a new cluster.
    pub sale_groups: u32,
    /// Replicas of each group (the nodes there are, when fewer).
    pub replicas: u32,
    /// A node that is silent for so many seconds loses its replicas and its vote to others; 0 is never.
    pub repair_after_s: u32,
    /// Secret all nodes of the cluster share; peers that do not know it are refused.
    pub secret: String,
}

impl ClusterConfig {
    /// The `host:port` of `join`, which may be written as a URL.
    pub fn join_address(&self) -> &str {
        let address = self.join.trim();
        let plain = address.strip_prefix("http://");
        let address = plain
            .or(address.strip_prefix("https://"))
            .unwrap_or(address);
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
            repair_after_s: 0,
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
    /// Entries a group keeps after a snapshot.
    pub keep_entries: u64,
    /// A group is snapshotted when its log since the last one is longer than this.
    pub snapshot_after_mib: u64,
    /// Entries a group may have proposed and not yet committed.
    pub in_flight_entries: usize,
    /// Bytes of proposals merged into one entry.
    pub entry_bytes_max: usize,
    /// Replicas compare their state after every so many entries, and when a group is at rest.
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
    /// Recent entries kept in memory for followers, all groups together.
    pub cache_mib: u64,
    /// A sync that takes longer ends the process.
    pub sync_max_ms: u64,
}

impl Default for LogConfig {
    fn default() -> Self {
        LogConfig {
            segment_mib: 64,
            cache_mib: 16,
            sync_max_ms: 2000,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SaleConfig {
    /// Commands a sale's queue holds; one more is refused as busy.
    pub queue_commands: usize,
    /// Commands closed into one proposal.
    pub batch_commands: usize,
    pub batch_bytes: usize,
    /// Proposals of one sale under way.
    pub in_flight: usize,
    /// Changes kept for watchers, fewer by small sales; a reader further behind takes a new snapshot.
    pub changes_kept: usize,
    /// A move to another group is undone if its pause takes longer.
    pub move_pause_max_ms: u64,
    /// A group keeps its copy of an event that has moved away for this long.
    pub move_keep_s: u32,
    /// A finished event leaves memory when it has had no command for this long; 0: never.
    pub rest_after_s: u32,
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
            rest_after_s: 86_400,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct HttpConfig {
    /// Secret of the first operator; more are made through the API. Empty: none.
    pub operator_key: String,
    /// Whether `/metrics` requires a key with `nodes:read`.
    pub metrics_need_key: bool,
    /// The URL at which staff open the console.
    pub public_url: String,
    /// Largest body (seating plans), MiB.
    pub body_mib: usize,
    pub workers: usize,
}

impl Default for HttpConfig {
    fn default() -> Self {
        HttpConfig {
            operator_key: String::new(),
            metrics_need_key: false,
            public_url: String::new(),
            body_mib: 64,
            workers: 1,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct IndexConfig {
    pub enabled: bool,
    /// Memory sled may use for its cache.
    pub cache_mib: u64,
    /// Orders and holds indexed per second at most, so that the index never starves the sale.
    pub rows_per_s_max: u32,
}

impl Default for IndexConfig {
    fn default() -> Self {
        IndexConfig {
            enabled: true,
            cache_mib: 64,
            rows_per_s_max: 50_000,
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TlsConfig {
    /// The node's folder of certificates, as `onsale certs init` makes it; empty: no TLS.
    pub folder: PathBuf,
    /// What partners and people are shown, where a public authority has signed it: the files of certificate and key.
    pub certificate: PathBuf,
    pub key: PathBuf,
    /// Also take connections without TLS, and call nodes that have none yet: while a cluster changes over.
    pub plain_too: bool,
}

impl TlsConfig {
    pub fn is_on(&self) -> bool {
        !self.folder.as_os_str().is_empty()
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct AccessConfig {
    /// Who vouches for people who have no key here, by OpenID Connect.
    pub issuers: Vec<IssuerConfig>,
    /// The CAPTCHA services of waiting rooms.
    pub captchas: Vec<CaptchaConfig>,
}

/// Why a configuration is not taken: the file, the key, the reason, on one line.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("{}: cannot be read", file.display())]
    Unreadable {
        file: PathBuf,
        source: std::io::Error,
    },
    #[error("{}: line {line}: {}{why}", file.display(), before(key))]
    Malformed {
        file: PathBuf,
        line: usize,
        /// Empty before the first one.
        key: String,
        why: String,
    },
    #[error("{}: {fault}", file.display())]
    Invalid {
        file: PathBuf,
        fault: onsale_api::setting::Fault,
    },
}

fn before(key: &str) -> String {
    match key {
        "" => String::new(),
        key => format!("{key}: "),
    }
}

impl Config {
    /// Reads a file; keys it does not name keep their defaults, unknown keys are refused, values
    /// out of range too.
    pub fn read(path: &Path) -> Result<Config, ConfigError> {
        let unreadable = |source| ConfigError::Unreadable {
            file: path.into(),
            source,
        };
        let bytes = units::file::read(path, units::file::SETTINGS_BYTES_MAX).map_err(unreadable)?;
        let text = plan::encoding::text(&bytes);
        let text = text.map_err(|fault| unreadable(std::io::Error::other(fault)))?;
        let config = Config::parse(&text, path)?;
        config.check().map_err(|fault| ConfigError::Invalid {
            file: path.into(),
            fault,
        })?;
        Ok(config)
    }

    /// The text of the file at `path`, which errors name; nothing is read. Unlike `toml::from_str`, this
    /// accepts the standard names of keys as well as the released ones.
    pub fn parse(text: &str, path: &Path) -> Result<Config, ConfigError> {
        let malformed = |at: usize, why: String| {
            let (line, key) = place(text, at);
            ConfigError::Malformed {
                file: path.into(),
                line,
                key,
                why,
            }
        };
        let refused = |error: toml::de::Error| {
            // The parser's message may go over lines; the first says it.
            let why = aliases::standardise(error.message().lines().next().unwrap_or(""));
            malformed(error.span().map_or(0, |span| span.start), why)
        };
        let mut document = toml::de::DeTable::parse(text).map_err(refused)?;
        aliases::resolve(document.get_mut())
            .map_err(|conflict| malformed(conflict.span().start, conflict.into_inner()))?;
        Config::deserialize(toml::Deserializer::from(document)).map_err(refused)
    }
}

/// The line a byte is on, and the dotted key that line sets, for a person who looks for it.
fn place(text: &str, at: usize) -> (usize, String) {
    let mut table = "";
    let mut found = (1, String::new());
    let mut start = 0;
    for (number, line) in text.split_inclusive('\n').enumerate() {
        let content = line.split('#').next().unwrap_or("").trim();
        if content.starts_with('[') {
            table = content.trim_matches(['[', ']', ' ']);
            found = (number + 1, table.to_owned());
        } else if let Some((key, _)) = content.split_once('=') {
            let dot = if table.is_empty() { "" } else { "." };
            found = (number + 1, format!("{table}{dot}{}", key.trim()));
        }
        start += line.len();
        if at < start {
            found.0 = number + 1;
            break;
        }
    }
    found
}
