//! Imports of spreadsheets.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::imports::{ImportList, ImportQuery, ImportReport, PastImport, SeatListQuery};
use crate::operation::{Id, Recording, needs, operations};
use crate::reports::{CSV, XLSX};

operations! {
    /// Imports all rows of a spreadsheet or none, and skips those that were imported before.
    ImportFile: POST "/v1/events/{event_id}/imports" {
        policy: needs(ManageEvents).large_body(),
        path: { event_id: SaleId },
        query: ImportQuery,
        file: [CSV, XLSX],
        response: ImportReport,
    }

    /// Previews an import, and lists its errors by row.
    CheckImport: POST "/v1/events/{event_id}/imports/check" {
        policy: needs(ManageEvents).large_body().recorded(Recording::Quiet),
        path: { event_id: SaleId },
        query: ImportQuery,
        file: [CSV, XLSX],
        response: ImportReport,
    }

    /// Lists an event's imports, except those of promo codes.
    ListImports: GET "/v1/events/{event_id}/imports" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        response: ImportList,
    }

    /// Undoes an import in all of its events, unless one of its tickets or vouchers is used. Dates that it changed on
    /// older membership cards stay.
    UndoImport: POST "/v1/events/{event_id}/imports/{import_id}/undo" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId, import_id: Id },
        response: PastImport,
    }

    /// Draws a seating plan from a spreadsheet of seats, or lists its errors by row.
    ConvertSeatList: POST "/v1/plans/seat-list" {
        policy: needs(ManageEvents).organiser_scoped().large_body().recorded(Recording::Quiet),
        query: SeatListQuery,
        file: [CSV, XLSX],
        response: ImportReport,
    }
}
