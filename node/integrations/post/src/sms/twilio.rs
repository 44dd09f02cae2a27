//! Sends an SMS through Twilio's Messages API, which takes a form and responds with 201 or a numeric error code.

use serde_json::Value;

use super::{Call, Message, failure, receipt};
use crate::http::Reply;
use crate::{DeliveryError, DestinationConfig, Receipt};

const BODY_CHARS_MAX: usize = 1600;
/// Errors that affect all recipients: a missing or unowned sender or messaging service, a full queue, or maintenance.
const ACCOUNT_ERRORS: [u64; 7] = [21601, 21603, 21611, 21660, 21701, 21705, 21730];
/// Errors about the sender that may apply to all recipients or only to those in one country.
const UNUSABLE_SENDER: [u64; 3] = [21212, 21606, 21659];

pub(super) fn build_request(config: &DestinationConfig, message: &Message<'_>) -> Call {
    let is_messaging_service = config.from.len() == 34 && config.from.starts_with("MG");
    let sender = if is_messaging_service { "MessagingServiceSid" } else { "From" };
    let text: String = message.notice.sms().chars().take(BODY_CHARS_MAX).collect();
    let to = format!("+{}", message.number);
    Call::form(config, &[("To", &to), (sender, &config.from), ("Body", &text)])
}

pub(super) fn interpret(reply: &Reply, body: &Value) -> Result<Receipt, DeliveryError> {
    // The message exists even if the rest of the response was lost. A retry would send it twice.
    if reply.status == 201 {
        return Ok(receipt(&body["sid"]));
    }
    let code = body["code"].as_u64();
    let is_final =
        crate::http::is_rejection(reply.status.as_u16()) && code.is_some_and(|code| !ACCOUNT_ERRORS.contains(&code));
    let code_text = code.map(|code| code.to_string());
    let failure = failure(reply, code_text.as_deref(), is_final);
    if code.is_some_and(|code| UNUSABLE_SENDER.contains(&code)) {
        return Err(failure.into_deferred());
    }
    Err(failure)
}
