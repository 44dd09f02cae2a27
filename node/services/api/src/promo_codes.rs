//! Generates promo codes, reads them from a `file`, and converts them to the form that a sale stores.

mod file;

use onsale_core::price::ID_MAX;
use onsale_core::promo_codes::{Codes, TargetKind};
pub use onsale_sheets::BYTES_MAX as FILE_BYTES_MAX;
use onsale_units::text::{fold, is_forbidden};
use sha2::{Digest as _, Sha256};

pub use self::file::{CodeFile, code_in, read_file};
use crate::problem::{Problem, invalid};

/// The number of codes that one request can add.
pub const BATCH_MAX: usize = 100_000;
const PREFIX_MAX: usize = 20;
/// Omits vowels, which could form words, and easily confused characters. Twelve characters carry 55 bits.
const ALPHABET: &[u8] = b"23456789CDFGHJKMNPQRTVWX";

/// Derives codes such as `PREFIX-7KQM-X3TD-9WHC` from a secret, so that a retry gets the same ones.
pub fn generate(secret: &[u8], prefix: &str, count: usize) -> Result<Codes, Problem> {
    if !(1..=BATCH_MAX).contains(&count) {
        return invalid(format!("count: must be from 1 to {BATCH_MAX}"));
    }
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
    if prefix.len() > PREFIX_MAX || !prefix.bytes().all(is_allowed) {
        return invalid(format!("prefix: must have at most {PREFIX_MAX} letters from A to Z, digits or hyphens"));
    }
    let (mut codes, mut counter) = (Codes::new(), 0_u64);
    while codes.len() < count {
        counter += 1;
        let hash = Sha256::new().chain_update(secret).chain_update(counter.to_be_bytes()).finalize();
        // Write the hash's first 128 bits as digits of the alphabet, in three groups of four.
        let mut bits = u128::from_be_bytes(std::array::from_fn(|at| hash[at]));
        let mut code = prefix.trim_matches('-').to_ascii_uppercase();
        for position in 0..12 {
            if position % 4 == 0 && !code.is_empty() {
                code.push('-');
            }
            code.push(ALPHABET[(bits % ALPHABET.len() as u128) as usize].into());
            bits /= ALPHABET.len() as u128;
        }
        codes.insert(fold(&code), code);
    }
    Ok(codes)
}

/// Validates a code, and returns its lookup key and its spelling, which form an entry of `Codes`.
fn to_entry(code: &str) -> Result<(String, String), String> {
    let key = fold(code);
    let spelling = onsale_prices::lowercase_non_ascii(code).to_ascii_uppercase();
    let is_unreadable = |it: char| is_forbidden(it) || it == char::REPLACEMENT_CHARACTER;
    if key.len().max(spelling.len()) > ID_MAX {
        Err(format!("is longer than {ID_MAX} bytes. Shorten it"))
    } else if code.contains(is_unreadable) {
        Err("contains a line break or an unreadable character. Correct it, and save the file as UTF-8 or XLSX".into())
    } else if !key.chars().any(char::is_alphanumeric) {
        Err("has no letter or digit. Remove it".into())
    } else {
        Ok((key, spelling))
    }
}

pub fn display(code: &str) -> String {
    code.to_uppercase()
}

pub fn noun(kind: TargetKind) -> &'static str {
    match kind {
        TargetKind::Rule => "rule",
        TargetKind::TicketType => "ticket type",
    }
}

#[cfg(test)]
mod tests;
