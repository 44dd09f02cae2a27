//! `Sale` holds all the state of one event: its seats, holds, orders, limits and check-ins.
//!
//! The sale actor changes it by passing committed log entries to `apply`, and `command/` implements each command. The
//! sale knows nothing about batches, nodes or wire formats.

pub mod after_sale;
mod apply;
pub mod audit_log;
#[cfg(test)]
pub(crate) mod encoding_tests;
pub mod extensions;
mod image;
mod inquiries;
pub mod invariants;
pub mod organiser;
pub(crate) mod parts;
mod reactions;
pub mod references;
mod sizes;
pub mod state;
mod views;
mod warm;

use std::sync::Arc;

pub use after_sale::queries::AfterSaleCounts;
use after_sale::{AfterSale, AfterSaleState};
use audit_log::Record;
use extensions::Extensions;
pub use image::SaleImage;
use onsale_core::bounds::FIRST_LEVEL;
use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::collections::ChunkedVec;
use onsale_core::features::Feature;
use onsale_core::idempotency::Idempotency;
use onsale_core::ids::{Revision, SeatRef};
use onsale_core::orders::Orders;
use onsale_core::outcome::SeatRun;
use onsale_core::price::PriceLocation;
use onsale_core::rejection::Phase;
use onsale_core::rules::SaleRules;
use onsale_core::seating::Seating;
use onsale_core::ticket::TicketCodes;
use onsale_core::venue::{Venue, VenueError};
use onsale_core::waiting_room::WaitingRoom;
pub use views::{Counts, HoldLookup};
pub use warm::{PrefetchHint, PrefetchIds};

use crate::orders::season_table::Seasons;
use crate::orders::vault::Vault;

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
    /// Cached from the plan's state, because every command checks it.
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
    pub(crate) checks_passed: bool,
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
            checks_passed: false,
            pricing_buffers: Default::default(),
        };
        sale.raise_level(level);
        Ok(sale)
    }

    /// Returns the log level: the version of the replicated log's rules under which commands are decided.
    pub fn level(&self) -> u32 {
        self.level
    }

    #[inline(always)]
    pub fn has(&self, feature: Feature) -> bool {
        feature.is_active_at(self.level)
    }

    /// Raises the log level. A lower value is ignored.
    pub fn raise_level(&mut self, level: u32) {
        if Feature::NewTicketNumbers.is_active_at(level) && !self.has(Feature::NewTicketNumbers) {
            let kept = Arc::make_mut(&mut self.extensions.kept_numbers);
            kept.extend(self.ticket_codes.generations());
        }
        if Feature::ChangedTickets.is_active_at(level) && !self.has(Feature::ChangedTickets) {
            self.extensions.keeps_calendar_ids = self.orders_placed() > 0;
        }
        let had_keyed_numbers = self.ticket_book().has_keyed_numbers();
        self.level = self.level.max(level);
        if self.ticket_book().has_keyed_numbers() && !had_keyed_numbers {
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

    pub(crate) fn vault_mut(&mut self) -> &mut Vault {
        self.checks_passed = true;
        &mut self.vault
    }

    pub fn extensions(&self) -> &Extensions {
        &self.extensions
    }
}
