//! Encodes chunks of rows, and the metadata that lets a search skip a chunk without decoding it. The encoding is
//! private to the index, and is versioned by `keys::FORMAT`.

use onsale_core::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId, SaleId};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::query::{Kind, Query};
use super::row::{Row, RowState, SortKey};

/// A row with its sale's counters at the time of writing. The row is stale if the sale has since been rebuilt
/// (`epoch`), or if it is an order and the sale has since been reset (`reopened`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct StoredRow {
    pub row: Row,
    pub epoch: u32,
    pub reopened: u32,
}

/// The kind of rows in a chunk. Keeping the kinds apart keeps each chunk's time range short.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ChunkKind {
    Orders = 0,
    Released = 1,
    Expired = 2,
}

impl ChunkKind {
    pub const ALL: [ChunkKind; 3] = [ChunkKind::Orders, ChunkKind::Released, ChunkKind::Expired];

    pub(crate) fn from_state(state: RowState) -> Option<ChunkKind> {
        match state {
            RowState::Held => None,
            RowState::Released => Some(ChunkKind::Released),
            RowState::Expired => Some(ChunkKind::Expired),
            RowState::Paid | RowState::Cancelled => Some(ChunkKind::Orders),
        }
    }
}

/// The sum of the field sizes, in the order in which `StoredRow::encode` writes them.
pub(super) const ROW_BYTES: usize = 4 + 4 + 1 + 8 + 8 + 16 + 16 + 4 + 2 + 16 + 4 + 8 + 8;

pub(super) fn encode(rows: &[StoredRow]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(rows.len() * ROW_BYTES);
    rows.iter().for_each(|stored| stored.encode(&mut bytes));
    bytes
}

/// Returns `None` if the bytes are corrupt.
pub(super) fn decode(bytes: &[u8]) -> Option<Vec<StoredRow>> {
    let (rows, []) = bytes.as_chunks::<ROW_BYTES>() else { return None };
    rows.iter().map(|row| StoredRow::decode(row)).collect()
}

impl StoredRow {
    fn encode(&self, bytes: &mut Vec<u8>) {
        let row = &self.row;
        bytes.extend(self.epoch.to_le_bytes());
        bytes.extend(self.reopened.to_le_bytes());
        let state = RowState::ALL.iter().position(|state| *state == row.state);
        // The state determines whether the order ID below is meaningful.
        bytes.push(state.unwrap_or_default() as u8);
        bytes.extend(row.sale.0.to_le_bytes());
        bytes.extend(row.at_ms.to_le_bytes());
        bytes.extend(row.hold.0.to_le_bytes());
        bytes.extend(row.order.unwrap_or_default().0.to_le_bytes());
        bytes.extend(row.partner.0.to_le_bytes());
        bytes.extend(row.channel.0.to_le_bytes());
        bytes.extend(row.buyer.0.to_le_bytes());
        bytes.extend(row.seats.to_le_bytes());
        bytes.extend(row.held_at_ms.to_le_bytes());
        bytes.extend(row.deadline_ms.to_le_bytes());
    }

    fn decode(mut bytes: &[u8]) -> Option<StoredRow> {
        let bytes = &mut bytes;
        let epoch = u32::from_le_bytes(take(bytes)?);
        let reopened = u32::from_le_bytes(take(bytes)?);
        let [state] = take(bytes)?;
        let state = *RowState::ALL.get(usize::from(state))?;
        let sale = SaleId(u64::from_le_bytes(take(bytes)?));
        let at_ms = u64::from_le_bytes(take(bytes)?);
        let hold = HoldId(u128::from_le_bytes(take(bytes)?));
        let order = OrderId(u128::from_le_bytes(take(bytes)?));
        let row = Row {
            sale,
            at_ms,
            hold,
            order: matches!(state, RowState::Paid | RowState::Cancelled).then_some(order),
            state,
            partner: PartnerId(u32::from_le_bytes(take(bytes)?)),
            channel: ChannelId(u16::from_le_bytes(take(bytes)?)),
            buyer: BuyerId(u128::from_le_bytes(take(bytes)?)),
            seats: u32::from_le_bytes(take(bytes)?),
            held_at_ms: u64::from_le_bytes(take(bytes)?),
            deadline_ms: u64::from_le_bytes(take(bytes)?),
        };
        Some(StoredRow { row, epoch, reopened })
    }
}

pub(super) fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    let (first, rest) = bytes.split_first_chunk::<N>()?;
    *bytes = rest;
    Some(*first)
}

/// A value in a chunk's Bloom filter.
#[derive(Clone, Copy, Debug)]
enum Tag {
    Sale(u64),
    Partner(u32),
    Buyer(u128),
    Hold(u128),
    Order(u128),
}

impl Tag {
    /// Each variant has its own seed, so that a hold and an order with the same ID hash differently.
    fn hash(self) -> u64 {
        match self {
            Tag::Sale(sale) => xxh3_64_with_seed(&sale.to_le_bytes(), 1),
            Tag::Partner(partner) => xxh3_64_with_seed(&partner.to_le_bytes(), 2),
            Tag::Buyer(buyer) => xxh3_64_with_seed(&buyer.to_le_bytes(), 3),
            Tag::Hold(hold) => xxh3_64_with_seed(&hold.to_le_bytes(), 4),
            Tag::Order(order) => xxh3_64_with_seed(&order.to_le_bytes(), 5),
        }
    }
}

/// A chunk's key range and a Bloom filter of its tags. With 12 bits per tag and 6 probes, the false positive rate is
/// about 1 in 300.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Meta {
    pub kind: ChunkKind,
    pub first: SortKey,
    pub last: SortKey,
    filter: Vec<u64>,
}

const BITS_PER_TAG: usize = 12;
const PROBES: u64 = 6;

impl Meta {
    /// Summarises sorted rows. Returns `None` if there are none.
    pub fn new(kind: ChunkKind, rows: &[StoredRow]) -> Option<Meta> {
        let mut tags = Vec::with_capacity(rows.len() * 5);
        for StoredRow { row, .. } in rows {
            tags.push(Tag::Sale(row.sale.0).hash());
            tags.push(Tag::Partner(row.partner.0).hash());
            tags.push(Tag::Buyer(row.buyer.0).hash());
            tags.push(Tag::Hold(row.hold.0).hash());
            tags.extend(row.order.map(|order| Tag::Order(order.0).hash()));
        }
        tags.sort_unstable();
        tags.dedup();
        let mut meta = Meta {
            kind,
            first: rows.first()?.row.sort_key(),
            last: rows.last()?.row.sort_key(),
            filter: vec![0; (tags.len() * BITS_PER_TAG).div_ceil(64)],
        };
        for tag in tags {
            for bit in meta.bits(tag) {
                meta.filter[bit / 64] |= 1 << (bit % 64);
            }
        }
        Some(meta)
    }

    /// Returns a tag's bit positions in the filter, by double hashing.
    fn bits(&self, tag: u64) -> impl Iterator<Item = usize> + use<> {
        let bits = (self.filter.len() as u64 * 64).max(1);
        let step = (tag >> 32) | 1;
        (0..PROBES).map(move |probe| (tag.wrapping_add(probe.wrapping_mul(step)) % bits) as usize)
    }

    fn may_have(&self, tag: Tag) -> bool {
        self.bits(tag.hash()).all(|bit| self.filter[bit / 64] & (1 << (bit % 64)) != 0)
    }

    /// Returns false if no row of the chunk at or after the sort key `from` can match. True may be a false positive.
    pub fn may_match(&self, query: &Query, from: SortKey) -> bool {
        let has = |tag| self.may_have(tag);
        let has_sale = |sale: &SaleId| has(Tag::Sale(sale.0));
        let wants_holds = query.kind == Kind::Holds;
        let has_id = |id| has(Tag::Order(id)) || wants_holds && has(Tag::Hold(id));
        let allowed = query.among.as_ref();
        // A search for holds reads every kind of chunk, because an order is also a confirmed hold.
        (wants_holds || self.kind == ChunkKind::Orders)
            && self.last >= from
            && query.to_ms.is_none_or(|to| self.first.at_ms < to)
            && query.event.as_ref().is_none_or(has_sale)
            && query.partner.is_none_or(|partner| has(Tag::Partner(partner.0)))
            && query.buyer.is_none_or(|buyer| has(Tag::Buyer(buyer.0)))
            && query.id.is_none_or(has_id)
            && allowed.is_none_or(|sales| sales.iter().any(has_sale))
    }

    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(65 + self.filter.len() * 8);
        bytes.push(self.kind as u8);
        bytes.extend(self.first.to_bytes());
        bytes.extend(self.last.to_bytes());
        bytes.extend(self.filter.iter().flat_map(|word| word.to_le_bytes()));
        bytes
    }

    pub fn decode(mut bytes: &[u8]) -> Option<Meta> {
        let [kind] = take(&mut bytes)?;
        let first: [u8; 32] = take(&mut bytes)?;
        let last: [u8; 32] = take(&mut bytes)?;
        let (words @ [_, ..], []) = bytes.as_chunks::<8>() else { return None };
        Some(Meta {
            kind: *ChunkKind::ALL.get(usize::from(kind))?,
            first: SortKey::from_bytes(&first)?,
            last: SortKey::from_bytes(&last)?,
            filter: words.iter().copied().map(u64::from_le_bytes).collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metadata_is_small_and_has_few_false_positives() {
        let row = |n: u64| StoredRow {
            row: Row {
                sale: SaleId(7),
                at_ms: n,
                hold: HoldId(u128::from(n) << 64),
                order: Some(OrderId(u128::from(n) << 32)),
                state: RowState::Paid,
                partner: PartnerId(3),
                channel: ChannelId(1),
                buyer: BuyerId(n.into()),
                seats: 2,
                held_at_ms: n,
                deadline_ms: n,
            },
            epoch: 1,
            reopened: 2,
        };
        let rows: Vec<StoredRow> = (0..512).map(row).collect();
        assert_eq!(decode(&encode(&rows)).as_deref(), Some(&rows[..]));
        assert_eq!(decode(&encode(&rows)[1..]), None);
        let meta = Meta::new(ChunkKind::Orders, &rows).expect("there are rows");
        assert!(meta.encode().len() < 512 * 5);
        assert_eq!(Meta::decode(&meta.encode()).as_ref(), Some(&meta));
        let by_id = |id| Query { id: Some(id), ..Query::default() };
        let found = (0..512).filter(|n| meta.may_match(&by_id(n << 32), SortKey::default()));
        assert_eq!(found.count(), 512);
        let found = (600..10_600).filter(|n| meta.may_match(&by_id(n << 32), SortKey::default()));
        let count = found.count();
        assert!(count < 200, "{count} false positives in 10,000");
    }
}
