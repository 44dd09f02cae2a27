//! A row of the index, which represents a hold or the order that it became.

use onsale_core::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId, SaleId};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RowState {
    Held,
    Released,
    Expired,
    /// An order; its hold counts as confirmed.
    Paid,
    Cancelled,
}

impl RowState {
    pub const ALL: [RowState; 5] =
        [RowState::Held, RowState::Released, RowState::Expired, RowState::Paid, RowState::Cancelled];
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Row {
    pub sale: SaleId,
    /// When the order was confirmed, or else when the hold was placed, in Unix milliseconds of log time. Rows are
    /// sorted by it.
    pub at_ms: u64,
    pub hold: HoldId,
    /// Set once the hold has become an order.
    pub order: Option<OrderId>,
    pub state: RowState,
    pub partner: PartnerId,
    pub channel: ChannelId,
    pub buyer: BuyerId,
    pub seats: u32,
    /// When the hold was placed; `at_ms` when that is not known.
    pub held_at_ms: u64,
    /// When the hold ends or would have ended; 0 when not known.
    pub deadline_ms: u64,
}

impl Row {
    pub(super) fn id(&self) -> u128 {
        self.order.map_or(self.hold.0, |order| order.0)
    }

    /// Returns the token of a page that starts with this row. Tokens sort like their rows, and are valid on any node.
    pub fn page_token(&self) -> String {
        hex::encode(self.sort_key().to_bytes())
    }

    pub(super) fn sort_key(&self) -> SortKey {
        SortKey { at_ms: self.at_ms, sale: self.sale.0, id: self.id() }
    }
}

/// The sort order of rows: by time, then by sale and ID.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SortKey {
    pub at_ms: u64,
    pub sale: u64,
    pub id: u128,
}

impl SortKey {
    pub fn to_bytes(self) -> [u8; 32] {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&self.at_ms.to_be_bytes());
        bytes[8..16].copy_from_slice(&self.sale.to_be_bytes());
        bytes[16..].copy_from_slice(&self.id.to_be_bytes());
        bytes
    }

    pub fn from_bytes(bytes: &[u8]) -> Option<SortKey> {
        let (at_ms, rest) = bytes.split_first_chunk()?;
        let (sale, rest) = rest.split_first_chunk()?;
        Some(SortKey {
            at_ms: u64::from_be_bytes(*at_ms),
            sale: u64::from_be_bytes(*sale),
            id: u128::from_be_bytes(rest.try_into().ok()?),
        })
    }
}
