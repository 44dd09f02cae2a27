//! Draws ticket codes as QR codes, each as one SVG path. `static/qr.js` and `static/totp.js` do the same in the browser.

use std::sync::LazyLock;

use onsale_units::qr::Matrix;
use ring::hmac;

use crate::prelude::*;

const QUIET_ZONE: usize = 4;
/// The capacity of version 13, which is the largest that banking apps must read.
const TEXT_BYTES_MAX: usize = 331;
/// The rows of version 40, which is the largest.
const ROWS_MAX: usize = 177;

static ROW_STARTS: LazyLock<[String; ROWS_MAX]> =
    LazyLock::new(|| std::array::from_fn(|y| format!("M{QUIET_ZONE} {}.5", QUIET_ZONE + y)));

pub(crate) fn static_code(code: &str, label: &str) -> Option<Markup> {
    draw(&Matrix::new(code.as_bytes())?, label)
}

pub(crate) fn text_code(text: &str, label: &str) -> Option<Markup> {
    static_code(text, label).filter(|_| text.len() <= TEXT_BYTES_MAX)
}

pub fn rotating_code(rotating: &api::RotatingCode, now_ms: u64, label: &str) -> Option<Markup> {
    let code = code_at(rotating, now_ms)?;
    draw(&Matrix::of_version_3(code.as_bytes())?, label)
}

/// Fills a code's pattern with the one-time password of RFC 6238, and the start of its period.
fn code_at(rotating: &api::RotatingCode, now_ms: u64) -> Option<String> {
    let period_ms = u64::from(rotating.period_ms);
    let counter = now_ms.checked_div(period_ms)?;
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &hex::decode(&rotating.key).ok()?);
    let tag = hmac::sign(&key, &counter.to_be_bytes());
    let hash = tag.as_ref();
    // The dynamic truncation of RFC 4226, to eight digits.
    let word = u32::from_be_bytes(*hash[usize::from(hash[19] & 15)..].first_chunk()?);
    let password = format!("{:08}", (word & 0x7fff_ffff) % 100_000_000);
    let seconds = (counter * period_ms / 1_000).to_string();
    let code = rotating.value_pattern.replace("{totp_value_0}", &password);
    Some(code.replace("{totp_timestamp_seconds}", &seconds))
}

/// Appends SVG commands for a row: a line (`h`) for each dark run, and a move (`m`) for each light one. `ends` is
/// scratch space for the runs' ends.
fn trace(row: &[bool], ends: &mut [usize], path: &mut Vec<u8>) {
    // The modules are random, so a branch on each would be mispredicted half of the time.
    let mut last = 0;
    for (x, pair) in row.windows(2).enumerate() {
        ends[last] = x + 1;
        last += usize::from(pair[0] != pair[1]);
    }
    ends[last] = row.len();
    let mut start = 0;
    for &end in &ends[..=last] {
        match (row[start], end - start) {
            (true, length @ ..10) => path.extend([b'h', b'0' + length as u8]),
            (false, length @ ..10) => path.extend([b'm', b'0' + length as u8, b' ', b'0']),
            (true, length) => path.extend(format!("h{length}").bytes()),
            (false, length) => path.extend(format!("m{length} 0").bytes()),
        }
        start = end;
    }
}

fn draw(matrix: &Matrix, label: &str) -> Option<Markup> {
    let width = matrix.width();
    let (mut path, mut ends) = (Vec::<u8>::with_capacity(2 * width * width), vec![0; width]);
    for (row, start) in matrix.rows().zip(ROW_STARTS.iter()) {
        path.extend_from_slice(start.as_bytes());
        trace(row, &mut ends, &mut path);
    }
    let path = PreEscaped(String::from_utf8(path).ok()?);
    let side = width + 2 * QUIET_ZONE;
    Some(html! {
        (ui::Reserve(path.0.len() + 512))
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
    fn row_is_traced_as_runs() {
        for (row, expected) in [("#.#.", "h1m1 0h1m1 0"), ("..........###########..#", "m10 0h11m2 0h1")] {
            let (row, mut path) = (Vec::from_iter(row.chars().map(|it| it == '#')), Vec::new());
            trace(&row, &mut vec![0; row.len()], &mut path);
            assert_eq!(path, expected.as_bytes());
        }
    }

    #[test]
    fn rotating_code_follows_rfc_6238() {
        let rotating = api::RotatingCode {
            value_pattern: "4294967295-65535-65535-9f3a21.{totp_value_0}.{totp_timestamp_seconds}".into(),
            key: hex::encode("12345678901234567890"),
            period_ms: 30_000,
        };
        let code = code_at(&rotating, 1_111_111_109_000).unwrap();
        assert!(code.ends_with(".07081804.1111111080"));
        assert!(rotating_code(&rotating, 1_111_111_109_000, "").is_some(), "the longest code fits");
    }
}
