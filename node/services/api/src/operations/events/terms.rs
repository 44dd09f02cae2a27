//! An event's *terms*: its price list, policy and sales window.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{Recording, needs, operations};
use crate::terms::{ChangeTerms, Terms, TermsCheck, TermsPreview, TermsSaved};

operations! {
    /// Returns the price list and the policy, as text and as JSON, and the sales window.
    GetTerms: GET "/v1/events/{event_id}/terms" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        response: Terms,
    }

    /// Merges edits into the saved terms, and keeps other settings and comments. It is safe to repeat.
    SaveTerms: PATCH "/v1/events/{event_id}/terms" {
        policy: needs(ManageEvents).large_body().hashed(),
        path: { event_id: SaleId },
        file: [],
        response: TermsSaved,
        docs: |docs| docs.body::<ChangeTerms>(),
    }

    /// Lists the errors and conflicts that would prevent edits from being saved.
    CheckTerms: POST "/v1/events/{event_id}/terms/check" {
        policy: needs(ManageEvents).large_body().recorded(Recording::Quiet),
        path: { event_id: SaleId },
        file: [],
        response: TermsCheck,
        docs: |docs| docs.body::<ChangeTerms>(),
    }

    /// Returns the edited files, and the price, refunds and entry of an example order under them.
    PreviewTerms: POST "/v1/events/{event_id}/terms/preview" {
        policy: needs(ManageEvents).large_body().recorded(Recording::Quiet),
        path: { event_id: SaleId },
        file: [],
        response: TermsPreview,
        docs: |docs| docs.body::<ChangeTerms>(),
    }
}
