//! Keeps the seats of those who get a season ticket while the next season's renewals are open, and invites them.
//!
//! Other holders' offers are not touched, so a seat that staff have unblocked stays so.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_admin::LocalNode;
use onsale_api::call::Answer;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::packages::seasons::queries::{GetOverview, GetRenewal, ListHolders};
use onsale_domain::packages::seasons::renewal::Period;
use onsale_map::{Map, ROOT_GROUP, SaleState};
use tokio::time::sleep;

use super::{drop_unavailable, find_holders, invite, keep_seats};
use crate::BoxOfficeAdmin;
use crate::seasons::{event_ids, events_to_sell};

const INTERVAL: Duration = Duration::from_secs(3);

/// What is known of the holders of one renewal period. A new leader of the root group reads them again.
#[derive(Default)]
struct KnownHolders {
    secret: u128,
    /// Where the last page of each old event's orders starts.
    last_pages: BTreeMap<SaleId, u32>,
    seen: BTreeSet<OrderId>,
    without_offer: BTreeSet<OrderId>,
}

impl BoxOfficeAdmin {
    /// Offers renewals to late holders, while this node leads the root group.
    pub fn run_late_renewals(self: Arc<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let mut by_season = BTreeMap::<SaleId, KnownHolders>::new();
            loop {
                sleep(INTERVAL).await;
                let (cluster, mut earlier) = (&self.node.parts.cluster, std::mem::take(&mut by_season));
                if !cluster.ready() || cluster.leader(ROOT_GROUP) != Some(cluster.node_id()) {
                    continue;
                }
                let seasons = coming_seasons(&self.node.map(), self.node.confirmed_ms());
                for events in seasons {
                    let holders = by_season.entry(events[0]).or_insert(earlier.remove(&events[0]).unwrap_or_default());
                    // A failure is retried in the next round.
                    let _ = Box::pin(holders.update(&self.node, &events)).await;
                }
            }
        })
    }
}

/// Returns the future events of each season that has several, the last one first.
fn coming_seasons(map: &Map, now_ms: u64) -> Vec<Vec<SaleId>> {
    let mut seasons = BTreeMap::<_, BTreeSet<(i64, SaleId)>>::new();
    for event in map.sales.values() {
        if !event.details.season.is_empty() && event.state == SaleState::Opened && event.starts_at_ms > now_ms as i64 {
            let season = (&event.organiser, event.test_mode, &event.details.season);
            seasons.entry(season).or_default().insert((event.starts_at_ms, SaleId(event.sale_id)));
        }
    }
    let seasons = seasons.into_values().filter(|events| events.len() > 1);
    seasons.map(|events| events.into_iter().rev().map(|(_, id)| id).collect()).collect()
}

/// Returns an event that is not over and its renewal period, if that is open.
async fn open_period(node: &LocalNode, events: &[SaleId]) -> Answer<Option<(SaleId, Period)>> {
    for &id in events {
        let overview = node.event_query(id, GetOverview).await?;
        if !overview.is_over {
            return Ok((node.now_ms() < overview.renewal.until_ms).then_some((id, overview.renewal)));
        }
    }
    Ok(None)
}

impl KnownHolders {
    async fn update(&mut self, node: &LocalNode, events: &[SaleId]) -> Answer<()> {
        let Some((event_id, period)) = open_period(node, events).await? else {
            *self = KnownHolders::default();
            return Ok(());
        };
        if self.secret != period.secret {
            *self = KnownHolders { secret: period.secret, ..KnownHolders::default() };
        }
        let old_ids = event_ids(node, event_id, &period.previous)?;
        for &old_id in &old_ids {
            // A new season ticket appears in the future events, and an imported one in the last.
            if old_ids.last() == Some(&old_id) || node.event_entry(old_id)?.starts_at_ms > node.now_ms() as i64 {
                self.read_new_holders(node, old_id, event_id, &period).await?;
            }
        }
        if !self.without_offer.is_empty() && offer(node, event_id, period, &old_ids, &self.without_offer).await? {
            self.without_offer.clear();
        }
        Ok(())
    }

    async fn read_new_holders(
        &mut self,
        node: &LocalNode,
        old_id: SaleId,
        new_id: SaleId,
        period: &Period,
    ) -> Answer<()> {
        let mut next = Some(self.last_pages.get(&old_id).copied().unwrap_or_default());
        while let Some(from) = next {
            self.last_pages.insert(old_id, from);
            let (page, after) = node.event_query(old_id, ListHolders { from }).await?;
            next = after;
            for holder in page {
                let order = holder.offer.order;
                if holder.offer.places.is_empty() || self.seen.contains(&order) {
                    continue;
                }
                // The highest version of a code is valid however often the address was corrected.
                let code = period.code_after(order, u16::MAX.into());
                if node.try_event_query(new_id, GetRenewal { code }).await? == Err(Rejection::UnknownOrder) {
                    self.without_offer.insert(order);
                }
                self.seen.insert(order);
            }
        }
        Ok(())
    }
}

/// Returns false if the events disagree about the period, as they do while staff are changing it.
async fn offer(
    node: &LocalNode,
    event_id: SaleId,
    period: Period,
    old_ids: &[SaleId],
    orders: &BTreeSet<OrderId>,
) -> Answer<bool> {
    let (new_ids, overviews): (Vec<_>, Vec<_>) = events_to_sell(node, event_id).await?.into_iter().unzip();
    if overviews.iter().any(|it| it.renewal != period) {
        return Ok(false);
    }
    let (mut holders, _) = find_holders(node, old_ids, new_ids[0]).await?;
    holders.retain(|it| orders.contains(&it.offer.order));
    drop_unavailable(node, &new_ids, &mut holders).await?;
    holders.retain(|it| !it.offer.places.is_empty());
    if holders.is_empty() {
        return Ok(true);
    }
    for &id in &new_ids {
        // The command also sets the deadline, so it must not undo a change that staff have made meanwhile.
        if node.event_query(id, GetOverview).await?.renewal != period {
            return Ok(false);
        }
        keep_seats(node, id, &period, holders.iter().map(|it| it.offer.clone()).collect()).await?;
    }
    invite(node, period, &new_ids, old_ids, &holders).await?;
    Ok(true)
}
