//! This node's durable list of the data directories that forced takeovers have expelled. The peer listener rejects
//! their calls, and a node that finds its own identity in the list refuses to start.
//!
//! In a *forced takeover*, a standby site replaces the active one without its agreement.

use std::io;
use std::sync::Arc;

use arc_swap::ArcSwap;
use onsale_map::{ExpelledDir, Fencing, Map};

use crate::data_dir::Identity;
use crate::snapshot::SnapshotStore;

/// The exact error message that an expelled node receives.
pub(crate) const EXPELLED: &str = "EXPELLED: another site has taken over";

/// The file in the snapshot directory. It has the term, then one line with each directory's identity and address.
const FILE: crate::restore::MetadataFile = crate::restore::MetadataFile::Expelled;

pub(crate) struct Fence {
    fencing: ArcSwap<Fencing>,
    /// Held while the file is written.
    writing: tokio::sync::Mutex<()>,
    store: SnapshotStore,
}

impl Fence {
    pub(crate) async fn open(store: &SnapshotStore) -> io::Result<Fence> {
        let bytes = store.read_metadata(FILE).await?;
        let damaged = || {
            let message = format!("the file `{}` is damaged", FILE.name());
            io::Error::new(io::ErrorKind::InvalidData, message)
        };
        let fencing = parse(&String::from_utf8_lossy(&bytes)).ok_or_else(damaged)?;
        Ok(Fence {
            fencing: ArcSwap::from_pointee(fencing),
            writing: tokio::sync::Mutex::default(),
            store: store.clone(),
        })
    }

    pub(crate) fn is_expelled(&self, id: Identity) -> bool {
        self.fencing.load().is_expelled(id.node, id.incarnation)
    }

    pub(crate) fn fencing(&self) -> Arc<Fencing> {
        self.fencing.load_full()
    }

    /// Returns the fencing of a takeover that has started on this node, but is not yet in `map`.
    pub(crate) fn pending_fencing(&self, map: &Map) -> Option<Arc<Fencing>> {
        Some(self.fencing()).filter(|fencing| fencing.term > map.fencing.term)
    }

    /// Durably adds more expelled directories.
    pub(crate) async fn extend(&self, other: &Fencing) -> io::Result<()> {
        let _writing = self.writing.lock().await;
        let mut fencing = Fencing::clone(&self.fencing());
        fencing.merge(other);
        if fencing != *self.fencing() {
            self.store.write_metadata(FILE, encode(&fencing)).await?;
            self.fencing.store(Arc::new(fencing));
        }
        Ok(())
    }
}

fn encode(fencing: &Fencing) -> String {
    let lines = fencing.expelled.iter().map(|dir| {
        let (node, incarnation) = (dir.node, dir.incarnation);
        format!("{} {}\n", Identity { node, incarnation }, dir.peer_address)
    });
    format!("{}\n{}", fencing.term, lines.collect::<String>())
}

fn parse(text: &str) -> Option<Fencing> {
    let mut lines = text.lines();
    let term = lines.next().map_or(Some(0), |line| line.parse().ok())?;
    let expelled = lines.map(|line| {
        let (id, address) = line.split_once(' ')?;
        let Identity { node, incarnation } = Identity::parse(id)?;
        Some(ExpelledDir { node, incarnation, peer_address: address.into() })
    });
    Some(Fencing { term, expelled: expelled.collect::<Option<_>>()? })
}
