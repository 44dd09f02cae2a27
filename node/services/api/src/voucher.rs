//! Derives the lookup keys for a voucher code. A sale stores only a hash of each code, so each possible spelling of the
//! code has a different key.

use onsale_domain::Sale;
use onsale_domain::sale::after_sale::{TEXT_MAX, voucher_key};
use onsale_units::text;

/// Returns the possible keys of a typed code, the closest spelling first.
pub fn keys(code: &str) -> Vec<u128> {
    if code.is_ascii() || code.len() > TEXT_MAX {
        return vec![voucher_key(code)];
    }
    let spellings = text::normal_forms(code).into_iter().chain(text::keys(code));
    let mut keys: Vec<u128> = spellings.map(|code| voucher_key(&code)).collect();
    keys.dedup();
    keys
}

/// Returns the key of the existing voucher with this code, or else the key for a new voucher.
pub fn key_in(sale: &Sale, code: &str) -> u128 {
    if code.len() > TEXT_MAX {
        return voucher_key(code);
    }
    let existing = keys(code).into_iter().find(|key| sale.voucher(*key).is_some());
    existing.unwrap_or_else(|| voucher_key(&text::fold(code)))
}
