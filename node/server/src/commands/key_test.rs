//! Checks that a master key file decrypts the personal data and secrets in a backup, for `restore` and `backup-drill`.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use onsale_api::master_key::key_name;
use onsale_backup::encrypted::EncryptedSamples;
use onsale_backup::print;
use onsale_engine::master_key::stored_secrets;
use onsale_engine::privacy::{MasterKeyFile, MasterKeys};

use super::recovery::Recovery;
use crate::config::Config;

#[derive(clap::Args, Clone, Debug, Default)]
pub struct KeyFile {
    /// The master key file, which opens the backup and its personal data [default: that of the node in --config]
    #[arg(long, value_name = "FILE", env = "ONSALE_MASTER_KEY_FILE")]
    master_key: Option<PathBuf>,
}

impl KeyFile {
    /// Returns the file that was named, or else the node's own if that is readable.
    pub(super) fn locate(&self, config: Option<&Config>) -> Option<PathBuf> {
        let configured = config.map(|it| MasterKeyFile::locate(&it.privacy, &it.node.data_dir));
        self.master_key.clone().or_else(|| configured.filter(|path| File::open(path).is_ok()))
    }

    /// Tests the key after a restore. The restore is complete without it, so a failure is only a warning unless the
    /// user passed `--master-key`.
    pub(super) fn after_restore(
        &self,
        config: Option<&Config>,
        recovery: Option<&Recovery>,
        data: &EncryptedSamples,
    ) -> anyhow::Result<()> {
        match self.test(config, recovery, data) {
            Err(error) if self.master_key.is_none() => print(format_args!("WARNING: {error:#}")),
            result => result.context("the data directory was restored, but the key test failed"),
        }
    }

    pub(super) fn test(
        &self,
        config: Option<&Config>,
        recovery: Option<&Recovery>,
        data: &EncryptedSamples,
    ) -> anyhow::Result<()> {
        let Some(needed) = needed_keys(data) else {
            return print("the backup has no personal data or stored secrets on which to test a master key");
        };
        if let Some(recovery) = recovery.filter(|_| self.master_key.is_none()) {
            let context = || format!("this backup needs {needed}, which the recovery file lacks. Use a newer one");
            return print(try_keys(&recovery.master_keys, data).with_context(context)?);
        }
        let path = self.locate(config).with_context(|| {
            format!(
                "this backup needs {needed}, and there is no readable key file. Pass --recovery-file or --master-key, \
                 or set privacy.master_key"
            )
        })?;
        let summary = MasterKeyFile::read_keys(&path).and_then(|keys| try_keys(&keys, data));
        let path = path.display();
        let context = || format!("this backup needs {needed}, and {path} does not open it");
        print(summary.with_context(context)?)
    }
}

/// Describes the keys that a node needs for this data, or returns `None` if nothing is encrypted.
fn needed_keys(data: &EncryptedSamples) -> Option<String> {
    let in_keyring = data.map.keyring.as_ref().map_or(&[][..], |it| &it.key_ids);
    // An event may use a key that the keyring lacks, if the root group's backup ends just before a key rotation.
    let used = data.samples.values().flat_map(|it| [it.master, it.key_id()]);
    let mut ids: BTreeSet<u64> = used.filter(|id| !in_keyring.contains(id)).collect();
    // Of the keyring's keys, only the newest is needed, because it unlocks the older ones.
    ids.extend(in_keyring.last());
    if ids.is_empty() {
        let has_secrets = !stored_secrets(&data.map).is_empty();
        return has_secrets.then(|| "the cluster's original master key".into());
    }
    let names = ids.into_iter().map(|id| format!("the master key {}", key_name(id)));
    Some(Vec::from_iter(names).join(" and "))
}

pub(super) fn try_keys(keys: &[[u8; 32]], data: &EncryptedSamples) -> anyhow::Result<String> {
    let names = Vec::from_iter(keys.iter().map(|key| key_name(MasterKeys::new(key).id()))).join(", ");
    let master =
        MasterKeys::unlock(keys, data.map.keyring.as_ref()).with_context(|| format!("the file has {names}"))?;
    let mut events = BTreeSet::new();
    for ((event_id, _), envelope) in &data.samples {
        ensure!(
            master.decrypt_person(*event_id, envelope).is_ok(),
            "cannot decrypt the personal data of event {event_id}. The file has {names}; it must list the needed keys, oldest first"
        );
        events.insert(event_id);
    }
    let secrets = stored_secrets(&data.map);
    for (context, secret) in &secrets {
        ensure!(
            master.decrypt_secret(context, secret).is_some(),
            "cannot decrypt the secret of {}. The file has {names}",
            context.replace(char::is_control, " ")
        );
    }
    Ok(format!(
        "master key {} opens the personal data of {} events, and {} stored secrets",
        key_name(master.key_id()),
        events.len(),
        secrets.len()
    ))
}

#[cfg(test)]
mod tests {
    use onsale_core::ids::{PartnerId, SaleId};
    use onsale_engine::master_key::mail_context;

    use super::*;

    #[test]
    fn missing_key_file_fails_a_drill_but_not_a_restore() {
        let mut data = EncryptedSamples::default();
        assert!(KeyFile::default().test(None, None, &data).is_ok());
        let master = MasterKeys::new(&[1; 32]);
        let envelope = master.encrypt_person(SaleId(5), PartnerId(1), &Default::default()).unwrap();
        data.samples.insert((SaleId(5), master.id()), envelope.into());
        assert!(KeyFile::default().test(None, None, &data).is_err());
        assert!(KeyFile::default().after_restore(None, None, &data).is_ok());
    }

    #[test]
    fn key_is_tried_on_contacts_and_on_secrets() {
        let master = MasterKeys::new(&[1; 32]);
        let (mut contacts, mut secrets) = (EncryptedSamples::default(), EncryptedSamples::default());
        assert_eq!(needed_keys(&contacts), None);
        let envelope = master.encrypt_person(SaleId(5), PartnerId(1), &Default::default()).unwrap();
        contacts.samples.insert((SaleId(5), master.id()), envelope.into());
        let server = secrets.map.mail_servers.entry(String::new()).or_default();
        let password = master.encrypt_secret(&mail_context(server), "a").unwrap();
        server.encrypted_password = password.into();
        for data in [&contacts, &secrets] {
            assert!(needed_keys(data).is_some());
            assert!(try_keys(&[[1; 32]], data).is_ok() && try_keys(&[[2; 32]], data).is_err());
        }

        // After a rotation, the new key alone opens the old data, and the old key no longer does.
        let new_id = MasterKeys::new(&[2; 32]).id();
        let both = MasterKeys::unlock(&[[1; 32], [2; 32]], None).unwrap();
        contacts.map.keyring = Some(both.rotated(new_id).unwrap().keyring().clone());
        let expected = format!("the master key {new_id:016x}");
        assert_eq!(needed_keys(&contacts).unwrap(), expected);
        assert!(try_keys(&[[1; 32]], &contacts).is_err());
        assert!(try_keys(&[[2; 32]], &contacts).is_ok());
    }
}
