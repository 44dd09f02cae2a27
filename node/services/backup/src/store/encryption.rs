//! Decides under which key each object of a store is written and read.
//!
//! A backup has a key of its own, from the console or from `backup.key_file`. Otherwise its keys are derived from the
//! master keys, so that it follows their rotation. A backup that an earlier release began without a key stays plain
//! until the operator has saved the master key, because encrypting it sooner could make it useless. The *claim*, the
//! object `cluster`, keeps the format in which the backup began.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use anyhow::{Context as _, Result, bail};
use bytes::Bytes;
use onsale_api::master_key::key_name;
use onsale_units::lock;

use super::cipher::{Cipher, Format};
use super::{Backend, Store};
use crate::layout::{CLUSTER, Damage, KEYS};

/// A backup key, and the ID of the master key from which it is derived.
pub type DerivedKey = (u64, [u8; 32]);

const DERIVED_KEY_BYTES: usize = 40;

/// The master keys of a node, or those that a command was given.
pub trait MasterKeySource: Send + Sync {
    /// Returns every key that is at hand.
    fn all(&self) -> Vec<DerivedKey>;
    /// Returns the retired keys and then the current one, or none if that is not known. It may block.
    fn history(&self) -> Result<Vec<DerivedKey>>;
    /// Returns why objects may still be written without encryption.
    fn plaintext(&self) -> Option<Plaintext>;
}

/// Why a backup is not encrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Plaintext {
    /// `backup.encrypt` is off.
    Chosen,
    /// It began that way, and the operator has not saved the master key yet.
    Continued,
}

/// What the stores of one location have learnt about their master keys.
pub(super) struct MasterKeys {
    source: Arc<dyn MasterKeySource>,
    /// The location itself, in which other stores may be nested.
    root_location: Arc<str>,
    root_backend: Arc<dyn Backend>,
    ciphers: Mutex<BTreeMap<u64, Arc<Cipher>>>,
    /// The format of each store's claim.
    claims: Mutex<BTreeMap<Arc<str>, Format>>,
    /// The locations and key IDs for which `publish` has stored the retired keys.
    published: Mutex<BTreeSet<(Arc<str>, u64)>>,
}

impl Store {
    /// Lets the store use the master keys. Without them, a store that has no key of its own is plain.
    pub fn with_master_keys(self, source: Arc<dyn MasterKeySource>) -> Store {
        let keys = MasterKeys {
            source,
            root_location: Arc::clone(&self.location),
            root_backend: Arc::clone(&self.backend),
            ciphers: Mutex::default(),
            claims: Mutex::default(),
            published: Mutex::default(),
        };
        Store { master: Some(Arc::new(keys)), ..self }
    }

    /// Gives the store a key of its own.
    pub fn with_key(self, key: &[u8; 32]) -> Result<Store> {
        Ok(Store { cipher: Some(Arc::new(Cipher::new(key)?)), ..self })
    }

    /// Returns why objects are written without encryption, as far as this process has seen. It makes no request.
    pub fn plaintext(&self) -> Option<Plaintext> {
        let master = self.master.as_ref()?;
        let began_plain = lock(&master.claims).values().any(|it| *it == Format::Plain);
        master.source.plaintext().filter(|_| began_plain)
    }

    /// Returns whether the backup began without encryption, and is now written with it.
    pub(crate) fn has_left_plaintext(&self) -> Result<bool> {
        let Some(master) = self.master.as_ref().filter(|it| it.source.plaintext().is_none()) else {
            return Ok(false);
        };
        Ok(master.claim_format(&self.location, &*self.backend)? == Some(Format::Plain))
    }

    /// Replaces a plain object with an encrypted one.
    pub(crate) fn encrypt_in_place(&self, name: &str) -> Result<()> {
        let object = self.get_plain(name)?;
        object.filter(|it| Format::of(it) == Format::Plain).map_or(Ok(()), |plain| self.put(name, plain))
    }

    /// Encrypts with the store's own key or a master key, or not at all. The claim's format takes precedence.
    pub(super) fn encrypt(&self, name: &str, bytes: Bytes) -> Result<Bytes> {
        let Some(master) = &self.master else {
            return self.cipher.as_ref().map_or(Ok(bytes.clone()), |it| it.encrypt(Format::OwnKey, name, &bytes));
        };
        let claim = master.claim_format(&self.location, &*self.backend)?;
        if let (Some(cipher), None | Some(Format::OwnKey)) = (&self.cipher, claim) {
            return cipher.encrypt(Format::OwnKey, name, &bytes);
        }
        // `claim` is `None` in a new store. A plain claim stays plain, because it records how the backup began.
        let is_plain = match (claim, master.source.plaintext()) {
            (Some(Format::OwnKey), _) => bail!(self.lacks_own_key()),
            (Some(Format::MasterKey(_)), _) | (None, None) => false,
            (Some(Format::Plain), plaintext) => plaintext.is_some() || name == CLUSTER,
            (None, Some(Plaintext::Chosen)) => true,
            // After a restore, the backup continues in a store that is nested in the old one.
            (None, Some(Plaintext::Continued)) => {
                master.claim_format(&master.root_location, &*master.root_backend)? == Some(Format::Plain)
            }
        };
        if is_plain {
            return Ok(bytes);
        }
        let (id, cipher) = match (master.source.history()?.split_last(), claim) {
            (Some((current @ (id, _), retired)), _) => (*id, master.publish(self, current, retired)?),
            // Every node has the key of the claim.
            (None, Some(Format::MasterKey(id))) => (id, master.cipher(self, id)?),
            (None, _) => bail!("the current master key is not known"),
        };
        cipher.encrypt(Format::MasterKey(id), name, &bytes)
    }

    /// The claim is read first, so with a key of the store's own, a failure there means a wrong key, and a failure
    /// elsewhere means damage.
    pub(super) fn decrypt(&self, name: &str, object: Bytes) -> Result<Bytes> {
        let damage = || anyhow::Error::from(Damage::new(name, "it cannot be decrypted"));
        match (Format::of(&object), &self.cipher, &self.master) {
            (Format::OwnKey, None, _) => bail!(self.lacks_own_key()),
            (Format::OwnKey, Some(cipher), _) => match cipher.decrypt(name, &object) {
                None if name == CLUSTER => bail!("{self} was encrypted with another key"),
                bytes => bytes.ok_or_else(damage),
            },
            (Format::MasterKey(_), Some(_), None) => bail!("{self} is encrypted with another key: the master key"),
            (Format::MasterKey(id), None, None) => bail!(self.lacks_master_key(id)),
            (Format::MasterKey(id), _, Some(master)) => {
                master.cipher(self, id)?.decrypt(name, &object).ok_or_else(damage)
            }
            (Format::Plain, None, None) => Ok(object),
            (Format::Plain, Some(_), None) if name == CLUSTER => {
                bail!(
                    "{self} is not encrypted. Use it without a key, or start an encrypted backup in an empty location"
                )
            }
            (Format::Plain, Some(_), None) => Err(damage()),
            // Anybody who can write to the store could have added a plain object to an encrypted backup.
            (Format::Plain, _, Some(master)) => match master.claim_format(&self.location, &*self.backend)? {
                None | Some(Format::Plain) => Ok(object),
                Some(Format::OwnKey | Format::MasterKey(_)) => Err(damage()),
            },
        }
    }

    fn lacks_own_key(&self) -> String {
        format!("{self} is encrypted. Provide its key with --recovery-file, --key-file or backup.key_file")
    }

    fn lacks_master_key(&self, id: u64) -> String {
        format!(
            "{self} is encrypted under the master key {}. Provide that key with --recovery-file, --master-key or \
             privacy.master_key",
            key_name(id)
        )
    }
}

impl MasterKeys {
    /// Returns `None` while a store has no claim.
    fn claim_format(&self, location: &Arc<str>, backend: &dyn Backend) -> Result<Option<Format>> {
        if let Some(format) = lock(&self.claims).get(location) {
            return Ok(Some(*format));
        }
        let claim = backend.get(CLUSTER).with_context(|| format!("cannot read {location}/{CLUSTER}"))?;
        let format = claim.map(|it| Format::of(&it));
        lock(&self.claims).extend(format.map(|it| (Arc::clone(location), it)));
        Ok(format)
    }

    /// Finds a key among those at hand, or else among the retired ones that they open. A missing key is never taken for
    /// damage, which a restore would skip.
    fn cipher(&self, store: &Store, id: u64) -> Result<Arc<Cipher>> {
        if let Some(cipher) = lock(&self.ciphers).get(&id) {
            return Ok(Arc::clone(cipher));
        }
        let mut keys = self.source.all();
        for (at_hand, key) in keys.clone() {
            let name = keys_name(at_hand);
            for backend in [&store.backend, &self.root_backend] {
                if keys.iter().all(|(key_id, _)| *key_id != id)
                    && let Some(object) = backend.get(&name).with_context(|| format!("cannot read {store}/{name}"))?
                    && let Some(retired) = Cipher::new(&key)?.decrypt(&name, &object)
                {
                    keys.extend(retired.as_chunks::<DERIVED_KEY_BYTES>().0.iter().map(decode_key));
                }
            }
        }
        let (_, key) = keys.iter().find(|(key_id, _)| *key_id == id).with_context(|| store.lacks_master_key(id))?;
        let cipher = Arc::new(Cipher::new(key)?);
        lock(&self.ciphers).insert(id, Arc::clone(&cipher));
        Ok(cipher)
    }

    /// Stores the retired keys under the current one, so that it alone opens the whole backup. Returns its cipher.
    fn publish(&self, store: &Store, current: &DerivedKey, retired: &[DerivedKey]) -> Result<Arc<Cipher>> {
        let (id, key) = current;
        let (cipher, entry) = (Cipher::new(key)?, (Arc::clone(&store.location), *id));
        if !retired.is_empty() && !lock(&self.published).contains(&entry) {
            let bytes = Vec::from_iter(retired.iter().flat_map(|(id, key)| id.to_be_bytes().into_iter().chain(*key)));
            let name = keys_name(*id);
            for backend in [store.writable()?, &*self.root_backend] {
                backend.put(&name, cipher.encrypt(Format::MasterKey(*id), &name, &bytes)?, true)?;
            }
            lock(&self.published).insert(entry);
        }
        Ok(Arc::new(cipher))
    }
}

fn keys_name(id: u64) -> String {
    format!("{KEYS}/{}", key_name(id))
}

fn decode_key(bytes: &[u8; DERIVED_KEY_BYTES]) -> DerivedKey {
    (u64::from_be_bytes(std::array::from_fn(|at| bytes[at])), std::array::from_fn(|at| bytes[8 + at]))
}

#[cfg(test)]
mod tests;
