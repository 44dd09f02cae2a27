//! Judges a column that no field has claimed, by its heading and its values.

use std::collections::BTreeSet;

use jiff::civil::Date;
use onsale_api::imports::DateOrder;
use onsale_api::sets::set_of;
use onsale_api::time_zone::Zone;
use onsale_sheets::{Row, Table};
use onsale_units::currency::signs::is_sign;
use onsale_units::text::{fold, words};

use super::{SKIP_IF_SET, STATUS};
use crate::dates::ParsedDate;
use crate::status::{self, Kind, is_in, is_set, yes_or_no};

/// Words that may surround the deciding one in a heading, as in "Is the ticket blocked".
const SUBJECTS: &str = "is the order ticket attendee guest booking registration approval payment item card gift voucher \
    code member membership rsvp mode";
/// Headings under which "yes" means valid.
const CONFIRMING: &str = "valid active enabled paid approved confirmed attending gultig aktiv bezahlt 是否有效";
/// Headings under which "yes" means not valid.
const DENYING: &str = "blocked refunded cancelled canceled void voided deleted revoked expired declined test testmode \
    gesperrt storniert erstattet testgutschein testmodus 已退款";
const ADD_ON: &str = "addontopositionid addonto zusatzproduktzuposition";
// The remaining lists have the beginnings of words.
const CANCELLATION: &str = "refunded refunds cancel void blocked banned blacklist revok delet expired declin reject \
    returned chargeback disput fraud suspend deactiv inactiv invalid stolen waitlist unpaid sperr gesperrt storn \
    erstatt annul anul rembours bloqu ruckgabe 退款 退票 取消 作废";
const SPENDING: &str = "used redeem redemption spent scanned checked eingelost 已使用";
const EXPIRY: &str = "expir valid ablauf verfall gultig 有效期";
const COUNTING: &str = "guests tickets seats people persons personen pax party adults children kids companion attendees \
    quantit qty anzahl menge 人数";
const NUMBERING: &str = "# no nr id index position group table tisch room floor gate age year grade class level tier \
    priority rank rating day 序号 编号 桌号";
/// Things that have a status of their own, which says nothing about the row.
const UNRELATED: &str = "deliver shipping versand newsletter marketing consent survey";
const PARTY_MAX: u32 = 12;

pub(super) enum Judgement {
    Field(&'static str),
    /// Rows with these values fail until the user maps the column.
    Doubt(BTreeSet<String>),
    /// It divides the rows into groups, but nothing suggests that this matters.
    Unclear,
    Harmless,
}

pub(super) struct Unknown<'a> {
    pub kind: Kind,
    pub heading: &'a str,
    /// The cells that are not blank, from the top.
    pub cells: &'a [&'a str],
    pub table: &'a Table,
    /// Whether the file gives what is left of each voucher, so that past spending does not matter.
    pub has_remainders: bool,
    pub today: Date,
}

/// Joins a heading's words other than `SUBJECTS`.
fn keyword(heading: &str) -> String {
    let mut words = words(heading);
    words.retain(|word| !is_in(SUBJECTS, word));
    words.concat()
}

/// Returns whether "yes" under this heading means that a row is valid.
pub(super) fn is_confirming(heading: &str) -> bool {
    is_in(CONFIRMING, &keyword(heading))
}

pub(super) fn is_denying(heading: &str) -> bool {
    is_in(DENYING, &keyword(heading))
}

/// Returns whether a text is a currency code that is not also an English word or a name.
pub(super) fn is_currency_code(text: &str) -> bool {
    onsale_units::currency::exponent(text).is_some() && !is_in("ALL TOP CUP BOB", text)
}

impl Unknown<'_> {
    pub fn judge(&self) -> Judgement {
        let is_unrelated = self.mentions(UNRELATED) || self.kind != "members" && self.mentions("membership");
        if self.cells.is_empty() || is_unrelated || matches!(self.kind, "seats" | "house-seats") {
            return Judgement::Harmless;
        }
        let values = set_of(self.cells.iter().copied());
        if let Some(field) = self.certain_field(&values) {
            return Judgement::Field(field);
        }
        let doubtful = self.doubtful_values(&values);
        if !doubtful.is_empty() {
            return Judgement::Doubt(doubtful);
        }
        let varies = values.len() > 1 || self.cells.len() < self.table.rows().len();
        let is_flag = values.iter().all(|value| yes_or_no(value).is_some());
        let could_be_status = !self.table.has("status")
            && !self.table.has("rsvp")
            && (2..=(self.cells.len() / 2).min(4)).contains(&values.len())
            && values.iter().all(|value| value.chars().all(char::is_alphabetic));
        let is_count = self.mentions(COUNTING) && values.iter().all(|value| value.parse::<u8>().is_ok());
        if varies && (is_flag || is_count || could_be_status || fold(self.heading).contains("status")) {
            Judgement::Unclear
        } else {
            Judgement::Harmless
        }
    }

    fn mentions(&self, stems: &str) -> bool {
        let words = words(self.heading);
        // Chinese has no spaces between words.
        stems
            .split(' ')
            .any(|stem| words.iter().any(|word| word.starts_with(stem) || !stem.is_ascii() && word.contains(stem)))
    }

    fn certain_field(&self, values: &BTreeSet<&str>) -> Option<&'static str> {
        let (keyword, has) = (keyword(self.heading), |field| self.table.has(field));
        // Under "Paid", 0 and 1 could be amounts.
        let is_flag = values.iter().all(|value| yes_or_no(value).is_some() && (keyword != "paid" || *value != "0"));
        let is_currency =
            |text: &&str| is_currency_code(&text.to_uppercase()) || !text.is_ascii() && is_sign(text) || *text == "$";
        if is_flag && is_in(DENYING, &keyword) || is_in(ADD_ON, &keyword) {
            Some(SKIP_IF_SET)
        } else if keyword == "status" || is_flag && is_in(CONFIRMING, &keyword) {
            Some(STATUS)
        } else if (has("price") || has("balance")) && !has("currency") && values.iter().all(is_currency) {
            Some("currency")
        } else {
            None
        }
    }

    /// Returns the values which suggest that importing their rows unchanged would be wrong.
    fn doubtful_values(&self, values: &BTreeSet<&str>) -> BTreeSet<String> {
        let is_cancellation = (self.mentions(CANCELLATION) || words(self.heading).contains(&"refund".into()))
            && !self.mentions("policy insurance protection deadline terms");
        let is_spending = self.mentions(SPENDING) && matches!(self.kind, "orders" | "vouchers" | "promo-codes");
        let is_expiry = self.mentions(EXPIRY) && !self.mentions("from since start ab von order payment");
        let (is_party, zone) = (self.is_party_size(), Zone::default());
        // A column with a word such as "paid" probably holds statuses, so its values that are not valid are doubtful.
        let is_valid = |text: &str| status::is_valid("orders", text) == Some(true);
        let is_status = values.len() <= 10
            && !self.mentions("note comment remark bemerkung 备注")
            && values
                .iter()
                .any(|value| value.len() > 2 && is_valid(value) && !is_in("free comp printed", &fold(value)));
        let is_past = |text: &str| {
            let parsed = ParsedDate::parse(text, &zone);
            [DateOrder::DayFirst, DateOrder::MonthFirst]
                .into_iter()
                .any(|order| parsed.and_then(|parsed| parsed.date(Some(order))).is_some_and(|date| date < self.today))
        };
        let is_spent = |text: &str| {
            yes_or_no(text) == Some(true)
                || is_set(text) && !self.has_remainders && (self.kind != "orders" || is_past(text))
        };
        // Matches a remark such as "refunded 3 May", or a word such as "anulowane" in a column of few distinct values.
        let reports_cancellation = |text: &str| {
            let first = text.split(' ').next().unwrap_or_default();
            let has_stem = || CANCELLATION.split(' ').any(|stem| fold(text).starts_with(stem));
            first.len() >= 7 && if first == text { values.len() <= 4 && has_stem() } else { status::is_warning(first) }
        };
        let is_percentage =
            |text: &str| self.kind == "vouchers" && is_in("% percent percentage prozent 百分比", &text.to_lowercase());
        let is_doubtful = |text: &&str| {
            status::is_warning(text)
                || is_status && !is_valid(text)
                || reports_cancellation(text)
                || is_percentage(text)
                || is_cancellation && is_set(text)
                || is_spending && is_spent(text)
                || is_expiry && is_past(text)
                || is_party && *text != "1"
        };
        values.iter().copied().filter(is_doubtful).map(str::to_owned).collect()
    }

    /// Returns whether the column could hold the number of tickets, in a file that does not otherwise give it.
    fn is_party_size(&self) -> bool {
        let is_counted = |row: Row<'_>| ["barcode", "seat"].iter().any(|field| row.cell(field).is_some());
        if !matches!(self.kind, "guests" | "orders" | "season-tickets")
            || self.table.has("quantity")
            || self.table.has("companions")
            || self.table.rows().all(is_counted)
        {
            return false;
        }
        let numbers = Vec::from_iter(self.cells.iter().filter_map(|cell| cell.parse::<u32>().ok()));
        if self.mentions(COUNTING) {
            return !numbers.is_empty();
        }
        let is_numbering = numbers.iter().copied().eq(1..=numbers.len() as u32)
            || words(self.heading).iter().any(|word| is_in(NUMBERING, word));
        self.kind == "guests"
            && !is_numbering
            && numbers.len() == self.cells.len()
            && numbers.iter().max().is_some_and(|largest| (2..=PARTY_MAX).contains(largest))
    }
}
