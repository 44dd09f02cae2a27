//! Reads the table that a bank exports. There is no standard, so `header` finds the table, `columns` gives each column a
//! field, and `cells` reads a row. This file sorts the rows into bookings, their continuations, balances and remarks.

mod balances;
mod cells;
mod columns;
mod header;
mod words;

use std::io::{self, BufRead};

use onsale_units::{Message, message};

use self::balances::{Balances, Stated};
use self::cells::Reader;
use self::columns::Field::*;
use self::columns::{AMOUNTS, DATES};
use self::header::{Heading, Sample, is_date, is_number, strip_formulas};
use self::words::is_among;
use super::Context;
use crate::statement::{Booking, LINES_MAX, Skip};
use crate::table::{Cells, Table};
use crate::{Row, RowKind};

const TEXT_BYTES_MAX: usize = 4_000;

/// Reads the table in `text`, whose beginning is `start`. Returns false if there is none, or it lacks a required column.
pub fn read(start: &str, text: &mut dyn BufRead, context: &mut Context<'_>) -> io::Result<bool> {
    let Some(sample) = Sample::find(start) else {
        return Ok(false);
    };
    let mut reader = Reader::new(&sample, context).map_err(io::Error::other)?;
    if !reader.proposal.missing.is_empty() {
        sample.rows.iter().for_each(|row| reader.observe(row));
        context.reading.mapping.get_or_insert(reader.proposal);
        return Ok(false);
    }
    let mut bank = Bank {
        reader,
        account: sample.account().unwrap_or_default(),
        balances: Balances::default(),
        open: None,
        parts: Vec::new(),
        assumed_currency: None,
        is_pending_block: false,
        other_header: None,
    };
    let mut table = Table::new(text, sample.delimiter, sample.width());
    while let Some(record) = table.next_record()? {
        context.line = record.line;
        let outcome = record.cells.map(strip_formulas).map_err(Message::from).and_then(|row| {
            let is_header = !sample.header.is_empty() && row.starts_with(&sample.header);
            let outcome = if row.iter().all(String::is_empty) || (is_header && record.line == sample.first_line) {
                Ok(None)
            } else if is_header {
                Ok(Some(Skip::Remark))
            } else if record.line < sample.first_line && !bank.has_date_and_amount(&row) {
                Ok(Some(bank.read_balance(&row, record.line).unwrap_or(Skip::Remark)))
            } else {
                bank.read_row(&row, context)
            };
            if matches!(outcome, Ok(Some(Skip::Remark))) {
                bank.read_remark(&row, &sample, record.line);
            }
            outcome
        });
        match outcome {
            Ok(None) => {}
            Ok(Some(reason)) => context.skip(reason),
            Err(cause) => {
                bank.close_booking(context);
                context.emit_broken_row(cause, record.text);
            }
        }
    }
    bank.close_booking(context);
    context.reading.notes = bank.notes();
    bank.balances.check(context);
    context.reading.mapping = Some(bank.reader.proposal);
    Ok(true)
}

/// Returns the key of the mapping that is saved for the table in `start`.
pub fn layout(start: &str) -> Option<String> {
    Sample::find(start).map(|sample| sample.layout())
}

struct Bank {
    reader: Reader,
    /// The IBAN above the table, or empty.
    account: String,
    balances: Balances,
    /// The latest booking, which the next rows may continue.
    open: Option<Booking>,
    /// The transfers that are listed below it.
    parts: Vec<Row>,
    assumed_currency: Option<String>,
    /// Whether the latest title says that the rows below it are not booked.
    is_pending_block: bool,
    /// The line of a later header with other columns, while it applies.
    other_header: Option<u64>,
}

impl Bank {
    fn amount_text<'a>(&self, row: &'a [String]) -> &'a str {
        self.reader.get(row, &[Amount, AmountInverted, Credit, Debit])
    }

    /// Recognises a booking above the header, where sorting a sheet can put it.
    fn has_date_and_amount(&self, row: &[String]) -> bool {
        is_date(self.reader.get(row, DATES)) && is_number(self.amount_text(row))
    }

    /// Applies a title or a further header to the rows below it.
    fn read_remark(&mut self, row: &[String], sample: &Sample, line: u64) {
        let cells = Vec::from_iter(row.iter().filter(|it| !it.is_empty()));
        if let [title] = cells[..] {
            self.is_pending_block = words::is_pending_title(title);
        }
        if line <= sample.first_line {
            return;
        }
        let currency = if header::is_known_header(row) {
            let (headings, columns) = (Vec::from_iter(row.iter().map(|it| Heading::new(it))), &self.reader.columns);
            let is_same = headings.iter().zip(&columns.all).all(|(new, old)| new.stem == old.heading.stem);
            self.other_header = (!is_same).then_some(line);
            columns.each(AMOUNTS).find_map(|at| headings.get(at)?.currency.clone())
        } else {
            header::currency_in(&cells).filter(|_| cells.len() <= 2)
        };
        self.reader.file_currency = currency.or(self.reader.file_currency.take());
    }

    /// Reads a row below the header. Returns the reason if it is not a new booking.
    fn read_row(&mut self, row: &[String], context: &mut Context<'_>) -> Result<Option<Skip>, Message> {
        if let Some(reason) = self.read_balance(row, context.line) {
            self.close_booking(context);
            return Ok(Some(reason));
        }
        let has_amount = !self.amount_text(row).is_empty();
        if !has_amount && self.continue_booking(row, context.line) {
            return Ok(Some(Skip::Continuation));
        }
        self.close_booking(context);
        let has = |field| !self.reader.get(row, &[field]).is_empty();
        let date = self.reader.get(row, DATES);
        if !date.contains(char::is_numeric) || (!has_amount && !is_date(date)) {
            let is_total = Cells { header: &[], values: row }.is_remark() || (has(Credit) && has(Debit) && !has(Text));
            if (is_total && has_amount) || (has(Balance) && !has_amount) {
                return Ok(Some(Skip::Balance));
            }
            // A booking that was saved with another delimiter is one long cell, which starts with its date.
            let is_damaged = date.split([',', ';', '\t', '|']).next().is_some_and(is_date);
            if !is_damaged && !self.amount_text(row).contains(char::is_numeric) {
                return Ok(Some(Skip::Remark));
            }
        }
        self.read_booking(row, context.line)
    }

    fn read_booking(&mut self, row: &[String], line: u64) -> Result<Option<Skip>, Message> {
        if self.is_pending_block {
            return Ok(Some(Skip::NotBooked));
        }
        if let Some(header) = self.other_header {
            return Err(
                format!("line {header} starts a table with other columns. Save each table as a separate file").into()
            );
        }
        self.reader.observe(row);
        let status = self.reader.status(row)?;
        let date = self.reader.get(row, DATES);
        let is_booked = status != "not_booked"
            && words::status(&words::fold_value(date)) != Some("not_booked")
            && (!date.is_empty() || self.reader.get(row, &[ValueDate]).is_empty());
        let balance = self.reader.get(row, &[Balance]);
        // A card payment can be in the balance before it has a booking date, so such a row is skipped only later.
        if !is_booked && (balance.is_empty() || !date.is_empty()) {
            return Ok(Some(Skip::NotBooked));
        }
        let currency = self.reader.currency(row)?;
        let amount = self.reader.amount(row, &currency);
        self.reader.check(row, amount.as_ref().is_ok_and(|it| *it > 0))?;
        let amount = amount?;
        let account = words::iban(self.reader.get(row, &[Account])).unwrap_or_else(|| self.account.clone());
        let stated = self.reader.number(balance, &currency).ok().map(|amount| Stated { amount, line });
        self.balances.add(&account, &currency, amount, stated);
        if !is_booked {
            return Ok(Some(Skip::NotBooked));
        }
        let (at_ms, offset_s) = self.reader.time(row).inspect_err(|_| {
            // It is a date, so the order of day and month is unknown. Ask staff to map the column.
            if let Some(at) = self.reader.columns.find(&[Date]).filter(|_| is_date(date)) {
                self.reader.proposal.columns[at].field = None;
            }
        })?;
        if self.reader.file_currency.is_none() && self.reader.get(row, &[Currency]).is_empty() {
            self.assumed_currency = Some(currency.clone());
        }
        self.open = Some(Booking {
            id: self.reader.id(row).into(),
            account,
            camt: 0,
            balance: stated.map(|it| it.amount),
            row: Row {
                line,
                kind: if status == "reversed" || (amount > 0 && self.reader.is_labelled_as_return(row)) {
                    RowKind::Returned
                } else {
                    RowKind::Bank
                },
                hints: self.reader.text(row),
                at_ms,
                offset_s,
                amount,
                currency,
                ..Row::default()
            },
        });
        Ok(None)
    }

    /// Reads a row such as "Opening balance". Returns `None` for any other.
    fn read_balance(&mut self, row: &[String], line: u64) -> Option<Skip> {
        let (reader, label) = (&self.reader, self.reader.balance_label(row)?);
        let currency = reader.currency(row).unwrap_or_default();
        let beside = row.iter().skip_while(|it| words::fold_value(it) != label).nth(1);
        let amount = (reader.number(reader.get(row, &[Balance]), &currency).ok())
            .or_else(|| reader.amount(row, &currency).ok().filter(|_| !self.amount_text(row).is_empty()))
            .or_else(|| reader.number(beside?, &currency).ok());
        for (labels, stated) in
            [(words::OPENING, &mut self.balances.opening), (words::CLOSING, &mut self.balances.closing)]
        {
            // A second one shows that the file has several periods.
            if is_among(&label, labels) && stated.len() < 2 {
                stated.extend(amount.map(|amount| Stated { amount, line }));
            }
        }
        Some(Skip::Balance)
    }

    /// Adds a row without an amount to the booking above, if it has that booking's ID or no date.
    fn continue_booking(&mut self, row: &[String], line: u64) -> bool {
        let (reader, Some(open)) = (&self.reader, &mut self.open) else {
            return false;
        };
        let (date, id, mut text) = (reader.get(row, DATES), reader.id(row), reader.text(row));
        if date.is_empty() || (!id.is_empty() && id == open.id) {
            if reader.get(row, &[Text, Part]).is_empty() && !row[0].is_empty() {
                return false;
            }
        } else if row[0].is_empty() && text.is_empty() && !is_date(date) {
            // The text is indented, and so stands in the date's column.
            text = date.into();
        } else {
            return false;
        }
        if let Ok(amount) = reader.number(reader.get(row, &[Part]), &open.row.currency)
            && self.parts.len() < LINES_MAX
        {
            self.parts.push(Row { line, amount, hints: String::new(), ..open.row.clone() });
        }
        for row in self.parts.last_mut().into_iter().chain([&mut open.row]) {
            if row.hints.len() < TEXT_BYTES_MAX {
                row.hints = format!("{} {text}", row.hints).trim().into();
            }
        }
        true
    }

    /// Emits the open booking. A batch of credits becomes its transfers, if they add up to it.
    fn close_booking(&mut self, context: &mut Context<'_>) {
        let parts = std::mem::take(&mut self.parts);
        let Some(booking) = self.open.take() else {
            return;
        };
        let sum: i128 = parts.iter().map(|it| i128::from(it.amount)).sum();
        if parts.len() < 2 || sum != i128::from(booking.row.amount) || parts.iter().any(|it| it.amount <= 0) {
            return context.emit_booking(booking);
        }
        for (row, number) in parts.into_iter().zip(1..) {
            let (id, account) = (super::part_id(&booking.id, number), booking.account.clone());
            context.emit_booking(Booking { row, id, account, camt: 0, balance: None });
        }
    }

    fn notes(&self) -> Vec<Message> {
        let (columns, proposal) = (&self.reader.columns, &self.reader.proposal);
        let unknown = columns.each(&[Other]).filter(|at| {
            let (column, shown) = (&columns.all[*at], &proposal.columns[*at]);
            !column.is_mapped && !column.names_person() && shown.field.is_some() && !shown.examples.is_empty()
        });
        let unknown = Vec::from_iter(unknown.map(|at| self.reader.name(at))).join(", ");
        let notes = [
            (!unknown.is_empty()).then(|| message!("statement.other", unknown)),
            self.assumed_currency.as_ref().map(|currency| message!("statement.currency", currency)),
            (columns.lacks_direction() && proposal.is_complete()).then(|| message!("statement.unsigned")),
        ];
        notes.into_iter().flatten().collect()
    }
}
