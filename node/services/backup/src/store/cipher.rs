//! Encrypts a backup's objects with AES-256-GCM. Names and sizes stay visible.
//!
//! An object is a header that gives its `Format`, a random nonce, and the ciphertext with its tag. Its name is
//! authenticated too, so no object can take another's place.

use std::path::Path;

use anyhow::{Context as _, anyhow};
use bytes::Bytes;
use onsale_auth::secret::random;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};

const OWN_KEY_MAGIC: &[u8; 8] = b"ONSALEE1";
/// The key's ID follows it.
const MASTER_KEY_MAGIC: &[u8; 8] = b"ONSALEE2";

pub(super) struct Cipher(LessSafeKey);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    Plain,
    /// Encrypted with the backup's own key.
    OwnKey,
    /// Encrypted with the key that is derived from the master key with this ID.
    MasterKey(u64),
}

impl Format {
    pub fn of(object: &[u8]) -> Format {
        match object.strip_prefix(MASTER_KEY_MAGIC).and_then(<[u8]>::first_chunk) {
            Some(id) => Format::MasterKey(u64::from_be_bytes(*id)),
            None if object.starts_with(OWN_KEY_MAGIC) => Format::OwnKey,
            None => Format::Plain,
        }
    }

    fn header(self) -> Vec<u8> {
        match self {
            Format::Plain => Vec::new(),
            Format::OwnKey => OWN_KEY_MAGIC.to_vec(),
            Format::MasterKey(id) => [*MASTER_KEY_MAGIC, id.to_be_bytes()].concat(),
        }
    }
}

impl Cipher {
    pub fn read(key_file: &Path) -> anyhow::Result<Cipher> {
        let key = onsale_auth::secret::read_key(key_file);
        let key = key.with_context(|| format!("cannot use the backup's key file {}", key_file.display()))?;
        Cipher::new(&key)
    }

    pub fn new(key: &[u8]) -> anyhow::Result<Cipher> {
        let key = UnboundKey::new(&AES_256_GCM, key).map_err(|_| anyhow!("the key is too short"))?;
        Ok(Cipher(LessSafeKey::new(key)))
    }

    pub fn encrypt(&self, format: Format, name: &str, bytes: &[u8]) -> anyhow::Result<Bytes> {
        let nonce: [u8; NONCE_LEN] = random()?;
        let header = format.header();
        let mut object = Vec::with_capacity(header.len() + NONCE_LEN + bytes.len() + AES_256_GCM.tag_len());
        for part in [&header[..], &nonce, bytes] {
            object.extend_from_slice(part);
        }
        let nonce = Nonce::assume_unique_for_key(nonce);
        let (key, body) = (&self.0, &mut object[header.len() + NONCE_LEN..]);
        let tag = key.seal_in_place_separate_tag(nonce, Aad::from(name), body);
        let tag = tag.map_err(|_| anyhow!("it is too large to encrypt"))?;
        object.extend_from_slice(tag.as_ref());
        Ok(object.into())
    }

    /// Returns `None` if the object was changed, or was not encrypted with this key under this name.
    pub fn decrypt(&self, name: &str, object: &[u8]) -> Option<Bytes> {
        let (nonce, body) = object.get(Format::of(object).header().len()..)?.split_first_chunk()?;
        let (nonce, mut body) = (Nonce::assume_unique_for_key(*nonce), body.to_vec());
        let length = self.0.open_in_place(nonce, Aad::from(name), &mut body).ok()?.len();
        body.truncate(length);
        Some(body.into())
    }
}
