//! Imports: orders, vouchers and house seats from a file, which arrive in all of their events or in none.
//!
//! The importing node streams the rows to each event, which *stages* them: it checks them and pins their seats. One
//! `transaction` then decides for all events, and each applies or undoes its rows a few batches at a time.
//!
//! ```text
//!   the importing node    Begin ─► Stage … ─► CommitImport, in one event
//!   each event's relay                      the transaction ─► Apply …
//! ```
//!
//! If the importing node falls silent, each event that has not voted undoes its rows. Every step can be repeated.
//! The `history` keeps what a committed import has added, so that a second transaction can `undo` it.

mod abort_import;
mod commit_import;
mod history;
pub mod mappings;
mod save_mapping;
mod stage;
mod transaction;
mod undo;
mod undo_import;

use std::sync::Arc;

pub use history::{History, Record};
use onsale_core::digest::hash_key;
use onsale_core::ids::{ChannelId, HoldId, OrderId, PartnerId, SaleId};
use onsale_core::outcome::SeatRun;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::stored;
pub use transaction::{Manifest, StagedPart};
pub use undo::Undo;

use crate::orders::vault::Envelope;

/// The `home` of an import that a transaction decides. Before log level 4, the *home* event recorded the decision.
pub const NO_HOME: SaleId = SaleId(0);
/// An import is aborted if it has been silent for this long before the vote.
pub const ABORT_AFTER_MS: u64 = 20_000;
/// Before log level 4, another event asks the home about an import that has been silent for this long.
pub(crate) const CHECK_AFTER_MS: u64 = 5_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Starts the import in `event`. A repeat confirms that all batches so far are staged, and keeps the import alive.
    Begin { event: SaleId, home: SaleId },
    /// Batches are numbered from 0. An item that cannot be staged aborts the import, which the next step reports.
    Stage { batch: u32, items: Arc<Vec<Item>> },
    /// Before log level 4: records the decision, unless there is one. A commit is refused if the import was aborted.
    Decide { is_committed: bool },
    /// Before log level 4: succeeds if the import is committed.
    Check,
    /// Carries the decision out for the next few batches.
    Apply,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Item {
    Order {
        order: Box<ImportedOrder>,
    },
    /// Names a ticket of an earlier item. It is separate so that a large order can span batches.
    Holder {
        order: OrderId,
        place: u16,
        holder: Arc<Envelope>,
    },
    Voucher {
        key: u128,
        amount: i64,
    },
    Block {
        purpose: String,
        seats: Vec<SeatRun>,
    },
}

/// An order that was paid elsewhere, or is free. No limit, quota or sale period applies to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImportedOrder {
    pub id: OrderId,
    pub partner: PartnerId,
    pub channel: ChannelId,
    pub reference: PaymentReference,
    pub places: Places,
    /// The version of the price list that has the ticket types; 0 if the event has none.
    pub price_version: u32,
    /// Sorted by section and seat.
    pub tickets: Vec<ImportedTicket>,
    pub contact: Option<Arc<Envelope>>,
    /// Whether the contact is sent the tickets.
    pub is_announced: bool,
    /// The events of its season ticket, starting with the coordinating one. Empty for an ordinary order.
    pub season: Vec<SaleId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Places {
    Named { seats: Vec<SeatRun> },
    Best { section: Option<u16> },
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ImportedTicket {
    pub kind: u16,
    pub price: i64,
    /// The [`barcode_key`] of its old barcode, or 0.
    pub barcode: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Imports {
    /// An event takes one import at a time.
    pub current: Option<Import>,
    /// The latest imports that have ended, each with whether it was committed.
    pub ended: Vec<(u128, bool)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Import {
    pub id: u128,
    pub event: SaleId,
    pub home: SaleId,
    /// The log time of the latest step.
    pub heard_at_ms: u64,
    /// `None` until it is decided.
    pub is_committed: Option<bool>,
    /// The items that are staged and not yet applied.
    pub batches: Vec<Arc<Vec<Item>>>,
}

stored!(Step: 1 Begin { event home }, 2 Stage { batch items }, 3 Decide { is_committed }, 4 Check, 5 Apply);
stored!(Item: 1 Order { order }, 2 Holder { order place holder }, 3 Voucher { key amount }, 4 Block { purpose seats });
stored!(ImportedOrder: id partner channel reference places price_version tickets contact is_announced season);
stored!(Places: 1 Named { seats }, 2 Best { section });
stored!(ImportedTicket: kind price barcode);
stored!(Imports: current ended);
stored!(Import: id event home heard_at_ms is_committed batches);

/// Returns the hash under which another system's barcode is kept, which is never 0. It ignores case, and the leading
/// zeros that spreadsheets and scanners drop.
pub fn barcode_key(barcode: &str) -> u64 {
    (hash_key(barcode.trim().trim_start_matches('0').to_ascii_lowercase()) as u64).max(1)
}

impl ImportedOrder {
    pub(crate) fn hold(&self) -> HoldId {
        HoldId(self.id.0)
    }
}

impl Imports {
    /// Returns whether an import was committed, once it has ended.
    pub fn outcome(&self, id: u128) -> Option<bool> {
        self.ended.iter().find_map(|(ended, is_committed)| (*ended == id).then_some(*is_committed))
    }

    /// Returns whether an import is committed, once it is decided.
    pub(crate) fn decision(&self, id: u128) -> Option<bool> {
        let current = self.current.as_ref().filter(|import| import.id == id);
        current.map_or_else(|| self.outcome(id), |import| import.is_committed)
    }

    pub(crate) fn undecided(&self, id: u128) -> Option<&Import> {
        self.current.as_ref().filter(|import| import.id == id && import.is_committed.is_none())
    }

    pub(crate) fn staged_items(&self) -> impl Iterator<Item = &Item> {
        self.current.iter().flat_map(|import| &import.batches).flat_map(|batch| batch.iter())
    }

    pub(crate) fn pinned_holds(&self) -> impl Iterator<Item = (HoldId, PartnerId)> {
        self.staged_items().filter_map(|item| match item {
            Item::Order { order } => Some((order.hold(), order.partner)),
            _ => None,
        })
    }
}
