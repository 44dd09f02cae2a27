//! Organisers' payment accounts, and their comparison with the providers.

use std::collections::BTreeMap;

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{needs, operations};
use crate::profile::OrganiserQuery;
use crate::requests::BindAccounts;
use crate::responses::{PaymentComparison, PaymentComparisons};

operations! {
    /// Lists payment accounts, without their secrets.
    ListPaymentAccounts: GET "/v1/payment-accounts" {
        policy: needs(ReadMoney).organiser_scoped(),
        query: OrganiserQuery,
        response: PaymentAccounts,
    }

    /// Creates or changes an organiser's payment account on all nodes.
    SavePaymentAccount: PUT "/v1/payment-accounts/{account}" {
        policy: needs(Refund).organiser_scoped(),
        path: { account: String },
        body: PaymentAccountForm,
        response: PaymentAccount,
    }

    /// Stops new payments to an account, and deletes it unless its payments still need it.
    RemovePaymentAccount: DELETE "/v1/payment-accounts/{account}" {
        policy: needs(Refund).organiser_scoped(),
        path: { account: String },
        query: RemovalQuery,
        response: AccountRemoval,
    }

    /// Has the provider check an account's credentials. Changes in the body are tested, but not stored.
    TestPaymentAccount: POST "/v1/payment-accounts/{account}/test" {
        policy: needs(Refund).organiser_scoped(),
        path: { account: String },
        query: AccountTestQuery,
        body: PaymentAccountForm,
    }

    /// Lists how far each payment account has been compared with its provider, and what differs.
    ListPaymentComparisons: GET "/v1/payment-comparisons" {
        policy: needs(ReadMoney).organiser_scoped(),
        response: PaymentComparisons,
    }

    /// Starts an account's comparison with its provider, which otherwise runs once a day.
    ComparePaymentAccount: POST "/v1/payment-accounts/{account}/compare" {
        policy: needs(Refund).organiser_scoped(),
        path: { account: String },
        body: StartComparison,
        response: PaymentComparison,
    }

    /// Removes the differences of a charge, after staff have settled them.
    DismissPaymentDifferences: POST "/v1/payment-accounts/{account}/dismiss" {
        policy: needs(Refund).organiser_scoped(),
        path: { account: String },
        body: DismissDifferences,
        response: PaymentComparison,
    }

    /// Lists the payment accounts that an event offers, and those that hold its payments.
    GetEventAccounts: GET "/v1/events/{event_id}/payment-accounts" {
        policy: needs(ReadMoney),
        path: { event_id: SaleId },
        response: EventAccounts,
    }

    /// Chooses the payment accounts that an event offers. Existing payments keep their accounts.
    BindEventAccounts: PUT "/v1/events/{event_id}/payment-accounts" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: BindAccounts,
    }
}

#[derive(Serialize, JsonSchema)]
pub struct PaymentAccounts {
    pub accounts: Vec<PaymentAccount>,
    /// The accounts of the node's configuration that the organiser can use.
    pub configured: Vec<String>,
    /// The Stripe Connect platforms. Null unless the caller is an operator.
    pub platforms: Option<Vec<String>>,
    /// The value of `http.public_url`, which may be empty.
    pub public_url: String,
}

/// A stored account, without its secrets.
#[derive(Serialize, JsonSchema)]
pub struct PaymentAccount {
    pub name: String,
    pub organiser: String,
    pub kind: String,
    pub label: String,
    pub settings: BTreeMap<String, String>,
    pub public_url: String,
    /// The address to register with the provider. A connected account has that of its platform.
    pub webhook_url: String,
    pub requests_per_s: Option<u32>,
    /// Whether it takes new payments.
    pub is_active: bool,
    /// False if this node's master key cannot decrypt the secrets.
    pub is_usable: bool,
    /// Counted by this node since it started or the account changed.
    pub webhooks_accepted: u64,
    pub webhooks_rejected: u64,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct AccountTestQuery {
    /// Also opens and closes an unpaid payment in this currency. Stripe then sends a webhook.
    pub payment_in: Option<String>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RemovalQuery {
    /// Deletes the account even if paid orders could need a refund later, or an event is unavailable.
    pub force: bool,
    /// Deletes the organiser's last account, although its buyers then pay into the operator's shared accounts.
    pub use_shared_accounts: bool,
}

/// An account that is not deleted takes no new payments, and continues to refund and to receive webhooks.
#[derive(Serialize, JsonSchema)]
pub struct AccountRemoval {
    pub is_deleted: bool,
    /// It is kept only because the organiser has no other, and `use_shared_accounts` was not set.
    pub is_last_account: bool,
    /// Payments that are open, unmatched or due to be refunded. These always keep the account.
    pub unfinished_payments: u64,
    /// Paid orders of events that are not archived.
    pub paid_orders: u64,
    pub unavailable_events: Vec<u64>,
}

/// Creates or changes an account. What is omitted stays as it is.
#[derive(Default, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct PaymentAccountForm {
    /// Defaults to the caller's organiser, and cannot be changed.
    pub organiser: Option<String>,
    /// `stripe`, `paypal`, `alipay`, `wechatpay` or `unionpay`; for operators also `stripe_platform` or `stripe_connect`.
    /// Cannot be changed.
    pub kind: Option<String>,
    /// A name for staff.
    pub label: Option<String>,
    /// Where buyers and the provider reach `/payments/` on the nodes. Defaults to `http.public_url`.
    pub public_url: Option<String>,
    /// The settings and secrets of the kind. A new API address needs all secrets again.
    pub settings: BTreeMap<String, AccountSetting>,
    /// The provider's rate limit for each endpoint; 0 for none.
    pub requests_per_s: Option<u32>,
    /// Whether it takes new payments. A new account does.
    pub is_active: Option<bool>,
}

#[derive(PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum AccountSetting {
    Text(String),
    Flag(bool),
    Number(serde_json::Number),
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct EventAccounts {
    pub organiser: String,
    /// The accounts that take new payments. The first is the default.
    pub accounts: Vec<String>,
    /// False if the event follows its organiser's default.
    pub is_bound: bool,
    /// The accounts to which it can be bound.
    pub available: Vec<String>,
    /// By account. Empty for an archived event.
    pub usage: BTreeMap<String, AccountUsage>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct AccountUsage {
    /// Payments that are open, unmatched or due to be refunded.
    pub unfinished_payments: u64,
    pub paid_orders: u64,
    /// The provider's ID for the latest charge, unless the event is in test mode.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latest_charge: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct StartComparison {
    /// The time from which to compare, in RFC 3339. The default is where the last comparison ended.
    pub since: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DismissDifferences {
    /// The provider's ID for the charge.
    pub charge: String,
}
