//! Sends an SMS through Vonage's SMS API, which takes a form and responds with 200 and a status for each segment.

use serde_json::Value;

use super::{Call, Message, failure, receipt};
use crate::http::Reply;
use crate::{DeliveryError, DestinationConfig, Receipt};

/// Statuses that depend on the recipient or the text. 15 is a sender that the recipient's country forbids.
const MESSAGE_ERRORS: [&str; 8] = ["3", "6", "7", "12", "15", "29", "33", "34"];

pub(super) fn build_request(config: &DestinationConfig, message: &Message<'_>) -> Call {
    let text = message.notice.sms();
    // Unicode halves the capacity of a segment. The GSM alphabet has all printable ASCII except the backtick.
    let is_gsm = text.chars().all(|c| (c.is_ascii() && c != '`') || "£¥€äöüÄÖÜßàèéùìòÉñÑåÅæÆøØ".contains(c));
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

pub(super) fn interpret(reply: &Reply, body: &Value) -> Result<Receipt, DeliveryError> {
    let parts = body["messages"].as_array().filter(|parts| !parts.is_empty());
    let Some(parts) = parts.filter(|_| reply.status.is_success()) else {
        return Err(failure(reply, None, false));
    };
    let mut statuses = parts.iter().map(|part| part["status"].as_str());
    match statuses.find(|status| *status != Some("0")) {
        None => Ok(receipt(&parts[0]["message-id"])),
        Some(status) => {
            let is_final = status.is_some_and(|status| MESSAGE_ERRORS.contains(&status));
            Err(failure(reply, status, is_final))
        }
    }
}
