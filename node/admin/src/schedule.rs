//! Copies each event's start from the cluster map into its sale's log.
//!
//! Creating or changing an event does this before it answers. A background task covers events from before log level 3,
//! restored events, and changes that were interrupted.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use cluster::level::Level;
use cluster::map::SaleState;
use domain::command::Service;
use domain::ids::IdempotencyKey;
use domain::schedule::Schedule;
use onsale_api::operation::Answer;
use onsale_engine::archive::ArchiveNote;
use tokio::time::{sleep, timeout};

use crate::Admin;

const LEVEL: Level = 3;
/// The time between two rounds while the map changes, and while it does not.
const PAUSE_MIN: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(5);

impl Admin {
    /// Gives the sale the start that the map has. The caller keeps that start from changing meanwhile.
    pub(crate) async fn sync_schedule(&self, event_id: u64) -> Answer<()> {
        if self.must_have_reached(LEVEL).is_ok()
            && let Some(schedule) = self.missing_schedule(event_id).await?
        {
            self.serve(
                event_id,
                IdempotencyKey(0),
                Service::SetSchedule { schedule },
            )
            .await?;
        }
        Ok(())
    }

    /// Returns the map's schedule if the sale has a different one. It does not load an archived sale.
    async fn missing_schedule(&self, event_id: u64) -> Answer<Option<Schedule>> {
        let listed = u64::try_from(self.entry(event_id)?.starts_at_ms);
        let starts_at_ms = listed.ok().filter(|at_ms| *at_ms > 0);
        let replica = self.replica(event_id)?;
        let known = replica.read_or_note(
            |sale, _| sale.event_starts_ms(),
            |note: &ArchiveNote| Some(note.starts_ms),
        );
        let known = known.await.map_err(|failure| self.read_failed(failure))?;
        Ok((known != starts_at_ms).then_some(Schedule { starts_at_ms }))
    }

    /// Keeps the sales that this node leads in step with the map. A failure is retried in the next round.
    pub async fn keep_schedules(self: Arc<Self>) {
        let cluster = &self.parts.cluster;
        let (mut version, mut synced) = (cluster.map_version(), BTreeSet::new());
        loop {
            sleep(PAUSE_MIN).await;
            let before = std::mem::take(&mut synced);
            if cluster.ready() && self.must_have_reached(LEVEL).is_ok() {
                for event @ (event_id, _) in self.led_starts() {
                    if before.contains(&event) || self.repair_schedule(event_id).await.is_ok() {
                        synced.insert(event);
                    }
                }
            }
            if let Ok(Err(_stopped)) = timeout(PAUSE_MAX, version.changed()).await {
                return;
            }
        }
    }

    fn led_starts(&self) -> Vec<(u64, i64)> {
        let cluster = &self.parts.cluster;
        let map = cluster.map();
        let led = map.sales.values().filter(|entry| {
            entry.state != SaleState::Reserved
                && cluster.leader(entry.group) == Some(cluster.node_id())
        });
        led.map(|entry| (entry.sale_id, entry.starts_at_ms))
            .collect()
    }

    async fn repair_schedule(&self, event_id: u64) -> Answer<()> {
        if self.missing_schedule(event_id).await?.is_some() {
            let _turn = self.editing.lock(event_id).await;
            self.sync_schedule(event_id).await?;
        }
        Ok(())
    }
}
