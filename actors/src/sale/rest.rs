//! A finished sale at rest: its state lies on the node's shelf, and only what is asked of every sale all the time stays here.
//! Any command, and any read that needs more, brings it back first.

use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use cluster::level::Level;
use domain::rejection::Phase;
use domain::{Sale, SaleImage};
use prost::Message as _;
use proto::log::v1 as log;

use super::handle::{ReadFailure, SaleHandle};
use super::message::Creation;
use super::owner::{Owner, State, Surroundings};
use super::view::{Figures, Remarks, Summary};
use crate::codec::snapshot::{read, write};
use crate::shelf::{Note, Shelved};

/// An event that nobody has closed is over when this much time has passed since its start and the end of its entry.
const OVER_AFTER_MS: u64 = 86_400_000;

pub(crate) struct Resting {
    /// A `SaleSnapshot` with its layout and its state.
    shelved: Box<dyn Shelved>,
    pub len: usize,
    pub has_vault: bool,
    pub(super) summary: Summary,
    pub(super) figures: Figures,
    pub(super) remarks: Remarks,
    note: Mutex<Note>,
}

/// What stays in memory of a sale, taken while it is there.
struct Outline {
    has_vault: bool,
    summary: Summary,
    figures: Figures,
    remarks: Remarks,
    note: Note,
}

/// A sale that may rest, to be written out away from its actor.
pub(crate) struct Drowsy {
    outline: Outline,
    image: SaleImage,
    layout: Bytes,
    level: Level,
    around: Surroundings,
}

impl Outline {
    /// Returns `None` unless the sale is finished: closed or over, long without a command, and with nothing that time or a
    /// leader would change. `starts_at_ms` is the start that the cluster map has; 0: none is known.
    fn of_finished(sale: &Sale, starts_at_ms: u64, around: &Surroundings) -> Option<Outline> {
        let (shelf, now_ms) = (around.shelf.get()?, around.clock.now_ms());
        if now_ms.saturating_sub(sale.now_ms()) < around.config.rest_after_ms {
            return None;
        }
        let is_over =
            (1..now_ms.saturating_sub(OVER_AFTER_MS)).contains(&sale.ends_ms(starts_at_ms));
        let is_finished = (sale.phase() == Phase::Closed || is_over)
            && sale.next_deadline_ms().is_none()
            && !(sale.has_payments_due() || sale.has_errands() || sale.has_seasons_due())
            && sale.office_counts(now_ms) == sale.office_counts(u64::MAX);
        is_finished.then(|| Outline {
            has_vault: sale.image().has_vault(),
            summary: Summary::of(sale),
            figures: Figures::of(sale, 0, now_ms),
            remarks: Remarks::of(sale),
            note: shelf.note(sale, now_ms),
        })
    }

    /// Blocks. A sale for which the shelf has no room stays in memory.
    fn shelve(self, snapshot: &log::SaleSnapshot, around: &Surroundings) -> Option<Arc<Resting>> {
        let bytes = snapshot.encode_to_vec();
        let len = bytes.len();
        let shelved = around.shelf.get()?.put(bytes);
        let shelved =
            shelved.inspect_err(|error| tracing::warn!(%error, "a finished sale stays in memory"));
        let Outline {
            has_vault,
            summary,
            figures,
            remarks,
            note,
        } = self;
        Some(Arc::new(Resting {
            shelved: shelved.ok()?,
            len,
            has_vault,
            summary,
            figures,
            remarks,
            note: Mutex::new(note),
        }))
    }
}

impl Drowsy {
    /// Blocks.
    pub fn shelve(self) -> Option<Arc<Resting>> {
        let snapshot = log::SaleSnapshot {
            layout: self.layout,
            ..write(&self.image.state(), self.level)
        };
        self.outline.shelve(&snapshot, &self.around)
    }
}

impl Resting {
    /// Shelves a sale that was just read from a group's snapshot, if it is finished. Blocks.
    pub fn of_restored(
        sale: &Sale,
        snapshot: &log::SaleSnapshot,
        around: &Surroundings,
    ) -> Option<Arc<Resting>> {
        Outline::of_finished(sale, 0, around)?.shelve(snapshot, around)
    }

    /// Returns the sale's part of a snapshot, without its id and index. Blocks.
    pub fn snapshot(&self) -> io::Result<log::SaleSnapshot> {
        Ok(log::SaleSnapshot::decode(Bytes::from(
            self.shelved.read()?,
        ))?)
    }
}

impl SaleHandle {
    /// Returns the sale if it may rest, and nothing has needed it since the last call.
    pub(crate) async fn drowse(&self, starts_at_ms: u64) -> Option<Drowsy> {
        self.glance(move |owner| owner.drowse(starts_at_ms))
            .await
            .ok()?
    }

    /// Drops the sale's tables, unless something has needed them since `drowse`.
    pub(crate) async fn rest(&self, resting: Arc<Resting>) {
        // A sale that has left the node takes no memory either.
        let _stopped = self.glance(move |owner| owner.rest(resting)).await;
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
            match owner.noted(now_ms, noted) {
                Some(noted) => Ok(noted),
                None => owner.peek(|sale| read(sale, now_ms)),
            }
        };
        self.glance(glance).await?
    }

    /// As `read`, for callers that ask all sales once: one at rest is loaded for this read alone.
    pub async fn peek<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Sale) -> T + Send + 'static,
    ) -> Result<T, ReadFailure> {
        self.glance(move |owner| owner.peek(read)).await?
    }
}

impl Owner {
    fn drowse(&mut self, starts_at_ms: u64) -> Option<Drowsy> {
        if std::mem::take(&mut self.was_needed) || !self.is_quiet() {
            return None;
        }
        let sale = self.live().ok()?;
        Some(Drowsy {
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

    fn rest(&mut self, resting: Arc<Resting>) {
        if self.was_needed || !self.is_quiet() || self.live().is_err() {
            return;
        }
        self.set_state(State::Resting(resting));
        self.creation = Arc::new(Creation {
            layout: Bytes::new(),
        });
        self.change_log.restart(self.revision());
        (self.scratch, self.changes, self.waiting, self.turnstile) = Default::default();
    }

    /// Brings the sale back, if it rests. The shelf forgets it, so no erasure leaves a copy there.
    #[inline]
    pub(super) fn wake(&mut self) {
        self.was_needed = true;
        if let State::Resting(resting) = &self.state {
            let (sale, layout) = self.load(resting);
            self.creation = Arc::new(Creation { layout });
            self.set_state(State::live(*sale, self.around.config.journal_bytes));
        }
    }

    /// A shelf that has lost the sale fails its actor, which stops the replica. A restart has the sale from the group's
    /// snapshot and log.
    #[cold]
    fn load(&self, resting: &Resting) -> (Box<Sale>, Bytes) {
        self.around.metrics.observe_load();
        let loaded = resting
            .snapshot()
            .map_err(|error| error.to_string())
            .and_then(|it| {
                let sale =
                    read(it.contents.as_ref(), &it.chapters).map_err(|why| why.to_string())?;
                Ok((Box::new(sale), Bytes::copy_from_slice(&it.layout)))
            });
        loaded.unwrap_or_else(|why| panic!("resting sale {} cannot be loaded: {why}", self.id.0))
    }

    pub(super) fn peek<T>(&self, read: impl FnOnce(&Sale) -> T) -> Result<T, ReadFailure> {
        match self.resting() {
            Some(resting) => Ok(read(&self.load(resting).0)),
            None => self.live().map(read),
        }
    }

    fn noted<N: 'static, T>(&self, now_ms: u64, noted: impl FnOnce(&N) -> Option<T>) -> Option<T> {
        let resting = self.resting()?;
        let mut note = resting.note.lock().unwrap_or_else(PoisonError::into_inner);
        if note.until_ms <= now_ms {
            *note = self.around.shelf.get()?.note(&self.load(resting).0, now_ms);
        }
        noted(note.content.downcast_ref()?)
    }

    /// Returns `None` of a fenced sale too, which is not read.
    fn resting(&self) -> Option<&Resting> {
        match &self.state {
            State::Resting(resting) if !self.is_fenced => Some(resting),
            _ => None,
        }
    }
}
