//! Re-applies the orders that a restore from backup has lost.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::requests::{Reapply, Reinstate};
use crate::responses::{Reapplied, Reinstated};

operations! {
    /// Re-applies, on behalf of a partner, an operation that was acknowledged after the restore point. Safe to retry.
    ReinstateOrder: POST "/v1/events/{event_id}/reinstatements" {
        policy: needs(ManageNodes),
        path: { event_id: SaleId },
        body: Reinstate,
        response: Reinstated,
    }

    /// Re-applies the orders, refunds and scans that were recorded after a restore point. Safe to retry.
    ReapplyChanges: POST "/v1/events/{event_id}/reapply" {
        policy: needs(ManageNodes).large_body(),
        path: { event_id: SaleId },
        body: Reapply,
        response: Reapplied,
    }
}
