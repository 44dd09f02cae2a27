//! Warns of likely mistakes in a valid price list or policy. They are not errors, because a file must stay usable as
//! time passes, and for the other events of a season.

use std::collections::BTreeSet;

use toml::de::DeTable;
use units::message;
use units::text::keys;

use crate::Moment;
use crate::fields::{Fields, Reader, Value};

const WARNINGS_MAX: usize = 20;
/// Doors may close shortly before the start, but not this long.
const DAY_MS: u64 = 86_400_000;

/// The present, and the start and end of the event if it has them.
#[derive(Clone, Copy, Debug)]
pub struct Times {
    pub now_ms: u64,
    pub starts_ms: Option<u64>,
    pub ends_ms: Option<u64>,
}

/// Returns the first warnings about a file, each with its line. None quotes a code.
pub fn warnings(source: &str, times: Times, moment: Moment) -> Vec<String> {
    let source = source.trim_start_matches('\u{feff}');
    let Ok(table) = DeTable::parse(source) else {
        return Vec::new();
    };
    let (mut file, mut reader) = (Fields::of(&table), Reader::stored(source, moment));
    let (mut codes, mut labels) = (BTreeSet::new(), Vec::new());
    for (table, what, from, until) in [
        ("type", "ticket type", "from", "until"),
        ("rule", "rule", "from", "until"),
        ("fee", "fee", "from", "until"),
        ("entry", "entry rule", "from", "until"),
        ("batch", "batch", "from", "until"),
        ("reminder", "reminder", "sale_opens", "sale_opens"),
    ] {
        for row in file
            .get(table)
            .map(|rows| reader.list(rows))
            .unwrap_or_default()
        {
            let Some(mut row) = reader.table(row) else {
                continue;
            };
            if let Some(value) = row.get(from)
                && let Some((from_ms, ends_ms)) = reader.moment(value).zip(times.ends_ms)
                && from_ms >= ends_ms
            {
                reader.fault(value.span(), format!("the {what}'s `{from}` is after the end of the event. Check the date, or set a later `entry.until` in the policy"));
            }
            if let Some(value) = row.get(until)
                && let Some(until_ms) = reader.moment(value)
            {
                if until_ms <= times.now_ms {
                    reader.fault(
                        value.span(),
                        match table {
                            "rule" => message!("terms.passed.rule").to_owned(),
                            "type" => message!("terms.passed.type").to_owned(),
                            _ => {
                                format!("`{until}` has passed, so the {what} can no longer be used")
                            }
                        },
                    );
                } else if table == "entry" && Some(until_ms + DAY_MS) < times.starts_ms {
                    reader.fault(value.span(), "the entry rule ends more than a day before the event starts. Check the date");
                }
            }
            let listed = row.get("codes").map(|codes| reader.list(codes));
            codes.extend(listed.into_iter().flatten().flat_map(spellings));
            labels.extend(["id", "name"].into_iter().filter_map(|key| row.get(key)));
        }
    }
    for label in labels {
        if spellings(label).iter().any(|key| codes.contains(key)) {
            reader.fault(label.span(), message!("terms.secret"));
        }
    }
    let found = reader.faults().into_iter().take(WARNINGS_MAX);
    found
        .map(|found| format!("line {}: {}", found.line, found.what))
        .collect()
}

fn spellings(value: &Value<'_>) -> Vec<String> {
    keys(value.get_ref().as_str().unwrap_or_default())
}
