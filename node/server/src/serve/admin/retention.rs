//! Has the sales that this node leads erase personal data whose retention has ended.
//!
//! It is no duty of the sale's actor, because only the cluster map knows when every event starts.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use domain::Sale;
use domain::command::Service;
use domain::ids::IdempotencyKey;

use super::Admin;
use crate::http::api::{Answer, Refusal};
use crate::resting::Noted;

/// The commands for one event in one round. The next round goes on.
const PIECES_MAX: usize = 200;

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

    fn are_due(&self, starts_at_ms: u64, now_ms: u64) -> bool {
        let ends_ms = self.ends_ms.max(starts_at_ms);
        let mut firsts = self.firsts.iter();
        firsts.any(|(keep_ms, at_ms)| ends_ms.max(*at_ms).saturating_add(*keep_ms) <= now_ms)
    }
}

impl Admin {
    pub async fn keep_retention(self: Arc<Self>) {
        let every = Duration::from_secs(self.parts.config.privacy.retention_every_s.into());
        loop {
            tokio::time::sleep(every).await;
            for sale in self.parts.place.sales.all() {
                let event_id = sale.id().0;
                let leads = self.parts.cluster.ready() && self.leading_replica(event_id).is_ok();
                if leads && let Err(Refusal::Problem(problem)) = self.expire(event_id).await {
                    let why = problem.detail;
                    tracing::warn!(
                        event_id,
                        why,
                        "the retention of personal data is not kept yet"
                    );
                }
            }
        }
    }

    async fn expire(&self, event_id: u64) -> Answer<()> {
        for _ in 0..PIECES_MAX {
            let starts_at_ms = self.entry(event_id)?.starts_at_ms.try_into().unwrap_or(0);
            let replica = self.leading_replica(event_id)?;
            let is_due = move |sale: &Sale, now_ms| {
                let ends_ms = sale.ends_ms(starts_at_ms);
                sale.vault().overdue(ends_ms, now_ms).next().is_some()
            };
            // The note can only say no: the sale's own time decides.
            let now_ms = self.now_ms();
            let noted = move |noted: &Noted| {
                (!noted.expiries.are_due(starts_at_ms, now_ms)).then_some(false)
            };
            let is_due = replica.read_or_note(is_due, noted).await;
            if !is_due.map_err(|failure| self.read_failed(failure))? {
                break;
            }
            let expire = Service::ExpireEnvelopes { starts_at_ms };
            self.serve(event_id, IdempotencyKey(0), expire).await?;
        }
        Ok(())
    }
}
