//! An organiser's series: the details that their events (*dates*) inherit, and the recent edits of several dates.
//!
//! A date *overrides* a detail if its own value differs. When the series replaces a value, the dates that still have it
//! follow. Every message carries all details with their version, so a date that missed some catches up with the next.
//!
//! Values, edits and reports are opaque here. `inbox` is the receiving side, in each date.

mod change_series;
mod finish_series_update;
pub mod inbox;
mod leave_series;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use inbox::ReceivedEdit;
use onsale_core::digest::hash_key;
use onsale_core::features::Feature;
use onsale_core::ids::SaleId;
use onsale_core::stored;
use onsale_core::stored::Stored as _;

use crate::command::Message;
use crate::sale::Sale;
use crate::sale::organiser::{Organiser, Query};

/// How many replaced values a series remembers.
const REPLACED_MAX: usize = 256;
/// How many edits an organiser remembers. An older one still reaches its dates.
pub(crate) const EDITS_MAX: usize = 64;
/// An edit names all of its dates to each of them, so the size of its messages grows with the square of their number.
const RESTATED_DATES_MAX: usize = 2_048;

/// Details by name. A missing one is empty.
pub type Values = BTreeMap<String, String>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SeriesDetails {
    pub series: u64,
    /// 0 until the first change. It then follows log time, so that a restore does not reuse it.
    pub version: u64,
    pub values: Values,
    /// The hashes of former values, each after the version that replaced it, oldest first.
    pub replaced: VecDeque<(u64, u128)>,
    /// The last version that moved the series to another place, of which buyers are notified.
    pub moved_version: u64,
}

/// A request that each of some dates carries out once, such as a change of prices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edit {
    pub id: u128,
    /// Orders the edits of an organiser, and follows log time.
    pub version: u64,
    pub request: Arc<Vec<u8>>,
}

/// What each date has answered, if it has. A report is empty if the outcome is not known.
pub type Reports = BTreeMap<SaleId, Option<Vec<u8>>>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EditRecord {
    pub series: u64,
    pub edit: Edit,
    pub reports: Reports,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Series {
    pub details: Arc<SeriesDetails>,
    pub dates: BTreeSet<SaleId>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SeriesTable {
    pub all: BTreeMap<u64, Series>,
    /// The latest edits, oldest first, for their callers and for the resolver.
    pub edits: VecDeque<EditRecord>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SeriesChange {
    /// Identifies a repetition.
    pub id: u128,
    pub series: u64,
    /// These join the series, unless they are in it.
    pub dates: BTreeSet<SaleId>,
    /// The details of a series that the organiser does not have yet.
    pub initial: Values,
    pub set: Values,
    /// Whether `set` names another place.
    pub is_move: bool,
    pub request: Arc<Vec<u8>>,
    /// The dates that carry out the request, and report.
    pub selected: BTreeSet<SaleId>,
}

stored!(SeriesDetails: series version values replaced moved_version);
stored!(Edit: id version request);
stored!(EditRecord: series edit reports);
stored!(Series: details dates);
stored!(SeriesTable: all edits);
stored!(SeriesChange: id series dates initial set is_move request selected);

#[derive(PartialEq)]
enum Sending {
    First,
    /// The date may already have the update.
    Again,
}

fn hash(name: &str, value: &str) -> u128 {
    hash_key((name.to_owned(), value.to_owned()).to_bytes())
}

impl SeriesDetails {
    /// Returns whether the series had this value, and has replaced it since a version.
    pub fn has_replaced(&self, name: &str, value: &str, since: u64) -> bool {
        let wanted = hash(name, value);
        self.replaced.iter().any(|(version, hash)| *version > since && *hash == wanted)
    }

    /// Sets values, in a new version if any differs.
    pub fn set(&mut self, values: &Values, is_move: bool, now_ms: u64) {
        let version = self.version.saturating_add(1).max(now_ms);
        for (name, value) in values {
            let old = self.values.insert(name.clone(), value.clone()).unwrap_or_default();
            if old != *value {
                self.version = version;
                self.replaced.push_back((version, hash(name, &old)));
            }
        }
        self.values.retain(|_, value| !value.is_empty());
        self.replaced.drain(..self.replaced.len().saturating_sub(REPLACED_MAX));
        if is_move && self.version == version {
            self.moved_version = version;
        }
    }
}

pub struct GetSeries {
    pub series: u64,
}

pub struct GetReports {
    pub id: u128,
}

stored!(GetSeries: series);
stored!(GetReports: id);

impl Query for GetSeries {
    type Output = Option<Series>;

    fn run(&self, organiser: &Organiser) -> Option<Series> {
        organiser.series.all.get(&self.series).cloned()
    }
}

impl Query for GetReports {
    type Output = Option<Reports>;

    fn run(&self, organiser: &Organiser) -> Option<Reports> {
        organiser.series.edits.iter().find(|it| it.edit.id == self.id).map(|it| it.reports.clone())
    }
}

impl Sale {
    pub(crate) fn series_mut(&mut self) -> Option<&mut SeriesTable> {
        Some(Arc::make_mut(&mut self.organiser_mut().ok()?.series))
    }

    pub(crate) fn receive_series_report(&mut self, date: SaleId, id: u128, report: Vec<u8>) {
        let record = self.series_mut().and_then(|table| table.edits.iter_mut().find(|it| it.edit.id == id));
        if let Some(slot) = record.and_then(|it| it.reports.get_mut(&date)) {
            slot.get_or_insert(report);
        }
    }

    /// After a loss of data, adopts a date's details if they are newer, and updates the dates that are behind.
    pub(crate) fn receive_inherited_details(&mut self, date: SaleId, details: Arc<SeriesDetails>) {
        let Some(table) = self.series_mut() else { return };
        let series = table.all.entry(details.series).or_default();
        series.dates.insert(date);
        let mut outdated = BTreeSet::new();
        if details.version > series.details.version {
            series.details = details;
            outdated.clone_from(&series.dates);
        } else if details.version < series.details.version {
            outdated.insert(date);
        }
        let details = Arc::clone(&series.details);
        self.resend_details(&outdated, &details);
    }

    /// Recovers an edit that this organiser had lost, and resends it. Dates that already have it skip it.
    pub(crate) fn receive_restated_edit(&mut self, details: Arc<SeriesDetails>, received: ReceivedEdit) {
        let (ReceivedEdit { edit, selected }, id) = (&received, details.series);
        let Some(table) = self.series_mut() else { return };
        // An edit before the oldest one was forgotten, not lost.
        let place = table.edits.partition_point(|it| it.edit.version < edit.version);
        if (place == 0 && !table.edits.is_empty()) || table.edits.iter().any(|it| it.edit.id == edit.id) {
            return;
        }
        let reports = selected.iter().map(|date| (*date, None)).collect();
        table.edits.insert(place, EditRecord { series: id, edit: edit.clone(), reports });
        table.edits.drain(..table.edits.len().saturating_sub(EDITS_MAX));
        let series = table.all.entry(id).or_default();
        series.dates.extend(selected.iter());
        let mut outdated = BTreeSet::new();
        if details.version > series.details.version || series.details.series != id {
            series.details = details;
            outdated.extend(series.dates.difference(selected).copied());
        }
        let details = Arc::clone(&series.details);
        for date in selected.iter() {
            self.send_series_update(*date, &details, Some(&received), Sending::Again);
        }
        self.resend_details(&outdated, &details);
    }

    /// After a loss of data, resends the latest edits and the details of each series that has changed.
    pub(crate) fn restate_series(&mut self) {
        let Some(table) = self.organiser().map(|it| Arc::clone(&it.series)) else { return };
        for EditRecord { series, edit, reports } in &table.edits {
            let Some(series) = table.all.get(series) else { continue };
            let dates = reports.keys().copied().filter(|date| series.dates.contains(date));
            let sent = ReceivedEdit { edit: edit.clone(), selected: Arc::new(dates.collect()) };
            for date in sent.selected.iter() {
                self.send_series_update(*date, &series.details, Some(&sent), Sending::Again);
            }
        }
        for series in table.all.values().filter(|it| it.details.version > 0) {
            self.resend_details(&series.dates, &series.details);
        }
    }

    fn resend_details(&mut self, dates: &BTreeSet<SaleId>, details: &Arc<SeriesDetails>) {
        for date in dates {
            self.send_series_update(*date, details, None, Sending::Again);
        }
    }

    fn send_series_update(
        &mut self,
        date: SaleId,
        details: &Arc<SeriesDetails>,
        sent: Option<&ReceivedEdit>,
        sending: Sending,
    ) {
        let (details, edit) = (Arc::clone(details), sent.map(|it| it.edit.clone()));
        let shared = sent.filter(|it| it.selected.len() <= RESTATED_DATES_MAX && self.has(Feature::RestatedEdits));
        let selected = shared.map(|it| Arc::clone(&it.selected)).unwrap_or_default();
        self.send(date, Message::SeriesUpdate { details, edit, is_restated: sending == Sending::Again, selected });
    }
}
