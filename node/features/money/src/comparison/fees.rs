//! Reads the actual Stripe Connect fees of the payments from before an account's first comparison. The ledger has only
//! computed ones. Nothing else about those payments changes, because staff may have settled their differences by hand.

use std::collections::BTreeSet;

use onsale_core::ids::SaleId;
use onsale_engine::providers::Provider;
use onsale_log::v1::ProviderComparison;

use super::repair::{Scope, created_at_ms};
use super::state::{DAY_MS, Findings, LIST_DAYS};
use super::{detail, state};
use crate::MoneyAdmin;

impl MoneyAdmin {
    /// Reads each day once, from the creation of the account's oldest event.
    pub(super) async fn read_earlier_fees(
        &self,
        provider: &Provider,
        comparison: &ProviderComparison,
    ) -> Result<(), String> {
        let (mut from_ms, end_ms) = (comparison.fees_read_until_ms, comparison.created_at_ms);
        if from_ms >= end_ms || provider.live_account().and_then(|it| it.connect()).is_none() {
            return Ok(());
        }
        from_ms =
            from_ms.max(self.oldest_event_ms(provider)).max(end_ms.saturating_sub(LIST_DAYS * DAY_MS)).min(end_ms);
        while !*self.node.parts.leaving.borrow() {
            let mut found = Findings::default();
            if from_ms < end_ms {
                let changes = self.read_changes(provider, from_ms / 1_000).await?;
                found = self.repair(provider, changes.payments, &Scope::Fees).await?;
                from_ms = if changes.is_latest { end_ms } else { changes.until_s * 1_000 };
            }
            let store = self.update_comparison(provider.name.as_str(), |it, _| {
                state::replace(it, &BTreeSet::new(), &found);
                it.fees_read_until_ms = from_ms;
            });
            store.await.map_err(detail)?;
            if from_ms >= end_ms {
                break;
            }
        }
        Ok(())
    }

    /// Returns `u64::MAX` if the account serves no event.
    fn oldest_event_ms(&self, provider: &Provider) -> u64 {
        let map = self.node.map();
        let served = map.sales.keys().map(|id| SaleId(*id)).filter(|id| self.node.providers().serves(provider, *id));
        served.map(created_at_ms).min().unwrap_or(u64::MAX)
    }
}
