//! Sales, reservations and ticket printing at the box office.

use onsale_auth::role::Right::*;
use onsale_core::ids::{HoldId, OrderId, SaleId};
use schemars::JsonSchema;
use serde::Serialize;

use crate::operation::{TicketIndex, needs, operations};
use crate::requests::{CounterHold, CounterOrder, CounterTrip, Holder, Reserve, VoucherCode};
use crate::responses::{Cart, PrintedOrder, Reservations, Tariff, VoucherBalance};

operations! {
    /// Returns the ticket types and their list prices.
    GetTariff: GET "/v1/events/{event_id}/tariff" {
        policy: needs(ReadEvents).or_agent(),
        path: { event_id: SaleId },
        response: Tariff,
    }

    /// Holds seats and itemises their price. A box office sells as its partner; other staff sell in-house, as partner
    /// 0.
    HoldCart: POST "/v1/events/{event_id}/counter/holds" {
        policy: needs(SellAtCounter).or_agent(),
        path: { event_id: SaleId },
        body: CounterHold,
        response: Cart,
    }

    /// Confirms a hold that was paid at the box office and returns its tickets. The order ID is the idempotency key.
    SellCart: POST "/v1/events/{event_id}/counter/orders" {
        policy: needs(SellAtCounter).or_agent(),
        path: { event_id: SaleId },
        body: CounterOrder,
        response: PrintedOrder,
    }

    /// Returns the balance of a voucher, or what a gift card can pay in this event.
    GetVoucherBalance: POST "/v1/events/{event_id}/counter/voucher" {
        policy: needs(SellAtCounter),
        path: { event_id: SaleId },
        body: VoucherCode,
        response: VoucherBalance,
    }

    /// Keeps a counter hold under a name until it is collected, or changes its name and deadline. Sell or release it
    /// like any hold.
    ReserveHold: PUT "/v1/events/{event_id}/holds/{hold_id}/reservation" {
        policy: needs(SellAtCounter),
        path: { event_id: SaleId, hold_id: HoldId },
        body: Reserve,
    }

    /// Lists the reservations that are waiting for collection, by name.
    ListReservations: GET "/v1/events/{event_id}/reservations" {
        policy: needs(SellAtCounter),
        path: { event_id: SaleId },
        response: Reservations,
    }

    /// Returns an order's tickets with their codes.
    PrintTickets: GET "/v1/events/{event_id}/orders/{order_id}/tickets" {
        policy: needs(SellAtCounter).or_agent(),
        path: { event_id: SaleId, order_id: OrderId },
        response: PrintedOrder,
    }

    /// Returns the sections and trip of an order's tickets, the add-ons that they allow, and the orders with which they
    /// share add-ons.
    GetOrderProducts: GET "/v1/events/{event_id}/orders/{order_id}/products" {
        policy: needs(ReadOrders).or_agent(),
        path: { event_id: SaleId, order_id: OrderId },
        response: OrderProducts,
    }

    /// Reissues a ticket. The old code stops working. `place` is the ticket's position in the order, starting at 1.
    ReissueTicket: POST "/v1/events/{event_id}/orders/{order_id}/tickets/{place}/reissue" {
        policy: needs(SellAtCounter).or_agent(),
        path: { event_id: SaleId, order_id: OrderId, place: TicketIndex },
        response: PrintedOrder,
    }

    /// Sets the attendee name of a ticket. It can be set only once.
    NameHolder: PUT "/v1/events/{event_id}/orders/{order_id}/tickets/{place}/holder" {
        policy: needs(SellAtCounter).or_agent(),
        path: { event_id: SaleId, order_id: OrderId, place: TicketIndex },
        body: Holder,
        response: PrintedOrder,
    }
}

#[derive(Serialize, JsonSchema)]
pub struct OrderProducts {
    /// The order's number, counted from 1.
    pub number: u32,
    pub tickets: Vec<TicketProduct>,
    pub trip: Option<CounterTrip>,
    /// The add-ons that the tickets allow, whether or not any are left.
    pub add_ons_allowed: Vec<AllowedAddOn>,
    /// The orders with add-ons that were bought later for these tickets, or with the tickets for these add-ons.
    pub linked_orders: Vec<LinkedOrder>,
}

#[derive(Serialize, JsonSchema)]
pub struct TicketProduct {
    /// The ticket's position in the order, starting at 1.
    pub place: u32,
    pub section: u16,
    /// The name of its product.
    pub name: String,
    pub is_add_on: bool,
}

#[derive(Serialize, JsonSchema)]
pub struct AllowedAddOn {
    pub section: u16,
    pub count: u32,
}

#[derive(Serialize, JsonSchema)]
pub struct LinkedOrder {
    pub order_id: String,
    pub number: u32,
    /// The name of each ticket's place.
    pub places: Vec<String>,
}
