//! When an archived event's personal data expires.

use std::collections::BTreeMap;

use domain::Sale;

/// When the first personal data of a sale is overdue, whatever start the cluster map will have for it.
pub struct Expiries {
    ends_ms: u64,
    /// By the time for which envelopes are kept: when the first of them came.
    firsts: BTreeMap<u64, u64>,
}

impl Expiries {
    pub fn of(sale: &Sale) -> Expiries {
        let (vault, mut firsts) = (sale.vault(), BTreeMap::new());
        for kept in vault
            .overdue(0, u64::MAX)
            .filter_map(|number| vault.get(number))
        {
            let first = firsts
                .entry(vault.until_ms(kept, 0) - kept.at_ms)
                .or_insert(kept.at_ms);
            *first = kept.at_ms.min(*first);
        }
        Expiries {
            ends_ms: sale.ends_ms(0),
            firsts,
        }
    }

    pub fn are_due(&self, starts_at_ms: u64, now_ms: u64) -> bool {
        let ends_ms = self.ends_ms.max(starts_at_ms);
        let mut firsts = self.firsts.iter();
        firsts.any(|(keep_ms, at_ms)| ends_ms.max(*at_ms).saturating_add(*keep_ms) <= now_ms)
    }
}
