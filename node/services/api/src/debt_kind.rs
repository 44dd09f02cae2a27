//! The kinds of debt to a buyer, as requests and responses name them.

use onsale_core::ids::OrderId;
use onsale_domain::money::Creditor;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Why a buyer is owed money: a refund that the seller must pay, a voucher of a cancelled event, or a resale profit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
#[value(rename_all = "snake_case")]
pub enum DebtKind {
    #[value(help = "A refund that the seller must pay")]
    Refund,
    #[value(help = "The balance of a voucher for a cancelled event")]
    Voucher,
    #[value(help = "What a resold ticket brought above its face value")]
    ResaleProfit,
}

impl DebtKind {
    pub fn of(creditor: Creditor) -> (DebtKind, u128) {
        match creditor {
            Creditor::Buyer { order } => (DebtKind::Refund, order.0),
            Creditor::Voucher { key } => (DebtKind::Voucher, key),
            Creditor::Reseller { order } => (DebtKind::ResaleProfit, order.0),
        }
    }

    pub fn creditor(self, id: u128) -> Creditor {
        match self {
            DebtKind::Refund => Creditor::Buyer { order: OrderId(id) },
            DebtKind::Voucher => Creditor::Voucher { key: id },
            DebtKind::ResaleProfit => Creditor::Reseller { order: OrderId(id) },
        }
    }
}
