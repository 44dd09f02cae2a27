//! Draws ticket codes as QR codes, each as one SVG path. `static/qr.js` and `static/totp.js` do the same in the browser.

use std::fmt::Write as _;

use qrcode::bits::{self, Bits};
use qrcode::canvas::{Canvas, MaskPattern};
use qrcode::{Color, EcLevel, Version, ec};
use ring::hmac;

use crate::prelude::*;

const QUIET_ZONE: usize = 4;
/// The capacity of version 3 at error correction level M. Level L holds every rotating code.
const MEDIUM_BYTES_MAX: usize = 42;

pub fn static_code(code: &str, label: &str) -> Option<Markup> {
    let bits = bits::encode_auto(code.as_bytes(), EcLevel::M).ok()?;
    draw(bits, EcLevel::M, label)
}

/// Encodes UTF-8 as plain bytes. The automatic mode could take some of them for Kanji.
pub fn text_code(text: &str, label: &str) -> Option<Markup> {
    (1..=13).find_map(|version| {
        let mut bits = Bits::new(Version::Normal(version));
        bits.push_byte_data(text.as_bytes()).ok()?;
        bits.push_terminator(EcLevel::M).ok()?;
        draw(bits, EcLevel::M, label)
    })
}

pub fn rotating_code(rotating: &api::RotatingCode, now_ms: u64, label: &str) -> Option<Markup> {
    let code = code_at(rotating, now_ms)?;
    let level = if code.len() <= MEDIUM_BYTES_MAX {
        EcLevel::M
    } else {
        EcLevel::L
    };
    let mut bits = Bits::new(Version::Normal(3));
    bits.push_byte_data(code.as_bytes()).ok()?;
    bits.push_terminator(level).ok()?;
    draw(bits, level, label)
}

/// Fills a code's pattern with the one-time password of RFC 6238, and the start of its period.
fn code_at(rotating: &api::RotatingCode, now_ms: u64) -> Option<String> {
    let period_ms = u64::from(rotating.period_ms);
    let counter = now_ms.checked_div(period_ms)?;
    let key = hmac::Key::new(
        hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
        &hex::decode(&rotating.key).ok()?,
    );
    let tag = hmac::sign(&key, &counter.to_be_bytes());
    let hash = tag.as_ref();
    // The dynamic truncation of RFC 4226, to eight digits.
    let word = u32::from_be_bytes(*hash[usize::from(hash[19] & 15)..].first_chunk()?);
    let password = format!("{:08}", (word & 0x7fff_ffff) % 100_000_000);
    let seconds = (counter * period_ms / 1_000).to_string();
    let code = rotating.value_pattern.replace("{totp_value_0}", &password);
    Some(code.replace("{totp_timestamp_seconds}", &seconds))
}

/// The mask is fixed, because scoring all eight would take most of a page's time.
fn draw(bits: Bits, level: EcLevel, label: &str) -> Option<Markup> {
    let version = bits.version();
    let (data, correction) = ec::construct_codewords(&bits.into_bytes(), version, level).ok()?;
    let mut canvas = Canvas::new(version, level);
    canvas.draw_all_functional_patterns();
    canvas.draw_data(&data, &correction);
    canvas.apply_mask(MaskPattern::DiagonalLines);
    let (width, mut path) = (version.width() as usize, String::new());
    for (y, row) in canvas.into_colors().chunks(width).enumerate() {
        write!(path, "M{QUIET_ZONE} {}.5", QUIET_ZONE + y).ok()?;
        for run in row.chunk_by(|a, b| a == b) {
            match run[0] {
                Color::Dark => write!(path, "h{}", run.len()).ok()?,
                Color::Light => write!(path, "m{} 0", run.len()).ok()?,
            }
        }
    }
    let side = width + 2 * QUIET_ZONE;
    Some(html! {
        svg viewBox={ "0 0 " (side) " " (side) } role="img" aria-label=(label) shape-rendering="crispEdges" {
            rect width=(side) height=(side) fill="#fff" {}
            path stroke="#000" d=(path) {}
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rotating_code_follows_rfc_6238() {
        let rotating = api::RotatingCode {
            value_pattern: "4294967295-65535-65535-9f3a21.{totp_value_0}.{totp_timestamp_seconds}"
                .into(),
            key: hex::encode("12345678901234567890"),
            period_ms: 30_000,
        };
        let code = code_at(&rotating, 1_111_111_109_000).unwrap();
        assert!(code.ends_with(".07081804.1111111080"));
        assert!(
            rotating_code(&rotating, 1_111_111_109_000, "").is_some(),
            "the longest code fits"
        );
    }
}
