//! The sale: one event's seats, holds, orders and limits, and the way in.
//!
//! `apply` is the only way to change it; what each command does is in `command/`. It knows no batches, nodes or
//! bytes. The sale actor calls it with what the log committed.

mod after_sale;
mod apply;
mod audit_log;
mod basket;
mod documents;
mod exact_hold;
mod groups;
mod guests;
mod hopeless;
mod house_seats;
mod inventory;
mod invoices;
mod lineage;
mod on_sale;
mod order_history;
mod payments;
mod postings;
mod prices;
mod returns;
mod revenue;
mod schedule;
mod slow_payments;
mod supply;
mod tickets;
mod till;
mod vault;
mod views;
mod waiting_room;
mod warm;
mod watch;

pub use crate::bounds::{FIRST_LEVEL, TIME_MAX_MS};
#[doc(hidden)]
pub use crate::compat::in_sale::*;
pub use crate::seating::{ChannelLimits, Supply};
pub use after_sale::AfterSaleCounts;
pub use basket::{HeldTicket, HoldDetails};
pub use groups::GroupNow;
pub(crate) use groups::group_key;
pub use invoices::IssuedInvoice;
pub(crate) use invoices::{apportion, with_tax};
pub(crate) use on_sale::Way;
pub use order_history::{OrderEnding, OrderHistory};
pub use payments::{Due, PaymentCounts, Step};
pub(crate) use postings::draw;
pub use prices::{Enquiry, Priced};
pub use returns::{BuyerTerms, CounterQuote, DatedTier, ReturnQuote, TicketTerms};
pub(crate) use returns::{Leaving, Rest};
pub use revenue::{RevenueItem, RevenueLine};
pub use views::{Counts, HoldNow};
pub use warm::{Touches, Upcoming};

use std::sync::Arc;

use crate::after_sale::{AfterSale, AfterSaleState};
use crate::audit_log::Record;
use crate::change::{Change, Fact, SeatState};
use crate::features::Feature;
use crate::idempotency::Idempotency;
use crate::ids::{Revision, SeatRef};
use crate::orders::Orders;
use crate::outcome::SeatRun;
use crate::pieces::Pieces;
use crate::price::Spot;
use crate::rejection::Phase;
use crate::rules::SaleRules;
use crate::season::Seasons;
use crate::seating::Seating;
use crate::ticket::TicketCodes;
use crate::vault::Vault;
use crate::venue::{Venue, VenueFault};
use crate::waiting_room::WaitingRoom;

#[derive(Clone, Debug)]
pub struct Sale {
    pub(crate) venue: Arc<Venue>,
    pub(crate) hash_seed: u64,
    pub(crate) phase: Phase,
    pub(crate) now_ms: u64,
    /// When log time alone changes something next; `u64::MAX`: never. Derived after every command.
    pub(crate) due_ms: u64,
    pub(crate) revision: Revision,
    pub(crate) digest: u64,
    /// See `level`.
    pub(crate) level: u32,
    pub(crate) seating: Seating,
    pub(crate) orders: Orders,
    pub(crate) ticket_codes: TicketCodes,
    pub(crate) after_sale: Box<AfterSale>,
    /// Prices, money or a service have opened the office. Until then no command looks into it, and no snapshot has it.
    pub(crate) is_served: bool,
    pub(crate) room: Option<Box<WaitingRoom>>,
    /// `None` until the sale has a part in a season ticket.
    pub(crate) seasons: Option<Box<Seasons>>,
    pub(crate) vault: Box<Vault>,
    pub(crate) memory: Idempotency,
    /// For the box office; empty: none.
    pub(crate) note: String,
    /// Only grows, also when a trial is begun anew.
    pub(crate) audit_log: Pieces<Record>,
    /// See `is_changing`.
    pub(crate) changing: bool,
    /// Reused by `price_of`; not part of the state.
    pub(crate) pricing_buffers: (Vec<SeatRef>, Vec<Spot>),
}

impl Sale {
    /// A sale that is announced, with all seats free. The seed is logged with its creation.
    pub fn new(venue: &Venue, rules: SaleRules, hash_seed: u64) -> Result<Sale, VenueFault> {
        let seating = Seating::new(venue, rules, hash_seed)?;
        Ok(Sale {
            venue: Arc::new(venue.clone()),
            hash_seed,
            phase: Phase::Announced,
            now_ms: 0,
            due_ms: u64::MAX,
            revision: Revision(0),
            digest: hash_seed,
            level: FIRST_LEVEL,
            memory: Idempotency::new(hash_seed, seating.seats_total()),
            seating,
            orders: Orders::new(hash_seed),
            ticket_codes: TicketCodes::default(),
            after_sale: Box::new(AfterSale::new(hash_seed, AfterSaleState::default())),
            is_served: false,
            room: None,
            seasons: None,
            vault: Box::default(),
            note: String::new(),
            audit_log: Pieces::default(),
            changing: false,
            pricing_buffers: Default::default(),
        })
    }

    /// Returns the log level by whose rules commands are decided now.
    pub fn level(&self) -> u32 {
        self.level
    }

    /// Returns whether the sale's log level has a feature.
    #[doc(hidden)]
    #[inline(always)]
    pub fn has(&self, feature: Feature) -> bool {
        feature.is_active_at(self.level)
    }

    /// The log has come to a higher level. It never goes back.
    pub fn raise_level(&mut self, level: u32) {
        self.level = self.level.max(level);
        self.memory.raise_level(self.level);
        self.seating.raise_level(self.level);
    }

    /// Emits a fact under the next revision.
    #[inline]
    pub(crate) fn emit(&mut self, changes: &mut Vec<Change>, fact: Fact) {
        self.revision = Revision(self.revision.0.wrapping_add(1));
        changes.push(Change {
            revision: self.revision,
            at_ms: self.now_ms,
            fact,
        });
    }

    /// Tells that seats went from one state to another.
    #[inline]
    pub(crate) fn tell_seats(
        &mut self,
        runs: &[SeatRun],
        from: SeatState,
        to: SeatState,
        changes: &mut Vec<Change>,
    ) {
        for run in runs {
            let run = *run;
            self.emit(changes, Fact::SeatsChanged { run, from, to });
        }
    }

    pub(crate) fn set_phase(&mut self, phase: Phase, changes: &mut Vec<Change>) {
        self.phase = phase;
        self.emit(changes, Fact::PhaseChanged { phase });
    }
}
