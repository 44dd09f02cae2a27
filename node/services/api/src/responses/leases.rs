//! Leases, which are seats that a box office can sell offline.

use schemars::JsonSchema;
use serde::Serialize;

use super::after_sale::CaseTicket;

#[derive(Serialize, JsonSchema)]
pub struct Leased {
    pub event_id: u64,
    /// The event's name and its start in the venue's time.
    pub event: String,
    pub lease_id: String,
    pub made_at_ms: u64,
    pub until_ms: u64,
    /// For each ticket, the time from which it must not be sold.
    pub sale_ends_ms: Vec<u64>,
    pub currency: String,
    pub tax_is_added: bool,
    pub tickets: Vec<CaseTicket>,
}

#[derive(Serialize, JsonSchema)]
pub struct LeaseList {
    pub leases: Vec<Option<Lease>>,
}

#[derive(Serialize, JsonSchema)]
pub struct Lease {
    pub lease_id: String,
    pub partner_id: u32,
    /// selling, overdue, reported, or ended without report.
    pub state: String,
    pub until: String,
    /// If true, the box office must stop selling and refund its buyers.
    pub is_event_cancelled: bool,
    pub currency: Option<String>,
    /// The refunds that the box office has yet to pay.
    pub refund_owed: i64,
    pub leased: u32,
    pub reported_sold: u32,
    pub unreported: u32,
    /// The positions of tickets that were reported as sold after they had been voided.
    pub lost: Vec<u32>,
}
