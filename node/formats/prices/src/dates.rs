//! Moves the timestamps in a price list or policy, for another performance of a series. All other text stays as it is.

use std::collections::BTreeMap;
use std::ops::Range;

use jiff::SignedDuration;
use toml::de::{DeTable, DeValue};

use crate::TimeParser;

/// The keys that take a timestamp, in the tables of either kind of file.
const KEYS: [&str; 4] = ["from", "until", "at", "sale_opens"];

/// Replaces each timestamp with the result of `shifted`. Invalid input is left in place, for the parser to report.
pub fn shift(source: &str, parse_time: TimeParser, shifted: impl Fn(i64) -> String) -> String {
    let mut text = source.to_owned();
    let Ok(file) = DeTable::parse(source) else {
        return text;
    };
    let mut spans = Vec::new();
    for value in file.get_ref().values() {
        collect_timestamp_spans(value.get_ref(), &mut spans);
    }
    spans.sort_by_key(|span| span.start);
    for span in spans.into_iter().rev() {
        let literal = source[span.clone()].trim_matches(['"', '\'']).trim();
        let has_offset = literal.get("2026-06-01".len()..).is_some_and(|time| time.contains(['Z', 'z', '+', '-']));
        if let Some(at_ms) = parse_time(literal).filter(|_| has_offset) {
            text.replace_range(span, &shifted(at_ms));
        }
    }
    text
}

/// The local starts in the names of sections, such as `2027-03-02 10:00`, each with its replacement.
#[derive(Clone, Debug, Default)]
pub struct MovedSlots(BTreeMap<String, String>);

impl MovedSlots {
    /// Moves time slots by a difference of wall-clock times.
    pub fn new(slots: &[Option<onsale_units::slot::SlotStart>], by_ms: i64) -> MovedSlots {
        let pairs = slots.iter().filter_map(|slot| {
            let old = slot.as_ref()?.start;
            let new = old.checked_add(SignedDuration::from_millis(by_ms)).ok()?;
            Some([old, new].map(|it| it.strftime("%Y-%m-%d %H:%M").to_string()).into())
        });
        MovedSlots(pairs.collect())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Replaces the starts in one pass, because a new one may equal an old one.
    pub fn rename(&self, text: &str) -> String {
        let mut renamed = text.to_owned();
        for (dash, _) in text.rmatch_indices('-') {
            let start = dash.saturating_sub("2027".len());
            let span = start..start + "2027-03-02 10:00".len();
            if let Some(new) = text.get(span.clone()).and_then(|old| self.0.get(old)) {
                renamed.replace_range(span, new);
            }
        }
        renamed
    }
}

fn collect_timestamp_spans(value: &DeValue<'_>, spans: &mut Vec<Range<usize>>) {
    match value {
        DeValue::Array(rows) => rows.iter().for_each(|row| collect_timestamp_spans(row.get_ref(), spans)),
        DeValue::Table(table) => {
            for (key, value) in table {
                if KEYS.iter().any(|it| it.eq_ignore_ascii_case(key.get_ref())) {
                    spans.push(value.span());
                }
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_timestamps_change() {
        let file = "# 2030-01-01T10:00:00Z\nreminder = { at = @, Sale_Opens = @ }\n[[rule]]\nuntil = @ # é\nfrom = @\n\
            name = '2030-01-01T10:00:00Z'\nslot = { from = '14:00' }\n[[batch]]\nfrom = 2030-01-01T10:00:00";
        for literal in ["2030-01-01T10:00:00+01:00", "'2030-01-01 10:00Z'"] {
            let shifted = super::shift(&file.replace('@', literal), |_| Some(1), |_| "@".into());
            assert_eq!(shifted, file);
        }
    }
}
