//! Encrypts the older objects of a backup that began plain. An idle group would otherwise keep them for good.

use bytes::Bytes;

use super::Shared;
use crate::layout::{ENCRYPTED, UPLOADS, group_of};

/// What is to be done with the unencrypted objects.
#[derive(Default)]
pub(super) enum PlainObjects {
    #[default]
    Kept,
    /// Encryption is on. Waiting one pass lets the other nodes notice that, and stop adding plain objects.
    Due,
    Encrypted,
}

impl PlainObjects {
    /// Runs in each maintenance pass of the root group's leader.
    pub fn encrypt(&mut self, shared: &Shared) -> anyhow::Result<()> {
        let store = &shared.store;
        match self {
            PlainObjects::Kept if store.has_left_plaintext()? => {
                *self = if store.contains(ENCRYPTED)? { PlainObjects::Encrypted } else { PlainObjects::Due };
            }
            PlainObjects::Due => {
                for dir in store.dirs()?.into_iter().filter(|it| it == UPLOADS || group_of(it).is_some()) {
                    for (name, _) in store.list(&dir)? {
                        if shared.is_stopping() {
                            return Ok(());
                        }
                        shared.claim()?;
                        store.encrypt_in_place(&format!("{dir}/{name}"))?;
                    }
                }
                shared.put(&shared.claim()?, ENCRYPTED, Bytes::new())?;
                tracing::info!("the backup's older objects are now encrypted too");
                *self = PlainObjects::Encrypted;
            }
            PlainObjects::Kept | PlainObjects::Encrypted => {}
        }
        Ok(())
    }
}
