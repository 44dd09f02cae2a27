//! An event's settlement, which its former organisers may also read.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::requests::Period;
use crate::responses;

operations! {
    /// Returns every account for a period, with the amount owed to each party.
    GetSettlement: GET "/v1/events/{event_id}/ledger/settlement" {
        policy: needs(ReadMoney).or_former_organiser(),
        path: { event_id: SaleId },
        query: Period,
        response: responses::Settlement,
    }
}
