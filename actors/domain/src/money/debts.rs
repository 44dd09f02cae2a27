//! Money that staff or a partner must pay out, because no payment provider will.

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::stored;

/// The most debts that one command settles.
pub(crate) const DEBTS_MAX: usize = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Creditor {
    /// The buyer of an order whose partner collected the money.
    Buyer { order: OrderId },
    /// The holder of a voucher for a cancelled event.
    Voucher { key: u128 },
    /// A buyer who resold tickets of an order above face value.
    Reseller { order: OrderId },
}

impl Creditor {
    pub fn order(self) -> Option<OrderId> {
        match self {
            Creditor::Buyer { order } | Creditor::Reseller { order } => Some(order),
            Creditor::Voucher { .. } => None,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Debt {
    pub creditor: Creditor,
    pub amount: i64,
    /// The partner that has to pay; `None` if the platform pays.
    pub partner: Option<PartnerId>,
    /// For a voucher, the last order that was refunded to it.
    pub order: Option<OrderId>,
    /// The reference of a voucher's sale, if it was sold at log level 3 or later.
    pub reference: String,
}

/// Identifies a voucher to staff, since its code is never stored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VoucherLabel {
    pub reference: String,
    pub order: Option<OrderId>,
}

stored!(Creditor: 1 Buyer { order }, 2 Voucher { key }, 3 Reseller { order });
stored!(VoucherLabel: reference order);
