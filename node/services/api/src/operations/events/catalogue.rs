//! The catalogue, and an event's listing in it.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::listing::Listing;
use crate::operation::{needs, operations};
use crate::requests::CatalogueQuery;
use crate::responses::CataloguePage;

operations! {
    /// Searches events by text, category, date, location and price. Drafts are included.
    SearchCatalogue: GET "/v1/catalogue" {
        policy: needs(ReadEvents).organiser_scoped(),
        query: CatalogueQuery,
        response: CataloguePage,
    }

    /// Returns an event's texts, media links and time zone.
    GetListing: GET "/v1/events/{event_id}/listing" {
        policy: needs(ReadEvents).or_agent(),
        path: { event_id: SaleId },
        response: Listing,
    }

    /// Replaces an event's texts, media links and time zone.
    SetListing: PUT "/v1/events/{event_id}/listing" {
        policy: needs(ManageEvents).hashed(),
        path: { event_id: SaleId },
        body: Listing,
        response: Listing,
    }
}
