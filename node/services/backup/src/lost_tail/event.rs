//! Repairs one actor with what it did in the lost tail. Repeating a repair changes nothing.
//!
//! Orders, cancellations, erasures and withdrawals of consent come back. Other changes are listed, and pause the event
//! if they may have taken something off sale.
//!
//! A survivor can also have *diverged*: its log ends in entries that were never committed, or another event has sent it
//! work since the takeover. Neither was reported to a buyer, so a backup that contradicts them replaces it.

use onsale_core::ids::SaleId;
use onsale_core::order::Order;
use onsale_core::outcome::Outcome;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::event::sections::SectionStatus;
use onsale_domain::orders::vault::ENVELOPES_PER_COMMAND_MAX;
use onsale_domain::sale::after_sale::EventStatus;
use onsale_domain::sale::state::SaleState;
use onsale_log::v1::RecoveryNote;
use onsale_map::UndoneChanges;

use crate::carry_over::{OPERATOR, apply, cancel_sections, erased_envelopes};
use crate::gap::TAKEOVER_GAP_FILE;
use crate::reapply::{Choices, Recording, Report};
use crate::rewind;

/// An actor at the last entry that the survivors share with the backup, and at the end of the backup.
pub struct LostChanges {
    pub(super) id: SaleId,
    pub(super) base: Option<Sale>,
    pub(super) last: Option<Sale>,
    /// The packed seating plan with which the event was created.
    pub(super) layout: bytes::Bytes,
    /// The event is in the group whose backup has `last`. That group is behind, so it has acknowledged no more.
    pub(super) has_stayed: bool,
    pub(super) withdrawals: Vec<Service>,
    /// A part of its group's tail is missing from the backup too.
    pub(super) is_incomplete: bool,
}

pub struct Repair {
    /// The repaired event, unless it needs no change.
    pub sale: Option<Sale>,
    /// The number of orders that come back or change.
    pub orders: usize,
    /// Some orders are left to `orders reinstate`.
    pub has_conflicts: bool,
    pub notes: Vec<RecoveryNote>,
}

impl LostChanges {
    /// Returns the lost erasures and withdrawals of consent. They go through the log, which makes nodes scrub their files.
    pub fn erasures(&self) -> Vec<Service> {
        let states = self.base.as_ref().zip(self.last.as_ref());
        let numbers = Vec::from_iter(states.into_iter().flat_map(|(base, last)| erased_envelopes(base, Some(last))));
        let chunks = numbers.chunks(ENVELOPES_PER_COMMAND_MAX);
        chunks.map(|it| Service::EraseEnvelopes { numbers: it.to_vec() }).chain(self.withdrawals.clone()).collect()
    }

    /// Returns whether `repair` applies. The resolver repairs an organiser.
    pub fn is_event(&self) -> bool {
        !self.id.is_organiser()
    }

    /// Merges the lost changes into `current`. If they conflict and the backup has the event's whole tail, the
    /// backup's last state replaces `current` instead.
    pub fn repair(&self, current: &SaleState, now_ms: u64) -> anyhow::Result<Repair> {
        let merged = self.merge_into(current, now_ms)?;
        let is_whole = self.has_stayed && self.base.is_some() && !self.is_incomplete;
        let Some(mut last) = self.last.as_ref().filter(|_| is_whole).map(Sale::export) else {
            return Ok(merged);
        };
        // A merge would accept this if the other order was cancelled, although the number is part of the ticket codes.
        let has_other_numbers = current.orders.iter().zip(&last.orders).any(|(own, backup)| own.id != backup.id);
        // A state at a higher log level cannot replace `current`. The cluster may have lost the end of an upgrade.
        if !(merged.has_conflicts || has_other_numbers) || last.level > current.level {
            return Ok(merged);
        }
        last.revision.0 = last.revision.0.max(current.revision.0) + 1;
        let is_changed = |(number, order): &(usize, &Order)| current.orders.get(*number) != Some(*order);
        let orders = last.orders.iter().enumerate().filter(is_changed).count().max(merged.orders);
        let text = format!(
            "event {} continues from the backup, which contradicts changes that were never acknowledged. \
             {orders} orders came back, or changed",
            self.id
        );
        let notes = vec![RecoveryNote { sale_id: self.id.0, text, needs_action: false }];
        Ok(Repair { sale: Some(Sale::restore(last)?), orders, has_conflicts: false, notes })
    }

    fn merge_into(&self, current: &SaleState, now_ms: u64) -> anyhow::Result<Repair> {
        let (event, mut sale) = (self.id, Sale::restore(current.clone())?);
        let (mut undone, mut conflict, mut notes) = (UndoneChanges::default(), None, Vec::new());
        let mut note = |text, needs_action| notes.push(RecoveryNote { sale_id: event.0, text, needs_action });
        let (mut is_changed, mut orders) = (false, 0);
        match (&self.base, &self.last) {
            (Some(base), Some(last)) => {
                // The lost tickets were signed with this secret.
                if let Some(secret) = last.ticket_secret().filter(|_| sale.ticket_secret().is_none()) {
                    is_changed |= try_apply(&mut sale, Command::SetTicketSecret { secret });
                }
                match merge(base, last, &mut sale, now_ms) {
                    Ok(report) => {
                        is_changed |= !report.changes_nothing();
                        orders = report.changed_orders();
                        conflict = report.first_conflict();
                    }
                    Err(error) => conflict = Some(format!("{error:#}")),
                }
                if orders > 0 {
                    note(format!("event {event}: {orders} orders came back from the backup, or changed"), false);
                }
                // A cancellation refunds every order, so it must not run before those that were refunded are back.
                if conflict.is_none() && repeat_cancellations(&mut sale, last) {
                    is_changed = true;
                    note(format!("event {event}: its lost cancellation was repeated"), false);
                }
                let (mut state, last) = (sale.export(), last.export());
                rewind::compare_event(&mut state, &last, &self.layout, &mut undone);
                rewind::extensions::compare_reinstated(&state.extensions, &last.extensions, &mut undone);
                undone
                    .list_and_pause("closed sections", state.extensions.plan.statuses != last.extensions.plan.statuses);
                rewind::extensions::rewind(&mut state.extensions, &last.extensions, &mut undone);
            }
            (Some(_), None) => undone.list_and_pause("deletion, or a move to another group", true),
            (None, _) => conflict = Some("it was created or moved in the lost period".into()),
        }
        undone.list_and_pause("any that are missing from the backup", self.is_incomplete);

        let mut state = sale.export();
        let before = state.phase;
        if undone.needs_pause {
            rewind::pause(&mut state);
        } else if conflict.is_some() {
            rewind::pause_until_reinstated(&mut state);
        }
        if state.phase != before {
            state.revision.0 += 1;
            (sale, is_changed) = (Sale::restore(state)?, true);
        }
        let lost = if undone.changes.is_empty() { "a pause".into() } else { undone.changes.join(", ") };
        if undone.needs_pause {
            let advice = format!("Repeat those that you still want, then run `onsale ctl events resume {event}`");
            note(format!("event {event} is off sale, because it has lost these changes: {lost}. {advice}"), true);
        } else if !undone.changes.is_empty() {
            note(format!("event {event} has lost these changes: {lost}"), false);
        }
        if let Some(reason) = &conflict {
            let advice = format!("Run `onsale ctl orders reinstate` with {TAKEOVER_GAP_FILE}");
            note(
                format!("event {event} is off sale, because not all of its orders came back: {reason}. {advice}"),
                true,
            );
        }
        Ok(Repair { sale: is_changed.then_some(sale), orders, has_conflicts: conflict.is_some(), notes })
    }
}

fn merge(base: &Sale, last: &Sale, sale: &mut Sale, now_ms: u64) -> anyhow::Result<Report> {
    let Some(recording) = Recording::new(base.export(), last.export()) else {
        anyhow::bail!("its test orders were deleted in the lost period");
    };
    if !recording.has_changes() {
        return Ok(Report::default());
    }
    let (merged, report) = recording.merge(&sale.export(), &Choices::default(), now_ms)?;
    *sale = merged;
    Ok(report)
}

/// Cancels the event, or the sections, that `last` shows as cancelled. Returns whether that has changed anything.
fn repeat_cancellations(sale: &mut Sale, last: &Sale) -> bool {
    let sections = Vec::from_iter(last.extensions().plan.sections(SectionStatus::Cancelled));
    let has_cancelled_sections = cancel_sections(sale, &sections);
    let [is_cancelled, was_cancelled] =
        [&*sale, last].map(|it| it.after_sale_header().status == EventStatus::Cancelled);
    (was_cancelled && !is_cancelled && try_apply(sale, Service::CancelEvent.into())) || has_cancelled_sections
}

fn try_apply(sale: &mut Sale, command: Command<'_>) -> bool {
    matches!(apply(sale, OPERATOR, command), Outcome::Done(_))
}
