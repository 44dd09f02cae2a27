//! Money that is owed to buyers, and that no payment provider pays out. Amounts are in minor units.

use schemars::JsonSchema;
use serde::Serialize;

use crate::debt_kind::DebtKind;

#[derive(Serialize, JsonSchema)]
pub struct DebtList {
    pub currency: String,
    /// The number of matching debts on all pages.
    pub count: u64,
    /// The sum of the matching debts on all pages. Without a filter, it excludes `unassigned`.
    pub total: i64,
    /// The part of the event's listed resale profits that transfers have paid without naming the sellers.
    pub unassigned: i64,
    pub debts: Vec<Debt>,
    /// The first 1,000 bank transfers that must be paid back by hand. `count` and `total` do not include them.
    pub transfer_refunds: Vec<TransferRefund>,
    /// The sum of all of them.
    pub transfer_refunds_total: i64,
}

/// Money owed to a buyer that no payment provider pays out.
#[derive(Serialize, JsonSchema)]
pub struct Debt {
    pub kind: DebtKind,
    /// The ID of the order or the voucher.
    pub debt_id: String,
    pub amount: i64,
    /// The partner that must pay: 0 for the organiser's counter, or null for the platform.
    pub partner_id: Option<u32>,
    /// The buyer's order. For a voucher, the last order that was refunded to it.
    pub order_id: Option<String>,
    /// The reference of the order's payment or of the voucher's sale.
    pub reference: String,
    /// Set if it is not due yet. A resale profit is due when the event has ended.
    pub due_at: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct TransferRefund {
    /// The event that has the payment, which lists the refund too. Record it there.
    pub event_id: u64,
    /// The order in that event.
    pub order_id: String,
    pub amount: i64,
    pub currency: String,
    /// The payment's reference, if this event has the payment.
    pub reference: String,
    /// The holder and IBAN of the account that must pay, if this event has the payment.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(!skip_serializing_if)]
    pub pay_from: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct DebtTotal {
    /// For refunds by bank transfer, the organiser that holds the money and must pay. Empty for the platform.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(!skip_serializing_if)]
    pub organiser: Option<String>,
    pub kind: DebtKind,
    pub currency: String,
    pub count: u64,
    pub amount: i64,
}
