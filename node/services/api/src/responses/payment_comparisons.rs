//! The results of comparing payment accounts with their providers.

use std::fmt;

use onsale_prices::Currency;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PaymentComparisons {
    pub accounts: Vec<PaymentComparison>,
}

/// How far one account has been compared, and with what result. Times are in RFC 3339.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PaymentComparison {
    pub account: String,
    /// All that the provider did before this time has been compared.
    pub compared_until: String,
    /// When the last comparison ended. Null before the first.
    pub last_at: Option<String>,
    pub next_at: String,
    /// Why the last attempt failed. Null if it succeeded.
    pub failure: Option<String>,
    /// What a person must settle, oldest first. At most 500 are kept.
    pub differences: Vec<ProviderFinding>,
    /// The latest 50 things that only the provider knew, and that are now recorded.
    pub repairs: Vec<ProviderFinding>,
}

/// The result of comparing all accounts after a restore, a recovery or a takeover.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ComparisonReport {
    /// At most 50 for each account.
    pub repaired: Vec<ProviderFinding>,
    pub repaired_count: u32,
    pub differences: Vec<ProviderFinding>,
    /// These are tried again in the background.
    pub unread: Vec<UnreadAccount>,
    /// The accounts whose provider has not published the whole period yet. They follow in the background.
    pub pending: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnreadAccount {
    pub account: String,
    pub reason: String,
}

/// Something that a provider has, and Onsale lacked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ProviderFinding {
    pub account: String,
    pub kind: ProviderFindingKind,
    /// Null if the provider does not name the payment.
    pub event_id: Option<u64>,
    pub order_id: Option<String>,
    /// The provider's ID for the charge.
    pub charge: String,
    /// In minor units. It is 0 if the provider does not report it.
    pub amount: i64,
    pub currency: String,
    /// The provider's words, for `unknown_status`.
    pub status: String,
    pub found_at: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProviderFindingKind {
    #[default]
    Charge,
    Refund,
    FailedRefund,
    Dispute,
    /// The fee of a Stripe Connect platform.
    PlatformFee,
    /// A lost partial refund is recorded, but it has ended no ticket.
    RefundWithoutTickets,
    /// A lost partial refund has ended tickets of its value, but the buyer may have returned others.
    GuessedTickets,
    /// A charge names an order that its event does not have, and no loss of data explains that.
    UnknownOrder,
    UnknownStatus,
    /// Onsale made a refund, but the provider does not say for which payment.
    UnassignedRefund,
}

impl fmt::Display for ProviderFinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use ProviderFindingKind as Kind;
        let number = Currency::from_code(&self.currency).map(|it| it.format_amount(self.amount));
        let amount = format!("{} {}", number.unwrap_or_else(|| self.amount.to_string()), self.currency);
        let text = match self.kind {
            Kind::Charge => format!("a payment of {amount}"),
            Kind::Refund => format!("a refund of {amount}"),
            Kind::FailedRefund => format!("a failed refund of {amount}"),
            Kind::Dispute => format!("a dispute over {amount}"),
            Kind::PlatformFee => format!("a platform fee of {amount}"),
            Kind::RefundWithoutTickets => format!("a lost partial refund of {amount}, whose tickets are still valid"),
            Kind::GuessedTickets => format!("a lost partial refund of {amount}, for which Onsale chose the tickets"),
            Kind::UnknownOrder => format!("a payment of {amount} for an order that does not exist"),
            Kind::UnknownStatus => format!("an unknown status ({})", self.status),
            Kind::UnassignedRefund => format!("a refund of {amount} that names no payment"),
        };
        write!(f, "{} reports {text} (charge {}", self.account, self.charge)?;
        if let (Some(event_id), Some(order_id)) = (self.event_id, &self.order_id) {
            write!(f, ", event {event_id}, order {order_id}")?;
        }
        f.write_str(")")
    }
}

impl fmt::Display for UnreadAccount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cannot compare the payment account {} with its provider: {}", self.account, self.reason)
    }
}
