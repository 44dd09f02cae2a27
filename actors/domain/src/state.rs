//! A sale's whole state as plain values: what snapshots, moves and full hashes are made of.
//!
//! Caches and sums are not in it: trees, indexes, counts per buyer and channel are derived again
//! on restore. This crate gives it no byte format; the outermost crates convert it.

mod export;
mod hash;
mod restore;

pub use crate::idempotency::{RememberedRejection, RememberedSuccess, Watermark};
pub use crate::seating::{EndedHold, Ending};
pub use restore::StateFault;

use crate::after_sale::AfterSaleState;
use crate::audit_log::Record;
use crate::hold::Hold;
use crate::ids::{OrderId, Revision};
use crate::order::Order;
use crate::orders::{FeedState, Payment, PricesState};
use crate::rejection::Phase;
use crate::rules::SaleRules;
use crate::season::Season;
use crate::seating::{Purpose, SectionPlanes};
use crate::ticket::TicketCodes;
use crate::vault::VaultState;
use crate::venue::Venue;
use crate::waiting_room::state::RoomState;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SaleState {
    pub venue: Venue,
    pub rules: SaleRules,
    pub hash_seed: u64,
    pub phase: Phase,
    pub now_ms: u64,
    pub revision: Revision,
    pub digest: u64,
    /// The log level by whose rules it decides.
    pub level: u32,
    /// By section.
    pub planes: Vec<SectionPlanes>,
    /// In the sequence in which they expire: by (deadline, id).
    pub holds: Vec<Hold>,
    /// In the sequence in which they were placed.
    pub orders: Vec<Order>,
    /// Oldest first: the confirmed ones, then the released and expired ones.
    pub ended: Vec<EndedHold>,
    /// Oldest first.
    pub successes: Vec<RememberedSuccess>,
    /// Oldest first.
    pub rejections: Vec<RememberedRejection>,
    /// Sorted by partner, each at most once.
    pub watermarks: Vec<Watermark>,
    pub room: Option<RoomState>,
    /// What blocked seats are kept for, sorted by name.
    pub purposes: Vec<Purpose>,
    pub note: String,
    /// Oldest first.
    pub trail: Vec<Record>,
    /// Without lists: the sale has no prices.
    pub prices: PricesState,
    pub gate: TicketCodes,
    /// Sorted by order.
    pub payments: Vec<Payment>,
    pub feed: FeedState,
    /// `None`: it was never opened.
    pub office: Option<AfterSaleState>,
    /// In the sequence in which the sale first heard of them.
    pub seasons: Vec<(OrderId, Season)>,
    /// `None`: it was never used.
    pub vault: Option<VaultState>,
}
