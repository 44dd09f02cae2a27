//! Alibaba Cloud's `SendSms`: an approved template with its variables, signed by ACS3-HMAC-SHA256.

use jiff::Timestamp;
use ring::digest::{SHA256, digest};
use ring::hmac;
use ring::rand::{SystemRandom, generate};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use ureq::http::Uri;

use super::{Call, Message, encode, failure, receipt};
use crate::http::Reply;
use crate::{DeliveryError, DestinationConfig, EventChange, IssueReason, Notice, NoticeKind, Receipt, text};

const ALGORITHM: &str = "ACS3-HMAC-SHA256";
const VALUE_CHARS_MAX: usize = 35;
/// Prefixes of the `isv.` errors that concern the account and not the recipient.
const ACCOUNT_ERRORS: [&str; 9] = [
    "ACCOUNT_",
    "AMOUNT_NOT_ENOUGH",
    "DAY_LIMIT_CONTROL",
    "DENY_IP_RANGE",
    "MONTH_LIMIT_CONTROL",
    "OUT_OF_SERVICE",
    "PRODUCT_",
    "SMS_SIGNATURE_ILLEGAL",
    "SMS_SIGN_ILLEGAL",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TemplateKind {
    Order,
    Tickets,
    OpeningSoon,
    Refund,
    Moved,
    Cancelled,
    /// Tickets were cancelled without a refund.
    Voided,
    GiftGiven,
    GiftReceived,
    ResaleOffered,
    /// Only the venue has changed.
    NewVenue,
    YourTurn,
    WaitingList,
    /// Any step of a bank transfer or a pending debit.
    SlowPayment,
    Test,
}

/// A text that the service has approved.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Template {
    /// The service's name for it, such as `SMS_1001`.
    pub code: String,
    #[serde(default)]
    pub variables: Vec<Variable>,
}

/// A value that a template can show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Variable {
    Event,
    Name,
    Order,
    Amount,
    Time,
    Until,
    /// The event's date and time.
    Date,
    Venue,
}

impl TemplateKind {
    fn from_notice(notice: &Notice) -> TemplateKind {
        match &notice.about {
            NoticeKind::Issued { reason: IssueReason::Gift, .. } => Self::GiftReceived,
            NoticeKind::Issued { total, .. } if total.is_empty() => Self::Tickets,
            NoticeKind::Issued { .. } => Self::Order,
            NoticeKind::Given { .. } => Self::GiftGiven,
            NoticeKind::Offered { .. } => Self::ResaleOffered,
            NoticeKind::YourTurn { .. } => Self::YourTurn,
            NoticeKind::WaitingList { .. } => Self::WaitingList,
            NoticeKind::Test | NoticeKind::SignIn { .. } | NoticeKind::Phrased { .. } | NoticeKind::Mailing { .. } => {
                Self::Test
            }
            NoticeKind::Moved { .. } if notice.details.change == EventChange::Venue => Self::NewVenue,
            NoticeKind::Order { .. } => Self::Order,
            NoticeKind::Tickets { .. } => Self::Tickets,
            NoticeKind::OpeningSoon { .. } => Self::OpeningSoon,
            NoticeKind::Reversal { tickets: crate::TicketOutcome::Resold { .. }, .. } => Self::Refund,
            NoticeKind::Reversal { refunds, .. } if refunds.is_empty() => Self::Voided,
            NoticeKind::Refund { .. } | NoticeKind::Reversal { .. } => Self::Refund,
            NoticeKind::Moved { .. } => Self::Moved,
            NoticeKind::Cancelled => Self::Cancelled,
            NoticeKind::SlowPayment { .. } => Self::SlowPayment,
        }
    }

    fn provides(self, variable: Variable) -> bool {
        match variable {
            Variable::Event | Variable::Name | Variable::Date | Variable::Venue => true,
            Variable::Order => !matches!(
                self,
                Self::OpeningSoon | Self::GiftReceived | Self::YourTurn | Self::WaitingList | Self::Test
            ),
            Variable::Amount => matches!(self, Self::Order | Self::Refund | Self::ResaleOffered),
            Variable::Time => matches!(self, Self::OpeningSoon | Self::Moved),
            Variable::Until => matches!(self, Self::Moved | Self::NewVenue | Self::YourTurn | Self::WaitingList),
        }
    }
}

impl Variable {
    fn name_and_value(self, notice: &Notice) -> (&'static str, String) {
        let (mut amount, mut time, mut until) = ("", "", "");
        match &notice.about {
            NoticeKind::Order { total, .. }
            | NoticeKind::Issued { total, .. }
            | NoticeKind::Offered { price: total, .. }
            | NoticeKind::Refund { amount: total }
            | NoticeKind::Reversal { amount: total, .. } => amount = total.as_str(),
            NoticeKind::OpeningSoon { at } => time = at.as_str(),
            NoticeKind::Moved { to, answer_until } => (time, until) = (to.as_str(), answer_until.as_str()),
            NoticeKind::YourTurn { until: end } | NoticeKind::WaitingList { until: end } => until = end.as_str(),
            _ => {}
        }
        // An order's id fits only without its hyphens.
        let order = notice.order.replace('-', "");
        let (name, value) = match self {
            Self::Event => ("event", &*notice.event),
            Self::Name => ("name", &*notice.name),
            Self::Order => ("order", &*order),
            Self::Amount => ("amount", amount),
            Self::Time => ("time", time),
            Self::Until => ("until", until),
            Self::Date => ("date", &*notice.details.short_date),
            Self::Venue => ("venue", &*notice.details.venue),
        };
        let value = text::single_line(value).chars().take(VALUE_CHARS_MAX).collect();
        (name, value)
    }
}

pub(super) fn check(config: &DestinationConfig) -> Result<(), String> {
    let uri = config.to.parse::<Uri>();
    if uri.is_ok_and(|uri| uri.path() != "/" || uri.query().is_some()) {
        return Err("to: must not have a path or query for this service".into());
    }
    if config.templates.is_empty() {
        return Err("templates: this service sends only approved templates. Configure at least one".into());
    }
    for (kind, template) in &config.templates {
        let name = json!(kind);
        if template.code.is_empty() {
            return Err(format!("templates: {name} has no code"));
        }
        if let Some(variable) = template.variables.iter().find(|it| !kind.provides(**it)) {
            return Err(format!("templates: {name} has no variable {}", json!(variable)));
        }
    }
    Ok(())
}

/// Returns `None` if no template is configured for this kind of notice.
pub(super) fn build_request(
    config: &DestinationConfig,
    uri: &Uri,
    message: &Message<'_>,
) -> Result<Option<Call>, DeliveryError> {
    // No template has this text, and a buyer must not get the test message in its place.
    if matches!(message.notice.about, NoticeKind::Phrased { .. }) {
        return Ok(None);
    }
    let kind = TemplateKind::from_notice(message.notice);
    let Some(template) = config.templates.get(&kind) else {
        return Ok(None);
    };
    let values: Value = template.variables.iter().map(|it| it.name_and_value(message.notice)).collect();
    // The signature needs these sorted by name.
    let query = encode(&[
        ("OutId", message.id),
        ("PhoneNumbers", &message.number),
        ("SignName", &config.from),
        ("TemplateCode", &template.code),
        ("TemplateParam", &values.to_string()),
    ]);
    let nonce: [u8; 16] = generate(&SystemRandom::new()).map_err(DeliveryError::retryable)?.expose();
    let host = uri.authority().map_or("", |authority| authority.as_str());
    let mut headers = headers(host, Timestamp::now(), hex::encode(nonce));
    let signature = authorization(&config.user, &config.secret, &query, &headers);
    headers.push(("authorization", signature));
    Ok(Some(Call { url: format!("{}/?{query}", config.to.trim_end_matches('/')), headers, body: String::new() }))
}

/// Returns the headers that are signed, sorted by name.
fn headers(host: &str, now: Timestamp, nonce: String) -> Vec<(&'static str, String)> {
    vec![
        ("host", host.into()),
        ("x-acs-action", "SendSms".into()),
        ("x-acs-content-sha256", hash("")),
        ("x-acs-date", format!("{now:.0}")),
        ("x-acs-signature-nonce", nonce),
        ("x-acs-version", "2017-05-25".into()),
    ]
}

fn authorization(id: &str, secret: &str, query: &str, headers: &[(&str, String)]) -> String {
    let lines: String = headers.iter().map(|(name, value)| format!("{name}:{value}\n")).collect();
    let names = Vec::from_iter(headers.iter().map(|(name, _)| *name)).join(";");
    let request = format!("POST\n/\n{query}\n{lines}\n{names}\n{}", hash(""));
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    let signature = hmac::sign(&key, format!("{ALGORITHM}\n{}", hash(&request)).as_bytes());
    format!("{ALGORITHM} Credential={id},SignedHeaders={names},Signature={}", hex::encode(signature.as_ref()))
}

fn hash(text: &str) -> String {
    hex::encode(digest(&SHA256, text.as_bytes()).as_ref())
}

pub(super) fn interpret(reply: &Reply, body: &Value) -> Result<Receipt, DeliveryError> {
    let code = body["Code"].as_str();
    if code == Some("OK") && reply.status.is_success() {
        return Ok(receipt(&body["BizId"]));
    }
    // This phone number has reached its limit for the minute, hour or day.
    if code == Some("isv.BUSINESS_LIMIT_CONTROL") {
        return Err(failure(reply, code, false).into_deferred());
    }
    // `isv.` errors are the caller's fault. They are permanent, unless fixing the account would let a retry succeed.
    let client_error = code.and_then(|code| code.strip_prefix("isv."));
    let is_final = client_error.is_some_and(|code| !ACCOUNT_ERRORS.iter().any(|start| code.starts_with(start)));
    Err(failure(reply, code, is_final))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected value was computed by Alibaba's Python SDK, `alibabacloud-tea-openapi` 0.4.9.
    #[test]
    fn signature_matches_official_sdk() {
        let query = encode(&[
            ("OutId", "sms-1"),
            ("PhoneNumbers", "8613800000000"),
            ("SignName", "票务"),
            ("TemplateCode", "SMS_1"),
            ("TemplateParam", r#"{"event":"A b*~+"}"#),
        ]);
        let now = "2027-03-01T10:00:00.25Z".parse().unwrap();
        let headers = headers("dysmsapi.aliyuncs.com", now, "n1".into());
        assert_eq!(
            authorization("id", "secret", &query, &headers),
            "ACS3-HMAC-SHA256 Credential=id,SignedHeaders=host;x-acs-action;x-acs-content-sha256;\
             x-acs-date;x-acs-signature-nonce;x-acs-version,\
             Signature=31ea762d938da498dead959f72a0626159326237834956808adf272215694fbd"
        );
    }
}
