//! Encodes a notification as a CloudEvent 1.0 in structured JSON, for webhooks and files.

use jiff::Timestamp;
use serde_json::{Value, json};

use crate::{DeliveryError, Notification, PayloadKind};

pub fn encode(message: &Notification, carries: PayloadKind) -> Result<Vec<u8>, DeliveryError> {
    if message.id.is_empty() || message.kind.is_empty() || message.source.is_empty() {
        return Err(DeliveryError::refused("the notification has no ID, type or source"));
    }
    let time = i64::try_from(message.at_ms)
        .ok()
        .and_then(|at_ms| Timestamp::from_millisecond(at_ms).ok())
        .ok_or_else(|| DeliveryError::refused("the notification's timestamp is out of range"))?;
    let mut event = json!({
        "specversion": "1.0",
        "id": message.id,
        "type": message.kind,
        "source": message.source,
        "time": format!("{time:.3}"),
        // CloudEvents integers have only 32 bits. Zero-padded text sorts like the number.
        "sequence": format!("{:020}", message.sequence),
        "previous": format!("{:020}", message.previous),
        "datacontenttype": "application/json",
    });
    event["data"] = data(message, carries);
    if !message.subject.is_empty() {
        event["subject"] = message.subject.as_str().into();
    }
    Ok(event.to_string().into_bytes())
}

fn data(message: &Notification, carries: PayloadKind) -> Value {
    let mut data = message.data.clone();
    if let Some(notice) = &message.notice {
        if !data.is_object() && !data.is_null() {
            data = json!({ "value": data });
        }
        let plain = notice.plain_text();
        let text = if carries == PayloadKind::Sms { plain.sms } else { plain.text };
        data["to"] = notice.to.as_str().into();
        data["subject"] = plain.subject.into();
        data["text"] = text.into();
    }
    data
}
