//! An event's promo codes. Codes travel only in bodies, because paths and queries are logged.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{Recording, needs, operations};
use crate::reports::{CSV, XLSX};
use crate::requests::{self, CodeQuery};
use crate::responses::{CodesAdded, CodesRemoved};
use crate::shared_codes::{self, SharedOffers};
use crate::table::Table;

operations! {
    /// Lists the promo codes with their uses, orders and discounts.
    ListCodes: GET "/v1/events/{event_id}/codes" {
        policy: needs(ManageEvents).recorded(Recording::Always),
        path: { event_id: SaleId },
        query: CodeQuery,
        response: Table,
        output: Reply,
        docs: |docs| docs.exports(),
    }

    /// Generates promo codes for a rule or ticket type.
    GenerateCodes: POST "/v1/events/{event_id}/codes/generate" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: requests::GenerateCodes,
        response: CodesAdded,
    }

    /// Imports promo codes for a rule or ticket type from a CSV or XLSX file.
    ImportCodes: POST "/v1/events/{event_id}/codes/import" {
        policy: needs(ManageEvents).large_body(),
        path: { event_id: SaleId },
        query: requests::ImportCodes,
        file: [CSV, XLSX],
        response: CodesAdded,
    }

    /// Removes generated or imported promo codes.
    RemoveCodes: POST "/v1/events/{event_id}/codes/remove" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: requests::RemoveCodes,
        response: CodesRemoved,
    }

    /// Lists the limits that the event's promo codes share with other events, and their total use.
    ListSharedCodes: GET "/v1/events/{event_id}/codes/shared" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        response: SharedOffers,
    }

    /// Shares the promo codes and limits of a rule or ticket type with a series, or with all of an organiser's events.
    ShareCodes: PUT "/v1/events/{event_id}/codes/shared" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: shared_codes::ShareCodes,
        response: SharedOffers,
    }
}
