//! A sale as it is at one moment, to be told later: what takes long of an export is done with it, by
//! another thread if one likes, while the sale goes on.
//!
//! Called by who keeps a state: snapshots, journals, the index.

mod earned;

pub use earned::{Earned, Earnings};

use std::sync::Arc;

use crate::after_sale::AfterSaleImage;
use crate::audit_log::Record;
use crate::hold::Hold;
use crate::id_table::Slab;
use crate::idempotency::Remembered;
use crate::ids::{OrderId, Revision};
use crate::order::Order;
use crate::orders::{Feed, OrderRecord, Payment, Prices, PricesImage};
use crate::pieces::Pieces;
use crate::rejection::Phase;
use crate::rules::SaleRules;
use crate::sale::Sale;
use crate::season::Season;
use crate::seating::SeatingImage;
use crate::state::SaleState;
use crate::ticket::TicketCodes;
use crate::vault::VaultImage;
use crate::venue::Venue;
use crate::waiting_room::state::RoomState;

/// Shares with the sale, and with other images of it, whatever did not change in between.
#[derive(Clone, Debug)]
pub struct SaleImage {
    venue: Arc<Venue>,
    hash_seed: u64,
    phase: Phase,
    now_ms: u64,
    revision: Revision,
    digest: u64,
    level: u32,
    seating: SeatingImage,
    bills: Slab<OrderRecord>,
    prices: Option<PricesImage>,
    remembered: Remembered,
    room: Option<RoomState>,
    audit_log: Pieces<Record>,
    ticket_codes: TicketCodes,
    payments: Option<Slab<Payment>>,
    feed: Feed,
    after_sale: Option<Box<AfterSaleImage>>,
    note: String,
    seasons: Option<Slab<Season>>,
    vault: Option<Box<VaultImage>>,
}

/// Visitors take little: so many, as a power of two, count as one row.
const VISITORS_A_ROW_BITS: u32 = 6;

impl Sale {
    pub fn image(&self) -> SaleImage {
        SaleImage {
            venue: self.venue.clone(),
            hash_seed: self.hash_seed,
            phase: self.phase,
            now_ms: self.now_ms,
            revision: self.revision,
            digest: self.digest,
            level: self.level,
            seating: self.seating.image(),
            bills: self.orders.slab(),
            prices: self.orders.prices_image(),
            remembered: self.memory.remembered(),
            room: self.room.as_ref().map(|room| room.export()),
            audit_log: self.audit_log.clone(),
            ticket_codes: self.ticket_codes.clone(),
            payments: self.orders.payments_slab(),
            feed: self.orders.feed().clone(),
            after_sale: self.is_served.then(|| {
                let forfeits = self.orders.prices().map(Prices::forfeits);
                Box::new(self.after_sale.image(forfeits.unwrap_or_default()))
            }),
            note: self.note.clone(),
            seasons: self.seasons.as_ref().map(|seasons| seasons.slab()),
            vault: self.vault.image(),
        }
    }
}

impl SaleImage {
    pub fn rules(&self) -> &SaleRules {
        self.seating.rules()
    }

    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Log time of the last command, Unix milliseconds.
    pub fn now_ms(&self) -> u64 {
        self.now_ms
    }

    pub fn revision(&self) -> Revision {
        self.revision
    }

    pub fn digest(&self) -> u64 {
        self.digest
    }

    /// Returns whether the sale's vault was ever used.
    pub fn has_vault(&self) -> bool {
        self.vault.is_some()
    }

    /// How large it is: holds, orders, keys, and visitors, of which some count as one.
    pub fn rows(&self) -> usize {
        let visitors = self.room.as_ref().map_or(0, |room| room.visitors.len());
        self.seating
            .rows()
            .saturating_add(self.bills.len())
            .saturating_add(self.remembered.len())
            .saturating_add(visitors >> VISITORS_A_ROW_BITS)
    }

    /// In the sequence in which they expire: by (deadline, id).
    pub fn holds(&self) -> Vec<Hold> {
        self.seating.holds()
    }

    /// In the sequence in which they were placed.
    pub fn orders(&self) -> Vec<Order> {
        let bills = self.bills.iter().flatten();
        let whole = bills.filter_map(|(id, bill)| {
            let sold = self.seating.sold(bill.sold)?;
            Some(Order::of(OrderId(*id), bill, sold))
        });
        whole.collect()
    }

    /// The whole state, written out. Equal sales have equal states, whatever way they came there.
    /// Orders that were paid through a provider, or wait for that; sorted.
    pub fn payments(&self) -> Vec<Payment> {
        let slab = self.payments.iter().flat_map(Slab::iter).flatten();
        let mut payments: Vec<Payment> = slab.map(|(_, payment)| payment.clone()).collect();
        payments.sort_unstable_by_key(|payment| payment.order);
        payments
    }

    pub fn state(&self) -> SaleState {
        SaleState {
            venue: Venue::clone(&self.venue),
            rules: self.seating.rules().clone(),
            hash_seed: self.hash_seed,
            phase: self.phase,
            now_ms: self.now_ms,
            revision: self.revision,
            digest: self.digest,
            level: self.level,
            planes: self.seating.planes().to_vec(),
            holds: self.holds(),
            orders: self.orders(),
            ended: self.seating.ended().to_vec(),
            successes: self.remembered.successes(),
            rejections: self.remembered.rejections(),
            watermarks: self.remembered.watermarks.clone(),
            room: self.room.clone(),
            purposes: self.seating.purposes().to_vec(),
            note: self.note.clone(),
            trail: self.audit_log.iter().cloned().collect(),
            gate: self.ticket_codes.clone(),
            payments: self.payments(),
            feed: self.feed.state(),
            office: self.after_sale.as_deref().map(AfterSaleImage::state),
            vault: self.vault.as_deref().map(VaultImage::state),
            seasons: (self.seasons.iter().flat_map(Slab::iter).flatten())
                .map(|(order, season)| (OrderId(*order), season.clone()))
                .collect(),
            prices: self
                .prices
                .as_ref()
                .map(PricesImage::state)
                .unwrap_or_default(),
        }
    }
}
