//! Tracks when an archived event's personal data expires.

use std::collections::BTreeMap;

use domain::Sale;

/// Determines when a sale's earliest personal data expires, even if the event is rescheduled in the cluster map.
pub struct Expiries {
    ends_ms: u64,
    /// Maps each retention period to the creation time of its oldest envelope (an encrypted personal record).
    oldest: BTreeMap<u64, u64>,
}

impl Expiries {
    pub fn of(sale: &Sale) -> Expiries {
        let (vault, mut oldest) = (sale.vault(), BTreeMap::new());
        for envelope in vault
            .overdue(0, u64::MAX)
            .filter_map(|number| vault.get(number))
        {
            let oldest_ms = oldest
                .entry(vault.until_ms(envelope, 0) - envelope.at_ms)
                .or_insert(envelope.at_ms);
            *oldest_ms = envelope.at_ms.min(*oldest_ms);
        }
        Expiries {
            ends_ms: sale.ends_ms(0),
            oldest,
        }
    }

    pub fn are_due(&self, starts_at_ms: u64, now_ms: u64) -> bool {
        let ends_ms = self.ends_ms.max(starts_at_ms);
        let mut oldest = self.oldest.iter();
        oldest.any(|(retention_ms, at_ms)| {
            ends_ms.max(*at_ms).saturating_add(*retention_ms) <= now_ms
        })
    }
}
