//! Membership plans, and imports of their members.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::imports::{ImportReport, MemberImportQuery};
use crate::members::MembershipTerms;
use crate::operation::{needs, operations};
use crate::reports::{CSV, XLSX};
use crate::responses::Applied;

operations! {
    /// Makes an undated event a membership plan, whose tickets are cards, or changes its terms.
    SetMembershipPlan: PUT "/v1/events/{event_id}/membership-plan" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: MembershipTerms,
        response: Applied,
    }

    /// Imports members from a spreadsheet, and updates the dates of those that were imported before.
    ImportMembers: POST "/v1/events/{event_id}/members/import" {
        policy: needs(ManageEvents).large_body(),
        path: { event_id: SaleId },
        query: MemberImportQuery,
        file: [CSV, XLSX],
        response: ImportReport,
    }
}
