//! Reports about one event.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::requests::ReportQuery;
use crate::responses::SeatSales;
use crate::table::Table;

operations! {
    /// Returns a report about one event.
    GetEventReport: GET "/v1/events/{event_id}/reports/{report}" {
        policy: needs(ReadMoney),
        path: { event_id: SaleId, report: String },
        query: ReportQuery,
        response: Table,
        output: Reply,
        docs: |docs| docs.exports(),
    }

    /// Returns the check-in report for gate staff.
    GetEntryReport: GET "/v1/events/{event_id}/gate/entries" {
        policy: needs(CheckTickets),
        path: { event_id: SaleId },
        query: ReportQuery,
        response: Table,
        output: Reply,
        docs: |docs| docs.exports(),
    }

    /// Returns when and through which channel each seat was sold.
    GetSeatSales: GET "/v1/events/{event_id}/seat-sales" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: SeatSales,
    }
}
