//! Tests a store with every kind of request that the backup needs, and names the cause of a failure.

use std::collections::BTreeSet;

use anyhow::ensure;
use bytes::Bytes;
use onsale_auth::secret::random;
use onsale_map::{NodeId, Term};
use onsale_units::{Message, message};

use crate::layout::{CLUSTER, PROBES};
use crate::{Backup, Store, claim};

/// An object store's error can quote a whole web page.
const ERROR_CHARS_MAX: usize = 400;

#[derive(Clone, Debug)]
pub struct ProbeFailure {
    pub cause: &'static str,
    /// What failed, why, and what to do.
    pub detail: Message,
}

impl ProbeFailure {
    /// Explains an error of a store. The S3 client reports the store's error code only as text.
    pub fn explain(error: &str) -> ProbeFailure {
        let has = |signs: &str| signs.split('|').any(|it| error.contains(it));
        let text: String = error.replace(char::is_control, " ").chars().take(ERROR_CHARS_MAX).collect();
        let (cause, detail) = if has("allow_private|must begin with https") {
            ("invalid", message!("backup.private"))
        } else if has("NoSuchBucket") {
            ("no_bucket", message!("backup.no_bucket"))
        } else if has("InvalidAccessKeyId|SignatureDoesNotMatch|ExpiredToken|401 Unauthorized") {
            ("credentials", message!("backup.credentials"))
        } else if has("AuthorizationHeaderMalformed|Received redirect|Redirect</Code>") {
            ("invalid", message!("backup.region"))
        } else if has("No space left|uota exceeded|QuotaExceeded|Insufficient Storage") {
            ("disk_full", message!("backup.full"))
        } else if has("AccessDenied") {
            ("not_writable", message!("backup.denied", text))
        } else if has("error sending request|did not respond") {
            let reason = error.rsplit(": ").next().unwrap_or_default();
            ("unreachable", message!("backup.unreachable", reason))
        } else if has("Permission denied|Read-only file|not permitted|Not a directory") {
            ("not_writable", message!("backup.directory", text))
        } else if has("is encrypted|is not encrypted|with another key") {
            ("wrong_key", message!("backup.key"))
        } else if has("another cluster|forced takeover|by force|this cluster does not have") {
            ("other_cluster", message!("backup.other"))
        } else if has("was emptied") {
            ("emptied", message!("backup.emptied"))
        } else {
            ("failed", message!("backup.failed", text))
        };
        ProbeFailure { cause, detail }
    }
}

impl From<anyhow::Error> for ProbeFailure {
    fn from(error: anyhow::Error) -> ProbeFailure {
        ProbeFailure::explain(&format!("{error:#}"))
    }
}

/// One test of a store on behalf of a cluster.
pub struct Probe {
    pub(crate) store: Store,
    pub(crate) incarnations: BTreeSet<(NodeId, u64)>,
    pub(crate) takeover_term: Term,
    /// Whether the cluster has shipped to the store, so that it must hold a readable backup.
    pub(crate) is_in_use: bool,
}

impl Probe {
    /// Tests the generation of the location that the cluster would write to, instead of the location itself.
    pub fn in_generation_of(self, lineage: &crate::generations::Lineage) -> Result<Probe, ProbeFailure> {
        Ok(Probe { store: lineage.own_generation(&self.store)?, ..self })
    }

    /// Blocks until the test is over. It writes nothing to a store that holds another cluster's data.
    pub fn run(&self) -> Result<(), ProbeFailure> {
        let store = &self.store;
        let failure = |cause, detail| Err(ProbeFailure { cause, detail });
        let is_occupied =
            store.dirs()?.iter().any(|it| it != PROBES && it != "lost+found") || store.has_top_level_objects()?;
        if store.get(CLUSTER)?.is_some() {
            if !claim::is_own(store, &self.incarnations, self.takeover_term)? {
                return failure("other_cluster", message!("backup.other"));
            }
        } else if self.is_in_use {
            return failure("emptied", message!("backup.emptied"));
        } else if is_occupied {
            // Retention could delete other programs' files.
            return failure("invalid", message!("backup.occupied"));
        }
        round_trip(store)?;
        if self.is_in_use {
            Backup::of(store.clone())?.last_map()?;
        }
        Ok(())
    }
}

fn round_trip(store: &Store) -> anyhow::Result<()> {
    let id = format!("{:x}", u64::from_le_bytes(random()?));
    let (name, content) = (format!("{PROBES}/{id}"), Bytes::from(id.clone()));
    store.put_if_absent(&name, content.clone())?;
    let (read, listed) = (store.get(&name), store.list(PROBES));
    store.delete(&name)?;
    ensure!(
        read? == Some(content) && listed?.iter().any(|(name, _)| *name == id),
        "{store} does not return what was written to it"
    );
    Ok(())
}
