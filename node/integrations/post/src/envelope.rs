//! A letter as a CloudEvent 1.0 in structured JSON, for webhooks and files.

use jiff::Timestamp;
use serde_json::{Value, json};

use crate::{Carries, Letter, Undelivered};

pub fn encode(letter: &Letter, carries: Carries) -> Result<Vec<u8>, Undelivered> {
    if letter.id.is_empty() || letter.kind.is_empty() || letter.source.is_empty() {
        return Err(Undelivered::refused(
            "the notification has no ID, type or source",
        ));
    }
    let time = i64::try_from(letter.at_ms)
        .ok()
        .and_then(|at_ms| Timestamp::from_millisecond(at_ms).ok())
        .ok_or_else(|| Undelivered::refused("the notification's timestamp is out of range"))?;
    let mut event = json!({
        "specversion": "1.0",
        "id": letter.id,
        "type": letter.kind,
        "source": letter.source,
        "time": format!("{time:.3}"),
        // Integers of CloudEvents have 32 bits. Padded text sorts like the number.
        "sequence": format!("{:020}", letter.sequence),
        "previous": format!("{:020}", letter.previous),
        "datacontenttype": "application/json",
    });
    event["data"] = data(letter, carries);
    if !letter.subject.is_empty() {
        event["subject"] = letter.subject.as_str().into();
    }
    Ok(event.to_string().into_bytes())
}

fn data(letter: &Letter, carries: Carries) -> Value {
    let mut data = letter.data.clone();
    if let Some(notice) = &letter.notice {
        if !data.is_object() && !data.is_null() {
            data = json!({ "value": data });
        }
        let words = notice.words();
        let text = if carries == Carries::Sms {
            words.short
        } else {
            words.text
        };
        data["to"] = notice.to.as_str().into();
        data["subject"] = words.subject.into();
        data["text"] = text.into();
    }
    data
}
