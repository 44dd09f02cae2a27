//! Cash sessions at the counter, their takings, and the refunds that buyers collect there.

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::orders::till::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::accounting::LocalPeriod;
use crate::operation::{Id, needs, operations};
use crate::problem::Problem;
use crate::requests;
use crate::responses::Applied;

operations! {
    /// Lists cash sessions. A clerk gets their own, and the open ones of their counter.
    ListTills: GET "/v1/tills" {
        policy: needs(ReadOrders).organiser_scoped(),
        query: TillQuery,
        response: TillList,
    }

    /// Opens a cash session, which records the caller's payments from now on. Its ID is the idempotency key.
    OpenCashSession: POST "/v1/tills" {
        policy: needs(SellAtCounter).organiser_scoped(),
        body: OpenTill,
        response: TillSession,
    }

    /// Returns a cash session with its takings and the cash that the drawer should hold.
    GetTillReport: GET "/v1/tills/{till_id}" {
        policy: needs(ReadOrders).organiser_scoped(),
        path: { till_id: Id },
        response: TillReport,
    }

    /// Records the caller's payments in this cash session from now on.
    JoinTill: POST "/v1/tills/{till_id}/join" {
        policy: needs(SellAtCounter).organiser_scoped(),
        path: { till_id: Id },
        response: TillSession,
    }

    /// Records cash that was put into or taken out of the drawer without an order.
    RecordCashMovement: POST "/v1/tills/{till_id}/movements" {
        policy: needs(SellAtCounter).organiser_scoped(),
        path: { till_id: Id },
        body: MoveCash,
        response: TillSession,
    }

    /// Closes a cash session for good, and stores the counted and the expected cash.
    CloseCashSession: POST "/v1/tills/{till_id}/close" {
        policy: needs(SellAtCounter).organiser_scoped(),
        path: { till_id: Id },
        body: CloseTill,
        response: TillSession,
    }

    /// Returns the counter's takings by event, clerk and payment method.
    GetTakings: GET "/v1/takings" {
        policy: needs(ReadOrders).organiser_scoped(),
        query: TakingsQuery,
        response: Takings,
    }

    /// Returns the counter's takings for one event.
    GetEventTakings: GET "/v1/events/{event_id}/takings" {
        policy: needs(ReadOrders).own_orders().or_former_organiser(),
        path: { event_id: SaleId },
        query: TakingsQuery,
        response: EventTakings,
    }

    /// Lists the refunds that buyers have yet to collect at the counter.
    ListRefundsOwed: GET "/v1/refunds-owed" {
        policy: needs(ReadOrders).organiser_scoped(),
        response: RefundsOwed,
    }

    /// Lists one event's refunds that buyers have yet to collect at the counter.
    ListEventRefundsOwed: GET "/v1/events/{event_id}/refunds-owed" {
        policy: needs(ReadOrders).own_orders(),
        path: { event_id: SaleId },
        response: EventRefundsOwed,
    }

    /// Returns the refund that the buyer has yet to collect, and how the buyer paid.
    GetRefundOwed: GET "/v1/events/{event_id}/orders/{order_id}/payout" {
        policy: needs(ReadOrders),
        path: { event_id: SaleId, order_id: OrderId },
        response: RefundOwed,
    }

    /// Records that the caller paid the buyer the refund that was owed.
    PayRefundOwed: POST "/v1/events/{event_id}/orders/{order_id}/payout" {
        policy: needs(SellAtCounter),
        path: { event_id: SaleId, order_id: OrderId },
        body: PayOutRefund,
        response: Applied,
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PaymentMethod {
    #[default]
    Cash,
    Card,
    Transfer,
    Other,
}

impl PaymentMethod {
    /// Reads the method from the first word of a payment reference, such as `Card 4411`.
    pub fn of_reference(reference: &str) -> PaymentMethod {
        let reference = reference.trim().to_lowercase();
        match reference.split(|it: char| !it.is_alphabetic()).next() {
            Some("cash" | "现金") => PaymentMethod::Cash,
            Some("card" | "刷卡" | "银行卡") => PaymentMethod::Card,
            Some("transfer" | "转账") => PaymentMethod::Transfer,
            _ => PaymentMethod::Other,
        }
    }
}

impl From<PaymentMethod> for Method {
    fn from(method: PaymentMethod) -> Method {
        match method {
            PaymentMethod::Cash => Method::Cash,
            PaymentMethod::Card => Method::Card,
            PaymentMethod::Transfer => Method::Transfer,
            PaymentMethod::Other => Method::Other,
        }
    }
}

impl From<Method> for PaymentMethod {
    fn from(method: Method) -> PaymentMethod {
        match method {
            Method::Cash => PaymentMethod::Cash,
            Method::Card => PaymentMethod::Card,
            Method::Transfer => PaymentMethod::Transfer,
            Method::Other => PaymentMethod::Other,
        }
    }
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct TillEvent {
    pub event_id: u64,
    pub name: String,
    /// The start, with the venue's UTC offset.
    pub starts_at_local: Option<String>,
    pub test_mode: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OpenTill {
    /// The drawer's name. It defaults to the caller's, and must differ from those of the organiser's open sessions.
    #[serde(default)]
    pub name: String,
    /// An ISO 4217 code, such as EUR.
    pub currency: String,
    /// The cash in the drawer, in minor units.
    pub float: i64,
    /// Counts the money of events in test mode instead of real money.
    #[serde(default)]
    pub test_mode: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MoveCash {
    /// In minor units: positive for cash that is put into the drawer, and negative for cash that is taken out. No more
    /// than the expected cash can be taken out.
    pub amount: i64,
    /// The reason. It is stored unencrypted, so it should not name a buyer.
    pub note: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CloseTill {
    /// The cash in the drawer including the float, in minor units.
    pub counted: i64,
    /// If given, the session closes only if this is still the expected cash.
    pub expected: Option<i64>,
    /// Closes the session even if events are unavailable. The stored difference then lacks their payments.
    #[serde(default)]
    pub allow_incomplete: bool,
    /// It is stored unencrypted, so it should not name a buyer.
    #[serde(default)]
    pub note: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TillQuery {
    /// The `next_page` of the previous response.
    pub page: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct TillList {
    /// The ID of the session that records the caller's payments.
    pub current: Option<String>,
    pub open: Vec<TillSession>,
    /// Up to 30, newest first.
    pub closed: Vec<TillSession>,
    pub next_page: Option<String>,
}

/// Amounts are in minor units.
#[derive(Serialize, JsonSchema)]
pub struct TillSession {
    pub till_id: String,
    pub name: String,
    /// Empty if the platform's own staff opened it.
    pub organiser: String,
    pub currency: String,
    pub decimals: u8,
    pub test_mode: bool,
    /// Its amount is the float.
    pub opening: CashRecord,
    pub movements: Vec<CashRecord>,
    /// Its amount is the counted cash.
    pub closing: Option<CashRecord>,
    /// The counted cash less the cash that was expected at closing.
    pub difference: Option<i64>,
}

#[derive(Default, Serialize, JsonSchema)]
pub struct CashRecord {
    pub at: String,
    pub clerk: String,
    pub amount: i64,
    pub note: String,
}

#[derive(Serialize, JsonSchema)]
pub struct TillReport {
    pub session: TillSession,
    pub cash_taken: i64,
    pub cash_paid_out: i64,
    /// The float, plus the movements and `cash_taken`, less `cash_paid_out`.
    pub expected: i64,
    pub events: Vec<EventTakings>,
    /// The takings of events whose currency or test mode differs from the session's.
    pub not_counted: Vec<EventTakings>,
    /// The payments that named the session after it was closed. They are in no till.
    pub after_closing: Vec<EventTakings>,
    /// The events that could not be read. Their payments are missing.
    pub unavailable: Vec<TillEvent>,
}

impl TillReport {
    /// Returns the number of payments in each event. All of an unavailable event count once it is back.
    pub fn counted(&self) -> Vec<(SaleId, u32)> {
        let read = self.events.iter().chain(&self.not_counted);
        let read = read.map(|it| (SaleId(it.event.event_id), it.totals.iter().map(|total| total.count).sum::<u32>()));
        read.chain(self.unavailable.iter().map(|it| (SaleId(it.event_id), u32::MAX))).collect()
    }
}

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TakingsQuery {
    /// Limits the takings to one cash session. Without it, a caller who lacks `money:read` gets only their own.
    pub till_id: Option<String>,
    /// The start of the period (inclusive), such as 2027-01-01. Without an offset, it is the venue's local time.
    pub from: Option<String>,
    /// The end of the period (exclusive).
    pub until: Option<String>,
    /// With `till_id`, selects the payments that were recorded after its closing, and so are not part of it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub after_closing: bool,
}

#[derive(Serialize, JsonSchema)]
pub struct Takings {
    /// The events that have payments.
    pub events: Vec<EventTakings>,
    /// The events that could not be read. Their payments are missing.
    pub unavailable: Vec<TillEvent>,
}

/// Amounts are in minor units.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct EventTakings {
    pub event: TillEvent,
    pub currency: String,
    pub decimals: u8,
    pub totals: Vec<TakingsTotal>,
    /// The latest 500, newest first. `totals` covers all.
    pub payments: Vec<TillPayment>,
    pub reconciliation: TillReconciliation,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct TakingsTotal {
    pub key_id: String,
    pub clerk: String,
    pub method: PaymentMethod,
    /// Whether the clerk had a cash session.
    pub in_session: bool,
    pub count: u32,
    pub taken: i64,
    pub paid_out: i64,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct TillPayment {
    pub at: String,
    pub order_id: String,
    pub number: u32,
    pub clerk: String,
    /// sale, void, refund, exchange or payout.
    pub purpose: String,
    pub method: PaymentMethod,
    /// Negative if it was paid out.
    pub amount: i64,
}

/// `these_takings` + `other_takings` - `refunds_owed` + `outside_tills` = `ledger`.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct TillReconciliation {
    pub these_takings: i64,
    /// What the same counters took for this event at other times, or in other sessions.
    pub other_takings: i64,
    pub refunds_owed: i64,
    /// Commission, and money that no till recorded, such as a refund that was marked as paid.
    pub outside_tills: i64,
    /// The balance of those counters' partner accounts, before any settlement.
    pub ledger: i64,
}

impl TakingsQuery {
    pub fn session(&self) -> Result<Option<u128>, Problem> {
        let id = self.till_id.as_deref();
        id.map(|id| requests::id("till_id", id)).transpose()
    }

    pub fn period(&self) -> LocalPeriod {
        LocalPeriod { from: self.from.clone(), until: self.until.clone() }
    }
}

#[derive(Serialize, JsonSchema)]
pub struct RefundsOwed {
    /// The events that owe refunds.
    pub events: Vec<EventRefundsOwed>,
    /// The events that could not be read. Their refunds are missing.
    pub unavailable: Vec<TillEvent>,
}

/// Amounts are in minor units.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct EventRefundsOwed {
    pub event: TillEvent,
    pub currency: String,
    pub decimals: u8,
    pub count: u32,
    pub total: i64,
    /// The first 1,000. `count` and `total` cover all.
    pub refunds: Vec<RefundOwed>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct RefundOwed {
    pub order_id: String,
    pub number: u32,
    /// The buyer's name, if it is known. Only lists have it.
    pub name: String,
    pub amount: i64,
    /// How the buyer paid.
    pub method: PaymentMethod,
    /// Another partner has been asked to pay this refund, so a payout needs `instead_of_partner`.
    #[serde(default)]
    pub is_asked_of_partner: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PayOutRefund {
    /// The whole refund that is owed, in minor units.
    pub amount: i64,
    pub method: PaymentMethod,
    /// Pays a refund that another partner has been asked to pay. Set it only if that partner has agreed not to.
    #[serde(default)]
    pub instead_of_partner: bool,
}

#[cfg(test)]
mod tests {
    use super::PaymentMethod::{self, Card, Cash, Other};

    #[test]
    fn method_is_the_first_word_of_a_reference() {
        let methods = [" CASH", "现金", "Card#4411", "cashier's cheque", ""].map(PaymentMethod::of_reference);
        assert_eq!(methods, [Cash, Cash, Card, Other, Other]);
    }
}
