//! Sales of goods.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::goods::GoodsTerms;
use crate::operation::{needs, operations};
use crate::responses::Applied;

operations! {
    /// Makes an undated event a sale of goods, or changes its articles and its instructions for collection.
    SetGoodsTerms: PUT "/v1/events/{event_id}/goods-terms" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: GoodsTerms,
        response: Applied,
    }
}
