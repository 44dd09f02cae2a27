//! Rebuilds one sale's rows from a snapshot of its holds and orders.
//!
//! The work is done in small steps, so that other sales are still indexed meanwhile. The sale has no watermark (the
//! record of how far it is indexed) until the last step, so a crash restarts the rebuild.

use std::sync::Arc;

use onsale_actors::sale::Bookings;
use onsale_core::change::Change;
use onsale_core::ids::SaleId;
use onsale_core::order::OrderState;

use super::chunk::StoredRow;
use super::row::{Row, RowState};
use super::state::{IndexState, Watermark};
use super::store::StoreError;

/// The number of rows removed or written in one step.
const STEP_ROWS: usize = 2_000;
/// The maximum number of changes to buffer during a rebuild.
const WAITING_CHANGES_MAX: usize = 200_000;

pub(super) struct Rebuild {
    pub sale: SaleId,
    pub started_tick: u64,
    /// The changes that have arrived since the rebuild started, in order.
    pub waiting: Vec<Arc<[Change]>>,
    waiting_changes: usize,
    /// The snapshot's revision. `None` if the sale has left this node, in which case its rows are only removed.
    revision: Option<u64>,
    epoch: u32,
    cleared: bool,
    rows: std::vec::IntoIter<Row>,
}

/// The result of a step, with the number of rows that it removed or wrote.
pub(super) enum Progress {
    More(usize),
    Done(usize),
}

impl Rebuild {
    pub fn begin(
        index: &mut IndexState,
        sale: SaleId,
        bookings: Option<Bookings>,
        started_tick: u64,
    ) -> Result<Rebuild, StoreError> {
        let epoch = index.begin_rebuild(sale)?;
        let revision = bookings.as_ref().map(|bookings| bookings.revision.0);
        let rows = bookings.map_or(Vec::new(), |bookings| rows(sale, &bookings));
        Ok(Rebuild {
            sale,
            started_tick,
            waiting: Vec::new(),
            waiting_changes: 0,
            revision,
            epoch,
            cleared: false,
            rows: rows.into_iter(),
        })
    }

    /// Buffers changes. Returns false if the buffer is over its limit, and the rebuild should start again.
    pub fn buffer(&mut self, changes: Arc<[Change]>) -> bool {
        self.waiting_changes += changes.len();
        self.waiting.push(changes);
        self.waiting_changes <= WAITING_CHANGES_MAX
    }

    pub fn step(&mut self, index: &mut IndexState) -> Result<Progress, StoreError> {
        if !self.cleared {
            let cleared = index.clear(self.sale, STEP_ROWS)?;
            self.cleared = cleared < STEP_ROWS;
            return Ok(Progress::More(cleared));
        }
        let stamp = |row| StoredRow { row, epoch: self.epoch, reopened: 0 };
        let rows: Vec<StoredRow> = self.rows.by_ref().take(STEP_ROWS).map(stamp).collect();
        let written = rows.len();
        if written > 0 {
            index.add(rows)?;
        }
        if self.rows.len() > 0 {
            return Ok(Progress::More(written));
        }
        if let Some(revision) = self.revision {
            index.finish_rebuild(self.sale, Watermark { revision, epoch: self.epoch, ..Watermark::default() })?;
        }
        Ok(Progress::Done(written))
    }

    pub(crate) fn sale_exists(&self) -> bool {
        self.revision.is_some()
    }
}

fn rows(sale: SaleId, bookings: &Bookings) -> Vec<Row> {
    let orders = bookings.orders.iter().map(|order| Row {
        sale,
        at_ms: order.placed_at_ms,
        hold: order.hold,
        order: Some(order.id),
        state: match order.state {
            OrderState::Paid => RowState::Paid,
            OrderState::Cancelled => RowState::Cancelled,
        },
        partner: order.partner,
        channel: order.channel,
        buyer: order.buyer,
        seats: order.seats.seats(),
        held_at_ms: order.placed_at_ms,
        deadline_ms: 0,
    });
    let holds = bookings.holds.iter().map(|hold| Row {
        sale,
        at_ms: hold.placed_at_ms,
        hold: hold.id,
        order: None,
        state: RowState::Held,
        partner: hold.partner,
        channel: hold.channel,
        buyer: hold.buyer,
        seats: hold.seats.seats(),
        held_at_ms: hold.placed_at_ms,
        deadline_ms: hold.deadline_ms,
    });
    // Holds come last, because a live hold may reuse the hold ID of an earlier order.
    orders.chain(holds).collect()
}
