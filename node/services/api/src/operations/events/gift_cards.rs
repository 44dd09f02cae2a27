//! The sale of gift cards.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::responses::Applied;

operations! {
    /// Makes each ticket of an undated event a gift card that is worth its list price.
    SellGiftCards: PUT "/v1/events/{event_id}/gift-card-sales" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        response: Applied,
    }
}
