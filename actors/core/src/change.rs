//! Past-tense facts emitted while a command is applied, each with its own revision.

use crate::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId, Revision};
use crate::outcome::SeatRun;
use crate::rejection::Phase;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change {
    pub revision: Revision,
    /// Log time, Unix milliseconds.
    pub at_ms: u64,
    pub fact: Fact,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SeatState {
    Free,
    Held,
    Sold,
    Blocked,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fact {
    /// The seats of the run changed state. For general admission, only the run's count matters.
    SeatsChanged {
        run: SeatRun,
        from: SeatState,
        to: SeatState,
    },
    PhaseChanged {
        phase: Phase,
    },
    RulesSet,
    HoldPlaced {
        hold: HoldId,
        buyer: BuyerId,
        partner: PartnerId,
        channel: ChannelId,
        seats: u32,
        deadline_ms: u64,
    },
    /// An active hold now has this number of seats and this deadline.
    HoldChanged {
        hold: HoldId,
        seats: u32,
        deadline_ms: u64,
    },
    HoldReleased {
        hold: HoldId,
        buyer: BuyerId,
        partner: PartnerId,
    },
    HoldExpired {
        hold: HoldId,
        buyer: BuyerId,
        partner: PartnerId,
    },
    /// The hold became an order.
    OrderPlaced {
        order: OrderId,
        hold: HoldId,
        buyer: BuyerId,
        partner: PartnerId,
        seats: u32,
    },
    /// Some of the order's tickets were returned, or a plan revision changed its places. It now has `seats`.
    OrderShrunk {
        order: OrderId,
        seats: u32,
    },
    OrderCancelled {
        order: OrderId,
    },
    /// Test mode only: all orders were deleted, and their seats are available again.
    SaleReopened {
        seats: u32,
    },
    /// The plan has this version now. Capacities and seat states may have changed without `SeatsChanged`.
    PlanRevised {
        version: u32,
    },
}
