//! Converts the TOML language files of earlier releases, and writes dates with their patterns.

use std::collections::BTreeMap;

use jiff::civil::DateTime;
use toml::Spanned;

use crate::catalogue::COMMON;
use crate::message::{Message, Mistake, Part};
use crate::tag;

/// The phrases that CLDR has replaced, with the English and Chinese values on which a TOML file builds.
const DEFAULTS: [[&str; 3]; 8] = [
    ["layout.direction", "ltr", "ltr"],
    [
        "date.long",
        "{weekday}, {day} {month} {year}, {hour}:{minute}",
        "{year}年{month_number}月{day}日（{weekday}）{hour}:{minute}",
    ],
    ["date.short", "{day} {month_short} {year} {hour}:{minute}", "{year}年{month_number}月{day}日 {hour}:{minute}"],
    ["date.time", "{hour}:{minute}", "{hour}:{minute}"],
    [
        "names.weekdays",
        "Monday, Tuesday, Wednesday, Thursday, Friday, Saturday, Sunday",
        "周一, 周二, 周三, 周四, 周五, 周六, 周日",
    ],
    [
        "names.months",
        "January, February, March, April, May, June, July, August, September, October, November, December",
        "一月, 二月, 三月, 四月, 五月, 六月, 七月, 八月, 九月, 十月, 十一月, 十二月",
    ],
    [
        "names.months_short",
        "Jan, Feb, Mar, Apr, May, Jun, Jul, Aug, Sep, Oct, Nov, Dec",
        "1月, 2月, 3月, 4月, 5月, 6月, 7月, 8月, 9月, 10月, 11月, 12月",
    ],
    ["names.am_pm", "am, pm", "上午, 下午"],
];
const DATE_PARTS: [&str; 10] =
    ["weekday", "day", "month", "month_short", "month_number", "year", "hour", "hour_12", "minute", "am_pm"];

/// The phrases of `DEFAULTS` that an operator has set.
#[derive(Default)]
pub(crate) struct DatePhrases(pub BTreeMap<String, String>);

/// Returns the messages of a file by dotted ID.
pub(crate) fn parse(source: &str, dates: &mut DatePhrases) -> Result<Vec<(String, Message)>, Mistake> {
    let tables: BTreeMap<String, BTreeMap<String, Spanned<String>>> = toml::from_str(source)
        .map_err(|error| (error.span().map_or(0, |span| span.start), error.message().to_owned()))?;
    let mut messages = Vec::new();
    for (table, phrases) in tables {
        for (key, phrase) in phrases {
            let key = format!("{table}.{key}");
            let message = convert(phrase.get_ref(), phrase.span().start)?;
            if let Some([_, english, _]) = DEFAULTS.into_iter().find(|[name, ..]| *name == key) {
                check_date(&key, &message, english)?;
                dates.0.insert(key, message.plain);
            } else if COMMON.english(&key).is_some() {
                messages.push((format!("common.{key}"), message));
            } else {
                messages.push((format!("email.{key}"), message));
            }
        }
    }
    Ok(messages)
}

fn convert(phrase: &str, offset: usize) -> Result<Message, Mistake> {
    let mut pieces = phrase.split('{');
    let mut parts = vec![Part::Text(pieces.next().unwrap_or_default().to_owned())];
    let mut names = Vec::new();
    for piece in pieces {
        let Some((name, rest)) = piece.split_once('}') else {
            return Err((offset, "this text has a { without a }".into()));
        };
        names.push((offset, format!("${name}")));
        parts.extend([Part::Placeholder(name.into()), Part::Text(rest.into())]);
    }
    Ok(Message { offset, plain: phrase.to_owned(), parts, names })
}

fn check_date(key: &str, message: &Message, english: &str) -> Result<(), Mistake> {
    let count = english.split(',').count();
    if key.starts_with("names.") && message.plain.split(',').count() != count {
        return Err((message.offset, format!("`{key}` must have {count} names, separated by commas")));
    }
    let mut allowed = Message::default();
    if key.starts_with("date.") {
        allowed.names.extend(DATE_PARTS.map(|name| (0, format!("${name}"))));
    }
    message.check(&allowed)
}

impl DatePhrases {
    pub fn has_dates(&self) -> bool {
        self.0.keys().any(|key| key != "layout.direction")
    }

    pub fn get(&self, tag: &str, key: &str) -> Option<&str> {
        let [_, english, chinese] = DEFAULTS.into_iter().find(|[name, ..]| *name == key)?;
        let default = if tag::base(tag) == "zh" { chinese } else { english };
        Some(self.0.get(key).map_or(default, String::as_str))
    }

    pub fn write(&self, tag: &str, pattern: &str, at: DateTime) -> String {
        let name = |list: &str, index: i8| {
            let mut names = self.get(tag, list).unwrap_or_default().split(',');
            names.nth(index.unsigned_abs().into()).unwrap_or_default().trim().to_owned()
        };
        // In the order of `DATE_PARTS`.
        let values = [
            name("names.weekdays", at.weekday().to_monday_zero_offset()),
            at.day().to_string(),
            name("names.months", at.month() - 1),
            name("names.months_short", at.month() - 1),
            at.month().to_string(),
            at.year().to_string(),
            format!("{:02}", at.hour()),
            // The 12-hour clock: hours 0 and 12 become 12, and 13 becomes 1.
            ((at.hour() + 11) % 12 + 1).to_string(),
            format!("{:02}", at.minute()),
            name("names.am_pm", at.hour() / 12),
        ];
        let mut text = self.get(tag, pattern).unwrap_or_default().to_owned();
        for (part, value) in DATE_PARTS.into_iter().zip(values) {
            text = text.replace(&format!("{{{part}}}"), &value);
        }
        text
    }
}
