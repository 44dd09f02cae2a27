//! Takes a node through its migration. After a crash it starts again from the top, and skips what is done.

use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt as _, stream};
use onsale_api::call::{Answer, Refusal};
use onsale_api::responses::AffectedEvent;
use onsale_core::ids::SaleId;
use onsale_map::level::Level;
use onsale_map::{SaleEntry, SaleState, level};
use tokio::time::{Instant, sleep};

use super::record::Record;
use super::{Migration, copy, effects};
use crate::PlatformAdmin;

const POLL_INTERVAL: Duration = Duration::from_millis(50);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// The node serves after this long even if jobs remain. It leaves them to the background once none has succeeded for
/// this long, so that one event cannot hold up the others.
const JOB_TIMEOUT: Duration = Duration::from_secs(60);
const JOBS_AT_ONCE: usize = 16;

#[derive(Clone, Debug)]
enum Job {
    Event(SaleId),
    Organiser(String),
}

impl PlatformAdmin {
    pub(super) async fn run_migration(self: Arc<Self>, migration: Arc<Migration>) {
        let (cluster, sales) = (&self.node.parts.cluster, &self.node.router().sales);
        let mut record = migration.record().clone();
        self.wait_in_migration(|| cluster.is_caught_up()).await;
        if record.events.is_none() {
            self.examine_events(&mut record).await;
            migration.save(&record).await;
        }
        tracing::info!("migration: this node is prepared, and waits for the others");
        cluster.allow_migration();

        let has_risen = || cluster.map().log_level() >= level::SERVED && sales.serves_all_groups();
        self.wait_in_migration(|| has_risen() && cluster.is_caught_up()).await;
        tracing::info!(level = level::SERVED, "migration: the log level has risen");

        self.run_jobs().await;
        cluster.end_migration();
        tracing::info!("migration: the events are migrated, and this node serves");

        self.snapshot_groups().await;
        if let Err(error) = copy::unmark(&migration.data_dir) {
            tracing::warn!(%error, "cannot remove the migration's marker");
        }
        record.events.iter().flatten().for_each(log_changes);
        record.is_finished = true;
        migration.save(&record).await;
        tracing::info!("migration: finished. `onsale ctl upgrade` lists what has changed");
    }

    /// Logs what the migration is waiting for meanwhile.
    async fn wait_in_migration(&self, is_met: impl Fn() -> bool) {
        let (mut logged, mut logged_at) = (None, Instant::now());
        while !is_met() {
            let notice = self.migration_notice();
            if notice != logged && logged_at.elapsed() > RETRY_INTERVAL {
                tracing::warn!("{}", notice.as_deref().unwrap_or_default());
                (logged, logged_at) = (notice, Instant::now());
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the events that have a replica on this node, beginning with those that may be selling.
    fn local_events(&self) -> Vec<SaleEntry> {
        let (map, router) = (self.node.map(), self.node.router());
        let created = map.sales.values().filter(|it| it.state != SaleState::Reserved);
        let local = created.filter(|it| router.assigned_replica(SaleId(it.sale_id)).is_some());
        let mut entries = Vec::from_iter(local.cloned());
        entries.sort_by_key(|entry| entry.state);
        entries
    }

    /// Records what the new level will change. A node that was left out of the migration finds the events changed
    /// already, and records nothing.
    async fn examine_events(&self, record: &mut Record) {
        let (from_level, mut events) = (self.node.map().log_level(), Vec::new());
        if from_level < level::SERVED {
            record.from_level = from_level;
            for entry in self.local_events() {
                let event = self.examine_event(entry, from_level).await;
                events.extend((!event.changes.is_empty()).then_some(event));
            }
        }
        events.sort_by_key(|event: &AffectedEvent| event.event_id);
        record.events = Some(events);
    }

    async fn examine_event(&self, entry: SaleEntry, from_level: Level) -> AffectedEvent {
        let (event_id, name) = (SaleId(entry.sale_id), entry.name.clone());
        let found = match self.node.router().assigned_replica(event_id) {
            Some(replica) => {
                replica.peek(move |sale| effects::changes(from_level, level::SERVED, Some((sale, &entry)))).await.ok()
            }
            None => None,
        };
        let examined = found.is_some();
        let changes = found.unwrap_or_else(|| effects::changes(from_level, level::SERVED, None));
        AffectedEvent { event_id: event_id.0, name, examined, changes }
    }

    async fn run_jobs(&self) {
        let mut jobs = Vec::from_iter(self.local_events().into_iter().map(|entry| Job::Event(SaleId(entry.sale_id))));
        jobs.extend(self.node.map().owners_of_records().into_iter().map(|name| Job::Organiser(name.to_owned())));
        let (started, mut advanced_at) = (Instant::now(), Instant::now());
        while !jobs.is_empty() {
            let attempts = stream::iter(std::mem::take(&mut jobs)).map(|job| self.attempt(job));
            let mut attempts = attempts.buffered(JOBS_AT_ONCE);
            while let Some((job, result)) = attempts.next().await {
                if started.elapsed() > JOB_TIMEOUT {
                    self.node.parts.cluster.end_migration();
                }
                match result {
                    Ok(true) => advanced_at = Instant::now(),
                    _ if advanced_at.elapsed() < JOB_TIMEOUT => jobs.push(job),
                    Err(Refusal::Problem(problem)) => {
                        tracing::warn!(?job, why = problem.detail.as_str(), "migration: a job keeps failing");
                    }
                    _ => tracing::warn!(?job, "migration: another node has not finished a job"),
                }
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the job, and whether it is done.
    async fn attempt(&self, job: Job) -> (Job, Answer<bool>) {
        let result = match &job {
            Job::Event(id) => self.migrate_event(*id).await,
            Job::Organiser(name) => self.node.migrate(name).await.map(|_| true),
        };
        (job, result)
    }

    /// Takes a snapshot of every local group, so that a restart replays no entry of a lower level.
    async fn snapshot_groups(&self) {
        let cluster = &self.node.parts.cluster;
        for before in cluster.status() {
            let is_missing =
                || cluster.status().into_iter().any(|now| now.group == before.group && now.snapshot < before.applied);
            let mut requested_at: Option<Instant> = None;
            while is_missing() {
                if requested_at.is_none_or(|at| at.elapsed() > RETRY_INTERVAL) {
                    requested_at = Some(Instant::now());
                    if let Err(error) = cluster.snapshot(before.group).await {
                        tracing::warn!(group = before.group, %error, "migration: cannot take a snapshot");
                        break;
                    }
                }
                sleep(POLL_INTERVAL).await;
            }
        }
    }
}

impl Migration {
    /// Stores the record, and retries until that succeeds.
    async fn save(&self, record: &Record) {
        loop {
            let (stored, data_dir) = (record.clone(), self.data_dir.clone());
            match onsale_admin::type_erased::blocking(move || stored.write(&data_dir)).await {
                Ok(Ok(())) => break,
                Ok(Err(error)) => {
                    tracing::error!(%error, "migration: cannot store the progress: check the disk")
                }
                Err(problem) => {
                    tracing::error!(why = problem.detail.as_str(), "migration: cannot store the progress")
                }
            }
            sleep(RETRY_INTERVAL).await;
        }
        self.record().clone_from(record);
    }
}

fn log_changes(event: &AffectedEvent) {
    let changes = event.changes.iter().map(|it| it.description.as_str());
    tracing::info!(
        event = event.event_id,
        name = event.name,
        examined = event.examined,
        changes = Vec::from_iter(changes).join(" "),
        "migration: an event behaves differently"
    );
}
