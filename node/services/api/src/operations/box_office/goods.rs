//! The collection of goods at the counter.

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{TicketIndex, needs, operations};
use crate::responses::Applied;

operations! {
    /// Lists the orders whose goods are still to be collected or brought back, oldest first, or finds one by its code.
    ListCollections: GET "/v1/events/{event_id}/collections" {
        policy: needs(ReadOrders).all_orders(),
        path: { event_id: SaleId },
        query: CollectionQuery,
        response: Collections,
    }

    /// Returns the collection code and the items of an order of goods.
    GetCollection: GET "/v1/events/{event_id}/orders/{order_id}/collection" {
        policy: needs(ReadOrders),
        path: { event_id: SaleId, order_id: OrderId },
        response: Collection,
    }

    /// Records that goods were handed over. It fails with `TICKET_USED` if they have been collected already.
    CollectGoods: POST "/v1/events/{event_id}/orders/{order_id}/collection" {
        policy: needs(SellAtCounter),
        path: { event_id: SaleId, order_id: OrderId },
        body: CollectedItems,
        response: Applied,
    }

    /// Records that a collected item is back at the counter, so that a refund returns it to stock.
    UndoCollection: DELETE "/v1/events/{event_id}/orders/{order_id}/tickets/{place}/collection" {
        policy: needs(SellAtCounter),
        path: { event_id: SaleId, order_id: OrderId, place: TicketIndex },
        response: Applied,
    }
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CollectionQuery {
    /// A collection code. Its order is returned even if everything has been collected.
    pub code: String,
    /// The `next` of the previous page.
    pub after: u32,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CollectedItems {
    /// The items' positions in the order, starting at 1. Defaults to all that are still to be collected.
    pub places: Vec<std::num::NonZeroU16>,
}

#[derive(Serialize, JsonSchema)]
pub struct Collections {
    pub orders: Vec<Collection>,
    /// Null on the last page.
    pub next: Option<u32>,
}

#[derive(Serialize, JsonSchema)]
pub struct Collection {
    pub order_id: String,
    /// The order's number, counted from 1.
    pub number: u32,
    pub code: String,
    /// The items that have not been refunded.
    pub items: Vec<CollectionItem>,
    /// Set if the buyer withdrew after collecting. Refund the order when the goods come back.
    pub withdrawn_at: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct CollectionItem {
    /// Its position in the order, starting at 1.
    pub place: u32,
    pub name: String,
    pub collected_at: Option<String>,
}
