//! Offloads finished events from memory to files. A small summary of each, its [`ArchiveSummary`], stays in memory.

mod files;
pub mod retention;
pub mod vault;

use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Weak;
use std::time::Duration;

use actors::Sales;
use actors::archive::{Archive, ArchivedBytes, CachedSummary};
use cluster::Cluster;
use domain::Sale;
use domain::schedule::Schedule;

use self::files::Directory;
use self::retention::Expiries;
use self::vault::VaultSummary;
use crate::attention::Counts;
use crate::summary::SaleSummary;

#[doc(hidden)] // Former names, kept for compatibility.
pub use self::{ArchiveSummary as ArchiveNote, run as go_rounds};

/// The longest pause between two rounds of visits to the sales. An archived event that was loaded for a read is
/// offloaded again within two visits.
const ROUND_MAX: Duration = Duration::from_secs(30);
/// A visit wakes the sale's actor, so any further sales wait for a later round.
const SALES_PER_ROUND: usize = 1_000;
/// How long a summary is cached if it still changes over time.
const SUMMARY_TTL_MS: u64 = 3_600_000;
/// A summary that would be the same this far ahead is final.
const CENTURY_MS: u64 = 100 * 365 * 86_400_000;

/// The data that lets a scan of all events skip loading an archived one.
pub struct ArchiveSummary {
    pub figures: SaleSummary,
    pub test_mode: bool,
    pub schedule: Option<Schedule>,
    pub attention: Counts,
    pub expiries: Expiries,
    pub vault: VaultSummary,
    pub revenue_period_ms: RangeInclusive<u64>,
    /// The times of the first and the last payment at a counter.
    pub till_period_ms: Option<(u64, u64)>,
}

impl ArchiveSummary {
    /// Returns the sale's schedule, or an empty one if the event has no start. Returns `None` if the start is stored
    /// only in the sale's policy, so that a schedule still has to be set.
    pub fn schedule_of(sale: &Sale) -> Option<Schedule> {
        sale.after_sale_header()
            .schedule
            .or(sale.event_starts_ms().is_none().then(Schedule::default))
    }
}

#[derive(Debug)]
pub struct DirectoryArchive(Directory);

impl DirectoryArchive {
    /// Opens a directory for this process's exclusive use, and deletes any files left by an earlier process.
    pub fn open(path: &Path) -> io::Result<DirectoryArchive> {
        Directory::open(path).map(DirectoryArchive)
    }
}

impl Archive for DirectoryArchive {
    fn put(&self, bytes: Vec<u8>) -> io::Result<Box<dyn ArchivedBytes>> {
        Ok(Box::new(self.0.put(bytes)?))
    }

    fn note(&self, sale: &Sale, now_ms: u64) -> CachedSummary {
        let summary = SaleSummary::of(sale, now_ms);
        let is_final = summary == SaleSummary::of(sale, now_ms + CENTURY_MS);
        let till_times = || sale.all_till_entries().map(|entry| entry.at_ms);
        let content = ArchiveSummary {
            figures: summary,
            test_mode: sale.rules().test_mode,
            schedule: ArchiveSummary::schedule_of(sale),
            attention: crate::attention::counts(sale, now_ms),
            expiries: Expiries::of(sale),
            vault: VaultSummary::of(sale.vault()).with_mirror(sale),
            revenue_period_ms: sale.revenue_period_ms(),
            till_period_ms: till_times().min().zip(till_times().max()),
        };
        CachedSummary {
            content: Box::new(content),
            until_ms: if is_final {
                u64::MAX
            } else {
                now_ms + SUMMARY_TTL_MS
            },
        }
    }
}

/// Periodically archives finished sales until `sales` is dropped. Pauses during peak load to spare the CPU.
pub async fn run(sales: Weak<Sales>, cluster: Cluster, archive_after: Duration) {
    let mut unvisited = Vec::new();
    loop {
        tokio::time::sleep(archive_after.min(ROUND_MAX)).await;
        let Some(sales) = sales.upgrade() else { return };
        if !sales.peak_load().is_on() {
            if unvisited.is_empty() {
                unvisited = sales.ids();
            }
            let ids = unvisited.split_off(unvisited.len().saturating_sub(SALES_PER_ROUND));
            let start = |id| cluster.map().sales.get(&id)?.starts_at_ms.try_into().ok();
            sales
                .archive_finished(&ids, |sale| start(sale.0).unwrap_or(0))
                .await;
        }
    }
}
