//! Reads a payment provider's CSV statement: recognises the format by its header, and passes each record to that
//! format's reader. Any other table goes to `bank`.

mod alipay;
mod bank;
pub mod camt;
mod paypal;
mod sandbox;
mod stripe;
pub mod unionpay;
mod wechat;
mod xml;

use std::collections::HashSet;
use std::io::{self, BufRead};

use encoding_rs::Encoding;
use jiff::tz::TimeZone;
use onsale_sheets::mapping::Mappings;
use onsale_units::Message;

use crate::statement::{BalanceCheck, Booking, LINES_MAX, Reading, Skip};
use crate::table::{Cells, Splitter, Table, normalize_column};
use crate::{DateOrder, Item, Options, Row, money, time};

/// The reader of one provider's table.
trait Format {
    /// Returns the columns that must be present. Alternatives are separated by `|`.
    fn columns(&self) -> &'static [&'static str];

    /// Reads a title or a total. Returns false for any other record.
    fn read_metadata(&mut self, _: Cells<'_>, _: &mut Context<'_>) -> Result<bool, String> {
        Ok(false)
    }

    fn row(&mut self, cells: Cells<'_>, context: &Context<'_>) -> Result<Row, String>;

    /// Checks whether the file may end here.
    fn is_complete(&self) -> bool {
        true
    }
}

/// The settings, the position and the output of a reader.
pub struct Context<'a> {
    pub zone: TimeZone,
    pub options: &'a Options,
    pub emit: &'a mut dyn FnMut(Item),
    pub line: u64,
    pub has_broken_rows: bool,
    pub bytes_left: u64,
    date_order: Option<DateOrder>,
    mappings: &'a Mappings,
    /// If this is set, a bank's bookings are collected here instead of being emitted.
    pub bookings: Option<Vec<Booking>>,
    pub reading: Reading,
    /// In an archive, the digests of the current member's bookings.
    in_member: Option<Vec<u128>>,
    in_earlier_members: HashSet<u128>,
}

/// Reads the table in `text`. `start` is a copy of its beginning, in which the header is sought. Returns false if no
/// header is known.
pub fn read(start: &str, text: &mut dyn BufRead, context: &mut Context<'_>) -> io::Result<bool> {
    let Layout { mut format, delimiter, header } = match detect(start) {
        Ok(Some(layout)) => layout,
        _ if bank::read(start, text, context)? => return Ok(true),
        // Missing columns of a provider's format are not reported when a bank statement is expected.
        Err(near_miss) if context.bookings.is_none() => return Err(near_miss),
        _ => return Ok(false),
    };
    // Unless it is configured, infer whether the day or the month comes first from the dates at the start of the file.
    context.date_order = context.options.date_order.or_else(|| {
        let mut splitter = Splitter::new(delimiter);
        let lines = start.split(['\r', '\n']);
        let rows = lines.filter_map(|line| splitter.split(line));
        DateOrder::infer(&Vec::from_iter(rows.flatten()))
    });
    let mut table = Table::new(text, delimiter, header.len());
    let mut is_below_header = false;
    while let Some(record) = table.next_record()? {
        context.line = record.line;
        let outcome = record.cells.and_then(|values| {
            let cells = Cells { header: &header, values: &values };
            if header.iter().enumerate().all(|(index, name)| normalize_column(cells.at(index)) == *name) {
                is_below_header = true;
            } else if !values.iter().all(String::is_empty) && !format.read_metadata(cells, context)? {
                match cells.check_width().and_then(|()| format.row(cells, context)) {
                    Ok(row) => context.emit_row(row),
                    Err(cause) if is_below_header && !cells.is_remark() => return Err(cause),
                    // People write titles above the header, and totals below the rows.
                    Err(_) => {}
                }
            }
            Ok(())
        });
        if let Err(cause) = outcome {
            context.emit_broken_row(cause, record.text);
        }
    }
    if !format.is_complete() {
        context.emit_wrong_total("the file ends before its totals".into());
    }
    Ok(true)
}

/// Expands the short payment ID that Alipay, WeChat Pay and UnionPay use. Any other text is returned unchanged.
fn expand_reference(text: String) -> String {
    onsale_payments::PaymentId::from_short(&text).map_or(text, |id| id.to_string())
}

/// Returns the ID of a batch's transfer that has none of its own.
fn part_id(batch: &str, number: u32) -> String {
    if batch.is_empty() { String::new() } else { format!("{batch}/{number}") }
}

/// A total that a file states, and the sum of the rows that it should equal.
struct Total<'a> {
    name: &'a str,
    stated: &'a str,
    decimals: usize,
    sum: i128,
}

struct Layout {
    format: Box<dyn Format>,
    delimiter: u8,
    header: Vec<String>,
}

/// Tries each delimiter and format on the first lines, until one of them is a header with all required columns.
fn detect(start: &str) -> io::Result<Option<Layout>> {
    let mut near_miss = None;
    for delimiter in *b",;\t|" {
        let mut splitter = Splitter::new(delimiter);
        for line in start.split(['\r', '\n']).take(200) {
            let names = splitter.split(line).unwrap_or_default();
            let mut header = Vec::from_iter(names.iter().map(|name| normalize_column(name)));
            while header.pop_if(|name| name.is_empty()).is_some() {}
            let count = |name: &str| header.iter().filter(|it| *it == name).count();
            let formats: [Box<dyn Format>; 5] = [
                Box::new(sandbox::Sandbox),
                Box::new(stripe::Stripe::new(&header)),
                Box::<alipay::Alipay>::default(),
                Box::<wechat::Wechat>::default(),
                Box::<paypal::Paypal>::default(),
            ];
            for format in formats {
                let columns = format.columns();
                let is_missing = |names: &&str| !names.split('|').any(|name| count(name) == 1);
                let missing: Vec<_> = columns.iter().copied().filter(is_missing).collect();
                if missing.is_empty() {
                    return Ok(Some(Layout { format, delimiter, header }));
                }
                // With two thirds of the columns present, this is probably the right format, so name the missing ones.
                if missing.len() * 3 <= columns.len() {
                    near_miss.get_or_insert(missing.join(", "));
                }
            }
        }
    }
    near_miss.map_or(Ok(None), |missing| {
        Err(io::Error::other(format!("the header must have each of these columns once: {missing}")))
    })
}

impl<'a> Context<'a> {
    pub fn new(zone: TimeZone, options: &'a Options, mappings: &'a Mappings, emit: &'a mut dyn FnMut(Item)) -> Self {
        Self {
            zone,
            options,
            emit,
            line: 0,
            has_broken_rows: false,
            bytes_left: u64::MAX,
            date_order: options.date_order,
            mappings,
            bookings: None,
            reading: Reading::default(),
            in_member: None,
            in_earlier_members: HashSet::new(),
        }
    }

    /// Returns the encoding that a mapping names for the file that begins with `head`.
    pub(crate) fn named_encoding(&self, head: &[u8]) -> Option<&'static Encoding> {
        self.mappings.encoding(|encoding| bank::layout(&encoding.decode(head).0))
    }

    /// Starts the next member of an archive. The bookings that earlier members had are skipped.
    pub(crate) fn begin_member(&mut self) {
        let finished = self.in_member.replace(Vec::new());
        self.in_earlier_members.extend(finished.unwrap_or_default());
        self.has_broken_rows = false;
    }

    fn skip(&mut self, reason: Skip) {
        let count = self.reading.skipped.entry(reason).or_default();
        *count = count.saturating_add(1);
    }

    fn emit_booking(&mut self, mut booking: Booking) {
        let Booking { row, id, account, .. } = &mut booking;
        if let Some(digests) = &mut self.in_member {
            // A notification and a statement describe one booking in different words.
            let words = id.is_empty().then_some((&row.reference, &row.hints, row.at_ms));
            let day = time::local_day(row.at_ms, row.offset_s);
            let identity = format!("{:?}", (&account, &id, day, row.amount, &row.currency, row.kind, words));
            let digest = xxhash_rust::xxh3::xxh3_128(identity.as_bytes());
            if self.in_earlier_members.contains(&digest) {
                return self.skip(Skip::Repeated);
            }
            digests.push(digest);
        }
        match &mut self.bookings {
            None => (self.emit)(Item::Row(booking.row)),
            Some(_) if row.amount == 0 => self.skip(Skip::Zero),
            // One booking beyond the limit shows that it was exceeded.
            Some(bookings) if bookings.len() <= LINES_MAX => {
                (row.hints, row.provider_id) = (format!("{:.1000}", row.hints), String::new());
                (*id, *account) = (format!("{id:.100}"), format!("{account:.34}"));
                bookings.push(booking);
            }
            Some(_) => {}
        }
    }

    /// Compares a bank's balance with the one that its bookings give. Returns both as text if they differ.
    fn compare_balance(&mut self, stated: i64, sum: i128, decimals: usize) -> Option<[String; 2]> {
        let check = if self.has_broken_rows {
            BalanceCheck::Unchecked
        } else if i128::from(stated) == sum {
            BalanceCheck::Match
        } else {
            BalanceCheck::Differ
        };
        self.reading.balances = self.reading.balances.max(check);
        (check == BalanceCheck::Differ)
            .then(|| [stated.into(), sum].map(|value| money::format_decimal(value, decimals)))
    }

    /// Parses a time into Unix milliseconds and a UTC offset in seconds.
    fn parse_time(&self, text: &str) -> Result<(u64, i32), String> {
        self.parse_time_in(text, &self.zone)
    }

    fn parse_time_in(&self, text: &str, zone: &TimeZone) -> Result<(u64, i32), String> {
        time::parse(text, zone, self.date_order)
    }

    fn emit_row(&mut self, row: Row) {
        (self.emit)(Item::Row(Row { line: self.line, ..row }));
    }

    fn emit_broken_row(&mut self, cause: impl Into<Message>, text: String) {
        self.has_broken_rows = true;
        (self.emit)(Item::Broken { line: self.line, cause: cause.into(), text });
    }

    fn emit_wrong_total(&mut self, cause: String) {
        (self.emit)(Item::WrongTotal { line: self.line, cause });
    }

    /// Reports the first total that is wrong.
    fn check_totals(&mut self, totals: &[Total<'_>]) -> Result<(), String> {
        for &Total { name, stated, decimals, sum } in totals {
            // A broken row is missing from the sums and has been reported already.
            if i128::from(money::parse(stated, decimals)?) != sum && !self.has_broken_rows {
                self.emit_wrong_total(format!(
                    "the file gives {stated} as {name}, and its rows give {}",
                    money::format_decimal(sum, decimals)
                ));
                break;
            }
        }
        Ok(())
    }
}
