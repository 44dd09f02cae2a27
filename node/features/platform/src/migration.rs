//! Migrates the data of a cluster below [`level::SERVED`], which a node replays but does not serve.
//!
//! ```text
//! copy         before anything is written, a copy of the data directory for going back
//! steps        examines the events, waits for the level, runs the jobs, lets the node serve, and takes snapshots
//! record       this node's progress and report, in a file
//! effects      what the new level changes for an event
//! schedules    job: gives each sale its dates from the map
//! holders      job: records who holds the money of earlier payments
//! empty_conditions  job: makes the empty conditions of stored price lists match nobody
//! events       job: has idle sales adopt the level, lists each under its kind, and corrects the times of stops
//! records      job: moves cash sessions and halls from the map to their organisers
//! ```
//!
//! Every job derives its work from replicated state, and so is safe to repeat. All also run in the
//! background on any node, for frozen sales and for what release 0.4 or a restore left unfinished.
//!
//! The parts that need a lower layer are `onsale_cluster::migration`, which raises the level and moves uploads to
//! files; `onsale_actors::relay::legacy`, which completes old exchanges and imports; and `converge::legacy` in
//! `onsale_backup`, which settles them in a restore.

mod copy;
pub(crate) mod effects;
mod empty_conditions;
mod events;
mod record;
mod records;
mod schedules;
mod steps;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use anyhow::Context as _;
use futures::FutureExt as _;
use onsale_api::responses::MigrationReport;
use onsale_backup::in_place::MIGRATION_COPY;
use onsale_cluster::components::Components;
use onsale_map::level;
use onsale_units::lock;

use self::record::Record;
use crate::PlatformAdmin;

/// The migration of one node's data, which may have finished long ago.
pub struct Migration {
    data_dir: PathBuf,
    record: Mutex<Record>,
}

impl Migration {
    /// Copies a data directory that needs a migration, unless an earlier start has done so. Call it before anything is
    /// written to the directory. Returns `None` if it has never needed one.
    pub async fn prepare(data_dir: &Path, components: &Components) -> anyhow::Result<Option<Migration>> {
        let mut record = Record::read(data_dir)?;
        let unserved = onsale_cluster::migration::unserved_level(components).await;
        if let Some(from_level) = unserved.context("cannot read the log level")?
            && !(record.is_some() && copy::is_current(data_dir))
        {
            tracing::info!(from_level, to_level = level::SERVED, "migration: copying the data directory");
            let directory = data_dir.to_owned();
            let copying = tokio::task::spawn_blocking(move || {
                copy::create(&directory)?;
                let record = Record::new(from_level);
                record.write(&directory)?;
                copy::mark_current(&directory)?;
                anyhow::Ok(record)
            });
            record = Some(copying.await??);
            let copy = data_dir.join(MIGRATION_COPY);
            tracing::info!(copy = %copy.display(), "migration: the copy for going back is complete");
        }
        Ok(record.map(|record| Migration { data_dir: data_dir.to_owned(), record: Mutex::new(record) }))
    }

    pub fn is_finished(&self) -> bool {
        self.record().is_finished
    }

    fn record(&self) -> MutexGuard<'_, Record> {
        lock(&self.record)
    }
}

impl PlatformAdmin {
    /// Starts or resumes this node's migration, if it has one, and starts the background jobs.
    pub fn start_migration(self: &Arc<Self>, migration: Option<Migration>) {
        if let Some(migration) = migration.map(Arc::new) {
            if !migration.is_finished() {
                tokio::spawn(Arc::clone(self).run_migration(Arc::clone(&migration)).boxed());
            }
            let _already_set = self.migration.set(migration);
        }
        tokio::spawn(Arc::clone(self).run_event_jobs().boxed());
        tokio::spawn(Arc::clone(self).run_schedule_sync().boxed());
        tokio::spawn(Arc::clone(self).maintain_organisers().boxed());
    }

    /// Returns why the node does not serve yet, if a migration is the reason.
    pub fn migration_notice(&self) -> Option<String> {
        self.node.parts.cluster.migration_notice()
    }

    /// Returns the path of this node's copy for going back, until an operator deletes it.
    pub(crate) fn migration_copy(&self) -> Option<String> {
        let copy = self.migration.get()?.data_dir.join(MIGRATION_COPY);
        copy.exists().then(|| copy.display().to_string())
    }

    /// Returns the report of this node's migration, which lists only the events that it had replicas of.
    pub(crate) fn migration_report(&self) -> Option<MigrationReport> {
        let migration = self.migration.get()?;
        let copy = self.migration_copy();
        let record = migration.record();
        Some(MigrationReport {
            from_log_level: record.from_level,
            finished: record.is_finished,
            copy,
            events: record.events.clone().unwrap_or_default(),
        })
    }
}
