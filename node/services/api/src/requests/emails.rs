//! Requests to preview emails and to send a test message.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EmailQuery {
    /// Lists the emails before this sequence number. Use the `before` of the previous page.
    pub before: Option<u32>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EmailPart {
    /// The name of an attachment to return instead of the HTML, such as `tickets.pdf`.
    pub attachment: Option<String>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TestMessage {
    /// An email address, or a phone number for an SMS destination.
    pub to: String,
    /// The destination's name. Defaults to the first email destination.
    pub destination: Option<String>,
}
