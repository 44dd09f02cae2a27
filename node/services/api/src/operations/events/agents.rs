//! The partners that may sell an event.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::agents::{self, EventSellers, SellerScope, SellerTerms};
use crate::operation::{needs, operations};

operations! {
    /// Lists who may sell the event, with allotments and commissions.
    ListSellers: GET "/v1/events/{event_id}/sellers" {
        policy: needs(ReadPartners),
        path: { event_id: SaleId },
        response: EventSellers,
    }

    /// Admits all partners, or only invited ones. A request that creates or copies an event can choose with the header
    /// `Onsale-Sellers`: `invited` or `all`.
    RestrictSellers: PUT "/v1/events/{event_id}/sellers" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        query: SellerScope,
        body: agents::RestrictSellers,
    }

    /// Invites a partner to the event or its series, and sets its allotment and commission.
    InviteSeller: PUT "/v1/events/{event_id}/sellers/{partner_id}" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId, partner_id: u32 },
        query: SellerScope,
        body: SellerTerms,
    }

    /// Withdraws a partner's invitation to the event or its series.
    WithdrawSeller: DELETE "/v1/events/{event_id}/sellers/{partner_id}" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId, partner_id: u32 },
        query: SellerScope,
    }
}
