//! Records the *tail* of a sale that is moving to another group: the log entries applied after its image was taken.
//! Only the node that drives the move records it.

use std::sync::{Arc, Weak};

use onsale_log::v1 as log;
use onsale_map::level::Level;
use prost::Message as _;

use super::handle::SaleHandle;
use super::message::{Delivery, DeliveryBody, SalePart};
use super::owner::{Owner, State};
use crate::codec::record::any_erases;

/// The maximum size of the unsent tail.
const BYTES_MAX: usize = 64 << 20;

const FROZEN: &str = "the sale is frozen";
const STOPPED: &str = "the sale has left this node";

pub(super) struct Tail {
    /// Length-delimited `Part` messages, or the reason why they can no longer reproduce the sale's state.
    parts: Result<Vec<u8>, &'static str>,
    level: Level,
    keep_alive: Weak<()>,
}

/// The image that a tail follows.
pub(crate) struct TailStart {
    pub part: SalePart,
    pub level: Level,
    /// Recording stops when this is dropped.
    pub keep_alive: Arc<()>,
}

/// The entries recorded since the last `take_tail`.
pub(crate) struct TailChunk {
    pub parts: Vec<u8>,
    /// Whether the sale has ever stored personal data.
    pub has_vault: bool,
    /// The sale's final digest, once it is *fenced*: the move has stopped its writes.
    pub last_digest: Option<u64>,
}

impl SaleHandle {
    pub(crate) async fn begin_tail(&self) -> Result<TailStart, &'static str> {
        self.query(Owner::begin_tail).await.map_err(|_| STOPPED)?
    }

    pub(crate) async fn take_tail(&self) -> Result<TailChunk, &'static str> {
        self.query(Owner::take_tail).await.map_err(|_| STOPPED)?
    }
}

impl Owner {
    pub(super) fn is_being_copied(&self) -> bool {
        self.tail.as_ref().is_some_and(|tail| tail.keep_alive.strong_count() > 0)
    }

    fn begin_tail(&mut self) -> Result<TailStart, &'static str> {
        if self.state.is_frozen() {
            return Err(FROZEN);
        }
        let (level, keep_alive) = (self.level.get(), Arc::new(()));
        self.tail = Some(Box::new(Tail { parts: Ok(Vec::new()), level, keep_alive: Arc::downgrade(&keep_alive) }));
        Ok(TailStart { part: self.snapshot_part(), level, keep_alive })
    }

    fn take_tail(&mut self) -> Result<TailChunk, &'static str> {
        let tail = self.tail.as_mut().ok_or("a snapshot replaced the sale")?;
        let parts = std::mem::take(tail.parts.as_mut().map_err(|error| *error)?);
        let State::Live { sale, .. } = &self.state else {
            return Err(FROZEN);
        };
        Ok(TailChunk {
            parts,
            has_vault: sale.vault().total_stored() > 0,
            last_digest: self.is_fenced.then(|| sale.digest()),
        })
    }

    /// Records a committed entry if a move is under way. The tail of an abandoned move is dropped.
    pub(super) fn add_to_tail(&mut self, delivery: &Delivery) {
        self.tail.take_if(|tail| tail.keep_alive.strong_count() == 0);
        if let Some(tail) = &mut self.tail
            && let Err(error) = tail.add(delivery, self.state.is_frozen())
        {
            tail.parts = Err(error);
        }
        // An erasure must not be acknowledged while the target's copy still contains the data. Dropping the proposal
        // answers `Unknown`, so its callers retry.
        if self.tail.is_some() && delivery.proposer == self.context.proposer && erases(delivery) {
            drop(self.in_flight.take(delivery.proposal));
        }
    }
}

fn erases(delivery: &Delivery) -> bool {
    matches!(&delivery.body, DeliveryBody::Commands { records, .. } if any_erases(records))
}

impl Tail {
    fn add(&mut self, delivery: &Delivery, is_frozen: bool) -> Result<(), &'static str> {
        let parts = self.parts.as_mut().map_err(|error| *error)?;
        if is_frozen {
            return Err(FROZEN);
        } else if delivery.level != self.level {
            return Err("the log level was raised");
        } else if parts.len() > BYTES_MAX {
            return Err("the sale changes faster than it can be copied");
        }
        let body = match &delivery.body {
            DeliveryBody::Commands { count, records } => {
                log::part::Body::Commands(log::Commands { count: *count, records: records.clone() })
            }
            DeliveryBody::Document(document) => log::part::Body::Document((**document).clone()),
            // This has no effect on a sale that is not frozen.
            DeliveryBody::Unfreeze => return Ok(()),
        };
        let part = log::Part { at_ms: delivery.at_ms, body: Some(body), ..log::Part::default() };
        parts.extend(part.encode_length_delimited_to_vec());
        Ok(())
    }
}
