//! JSON types for mailings: messages to buyers, reminders and campaigns.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewMailing {
    pub audience: MailingAudience,
    /// One for each language. The first also goes to the readers of all other languages.
    pub texts: Vec<MailingText>,
    /// Defaults to now. A time without an offset is in the venue's time zone.
    pub send_at: Option<String>,
}

/// The holders of an event's tickets, or the subscribers. One ticket must meet all conditions.
#[derive(Default, Deserialize, Serialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MailingAudience {
    pub event_id: Option<u64>,
    /// Includes all dates of the event's series.
    pub whole_series: bool,
    /// Leaves out the tickets whose time is over.
    pub upcoming_only: bool,
    /// A day on which the tickets are valid, such as `2031-03-01`.
    pub day: Option<String>,
    /// The index of a time slot or another section.
    pub section: Option<u16>,
    /// The ID of a ticket type.
    pub ticket_type: Option<String>,
    /// Sends a campaign to the customers who have consented, instead of an event's buyers.
    pub subscribers: bool,
    /// Limits a campaign to the customers with this tag.
    pub tag: Option<String>,
    /// The organiser of a campaign. Defaults to the key's.
    pub organiser: Option<String>,
}

/// Plain text with the placeholders `{name}` and `{organiser}`, and for buyers `{event}`, `{date}` and `{venue}`.
#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MailingText {
    /// A language tag. The first text needs none.
    #[serde(default)]
    pub language: String,
    pub subject: String,
    pub body: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MailingTest {
    pub mailing: NewMailing,
    /// The address that gets each of the texts.
    pub to: String,
}

#[derive(Serialize, JsonSchema)]
pub struct MailingPreview {
    /// The number of addresses that would get it now.
    pub recipients: u32,
    pub send_at: Option<String>,
    /// Each whole email as plain text.
    pub emails: Vec<MailingText>,
}

#[derive(Serialize, JsonSchema)]
pub struct MailingTestResult {
    /// The number of emails that the mail server accepted.
    pub sent: u32,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MailingOwner {
    /// Defaults to the key's.
    pub organiser: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MailingQuery {
    /// Defaults to the event's, or the key's.
    pub organiser: Option<String>,
    /// Selects the mailings to this event's buyers.
    pub event: Option<u64>,
    /// The `next_page` of the previous response.
    pub page: Option<u32>,
}

#[derive(Serialize, JsonSchema)]
pub struct MailingList {
    pub organiser: String,
    /// The time zone of the event, or of the organiser's newest event.
    pub time_zone: String,
    pub has_server: bool,
    /// Unfinished ones first, then the newest.
    pub mailings: Vec<Mailing>,
    pub next_page: Option<u32>,
}

#[derive(Serialize, JsonSchema)]
pub struct Mailing {
    pub mailing_id: String,
    /// `message`, `reminder` or `campaign`.
    pub kind: String,
    /// `scheduled`, `sending`, `paused`, `sent` or `cancelled`.
    pub state: String,
    /// Whether it is paused because an event was moved or cancelled.
    pub event_changed: bool,
    pub audience: MailingAudience,
    pub event_name: Option<String>,
    pub texts: Vec<MailingText>,
    pub send_at: String,
    /// The number of recipients when it was written. 0 for a reminder.
    pub expected: u32,
    pub sent: u32,
    pub retrying: u32,
    pub failed: u32,
    /// The first 100.
    pub failures: Vec<MailingFailure>,
    /// Why it is delayed.
    pub problem: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct MailingFailure {
    pub customer_id: Option<String>,
    pub cause: String,
}
