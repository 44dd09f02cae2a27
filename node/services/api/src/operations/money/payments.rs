//! Payment providers' webhooks and pages, and an event's payments.

use onsale_auth::role::Right::*;
use onsale_core::ids::{OrderId, SaleId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{PUBLIC, needs, operations};
use crate::requests::RefundCharge;
use crate::responses;

operations! {
    /// Receives a payment provider's webhook. Signatures and responses follow that provider's protocol. The sandbox
    /// uses Standard Webhooks.
    ReceivePaymentWebhook: POST "/payments/{provider}/webhook" {
        policy: PUBLIC,
        path: { provider: String },
        file: [],
        docs: |docs| docs.body::<serde_json::Value>(),
    }

    /// Receives a webhook in the same way. Nodes give this URL to providers that take one with each payment.
    ReceivePaymentCallback: POST "/payments/{provider}/news" {
        policy: PUBLIC,
        path: { provider: String },
        file: [],
        docs: |docs| docs.body::<serde_json::Value>(),
    }

    /// Sends a buyer to a payment provider with a redirect, a form or a QR code. StartPayment returns this URL.
    OpenPaymentPage: GET "/payments/{provider}/page/{link}" {
        policy: PUBLIC,
        path: { provider: String, link: String },
        output: Reply,
        docs: |docs| docs.file_response("text/html"),
    }

    /// Records the payment of a buyer who returns from a provider, and redirects to the shop.
    ReturnFromProvider: GET "/payments/{provider}/back/{link}" {
        policy: PUBLIC,
        path: { provider: String, link: String },
        output: Reply,
        docs: |docs| docs.file_response("text/html"),
    }

    /// Redirects a buyer who returns from a provider with a form POST to a GET of the same URL.
    ReturnFromProviderByForm: POST "/payments/{provider}/back/{link}" {
        policy: PUBLIC,
        path: { provider: String, link: String },
        output: Reply,
        docs: |docs| docs.file_response("text/html"),
    }

    /// Lists payments received for unknown events.
    ListUnmatchedPayments: GET "/v1/payments" {
        policy: needs(ReadMoney),
        response: responses::Payments,
    }

    /// Lists pending payments, pending refunds and unmatched funds.
    ListPayments: GET "/v1/events/{event_id}/payments" {
        policy: needs(ReadMoney),
        path: { event_id: SaleId },
        response: responses::Payments,
    }

    /// Refunds an unmatched payment.
    RefundUnmatchedPayment: POST "/v1/events/{event_id}/payments/{order_id}/refund" {
        policy: needs(Refund),
        path: { event_id: SaleId, order_id: OrderId },
        body: RefundCharge,
        response: responses::Applied,
    }

    /// Returns an order's charges and the state of their refunds.
    GetPayment: GET "/v1/events/{event_id}/payments/{order_id}" {
        policy: needs(ReadMoney),
        path: { event_id: SaleId, order_id: OrderId },
        response: responses::Payment,
    }

    /// Asks the provider again for a refund that has stopped.
    RetryStoppedRefund: POST "/v1/events/{event_id}/payments/{order_id}/retry-refund" {
        policy: needs(Refund),
        path: { event_id: SaleId, order_id: OrderId },
        body: RetryRefund,
        response: responses::Applied,
    }

    /// Records a refund that was made another way, so that the provider is not asked for it.
    RecordManualRefund: POST "/v1/events/{event_id}/payments/{order_id}/record-refund" {
        policy: needs(Refund),
        path: { event_id: SaleId, order_id: OrderId },
        body: ManualRefund,
        response: responses::Applied,
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RetryRefund {
    /// The provider's ID for the charge. Required if the order has several.
    pub charge: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ManualRefund {
    /// The provider's ID for the charge. Required if the order has several.
    pub charge: Option<String>,
    /// In minor units. The default is all that is due.
    pub amount: Option<i64>,
    pub method: ManualRefundMethod,
    /// The ID of the transfer or refund, without personal data. A reference is accepted only once.
    #[serde(default)]
    pub reference: String,
    /// Records the refund although the provider may still pay it, or the charge is disputed.
    #[serde(default)]
    pub force: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ManualRefundMethod {
    /// From your own funds, such as a bank account. Send the money only once the record is accepted.
    Bank,
    /// In the provider's dashboard.
    Provider,
}
