//! `ChangeSeries`: changes a series in its organiser, and sends the result to its dates.

use std::sync::Arc;

use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored as _;

use super::inbox::ReceivedEdit;
use super::{EDITS_MAX, Edit, EditRecord, Sending, Series, SeriesChange, SeriesDetails};
use crate::command::service::{CommandResult, check_len, success};
use crate::protocol::DIRECTORY;
use crate::sale::Sale;

/// How long an organiser remembers an edit.
const EDIT_AGE_MS_MAX: u64 = 86_400_000;
/// The size of all messages of one change.
const SENT_BYTES_MAX: usize = 256 << 20;

impl Sale {
    pub(crate) fn change_series(&mut self, change: &SeriesChange) -> CommandResult {
        let table = &self.organiser().ok_or(Rejection::PhaseForbids { phase: self.phase })?.series;
        if table.edits.iter().any(|it| it.edit.id == change.id) {
            return success();
        }
        let is_not_event = |date: &SaleId| date.is_organiser() || *date == DIRECTORY;
        if change.dates.is_empty() || change.dates.iter().any(is_not_event) || !change.selected.is_subset(&change.dates)
        {
            return Err(Rejection::RulesInvalid);
        }
        self.extensions.protocol.check_capacity()?;
        let old = table.all.get(&change.series).cloned().unwrap_or_else(|| Series {
            details: Arc::new(SeriesDetails {
                series: change.series,
                values: change.initial.clone(),
                ..SeriesDetails::default()
            }),
            ..Series::default()
        });
        let (mut new, now_ms) = (old.clone(), self.now_ms);
        Arc::make_mut(&mut new.details).set(&change.set, change.is_move, now_ms);
        new.dates.extend(&change.dates);
        let bytes = new.details.to_bytes().len().saturating_add(change.request.len());
        check_len(bytes.saturating_mul(new.dates.len()), SENT_BYTES_MAX)?;
        let last = table.edits.back().map_or(0, |it| it.edit.version);
        let edit =
            Edit { id: change.id, version: last.saturating_add(1).max(now_ms), request: Arc::clone(&change.request) };

        let table = Arc::make_mut(&mut self.organiser_mut()?.series);
        table.all.insert(change.series, new.clone());
        if !change.selected.is_empty() {
            table.edits.retain(|it| now_ms.saturating_sub(it.edit.version) < EDIT_AGE_MS_MAX);
            table.edits.push_back(EditRecord {
                series: change.series,
                edit: edit.clone(),
                reports: change.selected.iter().map(|date| (*date, None)).collect(),
            });
            table.edits.drain(..table.edits.len().saturating_sub(EDITS_MAX));
        }
        let sent = ReceivedEdit { edit, selected: Arc::new(change.selected.clone()) };
        for date in &new.dates {
            let sent_version = if old.dates.contains(date) { old.details.version } else { 0 };
            let edit = change.selected.contains(date).then_some(&sent);
            if edit.is_some() || new.details.version > sent_version {
                self.send_series_update(*date, &new.details, edit, Sending::First);
            }
        }
        success()
    }
}
