//! A checkpoint of a sale and a journal of the commands applied since. If the domain logic panics, the sale is
//! *frozen*, and later rebuilt from these two, so that its half-changed state is never read.
//!
//! The journal copies the records, because a slice would keep whole log entries and network frames alive. A new
//! checkpoint is taken when the journal reaches twice the size of the old one, which also frees the outdated rows that
//! the old one retains. A large sale takes one sooner, because a checkpoint shares most of its memory with the sale and
//! is cheaper than a growing journal. An idle sale keeps only its initial checkpoint.

use std::hint::black_box;
use std::sync::Arc;

use bytes::{Buf as _, Bytes};
use onsale_core::orders::Payment;
use onsale_core::rejection::Phase;
use onsale_domain::Sale;
use onsale_domain::sale::SaleImage;

use super::archive::ArchivedSale;
use super::view::FreezeState;

/// An immutable copy of a sale's state on this replica.
pub(crate) enum StateImage {
    Live(Arc<SaleImage>),
    Frozen(Frozen),
    Archived(Arc<ArchivedSale>),
}

impl StateImage {
    pub fn is_frozen(&self) -> bool {
        matches!(self, StateImage::Frozen(_))
    }

    /// Returns whether the sale has ever stored personal data.
    pub(crate) fn has_vault(&self) -> bool {
        match self {
            StateImage::Live(image) => image.has_vault(),
            StateImage::Frozen(frozen) => frozen.checkpoint.has_vault(),
            StateImage::Archived(archived) => archived.resident.has_vault,
        }
    }

    /// Returns whether the sale may be deleted: it has no holds, orders or unsettled money, and is not on sale. A
    /// frozen sale never qualifies, because it may have sold more than its checkpoint shows.
    pub fn is_unused(&self) -> bool {
        let StateImage::Live(image) = self else {
            return false;
        };
        let state = image.state();
        if state.extensions.organiser.is_some() || !state.extensions.protocol.is_idle() {
            return false;
        }
        let gift_cards = state.extensions.gift_cards.iter();
        if gift_cards.flat_map(|it| it.entries()).any(|(_, it)| it.net() != 0 || it.written_off != 0) {
            return false;
        }
        let is_on_sale = matches!(state.phase, Phase::Open | Phase::Paused);
        let mut payments = state.payments.iter();
        let mut vouchers = state.after_sale.iter().flat_map(|it| &it.vouchers);
        let is_settled = payments.all(Payment::is_closed_and_repaid) && vouchers.all(|(_, balance)| *balance == 0);
        // A season ticket spans several events. The others may still wait for this event's decision on one, or its
        // buyer for a refund.
        let mut seasons = state.seasons.iter().map(|(_, season)| season);
        let is_settled = is_settled && seasons.all(|it| it.is_idle() && it.unreported().is_none());
        state.holds.is_empty() && state.orders.is_empty() && is_settled && !is_on_sale
    }
}

/// A frozen sale: the command that panicked, the last checkpoint, and the commands in between.
#[derive(Clone)]
pub(crate) struct Frozen {
    pub freeze_state: FreezeState,
    pub checkpoint: Arc<SaleImage>,
    pub journal: Vec<JournalEntry>,
}

/// Command records that were applied with the same timestamp.
#[derive(Clone, Debug)]
pub(crate) struct JournalEntry {
    pub at_ms: u64,
    pub records: Bytes,
}

pub(crate) struct Journal {
    checkpoint: Arc<SaleImage>,
    /// Each entry is `at_ms` (`u64`) and a length (`u32`), both little-endian, followed by the records. Chunks avoid
    /// the pauses of reallocating one large buffer.
    chunks: Vec<Vec<u8>>,
    /// The total size of the chunks.
    len: usize,
    /// The configured upper bound of `limit`.
    bytes_max: usize,
    /// The size above which a new checkpoint is taken.
    limit: usize,
}

const ENTRY_HEADER_LEN: usize = 12;
/// No chunk grows beyond this, unless a single entry is longer.
const CHUNK_BYTES: usize = 1 << 20;
const LIMIT_MIN: usize = 64 << 10;
/// The size limit for a large sale, unless an eighth of its checkpoint is more.
const LIMIT_LARGE: usize = 4 << 20;
/// The approximate size of one row in a checkpoint.
const ROW_BYTES: usize = 96;

impl Journal {
    pub fn new(sale: &Sale, bytes_max: usize) -> Journal {
        Journal::with_checkpoint(Arc::new(sale.image()), bytes_max)
    }

    fn with_checkpoint(checkpoint: Arc<SaleImage>, bytes_max: usize) -> Journal {
        let limit = size_limit(ROW_BYTES * checkpoint.rows());
        Journal { checkpoint, chunks: Vec::new(), len: 0, bytes_max, limit: limit.min(bytes_max) }
    }

    /// Loads the end of the journal into the CPU cache.
    pub(crate) fn prefetch(&self) {
        black_box(self.chunks.last().map(|chunk| chunk.last().copied()));
    }

    pub fn add(&mut self, at_ms: u64, records: &[u8]) {
        let len = ENTRY_HEADER_LEN + records.len();
        let last = self.chunks.last();
        if last.is_none_or(|chunk| chunk.len() + len > CHUNK_BYTES) {
            // The first chunk starts small, because most sales are small.
            let capacity = last.map_or(len, |_| CHUNK_BYTES.max(len));
            self.chunks.push(Vec::with_capacity(capacity));
        }
        let Some(chunk) = self.chunks.last_mut() else {
            return;
        };
        chunk.extend_from_slice(&at_ms.to_le_bytes());
        // A log entry is far smaller than 4 GiB.
        chunk.extend_from_slice(&(records.len() as u32).to_le_bytes());
        chunk.extend_from_slice(records);
        self.len += len;
    }

    pub(crate) fn checkpoint_if_full(&mut self, sale: &Sale) {
        if self.len > self.limit {
            *self = Journal::new(sale, self.bytes_max);
        }
    }

    /// Adopts a current image as the checkpoint if one would soon be needed anyway. A short journal declines it, so
    /// that an idle sale is not held in memory twice.
    pub(crate) fn offer_checkpoint(&mut self, image: &Arc<SaleImage>) {
        if self.len > self.limit / 4 {
            *self = Journal::with_checkpoint(Arc::clone(image), self.bytes_max);
        }
    }

    pub fn freeze(&mut self, freeze_state: FreezeState) -> Frozen {
        self.len = 0;
        let chunks = std::mem::take(&mut self.chunks).into_iter();
        Frozen {
            freeze_state,
            checkpoint: Arc::clone(&self.checkpoint),
            journal: chunks.flat_map(|chunk| split(chunk.into())).collect(),
        }
    }
}

fn size_limit(checkpoint_bytes: usize) -> usize {
    (2 * checkpoint_bytes).clamp(LIMIT_MIN, LIMIT_LARGE).max(checkpoint_bytes / 8)
}

fn split(mut entries: Bytes) -> Vec<JournalEntry> {
    let mut journal = Vec::new();
    while entries.len() >= ENTRY_HEADER_LEN {
        let at_ms = entries.get_u64_le();
        let len = entries.get_u32_le() as usize;
        let records = entries.split_to(len.min(entries.len()));
        journal.push(JournalEntry { at_ms, records });
    }
    journal
}

#[cfg(test)]
mod tests {
    use onsale_core::rules::SaleRules;
    use onsale_core::venue::{SectionPlan, Venue};

    use super::*;

    fn sale() -> Sale {
        let venue = Venue { sections: vec![SectionPlan::General { capacity: 10, category: 0 }] };
        Sale::new(&venue, SaleRules::default(), 1, onsale_core::features::Feature::HIGHEST_LEVEL)
            .expect("a valid venue")
    }

    fn freeze_state() -> FreezeState {
        FreezeState { log_index: 1, command: 0, why: String::new() }
    }

    #[test]
    fn entries_round_trip() {
        let mut journal = Journal::new(&sale(), 1 << 20);
        let entries: [(u64, &[u8]); 3] = [(5, b"one"), (5, b""), (9, b"three")];
        for (at_ms, records) in entries {
            journal.add(at_ms, records);
        }
        let restored = journal.freeze(freeze_state()).journal;
        let restored: Vec<(u64, &[u8])> = restored.iter().map(|entry| (entry.at_ms, &entry.records[..])).collect();
        assert_eq!(restored, entries);
        assert!(journal.freeze(freeze_state()).journal.is_empty());
    }

    #[test]
    fn entries_round_trip_across_chunks() {
        let mut journal = Journal::new(&sale(), 1 << 30);
        let lens = [1, CHUNK_BYTES / 2, CHUNK_BYTES / 2, 3 * CHUNK_BYTES, 0, 7];
        let entry = |number: usize| vec![number as u8; lens[number % lens.len()]];
        for number in 0..20 {
            journal.add(number as u64, &entry(number));
        }
        let len: usize = (0..20).map(|number| ENTRY_HEADER_LEN + entry(number).len()).sum();
        assert_eq!(journal.len, len);
        assert!(journal.chunks.len() > 6, "{}", journal.chunks.len());
        let restored = journal.freeze(freeze_state()).journal;
        assert_eq!(restored.len(), 20);
        for (number, JournalEntry { at_ms, records }) in restored.iter().enumerate() {
            assert!(*at_ms == number as u64 && records[..] == entry(number));
        }
    }

    #[test]
    fn full_journal_takes_a_new_checkpoint() {
        let mut sale = sale();
        let mut journal = Journal::new(&sale, 1 << 20);
        journal.add(1, &vec![0; LIMIT_MIN - 2 * ENTRY_HEADER_LEN]);
        journal.checkpoint_if_full(&sale);
        assert_eq!(journal.freeze(freeze_state()).journal.len(), 1, "not full");
        let mut journal = Journal::new(&sale, 1 << 20);
        journal.add(1, &vec![0; LIMIT_MIN]);
        let sweep = onsale_domain::command::Request {
            partner: onsale_core::ids::PartnerId(0),
            channel: onsale_core::ids::ChannelId(0),
            key: onsale_core::ids::IdempotencyKey::NONE,
            hash: 0,
            command: onsale_domain::command::Command::ExpireHolds,
        };
        sale.apply(77, &sweep, &mut Vec::new());
        journal.checkpoint_if_full(&sale);
        let frozen = journal.freeze(freeze_state());
        assert!(frozen.journal.is_empty());
        assert_eq!(frozen.checkpoint.now_ms(), 77);
        assert_eq!(frozen.checkpoint.state().hash(), sale.full_hash());
    }

    #[test]
    fn offered_checkpoint_is_adopted_unless_the_journal_is_short() {
        let sale = sale();
        let mut journal = Journal::new(&sale, 1 << 20);
        let image = Arc::new(sale.image());
        let short = LIMIT_MIN / 4 - ENTRY_HEADER_LEN;
        journal.add(1, &vec![0; short]);
        journal.offer_checkpoint(&image);
        assert!(!Arc::ptr_eq(&journal.checkpoint, &image), "short");
        journal.add(2, b"one");
        journal.offer_checkpoint(&image);
        let frozen = journal.freeze(freeze_state());
        assert!(Arc::ptr_eq(&frozen.checkpoint, &image));
        assert!(frozen.journal.is_empty());
    }

    #[test]
    fn large_sale_keeps_a_journal_shorter_than_its_state() {
        assert_eq!([1, 10, 80].map(|mib| size_limit(mib << 20) >> 20), [2, 4, 10]);
    }

    #[test]
    fn journal_respects_the_configured_limit() {
        let sale = sale();
        let mut journal = Journal::new(&sale, 100);
        journal.add(1, &[0; 100]);
        journal.checkpoint_if_full(&sale);
        assert!(journal.freeze(freeze_state()).journal.is_empty());
    }
}
