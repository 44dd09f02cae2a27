//! A cheap point-in-time copy of a sale, for snapshots, journals and the search index.
//!
//! The slow part of an export runs on the image, possibly on another thread, while the sale keeps applying commands.

use std::sync::Arc;

use onsale_core::collections::{ChunkedVec, Slab};
use onsale_core::hold::Hold;
use onsale_core::idempotency::IdempotencyImage;
use onsale_core::ids::{OrderId, Revision};
use onsale_core::order::Order;
use onsale_core::orders::{Feed, OrderRecord, Payment, Prices, PricesImage};
use onsale_core::rejection::Phase;
use onsale_core::rules::SaleRules;
use onsale_core::seating::SeatingImage;
use onsale_core::ticket::TicketCodes;
use onsale_core::venue::Venue;
use onsale_core::waiting_room::state::RoomState;

use crate::orders::season_part::Season;
use crate::orders::vault::VaultImage;
use crate::sale::Sale;
use crate::sale::after_sale::AfterSaleImage;
use crate::sale::audit_log::Record;
use crate::sale::extensions::Extensions;
use crate::sale::state::SaleState;

/// Shares unchanged data with the sale and with its other images.
#[derive(Clone, Debug)]
pub struct SaleImage {
    pub(crate) venue: Arc<Venue>,
    hash_seed: u64,
    phase: Phase,
    now_ms: u64,
    revision: Revision,
    digest: u64,
    pub(crate) level: u32,
    pub(crate) seating: SeatingImage,
    pub(crate) orders: Slab<OrderRecord>,
    pub(crate) prices: Option<PricesImage>,
    idempotency: IdempotencyImage,
    room: Option<RoomState>,
    audit_log: ChunkedVec<Record>,
    ticket_codes: TicketCodes,
    payments: Option<Slab<Payment>>,
    feed: Feed,
    pub(crate) after_sale: Option<Box<AfterSaleImage>>,
    note: String,
    seasons: Option<Slab<Season>>,
    vault: Option<Box<VaultImage>>,
    pub(crate) extensions: Box<Extensions>,
}

/// Visitors are small, so 2^6 of them count as one row.
const VISITORS_PER_ROW_LOG2: u32 = 6;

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
            orders: self.orders.slab(),
            prices: self.orders.prices_image(),
            idempotency: self.idempotency.image(),
            room: self.room.as_ref().map(|room| room.export()),
            audit_log: self.audit_log.clone(),
            ticket_codes: self.ticket_codes.clone(),
            payments: self.orders.payments_slab(),
            feed: self.orders.feed().clone(),
            after_sale: self.has_after_sale.then(|| {
                let forfeits = self.orders.prices().map(Prices::forfeits);
                Box::new(self.after_sale.image(forfeits.unwrap_or_default()))
            }),
            note: self.note.clone(),
            seasons: self.seasons.as_ref().map(|seasons| seasons.slab()),
            vault: self.vault.image(),
            extensions: self.extensions.clone(),
        }
    }

    pub fn export(&self) -> SaleState {
        self.image().state()
    }

    /// Hashes the complete state. The hash is equal on all replicas at the same log index, and after a restore.
    pub fn full_hash(&self) -> u64 {
        self.export().hash()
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

    pub fn has_vault(&self) -> bool {
        // The keys of customers are personal data too.
        let organiser = self.extensions.organiser.as_ref();
        self.vault.is_some() || organiser.is_some_and(|it| it.customers.was_used())
    }

    /// Estimates the image's size from its holds, orders, idempotency keys and visitors.
    pub fn rows(&self) -> usize {
        let visitors = self.room.as_ref().map_or(0, |room| room.visitors.len());
        self.seating
            .rows()
            .saturating_add(self.orders.len())
            .saturating_add(self.idempotency.len())
            .saturating_add(visitors >> VISITORS_PER_ROW_LOG2)
    }

    /// Returns the holds in expiry order: by deadline, then ID.
    pub fn holds(&self) -> Vec<Hold> {
        self.seating.holds()
    }

    /// Returns the orders, oldest first.
    pub fn orders(&self) -> Vec<Order> {
        let orders = self.orders.iter().flatten().filter_map(|(id, record)| {
            let sold = self.seating.sold(record.sold)?;
            Some(Order::from_parts(OrderId(*id), record, sold))
        });
        orders.collect()
    }

    /// Returns the pending and completed provider payments, sorted by order ID.
    pub fn payments(&self) -> Vec<Payment> {
        let slab = self.payments.iter().flat_map(Slab::iter).flatten();
        let mut payments: Vec<Payment> = slab.map(|(_, payment)| payment.clone()).collect();
        payments.sort_unstable_by_key(|payment| payment.order);
        payments
    }

    pub fn extensions(&self) -> &Extensions {
        &self.extensions
    }

    /// Exports the complete state. Equal sales have equal states, whether they were replayed or restored.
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
            successes: self.idempotency.successes(),
            rejections: self.idempotency.rejections(),
            watermarks: self.idempotency.watermarks.clone(),
            room: self.room.clone(),
            purposes: self.seating.purposes().to_vec(),
            note: self.note.clone(),
            audit_log: self.audit_log.iter().cloned().collect(),
            ticket_codes: self.ticket_codes.clone(),
            payments: self.payments(),
            feed: self.feed.state(),
            after_sale: self.after_sale.as_deref().map(AfterSaleImage::state),
            vault: self.vault.as_deref().map(VaultImage::state),
            seasons: self
                .seasons
                .iter()
                .flat_map(Slab::iter)
                .flatten()
                .map(|(order, season)| (OrderId(*order), season.clone()))
                .collect(),
            prices: self.prices.as_ref().map(PricesImage::state).unwrap_or_default(),
            extensions: self.extensions().clone(),
        }
    }
}
