//! Tests a directory under the master keys. The key with the ID `n` consists of the byte `n`.

use std::path::Path;

use super::*;
use crate::BackupConfig;

struct Keys(Vec<u8>, Option<Plaintext>);

impl MasterKeySource for Keys {
    fn all(&self) -> Vec<DerivedKey> {
        self.0.iter().map(|it| (u64::from(*it), [*it; 32])).collect()
    }

    fn history(&self) -> anyhow::Result<Vec<DerivedKey>> {
        Ok(self.all())
    }

    fn plaintext(&self) -> Option<Plaintext> {
        self.1
    }
}

const UNSAVED: Option<Plaintext> = Some(Plaintext::Continued);

fn keyless(dir: &Path) -> Store {
    Store::open(&BackupConfig { to: dir.display().to_string(), ..BackupConfig::default() }).unwrap()
}

fn open(dir: &Path, keys: &[u8], plaintext: Option<Plaintext>) -> Store {
    keyless(dir).with_master_keys(Arc::new(Keys(keys.to_vec(), plaintext)))
}

fn is_plain(dir: &Path, name: &str) -> bool {
    std::fs::read(dir.join(name)).unwrap() == b"secret"
}

#[test]
fn new_backup_is_encrypted_and_follows_a_rotation() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    for (keys, name) in [(&[1][..], CLUSTER), (&[1], "old"), (&[1, 2], "new")] {
        open(dir, keys, UNSAVED).put(name, "secret".into()).unwrap();
        assert!(!is_plain(dir, name));
        assert_eq!(open(dir, &keys[keys.len() - 1..], None).read("cluster").unwrap(), "secret");
    }
    assert_eq!(open(dir, &[2], None).read("old").unwrap(), "secret");

    // A restore would skip damage, and so lose the latest orders without a word.
    for store in [open(dir, &[1], None), open(dir, &[], None), keyless(dir)] {
        let error = store.read("new").unwrap_err();
        assert!(!error.is::<Damage>() && error.to_string().contains("master key 0000000000000002"), "{error}");
    }
    std::fs::write(dir.join("forged"), "secret").unwrap();
    assert!(open(dir, &[2], None).read("forged").unwrap_err().is::<Damage>());
}

#[test]
fn plain_backup_continues_until_the_key_is_saved() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    keyless(dir).put(CLUSTER, "secret".into()).unwrap();
    let unsaved = open(dir, &[], UNSAVED);
    unsaved.put("old", "secret".into()).unwrap();
    unsaved.nested("next").put(CLUSTER, "secret".into()).unwrap();
    assert!(is_plain(dir, "old") && is_plain(dir, "next/cluster") && !unsaved.has_left_plaintext().unwrap());
    assert_eq!(unsaved.plaintext(), UNSAVED);
    assert_eq!(unsaved.with_key(&[9; 32]).unwrap().read("old").unwrap(), "secret");

    let saved = open(dir, &[1], None);
    saved.put("new", "secret".into()).unwrap();
    assert!(!is_plain(dir, "new") && saved.has_left_plaintext().unwrap() && saved.plaintext().is_none());
    assert_eq!(saved.read("old").unwrap(), "secret");
    saved.encrypt_in_place("old").unwrap();
    assert!(!is_plain(dir, "old"));
    assert_eq!(saved.read("old").unwrap(), "secret");
}

#[test]
fn plaintext_can_be_chosen_only_for_a_new_backup() {
    let dir = tempfile::tempdir().unwrap();
    for (name, first) in [("plain", Some(Plaintext::Chosen)), ("encrypted", UNSAVED)] {
        let dir = dir.path().join(name);
        open(&dir, &[1], first).put(CLUSTER, "secret".into()).unwrap();
        open(&dir, &[1], Some(Plaintext::Chosen)).put("later", "secret".into()).unwrap();
        assert_eq!(is_plain(&dir, "later"), name == "plain");
    }
}
