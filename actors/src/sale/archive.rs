//! An archived sale: its state is in the node's archive, and only what is polled of every sale stays in memory. Any
//! command, or a read that needs more, loads it first.

use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use cluster::level::Level;
use domain::rejection::Phase;
use domain::{Sale, SaleImage};
use prost::Message as _;
use proto::log::v1 as log;

use super::answering::fail_calls;
use super::handle::{ReadFailure, SaleHandle};
use super::message::{Creation, Message};
use super::owner::{Owner, SaleContext, State};
use super::view::{Remarks, SaleStats, Summary};
use crate::archive::{ArchivedBytes, Note};
use crate::codec::answer::FailureReason;
use crate::codec::snapshot::{read, write};

const LOG_TARGET: &str = "actors::sale::rest";

/// An event that nobody has closed is over when this much time has passed since its start and the end of its entry.
const OVER_AFTER_MS: u64 = 86_400_000;

/// How often a sale is read from the shelf before an entry of the log fails it.
const DELIVERY_ATTEMPTS: usize = 3;
/// The delay that callers are given when their sale cannot be loaded.
const RETRY_MS: u32 = 1_000;

pub(crate) struct ArchivedSale {
    /// A `SaleSnapshot` with its layout and its state.
    stored: Box<dyn ArchivedBytes>,
    pub len: usize,
    pub has_vault: bool,
    pub(super) summary: Summary,
    pub(super) figures: SaleStats,
    pub(super) remarks: Remarks,
    note: Mutex<Note>,
}

/// The figures of a sale that stay in memory, taken while it is there.
struct Outline {
    has_vault: bool,
    summary: Summary,
    figures: SaleStats,
    remarks: Remarks,
    note: Note,
}

/// A sale that may rest, to be written out away from its actor.
pub(crate) struct ArchiveCandidate {
    outline: Outline,
    image: SaleImage,
    layout: Bytes,
    level: Level,
    around: SaleContext,
}

impl Outline {
    /// Returns `None` unless the sale is finished: closed or over, long without a command, and with nothing that time or a
    /// leader would change. `starts_at_ms` is the start that the cluster map has; 0: none is known.
    fn of_finished(sale: &Sale, starts_at_ms: u64, around: &SaleContext) -> Option<Outline> {
        let (archive, now_ms) = (around.archive.get()?, around.clock.now_ms());
        if now_ms.saturating_sub(sale.now_ms()) < around.config.rest_after_ms {
            return None;
        }
        let is_over = (1..now_ms.saturating_sub(OVER_AFTER_MS))
            .contains(&sale.ends_ms(starts_at_ms))
            && sale.sale_closes_ms() <= Some(now_ms);
        let is_finished = (sale.phase() == Phase::Closed || is_over)
            && sale.next_deadline_ms().is_none()
            && !sale.has_debts()
            && sale.desk().rebookings.is_empty()
            && sale.check_no_import().is_ok()
            && !sale.vault().has_checkouts()
            && !(sale.has_payments_due() || sale.has_errands() || sale.has_seasons_due())
            && sale.office_counts(now_ms) == sale.office_counts(u64::MAX);
        is_finished.then(|| Outline {
            has_vault: sale.image().has_vault(),
            summary: Summary::of(sale, now_ms),
            figures: SaleStats::of(sale, 0, now_ms),
            remarks: Remarks::of(sale),
            note: archive.note(sale, now_ms),
        })
    }

    /// Blocks. A sale for which the shelf has no room stays in memory.
    fn store(
        self,
        snapshot: &log::SaleSnapshot,
        around: &SaleContext,
    ) -> Option<Arc<ArchivedSale>> {
        let bytes = snapshot.encode_to_vec();
        let len = bytes.len();
        let stored = around.archive.get()?.put(bytes);
        let stored = stored.inspect_err(
            |error| tracing::warn!(target: LOG_TARGET, %error, "cannot archive a finished sale; it stays in memory"),
        );
        let Outline {
            has_vault,
            summary,
            figures,
            remarks,
            note,
        } = self;
        Some(Arc::new(ArchivedSale {
            stored: stored.ok()?,
            len,
            has_vault,
            summary,
            figures,
            remarks,
            note: Mutex::new(note),
        }))
    }
}

impl ArchiveCandidate {
    /// Blocks.
    pub fn store(self) -> Option<Arc<ArchivedSale>> {
        let snapshot = log::SaleSnapshot {
            layout: self.layout,
            ..write(&self.image.state(), self.level)
        };
        self.outline.store(&snapshot, &self.around)
    }
}

impl ArchivedSale {
    /// Shelves a sale that was just read from a group's snapshot, if it is finished. Blocks.
    pub fn of_restored(
        sale: &Sale,
        snapshot: &log::SaleSnapshot,
        around: &SaleContext,
    ) -> Option<Arc<ArchivedSale>> {
        Outline::of_finished(sale, 0, around)?.store(snapshot, around)
    }

    /// Returns the sale and its layout. Blocks.
    fn load(&self, around: &SaleContext) -> Option<(Box<Sale>, Bytes)> {
        around.metrics.observe_load();
        let loaded = self.snapshot().and_then(|it| {
            let sale = read(it.contents.as_ref(), &it.chapters).map_err(io::Error::other)?;
            Ok((Box::new(sale), Bytes::copy_from_slice(&it.layout)))
        });
        let loaded = loaded.inspect_err(
            |error| tracing::error!(target: LOG_TARGET, %error, "cannot load an archived sale"),
        );
        loaded.ok()
    }

    fn noted<N: 'static, T>(&self, now_ms: u64, noted: impl FnOnce(&N) -> Option<T>) -> Option<T> {
        let note = self.note.lock().unwrap_or_else(PoisonError::into_inner);
        noted(
            note.content
                .downcast_ref()
                .filter(|_| now_ms < note.until_ms)?,
        )
    }

    /// Returns the sale's part of a snapshot, without its id and index. Blocks.
    pub fn snapshot(&self) -> io::Result<log::SaleSnapshot> {
        Ok(log::SaleSnapshot::decode(Bytes::from(self.stored.read()?))?)
    }
}

impl SaleHandle {
    /// Returns the sale if it may rest, and nothing has needed it since the last call.
    pub(crate) async fn drowse(&self, starts_at_ms: u64) -> Option<ArchiveCandidate> {
        self.glance(move |owner| owner.drowse(starts_at_ms))
            .await
            .ok()?
    }

    /// Drops the sale's tables, unless something has needed them since `drowse`.
    pub(crate) async fn rest(&self, archived: Arc<ArchivedSale>) {
        // A sale that has left the node takes no memory either.
        let _stopped = self.glance(move |owner| owner.rest(archived)).await;
    }

    /// As `read_now`, for callers that ask all sales again and again: it keeps none in memory, and one at rest answers from
    /// the note that the shelf has written of it.
    pub async fn read_or_note<N: 'static, T: Send + 'static>(
        &self,
        read: impl FnOnce(&Sale, u64) -> T + Send + 'static,
        noted: impl FnOnce(&N) -> Option<T> + Send + 'static,
    ) -> Result<T, ReadFailure> {
        let glance = move |owner: &mut Owner| {
            let now_ms = owner.now_ms();
            Ok::<_, ReadFailure>(match owner.archived() {
                Some(archived) => Err((Arc::clone(archived), owner.around.clone(), now_ms, read)),
                None => Ok(read(owner.live()?, now_ms)),
            })
        };
        let (archived, around, now_ms, read) = match self.glance(glance).await?? {
            Ok(read) => return Ok(read),
            Err(at_rest) => at_rest,
        };
        if let Some(noted) = archived.noted(now_ms, noted) {
            return Ok(noted);
        }
        let background = Arc::clone(&around.background);
        let load = move || {
            let (sale, _layout) = archived.load(&around)?;
            let note = around.archive.get()?.note(&sale, now_ms);
            *archived.note.lock().unwrap_or_else(PoisonError::into_inner) = note;
            Some(read(&sale, now_ms))
        };
        let read = background.work_in_turn("load", load).await;
        read.flatten().ok_or(ReadFailure::Stopped)
    }

    /// As `read`, for callers that ask all sales once: one at rest is loaded for this read alone, away from its actor.
    pub async fn peek<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Sale) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        self.read_or_note(|sale, _| read(sale), |(): &()| None)
            .await
    }

    /// Returns the last index that the sale was handed, and its image at that.
    pub(super) async fn image(&self) -> Result<(u64, SaleImage), ReadFailure> {
        loop {
            let glance =
                |owner: &mut Owner| (owner.applied_index, owner.live().map(Sale::image).ok());
            let (index, image) = self.glance(glance).await?;
            if let Some(image) = image {
                return Ok((index, image));
            }
            let image = self.peek(Sale::image).await?;
            // It may have been brought back and changed in between.
            if self.glance(|owner| owner.applied_index).await? == index {
                return Ok((index, image));
            }
        }
    }
}

impl Owner {
    fn drowse(&mut self, starts_at_ms: u64) -> Option<ArchiveCandidate> {
        if std::mem::take(&mut self.was_needed) || !self.is_quiet() {
            return None;
        }
        let sale = self.live().ok()?;
        Some(ArchiveCandidate {
            outline: Outline::of_finished(sale, starts_at_ms, &self.around)?,
            image: sale.image(),
            layout: self.creation.layout.clone(),
            level: self.level.get(),
            around: self.around.clone(),
        })
    }

    fn is_quiet(&self) -> bool {
        self.shared.queued.load(Ordering::Acquire) == 0
            && self.in_flight.len() == 0
            && self.stalled.is_none()
            && !self.is_copied()
    }

    fn rest(&mut self, archived: Arc<ArchivedSale>) {
        if self.was_needed || !self.is_quiet() || self.live().is_err() {
            return;
        }
        self.set_state(State::Archived(archived));
        self.creation = Arc::new(Creation {
            layout: Bytes::new(),
        });
        self.change_log.restart(self.revision());
        (self.scratch, self.waiting, self.turnstile) = Default::default();
    }

    /// Brings the sale back if it rests and a message needs it. The shelf forgets it then, so no erasure leaves a copy there.
    ///
    /// Returns the message, unless the sale cannot be loaded now: then its caller is told so. Only an entry of the log cannot
    /// be refused. It fails the actor, which stops the replica; a restart has the sale from the group's snapshot and log.
    #[cold]
    pub(super) fn wake_for(&mut self, message: Message) -> Option<Message> {
        let State::Archived(archived) = &self.state else {
            return Some(message);
        };
        let attempts = if matches!(message, Message::Deliver(_)) {
            DELIVERY_ATTEMPTS
        } else {
            1
        };
        if let Some((sale, layout)) = (0..attempts).find_map(|_| archived.load(&self.around)) {
            self.creation = Arc::new(Creation { layout });
            self.set_state(State::live(*sale, self.around.config.journal_bytes));
            return Some(message);
        }
        match message {
            Message::Deliver(_) => panic!("cannot load archived sale {}", self.id.0),
            Message::Calls(calls) => {
                self.leave_queue(calls.call_ids.len());
                fail_calls(calls, FailureReason::Busy, RETRY_MS);
            }
            Message::Document(mut import) => {
                import.caller.answer_failed(FailureReason::Busy, RETRY_MS)
            }
            // A reader learns it from the end of its reply.
            _ => {}
        }
        None
    }

    /// Returns `None` of a fenced sale too, which is not read.
    fn archived(&self) -> Option<&Arc<ArchivedSale>> {
        match &self.state {
            State::Archived(archived) if !self.is_fenced => Some(archived),
            _ => None,
        }
    }
}
