//! Tracks which seats are available. An instance follows an event with one `WatchSeats` stream, however many buyers
//! view it.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard};

use onsale_units::lock;

use crate::prelude::*;

/// Events beyond this number are polled instead of watched.
const WATCHES_MAX: usize = 64;
/// A watch ends after this time, and the next buyer starts another. That also replaces one whose node fell silent.
const WATCH_LIFETIME: Duration = Duration::from_secs(30);
const RETRY_AFTER: Duration = Duration::from_secs(2);

/// For each section, one bit for each seat. The bit is set if the seat is available.
#[derive(Clone, Debug)]
pub struct Availability(Vec<Vec<u8>>);

/// The watched events. An entry is `None` while its watch starts, or after it failed.
#[derive(Default)]
struct Watches(Mutex<HashMap<u64, Option<Availability>>>);

impl Watches {
    fn lock(&self) -> MutexGuard<'_, HashMap<u64, Option<Availability>>> {
        lock(&self.0)
    }
}

impl Availability {
    /// Returns the seats that this shop can sell.
    pub async fn load(shop: &Shop, event_id: u64, offer: &api::SaleOffer) -> Result<Availability, Error> {
        let mut seats = match from_watch(shop, event_id) {
            Some(seats) => seats,
            None => Availability::new(&*snapshot(shop, event_id).await?),
        };
        for closed in &offer.closed_sections {
            seats.clear_section(*closed);
        }
        if offer.has_inventory {
            let inventory = shop.inventory(event_id, TtlSecs(2)).await?;
            for closed in inventory.sections.iter().filter(|it| !it.is_on_sale) {
                seats.clear_section(closed.section);
            }
        }
        Ok(seats)
    }

    pub fn new(snapshot: &api::GetSeatsResponse) -> Availability {
        let section = |seats: &api::SectionSeats| {
            // Only standing sections have a capacity. They have no individual seats, and so no bits.
            let count = if seats.capacity > 0 { 0 } else { seats.seat_count };
            let mut bits = vec![u8::MAX; count.div_ceil(8) as usize];
            for taken in [&seats.held, &seats.sold, &seats.blocked] {
                bits.iter_mut().zip(taken).for_each(|(bits, taken)| *bits &= !taken);
            }
            bits
        };
        Availability(snapshot.sections.iter().map(section).collect())
    }

    pub fn contains(&self, api::SeatRef { section, seat }: api::SeatRef) -> bool {
        let bits = self.0.get(section as usize);
        let byte = bits.and_then(|bits| bits.get(seat as usize / 8));
        byte.is_some_and(|byte| byte & (1 << (seat % 8)) != 0)
    }

    pub fn insert(&mut self, seat: api::SeatRef) {
        self.set(seat, true);
    }

    pub fn remove(&mut self, seat: api::SeatRef) {
        self.set(seat, false);
    }

    fn set(&mut self, api::SeatRef { section, seat }: api::SeatRef, is_available: bool) {
        let bits = self.0.get_mut(section as usize);
        if let Some(byte) = bits.and_then(|bits| bits.get_mut(seat as usize / 8)) {
            *byte = (*byte & !(1 << (seat % 8))) | (u8::from(is_available) << (seat % 8));
        }
    }

    fn clear_section(&mut self, section: u32) {
        if let Some(bits) = self.0.get_mut(section as usize) {
            bits.fill(0);
        }
    }

    /// Keeps only the seats that `other` has too.
    pub(crate) fn intersect(&mut self, other: &Availability) {
        for (at, bits) in self.0.iter_mut().enumerate() {
            let mut others = other.0.get(at).into_iter().flatten();
            bits.iter_mut().for_each(|byte| *byte &= others.next().unwrap_or(&0));
        }
    }

    /// Each seated section starts at a new byte, with its first seat in the lowest bit.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.0.concat()
    }

    fn apply(&mut self, change: &api::SeatsChange) {
        let (section, is_available) = (change.section, change.to() == api::SeatState::Free);
        for seat in change.first..change.first.saturating_add(change.count) {
            self.set(api::SeatRef { section, seat }, is_available);
        }
    }
}

async fn snapshot(shop: &Shop, event_id: u64) -> Result<Arc<api::GetSeatsResponse>, Refusal> {
    let request = api::GetSeatsRequest { event_id, linearizable: false };
    shop.cached(request, TtlSecs(1)).await
}

/// Returns the state of the event's watch, and starts one if there is none.
fn from_watch(shop: &Shop, event_id: u64) -> Option<Availability> {
    let watches = shop.state::<Watches>();
    let mut events = watches.lock();
    if let Some(seats) = events.get(&event_id) {
        return seats.clone();
    }
    if events.len() < WATCHES_MAX {
        events.insert(event_id, None);
        let (owned, watches) = (shop.clone(), Arc::clone(&watches));
        shop.spawn(async move {
            let watch = follow(&owned, &watches, event_id);
            let ended_early = tokio::time::timeout(WATCH_LIFETIME, watch).await.is_ok();
            if ended_early {
                // The stream failed. Keep an empty entry for a while, so that buyers poll instead of starting a new
                // watch.
                watches.lock().insert(event_id, None);
                tokio::time::sleep(RETRY_AFTER).await;
            }
            watches.lock().remove(&event_id);
        });
    }
    None
}

async fn follow(shop: &Shop, watches: &Watches, event_id: u64) -> Result<(), Refusal> {
    let snapshot = snapshot(shop, event_id).await?;
    let request = api::WatchSeatsRequest { event_id, from_revision: snapshot.revision };
    let mut stream = shop.watch(request).await?;
    watches.lock().insert(event_id, Some(Availability::new(&snapshot)));
    while let Some(message) = stream.next().await? {
        if let Some(Some(seats)) = watches.lock().get_mut(&event_id) {
            message.changes.iter().for_each(|change| seats.apply(change));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_update_the_snapshot() {
        let standing = api::SectionSeats { capacity: 50, ..Default::default() };
        let seated = api::SectionSeats {
            section: 1,
            seat_count: 16,
            held: vec![0b01].into(),
            sold: vec![0b10, 0].into(),
            ..Default::default()
        };
        let sections = vec![standing, seated];
        let mut seats = Availability::new(&api::GetSeatsResponse { sections, ..Default::default() });
        let (free, held) = (api::SeatState::Free.into(), api::SeatState::Held.into());
        for (section, first, count, to) in [(0, 0, 9, held), (1, 7, 2, held), (1, 0, 1, free)] {
            seats.apply(&api::SeatsChange { section, first, count, to, ..Default::default() });
        }
        assert_eq!(seats.to_bytes(), [0b0111_1101, 0b1111_1110]);
        assert!(!seats.contains(api::SeatRef { section: 1, seat: 16 }));
    }
}
