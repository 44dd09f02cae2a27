//! The operator's accounts at Google Wallet and Apple Wallet: the `[wallet]` table of the configuration,
//! and the files that it names. The passes themselves are made in `tickets::wallet`.

mod signer;

use std::fmt;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, anyhow, ensure};
use serde::{Deserialize, Serialize};
use tickets::wallet::apple::{self, Images};
use tickets::wallet::google::{self, Account};

pub use self::signer::{Signer, Unsigned};

/// The most bytes of the key file, and of all images together. Every pass carries the images.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// The settings of wallets. An empty value means that the key is not set.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct WalletConfig {
    pub google_issuer_id: String,
    /// The JSON key file of the service account that signs save links.
    pub google_key_file: PathBuf,
    /// The sites that may show Google's save button.
    pub google_origins: Vec<String>,
    pub apple_pass_type_id: String,
    pub apple_team_id: String,
    /// A folder with `icon.png` and further images of every pass.
    pub apple_images: PathBuf,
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
            apple_signer: Vec::new(),
            apple_signer_timeout_ms: 3000,
        }
    }
}

impl WalletConfig {
    /// Returns the first key whose value cannot be used, and the cause. Reads nothing.
    pub fn check(&self) -> Result<(), (&'static str, &'static str)> {
        let has_google = !self.google_issuer_id.is_empty() || is_set(&self.google_key_file);
        if has_google && !google::is_issuer_id(&self.google_issuer_id) {
            return Err(("google_issuer_id", "must be the numeric issuer ID"));
        }
        let has_apple = !self.apple_pass_type_id.is_empty()
            || !self.apple_team_id.is_empty()
            || !self.apple_signer.is_empty();
        if has_apple && !apple::is_pass_type_id(&self.apple_pass_type_id) {
            return Err((
                "apple_pass_type_id",
                "must be a pass type ID, such as pass.example.tickets",
            ));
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

/// The settings with what was read for them at the node's start.
#[derive(Default)]
pub struct Wallets {
    pub config: WalletConfig,
    pub account: Option<Account>,
    pub images: Images,
    pub signer: Option<Signer>,
}

impl Wallets {
    pub fn open(config: &WalletConfig) -> anyhow::Result<Wallets> {
        let (key_file, folder) = (&config.google_key_file, &config.apple_images);
        let account =
            is_set(key_file).then(|| Account::read(&read(key_file)?).map_err(|why| anyhow!(why)));
        let images = is_set(folder).then(|| images(folder));
        let timeout = Duration::from_millis(config.apple_signer_timeout_ms);
        Ok(Wallets {
            account: account
                .transpose()
                .with_context(|| format!("wallet.google_key_file {}", key_file.display()))?,
            images: images
                .transpose()
                .with_context(|| format!("wallet.apple_images {}", folder.display()))?
                .unwrap_or_default(),
            signer: Signer::new(&config.apple_signer, timeout),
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

fn is_set(path: &Path) -> bool {
    !path.as_os_str().is_empty()
}

fn read(file: &Path) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    std::fs::File::open(file)?
        .take(FILE_BYTES_MAX + 1)
        .read_to_end(&mut bytes)?;
    ensure!(bytes.len() as u64 <= FILE_BYTES_MAX, "is larger than 1 MiB");
    Ok(bytes)
}

/// Reads only the names that a pass may show, so that a key in the same folder never travels.
fn images(folder: &Path) -> anyhow::Result<Images> {
    let mut files = Vec::new();
    for name in Images::names().filter(|name| folder.join(name).exists()) {
        let bytes = read(&folder.join(&name)).with_context(|| name.clone())?;
        files.push((name, bytes));
    }
    let total: usize = files.iter().map(|(_, bytes)| bytes.len()).sum();
    ensure!(
        total as u64 <= FILE_BYTES_MAX,
        "the images are larger than 1 MiB in total"
    );
    Images::new(files).map_err(|why| anyhow!(why))
}
