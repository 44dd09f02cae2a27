//! Responses about orders, refunds, notifications and replica diagnostics.
//!
//! The OpenAPI document fixes their names. A *case* is an order with its after-sale history, a *belief* is a replica's
//! state, and *post* means notifications.

use schemars::JsonSchema;
use serde::Serialize;

/// Diagnostic information about one replica of a sale.
#[derive(Serialize, JsonSchema)]
pub struct Belief {
    pub node_id: u64,
    pub event_id: u64,
    pub phase: String,
    pub leads_in_term: Option<u64>,
    pub revision: u64,
    pub applied_index: u64,
    pub digest: String,
    pub log_time: String,
    pub next_deadline: Option<String>,
    pub waiting_commands: u64,
    pub proposals_in_flight: u64,
    pub free: u32,
    pub held: u32,
    pub sold: u32,
    pub blocked: u32,
    pub holds: u64,
    pub orders: u64,
    // The number of idempotency keys whose results are stored.
    pub remembered_keys: u64,
    pub frozen: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct PolicyFile {
    /// The policy as TOML. Empty if no policy is set.
    pub source: String,
}

/// An event's refund totals, and the progress of its postponement or cancellation.
#[derive(Serialize, JsonSchema)]
pub struct Returns {
    /// The event's status: `as planned`, `postponed` or `cancelled`.
    pub fate: String,
    // The deadline for refund requests after a postponement.
    pub answer_until: Option<String>,
    pub orders: u32,
    /// The number of orders that the postponement or cancellation has yet to process.
    pub orders_to_go: u32,
    pub refunds_under_way: u32,
    /// The number of refunds that a counter or a shop has yet to pay.
    pub unpaid_refunds: u64,
    /// The number of vouchers that must be paid out because the event is cancelled.
    pub unpaid_vouchers: u64,
    pub unpaid_resale_profits: u64,
    pub returned_tickets: u32,
    pub exchanged: u32,
    pub resold: u32,
}

/// An order with its remaining tickets.
#[derive(Serialize, JsonSchema)]
pub struct Case {
    pub order_id: String,
    pub partner_id: u32,
    /// paid, partly returned or cancelled.
    pub state: String,
    pub payment_reference: String,
    pub currency: String,
    pub total: i64,
    /// The tax included in the total.
    pub tax: i64,
    pub fees: Vec<NamedAmount>,
    /// The amount refunded to the buyer, including pending refunds.
    pub returned: i64,
    pub refund_due: i64,
    pub refunded: i64,
    /// What gift cards paid when the order was placed.
    pub paid_by_gift_cards: i64,
    /// The part of `returned` that went to gift cards.
    pub refunded_to_gift_cards: i64,
    /// The part of `returned` that the counter or the shop has yet to pay.
    pub refund_owed: i64,
    /// The money retained for tickets that were returned or voided.
    pub kept: i64,
    /// The largest goodwill refund that is possible now.
    pub refundable: i64,
    /// The amount paid above face value in a resale, in addition to `total`.
    pub resale_premium: i64,
    pub resale_profit: i64,
    pub is_disputed: bool,
    pub tickets: Vec<CaseTicket>,
    pub receipts: Vec<CaseReceipt>,
    /// Each time that tickets or money left the order since log level 3, oldest first. Absent in a lease.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reversals: Option<Vec<CaseReversal>>,
}

#[derive(Serialize, JsonSchema)]
pub struct CaseReversal {
    pub at: String,
    /// requested, withdrawn, imposed, goodwill, voided, chargeback or unsold, as in webhooks.
    pub reason: String,
    /// The explanation that staff gave.
    pub note: String,
    /// The seats of the tickets that were cancelled.
    pub places: Vec<String>,
    /// The refund.
    pub amount: i64,
}

#[derive(Serialize, JsonSchema)]
pub struct NamedAmount {
    pub name: String,
    pub amount: i64,
}

#[derive(Serialize, JsonSchema)]
pub struct CaseTicket {
    pub number: String,
    /// The number to print and to type, such as 1042-3-KQFMB. Other events refuse it.
    pub typed_number: String,
    pub ticket_type: String,
    pub place: String,
    pub price: Option<i64>,
    pub tax_ppm: Option<u32>,
    pub holder: String,
    pub is_blocked: bool,
    pub entries: u32,
    /// The ticket code. Present only in a lease.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct CaseReceipt {
    pub destination: String,
    pub text: String,
}

/// The delivery status of an event's notifications.
#[derive(Serialize, JsonSchema)]
pub struct PostReport {
    pub destinations: Vec<Destination>,
    pub undelivered: Vec<UndeliveredMessage>,
}

#[derive(Serialize, JsonSchema)]
pub struct UndeliveredMessage {
    pub destination: String,
    pub sequence: u32,
    /// Null if the message is not about an order, for a box office, and without `orders:read`.
    pub order_id: Option<String>,
    /// retrying or failed.
    pub state: String,
    pub attempts: u32,
    pub next_attempt: Option<String>,
    /// The last error, without personal data.
    pub cause: String,
    /// Whether it is an email or an SMS.
    pub has_address: bool,
}

#[derive(Serialize, JsonSchema)]
pub struct Destination {
    pub destination: String,
    /// The sequence number up to which messages are handled.
    pub through: u32,
    pub waiting: u32,
    pub waiting_since: Option<String>,
    /// Whether this is the default email, because the policy lists no destinations.
    pub is_default: bool,
    /// The number of failed messages. At most 10,000 are listed.
    pub failed: u32,
    /// The sequence numbers of failed messages.
    pub set_aside: Vec<u32>,
    /// The last delivery error.
    pub last_trouble: Option<String>,
}

/// Suspicious orders for staff to review.
#[derive(Serialize, JsonSchema)]
pub struct UnusualList {
    pub waiting: u32,
    pub orders: Vec<UnusualOrder>,
}

#[derive(Serialize, JsonSchema)]
pub struct UnusualOrder {
    pub number: u32,
    pub order_id: String,
    pub at: String,
    /// paid_slowly, many_tries or shared_address.
    pub reason: String,
    pub detail: String,
}
