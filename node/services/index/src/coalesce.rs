//! Coalesces the changes of one *drain*, which is one read of the change feed, into a single write.
//!
//! A hold that was placed, extended and confirmed since the previous drain becomes one row that is written once.
//!
//! A sale's [`Watermark`] records the revision up to which it is indexed. To *reopen* a sale is to reset it, which
//! deletes its orders.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use foldhash::quality::RandomState;
use onsale_core::change::{Change, Fact};
use onsale_core::ids::{HoldId, OrderId, SaleId};

use super::chunk::StoredRow;
use super::keys;
use super::row::{Row, RowState};
use super::state::{IndexState, Watermark, Watermarks};
use super::store::{Batch, StoreError};

/// A hold or an order that the drain touched.
#[derive(Clone, Copy, Debug)]
struct Pending {
    /// Set if the row was stored as a live hold before this drain.
    live_hold: Option<HoldId>,
    /// The row's latest value, or `None` if a reset of the sale deleted it.
    latest: Option<Row>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum RowId {
    Hold(HoldId),
    Order(OrderId),
}

/// The result of applying a sale's changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Applied,
    /// The changes are inconsistent with the stored rows, so the sale must be rebuilt.
    Mismatch,
}

pub(super) struct Writes {
    /// The writes that the other fields do not cover.
    pub batch: Batch,
    pub archived: Vec<StoredRow>,
    /// The sale and hold IDs of stored live holds that have ended or changed.
    pub ended: Vec<(u64, u128)>,
    /// The live holds that are new or have changed.
    pub live: Vec<Row>,
    pub watermarks: Watermarks,
    /// Whether a sale was reset, which makes its stored orders stale.
    pub reopened: bool,
    pub rows: usize,
}

pub(super) struct Drain<'l> {
    index: &'l IndexState,
    /// Every hold passes through this map, so it uses a fast hasher. Partners choose the IDs, but can observe neither
    /// hashes nor lookup times.
    touched: HashMap<(u64, RowId), Pending, RandomState>,
    /// Ended holds whose id was used again in the same drain.
    replaced: Vec<Pending>,
    /// Changes to stored orders: the sale, the order, and its remaining seats or `None` if it was cancelled.
    amended: Vec<(u64, OrderId, Option<u32>)>,
    reopened: BTreeSet<u64>,
    /// The sales with a mismatch. The only write for them is the removal of their watermark.
    invalid: BTreeSet<u64>,
    watermarks: Watermarks,
}

impl<'l> Drain<'l> {
    pub fn new(index: &'l IndexState) -> Drain<'l> {
        Drain {
            index,
            touched: HashMap::default(),
            replaced: Vec::new(),
            amended: Vec::new(),
            reopened: BTreeSet::new(),
            invalid: BTreeSet::new(),
            watermarks: BTreeMap::new(),
        }
    }

    /// Applies changes of an indexed sale. After a mismatch, the caller must not pass more changes of that sale.
    pub fn apply(&mut self, sale: SaleId, changes: &[Change]) -> Outcome {
        let outcome = self.fold_all(sale, changes);
        if outcome == Outcome::Mismatch {
            self.invalid.insert(sale.0);
        }
        outcome
    }

    fn fold_all(&mut self, sale: SaleId, changes: &[Change]) -> Outcome {
        let Some(mut watermark) = self.watermarks.get(&sale.0).copied().or_else(|| self.index.watermark(sale)) else {
            return Outcome::Mismatch;
        };
        for change in changes {
            // Already indexed. The log is replayed after a restart.
            if change.revision.0 <= watermark.revision {
                continue;
            }
            // Revisions are consecutive, so a jump means that changes were lost.
            if change.revision.0 != watermark.revision + 1
                || self.fold(sale, &mut watermark, change) == Outcome::Mismatch
            {
                return Outcome::Mismatch;
            }
            watermark.revision = change.revision.0;
        }
        self.watermarks.insert(sale.0, watermark);
        Outcome::Applied
    }

    fn fold(&mut self, sale: SaleId, watermark: &mut Watermark, change: &Change) -> Outcome {
        match change.fact {
            Fact::HoldPlaced { hold, buyer, partner, channel, seats, deadline_ms } => {
                let row = Row {
                    sale,
                    at_ms: change.at_ms,
                    hold,
                    order: None,
                    state: RowState::Held,
                    partner,
                    channel,
                    buyer,
                    seats,
                    held_at_ms: change.at_ms,
                    deadline_ms,
                };
                self.insert(RowId::Hold(hold), row, None);
                Outcome::Applied
            }
            Fact::HoldChanged { hold, seats, deadline_ms } => self.change_hold(sale, hold, |row| {
                row.seats = seats;
                row.deadline_ms = deadline_ms;
            }),
            Fact::HoldReleased { hold, .. } => self.change_hold(sale, hold, |row| row.state = RowState::Released),
            Fact::HoldExpired { hold, .. } => self.change_hold(sale, hold, |row| row.state = RowState::Expired),
            Fact::OrderPlaced { order, hold, seats, .. } => self.confirm(sale, hold, |held| Row {
                at_ms: change.at_ms,
                order: Some(order),
                state: RowState::Paid,
                seats,
                ..held
            }),
            Fact::OrderCancelled { order } => self.amend(sale, watermark, order, None),
            Fact::OrderShrunk { order, seats } => self.amend(sale, watermark, order, Some(seats)),
            Fact::SaleReopened { .. } => {
                self.reopen(sale, watermark);
                Outcome::Applied
            }
            Fact::SeatsChanged { .. } | Fact::PhaseChanged { .. } | Fact::PlanRevised { .. } | Fact::RulesSet => {
                Outcome::Applied
            }
        }
    }

    fn insert(&mut self, id: RowId, row: Row, live_hold: Option<HoldId>) {
        let pending = Pending { live_hold, latest: Some(row) };
        let previous = self.touched.insert((row.sale.0, id), pending);
        self.replaced.extend(previous);
    }

    fn change_hold(&mut self, sale: SaleId, hold: HoldId, change: impl FnOnce(&mut Row)) -> Outcome {
        let Some(row) = self.load(sale, hold).and_then(|pending| pending.latest.as_mut()) else {
            return Outcome::Mismatch;
        };
        change(row);
        Outcome::Applied
    }

    /// Replaces a hold's row with its order's. The order inherits `live_hold`, so that the stored hold is still
    /// removed.
    fn confirm(&mut self, sale: SaleId, hold: HoldId, order: impl FnOnce(Row) -> Row) -> Outcome {
        let held = self.load(sale, hold).copied();
        let Some((pending, row)) = held.and_then(|held| Some((held, held.latest?))) else { return Outcome::Mismatch };
        self.touched.remove(&(sale.0, RowId::Hold(hold)));
        let row = order(row);
        let id = RowId::Order(row.order.unwrap_or_default());
        self.insert(id, row, pending.live_hold);
        Outcome::Applied
    }

    /// Records an order's remaining seats, or its cancellation if `seats_left` is `None`.
    fn amend(&mut self, sale: SaleId, watermark: &mut Watermark, order: OrderId, seats_left: Option<u32>) -> Outcome {
        let pending = self.touched.get_mut(&(sale.0, RowId::Order(order)));
        match pending.and_then(|pending| pending.latest.as_mut()) {
            Some(row) => match seats_left {
                Some(seats) => row.seats = seats,
                None => row.state = RowState::Cancelled,
            },
            None => {
                // The order is already stored, so the change gets a key of its own. The counter tells searches to look
                // for such keys.
                watermark.cancellations += 1;
                self.amended.push((sale.0, order, seats_left));
            }
        }
        Outcome::Applied
    }

    fn reopen(&mut self, sale: SaleId, watermark: &mut Watermark) {
        watermark.reopened = watermark.reopened.wrapping_add(1);
        watermark.cancellations = 0;
        self.reopened.insert(sale.0);
        self.amended.retain(|(sale_id, ..)| *sale_id != sale.0);
        for ((sale_id, id), pending) in &mut self.touched {
            if *sale_id == sale.0 && matches!(id, RowId::Order(_)) {
                pending.latest = None;
            }
        }
        let is_order = |row: Row| row.sale == sale && row.order.is_some();
        for pending in &mut self.replaced {
            if pending.latest.is_some_and(is_order) {
                pending.latest = None;
            }
        }
    }

    /// Returns a hold's pending entry, loading it from the live holds if this drain has not touched it yet.
    fn load(&mut self, sale: SaleId, hold: HoldId) -> Option<&mut Pending> {
        use std::collections::hash_map::Entry;
        match self.touched.entry((sale.0, RowId::Hold(hold))) {
            Entry::Occupied(pending) => Some(pending.into_mut()),
            Entry::Vacant(vacant) => {
                let row = self.index.live.get(sale.0, hold.0);
                let pending = |row| Pending { live_hold: Some(hold), latest: Some(row) };
                row.map(|row| vacant.insert(pending(row)))
            }
        }
    }

    pub fn finish(mut self) -> Result<Writes, StoreError> {
        let mut batch = Batch::default();
        for sale in &self.invalid {
            self.watermarks.remove(sale);
            batch.remove(keys::watermark(*sale));
        }
        // A reset deletes the sale's orders, so their stored cancellations go too.
        for sale in self.reopened.difference(&self.invalid) {
            let prefix = keys::cancellations(*sale);
            self.index.store.scan_prefix(&prefix, &mut |key, _| {
                batch.remove(key.to_vec());
                true
            })?;
        }
        for (sale, order, seats_left) in &self.amended {
            if !self.invalid.contains(sale) {
                match seats_left {
                    Some(seats) => batch.put(keys::seats_left(*sale, order.0), seats.to_le_bytes().to_vec()),
                    None => batch.put(keys::cancellation(*sale, order.0), Vec::new()),
                }
            }
        }
        // Sort the touched rows into live holds and rows to archive. Invalid sales have no watermark, and are skipped.
        let mut rows = self.amended.len();
        let mut archived = Vec::new();
        let (mut ended, mut live) = (Vec::new(), Vec::new());
        let touched = self.touched.iter().map(|((sale, _), pending)| (*sale, pending));
        let replaced = self.replaced.iter().filter_map(|pending| Some((pending.latest?.sale.0, pending)));
        for (sale, pending) in touched.chain(replaced) {
            let Some(watermark) = self.watermarks.get(&sale) else { continue };
            rows += 1;
            let Pending { live_hold, latest } = *pending;
            ended.extend(live_hold.map(|hold| (sale, hold.0)));
            match latest {
                None => {}
                Some(row) if row.state == RowState::Held => live.push(row),
                Some(row) => archived.push(StoredRow { row, epoch: watermark.epoch, reopened: watermark.reopened }),
            }
        }
        Ok(Writes {
            batch,
            archived,
            ended,
            live,
            watermarks: self.watermarks,
            reopened: !self.reopened.is_empty(),
            rows,
        })
    }
}
