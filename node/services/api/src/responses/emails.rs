//! Previews of an event's emails, and the result of a test message.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct EmailList {
    /// Whether an email destination is configured for the event's organiser.
    pub has_server: bool,
    /// Whether the event uses an email destination. If not, none of its emails are being sent.
    pub is_sending: bool,
    /// At most 20 emails, newest first.
    pub emails: Vec<EmailSummary>,
    /// The `before` of the next page, if there may be older emails.
    pub before: Option<u32>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct EmailSummary {
    pub sequence: u32,
    pub at: String,
    pub order_id: Option<String>,
    pub to: String,
    pub subject: String,
    /// The plain-text part.
    pub text: String,
    /// The names of the attached files.
    pub attachments: Vec<String>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct TestMessageSent {
    /// The destination that accepted the message.
    pub destination: String,
    /// The node that sent it.
    pub node_id: u64,
}

#[derive(Serialize, JsonSchema)]
pub struct OrderMessage {
    pub sequence: u32,
    /// `email`, `sms`, `paper`, `invoice` or `webhook`.
    pub channel: &'static str,
    pub state: MessageState,
    /// The last error, if any.
    pub cause: String,
}

/// `sent` means that the destination accepted the message. Version 0.2 did not record that, so it may be `unknown`.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MessageState {
    Waiting,
    Sent,
    Failed,
    NotSent,
    Unknown,
}
