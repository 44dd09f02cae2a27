//! What an event sells.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::products::{EventFromProducts, ProductEdits, ProductList};
use crate::responses::EventSummary;
use crate::revision::Revised;

operations! {
    /// Lists what an event sells: names, kinds, capacities, prices, validity and requirements.
    ListProducts: GET "/v1/events/{event_id}/products" {
        policy: needs(ReadEvents).or_agent(),
        path: { event_id: SaleId },
        response: ProductList,
    }

    /// Adds, changes and removes products, or previews that. Other settings and comments are kept.
    EditProducts: POST "/v1/events/{event_id}/products" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: ProductEdits,
        response: Revised,
    }

    /// Creates an event with the plan, price list and policy that its products need.
    CreateEventFromProducts: POST "/v1/events-from-products" {
        policy: needs(ManageEvents).organiser_scoped(),
        body: EventFromProducts,
        response: EventSummary,
        output: Reply,
        docs: |docs| docs.created(),
    }
}
