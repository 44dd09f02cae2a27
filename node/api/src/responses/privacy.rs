//! An event's terms for personal data, a person's entries, and how far an erasure has come.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

#[derive(Serialize, JsonSchema)]
pub struct Privacy {
    pub real_names: bool,
    pub purposes: Vec<PurposeTerm>,
    /// The event's start or the end of its entry. Retention counts from here, or from an entry's arrival if that is later.
    pub counted_from: Option<String>,
    /// The entries that are kept now, that were erased on request, and whose retention has ended.
    pub entries: u32,
    pub erased: u32,
    pub expired: u32,
    /// The times that entries were exported or shown to staff unmasked.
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
}

/// What one call has said about a person.
#[derive(Serialize, JsonSchema)]
pub struct PersonalEntry {
    pub entry: String,
    pub event_id: u64,
    pub partner_id: u32,
    pub purpose: String,
    /// The organiser's words for the purpose when the entry came.
    pub statement: String,
    pub given_at: String,
    pub kept_until: String,
    pub order_id: Option<String>,
    /// The ticket's place in its order, counted from 1.
    pub place: Option<u32>,
    /// Those that are not empty of: subject, name, language, mail, phone, paper_to, invoice_to, document.
    pub texts: BTreeMap<String, String>,
}

#[derive(Serialize, JsonSchema)]
pub struct Erased {
    /// The number of entries that this call has erased.
    pub erased: u32,
    pub erasure: Erasure,
}

#[derive(Serialize, JsonSchema)]
pub struct Erasure {
    /// Names the erasure, and says nothing about the person.
    pub receipt: String,
    /// No file of any node keeps anything of what was erased.
    pub is_complete: bool,
    pub scrubbed_nodes: Vec<u64>,
    pub pending_nodes: Vec<u64>,
}
