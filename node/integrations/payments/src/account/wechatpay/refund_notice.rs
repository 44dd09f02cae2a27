//! Reads the notice of a refund that was made on WeChat Pay's merchant platform, which has the format of API v2.
//!
//! The notice is encrypted but not signed, so it only names the refund. Its state comes from a signed query.

use std::collections::BTreeMap;

use quick_xml::events::Event;

use super::{REFUNDS, Wechatpay, refund_status};
use crate::PaymentId;
use crate::account::text::string;
use crate::account::wire::Message;
use crate::account::{Failure, WebhookEvent};
use crate::signature::{VerifyError, wechatpay};

pub const RECEIPT: &str = "<xml><return_code>SUCCESS</return_code><return_msg>OK</return_msg></xml>";
/// A real notice has less than two kilobytes.
const BYTES_MAX: usize = 16 << 10;

/// The text of each element, by its name.
type Fields = BTreeMap<String, String>;

/// Returns the fields of a webhook, if it is such a notice.
pub fn parse(webhook: &Message) -> Option<Fields> {
    let body = webhook.body.trim_ascii_start();
    let is_xml = body.starts_with(b"<") && body.len() <= BYTES_MAX;
    is_xml.then(|| fields(body)).flatten().filter(|it| it.contains_key("req_info"))
}

pub fn handle(wechat: &Wechatpay, notice: &Fields) -> Result<WebhookEvent, Failure> {
    if field(notice, "mch_id") != wechat.merchant_id {
        return Err(VerifyError::Wrong.into());
    }
    // Without the key, the next day's comparison finds the refund.
    let Some(key) = &wechat.api_v2_key else {
        return Ok(WebhookEvent::Nothing);
    };
    let refund = fields(&wechatpay::decrypt_v2(&key.0, field(notice, "req_info"))?).ok_or(VerifyError::Wrong)?;
    let Some(payment) = PaymentId::from_short(field(&refund, "out_trade_no")) else {
        return Ok(WebhookEvent::Nothing);
    };
    let number = String::from_iter(field(&refund, "out_refund_no").bytes().map(|byte| match byte {
        b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' | b'-' | b'_' => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    }));
    let found = wechat.parse(wechat.get(&format!("{REFUNDS}/{number}"))?).map_err(Failure::inconclusive)?;
    if PaymentId::from_short(string(&found["out_trade_no"])) != Some(payment) {
        return Err(VerifyError::Wrong.into());
    }
    refund_status(payment, &found, string(&found["status"])).map(WebhookEvent::Status)
}

fn field<'a>(fields: &'a Fields, name: &str) -> &'a str {
    fields.get(name).map_or("", |text| text.trim())
}

/// Reads a flat document. Returns `None` if it is not XML.
fn fields(xml: &[u8]) -> Option<Fields> {
    let mut reader = quick_xml::Reader::from_str(std::str::from_utf8(xml).ok()?);
    let (mut fields, mut name, mut text) = (Fields::new(), String::new(), String::new());
    loop {
        match reader.read_event().ok()? {
            Event::Start(tag) => {
                name.clear();
                name.push_str(tag.local_name().as_ref());
                text.clear();
            }
            Event::Text(part) => text.push_str(&part),
            Event::CData(part) => text.push_str(&part),
            Event::End(_) => {
                fields.insert(std::mem::take(&mut name), std::mem::take(&mut text));
            }
            Event::Eof => return Some(fields),
            _ => {}
        }
    }
}
