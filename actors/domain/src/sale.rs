//! `Sale` holds all the state of one event: its seats, holds, orders, limits and check-ins.
//!
//! The sale actor changes it by passing committed log entries to `apply`, and `command/` implements each command. The
//! sale knows nothing about batches, nodes or wire formats.

mod after_sale;
mod anomalies;
mod apply;
mod audit_log;
mod basket;
pub(crate) mod checkout_terms;
mod documents;
mod exact_hold;
mod gifts;
mod groups;
mod guests;
mod hopeless;
mod house_seats;
mod inventory;
mod invoices;
mod lineage;
mod on_sale;
mod order_history;
mod ownership;
pub mod partner_feed;
pub mod partner_money;
mod payments;
mod postings;
mod prices;
pub mod retention;
mod returns;
mod revenue;
mod schedule;
mod slots;
mod slow_payments;
mod supply;
mod tickets;
mod till;
mod vault;
mod views;
mod vouchers;
mod waiting_room;
mod warm;

pub use crate::bounds::{FIRST_LEVEL, TIME_MAX_MS};
pub use crate::seating::{ChannelLimits, Supply};
pub use after_sale::AfterSaleCounts;
pub use basket::{HeldTicket, HoldDetails};
pub use gifts::Gift;
pub use groups::BuyingGroupView;
pub(crate) use groups::group_key;
pub use invoices::IssuedInvoice;
pub(crate) use invoices::{apportion, with_tax};
pub(crate) use on_sale::SaleAction;
pub use order_history::{OrderEnding, OrderHistory};
pub use payments::{PaymentCounts, PaymentTask, Step};
pub(crate) use postings::withdraw_funds;
pub use prices::{PriceWithList, QuoteQuery};
pub use returns::{BuyerTerms, CounterQuote, DatedTier, ReturnQuote, TicketTerms};
pub(crate) use returns::{Removal, Repricing};
pub use revenue::{RevenueItem, RevenueLine};
pub use views::{Counts, HoldLookup};
pub use warm::{PrefetchHint, PrefetchIds};

use std::sync::Arc;

use crate::after_sale::{AfterSale, AfterSaleState};
use crate::audit_log::Record;
use crate::change::{Change, Fact, SeatState};
use crate::chunked_vec::ChunkedVec;
use crate::extensions::Extensions;
use crate::features::Feature;
use crate::idempotency::Idempotency;
use crate::ids::{Revision, SeatRef};
use crate::orders::Orders;
use crate::outcome::SeatRun;
use crate::price::PriceLocation;
use crate::rejection::Phase;
use crate::rules::SaleRules;
use crate::season::Seasons;
use crate::seating::Seating;
use crate::ticket::TicketCodes;
use crate::vault::Vault;
use crate::venue::{Venue, VenueError};
use crate::waiting_room::WaitingRoom;

#[derive(Clone, Debug)]
pub struct Sale {
    pub(crate) venue: Arc<Venue>,
    pub(crate) hash_seed: u64,
    pub(crate) phase: Phase,
    pub(crate) now_ms: u64,
    /// The next log time at which something, such as a hold's expiry, is due, or `u64::MAX`. Every command updates it.
    pub(crate) due_ms: u64,
    pub(crate) revision: Revision,
    pub(crate) digest: u64,
    pub(crate) level: u32,
    pub(crate) seating: Seating,
    pub(crate) orders: Orders,
    pub(crate) ticket_codes: TicketCodes,
    pub(crate) after_sale: Box<AfterSale>,
    /// Set once prices, money or a service command have activated `after_sale`. Until then, commands ignore that state
    /// and snapshots omit it.
    pub(crate) has_after_sale: bool,
    /// Derived from the plan's state, so that other events do not read it for each command.
    pub(crate) has_cancelled_sections: bool,
    pub(crate) room: Option<Box<WaitingRoom>>,
    /// `None` until the sale has a part in a season ticket.
    pub(crate) seasons: Option<Box<Seasons>>,
    pub(crate) vault: Box<Vault>,
    pub(crate) extensions: Box<Extensions>,
    pub(crate) idempotency: Idempotency,
    /// A note for the box office, which may be empty.
    pub(crate) note: String,
    /// Append-only, even when a test-mode sale is reset.
    pub(crate) audit_log: ChunkedVec<Record>,
    /// Set once the current command has passed its checks and starts to change state. See `is_changing`.
    pub(crate) changing: bool,
    /// Reused by `price_of`; not part of the state.
    pub(crate) pricing_buffers: (Vec<SeatRef>, Vec<PriceLocation>),
}

impl Sale {
    /// Creates an announced sale with all seats available. `hash_seed` comes from the log entry that creates it, and
    /// `level` is the log level at that entry.
    pub fn new(venue: &Venue, rules: SaleRules, hash_seed: u64, level: u32) -> Result<Sale, VenueError> {
        let seating = Seating::new(venue, rules, hash_seed)?;
        let mut sale = Sale {
            venue: Arc::new(venue.clone()),
            hash_seed,
            phase: Phase::Announced,
            now_ms: 0,
            due_ms: u64::MAX,
            revision: Revision(0),
            digest: hash_seed,
            level: FIRST_LEVEL,
            idempotency: Idempotency::new(hash_seed, seating.seats_total()),
            seating,
            orders: Orders::new(hash_seed),
            ticket_codes: TicketCodes::default(),
            after_sale: Box::new(AfterSale::new(hash_seed, AfterSaleState::default())),
            has_after_sale: false,
            has_cancelled_sections: false,
            room: None,
            seasons: None,
            vault: Box::default(),
            extensions: Box::default(),
            note: String::new(),
            audit_log: ChunkedVec::default(),
            changing: false,
            pricing_buffers: Default::default(),
        };
        sale.raise_level(level);
        Ok(sale)
    }

    /// Returns the log level: the version of the replicated log's rules under which commands are decided.
    pub fn level(&self) -> u32 {
        self.level
    }

    /// Returns whether the sale's log level has a feature.
    #[inline(always)]
    pub fn has(&self, feature: Feature) -> bool {
        feature.is_active_at(self.level)
    }

    /// Raises the log level. A lower value is ignored.
    pub fn raise_level(&mut self, level: u32) {
        if Feature::NewTicketNumbers.is_active_at(level) && !self.has(Feature::NewTicketNumbers) {
            let kept = std::sync::Arc::make_mut(&mut self.extensions.kept_numbers);
            kept.extend(self.ticket_codes.generations());
        }
        let had_keyed_numbers = self.has_keyed_numbers();
        self.level = self.level.max(level);
        if self.has_keyed_numbers() && !had_keyed_numbers {
            self.keep_public_numbers();
        }
        self.idempotency.raise_level(self.level);
        self.seating.raise_level(self.level);
    }

    /// Emits a fact under the next revision.
    #[inline]
    pub(crate) fn emit(&mut self, changes: &mut Vec<Change>, fact: Fact) {
        self.revision = Revision(self.revision.0.wrapping_add(1));
        changes.push(Change { revision: self.revision, at_ms: self.now_ms, fact });
    }

    /// Emits a state change for each run of seats.
    #[inline]
    pub(crate) fn emit_seats(&mut self, runs: &[SeatRun], from: SeatState, to: SeatState, changes: &mut Vec<Change>) {
        for &run in runs {
            self.emit(changes, Fact::SeatsChanged { run, from, to });
        }
    }

    pub(crate) fn set_phase(&mut self, phase: Phase, changes: &mut Vec<Change>) {
        self.phase = phase;
        self.emit(changes, Fact::PhaseChanged { phase });
    }
}
