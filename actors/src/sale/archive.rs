//! Offloads finished sales to the node's archive. Only the summaries that are polled for every sale stay in memory. Any
//! command, or a read that needs more, loads the sale again.

use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use onsale_cluster::piece::Segment;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_core::orders::OrderCursor;
use onsale_core::rejection::Phase;
use onsale_domain::Sale;
use onsale_domain::money::partner_money::PartnerSummary;
use onsale_domain::sale::SaleImage;
use onsale_log::v1 as log;
use onsale_map::level::Level;
use onsale_units::lock;
use prost::Message as _;

use super::handle::{ReadFailure, SaleHandle};
use super::message::{Creation, Message};
use super::owner::{Owner, SaleContext, State};
use super::reads::{AnyValue, downcast};
use super::resident::Resident;
use super::responder::fail_calls;
use crate::archive::{ArchivedBytes, CachedSummary, Reopened};
use crate::codec::answer::FailureReason;
use crate::codec::snapshot::{read, write};
use crate::sales::budget;

/// An event that nobody has closed is over when this much time has passed since its start and the end of its entry.
const OVER_AFTER_MS: u64 = 86_400_000;

/// The number of attempts to load a sale for a log entry, before the actor fails.
const DELIVERY_ATTEMPTS: usize = 3;
/// The delay that callers are given when their sale cannot be loaded.
const RETRY_MS: u32 = 1_000;

pub(crate) struct ArchivedSale {
    /// A `SaleSnapshot` without its feed marks. Its index stays valid, because every log entry loads the sale.
    stored: Box<dyn ArchivedBytes>,
    pub(super) resident: Resident,
    cached: Mutex<CachedSummary>,
}

/// The actor's and the node's summaries of a sale that is about to be archived.
struct Summaries {
    resident: Resident,
    cached: CachedSummary,
}

/// A copy of a finished sale, to be written to the archive outside its actor.
struct ArchiveCandidate {
    /// The number of the scan that made the copy.
    scan: u64,
    id: SaleId,
    applied_index: u64,
    summaries: Summaries,
    image: SaleImage,
    layout: Bytes,
    level: Level,
    context: SaleContext,
}

/// Returns whether the sale has had no command for the configured time.
fn is_long_idle(sale: &Sale, context: &SaleContext) -> bool {
    context.clock.now_ms().saturating_sub(sale.now_ms()) >= context.config.archive_after_ms
}

/// Returns whether the sale is over, or closed and idle for long enough, and has no pending deadlines or leader tasks.
/// `starts_at_ms` is the event's start in the cluster map, or 0 if unknown.
fn is_finished(sale: &Sale, starts_at_ms: u64, context: &SaleContext) -> bool {
    let (now_ms, has_waited) = (context.clock.now_ms(), is_long_idle(sale, context));
    // A sale that is ahead of the clock stays in memory, where the checks of the clock find it.
    if sale.organiser().is_some() || (!has_waited && sale.now_ms() > now_ms) {
        return false;
    }
    let scheduled_ms = sale.after_sale_header().schedule.and_then(|it| it.starts_at_ms);
    let starts_at_ms = starts_at_ms.max(scheduled_ms.unwrap_or(0));
    // The event has a known end (not 0) that is long enough ago, and its sales window is not still open.
    let is_over = (1..now_ms.saturating_sub(OVER_AFTER_MS)).contains(&sale.retention(starts_at_ms).latest_ms)
        && sale.sale_closes_ms() <= Some(now_ms);
    // No work or money may be outstanding. The last condition checks that the counts, which stay in memory, cannot
    // change with time alone.
    (is_over || (sale.phase() == Phase::Closed && has_waited))
        && sale.next_deadline_ms().is_none()
        && (is_over || sale.event_reminder_ms().is_none())
        && !sale.has_debts()
        && sale.next_series_update().is_none()
        && sale.after_sale_header().rebookings.is_empty()
        && sale.check_no_import().is_ok()
        && !sale.vault().has_checkouts()
        && !sale.protocol().needs_attention()
        && !(sale.has_payments_due() || sale.has_background_work() || crate::relay::is_needed(sale))
        && sale.after_sale_counts(now_ms) == sale.after_sale_counts(u64::MAX)
}

/// Encodes the part of a snapshot that an archive stores. It is the same for a sale in memory and in a snapshot.
fn encode_state(snapshot: log::SaleSnapshot) -> Vec<u8> {
    log::SaleSnapshot { feed_marks: Vec::new(), ..snapshot }.encode_to_vec()
}

impl Summaries {
    fn new(id: SaleId, sale: &Sale, layout: &[u8], context: &SaleContext) -> Option<Summaries> {
        let (archive, now_ms) = (context.archive.get()?, context.clock.now_ms());
        Some(Summaries { resident: Resident::new(sale, now_ms), cached: archive.summarise(id, sale, layout, now_ms) })
    }

    /// Writes the snapshot to the archive, blocking. If that fails, the sale stays in memory.
    fn store(self, snapshot: log::SaleSnapshot, context: &SaleContext) -> Option<Arc<ArchivedSale>> {
        let Summaries { resident, cached } = self;
        let stored = context.archive.get()?.put(encode_state(snapshot), &resident.encode(), &cached);
        let stored =
            stored.inspect_err(|error| tracing::warn!(%error, "cannot archive a finished sale; it stays in memory"));
        Some(Arc::new(ArchivedSale { stored: stored.ok()?, resident, cached: Mutex::new(cached) }))
    }
}

impl ArchiveCandidate {
    /// Encodes the sale and writes it to the archive, with blocking I/O.
    pub fn store(self) -> Option<Arc<ArchivedSale>> {
        let state = write(&self.image.state(), self.level);
        let snapshot =
            log::SaleSnapshot { sale_id: self.id.0, applied_index: self.applied_index, layout: self.layout, ..state };
        self.summaries.store(snapshot, &self.context)
    }
}

impl ArchivedSale {
    /// Finds a sale of a group's snapshot in the archive, without decoding it. Blocks.
    pub(crate) fn reopen(snapshot: &log::SaleSnapshot, context: &SaleContext) -> Option<Arc<ArchivedSale>> {
        if snapshot.frozen.is_some() || SaleId(snapshot.sale_id).is_organiser() {
            return None;
        }
        let Reopened { stored, resident, cached } = context.archive.get()?.reopen(&encode_state(snapshot.clone()))?;
        let resident = Resident::decode(&resident)?;
        // Summaries from the future were made under a wrong clock. Expired ones are stored again, so that the next
        // start finds the renewed ones.
        let made_ms = resident.made_ms.max(resident.summary.now_ms);
        if !(made_ms..cached.until_ms).contains(&context.clock.now_ms()) {
            return None;
        }
        tracing::debug!(sale = snapshot.sale_id, "found an unchanged sale in the archive");
        Some(Arc::new(ArchivedSale { stored, resident, cached: Mutex::new(cached) }))
    }

    /// Archives a sale that was just read from a group's snapshot, if it is finished. One with a recent command stays
    /// in memory if its weight fits in the `allowance`. Blocks.
    pub(crate) fn from_restored(
        sale: &Sale,
        snapshot: &log::SaleSnapshot,
        allowance: &mut usize,
        context: &SaleContext,
    ) -> Option<Arc<ArchivedSale>> {
        if context.archive.get().is_none() || !is_finished(sale, 0, context) {
            return None;
        }
        if !is_long_idle(sale, context)
            && let Some(rest) = allowance.checked_sub(budget::weight(sale))
        {
            *allowance = rest;
            return None;
        }
        Summaries::new(SaleId(snapshot.sale_id), sale, &snapshot.layout, context)?.store(snapshot.clone(), context)
    }

    /// Returns the sale and its layout. Blocks.
    fn load(&self, context: &SaleContext) -> Option<(Box<Sale>, Bytes)> {
        context.metrics.observe_load();
        let loaded = self.snapshot().and_then(|it| {
            let sale = read(it.contents.as_ref(), &it.chapters).map_err(io::Error::other)?;
            Ok((Box::new(sale), Bytes::copy_from_slice(&it.layout)))
        });
        let loaded = loaded.inspect_err(|error| tracing::error!(%error, "cannot load an archived sale"));
        loaded.ok()
    }

    /// Reads the cached summary. Returns `None` if it has expired, is not an `N`, or does not give `read` its answer.
    pub(super) fn read_cached<N: 'static, T>(&self, now_ms: u64, read: impl FnOnce(&N) -> Option<T>) -> Option<T> {
        let cached = self.cached();
        let content = cached.content.downcast_ref::<N>();
        content.filter(|_| now_ms < cached.until_ms).and_then(read)
    }

    fn cached(&self) -> MutexGuard<'_, CachedSummary> {
        lock(&self.cached)
    }

    /// Returns the sale's part of a snapshot, without its feed marks. Blocks.
    pub fn snapshot(&self) -> io::Result<log::SaleSnapshot> {
        Ok(log::SaleSnapshot::decode(Bytes::from(self.stored.read()?))?)
    }

    /// Like `snapshot`, but returns it as it is stored.
    pub fn segment(&self) -> io::Result<Segment> {
        self.stored.segment()
    }
}

type SaleRead = Box<dyn FnOnce(&Sale, u64) -> AnyValue + Send>;
type SummaryRead<N> = Box<dyn FnOnce(&N) -> Option<AnyValue> + Send>;

impl SaleHandle {
    /// Returns the sale's weight in the budget for finished sales, or 0 unless it is finished and in memory.
    pub(crate) async fn finished_weight(&self, starts_at_ms: u64) -> usize {
        let weight = self.inspect(move |owner| {
            let sale = owner.live().ok()?;
            is_finished(sale, starts_at_ms, &owner.context).then(|| budget::weight(sale))
        });
        weight.await.ok().flatten().unwrap_or(0)
    }

    /// Archives the sale if it is finished and has not been used since the last call. Unless `is_urgent`, it must also
    /// have had no command for the configured time.
    pub(crate) async fn archive(&self, starts_at_ms: u64, is_urgent: bool) {
        let candidate = self.inspect(move |owner| owner.archive_candidate(starts_at_ms, is_urgent));
        let Ok(Some(candidate)) = candidate.await else {
            return;
        };
        let (scan, background) = (candidate.scan, Arc::clone(&candidate.context.background));
        if let Some(Some(archived)) = background.run_blocking("rest", || candidate.store()).await {
            // If the actor has stopped, its memory is already free.
            let _stopped = self.inspect(move |owner| owner.offload(archived, scan)).await;
        }
    }

    /// Like `read_now`, for periodic scans of all sales. It does not keep a sale in memory. An archived sale is
    /// answered by `read_cached` from its [`CachedSummary`] if possible, and otherwise loaded temporarily.
    pub async fn read_or_cached<N: 'static, T: Send + 'static>(
        &self,
        read: impl FnOnce(&Sale, u64) -> T + Send + 'static,
        read_cached: impl FnOnce(&N) -> Option<T> + Send + 'static,
    ) -> Result<T, ReadFailure> {
        let read = move |sale: &Sale, now_ms: u64| Box::new(read(sale, now_ms)) as AnyValue;
        let read_cached = move |summary: &N| Some(Box::new(read_cached(summary)?) as AnyValue);
        self.read_any_or_cached::<N>(Box::new(read), Box::new(read_cached)).await.map(downcast)
    }

    async fn read_any_or_cached<N: 'static>(
        &self,
        read: SaleRead,
        read_cached: SummaryRead<N>,
    ) -> Result<AnyValue, ReadFailure> {
        let mut read_cached = Some(read_cached);
        if let Some(Some(value)) = self.archived_summary(|summary: &N| read_cached.take()?(summary)) {
            return Ok(value);
        }
        // The inner `Err` is not a failure: it hands an archived sale back, to be read outside the actor.
        let inspect = move |owner: &mut Owner| {
            let now_ms = owner.now_ms();
            Ok::<_, ReadFailure>(match owner.archived() {
                Some(archived) => Err((Arc::clone(archived), owner.context.clone(), now_ms, read)),
                None => Ok(read(owner.live()?, now_ms)),
            })
        };
        let (archived, context, now_ms, read) = match self.inspect(inspect).await?? {
            Ok(value) => return Ok(value),
            Err(archived) => archived,
        };
        if let Some(value) = read_cached.and_then(|read| archived.read_cached(now_ms, read)) {
            return Ok(value);
        }
        let background = Arc::clone(&context.background);
        let id = self.id();
        let load = move || {
            let (sale, layout) = archived.load(&context)?;
            if archived.cached().until_ms <= now_ms {
                let cached = context.archive.get()?.summarise(id, &sale, &layout, now_ms);
                *archived.cached() = cached;
            }
            Some(read(&sale, now_ms))
        };
        let value = background.run_blocking_serially("load", load).await;
        value.flatten().ok_or(ReadFailure::Stopped)
    }

    /// Returns a value that is derived from an archived sale, or `None` if the sale is not archived. Unless `decode`
    /// accepts the attachment of this name, the sale is loaded temporarily, and `derive` returns the value and its new
    /// attachment.
    pub async fn read_attachment<T: Send + 'static>(
        &self,
        name: &'static str,
        decode: impl FnOnce(&[u8]) -> Option<T> + Send + 'static,
        derive: impl FnOnce(&Sale) -> (T, Vec<u8>) + Send + 'static,
    ) -> Result<Option<T>, ReadFailure> {
        let inspect = |owner: &mut Owner| Some((Arc::clone(owner.archived()?), owner.context.clone()));
        let Some((archived, context)) = self.inspect(inspect).await? else {
            return Ok(None);
        };
        let background = Arc::clone(&context.background);
        let read = move || {
            if let Some(value) = archived.stored.attachment(name).and_then(|bytes| decode(&bytes)) {
                return Some(value);
            }
            let (sale, _layout) = archived.load(&context)?;
            let (value, bytes) = derive(&sale);
            archived.stored.attach(name, bytes);
            Some(value)
        };
        let value = background.run_blocking_serially("load", read).await;
        value.flatten().map(Some).ok_or(ReadFailure::Stopped)
    }

    /// Returns the log level of the sale's last entry, without loading an archived sale.
    pub async fn level(&self) -> Result<Level, ReadFailure> {
        let level = |owner: &mut Owner| match owner.archived() {
            Some(archived) => Ok(archived.resident.level),
            None => owner.live().map(Sale::level),
        };
        self.inspect(level).await?
    }

    /// Returns whether the sale is archived, and has no unmatched money.
    pub fn is_archived_and_settled(&self) -> bool {
        self.settled_archive().is_some_and(|it| it.resident.stats.payments.unmatched == 0)
    }

    pub async fn archived_audit_period_ms(&self) -> Option<(u64, u64)> {
        Some(self.settled_archive()?.resident.audit_period_ms)
    }

    pub async fn archived_partners(&self) -> Option<Arc<PartnerSummary>> {
        Some(Arc::clone(&self.settled_archive()?.resident.partners))
    }

    /// Calls `read` with cursors that enclose what happened at the group's log indices `after + 1..=through`, unless
    /// nothing of it can concern the partner. It leaves an archived sale archived.
    ///
    /// A fenced sale is read too, because its move may be undone. A frozen one is not, and restarts its feed later.
    pub async fn read_feed<T: Send + 'static>(
        &self,
        partner: PartnerId,
        (after, through): (u64, u64),
        read: impl FnOnce(&Sale, OrderCursor, OrderCursor) -> T + Send + 'static,
    ) -> Result<Option<T>, ReadFailure> {
        let inspect = move |owner: &mut Owner| {
            let (start, end) = owner.feed_marks.span(after, through)?;
            let read = move |sale: &Sale| read(sale, start, end.unwrap_or(sale.feed_end()));
            // `Err` is not a failure: it hands an archived sale back, to be loaded outside the actor.
            match &owner.state {
                State::Live { sale, .. } => Some(Ok(read(sale))),
                State::Archived(archived) if archived.resident.partners.partners.contains(&partner) => {
                    Some(Err((Arc::clone(archived), owner.context.clone(), read)))
                }
                State::Archived(_) | State::Frozen(_) => None,
            }
        };
        let (archived, context, read) = match self.inspect(inspect).await?.transpose() {
            Ok(value) => return Ok(value),
            Err(archived) => archived,
        };
        let background = Arc::clone(&context.background);
        let load = move || Some(read(&archived.load(&context)?.0));
        let value = background.run_blocking_serially("load", load).await;
        value.flatten().map(Some).ok_or(ReadFailure::Stopped)
    }

    /// Like `read`, for a one-off scan of all sales. An archived sale is loaded temporarily, outside its actor.
    pub async fn peek<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Sale) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        self.read_or_cached(|sale, _| read(sale), |(): &()| None).await
    }

    /// Returns the sale's last applied log index and its image at that index.
    pub(super) async fn image(&self) -> Result<(u64, SaleImage), ReadFailure> {
        loop {
            let inspect = |owner: &mut Owner| (owner.applied_index, owner.live().map(Sale::image).ok());
            let (index, image) = self.inspect(inspect).await?;
            if let Some(image) = image {
                return Ok((index, image));
            }
            let image = self.peek(Sale::image).await?;
            // The sale may have been loaded and changed in the meantime.
            if self.inspect(|owner| owner.applied_index).await? == index {
                return Ok((index, image));
            }
        }
    }
}

impl Owner {
    fn archive_candidate(&mut self, starts_at_ms: u64, is_urgent: bool) -> Option<ArchiveCandidate> {
        self.archive_scans += 1;
        // Each scan clears `was_used`, so a sale qualifies only after a whole interval between scans without use.
        if std::mem::take(&mut self.was_used) || !self.is_idle() {
            return None;
        }
        let sale = self.live().ok()?;
        let is_due = is_urgent || is_long_idle(sale, &self.context);
        if !is_due || !is_finished(sale, starts_at_ms, &self.context) {
            return None;
        }
        Some(ArchiveCandidate {
            scan: self.archive_scans,
            id: self.id,
            applied_index: self.applied_index,
            summaries: Summaries::new(self.id, sale, &self.creation.layout, &self.context)?,
            image: sale.image(),
            layout: self.creation.layout.clone(),
            level: self.level.get(),
            context: self.context.clone(),
        })
    }

    fn is_idle(&self) -> bool {
        self.shared.queued.load(Ordering::Acquire) == 0
            && self.in_flight.len() == 0
            && self.stalled.is_none()
            && !self.is_being_copied()
    }

    /// Frees the sale's state, unless it has been used since `archive_candidate`.
    fn offload(&mut self, archived: Arc<ArchivedSale>, scan: u64) {
        // The timer's scans overlap with those of a replay, and a later one may have cleared `was_used`.
        if scan != self.archive_scans || self.was_used || !self.is_idle() || self.live().is_err() {
            return;
        }
        self.set_state(State::Archived(archived));
        self.feed_marks.shrink_for_archive();
        self.creation = Arc::new(Creation { layout: Bytes::new() });
        self.change_log.restart(self.revision());
        (self.scratch, self.waiting, self.meter, self.in_flight) = Default::default();
    }

    /// Loads an archived sale for a message. The archive's copy is then out of use, and is pruned.
    ///
    /// Returns the message, or fails it and returns `None` if loading fails. A log entry cannot be failed, so the actor
    /// panics instead. That stops the replica, and a restart recovers the sale from the group's snapshot and log.
    #[cold]
    pub(super) fn load_for(&mut self, message: Message) -> Option<Message> {
        let State::Archived(archived) = &self.state else {
            return Some(message);
        };
        let attempts = if matches!(message, Message::Deliver(_)) { DELIVERY_ATTEMPTS } else { 1 };
        if let Some((sale, layout)) = (0..attempts).find_map(|_| archived.load(&self.context)) {
            self.creation = Arc::new(Creation { layout });
            self.set_state(State::live(*sale, self.context.config.journal_bytes));
            return Some(message);
        }
        match message {
            Message::Deliver(_) => panic!("cannot load archived sale {}", self.id.0),
            Message::Calls(calls) => {
                self.leave_queue(calls.call_ids.len());
                fail_calls(calls, FailureReason::Busy, RETRY_MS);
            }
            Message::Document(mut call) => call.caller.answer_failed(FailureReason::Busy, RETRY_MS),
            // Dropping a read closes its reply channel.
            _ => {}
        }
        None
    }

    /// Also returns `None` if the sale is fenced for a move, because it must not be read then.
    fn archived(&self) -> Option<&Arc<ArchivedSale>> {
        match &self.state {
            State::Archived(archived) if !self.is_fenced => Some(archived),
            _ => None,
        }
    }
}
