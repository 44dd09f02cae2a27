//! Stores archived events in encrypted files.
//!
//! Each file has its own key, which exists only in this process. A file left by a crash or a failed deletion is
//! therefore unreadable, and erasing personal data can ignore it. Files are not synced: a restart recovers the events
//! from snapshots and the log.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::{fs, io};

use onsale_actors::archive::ArchivedBytes;
use onsale_auth::secret::random;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};

#[derive(Debug)]
pub struct Directory {
    path: PathBuf,
    next: AtomicU64,
}

/// An encrypted file that is deleted on drop.
pub struct File {
    path: PathBuf,
    secret: [u8; 32],
}

impl Directory {
    /// Deletes the files of the previous run, whose keys are lost.
    pub fn open(path: &Path) -> io::Result<Directory> {
        match fs::remove_dir_all(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(Directory { path: path.to_owned(), next: AtomicU64::new(1) }),
        }
    }

    pub fn put(&self, mut bytes: Vec<u8>) -> io::Result<File> {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let file =
            File { path: self.path.join(format!("{number}.sealed")), secret: random().map_err(io::Error::other)? };
        let (key, nonce) = file.key()?;
        bytes.reserve_exact(AES_256_GCM.tag_len());
        let sealed = key.seal_in_place_append_tag(nonce, Aad::empty(), &mut bytes);
        sealed.map_err(|_| io::Error::other("the event is too large to encrypt"))?;
        fs::create_dir_all(&self.path)?;
        fs::write(&file.path, bytes)?;
        Ok(file)
    }
}

impl File {
    /// Returns the key and nonce. The key encrypts only one message, so a constant nonce is safe.
    fn key(&self) -> io::Result<(LessSafeKey, Nonce)> {
        let key = UnboundKey::new(&AES_256_GCM, &self.secret);
        let key = key.map_err(|_| io::Error::other("the key has the wrong length"))?;
        Ok((LessSafeKey::new(key), Nonce::assume_unique_for_key([0; NONCE_LEN])))
    }
}

impl ArchivedBytes for File {
    fn read(&self) -> io::Result<Vec<u8>> {
        let with_path = |reason: &dyn std::fmt::Display| io::Error::other(format!("{}: {reason}", self.path.display()));
        let mut bytes = fs::read(&self.path).map_err(|error| with_path(&error))?;
        let (key, nonce) = self.key()?;
        let opened = key.open_in_place(nonce, Aad::empty(), &mut bytes);
        let len = opened.map_err(|_| with_path(&"the file is damaged"))?.len();
        bytes.truncate(len);
        Ok(bytes)
    }
}

impl Drop for File {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_file(&self.path) {
            tracing::debug!(%error, "cannot delete the file of an archived event until the next start");
        }
    }
}
