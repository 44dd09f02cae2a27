//! Offloads finished events from memory to files. A small summary of each, its [`ArchiveSummary`], stays in memory.
//! The file has it too, so that a restart need not decode the event.

mod arrays;
pub mod business;
mod files;
pub mod order_filter;
pub mod retention;
mod tag_filter;
pub mod vault;

use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::Duration;
use std::{env, fs, io};

use onsale_actors::Sales;
use onsale_actors::archive::{Archive, ArchivedBytes, CachedSummary, Reopened};
use onsale_auth::secret::random;
use onsale_cluster::Cluster;
use onsale_core::ids::SaleId;
use onsale_core::product::SaleKind;
use onsale_core::stored::Stored;
use onsale_domain::Sale;
use onsale_domain::event::schedule::Schedule;
use onsale_proto::channel::v1::Event;
use prost::Message as _;
use tokio::time::Instant;
use tracing::Instrument as _;
use xxhash_rust::xxh3::xxh3_64;

use self::business::Business;
use self::files::Directory;
use self::order_filter::OrderFilter;
use self::retention::Expiries;
use self::vault::VaultSummary;
use crate::attention::Counts;
use crate::privacy::MasterKeyFile;
use crate::summary::SaleSummary;

/// The longest pause between two rounds of visits to the sales. An archived event that was loaded for a read is
/// offloaded again within two visits.
const ROUND_MAX: Duration = Duration::from_secs(30);
/// How often the memory of finished sales is compared with its budget.
const BUDGET_INTERVAL: Duration = Duration::from_secs(1);
/// A visit wakes the sale's actor, so any further sales wait for a later round.
const SALES_PER_ROUND: usize = 1_000;
/// How long a summary is cached if it still changes over time.
const SUMMARY_TTL_MS: u64 = 3_600_000;
/// A summary that would be the same this far ahead is final.
const CENTURY_MS: u64 = 100 * 365 * 86_400_000;

/// The data that lets a scan of all events skip loading an archived one.
pub struct ArchiveSummary {
    pub sale: SaleSummary,
    pub kind: SaleKind,
    pub test_mode: bool,
    pub schedule: Option<Schedule>,
    pub attention: Counts,
    pub expiries: Expiries,
    pub vault: VaultSummary,
    pub revenue_period_ms: RangeInclusive<u64>,
    /// The times of the first and the last payment at a counter.
    pub till_period_ms: Option<(u64, u64)>,
    /// The term of the last forced takeover that the event has been checked for.
    pub(crate) takeover_term: u64,
    business: Option<Arc<Business>>,
}

impl ArchiveSummary {
    pub fn business(&self) -> Option<&Arc<Business>> {
        self.business.as_ref()
    }

    /// Returns the sale's schedule, or an empty one if the event has no start. Returns `None` if the start is stored
    /// only in the sale's policy, so that a schedule still has to be set.
    pub fn schedule_of(sale: &Sale) -> Option<Schedule> {
        sale.after_sale_header().schedule.or(sale.event_starts_ms().is_none().then(Schedule::default))
    }
}

/// Only the build of the program that wrote a summary reads it, so its encoding may change freely.
impl Stored for ArchiveSummary {
    fn put(&self, out: &mut Vec<u8>) {
        self.sale.clone().add_to(Event::default()).encode_to_vec().put(out);
        self.kind.put(out);
        self.test_mode.put(out);
        self.schedule.put(out);
        self.attention.to_vec().put(out);
        self.expiries.put(out);
        self.vault.put(out);
        self.revenue_period_ms.clone().into_inner().put(out);
        self.till_period_ms.put(out);
        self.takeover_term.put(out);
        self.business.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<ArchiveSummary> {
        Some(ArchiveSummary {
            sale: Event::decode(Vec::<u8>::take(bytes)?.as_slice()).ok()?.into(),
            kind: Stored::take(bytes)?,
            test_mode: Stored::take(bytes)?,
            schedule: Stored::take(bytes)?,
            attention: Vec::<u64>::take(bytes)?.try_into().ok()?,
            expiries: Stored::take(bytes)?,
            vault: Stored::take(bytes)?,
            revenue_period_ms: u64::take(bytes)?..=u64::take(bytes)?,
            till_period_ms: Stored::take(bytes)?,
            takeover_term: Stored::take(bytes)?,
            business: Stored::take(bytes)?,
        })
    }
}

/// Identifies this build of the program by its version and its file. If that is unknown, no other process has the ID.
fn build_id() -> io::Result<u64> {
    let file = env::current_exe().and_then(fs::metadata).and_then(|it| Ok((it.len(), it.modified()?)));
    match file {
        Ok(file) => Ok(xxh3_64(format!("{} {file:?}", env!("CARGO_PKG_VERSION")).as_bytes())),
        Err(_) => random().map(u64::from_le_bytes).map_err(io::Error::other),
    }
}

#[derive(Debug)]
pub struct DirectoryArchive {
    directory: Directory,
    master: Arc<MasterKeyFile>,
}

impl DirectoryArchive {
    /// Opens a directory for this process's exclusive use, and keeps the files that this build has left there.
    pub fn open(path: &Path) -> io::Result<DirectoryArchive> {
        Ok(DirectoryArchive { directory: Directory::open(path, build_id()?)?, master: Arc::default() })
    }

    /// Deletes the directory of a node that no longer archives events.
    pub fn remove(path: &Path) -> io::Result<()> {
        match fs::remove_dir_all(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed,
        }
    }

    /// Sets the key that protects the files. Without it, a search of orders has to load every event with personal data.
    pub fn with_master_key(self, master: Arc<MasterKeyFile>) -> DirectoryArchive {
        DirectoryArchive { master, ..self }
    }
}

impl Archive for DirectoryArchive {
    fn put(&self, state: Vec<u8>, resident: &[u8], cached: &CachedSummary) -> io::Result<Box<dyn ArchivedBytes>> {
        let summary = cached.content.downcast_ref::<ArchiveSummary>();
        let summary = summary.ok_or_else(|| io::Error::other("internal error: another archive made the summary"))?;
        let mut summaries = (resident.to_vec(), cached.until_ms).to_bytes();
        summary.put(&mut summaries);
        Ok(Box::new(self.directory.put(self.master.read_early().as_deref(), state, &summaries)?))
    }

    fn reopen(&self, state: &[u8]) -> Option<Reopened> {
        let (file, summaries) = self.directory.reopen(self.master.read_early().as_deref(), state)?;
        let ((resident, until_ms), summary) = <((Vec<u8>, u64), ArchiveSummary)>::from_bytes(&summaries)?;
        let cached = CachedSummary { content: Box::new(summary), until_ms };
        Some(Reopened { stored: Box::new(file), resident, cached })
    }

    fn prune(&self) {
        self.directory.prune();
    }

    fn summarise(&self, id: SaleId, sale: &Sale, layout: &[u8], now_ms: u64) -> CachedSummary {
        let mut cached = self.note(sale, now_ms);
        if let Some(summary) = cached.content.downcast_mut::<ArchiveSummary>() {
            let master = sale.vault().master().and_then(|_| self.master.read_early());
            let orders = OrderFilter::of(id, sale, layout, master.as_deref());
            let business = Business::of(sale, orders);
            summary.revenue_period_ms = business.period_ms.clone();
            summary.business = Some(Arc::new(business));
        }
        cached
    }

    fn note(&self, sale: &Sale, now_ms: u64) -> CachedSummary {
        let summary = SaleSummary::of(sale, now_ms);
        let is_final = summary == SaleSummary::of(sale, now_ms + CENTURY_MS);
        let till_times = || sale.all_till_entries().map(|entry| sale.date_of(entry.at_ms));
        let content = ArchiveSummary {
            business: None,
            sale: summary,
            kind: sale.kind(),
            test_mode: sale.rules().test_mode,
            schedule: ArchiveSummary::schedule_of(sale),
            attention: crate::attention::counts(sale, now_ms),
            expiries: Expiries::of(sale),
            vault: VaultSummary::of(sale.vault()).with_mirror(sale),
            revenue_period_ms: sale.revenue_period_ms(),
            till_period_ms: till_times().min().zip(till_times().max()),
            takeover_term: sale.protocol().takeover_term,
        };
        CachedSummary {
            content: Box::new(content),
            until_ms: if is_final { u64::MAX } else { now_ms + SUMMARY_TTL_MS },
        }
    }
}

/// Periodically archives finished sales and prunes unused files, until `sales` is dropped. During peak load, it only
/// archives the sales that exceed the memory budget.
pub async fn run(sales: Weak<Sales>, cluster: Cluster, archive_after: Duration) {
    let (mut unvisited, mut last_round) = (Vec::new(), Instant::now());
    let starts_at_ms = |id: SaleId| {
        let start_ms = cluster.map().sales.get(&id.0).map_or(0, |it| it.starts_at_ms);
        u64::try_from(start_ms).unwrap_or(0)
    };
    loop {
        tokio::time::sleep(archive_after.min(BUDGET_INTERVAL)).await;
        let Some(sales) = sales.upgrade() else { return };
        sales.archive_excess(starts_at_ms).await;
        if last_round.elapsed() >= archive_after.min(ROUND_MAX) && !sales.peak_load().is_on() {
            last_round = Instant::now();
            if unvisited.is_empty() {
                unvisited.extend(sales.in_memory().iter().map(|sale| sale.id()));
            }
            let ids = unvisited.split_off(unvisited.len().saturating_sub(SALES_PER_ROUND));
            let span =
                tracing::info_span!(target: "onsale::task", "archive_sales", onsale.sales = ids.len().cast_signed());
            sales.archive_finished(&ids, starts_at_ms).instrument(span).await;
            if cluster.is_caught_up() {
                sales.prune_archive().await;
            }
        }
    }
}
