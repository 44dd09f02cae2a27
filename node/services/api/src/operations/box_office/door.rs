//! The ticket list that the phones of door staff use offline.

use std::collections::BTreeMap;

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;
use onsale_tickets::bundle::{Kit, Listed};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{needs, operations};
use crate::privacy::answers::QuestionAnswer;

operations! {
    /// Returns the offline bundle in pages, with buyers' names, and then only its changes.
    GetDoorUpdate: GET "/v1/events/{event_id}/gate/updates" {
        policy: needs(CheckTickets).all_orders(),
        path: { event_id: SaleId },
        query: DoorQuery,
        response: DoorUpdate,
        output: Reply,
    }
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DoorQuery {
    /// The cursor of the previous response. Without one that the node knows, all orders are sent.
    pub cursor: String,
}

#[derive(Serialize, JsonSchema)]
pub struct DoorUpdate {
    pub cursor: String,
    /// Whether more changes are waiting. Ask again at once with the new cursor.
    pub has_more: bool,
    /// Changes made within this time before the request may still be missing.
    pub age_ms: u64,
    /// The offline bundle without its tickets. Delete any order whose number is above its `orders`.
    pub bundle: Kit,
    /// The names of each ticket type by language. An empty language stands for all others.
    pub type_names: BTreeMap<String, BTreeMap<String, String>>,
    /// Each replaces the order with the same number.
    pub orders: Vec<DoorOrder>,
}

#[derive(Serialize, JsonSchema)]
pub struct DoorOrder {
    /// The first part of its tickets' numbers.
    pub number: u32,
    /// The number of tickets that it had when it was placed.
    pub issued: u32,
    /// The tickets that are still valid.
    pub tickets: Vec<DoorTicket>,
    /// The hashes of the imported barcodes of its other tickets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub returned: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct DoorTicket {
    #[serde(flatten)]
    pub listed: Listed,
    /// The hash of its current season code, computed like that of an imported barcode.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub season_code: String,
    /// The generation of its number's check letters, unless that is 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub number_generation: Option<u16>,
    /// The buyer's name, unless the ticket was given away.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub buyer: String,
    /// The answers that the event shows at the door.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub answers: Vec<QuestionAnswer>,
}

impl DoorOrder {
    pub fn has_names(&self) -> bool {
        let mut tickets = self.tickets.iter();
        tickets.any(|ticket| !ticket.buyer.is_empty() || !ticket.listed.holder.is_empty() || !ticket.answers.is_empty())
    }
}
