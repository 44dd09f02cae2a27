//! Brings each sale into step with its date in the cluster map, which decided it below log level 4.
//!
//! This also finishes what was interrupted before an upgrade. It leaves alone an event that owns its date.

use std::sync::Arc;
use std::time::Duration;

use onsale_admin::commands::step;
use onsale_api::call::Answer;
use onsale_core::ids::SaleId;
use onsale_domain::command::{Command, Service};
use onsale_domain::event::directory::RuleSlots;
use onsale_domain::event::schedule::Schedule;
use onsale_engine::archive::ArchiveSummary;
use onsale_events::schedule::schedule_of;
use onsale_events::timed_key;
use onsale_map::{GroupId, SaleState};
use prost::Message as _;
use tokio::time::{sleep, timeout};
use xxhash_rust::xxh3::xxh3_64;

use crate::PlatformAdmin;

/// The time between two rounds: the minimum while the map changes, and the maximum while it does not.
const PAUSE_MIN: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// A round reads all events, so a node that leads many waits longer.
const PAUSE_PER_EVENT: Duration = Duration::from_millis(1);

impl PlatformAdmin {
    /// Adjusts the prices and the policy to the start time in the map. Call this before `sync_schedule`, which marks
    /// the work as done.
    pub(crate) async fn sync_files(&self, event_id: SaleId) -> Answer<()> {
        let entry = self.node.event_entry(event_id)?;
        // Each attempt compares states afresh, so it needs its own idempotency key.
        let hash = xxh3_64(&entry.to_describe_change().encode_to_vec());
        let key = timed_key(self.node.confirmed_ms(), hash);
        if let Some((stored, slots)) = self.events.price_slots(event_id, entry.starts_at_ms).await? {
            let list = Arc::new(RuleSlots::apply(&slots, &stored));
            if list.list != stored.list {
                self.node.command(event_id, key, Command::SetPrices(list)).await?;
            }
        }
        let latest = self.node.query(event_id, |sale, _| sale.after_sale_header().policies.last().cloned());
        if let Some((_, stored)) = latest.await? {
            let policy = self.events.policy_for(&entry, &stored).await?;
            if policy != stored {
                let options = self.node.query(event_id, |sale, _| sale.options().clone());
                let command = Service::for_policy(policy, options.await?);
                self.node.run_service(event_id, step(key, 2), command).await?;
            }
        }
        Ok(())
    }

    /// Keeps the sales that this node leads in step with the map. A failure is retried in the next round.
    pub(super) async fn run_schedule_sync(self: Arc<Self>) {
        let cluster = &self.node.parts.cluster;
        let mut version = cluster.map_version();
        // `synced` has the schedule last given to each sale, sorted by ID. `complete_for` is the map version and the
        // led groups of the last round in which every sale was synced. No work is needed until those change.
        let (mut synced, mut complete_for) = (Vec::<(SaleId, Schedule)>::new(), None);
        loop {
            sleep((PAUSE_PER_EVENT * synced.len() as u32).clamp(PAUSE_MIN, PAUSE_MAX)).await;
            let current = (cluster.map().version, self.scheduled_groups());
            if complete_for.as_ref() != Some(&current) {
                let (_, groups) = &current;
                let (before, wanted) = (std::mem::take(&mut synced), self.schedules_in(groups));
                complete_for = Some(current);
                for (event_id, schedule) in wanted {
                    let position = before.binary_search_by_key(&event_id, |(id, _)| *id);
                    let is_unchanged = position.is_ok_and(|at| before[at] == (event_id, schedule));
                    if is_unchanged || self.repair_schedule(event_id).await.is_ok() {
                        synced.push((event_id, schedule));
                    } else {
                        complete_for = None;
                    }
                }
            }
            if let Ok(Err(_stopped)) = timeout(PAUSE_MAX, version.changed()).await {
                return;
            }
        }
    }

    /// Returns the groups that this node leads, or none while it cannot set schedules.
    fn scheduled_groups(&self) -> Vec<GroupId> {
        let is_ready = self.node.parts.cluster.ready();
        self.node.map().groups.keys().copied().filter(|group| is_ready && self.leads_group(*group)).collect()
    }

    fn schedules_in(&self, groups: &[GroupId]) -> Vec<(SaleId, Schedule)> {
        let map = self.node.map();
        let entries =
            map.sales.values().filter(|entry| entry.state != SaleState::Reserved && groups.contains(&entry.group));
        entries.map(|entry| (SaleId(entry.sale_id), schedule_of(entry))).collect()
    }

    /// Returns the sale's schedule and that of the map, unless the map must not be copied.
    async fn schedules_to_sync(&self, event_id: SaleId) -> Answer<Option<(Option<Schedule>, Schedule)>> {
        let (replica, version) = (self.node.replica(event_id)?, self.node.event_entry(event_id)?.details.version);
        let is_owner = replica.read_or_cached(
            |sale, _| sale.extensions().directory_entry.is_some(),
            move |_: &ArchiveSummary| Some(version > 0),
        );
        if is_owner.await.map_err(|failure| self.node.read_failed(failure))? {
            return Ok(None);
        }
        let stored = self.events.stored_schedule(event_id).await?;
        let wanted = schedule_of(&self.node.event_entry(event_id)?);
        // `moves` counts the announced changes of date or venue. If the sale has more than the map, this node is a new
        // leader whose map is behind, and copying it would undo a change.
        Ok((wanted.moves >= stored.unwrap_or_default().moves).then_some((stored, wanted)))
    }

    /// Returns whether this node's replica needs no schedule from the map.
    pub(super) async fn has_schedule(&self, event_id: SaleId) -> Answer<bool> {
        Ok(self.schedules_to_sync(event_id).await?.is_none_or(|(stored, wanted)| stored == Some(wanted)))
    }

    pub(super) async fn repair_schedule(&self, event_id: SaleId) -> Answer<()> {
        let _guard = self.node.event_locks.lock(event_id).await;
        let Some((stored, wanted)) = self.schedules_to_sync(event_id).await? else { return Ok(()) };
        if wanted.moves > stored.unwrap_or_default().moves {
            self.sync_files(event_id).await?;
        }
        self.events.sync_schedule(event_id).await?;
        self.events.sync_test_mode(event_id).await?;
        self.events.sync_zone(event_id).await.map(drop)
    }
}
