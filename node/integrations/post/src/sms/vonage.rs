//! Vonage's SMS API: a form, answered with 200 and a status for each part of the message.

use serde_json::Value;

use super::{Call, Message, failure, receipt};
use crate::http::Answer;
use crate::{DestinationConfig, Receipt, Undelivered};

/// Statuses that depend on the recipient or the text. 15 is a sender that the recipient's country forbids.
const OF_ONE_LETTER: [&str; 8] = ["3", "6", "7", "12", "15", "29", "33", "34"];

pub(super) fn call(config: &DestinationConfig, message: &Message<'_>) -> Call {
    let text = message.notice.words().short;
    // Unicode halves what fits into a part. The GSM alphabet has all of printable ASCII but one sign.
    let is_gsm = text
        .chars()
        .all(|c| (c.is_ascii() && c != '`') || "£¥€äöüÄÖÜßàèéùìòÉñÑåÅæÆøØ".contains(c));
    Call::form(
        config,
        &[
            ("from", config.from.trim_start_matches('+')),
            ("to", &message.number),
            ("text", &text),
            ("type", if is_gsm { "text" } else { "unicode" }),
            ("client-ref", message.id),
        ],
    )
}

pub(super) fn judge(answer: &Answer, said: &Value) -> Result<Receipt, Undelivered> {
    let parts = said["messages"]
        .as_array()
        .filter(|parts| !parts.is_empty());
    let Some(parts) = parts.filter(|_| answer.status.is_success()) else {
        return Err(failure(answer, None, false));
    };
    match parts
        .iter()
        .map(|part| part["status"].as_str())
        .find(|status| *status != Some("0"))
    {
        None => Ok(receipt(&parts[0]["message-id"])),
        Some(status) => {
            let is_final = status.is_some_and(|status| OF_ONE_LETTER.contains(&status));
            Err(failure(answer, status, is_final))
        }
    }
}
