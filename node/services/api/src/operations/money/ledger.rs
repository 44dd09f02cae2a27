//! An event's ledger, and the money that it owes to buyers.

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ledger::SetAccountHolder;
use crate::operation::{Id, needs, operations};
use crate::requests::{BookTransfer, Collected, DebtPaid, DebtQuery, Period, RefundPaid};
use crate::responses::{self, Applied};

operations! {
    /// Returns the balance of each ledger account.
    GetBalances: GET "/v1/events/{event_id}/ledger" {
        policy: needs(ReadMoney),
        path: { event_id: SaleId },
        response: responses::Balances,
    }

    /// Lists ledger postings, up to 1,000 at a time.
    ListPostings: GET "/v1/events/{event_id}/ledger/postings" {
        policy: needs(ReadMoney),
        path: { event_id: SaleId },
        query: Page,
        response: responses::PostingList,
    }

    /// Returns the ledger's side of a reconciliation, with one line per order.
    ExportMovements: GET "/v1/events/{event_id}/ledger/movements" {
        policy: needs(ReadMoney),
        path: { event_id: SaleId },
        query: Collected,
        output: Reply,
        docs: |docs| docs.file_response("application/x-ndjson"),
    }

    /// Records a money transfer that is not part of an order.
    RecordTransfer: POST "/v1/events/{event_id}/ledger/transfers" {
        policy: needs(KeepBooks),
        path: { event_id: SaleId },
        body: BookTransfer,
        response: Applied,
    }

    /// Closes a settlement period.
    ClosePeriod: POST "/v1/events/{event_id}/ledger/close" {
        policy: needs(KeepBooks).hashed(),
        path: { event_id: SaleId },
        body: Period,
        response: Applied,
    }

    /// States whether the platform or the organiser holds a payment account or an IBAN.
    SetHolder: POST "/v1/events/{event_id}/ledger/holders" {
        policy: needs(KeepBooks),
        path: { event_id: SaleId },
        body: SetAccountHolder,
        response: responses::HolderChange,
    }

    /// Lists unpaid refunds, vouchers and resale profits, up to 1,000 at a time.
    ListDebts: GET "/v1/events/{event_id}/debts" {
        policy: needs(ReadMoney),
        path: { event_id: SaleId },
        query: DebtQuery,
        response: responses::DebtList,
    }

    /// Records that money owed to a buyer was paid.
    MarkDebtPaid: POST "/v1/events/{event_id}/debts/{debt_id}/paid" {
        policy: needs(KeepBooks),
        path: { event_id: SaleId, debt_id: Id },
        body: DebtPaid,
        response: Applied,
    }

    /// Records that a counter or a shop paid a refund to the buyer.
    MarkRefundPaid: POST "/v1/events/{event_id}/orders/{order_id}/refund-paid" {
        policy: needs(ManageOrders),
        path: { event_id: SaleId, order_id: OrderId },
        body: RefundPaid,
        response: Applied,
    }
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Page {
    /// The number of the last posting that the caller received.
    pub after: u32,
}
