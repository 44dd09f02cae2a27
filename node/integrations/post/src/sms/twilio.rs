//! Twilio's Messages resource: a form, answered with 201 or with a numbered error.

use serde_json::Value;

use super::{Call, Message, failure, receipt};
use crate::http::Answer;
use crate::{DestinationConfig, Receipt, Undelivered};

const BODY_CHARS_MAX: usize = 1600;
/// Errors that no recipient causes: a foreign or missing sender or messaging service, a full queue, maintenance.
const OF_ALL_LETTERS: [u64; 7] = [21601, 21603, 21611, 21660, 21701, 21705, 21730];
/// Errors about the sender that may apply to all recipients or only to those in one country.
const UNUSABLE_SENDER: [u64; 3] = [21212, 21606, 21659];

pub(super) fn call(config: &DestinationConfig, message: &Message<'_>) -> Call {
    let is_pool = config.from.len() == 34 && config.from.starts_with("MG");
    let sender = if is_pool {
        "MessagingServiceSid"
    } else {
        "From"
    };
    let text: String = message
        .notice
        .words()
        .short
        .chars()
        .take(BODY_CHARS_MAX)
        .collect();
    let to = format!("+{}", message.number);
    Call::form(
        config,
        &[("To", &to), (sender, &config.from), ("Body", &text)],
    )
}

pub(super) fn judge(answer: &Answer, said: &Value) -> Result<Receipt, Undelivered> {
    // The message exists even if the rest of the answer was lost. Another attempt would repeat it.
    if answer.status == 201 {
        return Ok(receipt(&said["sid"]));
    }
    let code = said["code"].as_u64();
    let is_final =
        answer.blames_the_letter() && code.is_some_and(|code| !OF_ALL_LETTERS.contains(&code));
    let failure = failure(
        answer,
        code.map(|code| code.to_string()).as_deref(),
        is_final,
    );
    if code.is_some_and(|code| UNUSABLE_SENDER.contains(&code)) {
        return Err(failure.into_deferred());
    }
    Err(failure)
}
