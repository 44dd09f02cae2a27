//! An event's referral links.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::agents::SellerScope;
use crate::operation::{needs, operations};
use crate::promotion::ReferralEdit;

operations! {
    /// Creates, changes or ends a referral link of the event or its series.
    ChangeReferralLink: POST "/v1/events/{event_id}/referral-links" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        query: SellerScope,
        body: ReferralEdit,
    }
}
