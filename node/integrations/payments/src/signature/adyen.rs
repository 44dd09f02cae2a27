//! Verifies Adyen's signatures. Standard webhooks sign selected fields of each item, and platform webhooks sign the
//! whole body. The fields are joined by colons, so our references must not contain one.

use super::{VerifyError, base64, ct_eq, mac};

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

/// Verifies one item. `key` is hexadecimal, as Adyen displays it.
pub fn check_item(key: &str, item: &Item<'_>, signature: &str) -> Result<(), VerifyError> {
    let amount = item.amount.to_string();
    let fields = [
        item.psp_reference,
        item.original_reference,
        item.merchant_account,
        item.merchant_reference,
        amount.as_str(),
        item.currency,
        item.event_code,
        item.success,
    ];
    check_body(key, fields.join(":").as_bytes(), signature)
}

pub fn check_body(key: &str, body: &[u8], signature: &str) -> Result<(), VerifyError> {
    let byte = |at: usize| u8::from_str_radix(key.get(at..at + 2)?, 16).ok();
    let key: Option<Vec<u8>> = (0..key.len()).step_by(2).map(byte).collect();
    let expected = mac(&key.ok_or(VerifyError::Key)?, &[body]);
    if ct_eq(expected.as_ref(), &base64(signature)?) { Ok(()) } else { Err(VerifyError::Wrong) }
}
