//! Keeps a renewed OAuth refresh token in a file, because the configured one may have expired by the next start.
//!
//! The file's name and key derive from the configured token. The file alone therefore reveals nothing, and a newly
//! configured token starts afresh.

use std::fs;
use std::io::Write as _;
use std::path::PathBuf;

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;
use ring::rand::{SecureRandom as _, SystemRandom};

use super::OAuthConfig;

pub(super) struct TokenStore {
    file: PathBuf,
    key: [u8; 32],
}

impl TokenStore {
    /// Returns `None` without a directory or a refresh token.
    pub(super) fn new(config: &OAuthConfig) -> Option<TokenStore> {
        let directory = config.store_dir.as_ref().filter(|_| !config.refresh_token.is_empty())?;
        let key = hmac::Key::new(hmac::HMAC_SHA256, config.refresh_token.as_bytes());
        let derive = |purpose: &str| hmac::sign(&key, format!("{purpose} {}", config.token_url).as_bytes());
        Some(TokenStore {
            file: directory.join(hex::encode(&derive("name").as_ref()[..16])),
            key: derive("key").as_ref().try_into().ok()?,
        })
    }

    pub(super) fn read(&self) -> Option<String> {
        let mut bytes = onsale_units::file::read(&self.file, onsale_units::file::SETTINGS_BYTES_MAX).ok()?;
        let (nonce, encrypted) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
        let token = self.cipher()?.open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::empty(), encrypted).ok()?;
        String::from_utf8(token.to_vec()).ok()
    }

    /// Replaces the file atomically. Returns `None` if that fails.
    pub(super) fn write(&self, token: &str) -> Option<()> {
        let (mut nonce, mut bytes) = ([0; NONCE_LEN], token.as_bytes().to_vec());
        SystemRandom::new().fill(&mut nonce).ok()?;
        self.cipher()?.seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut bytes).ok()?;
        let directory = self.file.parent()?;
        fs::create_dir_all(directory).ok()?;
        let mut draft = tempfile::NamedTempFile::new_in(directory).ok()?;
        draft.write_all(&[&nonce[..], &bytes[..]].concat()).ok()?;
        draft.as_file().sync_all().ok()?;
        draft.persist(&self.file).ok()?;
        fs::File::open(directory).ok()?.sync_all().ok()
    }

    fn cipher(&self) -> Option<LessSafeKey> {
        UnboundKey::new(&AES_256_GCM, &self.key).ok().map(LessSafeKey::new)
    }
}
