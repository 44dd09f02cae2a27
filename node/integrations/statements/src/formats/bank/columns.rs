//! Decides what each column of a bank's table contains. The mapping that staff have chosen comes first, then the
//! column's heading, and then its values.

use std::collections::BTreeSet;

use onsale_sheets::mapping::{IGNORE, Mapping};
use onsale_units::Message;
use onsale_units::currency::signs::is_sign;

use self::Field::*;
use super::header::{Heading, Sample, is_date};
use super::words::{self, contains_any, is_among};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Field {
    Date,
    DateDayFirst,
    DateMonthFirst,
    ValueDate,
    Amount,
    AmountInverted,
    Credit,
    Debit,
    /// The amount of one transfer of a batch, on a row below the batch's sum.
    Part,
    Direction,
    Status,
    Currency,
    Balance,
    Id,
    Account,
    Text,
    /// Any other text. It may hold the payer's name, or the reference under an unusual heading.
    Other,
    Ignore,
}

pub const FIELDS: [(Field, &str); 17] = [
    (Date, "date"),
    (DateDayFirst, "date_day_first"),
    (DateMonthFirst, "date_month_first"),
    (ValueDate, "value_date"),
    (Amount, "amount"),
    (AmountInverted, "amount_inverted"),
    (Credit, "credit"),
    (Debit, "debit"),
    (Part, "part"),
    (Direction, "direction"),
    (Status, "status"),
    (Currency, "currency"),
    (Balance, "balance"),
    (Id, "id"),
    (Account, "account"),
    (Text, "text"),
    (Other, "other"),
];
pub const DATES: &[Field] = &[Date, DateDayFirst, DateMonthFirst];
pub const AMOUNTS: &[Field] = &[Amount, AmountInverted, Credit];

impl Field {
    pub fn name(self) -> &'static str {
        FIELDS.iter().find(|(field, _)| *field == self).map_or(IGNORE, |(_, name)| *name)
    }

    fn named(name: &str) -> Field {
        FIELDS.iter().find(|(_, known)| *known == name).map_or(Ignore, |(field, _)| *field)
    }
}

pub struct Column {
    pub heading: Heading,
    pub field: Field,
    /// Whether a person chose the field.
    pub is_mapped: bool,
    /// Whether it may change what a row means. A row with a value in it then waits for a mapping.
    pub is_doubtful: bool,
}

impl Column {
    fn is_unassigned(&self) -> bool {
        self.field == Other && !self.is_mapped
    }

    pub fn names_person(&self) -> bool {
        contains_any(&self.heading.whole, words::PARTY_PARTS)
            && !contains_any(&self.heading.whole, "typ transaction activity")
    }

    fn is_harmless(&self) -> bool {
        self.names_person() || contains_any(&self.heading.whole, words::HARMLESS_PARTS)
    }
}

pub struct Columns {
    pub all: Vec<Column>,
    /// Whether the amounts themselves show which way the money went.
    pub is_signed: bool,
}

impl Columns {
    pub fn new(sample: &Sample, mapping: &Mapping) -> Result<Columns, Message> {
        let column = |at: usize| {
            let mapped = mapping.field(at as u32 + 1);
            Column {
                heading: Heading::new(sample.header.get(at).map_or("", String::as_str)),
                field: mapped.map_or(Other, Field::named),
                is_mapped: mapped.is_some(),
                is_doubtful: false,
            }
        };
        let all = Vec::from_iter((0..sample.width()).map(column));
        let mut columns = Columns { all, is_signed: false };
        // A mapping may use each of these groups only once.
        for fields in [DATES, AMOUNTS, &[Amount, AmountInverted, Debit], &[Balance], &[Part], &[Id], &[Account]] {
            if let [first, second, ..] = Vec::from_iter(columns.each(fields))[..] {
                return Err(onsale_units::message!("statement.conflict", first + 1, second + 1));
            }
        }
        columns.assign_by_heading(sample);
        columns.is_signed = columns.shows_signs(sample);
        for at in 0..columns.all.len() {
            if columns.all[at].is_unassigned() {
                columns.all[at].field = columns.infer(at, sample);
            }
        }
        if columns.lacks_direction() {
            columns.seek_direction(sample);
        }
        Ok(columns)
    }

    pub fn each(&self, fields: &[Field]) -> impl Iterator<Item = usize> {
        (0..self.all.len()).filter(move |at| fields.contains(&self.all[*at].field))
    }

    pub fn find(&self, fields: &[Field]) -> Option<usize> {
        self.each(fields).next()
    }

    pub fn lacks_direction(&self) -> bool {
        !self.is_signed && self.find(&[Direction]).is_none()
    }

    pub fn missing(&self) -> Vec<String> {
        let required = [DATES, AMOUNTS, &[Text]].into_iter();
        required.filter(|it| self.find(it).is_none()).map(|it| it[0].name().into()).collect()
    }

    /// Finds the unassigned column with the earliest heading in the list.
    pub fn find_by_heading(&self, list: &str) -> Option<usize> {
        list.split(' ').find_map(|name| self.all.iter().position(|it| it.is_unassigned() && it.heading.is_among(name)))
    }

    /// Gives a column the first of `fields`, unless another column has one of them.
    fn assign(&mut self, column: Option<usize>, fields: &[Field]) {
        if let Some(at) = column.filter(|_| self.find(fields).is_none()) {
            self.all[at].field = fields[0];
        }
    }

    fn assign_by_heading(&mut self, sample: &Sample) {
        self.assign(self.find_by_heading(words::DATE), DATES);
        for fields in [DATES, &[ValueDate]] {
            // "Valuta" is a date in German, and a currency in Italian.
            let is_dated = |at: &usize| sample.values(*at).take(1).all(is_date);
            self.assign(self.find_by_heading(words::VALUE_DATE).filter(is_dated), fields);
        }
        let (credit, debit) = (self.find_by_heading(words::CREDIT), self.find_by_heading(words::DEBIT));
        if credit.and(debit).is_none() {
            // "Amount (debit)" is not the amount.
            let amount = self.find_by_heading(words::AMOUNT).filter(|at| ![credit, debit].contains(&Some(*at)));
            self.assign(amount, &[Amount, AmountInverted, Credit, Debit]);
        }
        self.assign(credit, &[Credit, Amount, AmountInverted]);
        self.assign(debit, &[Debit, Amount, AmountInverted]);
        for (list, field) in [
            (words::PART, Part),
            (words::BALANCE, Balance),
            (words::CURRENCY, Currency),
            (words::ID, Id),
            (words::ACCOUNT, Account),
        ] {
            self.assign(self.find_by_heading(list), &[field]);
        }
        // A plain "IBAN" is the payer's, unless it comes before the date and never changes.
        let is_own = |at: &usize| {
            Some(*at) < self.find(DATES) && sample.rows.len() > 1 && BTreeSet::from_iter(sample.values(*at)).len() == 1
        };
        self.assign(self.find_by_heading("iban").filter(is_own), &[Account]);
    }

    fn shows_signs(&self, sample: &Sample) -> bool {
        let Some(amount) = self.find(&[Amount]) else {
            return true;
        };
        sample.values(amount).any(super::cells::has_sign)
            || self.all.iter().any(|it| it.heading.is_among(words::SIGNED_LAYOUTS))
    }

    fn infer(&self, at: usize, sample: &Sample) -> Field {
        let (column, heading) = (&self.all[at], &self.all[at].heading);
        let has_one_amount = self.find(&[Credit]).is_none();
        let is_status = |cell: &str| words::status(&words::fold_value(cell)).is_some();
        let names_currency = self.all.iter().any(|it| {
            (it.field == Currency && (it.is_mapped || it.heading.is_among(words::CURRENCY)))
                || (AMOUNTS.contains(&it.field) && it.heading.currency.is_some())
        });
        if sample.all_values(at, is_date) && !contains_any(&heading.stem, words::TEXT_PARTS) {
            Ignore
        } else if contains_any(&heading.whole, words::STATUS_PARTS)
            || heading.is_among("state stato stav stan etat result outcome")
            || is_status(&heading.stem)
        {
            Status
        } else if has_one_amount
            && (heading.is_among(words::DIRECTION) || contains_any(&heading.whole, words::DIRECTION_PARTS))
        {
            Direction
        } else if contains_any(&heading.stem, words::TEXT_PARTS) {
            Text
        } else if column.names_person() {
            Other
        } else if !names_currency
            && !contains_any(&heading.whole, "original foreign fremd ursprung estera")
            && (heading.is_among("valuta")
                || contains_any(&heading.whole, "currency wahrung waehrung 币种")
                || sample.all_values(at, |it| {
                    (it == it.to_uppercase() && words::currency(it).is_some()) || (!it.is_ascii() && is_sign(it))
                }))
        {
            Currency
        } else if column.is_harmless() {
            Other
        } else if sample.all_values(at, is_status)
            && (heading.is_among("info") || sample.values(at).any(words::is_booked))
        {
            Status
        } else if !self.is_signed && sample.all_values(at, |it| words::direction(it).is_some()) {
            Direction
        } else {
            Other
        }
    }

    /// Handles amounts without signs. They are all credits only if no other column might say otherwise.
    fn seek_direction(&mut self, sample: &Sample) {
        let is_type = |it: &Column| {
            it.is_unassigned()
                && !contains_any(&it.heading.stem, "account konto customer")
                && (contains_any(&it.heading.stem, words::TYPE_PARTS) || is_among(&it.heading.stem, "art"))
        };
        let mut filled = (0..self.all.len()).filter(|at| sample.values(*at).next().is_some());
        if let Some(at) = filled.find(|at| is_type(&self.all[*at])) {
            self.all[at].field = Direction;
            return;
        }
        let is_code = |cell: &str| cell.len() <= 2 || (cell.len() <= 40 && !cell.contains(char::is_numeric));
        for (at, column) in self.all.iter_mut().enumerate() {
            column.is_doubtful = column.is_unassigned()
                && !column.is_harmless()
                && !column.heading.is_among("no nr # id row line fee")
                && sample.all_values(at, is_code);
        }
    }
}
