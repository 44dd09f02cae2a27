//! Reconstructs from the cluster's audit log who created each key, and when.

use std::collections::{BTreeMap, BTreeSet};

use onsale_log::v1::Byline;
use onsale_map::RootAuditLog;
use prost::Message as _;

#[derive(Default)]
pub(crate) struct KeyHistory {
    /// In order of creation. A username that is used again has an entry for each use.
    entries: Vec<Entry>,
    /// The index of each key ID's most recent entry.
    latest: BTreeMap<String, usize>,
}

pub(crate) struct Entry {
    pub(crate) key_id: String,
    pub(crate) is_revoked: bool,
    /// The creator's entry, and the time in Unix milliseconds.
    created: Option<(usize, u64)>,
}

impl KeyHistory {
    pub(crate) fn read(audit_log: &RootAuditLog) -> KeyHistory {
        let mut history = KeyHistory::default();
        // A rejection code of 0 means that the change was applied.
        for record in audit_log.iter().filter(|record| record.rejection == 0) {
            match (record.change.as_str(), record.subject.strip_prefix("key ")) {
                ("put_key", Some(key_id)) => {
                    let principal = Byline::decode(record.principal.clone()).unwrap_or_default();
                    let creator = history.find_or_add(&principal.actor);
                    history.add(key_id, Some((creator, record.at_ms)));
                }
                ("revoke_key", Some(key_id)) => {
                    let index = history.find_or_add(key_id);
                    history.entries[index].is_revoked = true;
                }
                _ => {}
            }
        }
        history
    }

    /// Returns a key's creator, and the time of its creation.
    pub(crate) fn creation(&self, key_id: &str) -> Option<(&Entry, u64)> {
        let (creator, at_ms) = self.entries[*self.latest.get(key_id)?].created?;
        Some((&self.entries[creator], at_ms))
    }

    /// Returns the remaining keys that a key created, directly or through others.
    pub(crate) fn descendants(&self, key_id: &str) -> Vec<&str> {
        let mut creators = BTreeSet::from_iter(self.latest.get(key_id).copied());
        let mut found = Vec::new();
        // A creator always precedes the keys that it created, so one pass finds them all.
        for (index, entry) in self.entries.iter().enumerate() {
            let creator = entry.created.map(|(creator, _)| creator);
            if creator.is_some_and(|creator| creators.contains(&creator)) {
                creators.insert(index);
                // Skip an entry whose username has since been given to a new key.
                if !entry.is_revoked && self.latest[&entry.key_id] == index {
                    found.push(entry.key_id.as_str());
                }
            }
        }
        found
    }

    /// The first key and the users of an identity provider have no record of their creation.
    fn find_or_add(&mut self, key_id: &str) -> usize {
        self.latest.get(key_id).copied().unwrap_or_else(|| self.add(key_id, None))
    }

    fn add(&mut self, key_id: &str, created: Option<(usize, u64)>) -> usize {
        let index = self.entries.len();
        self.latest.insert(key_id.into(), index);
        self.entries.push(Entry { key_id: key_id.into(), is_revoked: false, created });
        index
    }
}
