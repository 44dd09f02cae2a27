//! Load shedding: refuses partners' calls class by class, so that confirmations, releases, refunds and tickets
//! continue.
//!
//! Classes are shed in a fixed order: browsing, watching, polls, holds, payments. The first three are reads. A class's
//! *depth* is its position in that order, from 1.
//!
//! `grpc/src/policy.rs` assigns each rpc a class. Calls, sessions and open streams consult the [`Shedder`], which
//! [`Watch`] updates from manual overrides and measured load. Operators' calls, check-in and webhooks are never shed.

mod config;
mod metrics;
mod passes;
mod pressure;
mod watch;

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU8, AtomicU64, AtomicUsize};

use onsale_api::shedding::Class;

use crate::gateway::Gateway;

pub use self::config::SheddingConfig;
pub use self::metrics::ShedMetrics;
pub use self::watch::Watch;

/// The minimum retry delays. Jitter makes them up to twice as long, so that callers do not return together.
const RETRY_MS: u32 = 2_000;
const RATIONED_RETRY_MS: u32 = 250;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shed {
    pub class: Class,
    pub retry_after_ms: u32,
}

/// The node's current shedding state.
pub struct Shedder {
    gateway: Gateway,
    /// The number of classes affected. While nothing is shed, a call reads only this field.
    depth: AtomicU8,
    /// The number of classes refused entirely. The next may be *rationed*: refused above `limit` calls in flight.
    blocked: AtomicU8,
    limit: AtomicUsize,
    /// The depth that the measured load alone requires, without manual overrides.
    by_pressure: AtomicU8,
    /// Publishes `blocked` to open streams.
    updates: tokio::sync::watch::Sender<u8>,
    /// The reads admitted, and the calls shed in each class, since the last sample.
    reads: AtomicU64,
    shed: [AtomicU64; Class::ALL.len()],
}

impl Shedder {
    pub fn new(gateway: Gateway) -> Shedder {
        Shedder {
            gateway,
            depth: AtomicU8::new(0),
            blocked: AtomicU8::new(0),
            limit: AtomicUsize::new(0),
            by_pressure: AtomicU8::new(0),
            updates: tokio::sync::watch::Sender::new(0),
            reads: AtomicU64::new(0),
            shed: Default::default(),
        }
    }

    /// Admits or refuses one call, and counts it. A call without a class is essential, and always admitted.
    #[inline]
    pub fn admit(&self, class: Option<Class>) -> Result<(), Shed> {
        let Some(class) = class else { return Ok(()) };
        if class.depth() <= self.depth.load(Relaxed) {
            if class.depth() <= self.blocked.load(Relaxed) {
                return Err(self.refuse(class, RETRY_MS));
            }
            if self.gateway.calls_in_flight() > self.limit.load(Relaxed) {
                return Err(self.refuse(class, RATIONED_RETRY_MS));
            }
        }
        if class < Class::Holds {
            self.reads.fetch_add(1, Relaxed);
        }
        Ok(())
    }

    pub fn is_shedding(&self) -> bool {
        self.depth.load(Relaxed) > 0
    }

    /// Returns the last class that this node sheds because of its own load.
    pub fn by_pressure(&self) -> Option<Class> {
        Class::from_depth(self.by_pressure.load(Relaxed).into())
    }

    /// Resolves when an open stream of this class has to end.
    pub async fn wait_until_shed(&self, class: Option<Class>) -> Shed {
        let Some(class) = class else {
            return std::future::pending().await;
        };
        let mut updates = self.updates.subscribe();
        // The sender lives as long as `self`.
        let _is_shed = updates.wait_for(|blocked| class.depth() <= *blocked).await.is_ok();
        self.refuse(class, RETRY_MS)
    }

    #[cold]
    fn refuse(&self, class: Class, min_ms: u32) -> Shed {
        let before = self.shed[class as usize].fetch_add(1, Relaxed);
        // 37 and 64 are coprime, so consecutive callers get all 64 steps, spread far apart.
        let step = (before % 64 * 37 % 64) as u32;
        Shed { class, retry_after_ms: min_ms + min_ms * step / 64 }
    }

    fn set(&self, manual: u8, pressure: &pressure::Pressure) {
        let blocked = manual.max(pressure.blocked());
        self.limit.store(pressure.limit(), Relaxed);
        self.blocked.store(blocked, Relaxed);
        self.depth.store(manual.max(pressure.depth()), Relaxed);
        self.by_pressure.store(pressure.depth(), Relaxed);
        self.updates.send_if_modified(|current| std::mem::replace(current, blocked) != blocked);
    }
}
