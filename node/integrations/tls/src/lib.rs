//! TLS for a node. Nodes use mutual TLS with each other. Partners and operators may present a certificate instead of an
//! API key. Certificates identify their owner by a URI ([`Name`]) instead of an address, because nodes move.
//!
//! [`authority`] issues certificates, [`provision`] writes them to disk, [`directory`] loads them, and [`Tls`] reloads
//! them while the node runs.

pub mod authority;
pub mod directory;
mod errors;
mod handshake;
mod names;
mod net;
pub mod provision;
mod verifier;

pub use errors::explain;
pub use handshake::Listener;
pub use names::{Name, Owner};
pub use net::{Client, is_pair};

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use arc_swap::ArcSwap;
use onsale_cluster::components::{Net, WallClock};
use onsale_units::lock;
use rustls::crypto::CryptoProvider;

use self::directory::{Certificates, Expiry, Files, LoadError, TlsSettings};
use self::net::{Target, TlsNet};

#[allow(deprecated)] // ring lacks post-quantum key exchange, but the alternative is a C library.
pub fn cryptography() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// The files are polled, because file system notifications miss swapped symlinks.
const RELOAD_INTERVAL: Duration = Duration::from_secs(10);

/// The latest valid certificates of a running node.
pub struct Tls {
    settings: TlsSettings,
    clock: Arc<dyn WallClock>,
    current: ArcSwap<Certificates>,
    loaded: Mutex<Loaded>,
    refused: AtomicU64,
}

/// The files in use, and the error of the last reload if it failed.
struct Loaded {
    files: Files,
    error: Option<LoadError>,
}

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tls").field("place", &self.settings).finish_non_exhaustive()
    }
}

impl Tls {
    /// Loads and validates the node's certificates.
    pub fn open(settings: TlsSettings, clock: Arc<dyn WallClock>) -> Result<Arc<Tls>, LoadError> {
        let files = Files::read(&settings)?;
        let certificates = files.certificates(&settings, clock.now_ms() / 1000)?;
        Ok(Arc::new(Tls {
            settings,
            clock,
            current: ArcSwap::from_pointee(certificates),
            loaded: Mutex::new(Loaded { files, error: None }),
            refused: AtomicU64::new(0),
        }))
    }

    /// Reloads the files and returns whether they changed. After an error, the previous certificates stay in use.
    pub fn reload(&self) -> Result<bool, LoadError> {
        let mut loaded = lock(&self.loaded);
        let result = Files::read(&self.settings).and_then(|files| {
            if files == loaded.files {
                return Ok(None);
            }
            let certificates = files.certificates(&self.settings, self.clock.now_ms() / 1000)?;
            Ok(Some((files, certificates)))
        });
        loaded.error = result.as_ref().err().cloned();
        let Some((files, certificates)) = result? else {
            return Ok(false);
        };
        self.current.store(Arc::new(certificates));
        loaded.files = files;
        Ok(true)
    }

    /// Reloads the files periodically. Calls `on_change` for new certificates, a new error, or recovery from one.
    pub async fn reload_periodically(self: Arc<Self>, on_change: impl Fn(Result<(), &LoadError>)) {
        let mut last: Option<LoadError> = None;
        loop {
            tokio::time::sleep(RELOAD_INTERVAL).await;
            let result = self.reload();
            match &result {
                Ok(is_new) if *is_new || last.is_some() => on_change(Ok(())),
                Err(error) if last.as_ref() != Some(error) => on_change(Err(error)),
                _ => {}
            }
            last = result.err();
        }
    }

    pub fn expiries(&self) -> Vec<Expiry> {
        self.current.load().expiries.clone()
    }

    pub fn last_reload_error(&self) -> Option<LoadError> {
        lock(&self.loaded).error.clone()
    }

    /// Returns the number of connections refused since startup.
    pub fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }

    /// Wraps the network between nodes in mutual TLS.
    pub fn wrap_peer_net(self: &Arc<Self>, net: Arc<dyn Net>) -> Arc<dyn Net> {
        Arc::new(TlsNet { net, tls: Arc::clone(self), target: Target::Peers })
    }

    /// Wraps a network in TLS for forwarding HTTP requests to other nodes.
    pub fn wrap_forwarding_net(self: &Arc<Self>, net: Arc<dyn Net>) -> Arc<dyn Net> {
        Arc::new(TlsNet { net, tls: Arc::clone(self), target: Target::Http })
    }
}
