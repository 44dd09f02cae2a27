//! Lets operators set up a standby site, switch to it, or take over by force after a site or a majority is lost.
//!
//! A forced takeover may cut off the cluster map and the groups at different points in time, so they are reconciled
//! before it finishes.
//!
//! A *survey* finds a site's most complete copy of each Raft group. An event is *endangered* if those copies lack it,
//! or may lack orders from before the time up to which they are reported complete.

use onsale_actors::moves::RelistFailure;
use onsale_admin::refusals::map_change_failed;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::platform::standby::{ActivateStandby, GetStandby, MakeStandby, RecoverCluster};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{Standby, StandbyGroup, TakenOver};
use onsale_api::timestamp;
use onsale_cluster::SalesStop;
use onsale_cluster::node::{AdminFailure, ForcedTakeover, SiteProgress};
use onsale_core::ids::SaleId;
use onsale_map::AcceptedLoss;

use crate::PlatformAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::make_standby);
    routes.add(PlatformAdmin::get_standby);
    routes.add(PlatformAdmin::take_over);
    routes.add(PlatformAdmin::recover_cluster);
}

impl PlatformAdmin {
    /// Returns why this node must not sell or admit, if it must not.
    pub fn sales_stop(&self) -> Option<SalesStop> {
        self.node.parts.cluster.sales_stop()
    }

    async fn make_standby(&self, _: &Call, MakeStandby { node_id }: MakeStandby) -> Answer<()> {
        self.node.parts.cluster.make_standby(node_id).await.map_err(|failure| self.node.admin_failed(failure))
    }

    async fn get_standby(&self, _: &Call, GetStandby { query }: GetStandby) -> Answer<Standby> {
        Ok(self.standby_view(&self.node.parts.cluster.site_progress(query.site.as_deref()).await))
    }

    /// Makes the standby site active. This is idempotent.
    async fn take_over(&self, _: &Call, ActivateStandby { body }: ActivateStandby) -> Answer<TakenOver> {
        let cluster = &self.node.parts.cluster;
        // Accepting a loss of data makes this a forced takeover instead of a planned one.
        let Some(loss) = body.loss()? else {
            cluster.switch_site(&body.site).await.map_err(|failure| self.node.admin_failed(failure))?;
            return Ok(TakenOver::default());
        };
        let dead_nodes = body.without.iter().copied().collect();
        self.finish_takeover(cluster.force_takeover(&body.site, &loss, &dead_nodes).await).await
    }

    /// Makes the surviving nodes take over by force after a majority was lost for good.
    async fn recover_cluster(&self, _: &Call, RecoverCluster { body: request }: RecoverCluster) -> Answer<TakenOver> {
        if !request.accept_data_loss {
            let reason = "nothing was changed. A recovery loses the orders that only the lost nodes had, and those nodes \
                       can never return with their data. If they are gone for good, pass --accept-data-loss";
            return Err(Problem::bad_request(reason).into());
        }
        let sales = request.lose_events.into_iter().collect();
        let loss = AcceptedLoss { since_ms: 0, sales, is_primary_off: true };
        let lost = request.lost_nodes.into_iter().collect();
        self.finish_takeover(self.node.parts.cluster.recover(&lost, &loss).await).await
    }

    async fn finish_takeover(&self, takeover: Result<Option<ForcedTakeover>, AdminFailure>) -> Answer<TakenOver> {
        let cluster = &self.node.parts.cluster;
        // `None` means that the site is already active.
        let Some(takeover) = takeover.map_err(|failure| self.node.admin_failed(failure))? else {
            return Ok(TakenOver::default());
        };
        // Relisting adds the events that exist in a group but not in the map. This node can do that, because it has a
        // replica of every group until the takeover is finished.
        let mover = &self.node.parts.mover;
        let relisted = mover.relist().await.map_err(|failure| match failure {
            RelistFailure::Map(failure) => map_change_failed(failure),
            RelistFailure::Unread(_) => {
                let reason = format!("the takeover started but did not finish ({failure}). Repeat the command");
                Problem::new(Reason::Conflict, reason).into()
            }
        })?;
        let texts = |sales: Vec<SaleId>| sales.iter().map(SaleId::to_string).collect();
        let report = TakenOver {
            forced_from: Some(Standby { unfinished: false, ..self.standby_view(&takeover.survey) }),
            relisted_events: texts(relisted),
            lost_events: texts(mover.lost().await),
        };
        // Log the report, because the response may get lost and a retry would have nothing to report.
        tracing::warn!(taken = ?report, "this site is taking over by force");
        cluster.finish_takeover(&takeover).await.map_err(|failure| self.node.admin_failed(failure))?;
        Ok(report)
    }

    fn standby_view(&self, survey: &SiteProgress) -> Standby {
        let now_ms = self.node.now_ms();
        let groups = survey.copies.iter().map(|(group, copy)| {
            let until_ms = Some(copy.complete_until_ms).filter(|ms| *ms > 0);
            StandbyGroup {
                group_id: *group,
                node_id: copy.node,
                last_log: copy.last_index,
                complete_until: until_ms.map(format_whole_seconds),
                age_s: until_ms.map(|ms| now_ms.saturating_sub(ms) / 1_000),
            }
        });
        // The site is only as complete as its oldest copy, and not at all (0) if a group is missing.
        let until_ms = survey.copies.values().map(|it| it.complete_until_ms).min();
        let until_ms = until_ms.filter(|_| survey.missing.is_empty()).unwrap_or(0);
        // Round down to the second, like the time that the operator sees.
        let endangered = survey.endangered_sales(until_ms / 1_000 * 1_000).ok();
        Standby {
            site: survey.site.clone(),
            nodes: survey.nodes.clone(),
            silent_nodes: survey.silent.clone(),
            groups: groups.collect(),
            missing_groups: survey.missing.clone(),
            complete_until: format_whole_seconds(until_ms),
            endangered_events: endangered.map(|sales| sales.iter().map(u64::to_string).collect()),
            unfinished: survey.is_unfinished,
        }
    }
}

fn format_whole_seconds(unix_ms: u64) -> String {
    timestamp::format((unix_ms / 1_000 * 1_000) as i64)
}
