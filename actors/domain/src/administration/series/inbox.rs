//! The queue of updates that an event (a *date*) has received from its series.
//!
//! Carrying one out needs parsers, time zones and the cluster map, which `Sale::apply` does not have. So the leader
//! works through them in order, and ends each with `FinishSeriesUpdate`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::SaleId;
use onsale_core::stored;

use super::{Edit, SeriesDetails};
use crate::command::Message;
use crate::sale::Sale;

const UPDATES_MAX: usize = 1_024;
/// A loss of data takes only the last moments, so a date remembers few edits.
const RECEIVED_MAX: usize = 4;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SeriesInbox {
    /// By organiser, because an event can be handed over while messages are under way.
    pub inherited: BTreeMap<SaleId, Inherited>,
    pub updates: VecDeque<SeriesUpdate>,
    /// The number of the first of `updates`. Finishing one gives the others new numbers.
    pub finished: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inherited {
    /// The latest details received.
    pub details: Arc<SeriesDetails>,
    /// The version of the last edit received.
    pub edit_version: u64,
    /// The latest edits that other dates carry out too, oldest first.
    pub received: Vec<ReceivedEdit>,
}

/// An edit as a date remembers it, in case the organiser loses it before it has reached all `selected` dates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReceivedEdit {
    pub edit: Edit,
    pub selected: Arc<BTreeSet<SaleId>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeriesUpdate {
    pub organiser: SaleId,
    pub details: Arc<SeriesDetails>,
    /// The version of the details that the date had before.
    pub since: u64,
    pub edit: Option<Edit>,
}

stored!(SeriesInbox: inherited updates finished);
stored!(Inherited: details [850 bounded: 1 received] edit_version);
stored!(ReceivedEdit: edit selected);
stored!(SeriesUpdate: organiser details since edit);

impl SeriesInbox {
    /// Returns the inbox of a date whose series is restored to an earlier state. It must not bring later details back.
    pub fn without_details(&self) -> SeriesInbox {
        let mut inherited = self.inherited.clone();
        for entry in inherited.values_mut() {
            entry.details = Arc::default();
            entry.received.clear();
        }
        SeriesInbox { inherited, ..SeriesInbox::default() }
    }

    /// Drops the waiting edits, one of which could open a sale that a restore keeps closed.
    pub fn drop_edits(&mut self) {
        self.updates.iter_mut().for_each(|it| it.edit = None);
    }
}

impl Sale {
    #[inline]
    pub fn next_series_update(&self) -> Option<(u64, &SeriesUpdate)> {
        let inbox = &self.extensions.series;
        inbox.updates.front().map(|update| (inbox.finished, update))
    }

    /// Returns an edit that can overtake the updates before it, because they only change details and it changes none.
    pub fn overtaking_series_update(
        &self,
        only_inherits: impl Fn(&SeriesUpdate) -> bool,
    ) -> Option<(u64, &SeriesUpdate)> {
        let inbox = &self.extensions.series;
        let (index, update) = (0_u64..).zip(&inbox.updates).find(|(_, it)| !only_inherits(it))?;
        (index > 0 && update.details.version <= update.since).then_some((inbox.finished.wrapping_add(index), update))
    }

    pub(crate) fn series_inbox_mut(&mut self) -> &mut SeriesInbox {
        self.checks_passed = true;
        Arc::make_mut(&mut self.extensions.series)
    }

    pub(crate) fn receive_series_update(
        &mut self,
        organiser: SaleId,
        details: Arc<SeriesDetails>,
        mut edit: Option<Edit>,
        is_restated: bool,
        selected: Arc<BTreeSet<SaleId>>,
    ) {
        let is_shared = selected.len() > 1 && self.has(Feature::RestatedEdits);
        let inbox = self.series_inbox_mut();
        let inherited = inbox.inherited.entry(organiser).or_default();
        let (since, is_full) = (inherited.details.version, inbox.updates.len() >= UPDATES_MAX);
        // A full inbox drops the update. A restated edit is skipped if this date has already received it.
        let skipped = edit.take_if(|it| is_full || is_restated && it.version <= inherited.edit_version);
        if !is_full && (edit.is_some() || details.version > since) {
            if details.version >= since {
                inherited.details = details;
            }
            inherited.edit_version = edit.as_ref().map_or(inherited.edit_version, |it| it.version);
            if let Some(edit) = edit.clone().filter(|_| is_shared) {
                inherited.received.push(ReceivedEdit { edit, selected });
                inherited.received.drain(..inherited.received.len().saturating_sub(RECEIVED_MAX));
            }
            inbox.updates.push_back(SeriesUpdate { organiser, details: Arc::clone(&inherited.details), since, edit });
        }
        // The organiser may still wait for a report. An edit that is queued will send its own.
        if let Some(Edit { id, .. }) = skipped
            && !inbox.updates.iter().flat_map(|it| &it.edit).any(|it| it.id == id)
        {
            self.send(organiser, Message::SeriesReport { id, report: Vec::new() });
        }
    }

    /// Offers the latest edits and the inherited details again to those that may have lost them.
    pub(crate) fn restate_inherited_details(&mut self) {
        let inbox = Arc::clone(&self.extensions.series);
        for (&organiser, Inherited { details, received, .. }) in &inbox.inherited {
            for received in received.iter().cloned() {
                self.send(organiser, Message::RestatedEdit { details: Arc::clone(details), received });
            }
            let (details, since) = (Arc::clone(details), details.version);
            // Version 0 means that the details have never changed.
            if since == 0 {
                continue;
            }
            if inbox.updates.is_empty() {
                let update = SeriesUpdate { organiser, details: Arc::clone(&details), since, edit: None };
                self.series_inbox_mut().updates.push_back(update);
            }
            self.send(organiser, Message::InheritedDetails { details });
        }
    }
}
