//! What a sale is given after an image of it was taken for a move. Only the node that carries the move out keeps it.

use std::sync::{Arc, Weak};

use cluster::level::Level;
use domain::command::CommandKind;
use prost::Message as _;
use proto::log::v1 as log;

use super::handle::SaleHandle;
use super::message::{Delivery, DeliveryBody, SalePart};
use super::owner::{Owner, State};
use crate::codec::record::{Records, kind_number};

/// The most bytes that wait to be sent.
const BYTES_MAX: usize = 64 << 20;

const FROZEN: &str = "the sale is frozen";
const LEFT: &str = "the sale has left this node";

pub(super) struct Tail {
    /// Length-delimited parts, or why they would not lead to the sale's state.
    parts: Result<Vec<u8>, &'static str>,
    level: Level,
    /// The tail ends with its `Head`.
    wanted: Weak<()>,
}

/// The state that a tail follows.
pub(crate) struct Head {
    pub part: SalePart,
    pub level: Level,
    /// The tail is kept for as long as this is.
    pub wanted: Arc<()>,
}

/// What a sale was given since it was last asked, and where that has led.
pub(crate) struct Stretch {
    pub parts: Vec<u8>,
    pub has_vault: bool,
    /// The sale's digest, once it is fenced.
    pub last_digest: Option<u64>,
}

impl SaleHandle {
    pub(crate) async fn begin_tail(&self) -> Result<Head, &'static str> {
        self.look(Owner::begin_tail).await.map_err(|_| LEFT)?
    }

    pub(crate) async fn take_tail(&self) -> Result<Stretch, &'static str> {
        self.look(Owner::take_tail).await.map_err(|_| LEFT)?
    }
}

impl Owner {
    /// Returns whether a move is copying the sale.
    pub(super) fn is_copied(&self) -> bool {
        self.tail
            .as_ref()
            .is_some_and(|tail| tail.wanted.strong_count() > 0)
    }

    fn begin_tail(&mut self) -> Result<Head, &'static str> {
        if self.state.is_frozen() {
            return Err(FROZEN);
        }
        let (level, wanted) = (self.level.get(), Arc::new(()));
        self.tail = Some(Box::new(Tail {
            parts: Ok(Vec::new()),
            level,
            wanted: Arc::downgrade(&wanted),
        }));
        Ok(Head {
            part: self.part(),
            level,
            wanted,
        })
    }

    fn take_tail(&mut self) -> Result<Stretch, &'static str> {
        let tail = self.tail.as_mut().ok_or("a snapshot replaced the sale")?;
        let parts = std::mem::take(tail.parts.as_mut().map_err(|why| *why)?);
        let State::Live { sale, .. } = &self.state else {
            return Err(FROZEN);
        };
        Ok(Stretch {
            parts,
            has_vault: sale.vault().taken() > 0,
            last_digest: self.is_fenced.then(|| sale.digest()),
        })
    }

    pub(super) fn add_to_tail(&mut self, delivery: &Delivery) {
        self.tail.take_if(|tail| tail.wanted.strong_count() == 0);
        if let Some(tail) = &mut self.tail
            && let Err(why) = tail.add(delivery, self.state.is_frozen())
        {
            tail.parts = Err(why);
        }
        // No receipt may be given for an erasure that the target's pieces do not have yet. Its callers learn that its outcome
        // is unknown, and ask again.
        if self.tail.is_some() && delivery.proposer == self.around.proposer && erases(delivery) {
            drop(self.in_flight.take(delivery.proposal));
        }
    }
}

fn erases(delivery: &Delivery) -> bool {
    let DeliveryBody::Commands { records, .. } = &delivery.body else {
        return false;
    };
    let mut kinds =
        Records::new(records).filter_map(|it| CommandKind::from_number(kind_number(it)));
    kinds.any(CommandKind::erases)
}

impl Tail {
    fn add(&mut self, delivery: &Delivery, is_frozen: bool) -> Result<(), &'static str> {
        let parts = self.parts.as_mut().map_err(|why| *why)?;
        if is_frozen {
            return Err(FROZEN);
        } else if delivery.level != self.level {
            return Err("the log level was raised");
        } else if parts.len() > BYTES_MAX {
            return Err("the sale changes faster than it can be copied");
        }
        let body = match &delivery.body {
            DeliveryBody::Commands { count, records } => log::part::Body::Commands(log::Commands {
                count: *count,
                records: records.clone(),
            }),
            DeliveryBody::Document(document) => log::part::Body::Document((**document).clone()),
            // Nothing to a sale that is not frozen.
            DeliveryBody::Release => return Ok(()),
        };
        let part = log::Part {
            at_ms: delivery.at_ms,
            body: Some(body),
            ..log::Part::default()
        };
        parts.extend(part.encode_length_delimited_to_vec());
        Ok(())
    }
}
