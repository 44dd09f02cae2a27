//! Loads the operator's Google Wallet and Apple Wallet credentials from the `[wallet]` configuration section and the
//! files that it names. The passes themselves are built in `tickets::wallet`.

mod apple_push;
mod certificate;
mod google_api;
mod signer;

use std::fmt;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context as _, anyhow, ensure};
use onsale_tickets::wallet::apple::{self, Images};
use onsale_tickets::wallet::google::{self, Account};
use serde::{Deserialize, Serialize};

pub use self::apple_push::ApplePush;
pub use self::google_api::GoogleApi;
pub use self::signer::{SignError, Signer};

/// The size limit for a key file, and for all images together, because every pass embeds them.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// Wallet settings. An empty value means that the setting is not used.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct WalletConfig {
    pub google_issuer_id: String,
    /// The JSON key file of the service account that signs save links.
    pub google_key_file: PathBuf,
    /// The sites that may show Google's save button.
    pub google_origins: Vec<String>,
    /// The Wallet API, where passes are stored. Empty means Google's own.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub google_api_url: String,
    pub apple_pass_type_id: String,
    pub apple_team_id: String,
    /// A directory with `icon.png` and the other images that every pass shows.
    pub apple_images: PathBuf,
    /// The pass certificate. The file may also contain the key and the intermediate certificate.
    #[serde(skip_serializing_if = "is_unset")]
    pub apple_certificate: PathBuf,
    #[serde(skip_serializing_if = "is_unset")]
    pub apple_key: PathBuf,
    #[serde(skip_serializing_if = "is_unset")]
    pub apple_intermediate: PathBuf,
    /// The Apple Push Notification service. Empty means Apple's own.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub apple_push_url: String,
    /// A program with its arguments that reads a manifest and writes its signature.
    pub apple_signer: Vec<String>,
    pub apple_signer_timeout_ms: u64,
}

impl Default for WalletConfig {
    fn default() -> Self {
        WalletConfig {
            google_issuer_id: String::new(),
            google_key_file: PathBuf::new(),
            google_origins: Vec::new(),
            apple_pass_type_id: String::new(),
            apple_team_id: String::new(),
            apple_images: PathBuf::new(),
            google_api_url: String::new(),
            apple_certificate: PathBuf::new(),
            apple_key: PathBuf::new(),
            apple_intermediate: PathBuf::new(),
            apple_push_url: String::new(),
            apple_signer: Vec::new(),
            apple_signer_timeout_ms: 3000,
        }
    }
}

impl WalletConfig {
    /// Validates the section without reading any file. An error has the name of the setting and a message.
    pub fn check(&self) -> Result<(), (&'static str, &'static str)> {
        let has_google = !self.google_issuer_id.is_empty() || is_set(&self.google_key_file);
        if has_google && !google::is_issuer_id(&self.google_issuer_id) {
            return Err(("google_issuer_id", "must be the numeric issuer ID"));
        }
        if !self.google_api_url.is_empty() {
            if !is_secure(&self.google_api_url) {
                return Err(("google_api_url", "must begin with https://"));
            }
            if is_unset(&self.google_key_file) {
                return Err(("google_key_file", "must be set together with google_api_url"));
            }
        }
        if !self.apple_push_url.is_empty() && !is_secure(&self.apple_push_url) {
            return Err(("apple_push_url", "must begin with https://"));
        }
        let has_certificate = is_set(&self.apple_certificate);
        if has_certificate && !self.apple_signer.is_empty() {
            return Err(("apple_signer", "cannot be combined with apple_certificate. Remove one of them"));
        }
        if !has_certificate && (is_set(&self.apple_key) || is_set(&self.apple_intermediate)) {
            return Err(("apple_certificate", "must be set together with apple_key and apple_intermediate"));
        }
        let has_apple = has_certificate
            || !self.apple_pass_type_id.is_empty()
            || !self.apple_team_id.is_empty()
            || !self.apple_signer.is_empty();
        if has_apple && !apple::is_pass_type_id(&self.apple_pass_type_id) {
            return Err(("apple_pass_type_id", "must be a pass type ID, such as pass.example.tickets"));
        }
        if has_apple && !apple::is_team_id(&self.apple_team_id) {
            return Err(("apple_team_id", "must be ten upper-case letters or digits"));
        }
        if !(1..=60_000).contains(&self.apple_signer_timeout_ms) {
            return Err(("apple_signer_timeout_ms", "must be 1 to 60000"));
        }
        Ok(())
    }
}

/// Leaves out the signer, whose arguments may hold a password.
impl fmt::Debug for WalletConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WalletConfig")
            .field("google_issuer_id", &self.google_issuer_id)
            .field("apple_pass_type_id", &self.apple_pass_type_id)
            .finish_non_exhaustive()
    }
}

/// The wallet settings, with the credentials and images loaded at startup.
#[derive(Default)]
pub struct Wallets {
    pub config: WalletConfig,
    pub google_api: Option<GoogleApi>,
    pub images: Images,
    pub signer: Option<Signer>,
    /// Set if the node has the pass certificate's key.
    pub apple_push: Option<ApplePush>,
}

impl Wallets {
    pub fn open(config: &WalletConfig) -> anyhow::Result<Wallets> {
        let (key_file, dir) = (&config.google_key_file, &config.apple_images);
        let account = is_set(key_file).then(|| Account::read(&read(key_file)?).map_err(|error| anyhow!(error)));
        let images = is_set(dir).then(|| images(dir));
        let timeout = Duration::from_millis(config.apple_signer_timeout_ms);
        let account = account.transpose().with_context(|| format!("wallet.google_key_file {}", key_file.display()))?;
        let google_api = account.map(|account| GoogleApi::new(&config.google_api_url, account));
        let (signer, apple_push) = if is_set(&config.apple_certificate) {
            let (identity, credentials) = certificate::open(config)?;
            let push = ApplePush::new(&config.apple_push_url, &config.apple_pass_type_id, credentials);
            (Some(Signer::in_process(identity)), Some(push))
        } else {
            (Signer::program(&config.apple_signer, timeout), None)
        };
        Ok(Wallets {
            google_api: google_api.transpose().context("wallet.google_api_url")?,
            images: images
                .transpose()
                .with_context(|| format!("wallet.apple_images {}", dir.display()))?
                .unwrap_or_default(),
            signer,
            apple_push,
            config: config.clone(),
        })
    }
}

impl fmt::Debug for Wallets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.config.fmt(f)
    }
}

impl PartialEq for Wallets {
    fn eq(&self, other: &Wallets) -> bool {
        self.config == other.config
    }
}

/// Plain HTTP is accepted only on loopback, where nothing leaves the machine.
fn is_secure(url: &str) -> bool {
    ["https://", "http://127.0.0.1:"].iter().any(|start| url.starts_with(start))
}

fn is_set(path: &Path) -> bool {
    !path.as_os_str().is_empty()
}

fn is_unset(path: &Path) -> bool {
    !is_set(path)
}

fn now_s() -> i64 {
    UNIX_EPOCH.elapsed().map_or(0, |since| since.as_secs() as i64)
}

fn read(file: &Path) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    std::fs::File::open(file)?
        // The extra byte distinguishes an oversized file from one that is exactly at the limit.
        .take(FILE_BYTES_MAX + 1)
        .read_to_end(&mut bytes)?;
    ensure!(bytes.len() as u64 <= FILE_BYTES_MAX, "is larger than 1 MiB");
    Ok(bytes)
}

/// Reads only the file names that a pass may contain, so that a key in the same directory cannot leak.
fn images(dir: &Path) -> anyhow::Result<Images> {
    let mut files = Vec::new();
    for name in Images::names().filter(|name| dir.join(name).exists()) {
        let bytes = read(&dir.join(&name)).with_context(|| name.clone())?;
        files.push((name, bytes));
    }
    let total: usize = files.iter().map(|(_, bytes)| bytes.len()).sum();
    ensure!(total as u64 <= FILE_BYTES_MAX, "the images are larger than 1 MiB in total");
    Images::new(files).map_err(|error| anyhow!(error))
}
