//! Recognises the rows of a table that sum up other rows. A name such as "Total Theatre" is not enough.

use std::collections::{BTreeMap, BTreeSet};

use crate::Cell;

/// The folded words that mark a row of totals, separated by spaces.
pub const TOTALS: &str = "total totals subtotal grandtotal totalrows totalofrows summe zwischensumme gesamt gesamtsumme totale 合计 总计 小计";
/// Further words that spreadsheet programs put beside the name of a group.
const SUBTOTALS: &str = "soustotal subtotale ergebnis gesamtergebnis insgesamt totaal celkem razem 汇总";
/// Words that may stand beside "total" without naming a group, as in "Total seats".
const COUNTED: &str = "seats places capacity tickets guests orders amount général general plätze";
const LABEL_BYTES_MAX: usize = 100;

/// What is known about the rows of data so far.
#[derive(Default)]
pub(crate) struct Totals<'a> {
    rows: Vec<&'a [Cell]>,
    /// How many of `rows` are in `labels` and the sums. Most tables never need them.
    indexed: usize,
    /// The number of rows before the latest total.
    group_start: usize,
    labels: BTreeSet<String>,
    /// In hundredths, by column.
    sums: BTreeMap<u32, i64>,
    group_sums: BTreeMap<u32, i64>,
}

impl<'a> Totals<'a> {
    /// Takes the next row, and returns whether it is a total.
    pub fn is_total(&mut self, row: &'a [Cell]) -> bool {
        let is_total = self.looks_like_total(row);
        if is_total {
            self.group_start = self.rows.len();
            self.group_sums.clear();
        } else {
            self.rows.push(row);
        }
        is_total
    }

    fn looks_like_total(&mut self, row: &[Cell]) -> bool {
        let words = row[0].text.split([' ', ':', '：', '(', ')']);
        if row[0].text.len() <= LABEL_BYTES_MAX {
            let first = String::from_iter(words.filter(|word| !word.starts_with(char::is_numeric))).to_lowercase();
            // Our own exports have a "Total in currency".
            if TOTALS.split(' ').any(|word| word == first) || first == "totalincurrency" {
                return true;
            }
        }
        // A total has numbers, and at most a label and the name of its group.
        let labels = Vec::from_iter(row.iter().filter(|cell| hundredths(cell).is_none()).take(3));
        if labels.len() > 2 || labels.len() == row.len() {
            return false;
        }
        let groups = Vec::from_iter(labels.iter().flat_map(|cell| groups_in(cell)));
        let is_short = self.rows.last().is_some_and(|last| row.len() < last.len());
        let is_unlabelled = labels.is_empty() && is_short && row[0].column > 1;
        if groups.is_empty() && !is_unlabelled {
            return false;
        }
        self.index();
        let is_known = |name: &String| self.labels.contains(name) || COUNTED.split(' ').any(|word| word == name);
        let is_sum = |cell: &Cell| {
            let is_in = |sums: &BTreeMap<u32, i64>| {
                hundredths(cell).is_some_and(|value| value != 0 && sums.get(&cell.column) == Some(&value))
            };
            (self.rows.len() > 1 && is_in(&self.sums))
                || (self.rows.len() > self.group_start + 1 && is_in(&self.group_sums))
        };
        // The row needs evidence: a sum, fewer cells than the last row, or a known label. The branches are for a row
        // without a label, one with a bare "Total", and one like "Stalls total".
        if is_unlabelled {
            row.iter().all(is_sum)
        } else if groups.iter().any(String::is_empty) {
            (labels.len() == 1 && (is_short || row.iter().any(is_sum)))
                || labels.iter().any(|cell| groups_in(cell).is_empty() && is_known(&label(cell)))
        } else {
            labels.len() == 1 && (groups.iter().any(is_known) || (is_short && row.iter().any(is_sum)))
        }
    }

    fn index(&mut self) {
        for (at, row) in self.rows.iter().enumerate().skip(self.indexed) {
            self.labels.extend(row.iter().take(3).map(label));
            for (column, number) in row.iter().filter_map(|cell| Some((cell.column, hundredths(cell)?))) {
                *self.sums.entry(column).or_default() += number;
                if at >= self.group_start {
                    *self.group_sums.entry(column).or_default() += number;
                }
            }
        }
        self.indexed = self.rows.len();
    }
}

fn label(cell: &Cell) -> String {
    cell.text.chars().take(LABEL_BYTES_MAX).filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Returns what may stand beside a word for "total": `stalls` for "Stalls total", and an empty string for "Total".
fn groups_in(cell: &Cell) -> Vec<String> {
    let text = label(cell);
    // "Summer" is a single word. Chinese has no spaces.
    let is_phrase = cell.text.chars().take(LABEL_BYTES_MAX).any(|c| !c.is_alphanumeric());
    let words = TOTALS.split(' ').chain(SUBTOTALS.split(' '));
    let rests = words.filter_map(|word| {
        let rest = text.strip_prefix(word).or_else(|| text.strip_suffix(word))?;
        (rest.is_empty() || is_phrase || !word.is_ascii()).then(|| rest.to_owned())
    });
    rests.collect()
}

fn hundredths(cell: &Cell) -> Option<i64> {
    let text = Some(&cell.text).filter(|text| text.len() <= LABEL_BYTES_MAX)?;
    // A workbook's amount may be followed by its currency.
    let text = text.split(' ').next().filter(|_| !cell.is_exact).unwrap_or(text);
    let number = text.replace(',', ".").parse::<f64>().ok()?;
    (number.abs() < 1e9).then(|| (number * 100.0).round() as i64)
}
