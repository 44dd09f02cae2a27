//! The read-only views of a sale that `SaleHandle` returns.

use bytes::Bytes;
use onsale_core::hold::Hold;
use onsale_core::ids::{ChannelId, Revision};
use onsale_core::order::Order;
use onsale_core::rejection::Phase;
use onsale_core::rules::SaleRules;
use onsale_core::seating::{Purpose, SectionPlanes};
use onsale_domain::Sale;
use onsale_domain::orders::PaymentCounts;
use onsale_domain::sale::after_sale::EventStatus;
use onsale_domain::sale::state::SaleState;
use onsale_domain::sale::{Counts, SaleImage};

use super::waiting_room::RoomView;
use crate::codec::snapshot::words_to_bytes;

/// The seats of all sections, as bit planes.
#[derive(Clone, Debug)]
pub struct SeatsView {
    pub revision: Revision,
    pub applied_index: u64,
    pub sections: Vec<SectionSeats>,
}

/// One section's seats. Each plane is a bitmap with one bit per seat, lowest bit first. A seat in no plane is free.
#[derive(Clone, Debug, Default)]
pub struct SectionSeats {
    pub seat_count: u32,
    pub held: Bytes,
    pub sold: Bytes,
    pub blocked: Bytes,
    /// This and the following counts are set only for a general-admission section, which has no bitmaps.
    pub capacity: u32,
    pub held_count: u32,
    pub sold_count: u32,
    pub blocked_count: u32,
}

/// The status of a sale on this replica.
#[derive(Clone, Debug)]
pub struct Summary {
    pub phase: Phase,
    pub counts: Counts,
    pub revision: Revision,
    pub applied_index: u64,
    pub digest: u64,
    pub now_ms: u64,
    pub next_deadline_ms: Option<u64>,
    pub rules: SaleRules,
    /// Set if the sale has stopped after a panic, and waits for an operator to unfreeze it.
    pub frozen: Option<FreezeState>,
    /// The current term, if this replica is the leader.
    pub leads: Option<u64>,
    pub waiting_commands: usize,
    pub in_flight: usize,
}

/// The statistics that a node sums over the sales that it leads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SaleStats {
    pub phase: Phase,
    pub counts: Counts,
    pub oversold_seats: u64,
    /// Available seats whose neighbours are all taken.
    pub orphan_seats: u32,
    /// Seats held and sold by channel, sorted.
    pub channel_seats: Vec<(ChannelId, u32)>,
    pub after_sale: onsale_domain::sale::AfterSaleCounts,
    pub payments: PaymentCounts,
    /// `None`: the sale has no waiting room.
    pub room: Option<RoomView>,
}

/// The operators' notes for the box office.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Remarks {
    /// The event's note, which may be empty.
    pub note: String,
    /// Blocked seats by purpose, sorted by name. Empty for a frozen sale.
    pub purposes: Vec<Purpose>,
    /// Like `purposes`, with the house seats that are held or sold.
    pub including_sold: Vec<Purpose>,
    /// All blocked seats, those without a purpose included.
    pub blocked: u32,
    pub is_cancelled: bool,
    pub has_waiting_room: bool,
}

/// Where and why a sale froze.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FreezeState {
    pub log_index: u64,
    /// The position, within the log entry, of the command that panicked.
    pub command: u32,
    pub why: String,
}

/// A sale's whole state.
#[derive(Clone, Debug)]
pub struct Exported {
    pub applied_index: u64,
    pub state: SaleState,
}

/// The part of a sale that the search index stores.
#[derive(Clone, Debug)]
pub struct Bookings {
    pub revision: Revision,
    pub holds: Vec<Hold>,
    pub orders: Vec<Order>,
}

impl Summary {
    /// The caller fills in the fields that only the actor knows.
    pub(super) fn new(sale: &Sale, now_ms: u64) -> Summary {
        Summary {
            phase: sale.phase_at(now_ms),
            counts: sale.counts(),
            revision: sale.revision(),
            applied_index: 0,
            digest: sale.digest(),
            now_ms: sale.now_ms(),
            next_deadline_ms: sale.next_deadline_ms(),
            rules: sale.rules().clone(),
            frozen: None,
            leads: None,
            waiting_commands: 0,
            in_flight: 0,
        }
    }

    /// Summarises a frozen sale's checkpoint, without seat counts.
    pub(super) fn from_frozen(checkpoint: &SaleImage, freeze_state: &FreezeState) -> Summary {
        Summary {
            phase: checkpoint.phase(),
            counts: Default::default(),
            revision: checkpoint.revision(),
            applied_index: 0,
            digest: checkpoint.digest(),
            now_ms: checkpoint.now_ms(),
            next_deadline_ms: None,
            rules: checkpoint.rules().clone(),
            frozen: Some(freeze_state.clone()),
            leads: None,
            waiting_commands: 0,
            in_flight: 0,
        }
    }
}

impl SaleStats {
    pub(super) fn new(sale: &Sale, applied_index: u64, now_ms: u64) -> SaleStats {
        SaleStats {
            phase: sale.phase_at(now_ms),
            counts: sale.counts(),
            oversold_seats: sale.oversold_seats(),
            orphan_seats: sale.orphan_seats(),
            channel_seats: sale.channel_seats().to_vec(),
            payments: sale.payment_counts(),
            after_sale: sale.after_sale_counts(now_ms),
            room: RoomView::new(sale, applied_index, now_ms),
        }
    }
}

impl Remarks {
    pub(super) fn new(sale: &Sale) -> Remarks {
        Remarks {
            note: sale.note().to_owned(),
            purposes: sale.blocked_by_purpose(),
            including_sold: sale.purposes().to_vec(),
            blocked: sale.counts().blocked,
            is_cancelled: sale.after_sale_header().status == EventStatus::Cancelled,
            has_waiting_room: sale.room().is_some(),
        }
    }
}

pub(crate) fn seats_view(sale: &Sale, applied_index: u64) -> SeatsView {
    let sections = (0..=u16::MAX).map_while(|section| sale.planes(section)).map(section_seats).collect();
    SeatsView { revision: sale.revision(), applied_index, sections }
}

fn section_seats(planes: SectionPlanes) -> SectionSeats {
    let bytes = |words: &[u64], seats: u32| words_to_bytes(words).slice(..seats.div_ceil(8) as usize);
    match planes {
        SectionPlanes::Seated { seats, held, sold, blocked } => SectionSeats {
            seat_count: seats,
            held: bytes(&held, seats),
            sold: bytes(&sold, seats),
            blocked: bytes(&blocked, seats),
            ..SectionSeats::default()
        },
        SectionPlanes::General { capacity, held, sold } => {
            SectionSeats { capacity, held_count: held, sold_count: sold, ..SectionSeats::default() }
        }
    }
}
