//! The second site for operators. After a forced takeover the map and the groups may have been cut at different moments:
//! they are compared here before it ends.

use actors::sale::ReadFailure;
use cluster::map::SaleState;
use cluster::node::Survey;
use domain::ids::SaleId;
use domain::rejection::Phase;
use proto::log::v1::map_change::Change;
use proto::log::v1::{self as log, ReserveSale, SetSaleState};

use super::Admin;
use super::refusals::map_failed;
use crate::http::api::Answer;
use crate::http::timestamp;
use crate::http::views::{Standby, StandbyGroup, TakenOver};

impl Admin {
    pub async fn stand_by(&self, node_id: u64) -> Answer<()> {
        let made = self.parts.cluster.stand_by(node_id).await;
        made.map_err(|failure| self.admin_failed(failure))
    }

    pub async fn read_standby(&self, site: Option<&str>) -> Standby {
        self.standby_view(&self.parts.cluster.survey(site).await)
    }

    pub async fn switch_site(&self, site: &str) -> Answer<TakenOver> {
        let switched = self.parts.cluster.switch_site(site).await;
        switched.map_err(|failure| self.admin_failed(failure))?;
        Ok(TakenOver::default())
    }

    pub async fn seize(&self, site: &str, since_ms: u64, without: &[u64]) -> Answer<TakenOver> {
        let (cluster, without) = (&self.parts.cluster, without.iter().copied().collect());
        let seized = cluster.seize(site, since_ms, &without).await;
        let Some(seized) = seized.map_err(|failure| self.admin_failed(failure))? else {
            return Ok(TakenOver::default());
        };
        // Until the takeover is finished this node has a replica of every group.
        let taken = TakenOver {
            forced_from: Some(Standby {
                unfinished: false,
                ..self.standby_view(&seized.survey)
            }),
            relisted_events: self.relist().await?,
            lost_events: self.lost_events().await,
        };
        // The answer may get lost, and a repetition has nothing to report.
        tracing::warn!(?taken, "this site takes over by force");
        let finished = cluster.finish_seizure(&seized).await;
        finished.map_err(|failure| self.admin_failed(failure))?;
        Ok(taken)
    }

    /// Brings the map up to the sales that the groups have. Returns the ids of those that it lacked.
    async fn relist(&self) -> Answer<Vec<String>> {
        let cluster = &self.parts.cluster;
        let mut relisted = Vec::new();
        for sale in self.parts.place.sales.all() {
            let sale_id = sale.id().0;
            let listed = cluster.map().sales.get(&sale_id).map(|entry| entry.state);
            if listed.is_some_and(|state| state != SaleState::Reserved) {
                continue;
            }
            let read = sale
                .read_now(|sale, _| (sale.phase(), sale.rules().test_mode))
                .await;
            let (phase, test_mode) = match read {
                Ok(read) => read,
                // Only a command freezes a sale, and repeating the takeover would not thaw it.
                Err(ReadFailure::Frozen) => (Phase::Paused, false),
                Err(failure) => return Err(self.read_failed(failure)),
            };
            if listed.is_none() {
                let reserve = Change::ReserveSale(ReserveSale {
                    sale_id,
                    group_id: sale.group(),
                    name: format!("Event {sale_id}"),
                    test_mode,
                    ..ReserveSale::default()
                });
                cluster.change_map(reserve).await.map_err(map_failed)?;
                tracing::warn!(sale_id, "an event that the map had lost is listed again");
                relisted.push(sale_id.to_string());
            }
            // Only a sale whose creation was finished can have gone on sale.
            if phase != Phase::Announced {
                let state = log::SaleState::Opened.into();
                let opened = Change::SetSaleState(SetSaleState { sale_id, state });
                cluster.change_map(opened).await.map_err(map_failed)?;
            }
        }
        Ok(relisted)
    }

    /// An event that is fenced, or whole in another group than the map names, is not lost: the groups' leaders mend that.
    async fn lost_events(&self) -> Vec<String> {
        let (map, sales) = (self.parts.cluster.map(), &self.parts.place.sales);
        let mut lost = Vec::new();
        for entry in map.sales.values() {
            let sale = SaleId(entry.sale_id);
            if entry.state == SaleState::Opened && !sales.has_whole_copy(sale).await {
                lost.push(entry.sale_id.to_string());
            }
        }
        lost
    }

    fn standby_view(&self, survey: &Survey) -> Standby {
        let now_ms = self.parts.components.wall.now_ms();
        let groups = survey.copies.iter().map(|(group, copy)| {
            let until_ms = Some(copy.complete_until_ms).filter(|ms| *ms > 0);
            StandbyGroup {
                group_id: *group,
                node_id: copy.node,
                last_log: copy.last_index,
                complete_until: until_ms.map(second),
                age_s: until_ms.map(|ms| now_ms.saturating_sub(ms) / 1_000),
            }
        });
        let until_ms = survey
            .copies
            .values()
            .map(|copy| copy.complete_until_ms)
            .min();
        Standby {
            site: survey.site.clone(),
            nodes: survey.nodes.clone(),
            silent_nodes: survey.silent.clone(),
            groups: groups.collect(),
            missing_groups: survey.missing.clone(),
            complete_until: second(until_ms.filter(|_| survey.missing.is_empty()).unwrap_or(0)),
            unfinished: survey.is_unfinished,
        }
    }
}

/// Shows the beginning of a moment's second.
fn second(unix_ms: u64) -> String {
    timestamp::show((unix_ms / 1_000 * 1_000) as i64)
}
