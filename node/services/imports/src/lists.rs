//! Imports whose rows are independent of each other: seat lists, promo codes, house seats (which are blocked for staff
//! to sell) and vouchers.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use jiff::civil::Date;
use onsale_api::imports::{ImportCodeTarget, ImportKind, ImportReport, RowError, SeatListQuery};
use onsale_api::problem::Problem;
use onsale_api::promo_codes::{CodeFile, code_in};
use onsale_api::sets::set_of;
use onsale_core::ids::{SaleId, SeatRef};
use onsale_core::price::{List, TICKETS_MAX};
use onsale_core::promo_codes::{Codes, Target, TargetKind};
use onsale_core::seating::Purpose;
use onsale_domain::Sale;
use onsale_domain::administration::import::Item;
use onsale_plan::seat_list::{COLUMNS, Line, to_plan};
use onsale_sheets::Row;
use onsale_sheets::mapping::Mappings;
use onsale_units::{Message, message};

use crate::changes::{
    Changes, Event, PLACES_MAX, PlannedItem, label, single_seat, taken_error, too_many_error, with_seat_indexes,
};
use crate::columns::{Columns, Source};
use crate::file::{File, Performance, card_key};
use crate::seats::Selection;
use crate::{cells, fields};

const REASONS_MAX: usize = 100;
const VOUCHER_CODE_MIN: usize = 6;
/// The length that Onsale requires of its own vouchers.
const VOUCHER_CODE_SAFE: usize = 12;

/// Generates a seating plan from a list of seats.
pub fn seat_list(bytes: &[u8], query: SeatListQuery, mappings: &Mappings) -> Result<ImportReport, Problem> {
    let source = Source {
        kind: "seats",
        fields: &COLUMNS,
        sheet: query.sheet,
        header_row: query.header_row,
        columns: query.columns.as_deref(),
        mappings,
        today: Date::MIN,
    };
    let (Columns { table, .. }, mut report) = Columns::read(bytes, &source)?;
    let mut lines = Vec::new();
    if !table.has("seat") && !table.has("places") {
        report.add_file_error(message!("import.need_seats"));
        return Ok(report.finish());
    }
    for row in table.rows() {
        match row.error(&[]) {
            Some(error) => report.add_row_error(row.number, ("", error)),
            None => lines.push(Line {
                number: row.number,
                cells: COLUMNS.map(|(field, _)| format!("{:.300}", row.text(field))),
            }),
        }
    }
    match to_plan(&query.name, &lines) {
        Ok(plan) if report.errors.is_empty() => {
            report.added = plan.seats().count();
            report.plan = serde_json::to_value(plan).ok();
        }
        Ok(_) => {}
        Err(errors) => {
            errors.into_iter().for_each(|error| report.add_row_error(error.line, (error.column, error.message)))
        }
    }
    Ok(report.finish())
}

/// Returns a file's promo codes, and the rule or ticket type that they unlock. The target is only meaningful if the
/// report has no errors.
pub fn promo_codes(mut file: File, sale: &Sale) -> (ImportReport, Option<Target>, Codes) {
    let (mut report, mut codes, mut skipped) = (std::mem::take(&mut file.report), Codes::new(), Vec::new());
    let prices = sale.price_list();
    let list = prices.as_ref().map(|(_, prices)| &prices.list);
    let target = code_target(&file, list, &mut report);
    // Unless most codes contain spaces, a cell with a space is probably a remark instead of a code.
    let has_space = |row: &Row<'_>| row.text("code").contains(' ');
    let are_spaces_rare = file.rows().filter(|(row, _)| has_space(row)).count() * 2 <= report.rows;
    let unusable = unusable_codes(&file.columns, target.as_ref(), &mut report);
    for (row, _) in file.rows().filter(|(row, _)| !unusable.contains(&row.number)) {
        let mut fail = |error: Message| {
            let message = message!("import.code", row.text("code"), error);
            report.add_row_error(row.number, ("code", message))
        };
        match row.cell("code").and_then(code_in) {
            Some(Ok(_)) if are_spaces_rare && has_space(&row) => fail(message!("import.remark")),
            Some(Ok((key, spelling))) if !codes.contains_key(&key) => _ = codes.insert(key, spelling),
            Some(Err(error)) => fail(error.into()),
            _ => skipped.push(row.number),
        }
    }
    report.skip_rows("import.repeated", &skipped);
    let existing =
        target.as_ref().and_then(|target| sale.added_and_shared_codes().0.remove(target)).unwrap_or_default();
    report.existing = codes.keys().filter(|key| existing.contains_key(*key)).count();
    report.added = codes.len() - report.existing;
    (report.finish(), target, codes)
}

/// Returns and reports the rows whose code is not valid, is used up, or belongs to another of the file's targets.
fn unusable_codes(columns: &Columns, target: Option<&Target>, report: &mut ImportReport) -> BTreeSet<u32> {
    let target_of = |row: &Row<'_>| match row.text("for_rule") {
        "" => Target::new(TargetKind::TicketType, row.text("for_ticket_type")),
        rule => Target::new(TargetKind::Rule, rule),
    };
    let targets = set_of(columns.table.rows().map(|row| target_of(&row)));
    let mut skipped = Vec::new();
    for row in columns.table.rows() {
        let is_other = targets.len() > 1 && target != Some(&target_of(&row));
        match columns.is_skipped(&row) {
            Ok(false) if !is_other && row.text("uses_left") != "0" => {}
            Ok(_) => skipped.push(row.number),
            Err(error) => report.add_row_error(row.number, error),
        }
    }
    report.skip_rows("import.unusable_codes", &skipped);
    set_of(skipped)
}

/// Removes the unusable codes from those that `promo_codes::read_file` has found in one column of the same file.
pub fn screen_codes(
    bytes: &[u8],
    sheet: Option<String>,
    target: &Target,
    mappings: &Mappings,
    today: Date,
    mut found: CodeFile,
) -> Result<CodeFile, Problem> {
    let source = Source {
        kind: ImportKind::PromoCodes.name(),
        fields: fields::for_kind(ImportKind::PromoCodes),
        sheet,
        header_row: None,
        columns: None,
        mappings,
        today,
    };
    let Some((columns, _)) = Columns::read(bytes, &source).ok().filter(|(_, report)| report.columns.len() > 1) else {
        return Ok(found);
    };
    let mut report = ImportReport::default();
    let unusable = unusable_codes(&columns, Some(target), &mut report);
    if let Some(error) = report.errors.first() {
        return Err(Problem::bad_request(format!(
            "no codes were imported: row {}: {}. The console and `onsale ctl imports add` take a mapping",
            error.row, error.message
        )));
    }
    if !unusable.is_empty() {
        let cells = columns.table.rows().filter(|row| !unusable.contains(&row.number)).flat_map(|row| row.cells);
        let keys = set_of(cells.filter_map(|cell| Some(code_in(cell)?.ok()?.0)));
        found.codes.retain(|key, _| keys.contains(key));
        found.notes.extend(report.notes);
    }
    Ok(found)
}

/// Returns the rule or ticket type that the query selects, or by default the only one that takes codes.
fn code_target(file: &File, list: Option<&List>, report: &mut ImportReport) -> Option<Target> {
    let (query, mut candidates) = (&file.query, Vec::new());
    for (kind, id, _) in list.into_iter().flat_map(List::code_targets) {
        let (option, requested) = match kind {
            TargetKind::Rule => ("rule", &query.rule),
            TargetKind::TicketType => ("ticket_type", &query.ticket_type),
        };
        report.code_targets.push(ImportCodeTarget { option: option.into(), id: id.into() });
        let is_unspecified = query.rule.is_none() && query.ticket_type.is_none();
        let is_this_target = |name: &String| name.eq_ignore_ascii_case(id);
        if is_unspecified || requested.as_ref().is_some_and(is_this_target) {
            candidates.push(Target::new(kind, id));
        }
    }
    if report.code_targets.is_empty() {
        report.add_file_error(message!("import.no_target"));
    } else if candidates.len() != 1 {
        report.add_file_error(message!("import.need_target"));
    }
    candidates.pop()
}

/// Plans to block the listed seats, grouped by the file's reason, which the sale calls a [`Purpose`].
pub(crate) fn house_seats(file: &File, events: &[Event], changes: &mut Changes, report: &mut ImportReport) {
    let (events, mut count) = (with_seat_indexes(events), 0);
    // First collect each event's seats, each with its index in `reasons` and its row in the file.
    let mut listed = BTreeMap::<SaleId, BTreeMap<SeatRef, (usize, u32)>>::new();
    let (mut reasons, mut whole_rows) = (Vec::new(), Vec::new());
    for (row, event_ids) in file.rows() {
        let mut read = || -> Result<(), RowError> {
            let reason = reason_index(&row, &mut reasons)?;
            for event_id in event_ids {
                let (_, seat_index) = &events[event_id];
                let seats = match seat_index.find(&row)? {
                    Selection::Seats(seats) => seats,
                    Selection::WholeRow(seats) => {
                        whole_rows.push(row.number);
                        seats
                    }
                    Selection::Standing(_) => return Err(("section", message!("import.standing"))),
                    Selection::Unspecified(_) => return Err(("seat", message!("import.no_seat"))),
                };
                count += seats.len();
                let event_seats = listed.entry(*event_id).or_default();
                event_seats.extend(seats.into_iter().map(|seat| (seat, (reason, row.number))));
            }
            Ok(())
        };
        if let Err(error) = read() {
            report.add_row_error(row.number, error);
        }
        if count > PLACES_MAX {
            return report.add_file_error(too_many_error());
        }
    }
    // A file row was pushed once for each of its events, but should be reported only once.
    whole_rows.dedup();
    report.note_rows("import.whole_row", &whole_rows);
    // Then skip the seats that are already blocked, report those that are taken, and block the rest.
    for (event_id, mut seats) in listed {
        let (event, listed_count) = (events[&event_id].0, seats.len());
        let sale = &event.sale;
        // A house seat that staff have sold still counts as existing.
        for run in sale.purposes().iter().flat_map(|purpose| &purpose.seats) {
            let section = run.section;
            for seat in run.first..run.first + u32::from(run.count) {
                seats.remove(&SeatRef { section, seat });
            }
        }
        seats.retain(|seat, _| !sale.is_seat_blocked(*seat));
        report.existing += listed_count - seats.len();
        let mut by_reason = vec![Vec::new(); reasons.len()];
        for (seat, (reason, row)) in seats {
            if sale.is_seat_available(seat) {
                by_reason[reason].push(single_seat(seat));
                report.added += 1;
            } else {
                report.add_row_error(row, taken_error(&event.map, &event.performance, seat));
            }
        }
        for (purpose, seats) in reasons.iter().zip(by_reason) {
            for seats in seats.chunks(TICKETS_MAX) {
                let block = Item::Block { purpose: purpose.clone(), seats: seats.to_vec() };
                // The row number is 0, because a block combines seats from several rows of the file.
                changes.add(event_id, PlannedItem::new(0, block));
            }
        }
    }
}

fn reason_index(row: &Row<'_>, reasons: &mut Vec<String>) -> Result<usize, RowError> {
    let name =
        Some(cells::line(row, "reason")?).filter(|name| !name.is_empty()).unwrap_or_else(|| "House seats".into());
    if let Some(at) = reasons.iter().position(|reason| reason.eq_ignore_ascii_case(&name)) {
        return Ok(at);
    }
    let purpose = Purpose { name, seats: Vec::new() };
    if !purpose.is_house() {
        return Err(("reason", message!("import.reserved", purpose.name)));
    }
    if reasons.len() == REASONS_MAX {
        return Err(("reason", message!("import.reasons", REASONS_MAX)));
    }
    reasons.push(purpose.name);
    Ok(reasons.len() - 1)
}

/// Reports an error for each of `other`'s voucher keys that the file has, because it could then be spent in both events.
pub fn refuse_voucher_keys(mut file: File, other: &Performance, keys: Vec<u128>) -> File {
    let issued = set_of(keys);
    let mut report = std::mem::take(&mut file.report);
    for (row, _) in file.rows() {
        if let Ok(code) = cells::code(&row, "code")
            && file.columns.is_skipped(&row) == Ok(false)
            && onsale_api::voucher::keys(code).iter().chain([&card_key(code)]).any(|key| issued.contains(key))
        {
            let error = message!("import.voucher_twice", label(other));
            report.add_row_error(row.number, ("code", error));
        }
    }
    file.report = report;
    file
}

/// Plans a voucher for each new code that has a balance. Vouchers are imported into exactly one event.
pub(crate) fn vouchers(file: &File, events: &[Event], changes: &mut Changes, report: &mut ImportReport) {
    let [event] = events else { return };
    let (sale, event_id) = (&event.sale, event.performance.event_id);
    let Some((_, prices)) = sale.price_list() else { return report.add_file_error(message!("import.no_prices")) };
    let currency = cells::currency(&prices.list);
    file.columns.check_unit("balance", &currency, report);
    changes.card_issuer = file.card_issuer;
    let mut foreign_rows = Vec::new();
    let (mut row_by_key, mut total_value) = (HashMap::new(), 0_i64);
    let (mut spent_rows, mut short_code_rows) = (Vec::new(), Vec::new());
    for (row, _) in file.rows() {
        let mut read = || -> Result<(), RowError> {
            let balance = if file.columns.is_skipped(&row)? {
                Some(0)
            } else if file.columns.is_foreign(&row, &currency, report)? {
                foreign_rows.push(row.number);
                return Ok(());
            } else {
                cells::amount(&row, "balance", &currency)?
            };
            let amount = balance.ok_or_else(|| ("balance", message!("import.balance")))?;
            if amount == 0 {
                spent_rows.push(row.number);
                return Ok(());
            }
            // Rejects a code that is too long or has unreadable characters.
            cells::line(&row, "code")?;
            let code = cells::code(&row, "code")?;
            let length = code.chars().filter(|c| c.is_alphanumeric()).count();
            if length < VOUCHER_CODE_MIN {
                return Err(("code", message!("import.guess", code, VOUCHER_CODE_MIN)));
            }
            let key = onsale_api::voucher::key_in(sale, code);
            if let Some(other) = row_by_key.insert(key, row.number) {
                return Err(("code", message!("import.same_code", other)));
            }
            let is_card = file.issued_cards.contains(&card_key(code));
            if is_card && file.card_issuer.is_none() && !sale.is_voucher_issued(key) {
                return Err(("code", message!("import.gift_card")));
            }
            if is_card || sale.is_voucher_issued(key) {
                report.existing += 1;
            } else {
                // A code of 6 to 11 characters is imported, but gets a warning because it is easier to guess.
                short_code_rows.extend((length < VOUCHER_CODE_SAFE).then_some(row.number));
                let item = Item::Voucher { key, amount };
                changes.add(event_id, PlannedItem::new(row.number, item));
                report.added += 1;
                total_value = total_value.saturating_add(amount);
            }
            Ok(())
        };
        if let Err(error) = read() {
            report.add_row_error(row.number, error);
        }
    }
    report.skip_rows("import.foreign", &foreign_rows);
    report.skip_rows("import.spent", &spent_rows);
    report.note_rows("import.short", &short_code_rows);
    (report.value, report.currency) = (currency.format_amount(total_value), currency.code);
}
