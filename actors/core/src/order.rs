//! An order: a confirmed hold. It joins the seats from `seating` with the payment from `orders`.

use crate::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId};
use crate::outcome::SeatRuns;
use crate::payment_reference::PaymentReference;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Order {
    pub id: OrderId,
    pub hold: HoldId,
    pub buyer: BuyerId,
    pub partner: PartnerId,
    pub channel: ChannelId,
    pub payment: PaymentReference,
    /// Log time of the confirmation, Unix milliseconds.
    pub placed_at_ms: u64,
    /// For a cancelled order, the seats that it last had.
    pub seats: SeatRuns,
    pub state: OrderState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OrderState {
    Paid,
    /// The order's seats have been released.
    Cancelled,
}
