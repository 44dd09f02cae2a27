//! The requests for referral links, and for the reports on what sells an event.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::reports::Format;

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReferralEdit {
    /// The link's code, in any case. A new one has letters, digits, hyphens and underscores.
    pub code: String,
    /// The partner that earns a commission. Omit it for a link without one.
    pub partner_id: Option<u32>,
    /// The commission as a percentage of the tickets' price without tax, such as 7.5.
    pub percent: Option<String>,
    /// Refuses to change the commission of a link that exists.
    #[serde(default)]
    pub only_new: bool,
    /// Ends the link. Its orders and their commission stay.
    #[serde(default)]
    pub ended: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReferralQuery {
    /// The export format. If omitted, the response is JSON.
    pub format: Option<Format>,
    /// Adds up all dates of the event's series.
    #[serde(default)]
    pub series: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TableQuery {
    /// The export format. If omitted, the response is JSON.
    pub format: Option<Format>,
}
