//! Adyen: standard webhooks sign some fields of each item, those of platforms the whole body. The fields are joined by
//! colons, so no reference of ours may have one.

use super::{Fault, base64, is_same, mac};

/// The fields of a notification item that are signed.
#[derive(Clone, Copy, Debug)]
pub struct Item<'a> {
    pub psp_reference: &'a str,
    pub original_reference: &'a str,
    pub merchant_account: &'a str,
    pub merchant_reference: &'a str,
    pub amount: i64,
    pub currency: &'a str,
    pub event_code: &'a str,
    pub success: &'a str,
}

/// `key` in base 16, as Adyen shows it.
pub fn check_item(key: &str, item: &Item<'_>, signature: &str) -> Result<(), Fault> {
    let Item {
        psp_reference,
        original_reference,
        merchant_account,
        merchant_reference,
        amount,
        currency,
        event_code,
        success,
    } = item;
    let amount = amount.to_string();
    let fields = [
        psp_reference,
        original_reference,
        merchant_account,
        merchant_reference,
        amount.as_str(),
        currency,
        event_code,
        success,
    ];
    check_body(key, fields.join(":").as_bytes(), signature)
}

pub fn check_body(key: &str, body: &[u8], signature: &str) -> Result<(), Fault> {
    let byte = |at: usize| u8::from_str_radix(key.get(at..at + 2)?, 16).ok();
    let key: Option<Vec<u8>> = (0..key.len()).step_by(2).map(byte).collect();
    let expected = mac(&key.ok_or(Fault::Key)?, &[body]);
    match is_same(expected.as_ref(), &base64(signature)?) {
        true => Ok(()),
        false => Err(Fault::Wrong),
    }
}
