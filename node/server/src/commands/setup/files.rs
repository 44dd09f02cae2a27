//! Writes the files in `/etc/onsale`. Root owns them, and only the service's group can read them.

use std::fs::{self, File, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, fchown};
use std::path::Path;

use anyhow::{Context as _, ensure};
use onsale_auth::trust::Trust;
use tempfile::NamedTempFile;

use super::plan::Plan;
use super::{ACME_CA_CERT, CONFIG_DIR, CONFIG_FILE, DATA_DIR, MASTER_KEY, random_key};

/// Copies the ACME directory's CA certificates to where the service can read them. Returns whether they are new.
pub(crate) fn copy_roots(file: &Path) -> anyhow::Result<bool> {
    let trust = Trust { ca_cert: Some(file), ..Trust::default() };
    trust.config().context("--acme-ca-cert")?;
    let (new, old) = (fs::read(file)?, fs::read(ACME_CA_CERT).unwrap_or_default());
    stage(&new)?.persist(ACME_CA_CERT)?;
    Ok(new != old)
}

pub fn save(old_text: Option<&str>, plan: &Plan) -> anyhow::Result<()> {
    if plan.changes.is_empty() {
        return Ok(());
    }
    let report = if let Some(old) = old_text {
        let copy = format!("{CONFIG_FILE}.old");
        stage(old.as_bytes())?.persist(&copy)?;
        format!("Changed {CONFIG_FILE}, and kept the previous version as {copy}:\n  {}", plan.changes.join("\n  "))
    } else {
        create_master_key()?;
        format!("Created {CONFIG_FILE}.")
    };
    write_config(&plan.text)?;
    println!("{report}");
    Ok(())
}

pub fn write_config(text: &str) -> anyhow::Result<()> {
    stage(text.as_bytes())?.persist(CONFIG_FILE)?;
    Ok(File::open(CONFIG_DIR)?.sync_all()?)
}

fn create_master_key() -> anyhow::Result<()> {
    if Path::new(MASTER_KEY).exists() {
        return Ok(());
    }
    ensure!(
        !["log", "data"].iter().any(|it| Path::new(DATA_DIR).join(it).exists()),
        "{DATA_DIR} has data, which a new master key cannot read. Put the earlier files back into {CONFIG_DIR}"
    );
    stage((random_key()? + "\n").as_bytes())?.persist_noclobber(MASTER_KEY)?;
    println!("Created {MASTER_KEY}.");
    Ok(())
}

/// Returns a complete file that only needs its name.
fn stage(bytes: &[u8]) -> anyhow::Result<NamedTempFile> {
    let write = || -> io::Result<NamedTempFile> {
        let mut file = NamedTempFile::new_in(CONFIG_DIR)?;
        file.write_all(bytes)?;
        fchown(file.as_file(), None, Some(fs::metadata(DATA_DIR)?.gid()))?;
        file.as_file().set_permissions(Permissions::from_mode(0o640))?;
        file.as_file().sync_all()?;
        Ok(file)
    };
    write().with_context(|| format!("cannot write a file in {CONFIG_DIR} with the group of {DATA_DIR}"))
}
