//! Deletes the gap files, the old data and the old generations of the backup once they are older than any restore point.
//!
//! They stay while the report has open decisions, because they may have the only copy of an order.

use std::sync::Arc;
use std::time::Duration;

use onsale_admin::type_erased::blocking;
use onsale_backup::service::BackupService;
use onsale_backup::{generations, leftovers};
use onsale_map::ROOT_GROUP;
use tokio::time::sleep;

use super::has_open_decisions;
use crate::PlatformAdmin;

const FIRST_DELAY: Duration = Duration::from_secs(60);
const INTERVAL: Duration = Duration::from_secs(3_600);

impl PlatformAdmin {
    pub(super) async fn delete_leftovers(self: Arc<Self>) {
        sleep(FIRST_DELAY).await;
        while !*self.node.parts.leaving.borrow() {
            let is_settled = {
                let map = self.node.map();
                !map.is_recovering() && map.recovery.as_deref().is_some_and(|it| !has_open_decisions(it))
            };
            if let Some(service) = self.node.backup_service().filter(|_| is_settled && self.node.parts.cluster.ready())
            {
                let (now_ms, prunes_store) = (self.node.confirmed_ms(), self.leads_group(ROOT_GROUP));
                if let Ok(Err(error)) = blocking(move || delete_due(&service, now_ms, prunes_store)).await {
                    tracing::warn!(
                        why = format!("{error:#}"),
                        "cannot delete the data from before the last recovery yet"
                    );
                }
            }
            sleep(INTERVAL).await;
        }
    }
}

fn delete_due(service: &BackupService, now_ms: u64, prunes_store: bool) -> anyhow::Result<()> {
    let location = service.location();
    let keep_days = location.as_ref().map_or(service.config.keep_days, |(_, days)| *days);
    let until_ms = now_ms.saturating_sub(u64::from(keep_days) * 86_400_000);
    for name in leftovers::delete(&service.data_dir, until_ms)? {
        tracing::info!(name, "deleted what a recovery had left in the data directory");
    }
    if prunes_store
        && service.progress().state == "working"
        && let Some(((location, _), own)) = location.zip(service.complete_generation())
    {
        let objects = generations::delete_replaced(&location, &own, until_ms)?;
        if objects > 0 {
            tracing::info!(objects, "deleted the backup from before a recovery");
        }
    }
    Ok(())
}
