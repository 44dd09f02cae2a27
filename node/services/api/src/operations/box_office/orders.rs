//! The order page: its timeline, receipt and contact details, and who holds its tickets.

use std::collections::BTreeMap;

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{TicketIndex, needs, operations};
use crate::operations::money::till::PaymentMethod;
use crate::responses::{Applied, OrderMessage, PrintedOrder};
use crate::text::id_text;

operations! {
    /// Lists the orders whose payment is awaited, and those reported as having a wrong email address.
    ListOpenOrders: GET "/v1/open-orders" {
        policy: needs(ReadOrders).organiser_scoped(),
        query: OpenOrderSearch,
        response: OpenOrders,
    }

    /// Lists what happened to an order, who did it, and which messages went out.
    GetTimeline: GET "/v1/events/{event_id}/orders/{order_id}/timeline" {
        policy: needs(ReadOrders),
        path: { event_id: SaleId, order_id: OrderId },
        response: Timeline,
    }

    /// Returns an order's receipt, with its tax by rate and its payments at the counter.
    GetReceipt: GET "/v1/events/{event_id}/orders/{order_id}/receipt" {
        policy: needs(SellAtCounter).or_agent(),
        path: { event_id: SaleId, order_id: OrderId },
        response: OrderReceipt,
    }

    /// Returns the buyer's contact details.
    GetContact: GET "/v1/events/{event_id}/orders/{order_id}/contact" {
        policy: needs(ReadPersonal).or_agent(),
        path: { event_id: SaleId, order_id: OrderId },
        response: OrderContact,
    }

    /// Adds or corrects the buyer's contact details, also while the payment is awaited. A change sends the tickets
    /// again. A new email address moves the whole purchase, and replaces its codes.
    CorrectContact: PATCH "/v1/events/{event_id}/orders/{order_id}/contact" {
        policy: needs(ManageOrders).or_agent(),
        path: { event_id: SaleId, order_id: OrderId },
        body: ContactDetails,
        response: Applied,
    }

    /// Sends the buyer the order's tickets again. Their codes stay the same.
    ResendOrder: POST "/v1/events/{event_id}/orders/{order_id}/resend" {
        policy: needs(ManageOrders).or_agent(),
        path: { event_id: SaleId, order_id: OrderId },
        response: Applied,
    }

    /// Transfers a ticket and emails it to its recipient, if the event policy allows that.
    TransferTicket: POST "/v1/events/{event_id}/orders/{order_id}/tickets/{place}/transfer" {
        policy: needs(SellAtCounter),
        path: { event_id: SaleId, order_id: OrderId, place: TicketIndex },
        body: TicketRecipient,
        response: PrintedOrder,
    }

    /// Links a ticket to a wristband or card.
    LinkMedium: PUT "/v1/events/{event_id}/orders/{order_id}/tickets/{place}/medium" {
        policy: needs(SellAtCounter),
        path: { event_id: SaleId, order_id: OrderId, place: TicketIndex },
        body: TicketMedium,
        response: PrintedOrder,
    }
}

#[derive(Serialize, JsonSchema)]
pub struct OrderContact {
    pub details: ContactDetails,
    /// Whether the event sends email.
    pub is_sending: bool,
    /// The events of a season ticket. Its first event lists all of them, and the others list only the first.
    pub season_event_ids: Vec<u64>,
}

/// In a request, a missing field stays as it is, and an empty one is removed.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ContactDetails {
    pub name: Option<String>,
    pub email: Option<String>,
    pub phone: Option<String>,
    /// The language of the buyer's messages, such as `en` or `zh`.
    pub language: Option<String>,
    /// A new address requests paper tickets, if the event has a destination for them.
    pub postal_address: Option<String>,
    /// A new address issues an invoice, and cancels an earlier one.
    pub billing_address: Option<String>,
    pub vat_number: Option<String>,
    /// Whether the ticket codes stay valid if the email address changes. It defaults to false for the shop's orders, and
    /// to true for others, whose codes may be on paper or with a partner. A response has that default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep_codes: Option<bool>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TicketRecipient {
    /// The name of the new attendee.
    pub holder: String,
    /// The address that receives the ticket.
    pub email: String,
    /// The number of the attendee's identity document. Required for real-name events.
    #[serde(default)]
    pub document: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TicketMedium {
    /// The ID of a wristband or card. An empty ID removes the link.
    pub medium: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OpenOrderSearch {
    /// Defaults to all events.
    pub event: Option<u64>,
    /// An order ID, a part of a transfer's reference or, with access to personal data, a name, email address or phone
    /// number.
    pub q: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct OpenOrders {
    /// At most 1,000. Within an event, reported orders come first, and the others by deadline.
    pub orders: Vec<OpenOrder>,
    /// The number of events that are left out, because no node could read them just now.
    pub events_elsewhere: usize,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct OpenOrder {
    pub event_id: u64,
    pub event: String,
    pub order_id: String,
    /// Masked for a caller without access to personal data, as is `email`.
    pub name: String,
    pub email: String,
    /// A bank transfer or a debit has not arrived yet.
    pub is_awaited: bool,
    /// The owner of the email address says that somebody else placed the order.
    pub is_disowned: bool,
    /// The reference of a bank transfer. Only the first event of a basket has it, and the deadline.
    pub reference: Option<String>,
    pub deadline: Option<String>,
}

/// Amounts are in minor units.
#[derive(Default, Serialize, JsonSchema)]
pub struct OrderReceipt {
    /// The order's number in its event.
    pub number: u32,
    pub placed_at: String,
    pub seller: ReceiptParty,
    /// Null unless the order has a billing address.
    pub customer: Option<ReceiptParty>,
    /// Empty if the event has no price list.
    pub currency: String,
    pub decimals: u8,
    pub lines_include_tax: bool,
    pub lines: Vec<ReceiptLine>,
    pub taxes: Vec<ReceiptTax>,
    pub total: i64,
    /// The money that changed hands at a counter.
    pub payments: Vec<ReceiptPayment>,
    pub paid_by_gift_cards: i64,
    pub refunded_to_gift_cards: i64,
    /// The refund that the buyer has yet to collect.
    pub refund_owed: i64,
}

#[derive(Default, Serialize, JsonSchema)]
pub struct ReceiptParty {
    pub name: String,
    pub address: String,
    pub vat_number: String,
}

#[derive(Default, Serialize, JsonSchema)]
pub struct ReceiptLine {
    /// `ticket`, `fee`, `retained`, `resale_premium` or `other`.
    pub kind: &'static str,
    /// The names of the ticket type or fee by language. The empty key holds the fallback.
    pub names: BTreeMap<String, String>,
    /// The ticket's number, such as 1042-3.
    pub ticket: String,
    pub place: String,
    /// The start of the ticket's time slot, trip or day, if it has its own.
    pub starts_at: Option<String>,
    /// The time zone of the stop where a trip begins, if it is not the event's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// Whether the ticket has no date of its own, and goes with the others: an add-on, for example.
    pub is_undated: bool,
    /// The last time of entry, if the ticket is valid for more than a day.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub valid_until: Option<String>,
    pub amount: i64,
    pub tax_ppm: u32,
}

#[derive(Serialize, JsonSchema)]
pub struct ReceiptTax {
    pub tax_ppm: u32,
    pub net: i64,
    pub tax: i64,
}

#[derive(Serialize, JsonSchema)]
pub struct ReceiptPayment {
    pub at: String,
    pub method: PaymentMethod,
    /// Negative if it was paid out.
    pub amount: i64,
    /// The cash that the buyer handed over, or 0 if the clerk did not enter it.
    pub tendered: i64,
    /// Whether it is the value of the old tickets in an exchange for another date, which never left the till.
    pub is_credit: bool,
}

#[derive(Serialize, JsonSchema)]
pub struct Timeline {
    /// Oldest first. They include the messages about the last 100 changes, and each ticket's last 20 scans.
    pub steps: Vec<Step>,
    /// Whether the buyer gets no more campaigns, because a mail server has refused their address for good.
    pub is_address_suppressed: bool,
}

#[derive(Default, Serialize, JsonSchema)]
#[schemars(rename = "TimelineStep")]
pub struct Step {
    #[serde(skip)]
    pub at_ms: u64,
    pub at: String,
    pub kind: Kind,
    /// The member of staff. Empty for the buyer, a partner, a scanner or Onsale itself.
    pub by: String,
    /// The number of the ticket concerned, such as 1042-3.
    pub ticket: String,
    /// The gate of a scan, the topic of a message, `void` for a voided sale, `credit` for an exchange's credit, or
    /// `undone` for the undoing of an import.
    pub detail: String,
    /// A payment at the counter, in minor units. Negative if it was paid out.
    pub amount: i64,
    pub method: Option<PaymentMethod>,
    /// An index into the order's `reversals`.
    pub reversal: Option<u32>,
    /// The other order of an exchange.
    pub exchange: Option<RelatedOrder>,
    pub message: Option<OrderMessage>,
}

#[derive(Clone, Copy, Serialize, JsonSchema, Default, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "TimelineStepKind")]
pub enum Kind {
    #[default]
    Sold,
    Imported,
    Reversal,
    Payment,
    RefundPaid,
    ReasonEdited,
    ContactChanged,
    Resent,
    ReferenceAdded,
    Named,
    MediumChanged,
    Reissued,
    Transferred,
    Offered,
    OfferWithdrawn,
    Entered,
    Collected,
    Left,
    EventMoved,
    EventCancelled,
    Message,
}

#[derive(Serialize, JsonSchema)]
pub struct RelatedOrder {
    pub event_id: u64,
    pub order_id: String,
}

impl Step {
    pub fn new(at_ms: u64, kind: Kind) -> Step {
        Step { at_ms, kind, ..Step::default() }
    }
}

impl RelatedOrder {
    pub fn new(event_id: SaleId, order: OrderId) -> RelatedOrder {
        RelatedOrder { event_id: event_id.0, order_id: id_text(order.0) }
    }
}
