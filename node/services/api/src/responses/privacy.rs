//! Responses about personal data: an event's retention settings, a person's stored data, and an erasure's progress.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

#[derive(Serialize, JsonSchema)]
pub struct Privacy {
    pub real_names: bool,
    pub purposes: Vec<PurposeTerm>,
    /// The event's start or the end of check-in. Retention runs from this time, or from when the data was received if
    /// that is later.
    pub counted_from: Option<String>,
    /// The number of entries currently stored.
    pub entries: u32,
    pub erased: u32,
    pub expired: u32,
    /// How many times entries were exported or shown to staff unmasked.
    pub readings: u64,
}

#[derive(Serialize, JsonSchema)]
pub struct PurposeTerm {
    /// contact, admission or reminder.
    pub purpose: String,
    pub statement: String,
    pub keep_days: u16,
}

#[derive(Serialize, JsonSchema)]
pub struct PersonalEntries {
    pub entries: Vec<PersonalEntry>,
    /// The events in which names stored by version 0.2 were only compared as typed, because the event is archived or
    /// the search ran out of time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub incomplete_events: Vec<u64>,
}

/// The personal data that one request supplied.
#[derive(Serialize, JsonSchema)]
pub struct PersonalEntry {
    pub entry: String,
    pub event_id: u64,
    pub partner_id: u32,
    pub purpose: String,
    /// The organiser's statement of purpose when the data was received.
    pub statement: String,
    pub given_at: String,
    pub kept_until: String,
    pub order_id: Option<String>,
    /// The ticket's position in its order, starting at 1.
    pub place: Option<u32>,
    /// The non-empty fields among `subject`, `name`, `language`, `mail`, `phone`, `paper_to`, `invoice_to` and
    /// `document`.
    pub texts: BTreeMap<String, String>,
}

#[derive(Serialize, JsonSchema)]
pub struct Erased {
    /// The number of entries that this request erased.
    pub erased: u32,
    pub erasure: Erasure,
    /// If the person has invoices, the last day on which the organiser keeps them, encrypted and outside search.
    pub invoices_kept_until: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct Erasure {
    /// Identifies the erasure without revealing anything about the person.
    pub receipt: String,
    /// Whether the erased data has been removed from the files of every node.
    pub is_complete: bool,
    // The nodes that have removed the data from their files.
    pub scrubbed_nodes: Vec<u64>,
    pub pending_nodes: Vec<u64>,
}
