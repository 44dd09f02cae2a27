//! Tells the cluster whether an event that this node leads is in an *on-sale*, the rush around its opening or while
//! visitors queue. The automatic repair after a node's loss waits until that is over.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Phase;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::offer;
use tokio::time::{sleep, timeout};

use crate::PlatformAdmin;

const POLL_INTERVAL: Duration = Duration::from_secs(2);
const READ_TIMEOUT: Duration = Duration::from_secs(1);
/// The times after a scheduled opening that belong to its on-sale. A repair that began just before would run into it.
const ON_SALE_MS: RangeInclusive<i64> = -900_000..=1_800_000;

impl PlatformAdmin {
    pub fn report_on_sales(self: Arc<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let cluster = &self.node.parts.cluster;
            while !*self.node.parts.leaving.borrow() {
                // The events are read only while there may be something to repair.
                let map = self.node.map();
                let has_lost_node =
                    map.nodes.keys().any(|it| map.counts_towards_majority(*it) && cluster.is_silent(*it));
                cluster.report_on_sale(has_lost_node && self.leads_on_sale().await);
                sleep(POLL_INTERVAL).await;
            }
        })
    }

    async fn leads_on_sale(&self) -> bool {
        let (map, now_ms) = (self.node.map(), self.node.now_ms());
        for entry in map.sales.values() {
            if !entry.test_mode
                && let Ok(replica) = self.node.leading_replica(SaleId(entry.sale_id))
            {
                let read = replica.read_or_cached(
                    move |sale, _| {
                        let room = sale.room().filter(|it| it.is_open() && !it.is_closed());
                        let has_queue = room.is_some_and(|it| it.visitor_counts().waiting > 0);
                        sale.phase_at(now_ms) != Phase::Closed
                            && is_on_sale(offer::opens_at_ms(sale), has_queue, now_ms)
                    },
                    |_: &ArchiveSummary| Some(false),
                );
                // An event that is too busy to answer should not get more load.
                if matches!(timeout(READ_TIMEOUT, read).await, Ok(Ok(true)) | Err(_)) {
                    return true;
                }
            }
        }
        false
    }
}

fn is_on_sale(opens_at_ms: u64, has_queue: bool, now_ms: u64) -> bool {
    has_queue || ON_SALE_MS.contains(&(now_ms as i64).saturating_sub_unsigned(opens_at_ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn on_sale_surrounds_the_opening_and_lasts_while_visitors_wait() {
        let at_minute = |minute: u64, has_queue| is_on_sale(100 * 60_000, has_queue, minute * 60_000);
        assert_eq!([84, 85, 130, 131].map(|it| at_minute(it, false)), [false, true, true, false]);
        assert!(at_minute(500, true));
    }
}
