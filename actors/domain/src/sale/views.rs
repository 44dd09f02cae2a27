//! What can be read of a sale without changing it.

use crate::change::SeatState;
use crate::hold::Hold;
use crate::ids::{ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, Revision};
use crate::order::Order;
use crate::orders::OrderRecord;
use crate::rejection::{Phase, Rejection};
use crate::rules::SaleRules;
use crate::sale::Sale;
use crate::seating::{ENDED_MAX, Purpose, SectionPlanes};
use crate::venue::Venue;
use crate::waiting_room::WaitingRoom;

/// How many there are of what.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Seats by state, general admission included.
    pub free: u32,
    pub held: u32,
    pub sold: u32,
    pub blocked: u32,
    pub holds: usize,
    /// Cancelled ones included.
    pub orders: usize,
    pub orders_cancelled: usize,
    /// Outcomes in the idempotency table.
    pub remembered: usize,
}

/// A hold as it is, or what became of it as far as that is remembered: see `ended`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HoldNow {
    Held(Hold),
    /// It has become this order.
    Ordered(Order),
    /// Why it is not there.
    Gone(Rejection),
}

impl Sale {
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// Log time of the last command, Unix milliseconds.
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
        Counts {
            free: self.seating.seats_in(SeatState::Free),
            held: self.seating.seats_in(SeatState::Held),
            sold: self.seating.seats_in(SeatState::Sold),
            blocked: self.seating.seats_in(SeatState::Blocked),
            holds: self.seating.holds_len(),
            orders: self.orders.len(),
            orders_cancelled: self.orders.cancelled(),
            remembered: self.memory.len(),
        }
    }

    /// Seats held and sold by channel, sorted; a channel once there stays.
    pub fn channel_seats(&self) -> &[(ChannelId, u32)] {
        self.seating.channel_seats()
    }

    /// Seats given to buyers beyond those that are taken: what channels have by their usage, which is
    /// counted by hold, less what the seats' planes say is held and sold; and standing places beyond
    /// their capacity. Always 0.
    pub fn oversold_seats(&self) -> u64 {
        self.seating.oversold_seats()
    }

    /// Free seats with no free seat beside them, where there are seats beside them.
    pub fn orphan_seats(&self) -> u32 {
        self.seating.orphan_seats()
    }

    /// When log time alone changes something next, Unix milliseconds: a hold expires, the room opens,
    /// a pass runs out.
    pub fn next_deadline_ms(&self) -> Option<u64> {
        (self.due_ms < u64::MAX).then_some(self.due_ms)
    }

    /// Works like `purposes`, without the house seats that are held or sold.
    pub fn blocked_by_purpose(&self) -> Vec<Purpose> {
        let blocked = self.purposes().iter().map(|purpose| Purpose {
            name: purpose.name.clone(),
            seats: self.seating.without_lent(&purpose.seats),
        });
        blocked
            .filter(|purpose| !purpose.seats.is_empty())
            .collect()
    }

    /// What blocked seats are kept for, sorted by name. A house seat keeps its purpose while it is held or sold.
    pub fn purposes(&self) -> &[Purpose] {
        self.seating.purposes()
    }

    /// What the box office is to know of the event; empty: nothing.
    pub fn note(&self) -> &str {
        &self.note
    }

    pub fn room(&self) -> Option<&WaitingRoom> {
        self.room.as_deref()
    }

    pub fn hold(&self, id: HoldId) -> Option<&Hold> {
        self.seating.hold(id)
    }

    /// The hold at the sale's time.
    pub fn hold_now(&self, id: HoldId) -> HoldNow {
        match self.hold(id) {
            Some(hold) if hold.deadline_ms > self.now_ms => return HoldNow::Held(hold.clone()),
            Some(_) => return HoldNow::Gone(Rejection::HoldExpired),
            None => {}
        }
        match self.seating.why_gone(id) {
            Rejection::HoldConfirmed => match self.order_of(id) {
                Some(order) => HoldNow::Ordered(order),
                None => HoldNow::Gone(Rejection::HoldConfirmed),
            },
            why => HoldNow::Gone(why),
        }
    }

    /// The last order that a hold became which is remembered as confirmed: each such hold added one, so
    /// it is among as many as are remembered.
    fn order_of(&self, hold: HoldId) -> Option<Order> {
        let mut latest = self.orders.latest().take(ENDED_MAX);
        let (id, bill) = latest.find(|(_, bill)| bill.hold == hold)?;
        self.whole(id, bill)
    }

    pub fn order(&self, id: OrderId) -> Option<Order> {
        self.whole(id, self.orders.bill(id)?)
    }

    fn whole(&self, id: OrderId, bill: &OrderRecord) -> Option<Order> {
        let sold = self.seating.sold(bill.sold)?;
        Some(Order::of(id, bill, sold))
    }

    /// Returns why a new idempotency key would be rejected at `now_ms`.
    #[doc(hidden)]
    pub fn key_rejection(
        &self,
        partner: PartnerId,
        key: IdempotencyKey,
        now_ms: u64,
    ) -> Option<Rejection> {
        match self.memory.recall(partner, key, 0, now_ms) {
            crate::idempotency::Recall::Refused(rejection) => Some(rejection),
            _ => None,
        }
    }

    /// Whether a request with this key was decided and its outcome is still known.
    pub fn remembers(&self, partner: PartnerId, key: IdempotencyKey) -> bool {
        self.memory.is_found(partner, key)
    }

    /// In the sequence in which they expire: by (deadline, id).
    pub fn holds(&self) -> impl Iterator<Item = &Hold> {
        self.seating.holds()
    }

    /// In the sequence in which they were placed.
    pub fn orders(&self) -> impl Iterator<Item = Order> {
        let bills = self.orders.bills();
        bills.filter_map(|(id, bill)| self.whole(id, bill))
    }

    /// The planes of a section: one bit a seat in sequence of seats, lowest bit first, a seat in
    /// none of them is free; or the counts of a general-admission section.
    pub fn planes(&self, section: u16) -> Option<SectionPlanes> {
        self.seating.planes(section)
    }

    /// Seats a channel has held and sold.
    pub fn channel_used(&self, channel: ChannelId) -> u32 {
        self.seating.channel_used(channel)
    }

    /// Seats a channel's quota still lets it take, whether they are free or not.
    pub fn channel_left(&self, channel: ChannelId) -> u32 {
        self.seating.quota_left(channel)
    }
}
