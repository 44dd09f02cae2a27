//! Reads a payment provider's CSV statement: recognises the format by its header, and passes each record to that
//! format's reader.

mod alipay;
mod bank;
pub mod camt;
mod paypal;
mod sandbox;
mod stripe;
pub mod unionpay;
mod wechat;
mod xml;

use std::io::{self, BufRead};

use jiff::tz::TimeZone;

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

    /// Returns whether a column can show the order of day and month. Text that a payer has typed cannot.
    fn may_hold_date(&self, _column: usize) -> bool {
        true
    }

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
}

/// Reads the table in `text`. `start` is a copy of its beginning, in which the header is sought. Returns false if no
/// header is known.
pub fn read(start: &str, text: &mut dyn BufRead, context: &mut Context<'_>) -> io::Result<bool> {
    let Some(layout) = detect(start)? else {
        return Ok(false);
    };
    let (mut format, delimiter, header) = (layout.format, layout.delimiter, layout.header);
    // Unless it is configured, infer whether the day or the month comes first from the dates at the start of the file.
    context.date_order = context.options.date_order.or_else(|| {
        let mut splitter = Splitter::new(delimiter);
        let lines = start.split(['\r', '\n']);
        let rows = lines.filter_map(|line| splitter.split(line));
        let cells = rows.flat_map(|row| row.into_iter().enumerate());
        let dates = cells.filter(|(index, _)| format.may_hold_date(*index));
        DateOrder::infer(&Vec::from_iter(dates.map(|(_, cell)| cell)))
    });
    let mut table = Table::new(text, delimiter, header.len());
    let mut is_below_header = false;
    while let Some(record) = table.next_record()? {
        context.line = record.line;
        let outcome = record.cells.and_then(|values| {
            let cells = Cells {
                header: &header,
                values: &values,
            };
            let mut names = header.iter().enumerate();
            if names.all(|(index, name)| normalize_column(cells.at(index)) == *name) {
                is_below_header = true;
            } else if !values.iter().all(String::is_empty)
                && !format.read_metadata(cells, context)?
            {
                let width_check = cells.check_width();
                match width_check.and_then(|()| format.row(cells, context)) {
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
    payments::PaymentId::from_short(&text).map_or(text, |id| id.to_string())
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
            let bank = bank::Bank::new(&header).map(|bank| Box::new(bank) as Box<dyn Format>);
            for format in formats.into_iter().chain(bank) {
                let columns = format.columns();
                let is_missing = |names: &&str| !names.split('|').any(|name| count(name) == 1);
                let missing: Vec<_> = columns.iter().copied().filter(is_missing).collect();
                if missing.is_empty() {
                    return Ok(Some(Layout {
                        format,
                        delimiter,
                        header,
                    }));
                }
                // With two thirds of the columns present, this is probably the right format, so name the missing ones.
                if missing.len() * 3 <= columns.len() {
                    near_miss.get_or_insert(missing.join(", "));
                }
            }
        }
    }
    near_miss.map_or(Ok(None), |missing| {
        Err(io::Error::other(format!(
            "the header must have each of these columns once: {missing}"
        )))
    })
}

impl<'a> Context<'a> {
    pub fn new(
        zone: TimeZone,
        options: &'a Options,
        bytes_left: u64,
        emit: &'a mut dyn FnMut(Item),
    ) -> Self {
        Self {
            zone,
            options,
            emit,
            line: 0,
            has_broken_rows: false,
            bytes_left,
            date_order: options.date_order,
        }
    }

    /// Parses a time into Unix milliseconds and a UTC offset in seconds.
    fn parse_time(&self, text: &str) -> Result<(u64, i32), String> {
        self.parse_time_in(text, &self.zone)
    }

    fn parse_time_in(&self, text: &str, zone: &TimeZone) -> Result<(u64, i32), String> {
        time::parse(text, zone, self.date_order)
    }

    fn emit_row(&mut self, row: Row) {
        (self.emit)(Item::Row(Row {
            line: self.line,
            ..row
        }));
    }

    fn emit_broken_row(&mut self, cause: String, text: String) {
        self.has_broken_rows = true;
        (self.emit)(Item::Broken {
            line: self.line,
            cause,
            text,
        });
    }

    fn emit_wrong_total(&mut self, cause: String) {
        (self.emit)(Item::WrongTotal {
            line: self.line,
            cause,
        });
    }

    /// Reports the first total that is wrong. Each is a name, the stated text, its decimals and the sum of the rows.
    fn check_totals(&mut self, totals: &[(&str, &str, usize, i128)]) -> Result<(), String> {
        for &(name, stated, decimals, sum) in totals {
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
