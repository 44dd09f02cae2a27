//! A sale's complete state as plain values, used for snapshots, moves between groups and state hashes.
//!
//! Caches, indexes and counters are omitted, and are rebuilt on restore. Other crates define the byte format.

mod hash;
mod restore;

use onsale_core::hold::Hold;
use onsale_core::idempotency::{RememberedRejection, RememberedSuccess, Watermark};
use onsale_core::ids::{OrderId, Revision};
use onsale_core::order::Order;
use onsale_core::orders::{FeedState, Payment, PricesState};
use onsale_core::rejection::Phase;
use onsale_core::rules::SaleRules;
use onsale_core::seating::{EndedHold, Purpose, SectionPlanes};
use onsale_core::ticket::TicketCodes;
use onsale_core::venue::Venue;
use onsale_core::waiting_room::state::RoomState;
pub use restore::StateError;

use crate::orders::season_part::Season;
use crate::orders::vault::VaultState;
use crate::sale::after_sale::AfterSaleState;
use crate::sale::audit_log::Record;
use crate::sale::extensions::Extensions;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SaleState {
    pub venue: Venue,
    pub rules: SaleRules,
    pub hash_seed: u64,
    pub phase: Phase,
    pub now_ms: u64,
    pub revision: Revision,
    pub digest: u64,
    /// The log level under which commands are decided.
    pub level: u32,
    pub planes: Vec<SectionPlanes>,
    /// Sorted by deadline, then by ID.
    pub holds: Vec<Hold>,
    /// Oldest first.
    pub orders: Vec<Order>,
    /// Recently ended holds, oldest first. Before log level 3, the confirmed ones come first.
    pub ended: Vec<EndedHold>,
    /// The idempotency cache's successes, oldest first.
    pub successes: Vec<RememberedSuccess>,
    /// The idempotency cache's rejections, oldest first.
    pub rejections: Vec<RememberedRejection>,
    /// Sorted by partner, each at most once.
    pub watermarks: Vec<Watermark>,
    pub room: Option<RoomState>,
    /// The purposes of blocked seats, sorted by name.
    pub purposes: Vec<Purpose>,
    pub note: String,
    /// The audit log, oldest first.
    pub audit_log: Vec<Record>,
    /// Has no lists if the sale has no prices.
    pub prices: PricesState,
    pub ticket_codes: TicketCodes,
    /// Sorted by order.
    pub payments: Vec<Payment>,
    pub feed: FeedState,
    /// The after-sale state, or `None` if it was never used.
    pub after_sale: Option<AfterSaleState>,
    /// Season-ticket records, in order of creation.
    pub seasons: Vec<(OrderId, Season)>,
    /// Encrypted personal data, or `None` if the vault was never used.
    pub vault: Option<VaultState>,
    pub extensions: Extensions,
}
