//! The checklist and the rehearsal before an event goes on sale.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;
use schemars::JsonSchema;
use serde::Serialize;

use crate::checklist::Checklist;
use crate::operation::{needs, operations};
use crate::rehearsal::{Readiness, RehearsalQuery, RehearsalReport, StartRehearsal};

operations! {
    /// Returns what the event still needs before it goes on sale, and its links in the shop.
    GetChecklist: GET "/v1/events/{event_id}/checklist" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: FullChecklist,
    }

    /// Tests the public URLs, the payment accounts, email and the backup. Moves no money and holds no seat.
    RehearseSale: POST "/v1/events/{event_id}/checklist/rehearsal" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        file: [],
        response: RehearsalReport,
        docs: |docs| docs.body::<StartRehearsal>(),
    }

    /// Returns the result of the latest rehearsal, with the cause and the remedy of each failure.
    GetRehearsal: GET "/v1/events/{event_id}/checklist/rehearsal" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        query: RehearsalQuery,
        response: RehearsalReport,
    }
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Checklist")]
pub struct FullChecklist {
    #[serde(flatten)]
    pub checklist: Checklist,
    #[serde(flatten)]
    pub readiness: Readiness,
    /// What invoices lack: `zero_rate_reason`, or the profile's `name`, `address` or `vat_number`. Without those three,
    /// buyers get receipts.
    pub missing_for_invoices: Vec<&'static str>,
}
