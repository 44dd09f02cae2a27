//! The provider's side of a reconciliation, in one shape for all formats.

use onsale_units::Message;
use serde::{Deserialize, Serialize};

use crate::{Kind, money, time};

/// One item that [`crate::read`] emits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Item {
    Row(Row),
    /// A row that cannot be read. Its text may still name an order.
    Broken {
        line: u64,
        cause: Message,
        text: String,
    },
    /// A total that is missing or disagrees with the rows.
    WrongTotal {
        line: u64,
        cause: String,
    },
    /// The period that the file says it covers. The end is exclusive.
    Period {
        from_ms: u64,
        until_ms: u64,
    },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Row {
    /// The line in the file, counted from 1.
    pub line: u64,
    pub kind: RowKind,
    /// Our reference of the payment. It may be empty.
    pub reference: String,
    /// Our reference of the refund, at Alipay and WeChat Pay.
    pub refund: String,
    #[serde(rename = "theirs")]
    pub provider_id: String,
    /// Further words that may name the order: the id of the original charge, or the text of a transfer.
    pub hints: String,
    pub at_ms: u64,
    /// The offset from UTC by which the statement counts its days.
    pub offset_s: i32,
    /// Minor units before fees, signed as the merchant sees them.
    pub amount: i64,
    /// The fee in thousandths of a minor unit, positive when taken.
    pub fee_milli: i64,
    pub currency: String,
    /// True for a refund or a debit that was still being processed when the statement was made.
    pub is_pending: bool,
    /// True if the row is part of a payout that has no row of its own.
    pub is_paid_out: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RowKind {
    /// A negative amount reverses a debit that failed.
    Charge,
    Refund,
    /// A refund failed, and its amount was credited back.
    RefundFailed,
    Dispute,
    DisputeWon,
    Payout,
    /// A booking on a bank account.
    Bank,
    /// A booking that the bank reversed.
    Returned,
    /// A movement that belongs to no order, such as a reserve or a monthly fee.
    #[default]
    Other,
}

impl Row {
    /// Checks whether this row can stand for a movement of that kind.
    pub(crate) fn matches_kind(&self, kind: Kind) -> bool {
        match (self.kind, kind) {
            (RowKind::Refund, Kind::Refund)
            | (RowKind::Dispute, Kind::Dispute)
            | (RowKind::DisputeWon, Kind::DisputeWon) => true,
            (RowKind::Charge | RowKind::Bank, Kind::Charge) => self.amount >= 0,
            (RowKind::Bank, Kind::Refund) | (RowKind::Returned, Kind::Dispute) => self.amount < 0,
            _ => false,
        }
    }

    pub(crate) fn is_bank(&self) -> bool {
        matches!(self.kind, RowKind::Bank | RowKind::Returned)
    }

    pub(crate) fn is_failed_charge(&self) -> bool {
        self.kind == RowKind::Charge && self.amount < 0
    }

    pub(crate) fn is_failed_refund(&self) -> bool {
        self.kind == RowKind::RefundFailed || (self.kind == RowKind::Returned && self.amount > 0)
    }

    /// Returns the references, IDs and words that may identify the order, the most reliable first.
    pub(crate) fn identifiers(&self) -> impl Iterator<Item = &str> {
        let words = self.hints.split(|c: char| c.is_whitespace() || ",;\"`".contains(c));
        // Short words of a transfer's text would match by chance.
        let words = words.map(|word| word.trim_end_matches('.')).filter(|word| !self.is_bank() || word.len() >= 6);
        [self.reference.as_str(), &self.provider_id].into_iter().chain(words).filter(|name| !name.is_empty()).take(64)
    }

    pub(crate) fn describe(&self) -> String {
        let kind = match self.kind {
            RowKind::Charge if self.is_failed_charge() => "failed debit",
            RowKind::Charge => "charge",
            RowKind::Refund => "refund",
            RowKind::RefundFailed => "failed refund",
            RowKind::Dispute => "dispute",
            RowKind::DisputeWon => "won dispute",
            RowKind::Payout => "payout",
            RowKind::Returned => "returned transfer",
            RowKind::Bank | RowKind::Other => "transfer",
        };
        format!("{kind} of {} at {}", money::format_amount(self.amount, &self.currency), time::format_time(self.at_ms))
    }
}
