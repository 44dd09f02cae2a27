//! Sheds partners' calls by class, so that the core chain goes on: confirming, releasing, refunds, tickets.
//!
//! `grpc/src/policy.rs` gives each rpc its class. The guard, sessions and open streams ask the [`Shedder`]; [`watch`] tells it
//! what operators have set and what `pressure` finds. Operators' HTTP calls, gates and providers' callbacks never ask.

mod config;
mod metrics;
mod pressure;
mod watch;

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU8, AtomicU64, AtomicUsize};

use onsale_api::shedding::Class;

use crate::gateway::Gateway;

pub use self::config::SheddingConfig;
pub use self::metrics::ShedMetrics;
pub use self::watch::Watch;

/// The delays that callers are told are at least these, and less than twice as long, so that they do not return together.
const RETRY_MS: u32 = 2_000;
const RATIONED_RETRY_MS: u32 = 250;

/// The refusal of one call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shed {
    pub class: Class,
    pub retry_after_ms: u32,
}

/// The classes that a node sheds now.
pub struct Shedder {
    gateway: Gateway,
    /// The classes of which any call may be refused. It is all that a call reads while nothing is shed.
    depth: AtomicU8,
    /// The classes that are refused whole. One more is rationed: refused while more than `room` calls are under way.
    whole: AtomicU8,
    room: AtomicUsize,
    by_pressure: AtomicU8,
    /// `whole`, for streams that are open.
    ends: tokio::sync::watch::Sender<u8>,
    /// Reads that were let in, and calls that were shed by class, since the last look.
    reads: AtomicU64,
    shed: [AtomicU64; Class::ALL.len()],
}

impl Shedder {
    pub fn new(gateway: Gateway) -> Shedder {
        Shedder {
            gateway,
            depth: AtomicU8::new(0),
            whole: AtomicU8::new(0),
            room: AtomicUsize::new(0),
            by_pressure: AtomicU8::new(0),
            ends: tokio::sync::watch::Sender::new(0),
            reads: AtomicU64::new(0),
            shed: Default::default(),
        }
    }

    /// Decides on one call, and counts it. `None` as its class: it belongs to the core chain.
    #[inline]
    pub fn admit(&self, class: Option<Class>) -> Result<(), Shed> {
        let Some(class) = class else { return Ok(()) };
        if class.depth() <= self.depth.load(Relaxed) {
            if class.depth() <= self.whole.load(Relaxed) {
                return Err(self.refuse(class, RETRY_MS));
            }
            if self.gateway.calls_under_way() > self.room.load(Relaxed) {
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
        Class::at(self.by_pressure.load(Relaxed).into())
    }

    /// Resolves when an open stream of this class has to end.
    pub async fn ends(&self, class: Option<Class>) -> Shed {
        let Some(class) = class else {
            return std::future::pending().await;
        };
        let mut ends = self.ends.subscribe();
        // The sender lives as long as `self`.
        let _is_shed = ends.wait_for(|whole| class.depth() <= *whole).await.is_ok();
        self.refuse(class, RETRY_MS)
    }

    #[cold]
    fn refuse(&self, class: Class, least_ms: u32) -> Shed {
        let before = self.shed[class as usize].fetch_add(1, Relaxed);
        // 37 and 64 have no common divisor, so callers in a row get all steps, far apart.
        let step = (before % 64 * 37 % 64) as u32;
        Shed {
            class,
            retry_after_ms: least_ms + least_ms * step / 64,
        }
    }

    fn set(&self, by_hand: u8, pressure: &pressure::Pressure) {
        let whole = by_hand.max(pressure.whole());
        self.room.store(pressure.room(), Relaxed);
        self.whole.store(whole, Relaxed);
        self.depth.store(by_hand.max(pressure.depth()), Relaxed);
        self.by_pressure.store(pressure.depth(), Relaxed);
        self.ends
            .send_if_modified(|told| std::mem::replace(told, whole) != whole);
    }
}
