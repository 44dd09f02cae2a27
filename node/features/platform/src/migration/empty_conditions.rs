//! Corrects a stored price list in which an empty condition, such as `codes = []`, still matches everybody.

use std::sync::Arc;

use onsale_api::call::Answer;
use onsale_api::price_list;
use onsale_core::features::Feature;
use onsale_core::ids::SaleId;
use onsale_core::orders::PriceList;
use onsale_core::rejection::Phase;
use onsale_domain::command::Command;
use onsale_engine::archive::ArchiveSummary;
use onsale_events::timed_key;
use xxhash_rust::xxh3::xxh3_64;

use crate::PlatformAdmin;

impl PlatformAdmin {
    /// Gives an event the corrected list as a new version. Holds and orders keep their prices.
    pub(super) async fn close_empty_conditions(&self, event_id: SaleId) -> Answer<()> {
        if !Feature::EmptyConditions.is_active_at(self.node.map().log_level()) {
            return Ok(());
        }
        let replica = self.node.replica(event_id)?;
        let _guard = self.node.event_locks.lock(event_id).await;
        let read = replica.read_or_cached(
            |sale, _| sale.price_list().filter(|_| sale.phase() != Phase::Closed),
            |_: &ArchiveSummary| Some(None),
        );
        let Some((version, stored)) = read.await.map_err(|failure| self.node.read_failed(failure))? else {
            return Ok(());
        };
        let hash = xxh3_64(stored.source.as_bytes()) ^ u64::from(version);
        if let Some(list) = self.node.parse(event_id, move || corrected(&stored)).await? {
            // A new leader may not have applied the last change of the list yet.
            let latest = self.node.query(event_id, |sale, _| sale.price_list().map(|(version, _)| version));
            if latest.await? == Some(version) {
                let key = timed_key(self.node.confirmed_ms(), hash);
                self.node.command(event_id, key, Command::SetPrices(Arc::new(list))).await?;
            }
        }
        Ok(())
    }
}

/// Returns the corrected list, if it differs. Only the conditions are taken from the file, because an earlier release
/// may have read the rest differently.
pub(super) fn corrected(stored: &PriceList) -> Option<PriceList> {
    if !onsale_prices::PriceList::has_empty_condition(&stored.source) {
        return None;
    }
    let (fresh, mut list) = (price_list::read_stored(&stored.source).ok()?.list, stored.list.clone());
    for (limits, fresh) in list.limits.iter_mut().zip(&fresh.limits) {
        limits.audience.uses_per_code = fresh.audience.uses_per_code;
        limits.budget = fresh.budget.filter(|budget| *budget == 0).or(limits.budget);
    }
    for (at, (kind, fresh_kind)) in list.types.iter_mut().zip(&fresh.types).enumerate() {
        kind.audience.uses_per_code = fresh_kind.audience.uses_per_code;
        if fresh.prices.iter().all(|row| row[at].is_none()) {
            list.prices.iter_mut().for_each(|row| row[at] = None);
        }
    }
    if fresh.fees.len() < list.fees.len() {
        list.fees = fresh.fees;
    }
    (list != stored.list).then(|| PriceList { list, source: stored.source.clone() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_slot_gives_no_discount_any_more() {
        let source = "currency = 'EUR'\nzone = 'UTC'\nprices.A = 5\ntype.id = 'adult'
            rule = { id = 'x', kind = 'percent', off = 9, slot = {} }";
        let earlier = price_list::read(&source.replace("{}", "{ from = '00:00' }")).unwrap().list;
        let list = corrected(&PriceList { list: earlier, source: source.into() }).unwrap().list;
        assert_eq!(list.limits[0].budget, Some(0));
    }

    #[test]
    fn stored_list_is_corrected_once() {
        let source = "currency = 'EUR'\nprices.A = 5
            type = [{ id = 'adult' }, { id = 'staff', members = [] }, { id = 'guest', codes = [] }]
            fee = [{ name = 'a', amount = 1, types = [] }, { name = 'b', amount = 2 }]
            rule = [{ id = 'x', kind = 'percent', off = 9, codes = [] }, { id = 'y', kind = 'set', price = 0, types = [] }]";
        // Earlier releases read an empty condition like an omitted one.
        let omitted = ["members", "codes", "types"]
            .iter()
            .fold(source.to_owned(), |text, key| text.replace(&format!(", {key} = []"), ""));
        let stored = PriceList { list: price_list::read(&omitted).unwrap().list, source: source.into() };
        let list = corrected(&stored).unwrap();
        assert_eq!(list.list, price_list::read(source).unwrap().list);
        assert_eq!(corrected(&list), None);
    }
}
