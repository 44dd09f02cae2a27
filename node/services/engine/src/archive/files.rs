//! Stores archived events with their summaries in encrypted files, which outlive the process.
//!
//! A file's name and key are derived from the event's whole state, the master key and the program's build. Only a
//! reader who already has that state, from a snapshot, can find and open the file. So a stale or foreign file is never
//! taken for the current one, and a file with erased data is unreadable once the old snapshot and log are gone.
//!
//! An attachment is a file with the same key and the same name, except for its extension. Both are pruned together.
//!
//! The state is stored compressed, in the form that snapshots copy. No snapshot refers to a file, so files are not
//! synced. One that is missing or damaged is written again.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::{fs, io};

use bytes::Bytes;
use onsale_actors::archive::ArchivedBytes;
use onsale_auth::secret::random;
use onsale_cluster::piece::{Frame, Segment};
use onsale_units::lock;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;
use xxhash_rust::xxh3::xxh3_128;

use crate::privacy::MasterKeys;

const EXTENSION: &str = "sealed";

#[derive(Debug)]
pub struct Directory {
    path: PathBuf,
    /// Identifies the program's build, and starts the name of every file.
    build: String,
    next_draft: AtomicU64,
    /// By name, without the extension.
    files: Mutex<BTreeMap<String, Usage>>,
}

#[derive(Debug, Default)]
struct Usage {
    /// Each [`File`] of this name has a clone.
    holders: Arc<()>,
    /// Whether it has had no holder since the last pruning.
    is_stale: bool,
}

/// A file that is not pruned while this value exists. It has the encrypted state and summaries, and then the nonce.
pub struct File {
    path: PathBuf,
    secret: [u8; 32],
    _holder: Arc<()>,
}

impl Usage {
    fn hold(&mut self) -> Arc<()> {
        self.is_stale = false;
        Arc::clone(&self.holders)
    }
}

impl Directory {
    /// Deletes unfinished files and those of other builds, which may have summarised events differently.
    pub fn open(path: &Path, build: u64) -> io::Result<Directory> {
        let (build, mut files) = (format!("{build:016x}"), BTreeMap::new());
        let entries = match fs::read_dir(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            entries => Some(entries?),
        };
        for entry in entries.into_iter().flatten() {
            let entry = entry?;
            match entry.file_name().into_string() {
                Ok(name) if name.starts_with(&build) => {
                    files.insert(stem(&name).to_owned(), Usage::default());
                }
                _ => remove(&entry.path()),
            }
        }
        Ok(Directory { path: path.to_owned(), build, next_draft: AtomicU64::new(1), files: Mutex::new(files) })
    }

    pub fn put(&self, master: Option<&MasterKeys>, state: Vec<u8>, summaries: &[u8]) -> io::Result<File> {
        let (name, secret) = self.name_and_secret(master, &state);
        let path = self.path.join(&name).with_extension(EXTENSION);
        // Hold the name first, so that pruning cannot delete the new file.
        let holder = lock(&self.files).entry(name).or_default().hold();
        let file = File { path, secret, _holder: holder };

        let frame = Frame::compress(&state)?;
        let mut bytes =
            Vec::with_capacity(frame.as_bytes().len() + summaries.len() + AES_256_GCM.tag_len() + NONCE_LEN);
        bytes.extend_from_slice(frame.as_bytes());
        bytes.extend_from_slice(summaries);
        let bytes = file.encrypt(EXTENSION, bytes)?;

        // Another holder may be reading a file of this name, so it is replaced in one step.
        let draft = self.path.join(format!("draft-{}", self.next_draft.fetch_add(1, Ordering::Relaxed)));
        fs::create_dir_all(&self.path)?;
        fs::write(&draft, bytes).and_then(|()| fs::rename(&draft, &file.path)).inspect_err(|_| remove(&draft))?;
        Ok(file)
    }

    /// Returns the file of exactly this state, and its summaries. It checks the whole file, because the event will
    /// later be loaded from it. Only this state gives the key, so nothing is decompressed to compare it.
    pub fn reopen(&self, master: Option<&MasterKeys>, state: &[u8]) -> Option<(File, Vec<u8>)> {
        let (name, secret) = self.name_and_secret(master, state);
        let holder = lock(&self.files).get_mut(&name)?.hold();
        let path = self.path.join(name).with_extension(EXTENSION);
        let file = File { path, secret, _holder: holder };
        let contents = file.contents();
        let contents = contents.inspect_err(|error| tracing::warn!(%error, "rebuilding the file of an archived event"));
        let (frame, summaries) = contents.ok()?;
        (frame.plain_len() == state.len() as u64).then(|| (file, summaries.to_vec()))
    }

    /// Deletes the files that have had no holder since the last call. The delay lets a stopping node keep them.
    pub fn prune(&self) {
        let mut stale = BTreeMap::<String, Vec<PathBuf>>::new();
        for (name, usage) in lock(&self.files).iter_mut() {
            if usage.is_stale {
                stale.insert(name.clone(), Vec::new());
            }
            usage.is_stale = Arc::strong_count(&usage.holders) == 1;
        }
        if stale.is_empty() {
            return;
        }
        // If the directory cannot be listed, the next call tries again.
        let Ok(entries) = fs::read_dir(&self.path).and_then(|it| it.collect::<io::Result<Vec<_>>>()) else {
            return;
        };
        for entry in entries {
            if let Some(paths) = stale.get_mut(stem(&entry.file_name().to_string_lossy())) {
                paths.push(entry.path());
            }
        }
        for (name, paths) in stale {
            // The lock keeps others from holding the name until its files are gone.
            let mut files = lock(&self.files);
            if files.get(&name).is_some_and(|it| it.is_stale) {
                files.remove(&name);
                for path in &paths {
                    remove(path);
                }
            }
        }
    }

    /// The summaries have hashes of names, which the snapshot's readers could test guesses against. The master key
    /// prevents that. A node without one cannot compute such hashes.
    fn name_and_secret(&self, master: Option<&MasterKeys>, state: &[u8]) -> (String, [u8; 32]) {
        let key = master.map_or([0; 32], |it| it.derive_current("archive", &[]));
        let (key, hash) = (hmac::Key::new(hmac::HMAC_SHA256, &key), xxh3_128(state));
        let derive = |purpose: &str| -> [u8; 32] {
            let tag = hmac::sign(&key, format!("{purpose} {} {hash:032x}", self.build).as_bytes());
            std::array::from_fn(|at| tag.as_ref()[at])
        };
        (format!("{}-{}", self.build, hex::encode(&derive("name")[..16])), derive("key"))
    }
}

fn stem(name: &str) -> &str {
    name.split_once('.').map_or(name, |(stem, _)| stem)
}

fn remove(path: &Path) {
    if let Err(error) = fs::remove_file(path) {
        tracing::debug!(%error, "cannot delete the file of an archived event until the next start");
    }
}

impl File {
    fn key(&self) -> io::Result<LessSafeKey> {
        let key = UnboundKey::new(&AES_256_GCM, &self.secret);
        key.map(LessSafeKey::new).map_err(|_| io::Error::other("the key has the wrong length"))
    }

    /// Returns the state and the summaries.
    fn contents(&self) -> io::Result<(Frame, Bytes)> {
        Frame::split_from(self.decrypt(EXTENSION)?.into())
    }

    /// Returns the contents of the file with this extension. No file with another one accepts them.
    fn encrypt(&self, extension: &str, mut bytes: Vec<u8>) -> io::Result<Vec<u8>> {
        let nonce = random::<NONCE_LEN>().map_err(io::Error::other)?;
        let aad = Aad::from(extension.as_bytes());
        let sealed = self.key()?.seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), aad, &mut bytes);
        sealed.map_err(|_| io::Error::other("the event is too large to encrypt"))?;
        bytes.extend_from_slice(&nonce);
        Ok(bytes)
    }

    /// Reads the file with this extension: an attachment, or the state followed by the summaries.
    fn decrypt(&self, extension: &str) -> io::Result<Vec<u8>> {
        let path = self.path.with_extension(extension);
        let with_path = |reason: &dyn std::fmt::Display| io::Error::other(format!("{}: {reason}", path.display()));
        let damaged = || with_path(&"the file is damaged");
        let mut bytes = fs::read(&path).map_err(|error| with_path(&error))?;
        let (sealed, nonce) = bytes.split_last_chunk_mut::<NONCE_LEN>().ok_or_else(damaged)?;
        let aad = Aad::from(extension.as_bytes());
        let opened = self.key()?.open_in_place(Nonce::assume_unique_for_key(*nonce), aad, sealed);
        let len = opened.map_err(|_| damaged())?.len();
        bytes.truncate(len);
        Ok(bytes)
    }
}

impl ArchivedBytes for File {
    fn read(&self) -> io::Result<Vec<u8>> {
        self.contents()?.0.decompress()
    }

    fn segment(&self) -> io::Result<Segment> {
        Ok(Segment::Compressed(self.contents()?.0))
    }

    fn attach(&self, name: &str, bytes: Vec<u8>) {
        // A partly written file counts as damaged.
        let written = self.encrypt(name, bytes).and_then(|bytes| fs::write(self.path.with_extension(name), bytes));
        if let Err(error) = written {
            tracing::debug!(%error, "cannot store a summary of an archived event; it will be made again");
        }
    }

    fn attachment(&self, name: &str) -> Option<Vec<u8>> {
        self.decrypt(name).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STATE: &[u8] = b"the orders of Ada Quillfeather";
    const SUMMARIES: &[u8] = b"one order";

    fn paths(dir: &Path) -> Vec<PathBuf> {
        dir.read_dir().unwrap().map(|it| it.unwrap().path()).collect()
    }

    /// Archives `STATE` in a process that then stops. Returns the file's path.
    fn leave_file(dir: &Path, master: Option<&MasterKeys>) -> PathBuf {
        Directory::open(dir, 1).unwrap().put(master, STATE.to_vec(), SUMMARIES).unwrap().path
    }

    #[test]
    fn file_outlives_a_restart_but_opens_only_for_its_state_key_and_build() {
        let root = tempfile::tempdir().unwrap();
        let (dir, master) = (root.path(), MasterKeys::unlock(&[[1; 32], [2; 32]], None).unwrap());
        let path = leave_file(dir, Some(&master));
        let bytes = fs::read(&path).unwrap();
        assert!([STATE, SUMMARIES].iter().all(|text| !bytes.windows(text.len()).any(|it| it == *text)));

        let directory = Directory::open(dir, 1).unwrap();
        let (file, summaries) = directory.reopen(Some(&master), STATE).unwrap();
        assert_eq!((file.read().unwrap(), summaries), (STATE.to_vec(), SUMMARIES.to_vec()));
        let rotated = master.rotated(MasterKeys::new(&[2; 32]).id()).unwrap();
        for other in [None, Some(&rotated), Some(&MasterKeys::new(&[3; 32]))] {
            assert!(directory.reopen(other, STATE).is_none());
        }

        // The state after an erasure does not open the old file, even if that is under the new one's name.
        let erased: &[u8] = b"the orders of ";
        assert!(directory.reopen(Some(&master), erased).is_none());
        let new = directory.put(Some(&master), erased.to_vec(), SUMMARIES).unwrap();
        fs::copy(&path, &new.path).unwrap();
        assert!(new.read().is_err() && directory.reopen(Some(&master), erased).is_none());

        assert!(Directory::open(dir, 2).unwrap().reopen(Some(&master), STATE).is_none());
        assert!(paths(dir).is_empty());
    }

    #[test]
    fn snapshot_gets_the_state_as_it_was_compressed_once_unless_the_file_is_damaged() {
        let root = tempfile::tempdir().unwrap();
        let state = STATE.repeat(1_000);
        let file = Directory::open(root.path(), 1).unwrap().put(None, state.clone(), SUMMARIES).unwrap();
        assert_eq!(file.segment().unwrap(), Segment::Compressed(Frame::compress(&state).unwrap()));
        let mut bytes = fs::read(&file.path).unwrap();
        assert!(bytes.len() < state.len() / 10);
        bytes[20] ^= 1;
        fs::write(&file.path, bytes).unwrap();
        assert!(file.segment().is_err());
    }

    #[test]
    fn damaged_file_is_refused_and_written_again() {
        let root = tempfile::tempdir().unwrap();
        let path = leave_file(root.path(), None);
        let intact = fs::read(&path).unwrap();
        let directory = Directory::open(root.path(), 1).unwrap();
        for at in 0..intact.len() {
            let mut flipped = intact.clone();
            flipped[at] ^= 1;
            for damaged in [&flipped[..], &intact[..at]] {
                fs::write(&path, damaged).unwrap();
                assert!(directory.reopen(None, STATE).is_none(), "{at}");
            }
        }
        directory.put(None, STATE.to_vec(), SUMMARIES).unwrap();
        assert_eq!(directory.reopen(None, STATE).unwrap().1, SUMMARIES);
        assert_eq!(paths(root.path()), [path]);
    }

    #[test]
    fn attachment_lives_and_ends_with_its_state() {
        let root = tempfile::tempdir().unwrap();
        let (dir, days) = (root.path(), b"seven days of revenue");
        let first = Directory::open(dir, 1).unwrap().put(None, STATE.to_vec(), SUMMARIES).unwrap();
        assert_eq!(first.attachment("days"), None);
        first.attach("days", days.to_vec());
        let path = first.path.with_extension("days");
        assert!(!fs::read(&path).unwrap().windows(days.len()).any(|it| it == days));

        let directory = Directory::open(dir, 1).unwrap();
        let (file, _) = directory.reopen(None, STATE).unwrap();
        let other = directory.put(None, b"another state".to_vec(), SUMMARIES).unwrap();
        directory.prune();
        directory.prune();
        assert_eq!(file.attachment("days"), Some(days.to_vec()));
        for (holder, name) in [(&file, "buyers"), (&other, "days")] {
            fs::copy(&path, holder.path.with_extension(name)).unwrap();
            assert_eq!(holder.attachment(name), None, "{name}");
        }
        fs::write(&path, "damaged").unwrap();
        assert_eq!(file.attachment("days"), None);

        drop((file, other));
        directory.prune();
        directory.prune();
        assert!(paths(dir).is_empty());
    }

    #[test]
    fn pruning_deletes_only_files_that_stayed_out_of_use() {
        let root = tempfile::tempdir().unwrap();
        let dir = root.path();
        let left = leave_file(dir, None);
        for name in ["draft-1", "7.sealed"] {
            fs::write(dir.join(name), "left by a crash or an earlier release").unwrap();
        }
        let directory = Directory::open(dir, 1).unwrap();
        assert_eq!(paths(dir), [left.as_path()]);
        let put = |state: &[u8]| directory.put(None, state.to_vec(), SUMMARIES).unwrap();
        // Installing a snapshot can archive a state that is still in use. Both holders share a file.
        let (held, copy, resumed) = (put(b"held"), put(b"held"), put(b"resumed"));
        drop((copy, resumed));
        directory.prune();
        assert_eq!(paths(dir).len(), 3);
        let (resumed, _) = directory.reopen(None, b"resumed").unwrap();
        directory.prune();
        assert!(!left.exists());
        assert_eq!([held.read().unwrap(), resumed.read().unwrap()], [b"held".to_vec(), b"resumed".to_vec()]);
        drop((held, resumed));
        directory.prune();
        directory.prune();
        assert!(paths(dir).is_empty());
    }
}
