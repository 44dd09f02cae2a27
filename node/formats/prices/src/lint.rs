//! Warns of likely mistakes in a valid price list or policy. They are not errors, because a file must stay usable as
//! time passes, and for the other events of a season.

use std::collections::BTreeSet;

use onsale_units::text::keys;
use onsale_units::{Message, message};
use toml::de::DeTable;

use crate::TimeParser;
use crate::fields::{Fields, Reader, Value};

const WARNINGS_MAX: usize = 20;
/// Entry may close shortly before the event starts, but a day before is probably a mistake.
const DAY_MS: u64 = 86_400_000;

/// The TOML tables that are checked, each with its name in messages.
const TABLES: [(&str, &str); 6] = [
    ("type", "ticket type"),
    ("rule", "rule"),
    ("fee", "fee"),
    ("entry", "entry rule"),
    ("batch", "batch"),
    ("reminder", "reminder"),
];

/// The current time, and the event's start and end if they are set.
#[derive(Clone, Copy, Debug)]
pub struct Times {
    pub now_ms: u64,
    pub starts_ms: Option<u64>,
    pub ends_ms: Option<u64>,
}

/// Returns the first warnings about a file, each with its line. Warnings never quote a promo code.
pub fn warnings(source: &str, times: Times, parse_time: TimeParser) -> Vec<Message> {
    let Ok(table) = DeTable::parse(source) else {
        return Vec::new();
    };
    let (mut file, mut reader) = (Fields::root(&table), Reader::stored(source, parse_time));
    let (mut codes, mut labels) = (BTreeSet::new(), Vec::new());
    // Warnings are collected as the reader's errors.
    for (table, noun) in TABLES {
        let (from, until) = if table == "reminder" { ("sale_opens", "sale_opens") } else { ("from", "until") };
        for mut row in reader.tables(file.get(table)) {
            if let Some(value) = row.get(from)
                && let Some((from_ms, ends_ms)) = reader.timestamp(value).zip(times.ends_ms)
                && from_ms >= ends_ms
            {
                let advice = "Check the date, or set a later `entry.until` in the policy";
                reader.error(value.span(), format!("the {noun}'s `{from}` is after the end of the event. {advice}"));
            }
            if let Some(value) = row.get(until)
                && let Some(until_ms) = reader.timestamp(value)
            {
                if until_ms <= times.now_ms {
                    let message = match table {
                        "rule" => message!("terms.passed.rule"),
                        "type" => message!("terms.passed.type"),
                        _ => format!("`{until}` has passed, so the {noun} can no longer be used").into(),
                    };
                    reader.error(value.span(), message);
                } else if table == "entry" && Some(until_ms + DAY_MS) < times.starts_ms {
                    reader.error(
                        value.span(),
                        "the entry rule ends more than a day before the event starts. Check the date",
                    );
                }
            }
            let listed = row.get("codes").map(|codes| reader.list(codes));
            codes.extend(listed.into_iter().flatten().flat_map(spellings));
            labels.extend(["id", "name"].into_iter().filter_map(|key| row.get(key)));
        }
    }
    // Orders and reports show IDs and names, so one that matches a promo code gives the code away.
    for label in labels {
        if spellings(label).iter().any(|key| codes.contains(key)) {
            reader.error(label.span(), message!("terms.secret"));
        }
    }
    let warnings = reader.into_errors().into_iter().take(WARNINGS_MAX);
    warnings.map(|it| it.what.prefixed(format_args!("line {}", it.line))).collect()
}

fn spellings(value: &Value<'_>) -> Vec<String> {
    keys(value.get_ref().as_str().unwrap_or_default())
}
