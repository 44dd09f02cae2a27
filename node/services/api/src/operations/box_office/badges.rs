//! Name badges.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::operation::{needs, operations};

operations! {
    /// Returns name badges for up to 5,000 tickets as a PDF, sorted by name.
    PrintBadges: GET "/v1/events/{event_id}/badges" {
        policy: needs(ReadPersonal).all_orders(),
        path: { event_id: SaleId },
        query: BadgeQuery,
        output: Reply,
        docs: |docs| docs.file_response("application/pdf"),
    }
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BadgeQuery {
    /// The ID of the question whose answer is printed below the name.
    pub question: Option<String>,
    /// Prints each ticket's code, so that the badge admits.
    pub codes: bool,
    /// The number of the first order to print.
    pub first_order: Option<u32>,
    /// The number of the last order to print.
    pub last_order: Option<u32>,
}
