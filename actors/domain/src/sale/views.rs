//! Basic read-only accessors of a sale: counts, holds, orders and seat maps.

use onsale_core::change::SeatState;
use onsale_core::hold::Hold;
use onsale_core::idempotency::Lookup;
use onsale_core::ids::{ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, Revision};
use onsale_core::order::Order;
use onsale_core::orders::OrderRecord;
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::rules::SaleRules;
use onsale_core::seating::{ENDED_MAX, Purpose, SectionPlanes};
use onsale_core::venue::Venue;
use onsale_core::waiting_room::WaitingRoom;

use crate::sale::Sale;
use crate::sale::parts::{OrderBook, Seats};

/// The numbers of seats, holds and orders in a sale.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// This and the next three fields count seats, including general admission.
    pub free: u32,
    pub held: u32,
    pub sold: u32,
    pub blocked: u32,
    pub holds: usize,
    /// Includes cancelled orders.
    pub orders: usize,
    pub orders_cancelled: usize,
    /// Outcomes in the idempotency table.
    pub remembered: usize,
}

/// The status of a hold. Only recently ended holds are remembered: see `onsale_core::seating::ended`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HoldLookup {
    Held(Hold),
    Ordered(Order),
    /// The hold has ended or is unknown, as the rejection explains.
    Gone(Rejection),
}

impl Sale {
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// Returns the log time of the last command, in Unix milliseconds.
    pub fn now_ms(&self) -> u64 {
        self.now_ms
    }

    pub fn phase(&self) -> Phase {
        self.phase
    }

    pub fn rules(&self) -> &SaleRules {
        self.seating.rules()
    }

    pub fn venue(&self) -> &Venue {
        &self.venue
    }

    pub fn counts(&self) -> Counts {
        let blocked = self.seating.seats_in(SeatState::Blocked);
        Counts {
            free: self.seating.seats_in(SeatState::Free),
            held: self.seating.seats_in(SeatState::Held),
            sold: self.seating.seats_in(SeatState::Sold),
            blocked: blocked.saturating_sub(self.seating.retired_count()),
            holds: self.seating.holds_len(),
            orders: self.orders.len(),
            orders_cancelled: self.orders.cancelled(),
            remembered: self.idempotency.len(),
        }
    }

    /// Returns the number of held and sold seats of each channel that has ever had any, sorted by channel.
    pub fn channel_seats(&self) -> &[(ChannelId, u32)] {
        self.seating.channel_seats()
    }

    /// Returns the number of oversold seats, which must always be 0. It adds the seats that holds and orders claim
    /// beyond those marked as taken in the seat map, and the standing places above capacity.
    pub fn oversold_seats(&self) -> u64 {
        self.seating.oversold_seats()
    }

    /// Counts the available seats that have neighbours, none of which is available.
    pub fn orphan_seats(&self) -> u32 {
        self.seating.orphan_seats()
    }

    /// Returns when the next timer is due: a hold or pass expires, or the waiting room opens.
    pub fn next_deadline_ms(&self) -> Option<u64> {
        (self.due_ms < u64::MAX).then_some(self.due_ms)
    }

    /// Works like `purposes`, but omits blocked seats that the organiser has since held or sold.
    pub fn blocked_by_purpose(&self) -> Vec<Purpose> {
        let blocked = self
            .purposes()
            .iter()
            .map(|purpose| Purpose { name: purpose.name.clone(), seats: self.seating.without_lent(&purpose.seats) });
        blocked.filter(|purpose| !purpose.seats.is_empty()).collect()
    }

    /// Returns the blocked seats grouped by the reason for blocking, sorted by name. Seats stay listed if later sold.
    pub fn purposes(&self) -> &[Purpose] {
        self.seating.purposes()
    }

    /// Returns the note for the box office, which may be empty.
    pub fn note(&self) -> &str {
        &self.note
    }

    pub fn room(&self) -> Option<&WaitingRoom> {
        self.room.as_deref()
    }

    pub fn hold(&self, id: HoldId) -> Option<&Hold> {
        self.seating.hold(id)
    }

    /// Returns a hold's status at the current log time.
    pub fn look_up_hold(&self, id: HoldId) -> HoldLookup {
        match self.hold(id) {
            Some(hold) if hold.deadline_ms > self.now_ms => return HoldLookup::Held(hold.clone()),
            Some(_) => return HoldLookup::Gone(Rejection::HoldExpired),
            None => {}
        }
        match self.seating.missing_hold_error(id) {
            Rejection::HoldConfirmed => match self.order_book().order_of(id) {
                Some(order) => HoldLookup::Ordered(order),
                None => HoldLookup::Gone(Rejection::HoldConfirmed),
            },
            rejection => HoldLookup::Gone(rejection),
        }
    }

    pub fn order(&self, id: OrderId) -> Option<Order> {
        self.order_book().order(id)
    }

    /// Returns why a new idempotency key would be rejected at `now_ms`.
    pub fn key_rejection(&self, partner: PartnerId, key: IdempotencyKey, now_ms: u64) -> Option<Rejection> {
        match self.idempotency.lookup(partner, key, 0, now_ms) {
            Lookup::Refused(rejection) => Some(rejection),
            _ => None,
        }
    }

    pub fn has_cached_outcome(&self, partner: PartnerId, key: IdempotencyKey) -> bool {
        self.idempotency.contains(partner, key)
    }

    /// Returns the holds in expiry order: by deadline, then by ID.
    pub fn holds(&self) -> impl Iterator<Item = &Hold> {
        self.seating.holds()
    }

    /// Returns the orders, oldest first.
    pub fn orders(&self) -> impl Iterator<Item = Order> {
        self.orders.records().filter_map(|(id, record)| self.seats().build_order(id, record))
    }

    /// Returns a section's seat map as one bitmap per state, with one bit per seat, lowest bit first. A seat in no
    /// bitmap is available. For general admission, returns the counts instead.
    pub fn planes(&self, section: u16) -> Option<SectionPlanes> {
        self.seating.planes(section)
    }

    /// Returns the number of seats that a channel has held or sold.
    pub fn channel_used(&self, channel: ChannelId) -> u32 {
        self.seating.channel_used(channel)
    }

    /// Returns a channel's remaining quota, regardless of whether that many seats are available.
    pub fn channel_left(&self, channel: ChannelId) -> u32 {
        self.seating.quota_left(channel)
    }
}

impl Seats<'_> {
    pub(crate) fn check_new_hold_id(self, id: HoldId) -> Result<(), Rejection> {
        self.seating.hold(id).map_or(Ok(()), |_| Err(Rejection::HoldIdInUse))
    }

    fn build_order(self, id: OrderId, record: &OrderRecord) -> Option<Order> {
        let sold = self.seating.sold(record.sold)?;
        Some(Order::from_parts(id, record, sold))
    }
}

impl OrderBook<'_> {
    /// Finds the latest order made from a recently confirmed hold. Only `ENDED_MAX` endings are remembered and each
    /// adds at most one order, so older orders need not be searched.
    fn order_of(self, hold: HoldId) -> Option<Order> {
        let mut latest = self.orders.newest_first().take(ENDED_MAX);
        let (id, record) = latest.find(|(_, record)| record.hold == hold)?;
        self.seats().build_order(id, record)
    }

    pub(crate) fn order(self, id: OrderId) -> Option<Order> {
        self.seats().build_order(id, self.orders.get(id)?)
    }
}
