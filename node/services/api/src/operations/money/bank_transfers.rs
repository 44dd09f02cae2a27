//! Bank transfers, bank statements and an organiser's bank book.

use std::collections::BTreeMap;

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};
use onsale_statements::statement::Reading;
use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{Id, Recording, needs, operations};
use crate::reports::{CSV, XLSX};

operations! {
    /// Lists awaited bank transfers, or finds one by its reference.
    ListBankTransfers: GET "/v1/events/{event_id}/bank-transfers" {
        policy: needs(ReadMoney),
        path: { event_id: SaleId },
        query: BankTransferSearch,
        response: BankTransfers,
    }

    /// Pays orders from a bank statement, and skips the bookings that were recorded before.
    UploadEventStatement: POST "/v1/events/{event_id}/bank-transfers/statement" {
        policy: needs(Refund).large_body().all_orders(),
        path: { event_id: SaleId },
        query: StatementOptions,
        file: [CSV, XLSX, "application/xml"],
        response: StatementResult,
    }

    /// Records money that has arrived for a bank transfer.
    RecordBankReceipt: POST "/v1/events/{event_id}/bank-transfers/{order_id}/receipts" {
        policy: needs(Refund),
        path: { event_id: SaleId, order_id: OrderId },
        body: BankReceipt,
        response: BankTransfer,
    }

    /// Adds a statement to an organiser's bank book, and pays the orders of all its events.
    UploadBankStatement: POST "/v1/bank/statements" {
        policy: needs(Refund).large_body().organiser_scoped(),
        query: StatementOptions,
        file: [CSV, XLSX, "application/xml"],
        response: StatementResult,
    }

    /// Lists the bank bookings that wait for a decision, or all of them.
    ListBankBookings: GET "/v1/bank/bookings" {
        policy: needs(ReadMoney).organiser_scoped().recorded(Recording::Always),
        query: BookingQuery,
        response: BankBookings,
    }

    /// Assigns, pays back or dismisses an open booking, or accepts a reversal.
    DecideBankBooking: POST "/v1/bank/bookings/{booking_id}/decision" {
        policy: needs(Refund).organiser_scoped(),
        path: { booking_id: Id },
        body: BookingDecision,
        response: BankBooking,
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BankTransferSearch {
    /// An order ID, a part of a reference or, with access to personal data, the buyer's name or email address. It finds
    /// transfers in every state.
    pub search: Option<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct BankTransfers {
    /// The number of transfers that the event awaits.
    pub awaited: usize,
    /// At most 1,000, by deadline.
    pub transfers: Vec<BankTransfer>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct BankTransfer {
    pub order_id: String,
    /// Releasing this hold cancels an awaited transfer.
    pub hold_id: String,
    pub reference: String,
    /// `awaiting`, `paid` or `over`.
    pub state: &'static str,
    /// The price in minor units.
    pub amount: i64,
    /// The money that has arrived and does not go back.
    pub received: i64,
    pub refund_due: i64,
    pub currency: String,
    pub deadline: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BankReceipt {
    /// Minor units. Defaults to what is still to be paid.
    pub amount: Option<i64>,
    /// The bank's booking date, such as 2026-09-04. The same date and amount are recorded once for an order.
    /// Without it, an amount that a statement paid within three days goes to the list of open bookings.
    pub booked_on: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StatementOptions {
    /// Matches the lines, but records nothing.
    #[serde(default)]
    pub dry_run: bool,
    /// The meaning of dates such as 01/09/2026: `day-first` or `month-first`.
    pub date_order: Option<String>,
    /// The currency of a file that names none. Defaults to that of the event, or of all the organiser's transfers.
    pub currency: Option<String>,
    /// The IBAN of a file that names none. It keeps equal bookings on two accounts apart.
    pub account: Option<String>,
    /// The meaning of columns and values, as JSON. It is saved for the next file with these headings.
    pub mapping: Option<String>,
    /// For an upload without an event. Defaults to the key's organiser, or the only one. Empty for events without one.
    pub organiser: Option<String>,
    /// For an upload to an event: also pays the orders of its organiser's other events.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(!skip_serializing_if)]
    pub all_events: bool,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct StatementResult {
    #[serde(flatten)]
    pub report: StatementReport,
    #[serde(flatten)]
    pub reading: Reading,
    /// The number of decimals of each currency in `lines`.
    pub decimals: BTreeMap<String, u32>,
    /// The debits that have nothing to do with tickets.
    pub other_debits: u32,
    /// The file's bookings that are on the list of open bookings.
    pub open: u32,
    /// The events that did not answer. Upload the file again to pay their orders.
    pub unread_events: Vec<u64>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct StatementReport {
    pub counts: BTreeMap<LineOutcome, u32>,
    /// Incoming and returned money. A line that pays for several orders appears once for each.
    pub lines: Vec<StatementLine>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct StatementLine {
    pub line: u64,
    /// Empty if the line is unreadable, as is the currency.
    pub booked_on: String,
    /// Minor units.
    pub amount: i64,
    pub currency: String,
    pub text: String,
    pub outcome: LineOutcome,
    pub order_id: Option<String>,
    pub reference: Option<String>,
    pub detail: Message,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LineOutcome {
    Paid,
    Underpaid,
    Overpaid,
    RefundDue,
    WrongCurrency,
    Matched,
    AlreadyRecorded,
    RecordedByHand,
    Similar,
    Ambiguous,
    Returned,
    NoMatch,
    Unreadable,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BookingQuery {
    /// Defaults to the key's organiser, or the first one.
    pub organiser: Option<String>,
    /// Lists bookings in every state, the latest first.
    #[serde(default)]
    pub all: bool,
    /// The `next_page` of the previous list.
    #[serde(default)]
    pub page: u32,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct BankBookings {
    pub organiser: String,
    /// The organisers that the caller may choose.
    pub organisers: Vec<String>,
    /// The number of bookings that wait for a decision.
    pub open: u32,
    pub bookings: Vec<BankBooking>,
    pub next_page: Option<u32>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct BankBooking {
    pub booking_id: String,
    /// The organiser's IBAN and the bank's ID are empty unless a statement gave them.
    pub account: String,
    pub bank_id: String,
    pub booked_on: String,
    /// Minor units. Negative for a debit.
    pub amount: i64,
    /// The part that no order counts.
    pub unassigned: i64,
    pub currency: String,
    pub decimals: u32,
    /// `open`, `recorded`, `refund`, `cancelled`, `replaced`, `paid_back` or `dismissed`.
    pub state: &'static str,
    /// Why it is open: `no_match`, `similar`, `ambiguous`, `possible_duplicate`, `returned`, `debit`, `other_event` or
    /// `refused`.
    pub reason: Option<&'static str>,
    /// The payer's name and text, in a list for a caller who may decide it, while it is open and for at most 60 days.
    pub text: String,
    /// The orders that count it, and those that its text suggests.
    pub orders: Vec<BookingOrder>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct BookingOrder {
    pub event_id: u64,
    pub event_name: String,
    pub order_id: String,
    pub reference: String,
    /// Its share of the booking, or 0.
    pub amount: i64,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BookingDecision {
    pub action: BookingAction,
    /// Defaults to the key's organiser, or the only one.
    pub organiser: Option<String>,
    /// With `order_id`, the order to count it for or against. Defaults to the suggested one.
    pub event_id: Option<u64>,
    pub order_id: Option<String>,
    /// Minor units, without a sign, to count only a part. The rest stays open.
    pub amount: Option<i64>,
}

/// `assign` and `pay_back` are for credits, and `accept_reversal` for debits. `pay_back` records a transfer that staff
/// have made. `reopen` undoes that, or `dismiss`. For a credit that was recorded by mistake, it lists a reversal.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum BookingAction {
    Assign,
    AcceptReversal,
    PayBack,
    Dismiss,
    Reopen,
}
