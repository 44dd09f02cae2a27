//! Limits a waiting room's admission rate to the rate of payments that the providers accept.

use std::time::Duration;

use onsale_core::price::ShortString;
use onsale_domain::Sale;
use tokio::time::Instant;

use crate::payment_worker::ProvidersSlot;
use crate::sale::{RoomView, SaleHandle};

const UPDATE_EVERY: Duration = Duration::from_secs(1);
/// The number of recent payments that show which providers buyers choose.
const SAMPLE: usize = 64;
/// If visitors get this many tickets without any provider, the event is free or its partners take the money.
const SOLD_WITHOUT_PROVIDER: u64 = 100;

pub(super) struct PaymentCeiling {
    providers: ProvidersSlot,
    per_minute: Option<u32>,
    updated: Option<Instant>,
    /// The tickets sold before this leader saw a visitor admitted.
    sold_before: Option<u64>,
}

impl PaymentCeiling {
    pub fn new(providers: ProvidersSlot) -> PaymentCeiling {
        PaymentCeiling { providers, per_minute: None, updated: None, sold_before: None }
    }

    /// Returns how many visitors per minute the providers can take payments from, or `None` if there is no limit.
    pub async fn per_minute(&mut self, sale: &SaleHandle, room: &RoomView) -> Option<u32> {
        let providers = self.providers.get().filter(|it| it.has_limits(sale.id()))?;
        if self.updated.is_some_and(|at| at.elapsed() < UPDATE_EVERY) {
            return self.per_minute;
        }
        self.updated = Some(Instant::now());
        let Ok(Some(recent)) = sale.read_as_leader(|sale, _| recent_providers(sale)).await else {
            return self.per_minute;
        };
        // Count only the tickets sold since admission began (`released` is the number of visitors admitted).
        if room.census.released == 0 {
            self.sold_before = None;
        }
        let sold = u64::from(room.sold);
        let sold = sold.saturating_sub(*self.sold_before.get_or_insert(sold));
        let is_admitting = room.census.waiting > 0 && room.free > 0 && room.is_admitting() && !room.is_paused;
        self.per_minute = if recent.is_empty() && sold >= SOLD_WITHOUT_PROVIDER {
            None
        } else {
            providers.payments_per_minute(sale.id(), &recent, is_admitting)
        };
        self.per_minute
    }
}

/// Returns the provider of each recent payment, except those for which nothing is due.
fn recent_providers(sale: &Sale) -> Vec<ShortString> {
    let indexes = (0..sale.payment_slot_count()).rev().take(SAMPLE);
    let payments = indexes.filter_map(|index| sale.payment_at(index));
    let charged = payments.filter(|it| it.money.amount > 0);
    charged.map(|it| it.provider).collect()
}
