//! TLS of a node. Certificates say who somebody is by a URI ([`names`]) and never where: nodes move. They are made by
//! [`authority`] and put where they belong by [`making`], read from a folder by [`folder`], and renewed there while the node runs ([`Tls`]). Connections between
//! nodes need one on both ends; partners and people may show one instead of a key.

pub mod authority;
pub mod folder;
mod greeting;
pub mod making;
mod names;
mod net;
mod trouble;
mod verifier;

pub use greeting::Listener;
pub use names::{Name, Owner};
pub use net::{Client, is_pair};
pub use trouble::explain;

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use arc_swap::ArcSwap;
use cluster::components::{Incoming, Net, WallClock};
use rustls::crypto::CryptoProvider;

use self::folder::{Certificates, Fault, Files, Life, Place};
use self::net::{Sealed, Way};

/// What all of TLS is computed with.
#[allow(deprecated)] // for want of key exchange that withstands quantum computers, which only the C library has
pub fn cryptography() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// How often the files are looked at. Not by notices of the file system: those miss links that are swapped.
const LOOK_EVERY: Duration = Duration::from_secs(10);

/// The certificates of a running node, the newest that can be used.
pub struct Tls {
    place: Place,
    wall: Arc<dyn WallClock>,
    current: ArcSwap<Certificates>,
    looked: Mutex<Looked>,
    refused: AtomicU64,
}

/// What the last look at the files found.
struct Looked {
    files: Files,
    fault: Option<Fault>,
}

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tls")
            .field("place", &self.place)
            .finish_non_exhaustive()
    }
}

impl Tls {
    /// Reads the node's certificates; what cannot be used is told at once.
    pub fn open(place: Place, wall: Arc<dyn WallClock>) -> Result<Arc<Tls>, Fault> {
        let files = Files::read(&place)?;
        let certificates = files.certificates(&place, wall.now_ms() / 1000)?;
        Ok(Arc::new(Tls {
            place,
            wall,
            current: ArcSwap::from_pointee(certificates),
            looked: Mutex::new(Looked { files, fault: None }),
            refused: AtomicU64::new(0),
        }))
    }

    /// Takes over files that have changed. Those that cannot be used leave the old certificates as they are.
    pub fn look(&self) -> Result<bool, Fault> {
        let mut looked = self.looked.lock().unwrap_or_else(PoisonError::into_inner);
        let renewed = Files::read(&self.place).and_then(|files| {
            if files == looked.files {
                return Ok(None);
            }
            let certificates = files.certificates(&self.place, self.wall.now_ms() / 1000)?;
            Ok(Some((files, certificates)))
        });
        match renewed {
            Ok(None) => {
                looked.fault = None;
                Ok(false)
            }
            Ok(Some((files, certificates))) => {
                self.current.store(Arc::new(certificates));
                *looked = Looked { files, fault: None };
                Ok(true)
            }
            Err(fault) => {
                looked.fault = Some(fault.clone());
                Err(fault)
            }
        }
    }

    /// Looks at the files for as long as the node runs, and calls `told` with each change of what they are.
    pub async fn follow(self: Arc<Self>, told: impl Fn(Result<(), &Fault>)) {
        let mut last: Option<Fault> = None;
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            match self.look() {
                Ok(true) => told(Ok(())),
                Ok(false) if last.is_some() => told(Ok(())),
                Ok(false) => {}
                Err(fault) if last.as_ref() == Some(&fault) => continue,
                Err(fault) => {
                    told(Err(&fault));
                    last = Some(fault);
                    continue;
                }
            }
            last = None;
        }
    }

    /// Until when each certificate is good.
    pub fn lives(&self) -> Vec<Life> {
        self.current.load().lives.clone()
    }

    /// Why the files that are there now are not used.
    pub fn fault(&self) -> Option<Fault> {
        let looked = self.looked.lock().unwrap_or_else(PoisonError::into_inner);
        looked.fault.clone()
    }

    /// Connections that were refused since the start.
    pub fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }

    /// The network between nodes: both ends show whose they are.
    pub fn between_nodes(self: &Arc<Self>, net: Arc<dyn Net>) -> Arc<dyn Net> {
        Arc::new(Sealed {
            net,
            tls: Arc::clone(self),
            way: Way::Peers,
        })
    }

    /// How this node calls the HTTP address of another.
    pub fn hops(self: &Arc<Self>, net: Arc<dyn Net>) -> Arc<dyn Net> {
        Arc::new(Sealed {
            net,
            tls: Arc::clone(self),
            way: Way::Hops,
        })
    }

    /// Connections as they come out of their greeting, those that fail it as errors.
    pub fn greet_all(self: &Arc<Self>, listener: Listener, incoming: Incoming) -> Incoming {
        greeting::greet_all(Arc::clone(self), listener, incoming)
    }
}
