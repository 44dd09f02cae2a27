//! Reads an uploaded spreadsheet, and matches each row to the performances that it applies to.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::{Date, DateTime};
use onsale_api::imports::{DateOrder, ImportKind, ImportPerformance, ImportQuery, ImportReport, RowError};
use onsale_api::problem::Problem;
use onsale_api::sets::set_of;
use onsale_api::time_zone::Zone;
use onsale_core::ids::SaleId;
use onsale_domain::protocol::EVENTS_MAX;
use onsale_sheets::Row;
use onsale_sheets::mapping::Mappings;
use onsale_units::message;

use crate::columns::{Columns, Source};
use crate::dates::ParsedDate;
use crate::fields;

/// Enough for signed barcodes, which are the longest values.
const CELL_BYTES_MAX: usize = 1_000;

/// The event that a file is imported into, or another date of its series or season.
#[derive(Clone, Debug)]
pub struct Performance {
    pub event_id: SaleId,
    pub name: String,
    /// The start in the venue's local time.
    pub starts_at: Option<DateTime>,
}

pub struct File {
    pub(crate) query: ImportQuery,
    pub(crate) columns: Columns,
    /// The organiser's actor, if vouchers become its gift cards.
    pub(crate) card_issuer: Option<SaleId>,
    /// The keys of the codes that are gift cards already.
    pub(crate) issued_cards: BTreeSet<u128>,
    pub(crate) report: ImportReport,
    /// Sorted by start.
    performances: Vec<Performance>,
    /// The events to which rows without a date apply.
    selected: Vec<SaleId>,
    /// The numbers of the rows to import, each with the event that matches its date, if it has a date.
    accepted: BTreeMap<u32, Option<SaleId>>,
}

enum RowAction {
    /// Import it into the event that matches its date, or into all selected events if `None`.
    Import(Option<SaleId>),
    Skip,
}

impl File {
    /// Parses a file for the event `event_id`, which must be one of `performances`.
    pub fn read(
        bytes: &[u8],
        query: ImportQuery,
        mappings: &Mappings,
        event_id: SaleId,
        mut performances: Vec<Performance>,
        zone: &Zone,
        now_ms: u64,
    ) -> Result<File, Problem> {
        let (kind, now) = (query.kind, zone.civil(now_ms as i64));
        let source = Source {
            kind: kind.name(),
            fields: fields::for_kind(kind),
            sheet: query.sheet.clone(),
            header_row: query.header_row,
            columns: query.columns.as_deref(),
            mappings,
            today: now.date(),
        };
        let (columns, mut report) = Columns::read(bytes, &source)?;
        if let Some(advice) = fields::missing(kind, |field| columns.table.has(field)) {
            report.add_file_error(advice);
        }
        performances.sort_by_key(|event| (event.starts_at, event.event_id));
        let mut file = File {
            query,
            columns,
            card_issuer: None,
            issued_cards: BTreeSet::new(),
            report,
            performances,
            selected: vec![event_id],
            accepted: BTreeMap::new(),
        };
        let is_dated = file.columns.table.has("event_date");
        match kind {
            ImportKind::SeasonTickets | ImportKind::HouseSeats if !is_dated => file.select(now)?,
            ImportKind::Orders | ImportKind::Guests if !is_dated && file.performances.len() > 1 => {
                file.report.notes.push(message!("import.undated"));
            }
            _ => {}
        }
        if !file.report.has_file_error() {
            file.accept_rows(zone, now.date());
        }
        Ok(file)
    }

    /// Returns the events that have rows, sorted by start.
    pub fn events(&self) -> Vec<Performance> {
        // `None` stands for rows without a date, which apply to all selected events.
        let dated = set_of(self.accepted.values().copied());
        let is_used = |event: &&Performance| {
            dated.contains(&Some(event.event_id)) || dated.contains(&None) && self.selected.contains(&event.event_id)
        };
        self.performances.iter().filter(is_used).cloned().collect()
    }

    pub fn card_keys(&self) -> Vec<u128> {
        self.rows().filter_map(|(row, _)| crate::cells::code(&row, "code").ok()).map(card_key).collect()
    }

    /// Says which of the `card_keys` are issued, and whose gift cards the other codes become, if anyone's.
    pub fn set_gift_cards(&mut self, issuer: Option<SaleId>, issued: BTreeSet<u128>) {
        (self.card_issuer, self.issued_cards) = (issuer, issued);
    }

    /// Returns the rows to import, each with its events.
    pub(crate) fn rows(&self) -> impl Iterator<Item = (Row<'_>, &[SaleId])> {
        self.columns.table.rows().filter_map(|row| match self.accepted.get(&row.number)? {
            Some(event_id) => Some((row, std::slice::from_ref(event_id))),
            None => Some((row, &self.selected[..])),
        })
    }

    /// Selects the performances for a file without dates.
    fn select(&mut self, now: DateTime) -> Result<(), Problem> {
        let is_season = self.query.kind == ImportKind::SeasonTickets;
        let all = self.performances.iter();
        if let Some(listed) = &self.query.events {
            let listed = set_of(listed.split(',').map(str::trim).filter(|id| !id.is_empty()));
            self.selected =
                all.map(|event| event.event_id).filter(|id| listed.contains(id.to_string().as_str())).collect();
            if self.selected.len() < listed.len() {
                return Err(Problem::bad_request(
                    "events: each must be the ID of a performance in this event's series or season",
                ));
            }
        } else if is_season {
            self.selected = all
                .filter(|event| event.starts_at.is_none_or(|start| start > now))
                .map(|event| event.event_id)
                .collect();
        }
        if is_season && !(2..=EVENTS_MAX).contains(&self.selected.len()) {
            self.report.add_file_error(message!("import.season", EVENTS_MAX));
        } else if self.selected.is_empty() {
            self.report.add_file_error(message!("import.need_performance"));
        }
        self.report.performances = Vec::from_iter(self.performances.iter().map(|event| ImportPerformance {
            event_id: event.event_id.0,
            name: event.name.clone(),
            starts_at_local: event.starts_at.map(|start| start.to_string()),
            is_selected: self.selected.contains(&event.event_id),
        }));
        Ok(())
    }

    fn accept_rows(&mut self, zone: &Zone, today: Date) {
        // A voucher's date is its expiry. In every other kind of file, the date identifies a performance.
        let is_expiry = self.query.kind == ImportKind::Vouchers;
        let field = if is_expiry { "expires" } else { "event_date" };
        let text = |row: &Row<'_>| format!("{:.80} {:.20}", row.text(field), row.text("event_time")).trim().to_owned();
        // Parse each distinct date first, because the order of day and month is inferred from the whole file.
        let mut dates = BTreeMap::new();
        for row in self.columns.table.rows().filter(|_| self.columns.table.has(field)) {
            dates.entry(text(&row)).or_insert_with_key(|text| ParsedDate::parse(text, zone));
        }
        let parsed = Vec::from_iter(dates.values().flatten().copied());
        let order = self.query.date_order.or_else(|| self.date_order(&parsed));
        let (mut skipped, mut report) = (Vec::new(), std::mem::take(&mut self.report));
        for row in self.columns.table.rows() {
            let mut accept = || -> Result<RowAction, RowError> {
                check_cells(&row, self.query.kind)?;
                if !self.columns.table.has(field) || is_expiry && row.text(field).is_empty() {
                    return Ok(RowAction::Import(None));
                }
                let text = text(&row);
                let parsed = dates[&text].ok_or_else(|| (field, message!("import.date", text)))?;
                let Some(date) = parsed.date(order) else {
                    report.has_ambiguous_dates = true;
                    return Err((field, message!("import.date_order", text)));
                };
                if is_expiry {
                    // A voucher's expiry date selects no event.
                    return Ok(if date < today { RowAction::Skip } else { RowAction::Import(None) });
                }
                let found = self.events_at(parsed, order);
                report.has_other_dates |= found.is_empty();
                match found[..] {
                    [event_id] => Ok(RowAction::Import(Some(event_id))),
                    [] if self.query.skip_other_dates => Ok(RowAction::Skip),
                    [] => Err((field, message!("import.no_performance", text))),
                    _ => Err((field, message!("import.performances", text))),
                }
            };
            match accept() {
                Ok(RowAction::Import(event_id)) => _ = self.accepted.insert(row.number, event_id),
                Ok(RowAction::Skip) => skipped.push(row.number),
                Err(error) => report.add_row_error(row.number, error),
            }
        }
        let skip_reason = if is_expiry { "import.expired" } else { "import.other_dates" };
        report.skip_rows(skip_reason, &skipped);
        self.report = report;
    }

    /// Infers the order of day and month from dates that are valid in only one order, or else from the only order in
    /// which all dates match performances.
    fn date_order(&self, dates: &[ParsedDate]) -> Option<DateOrder> {
        let only_order_that = |fits: &dyn Fn(Option<DateOrder>) -> bool| {
            let [day, month] =
                [DateOrder::DayFirst, DateOrder::MonthFirst].map(|order| fits(Some(order)).then_some(order));
            day.xor(month)
        };
        // For example, 25/03 implies that the day comes first, while 04/03 implies nothing.
        let is_implied = |order: Option<DateOrder>| dates.iter().any(|date| date.order() == order);
        let matches_events = |order: Option<DateOrder>| {
            let has_event = |date: &ParsedDate| !self.events_at(*date, order).is_empty();
            self.columns.table.has("event_date") && dates.iter().all(has_event)
        };
        only_order_that(&is_implied).or_else(|| only_order_that(&matches_events))
    }

    fn events_at(&self, parsed: ParsedDate, order: Option<DateOrder>) -> Vec<SaleId> {
        let matches = |start: DateTime| {
            Some(start.date()) == parsed.date(order)
                && parsed.time.is_none_or(|time| (time.hour(), time.minute()) == (start.hour(), start.minute()))
        };
        let events = self.performances.iter().filter(|event| event.starts_at.is_some_and(matches));
        events.map(|event| event.event_id).collect()
    }
}

pub(crate) fn card_key(code: &str) -> u128 {
    onsale_domain::sale::after_sale::voucher_key(&onsale_units::text::fold(code))
}

fn check_cells(row: &Row<'_>, kind: ImportKind) -> Result<(), RowError> {
    if let Some(error) = row.error(&fields::DATES) {
        return Err(("", error));
    }
    // An overlong cell is an error only in a column that is imported.
    if row.cells.iter().any(|cell| cell.text.len() > CELL_BYTES_MAX)
        && let Some((field, _)) =
            fields::for_kind(kind).iter().find(|(field, _)| row.text(field).len() > CELL_BYTES_MAX)
    {
        return Err((*field, message!("import.long", CELL_BYTES_MAX)));
    }
    Ok(())
}
