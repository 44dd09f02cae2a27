//! Keeps each sale in step with the cluster map: its times, the prices and entry rules that depend on them, and the
//! notices of a new date or venue. In the other direction, the map learns the time zone of the sale's files.
//!
//! Creating or changing an event does this before it answers. A background task covers events that were created before
//! sales stored a schedule, restored events, and changes that were interrupted.
//!
//! A sale's *files* are its price list and policy.

use std::sync::Arc;
use std::time::Duration;

use cluster::map::{SaleEntry, SaleState};
use cluster::types::GroupId;
use domain::Feature;
use domain::command::Service;
use domain::ids::IdempotencyKey;
use domain::policy::Policy;
use domain::schedule::Schedule;
use onsale_api::operation::Answer;
use onsale_api::time_zone::Zone;
use onsale_api::timestamp;
use onsale_engine::archive::ArchiveSummary;
use prost::Message as _;
use tokio::time::{sleep, timeout};
use xxhash_rust::xxh3::xxh3_64;

use crate::Admin;
use crate::commands::step;

/// The time between two rounds: the minimum while the map changes, and the maximum while it does not.
const PAUSE_MIN: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// A round reads all events, so a node that leads many waits longer.
const PAUSE_PER_EVENT: Duration = Duration::from_millis(1);

fn schedule_of(entry: &SaleEntry) -> Schedule {
    let time = |at_ms: i64| u64::try_from(at_ms).ok().filter(|at_ms| *at_ms > 0);
    let last_move = entry.details.last_move.as_ref();
    let is_open_ended = entry.details.open_ended && entry.starts_at_ms > 0;
    Schedule {
        starts_at_ms: time(entry.starts_at_ms),
        ends_at_ms: time(entry.details.ends_at_ms).or(is_open_ended.then_some(Schedule::NO_END)),
        sale_opens_at_ms: time(entry.details.sale_opens_at_ms),
        sale_closes_at_ms: time(entry.details.sale_closes_at_ms),
        moves: last_move.map_or(0, |last| last.number),
        refund_until_ms: last_move.map_or(0, |last| last.refund_until_ms),
    }
}

impl Admin {
    /// Copies the schedule from the map to the sale. The caller must prevent concurrent changes to it.
    pub(crate) async fn sync_schedule(&self, event_id: u64) -> Answer<()> {
        let schedule = schedule_of(&self.event_entry(event_id)?);
        if self.has_feature(Feature::Schedules)
            && self.stored_schedule(event_id).await? != Some(schedule)
        {
            let set = Service::SetSchedule { schedule };
            self.run_service(event_id, IdempotencyKey(0), set).await?;
        }
        Ok(())
    }

    /// Reads the sale's schedule without loading an archived sale.
    async fn stored_schedule(&self, event_id: u64) -> Answer<Option<Schedule>> {
        let replica = self.replica(event_id)?;
        let stored = replica.read_or_cached(
            |sale, _| ArchiveSummary::schedule_of(sale),
            |note: &ArchiveSummary| Some(note.schedule),
        );
        stored.await.map_err(|failure| self.read_failed(failure))
    }

    /// Adjusts the prices and the policy to the start time in the map. Call this before `sync_schedule`, which marks
    /// the work as done.
    pub(crate) async fn sync_files(&self, event_id: u64) -> Answer<()> {
        let entry = self.event_entry(event_id)?;
        // Each attempt compares states afresh, so it needs its own idempotency key. As in a UUIDv7, the top 48 bits are
        // the time.
        let hash = xxh3_64(&entry.to_describe_change().encode_to_vec());
        let key = IdempotencyKey(u128::from(self.confirmed_ms()) << 80 | u128::from(hash));
        self.refresh_slots(event_id, key).await?;
        let latest = self.query(event_id, |sale, _| {
            sale.after_sale_header().policies.last().cloned()
        });
        if let Some((_, stored)) = latest.await? {
            let policy = self.policy_for(&entry, &stored).await?;
            if policy != stored {
                self.run_service(event_id, step(key, 2), Service::SetPolicy { policy })
                    .await?;
            }
        }
        Ok(())
    }

    /// Returns the policy with its times shifted to match the event's start time in the map, if it has one.
    pub(crate) async fn policy_for(
        &self,
        entry: &SaleEntry,
        policy: &Arc<Policy>,
    ) -> Answer<Arc<Policy>> {
        let (from_ms, to_ms) = (policy.starts_at_ms as i64, entry.starts_at_ms);
        let policy = Arc::clone(policy);
        if to_ms <= 0 || to_ms == from_ms {
            return Ok(policy);
        }
        let zone = self.zone_of(entry).unwrap_or_default();
        let moved = self.parse(entry.sale_id, move || {
            let shifted = |at_ms| zone.local(zone.shift(at_ms, from_ms, to_ms)).to_string();
            prices::policy::reschedule(&policy, to_ms as u64, timestamp::parse, shifted)
        });
        Ok(Arc::new(moved.await?))
    }

    /// Stores the time zone of the policy, or else of the price list, in the map. Returns a warning for each file that
    /// disagrees with the event. The caller holds the event's lock.
    pub(crate) async fn sync_zone(&self, event_id: u64) -> Answer<Vec<String>> {
        let replica = self.replica(event_id)?;
        // An archived sale yields no files, so that it is not loaded just for this.
        let files = replica.read_or_cached(
            |sale, _| Some((Arc::clone(sale.policy()), sale.price_list())),
            |_: &ArchiveSummary| Some(None),
        );
        let files = files.await.map_err(|failure| self.read_failed(failure))?;
        let Some((policy, list)) = files.filter(|_| self.has_feature(Feature::Schedules)) else {
            return Ok(Vec::new());
        };
        let list = list.map(|(_, list)| ("price list", list.source.clone()));
        let files = [("policy", policy.source.clone())].into_iter().chain(list);
        // Parse only the files that might name a time zone.
        let files: Vec<_> = files
            .filter(|(_, source)| source.to_ascii_lowercase().contains("zone"))
            .collect();
        if files.is_empty() {
            return Ok(Vec::new());
        }
        let zones = self.parse(event_id, move || {
            let zones = files.iter().filter_map(|(file, source)| {
                Some((*file, Zone::find(&prices::policy::named_zone(source)?)?))
            });
            zones.collect::<Vec<_>>()
        });
        let (zones, mut entry) = (zones.await?, self.event_entry(event_id)?);
        // The policy's zone is always adopted. Price lists are shared between venues, so a list's zone is adopted only
        // if it gives the same local start time as the UTC offset that the organiser wrote.
        let start_in = |zone: &Zone| zone.local(entry.starts_at_ms);
        let offset = Zone::find(&entry.details.offset).filter(|_| !entry.details.offset.is_empty());
        let keeps_start = |zone: &Zone| offset.iter().all(|it| start_in(it) == start_in(zone));
        let mut candidates = zones.iter();
        let usable = candidates.find(|(file, zone)| *file == "policy" || keeps_start(zone));
        if let Some((_, zone)) = usable.filter(|(_, zone)| zone.name() != entry.details.file_zone) {
            entry.details.file_zone = zone.name().to_owned();
            self.store_description(entry.clone(), false).await?;
        }
        let event_zone = self.zone(event_id);
        let at_ms = entry.starts_at_ms.max(self.now_ms() as i64);
        let others = zones
            .iter()
            .filter(|(_, zone)| zone.local(at_ms) != event_zone.local(at_ms));
        Ok(Vec::from_iter(others.map(|(file, zone)| {
            format!(
                "the {file} uses the time zone {}, but buyers see the event's times in {}. Change one of them",
                zone.name(),
                event_zone.name()
            )
        })))
    }

    /// Keeps the sales that this node leads in step with the map. A failure is retried in the next round.
    pub async fn run_schedule_sync(self: Arc<Self>) {
        let cluster = &self.parts.cluster;
        let mut version = cluster.map_version();
        // `synced` has the schedule last given to each sale, sorted by ID. `complete_for` is the map version and the
        // led groups of the last round in which every sale was synced. No work is needed until those change.
        let (mut synced, mut complete_for) = (Vec::<(u64, Schedule)>::new(), None);
        loop {
            sleep((PAUSE_PER_EVENT * synced.len() as u32).clamp(PAUSE_MIN, PAUSE_MAX)).await;
            let current = (cluster.map().version, self.scheduled_groups());
            if complete_for.as_ref() != Some(&current) {
                let (before, wanted) = (std::mem::take(&mut synced), self.schedules_in(&current.1));
                complete_for = Some(current);
                for (event_id, schedule) in wanted {
                    let position = before.binary_search_by_key(&event_id, |(id, _)| *id);
                    // Skip a sale whose schedule is unchanged since it was last synced.
                    if position.is_ok_and(|at| before[at].1 == schedule)
                        || self.repair_schedule(event_id).await.is_ok()
                    {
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
        let cluster = &self.parts.cluster;
        let is_able = cluster.ready() && self.has_feature(Feature::Schedules);
        let leads = |group: &GroupId| is_able && cluster.leader(*group) == Some(cluster.node_id());
        cluster.map().groups.keys().copied().filter(leads).collect()
    }

    fn schedules_in(&self, groups: &[GroupId]) -> Vec<(u64, Schedule)> {
        let map = self.map();
        let entries = map
            .sales
            .values()
            .filter(|entry| entry.state != SaleState::Reserved && groups.contains(&entry.group));
        entries
            .map(|entry| (entry.sale_id, schedule_of(entry)))
            .collect()
    }

    async fn repair_schedule(&self, event_id: u64) -> Answer<()> {
        let _guard = self.event_locks.lock(event_id).await;
        let stored = self.stored_schedule(event_id).await?.unwrap_or_default();
        let wanted = schedule_of(&self.event_entry(event_id)?);
        // `moves` counts the announced changes of date or venue. If the sale has more than the map, this node is a new
        // leader whose map is behind, and copying it would undo a change.
        if wanted.moves < stored.moves {
            return Ok(());
        }
        if wanted.moves > stored.moves {
            self.sync_files(event_id).await?;
        }
        self.sync_schedule(event_id).await?;
        self.sync_test_mode(event_id).await?;
        self.sync_zone(event_id).await.map(drop)
    }

    #[deprecated = "renamed to `run_schedule_sync`"]
    pub async fn keep_schedules(self: Arc<Self>) {
        self.run_schedule_sync().await
    }
}
