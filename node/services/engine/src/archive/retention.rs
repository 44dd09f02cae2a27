//! Tracks when an archived event's personal data expires.

use std::collections::BTreeMap;

use onsale_core::stored::Stored;
use onsale_domain::Sale;
use onsale_domain::customers::privacy::TextTerm;

/// Determines when a sale's earliest personal data expires, even if the event is rescheduled in the cluster map.
pub struct Expiries {
    ends_ms: u64,
    /// Maps each retention period to the earliest time from which it counts for an envelope (an encrypted personal
    /// record).
    oldest: BTreeMap<u64, u64>,
    /// The free texts that expire first.
    texts: Vec<TextTerm>,
}

impl Expiries {
    pub fn of(sale: &Sale) -> Expiries {
        let (vault, retention, mut oldest) = (sale.vault(), sale.retention(0), BTreeMap::new());
        // Every envelope is overdue at `u64::MAX`. With an event end of 0, `retained_until_ms` is an envelope's
        // creation time plus its retention period.
        for envelope in vault.overdue(0, u64::MAX).filter_map(|number| vault.get(number)) {
            let from_ms = retention.starts_ms(envelope);
            let oldest_ms = oldest.entry(vault.retained_until_ms(envelope, 0) - envelope.at_ms).or_insert(from_ms);
            *oldest_ms = from_ms.min(*oldest_ms);
        }
        // A text without a time of its own may never expire, and must not hide the others.
        let kind = |it: &TextTerm| (it.keep_ms, it.at_ms == 0);
        let mut texts = Vec::from_iter(sale.text_terms());
        texts.sort_unstable_by_key(|it| (kind(it), it.at_ms));
        texts.dedup_by_key(|it| kind(it));
        texts.shrink_to_fit();
        Expiries { ends_ms: retention.earliest_ms, oldest, texts }
    }

    pub fn has_overdue_texts(&self, starts_at_ms: u64, now_ms: u64) -> bool {
        self.texts.iter().any(|it| it.is_due(self.ends_ms.max(starts_at_ms), now_ms))
    }

    /// Returns whether any envelope has expired. Retention runs from the event's end, or from the envelope's creation
    /// if that is later.
    pub fn are_due(&self, starts_at_ms: u64, now_ms: u64) -> bool {
        let ends_ms = self.ends_ms.max(starts_at_ms);
        self.oldest.iter().any(|(retention_ms, at_ms)| ends_ms.max(*at_ms).saturating_add(*retention_ms) <= now_ms)
    }
}

impl Stored for Expiries {
    fn put(&self, out: &mut Vec<u8>) {
        self.ends_ms.put(out);
        self.oldest.put(out);
        Vec::from_iter(self.texts.iter().map(|it| (it.at_ms, it.keep_ms))).put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Expiries> {
        let term = |(at_ms, keep_ms)| TextTerm { at_ms, keep_ms };
        Some(Expiries {
            ends_ms: Stored::take(bytes)?,
            oldest: Stored::take(bytes)?,
            texts: Vec::<(u64, u64)>::take(bytes)?.into_iter().map(term).collect(),
        })
    }
}
