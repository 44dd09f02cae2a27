//! An event's waiting list, as staff see it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct WaitingList {
    /// How long tickets are reserved for a party. Null if the list only notifies.
    pub reserve_for_s: Option<u64>,
    /// The number of parties on the whole list.
    pub party_count: usize,
    /// The number of tickets that they want.
    pub ticket_count: u64,
    /// The first 1,000 parties, in the order in which they are served.
    pub parties: Vec<WaitingParty>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct WaitingParty {
    /// The email address, or else the phone number.
    pub contact: String,
    pub tickets: u8,
    /// The section or trip that the party wants. Empty for any.
    pub wants: String,
    pub joined_at: String,
    /// Set while tickets are reserved for the party.
    pub reserved_until: Option<String>,
    /// The party joined for a notification, and gets no reservation.
    pub is_notified_only: bool,
}
