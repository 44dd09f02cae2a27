//! Reads the date, amount, currency and status from one row of a bank's table. A cell with an uncertain meaning is an
//! error that names its column. The reader also collects a `Proposal`: the column mapping that staff can correct.

use jiff::tz::TimeZone;
use onsale_sheets::mapping::{self, Mapping, Proposal};
use onsale_units::currency::signs::matches_currency;
use onsale_units::{Message, message};

use super::columns::Field::{self, *};
use super::columns::{AMOUNTS, Columns, DATES, FIELDS};
use super::header::{Sample, is_number};
use super::words::{self, is_among};
use crate::formats::Context;
use crate::money::{self, Unit};
use crate::table::is_rounded;
use crate::{DateOrder, time};

const DIRECTIONS: [&str; 3] = ["incoming", "outgoing", "signed"];
const STATUSES: [&str; 3] = ["booked", "not_booked", "reversed"];
/// The currencies that are offered. A mapping may name any other.
const CURRENCIES: &str = "AUD CAD CHF CNY CZK DKK EUR GBP HKD JPY NOK NZD PLN SEK SGD USD";

pub struct Reader {
    pub columns: Columns,
    pub proposal: Proposal,
    mapping: Mapping,
    /// The number of headings, or 0 without a header.
    header_width: usize,
    /// The code or sign in the headings or above them.
    pub file_currency: Option<String>,
    default_currency: Option<String>,
    zone: TimeZone,
    date_order: Option<DateOrder>,
    decimal_mark: Option<char>,
    has_negative_debits: bool,
    /// The status columns that mark booked rows, and in which a blank therefore means something else.
    explicit_statuses: Vec<usize>,
}

pub fn cell(row: &[String], at: usize) -> &str {
    row.get(at).map_or("", String::as_str)
}

pub fn has_sign(amount: &str) -> bool {
    amount.contains(char::is_numeric) && (amount.contains(['-', '−', '+', '(']) || split_mark(amount).1.is_some())
}

/// Splits off a `Debit` or `Credit` mark after the number. S is the German Soll, and H is Haben.
fn split_mark(amount: &str) -> (&str, Option<Field>) {
    let number = amount.trim_end_matches(|it: char| it.is_ascii_alphabetic());
    match &amount[number.len()..] {
        "S" | "DR" | "Dr" => (number.trim_end(), Some(Debit)),
        "H" | "CR" | "Cr" => (number.trim_end(), Some(Credit)),
        _ => (amount, None),
    }
}

impl Reader {
    pub fn new(sample: &Sample, context: &Context<'_>) -> Result<Reader, Message> {
        let (layout, fields) = (sample.layout(), FIELDS.map(|(_, name)| name));
        context.mappings.given.check(&fields, sample.width() as u32)?;
        let mapping = context.mappings.for_layout(&layout);
        let columns = Columns::new(sample, &mapping)?;
        let values = |fields: &[Field]| Vec::from_iter(columns.each(fields).flat_map(|at| sample.values(at)));
        let dates = Vec::from_iter(values(&[Date, ValueDate]).into_iter().map(str::to_owned));
        let date_order = (context.options.date_order)
            .or(columns.find(&[DateDayFirst]).map(|_| DateOrder::DayFirst))
            .or(columns.find(&[DateMonthFirst]).map(|_| DateOrder::MonthFirst))
            .or_else(|| DateOrder::infer(&dates));
        let mut debits = values(&[Debit]);
        debits.retain(|it| it.contains(|digit| matches!(digit, '1'..='9')));
        let negative_debits = debits.iter().filter(|it| has_sign(it) && !it.contains('+')).count();
        let marks_booked = |at: &usize| sample.values(*at).any(words::is_booked);
        let heading_currency = (columns.each(AMOUNTS).chain(columns.each(&[Debit, Balance])))
            .find_map(|at| columns.all[at].heading.currency.clone());
        let explicit_statuses = columns.each(&[Status]).filter(marks_booked).collect();
        let mut reader = Reader {
            proposal: Proposal {
                is_saved: context.mappings.saved.contains_key(&layout),
                layout,
                fields: fields.map(String::from).into(),
                missing: columns.missing(),
                columns: Vec::new(),
            },
            mapping,
            header_width: sample.header.len(),
            file_currency: heading_currency.or_else(|| sample.currency()),
            default_currency: context.options.currency.as_deref().map(str::to_uppercase),
            zone: context.zone.clone(),
            date_order,
            decimal_mark: money::decimal_mark(&values(&[Amount, AmountInverted, Credit, Debit, Balance])),
            has_negative_debits: negative_debits * 2 > debits.len(),
            explicit_statuses,
            columns,
        };
        reader.proposal.columns = Vec::from_iter((0..sample.width()).map(|at| reader.propose(sample, at)));
        if let Some(at) = reader.columns.find(&[Amount])
            && !reader.columns.all[at].is_mapped
            && reader.has_positive_debits(sample, at)
        {
            reader.columns.all[at].is_doubtful = true;
            reader.proposal.columns[at].field = None;
        }
        Ok(reader)
    }

    fn propose(&self, sample: &Sample, at: usize) -> mapping::Column {
        let column = &self.columns.all[at];
        let default = self.default_currency.as_deref();
        let meanings = match column.field {
            Direction => DIRECTIONS.into(),
            Status => STATUSES.into(),
            Currency => {
                let own = default.filter(|it| words::currency(it).is_some());
                own.into_iter().chain(CURRENCIES.split(' ').filter(|it| Some(*it) != default)).collect()
            }
            _ => Vec::new(),
        };
        let field = (!column.is_doubtful).then(|| column.field.name());
        mapping::Column::new(at as u32 + 1, cell(&sample.header, at), field, &meanings)
    }

    /// Looks for evidence that positive amounts are debits: they are a card's purchases, or they lower the balance.
    fn has_positive_debits(&self, sample: &Sample, amount: usize) -> bool {
        if self.columns.find(&[Direction]).is_some() {
            return false;
        }
        if let Some(card) = self.columns.find_by_heading(words::CARD) {
            let purchases = sample.rows.iter().filter(|row| !cell(row, card).is_empty());
            if purchases.filter(|row| !has_sign(cell(row, amount))).count() * 2 > sample.rows.len() {
                return true;
            }
        }
        struct Step {
            at_ms: u64,
            amount: i64,
            balance: i64,
        }
        let read = |row: &Vec<String>| {
            let (currency, (at_ms, _)) = (self.currency(row).ok()?, self.time(row).ok()?);
            let number = |field| self.number(self.get(row, &[field]), &currency).ok();
            Some(Step { at_ms, amount: number(Amount)?, balance: number(Balance)? })
        };
        let mut rows = Vec::from_iter(sample.rows.iter().filter_map(read));
        // Count the credits that raise and that lower the balance, in each order that the dates allow.
        let (mut rises, mut falls) = (0, 0);
        for _ in 0..2 {
            let steps = |sign: i64| {
                let pairs = rows.iter().zip(rows.iter().skip(1));
                pairs.filter(|(old, new)| new.amount > 0 && new.balance - old.balance == sign * new.amount).count()
            };
            if rows.first().map(|it| it.at_ms) <= rows.last().map(|it| it.at_ms) {
                (rises, falls) = (rises.max(steps(1)), falls.max(steps(-1)));
            }
            rows.reverse();
        }
        // Without signs, one fall is enough, unless every step can also be read as a rise.
        if self.columns.is_signed { falls > rises } else { falls > 0 && rises + 1 < rows.len() }
    }

    /// Returns the first cell of these fields that is not blank.
    pub fn get<'a>(&self, row: &'a [String], fields: &[Field]) -> &'a str {
        let mut cells = self.columns.each(fields).map(|at| cell(row, at));
        cells.find(|it| !matches!(*it, "" | "-" | "--")).unwrap_or_default()
    }

    pub fn name(&self, at: usize) -> String {
        match self.proposal.columns[at].heading.as_str() {
            "" => (at + 1).to_string(),
            heading => format!("{} ({heading})", at + 1),
        }
    }

    fn error(&self, at: usize, cause: &str) -> String {
        format!("column {}: {cause}", self.name(at))
    }

    /// Adds a row to the proposal's examples and values.
    pub fn observe(&mut self, row: &[String]) {
        for at in 0..self.columns.all.len() {
            if self.columns.all[at].field != Currency || !cell(row, at).is_empty() {
                let meaning = self.known_meaning(at, cell(row, at));
                self.proposal.columns[at].observe(cell(row, at), meaning.as_deref());
            }
        }
    }

    fn known_meaning(&self, at: usize, value: &str) -> Option<String> {
        let mapped = self.mapping.meaning(at as u32 + 1, value);
        let meaning = match (self.columns.all[at].field, mapped) {
            (Currency, _) => return self.currency_code(mapped.unwrap_or(value)),
            (Direction, Some(meaning)) => DIRECTIONS.contains(&meaning).then_some(meaning),
            (Direction, None) if value.is_empty() && self.columns.is_signed => Some("signed"),
            (Direction, None) => words::direction(value),
            (Status, Some(meaning)) => STATUSES.contains(&meaning).then_some(meaning),
            (Status, None) => self.known_status(at, value),
            _ => None,
        };
        meaning.map(Into::into)
    }

    fn known_status(&self, at: usize, value: &str) -> Option<&'static str> {
        let folded = words::fold_value(value);
        let is_no = value.is_empty() || is_among(&folded, "no n false 0 nein non 否");
        // A heading such as "Reversed" or "Booked" asks a question.
        match words::status(&self.columns.all[at].heading.stem) {
            Some(meaning) if is_among(&folded, "yes y true 1 x ja j oui si 是") => Some(meaning),
            Some("booked") if value.is_empty() => None,
            Some("booked") if is_no => Some("not_booked"),
            Some(_) if is_no => Some("booked"),
            _ if value.is_empty() && !self.explicit_statuses.contains(&at) => Some("booked"),
            _ => words::status(&folded),
        }
    }

    fn meaning(&self, row: &[String], at: usize) -> Result<String, Message> {
        self.known_meaning(at, cell(row, at)).ok_or_else(|| {
            let meanings = self.proposal.columns[at].meanings.join(", ");
            message!("statement.value", self.name(at), cell(row, at), meanings)
        })
    }

    /// Returns `booked` only if every status column says so.
    pub fn status(&self, row: &[String]) -> Result<String, Message> {
        let mut statuses = self.columns.each(&[Status]).map(|at| self.meaning(row, at));
        statuses.find(|it| it.as_deref() != Ok("booked")).unwrap_or_else(|| Ok("booked".into()))
    }

    /// Returns whether a booking text is only a word such as "Reversal".
    pub fn is_labelled_as_return(&self, row: &[String]) -> bool {
        self.columns.each(&[Text]).any(|at| words::status(&words::fold_value(cell(row, at))) == Some("reversed"))
    }

    fn currency_code(&self, text: &str) -> Option<String> {
        let own = self.default_currency.clone();
        // A sign such as `$` is taken for the account's currency if it can be.
        words::currency(text).or(own.filter(|code| matches_currency(code, text)))
    }

    pub fn currency(&self, row: &[String]) -> Result<String, Message> {
        let mut stated = self.columns.each(&[Currency]).filter(|at| !cell(row, *at).is_empty());
        if let Some(at) = stated.next() {
            return match stated.find(|other| cell(row, *other) != cell(row, at)) {
                Some(other) => Err(message!("statement.conflict", at + 1, other + 1)),
                None => self.meaning(row, at),
            };
        }
        if let Some(sign) = &self.file_currency {
            let unknown = || format!("the amounts are in {sign:?}. Set the currency that this stands for").into();
            return self.currency_code(sign).ok_or_else(unknown);
        }
        let default = self.default_currency.as_deref();
        let default = default.ok_or("the row names no currency. Add a Currency column, or set the currency")?;
        Ok(words::currency(default).map_or_else(|| money::parse_currency(default), Ok)?)
    }

    pub fn number(&self, text: &str, currency: &str) -> Result<i64, String> {
        let (text, side) = split_mark(text);
        let decimals = money::decimals(currency);
        let number = Unit::Major(currency, decimals).parse(text).or_else(|cause| {
            self.decimal_mark.and_then(|mark| money::parse_with_mark(text, mark, decimals)).ok_or(cause)
        })?;
        Ok(if side == Some(Debit) { -number.abs() } else { number })
    }

    /// Returns the amount, which is negative for a debit.
    pub fn amount(&self, row: &[String], currency: &str) -> Result<i64, Message> {
        let mut amount = 0;
        for at in self.columns.each(&[Amount, AmountInverted, Credit, Debit]) {
            let field = self.columns.all[at].field;
            let number = match self.get(row, &[field]) {
                "" => 0,
                text => self.number(text, currency).map_err(|cause| self.error(at, &cause))?,
            };
            amount += match field {
                Debit if number != 0 && (number < 0) != self.has_negative_debits => {
                    return Err(self
                        .error(at, "the sign differs from that of the other debits. Check this booking by hand")
                        .into());
                }
                Debit => -number.abs(),
                AmountInverted => -number,
                _ => number,
            };
        }
        for at in self.columns.each(&[Direction]) {
            match self.meaning(row, at)?.as_str() {
                "outgoing" => amount = -amount.abs(),
                "incoming" if amount < 0 => {
                    return Err(message!("statement.sign", cell(row, at), self.name(at)));
                }
                _ => {}
            }
        }
        Ok(amount)
    }

    pub fn time(&self, row: &[String]) -> Result<(u64, i32), String> {
        let parse = |text: &str| time::parse(text, &self.zone, self.date_order);
        let date = self.get(row, DATES);
        // A date such as 31.12. takes the year that brings it closest to the value date.
        let with_year = || {
            let (value_ms, _) = parse(self.get(row, &[ValueDate])).ok().filter(|_| date.contains('.'))?;
            let value = jiff::Timestamp::from_millisecond(value_ms as i64).ok()?;
            let year = self.zone.to_datetime(value).year();
            let times = (year - 1..=year + 1).filter_map(|year| parse(&format!("{date}.{year}")).ok());
            times.min_by_key(|(at_ms, _)| at_ms.abs_diff(value_ms))
        };
        parse(date)
            .or_else(|cause| with_year().ok_or_else(|| self.error(self.columns.find(DATES).unwrap_or(0), &cause)))
    }

    /// Checks that the row has the width of the header, and that no unmapped column contradicts the booking. Such a
    /// column loses its field in the proposal, so that staff must map it.
    pub fn check(&mut self, row: &[String], is_credit: bool) -> Result<(), Message> {
        let mut beyond = row.iter().skip(self.columns.all.len());
        if row.len() < self.header_width || beyond.any(|it| !it.is_empty()) {
            let width = if self.header_width == 0 { self.columns.all.len() } else { self.header_width };
            return Err(format!("the row has {} cells and the header has {width}", row.len()).into());
        }
        let (has_one_amount, lacks_direction) =
            (self.columns.find(&[Credit]).is_none(), self.columns.lacks_direction());
        let lacks_amount = self.get(row, &[Amount, AmountInverted, Credit, Debit, Part, Balance]).is_empty();
        let mut outcome = Ok(());
        for (at, (column, value)) in self.columns.all.iter().zip(row).enumerate() {
            if column.is_mapped || value.is_empty() {
                continue;
            }
            let is_doubtful = match column.field {
                // The value lies beyond the header, if there is one.
                Other | Ignore if (1..=at).contains(&self.header_width) => true,
                // The amount may be under a heading that was not recognised.
                Other if lacks_amount => is_number(value),
                // A word may mark an unsigned amount as a debit. Text with digits is taken for a payer's message.
                Other | Text
                    if lacks_direction
                        && !column.names_person()
                        && value.len() > 2
                        && !value.contains(char::is_numeric)
                        && words::suggests_outgoing(value) =>
                {
                    true
                }
                Other if is_credit && !column.names_person() => {
                    let folded = words::fold_value(value);
                    (has_one_amount && words::is_outgoing(&folded))
                        || words::status(&folded).is_some_and(|it| it != "booked")
                }
                _ => false,
            };
            if is_doubtful || column.is_doubtful {
                self.proposal.columns[at].field = None;
                outcome = outcome.and(Err(if column.field == Amount {
                    message!("statement.positive", self.name(at))
                } else {
                    message!("statement.column", self.name(at), value)
                }));
            }
        }
        outcome
    }

    /// Returns the payer's text, followed by the other cells that may name the payer or the order.
    pub fn text(&self, row: &[String]) -> String {
        let others = self.columns.each(&[Other, Id]).filter(|&at| {
            // A short value is a code, unless its column names people.
            let value = cell(row, at);
            (value.len() > 3 || self.columns.all[at].names_person()) && value.contains(char::is_alphabetic)
        });
        let columns = self.columns.each(&[Text]).chain(others);
        Vec::from_iter(columns.flat_map(|at| cell(row, at).split_whitespace())).join(" ")
    }

    /// Returns the bank's ID, unless it is a placeholder, a row number, rounded, or text from the payer.
    pub fn id<'a>(&self, row: &'a [String]) -> &'a str {
        let id = self.get(row, &[Id]);
        let is_counter = id.len() < 6 && id.bytes().all(|it| it.is_ascii_digit());
        let is_text = id.contains(' ') || id.starts_with("RF") || !id.contains(|it| matches!(it, '1'..='9'));
        if is_counter || is_text || is_rounded(id) { "" } else { id }
    }

    /// Returns the folded label of a row such as "Closing balance". A row with any other text is not such a row.
    pub fn balance_label(&self, row: &[String]) -> Option<String> {
        let label = |cell: &str| {
            let folded = words::fold_value(cell);
            let lists = [words::OPENING, words::CLOSING, words::BALANCE];
            lists.iter().any(|list| is_among(&folded, list)).then_some(folded)
        };
        let mut texts = self.columns.each(&[Text]).map(|at| cell(row, at));
        if texts.any(|it| !it.is_empty() && !is_number(it) && label(it).is_none()) {
            return None;
        }
        row.iter().find_map(|it| label(it))
    }
}
