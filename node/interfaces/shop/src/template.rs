//! A text that is compressed once, with gaps that each response fills with its own values.
//!
//! The compressor sees each gap as bytes that UTF-8 never has, so no other text refers back to it. A flush on either
//! side gives the gap deflate blocks of its own. One stored block of the same length can then replace those (RFC 1951).

use std::io::Write as _;

use flate2::Compression;
use flate2::write::DeflateEncoder;
use libdeflater::Crc;

const FILLER: u8 = 0xff;
const GZIP_HEADER: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff];
/// The end of a flush: the length of an empty stored block, and its complement.
const EMPTY_LENGTH: [u8; 4] = [0, 0, 0xff, 0xff];
const EMPTY_LAST_BLOCK: [u8; 2] = [3, 0];

pub struct Template {
    parts: Vec<Part>,
    plain_bytes: usize,
}

struct Part {
    plain: String,
    /// Ends with the header of the stored block that takes the value.
    deflated: Vec<u8>,
    /// The index and length of the value that follows. The last part has none.
    gap: Option<(usize, u16)>,
}

impl Template {
    /// Replaces every occurrence of each placeholder, which must not be empty, by a gap of the given length.
    pub fn new(mut text: &str, placeholders: &[(&str, usize)]) -> Option<Template> {
        let mut encoder = DeflateEncoder::new(Vec::new(), Compression::default());
        let mut deflate = |bytes: &[u8]| {
            encoder.write_all(bytes).ok()?;
            encoder.flush().ok()?;
            Some(std::mem::take(encoder.get_mut()))
        };
        let (mut parts, mut plain_bytes) = (Vec::new(), 0);
        loop {
            let found = (placeholders.iter().enumerate())
                .filter_map(|(index, (placeholder, _))| Some((text.find(placeholder)?, index)))
                .min();
            let (plain, rest) = text.split_at(found.map_or(text.len(), |(at, _)| at));
            let mut part = Part {
                plain: plain.to_owned(),
                deflated: deflate(plain.as_bytes())?.strip_suffix(&EMPTY_LENGTH)?.to_vec(),
                gap: None,
            };
            plain_bytes += plain.len();
            let Some((_, index)) = found else {
                parts.push(part);
                return Some(Template { parts, plain_bytes });
            };
            let (placeholder, length) = placeholders[index];
            part.gap = Some((index, length.try_into().ok()?));
            deflate(&vec![FILLER; length])?;
            parts.push(part);
            plain_bytes += length;
            text = &rest[placeholder.len()..];
        }
    }

    /// Returns the text, or `None` if a value does not have the length of its gap.
    pub fn plain(&self, values: &[String]) -> Option<Vec<u8>> {
        let mut plain = Vec::with_capacity(self.plain_bytes);
        for part in &self.parts {
            plain.extend_from_slice(part.plain.as_bytes());
            plain.extend_from_slice(part.value(values)?);
        }
        Some(plain)
    }

    pub fn gzip(&self, values: &[String]) -> Option<Vec<u8>> {
        let (mut gzip, mut crc) = (Vec::with_capacity(self.plain_bytes / 3 * 2), Crc::new());
        gzip.extend(GZIP_HEADER);
        for part in &self.parts {
            let value = part.value(values)?;
            let length = value.len() as u16;
            crc.update(part.plain.as_bytes());
            crc.update(value);
            gzip.extend_from_slice(&part.deflated);
            gzip.extend(length.to_le_bytes());
            gzip.extend((!length).to_le_bytes());
            gzip.extend_from_slice(value);
        }
        gzip.extend(EMPTY_LAST_BLOCK);
        gzip.extend(crc.sum().to_le_bytes());
        gzip.extend((self.plain_bytes as u32).to_le_bytes());
        Some(gzip)
    }
}

impl Part {
    fn value<'a>(&self, values: &'a [String]) -> Option<&'a [u8]> {
        let Some((index, length)) = self.gap else {
            return Some(&[]);
        };
        let value = values.get(index)?.as_bytes();
        (value.len() == usize::from(length)).then_some(value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filled_template_is_valid_gzip_of_the_filled_text() {
        let numbers = Vec::from_iter((0..30_000_u64).map(|n| (n * n * 7919).to_string()));
        for text in [
            "no gap".to_owned(),
            "<p>排队 NAME, RANK</p>".repeat(50),
            numbers.join(" ").replace("1234", "(NAME)") + "RANK.",
        ] {
            let template = Template::new(&text, &[("NAME", 6), ("RANK", 1)]).unwrap();
            for [name, rank] in [["王芳", "7"], ["Ada B.", "9"]] {
                let values = [name, rank].map(String::from);
                let plain = String::from_utf8(template.plain(&values).unwrap()).unwrap();
                let gzip = template.gzip(&values).unwrap();
                assert_eq!(plain, text.replace("NAME", name).replace("RANK", rank));
                let decoder = flate2::read::GzDecoder::new(&gzip[..]);
                assert_eq!(std::io::read_to_string(decoder).unwrap(), plain);
            }
        }
    }

    #[test]
    fn value_must_fit_its_gap() {
        let template = Template::new("(NAME)", &[("NAME", 3)]).unwrap();
        assert!(template.gzip(&["Bo".into()]).is_none());
        assert!(template.plain(&[]).is_none());
    }
}
