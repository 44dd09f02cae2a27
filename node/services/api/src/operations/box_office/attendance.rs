//! Lets door staff find tickets, undo scans and check attendees out.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::attendance::{self, CheckedOut, DoorMatches, DoorSearch};
use crate::operation::{Recording, needs, operations};

operations! {
    /// Finds tickets by barcode, number or any part of a buyer's or holder's name, without checking them in.
    SearchAtDoor: POST "/v1/events/{event_id}/gate/search" {
        policy: needs(CheckTickets).all_orders().recorded(Recording::Quiet),
        path: { event_id: SaleId },
        body: DoorSearch,
        response: DoorMatches,
    }

    /// Undoes a scan that was made by mistake, even if it is uploaded only later.
    UndoScan: POST "/v1/events/{event_id}/gate/undo" {
        policy: needs(CheckTickets).all_orders().recorded(Recording::Always),
        path: { event_id: SaleId },
        body: attendance::UndoScan,
    }

    /// Records an exit for everybody who is inside.
    CheckOutAll: POST "/v1/events/{event_id}/gate/check-out" {
        policy: needs(CheckTickets).all_orders().recorded(Recording::Always),
        path: { event_id: SaleId },
        response: CheckedOut,
    }
}
