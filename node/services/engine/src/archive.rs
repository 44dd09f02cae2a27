//! Finished events outside memory: their files, what is noted of them, and the round that puts them to rest.

mod files;
pub mod retention;
pub mod vault;

use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Weak;
use std::time::Duration;

use actors::Sales;
use actors::archive::{Archive, ArchivedBytes, Note};
use cluster::Cluster;
use domain::Sale;
use domain::schedule::Schedule;

use self::files::Folder;
use self::retention::Expiries;
use self::vault::VaultNote;
use crate::attention::Counts;
use crate::summary::SaleSummary;

/// The longest time between two rounds. An event that was loaded for a read leaves memory again within two visits.
const ROUND_MAX: Duration = Duration::from_secs(30);
/// A visit wakes a sale, so more sales than this take turns.
const SALES_PER_ROUND: usize = 1_000;
/// The life of a note whose figures still change with time.
const NOTE_LIFE_MS: u64 = 3_600_000;
/// What has not changed in this time never will.
const FOR_EVER_MS: u64 = 100 * 365 * 86_400_000;

/// What the parts of a node that look at every event need of one that rests.
pub struct ArchiveNote {
    pub figures: SaleSummary,
    pub test_mode: bool,
    pub schedule: Option<Schedule>,
    pub attention: Counts,
    pub expiries: Expiries,
    pub vault: VaultNote,
    pub revenue_period_ms: RangeInclusive<u64>,
    /// The times of the first and the last payment at a counter.
    pub till_period_ms: Option<(u64, u64)>,
}

impl ArchiveNote {
    /// Returns the sale's schedule, or `None` if it needs one because only its policy has a start.
    pub fn schedule_of(sale: &Sale) -> Option<Schedule> {
        sale.desk()
            .schedule
            .or(sale.event_starts_ms().is_none().then(Schedule::default))
    }
}

#[derive(Debug)]
pub struct DirectoryArchive(Folder);

impl DirectoryArchive {
    /// Takes a folder for this process, and removes what an earlier one has left in it.
    pub fn open(path: &Path) -> io::Result<DirectoryArchive> {
        Folder::open(path).map(DirectoryArchive)
    }
}

impl Archive for DirectoryArchive {
    fn put(&self, bytes: Vec<u8>) -> io::Result<Box<dyn ArchivedBytes>> {
        Ok(Box::new(self.0.put(bytes)?))
    }

    fn note(&self, sale: &Sale, now_ms: u64) -> Note {
        let figures = SaleSummary::of(sale, now_ms);
        let is_final = figures == SaleSummary::of(sale, now_ms + FOR_EVER_MS);
        let till_times = || sale.all_till_entries().map(|entry| entry.at_ms);
        let noted = ArchiveNote {
            figures,
            test_mode: sale.rules().test_mode,
            schedule: ArchiveNote::schedule_of(sale),
            attention: crate::attention::counts(sale, now_ms),
            expiries: Expiries::of(sale),
            vault: VaultNote::of(sale.vault()),
            revenue_period_ms: sale.revenue_period_ms(),
            till_period_ms: till_times().min().zip(till_times().max()),
        };
        Note {
            content: Box::new(noted),
            until_ms: if is_final {
                u64::MAX
            } else {
                now_ms + NOTE_LIFE_MS
            },
        }
    }
}

/// Puts finished sales to rest for as long as there are sales. A rush has the processors first.
pub async fn go_rounds(sales: Weak<Sales>, cluster: Cluster, rest_after: Duration) {
    let mut unvisited = Vec::new();
    loop {
        tokio::time::sleep(rest_after.min(ROUND_MAX)).await;
        let Some(sales) = sales.upgrade() else { return };
        if !sales.rush().is_on() {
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
