//! Verifies ticket codes.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{Recording, needs, operations};
use crate::requests::TicketCode;
use crate::responses::{ScannerKey, TicketCheck};

operations! {
    /// Checks whether a ticket code is valid, without checking it in.
    CheckTicket: POST "/v1/events/{event_id}/tickets/check" {
        policy: needs(CheckTickets).recorded(Recording::Quiet),
        path: { event_id: SaleId },
        body: TicketCode,
        response: TicketCheck,
    }

    /// Returns the public key that scanners use to verify the event's ticket codes.
    GetScannerKey: GET "/v1/events/{event_id}/tickets/key" {
        policy: needs(CheckTickets),
        path: { event_id: SaleId },
        response: ScannerKey,
    }
}
