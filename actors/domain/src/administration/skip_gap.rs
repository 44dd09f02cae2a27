//! `SkipGap`: advances log time across a jump of the wall clock, once that jump has been confirmed.
//!
//! From `since_ms` until the confirmation, the sale ignored the jump and ran on provisional time. Holds placed in that
//! period, and their pending payments, keep the time that they had left. For older holds, the gap counts as elapsed,
//! except that bank transfers wait for the statement which nobody could upload meanwhile.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::bounds::TIME_MAX_MS;
use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::ids::{HoldId, OrderId};
use onsale_core::orders::{Payment, Payments, Stage, WaitStage};

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;

/// A shorter gap keeps nobody from uploading a bank statement.
const DOWNTIME_MIN_MS: u64 = 3_600_000;
/// The time for that upload after the gap.
const STATEMENT_MS: u64 = 86_400_000;

impl Sale {
    /// Returns whether skipping a gap would keep the seats of a bank transfer, even in a sale that was idle.
    pub fn keeps_transfers_across(&self, from_ms: u64, to_ms: u64) -> bool {
        self.overdue_transfers(from_ms, to_ms).next().is_some()
    }

    /// Returns the transfers that would lapse in a gap or just after it, each with its new deadline.
    fn overdue_transfers(&self, from_ms: u64, to_ms: u64) -> impl Iterator<Item = (OrderId, u64)> {
        let gap_ms = to_ms.saturating_sub(from_ms);
        let applies = gap_ms >= DOWNTIME_MIN_MS && self.has(Feature::TransfersOutlastDowntime);
        let open = self.orders.payments().filter(|_| applies).into_iter().flat_map(Payments::open);
        // The other events of a basket would not wait.
        let transfers = open.filter(|it| it.transfer().is_some() && it.is_processing() && !it.spans_events());
        transfers.filter_map(move |payment| {
            let hold = self.seating.hold(payment.hold).filter(|it| it.deadline_ms > from_ms)?;
            let until_ms = hold.deadline_ms.saturating_add(gap_ms).min(to_ms.saturating_add(STATEMENT_MS));
            let until_ms = until_ms.min(self.pay_by_ms(hold));
            (until_ms > hold.deadline_ms.max(to_ms)).then_some((payment.order, until_ms))
        })
    }

    /// The buyer's own deadline stays as it is.
    fn keep_transfer(&mut self, order: OrderId, until_ms: u64, changes: &mut Vec<Change>) {
        let Some((hold, partner)) = self.payment(order).map(|it| (it.hold, it.partner)) else { return };
        if let Ok(held) = self.seating.check_hold(hold, partner) {
            self.move_deadline(held, until_ms, changes);
            self.edit_orders()
                .change_payment(order, |payment| payment.details.get_or_insert_default().keep_until_ms = until_ms);
        }
    }

    pub(crate) fn skip_gap(&mut self, since_ms: u64, to_ms: u64, changes: &mut Vec<Change>) -> CommandResult {
        let gap_ms = to_ms.min(TIME_MAX_MS).saturating_sub(self.now_ms);
        if gap_ms == 0 {
            return success();
        }
        // A deadline above `TIME_MAX_MS` marks a hold that never expires, so there is nothing to postpone.
        let is_recent = |hold: &Hold| hold.placed_at_ms > since_ms && hold.deadline_ms <= TIME_MAX_MS;
        let payments = self.orders.payments().into_iter().flat_map(Payments::all);
        let (orders, awaited): (BTreeSet<OrderId>, BTreeSet<HoldId>) = payments
            .filter(|payment| payment.stage == Stage::Awaiting)
            .filter(|payment| self.seating.hold(payment.hold).is_some_and(is_recent))
            .map(|payment| (payment.order, payment.hold))
            .unzip();
        // A box-office reservation ends on the date that the clerk chose, so it is not postponed. It is recognised by
        // having no buyer (ID 0), outliving normal holds, and not waiting for a payment.
        let is_reservation =
            |hold: &Hold| hold.buyer.0 == 0 && self.seating.is_overlong(hold) && !awaited.contains(&hold.id);
        let holds = self.seating.holds_where(|hold| is_recent(hold) && !is_reservation(hold));
        let holds = Vec::from_iter(holds.iter().map(|hold| (hold.id, hold.partner)));
        let overdue = self.overdue_transfers(self.now_ms, self.now_ms.saturating_add(gap_ms));
        let overdue = Vec::from_iter(overdue.filter(|(order, _)| !orders.contains(order)));

        self.checks_passed = true;
        for (order, until_ms) in overdue {
            self.keep_transfer(order, until_ms, changes);
        }
        if self.extensions.clock_offsets.current_ms() > 0 {
            Arc::make_mut(&mut self.extensions.clock_offsets).close(self.now_ms, self.now_ms, gap_ms);
        }
        self.now_ms = self.now_ms.saturating_add(gap_ms);
        self.idempotency.postpone(since_ms, gap_ms);
        for (id, partner) in holds {
            if let Ok(held) = self.seating.check_hold(id, partner) {
                let deadline_ms = held.hold().deadline_ms.saturating_add(gap_ms);
                self.move_deadline(held, deadline_ms, changes);
                self.seating.postpone_start(id, gap_ms);
            }
        }
        for order in orders {
            self.edit_orders().change_payment(order, |payment| postpone(payment, gap_ms));
        }
        self.expire_due(changes);
        self.run_room_timers(changes);
        self.open_if_due(changes);
        success()
    }
}

/// Shifts a payment's deadlines. Its start time stays, because some providers look a payment up by it.
fn postpone(payment: &mut Payment, gap_ms: u64) {
    let Some(details) = payment.details.as_deref_mut() else { return };
    let reminder = match &mut details.wait {
        WaitStage::Running { remind_at_ms } => remind_at_ms.as_mut(),
        WaitStage::NotStarted | WaitStage::Ended { .. } => None,
    };
    let due = details.transfer.as_mut().map(|it| &mut it.due_ms);
    let times = [Some(&mut details.keep_until_ms), due, reminder];
    for at_ms in times.into_iter().flatten().filter(|at_ms| **at_ms > 0) {
        *at_ms = at_ms.saturating_add(gap_ms);
    }
}
