//! Sales that take donations, and their donors' tax declarations.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::donations::DonationTerms;
use crate::operation::{needs, operations};
use crate::reports::CSV;
use crate::responses::Applied;

operations! {
    /// Makes an undated event a sale of donations, or changes its suggested amounts and its tax declaration.
    SetDonationTerms: PUT "/v1/events/{event_id}/donation-terms" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: DonationTerms,
        response: Applied,
    }

    /// Exports the donations that have a tax declaration and have not been cancelled.
    ExportTaxDeclarations: GET "/v1/events/{event_id}/tax-declarations" {
        policy: needs(ReadPersonal).all_orders(),
        path: { event_id: SaleId },
        output: Reply,
        docs: |docs| docs.file_response(CSV),
    }
}
