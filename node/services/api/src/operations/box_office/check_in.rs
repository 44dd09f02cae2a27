//! Check-in at the venue's gates, online and offline. To *redeem* a ticket is to check it in.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{Recording, needs, operations};
use crate::requests::{Redeem, Upload};
use crate::responses::{GateReport, Uploaded};

operations! {
    /// Checks a ticket in at a gate, or returns the reason for refusing it.
    RedeemTicket: POST "/v1/events/{event_id}/gate/redeem" {
        policy: needs(CheckTickets).recorded(Recording::Quiet),
        path: { event_id: SaleId },
        body: Redeem,
        response: onsale_tickets::Verdict,
    }

    /// Uploads the scans that a gate made while offline.
    UploadScans: POST "/v1/events/{event_id}/gate/scans" {
        policy: needs(CheckTickets).all_orders().recorded(Recording::Quiet),
        path: { event_id: SaleId },
        body: Upload,
        response: Uploaded,
    }

    /// Returns the offline bundle, which lets a scanner work without a network.
    GetOfflineBundle: GET "/v1/events/{event_id}/gate/bundle" {
        policy: needs(CheckTickets).all_orders(),
        path: { event_id: SaleId },
        response: onsale_tickets::bundle::OfflineBundle,
    }

    /// Returns check-in counts, the people inside each area, and conflicts between offline scans.
    GetGateReport: GET "/v1/events/{event_id}/gate" {
        policy: needs(CheckTickets),
        path: { event_id: SaleId },
        response: GateReport,
    }
}
