//! Stores an event's date and place in its sale, with the prices and entry rules that depend on them. The sale sends
//! them on to the cluster map, which also learns the time zone of the sale's files.
//!
//! A sale's *files* are its price list and policy.

use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_api::call::{Answer, EventChange};
use onsale_api::problem::{Problem, Reason};
use onsale_api::time_zone::Zone;
use onsale_api::timestamp;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_domain::command::Service;
use onsale_domain::event::directory::{DirectoryEntry, NewSchedule};
use onsale_domain::event::policy::Policy;
use onsale_domain::event::schedule::Schedule;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::directory;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{SaleDetails, ScheduleSale};
use onsale_map::SaleEntry;
use prost::Message as _;

use crate::EventAdmin;

pub fn schedule_of(entry: &SaleEntry) -> Schedule {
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
        default_duration_ms: entry.details.default_duration_ms,
    }
}

/// Returns the change that gives a sale the date and place of `entry`. `stored_version` is that of the sale's own.
pub(crate) fn new_schedule(entry: &SaleEntry, stored_version: u64) -> NewSchedule {
    let listed = ScheduleSale {
        venue: entry.venue.clone(),
        starts_at_ms: entry.starts_at_ms,
        details: Some(SaleDetails { version: 0, past: Vec::new(), ..entry.details.clone() }),
        ..ScheduleSale::default()
    };
    NewSchedule {
        // If the sale is ahead of `entry`, this matches nothing.
        replaces: stored_version.min(entry.details.version),
        entry: DirectoryEntry {
            version: entry.details.version.saturating_add(1),
            details: Arc::new(listed.encode_to_vec()),
        },
        schedule: schedule_of(entry),
        ..NewSchedule::default()
    }
}

impl EventAdmin {
    /// Gives a new sale the schedule of its reservation. The caller must prevent concurrent changes to it.
    pub fn sync_schedule(&self, event_id: SaleId) -> BoxFuture<'_, Answer<()>> {
        Box::pin(async move {
            let schedule = schedule_of(&self.node.event_entry(event_id)?);
            if self.stored_schedule(event_id).await? != Some(schedule) {
                self.node.run_service(event_id, IdempotencyKey::NONE, Service::SetSchedule { schedule }).await?;
            }
            Ok(())
        })
    }

    /// Reads the sale's schedule without loading an archived sale.
    pub fn stored_schedule(&self, event_id: SaleId) -> BoxFuture<'_, Answer<Option<Schedule>>> {
        Box::pin(async move {
            let replica = self.node.replica(event_id)?;
            let stored = replica.read_or_cached(
                |sale, _| ArchiveSummary::schedule_of(sale),
                |note: &ArchiveSummary| Some(note.schedule),
            );
            stored.await.map_err(|failure| self.node.read_failed(failure))
        })
    }

    /// Changes the date and place with one command. `policy` is the event's policy for the new start, if it differs. The
    /// caller holds the event's lock.
    pub(crate) async fn store_schedule(
        &self,
        entry: &SaleEntry,
        policy: Option<Arc<Policy>>,
        key: IdempotencyKey,
    ) -> Answer<()> {
        let event_id = SaleId(entry.sale_id);
        // Without a named time zone, the event follows the UTC offset of its start.
        if !self.has_same_zone(entry) {
            self.fix_closed_periods(event_id).await?;
        }
        let stored =
            || self.node.query(event_id, |sale, _| sale.extensions().directory_entry.clone().unwrap_or_default());
        let slots = self.price_slots(event_id, entry.starts_at_ms).await?;
        let new = Box::new(NewSchedule {
            policy,
            price_slots: slots.map(|(_, slots)| slots).unwrap_or_default(),
            ..new_schedule(entry, stored().await?.version)
        });
        let details = Arc::clone(&new.entry.details);
        self.node.run_service(event_id, key, Service::Reschedule { new }).await?;
        if stored().await?.details != details {
            return Err(Problem::new(Reason::Busy, "another request has just changed the event. Try again").into());
        }
        Ok(self.flush_schedule(event_id).await.map_err(onsale_admin::commands::retry_with_same_key(key))?)
    }

    /// Makes sure that this node's map has the sale's date and place, without waiting for its message.
    pub(crate) async fn flush_schedule(&self, event_id: SaleId) -> Answer<()> {
        let own = self.node.query(event_id, move |sale, _| directory::own_schedule(event_id, sale));
        match own.await?.filter(|change| directory::is_missing(&self.node.map(), change)) {
            Some(change) => self.node.change_map(Change::ScheduleSale(change)).await,
            None => Ok(()),
        }
    }

    /// Returns the policy with its times shifted to match the event's start time in the map, if it has one.
    pub fn policy_for<'a>(
        &'a self,
        entry: &'a SaleEntry,
        policy: &'a Arc<Policy>,
    ) -> BoxFuture<'a, Answer<Arc<Policy>>> {
        Box::pin(async move {
            let (from_ms, to_ms) = (policy.starts_at_ms as i64, entry.starts_at_ms);
            let policy = self.with_stop_times(entry, Arc::clone(policy)).await?;
            if to_ms <= 0 || to_ms == from_ms {
                return Ok(policy);
            }
            let zone = self.node.zone_of(entry).unwrap_or_default();
            let moved = self.node.parse(SaleId(entry.sale_id), move || {
                let shifted = |at_ms| zone.local(zone.shift(at_ms, from_ms, to_ms)).to_string();
                onsale_prices::policy::reschedule(&policy, to_ms as u64, timestamp::parse, shifted)
            });
            Ok(Arc::new(moved.await?))
        })
    }

    /// Stores the time zone of the policy, or else of the price list, in the map. Returns a warning for each file that
    /// disagrees with the event. The caller holds the event's lock.
    pub fn sync_zone(&self, event_id: SaleId) -> BoxFuture<'_, Answer<Vec<String>>> {
        Box::pin(async move {
            let replica = self.node.replica(event_id)?;
            // An archived sale yields no files, so that it is not loaded just for this.
            let files = replica.read_or_cached(
                |sale, _| Some((Arc::clone(sale.policy()), sale.price_list())),
                |_: &ArchiveSummary| Some(None),
            );
            let files = files.await.map_err(|failure| self.node.read_failed(failure))?;
            let Some((policy, list)) = files else { return Ok(Vec::new()) };
            let list = list.map(|(_, list)| ("price list", list.source.clone()));
            let files = [("policy", policy.source.clone())].into_iter().chain(list);
            // Parse only the files that might name a time zone.
            let files: Vec<_> = files.filter(|(_, source)| source.to_ascii_lowercase().contains("zone")).collect();
            if files.is_empty() {
                return Ok(Vec::new());
            }
            let zones = self.node.parse(event_id, move || {
                let zones = files.iter().filter_map(|(file, source)| {
                    Some((*file, Zone::find(&onsale_prices::policy::named_zone(source)?)?))
                });
                zones.collect::<Vec<_>>()
            });
            let (zones, mut entry) = (zones.await?, self.node.event_entry(event_id)?);
            // The policy's zone is always adopted. Price lists are shared between venues, so a list's zone is adopted
            // only if it gives the same local start time as the UTC offset that the organiser wrote.
            let start_in = |zone: &Zone| zone.local(entry.starts_at_ms);
            let offset = Zone::find(&entry.details.offset).filter(|_| !entry.details.offset.is_empty());
            let keeps_start = |zone: &Zone| offset.iter().all(|it| start_in(it) == start_in(zone));
            let usable = zones.iter().find(|(file, zone)| *file == "policy" || keeps_start(zone));
            if let Some((_, zone)) = usable.filter(|(_, zone)| zone.name() != entry.details.file_zone) {
                entry.details.file_zone = zone.name().to_owned();
                self.store_description(entry.clone(), &EventChange::default()).await?;
                self.sync_stop_times(event_id).await?;
            }
            let event_zone = self.node.zone(event_id);
            let at_ms = entry.starts_at_ms.max(self.node.now_ms() as i64);
            let others = zones.iter().filter(|(_, zone)| zone.local(at_ms) != event_zone.local(at_ms));
            Ok(Vec::from_iter(others.map(|(file, zone)| {
                format!(
                    "the {file} uses the time zone {}, but buyers see the event's times in {}. Change one of them",
                    zone.name(),
                    event_zone.name()
                )
            })))
        })
    }
}
