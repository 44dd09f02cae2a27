//! The folders that a forced takeover has expelled, as this node knows them. The door refuses their calls. A folder
//! that finds its own name here does not start.

use std::io;
use std::sync::Arc;

use arc_swap::ArcSwap;

use crate::folder::Name;
use crate::map::{Expelled, Map, Seizure};
use crate::snapshot::SnapshotStore;

/// The whole message of a refusal to an expelled folder.
pub(crate) const EXPELLED: &str = "EXPELLED: another site has taken over";

/// The file beside the snapshots: the term, then a line for each folder with its name and its address.
const NOTE: crate::restore::Note = crate::restore::Note::Expelled;

pub(crate) struct Fence {
    seizure: ArcSwap<Seizure>,
    /// Held while the file is written.
    writing: tokio::sync::Mutex<()>,
    store: SnapshotStore,
}

impl Fence {
    pub(crate) async fn open(store: &SnapshotStore) -> io::Result<Fence> {
        let note = store.read_note(NOTE).await?;
        let damaged = || {
            io::Error::new(
                io::ErrorKind::InvalidData,
                format!("the file `{}` is damaged", NOTE.name()),
            )
        };
        let seizure = parse(&String::from_utf8_lossy(&note)).ok_or_else(damaged)?;
        Ok(Fence {
            seizure: ArcSwap::from_pointee(seizure),
            writing: tokio::sync::Mutex::default(),
            store: store.clone(),
        })
    }

    pub(crate) fn shuts_out(&self, name: Name) -> bool {
        self.seizure.load().expels(name.node, name.life)
    }

    pub(crate) fn seizure(&self) -> Arc<Seizure> {
        self.seizure.load_full()
    }

    /// Returns the takeover that has begun on this node and has not reached a map yet.
    pub(crate) fn unfinished(&self, map: &Map) -> Option<Arc<Seizure>> {
        Some(self.seizure()).filter(|seizure| seizure.term > map.seizure.term)
    }

    /// Shuts more folders out, durably.
    pub(crate) async fn extend(&self, by: &Seizure) -> io::Result<()> {
        let _writing = self.writing.lock().await;
        let mut seizure = Seizure::clone(&self.seizure());
        seizure.merge(by);
        if seizure != *self.seizure() {
            self.store.write_note(NOTE, print(&seizure)).await?;
            self.seizure.store(Arc::new(seizure));
        }
        Ok(())
    }
}

fn print(seizure: &Seizure) -> String {
    let lines = seizure.expelled.iter().map(|folder| {
        let (node, life) = (folder.node, folder.life);
        format!("{} {}\n", Name { node, life }, folder.peer_address)
    });
    format!("{}\n{}", seizure.term, lines.collect::<String>())
}

fn parse(text: &str) -> Option<Seizure> {
    let mut lines = text.lines();
    let term = lines.next().map_or(Some(0), |line| line.parse().ok())?;
    let expelled = lines.map(|line| {
        let (name, address) = line.split_once(' ')?;
        let Name { node, life } = Name::read(name)?;
        Some(Expelled {
            node,
            life,
            peer_address: address.into(),
        })
    });
    Some(Seizure {
        term,
        expelled: expelled.collect::<Option<_>>()?,
    })
}
