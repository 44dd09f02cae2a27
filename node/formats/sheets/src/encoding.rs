//! Chooses the encoding of an import or a statement. Spreadsheets and banks still save text in legacy encodings.

use std::io;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
pub use encoding_rs::Encoding;
use encoding_rs::{GB18030, GBK, UTF_8, WINDOWS_1252};
use onsale_units::message;

/// How much the detector reads, from the first byte that is not ASCII.
const SAMPLE_BYTES: usize = 16 << 10;
/// Without a Western domain as a hint, the detector takes a short list with `Hélène` or `£` for Windows-1250.
const DOMAIN_HINT: &[u8] = b"de";

#[derive(Clone, Copy, Debug)]
pub struct Choice {
    pub encoding: &'static Encoding,
    /// Whether it is not Unicode. A guess or a saved name can be wrong, so a person should then check the text.
    pub is_legacy: bool,
}

/// Chooses by the start of a file, which `is_whole` if nothing follows. `named` applies unless the file is Unicode.
///
/// A guess other than Windows-1252 or GB18030 is refused, because it is often wrong for a short file.
pub fn choose(head: &[u8], is_whole: bool, named: Option<&'static Encoding>) -> io::Result<Choice> {
    let choice = |encoding, is_legacy| Ok(Choice { encoding, is_legacy });
    if let Some((encoding, _)) = Encoding::for_bom(head) {
        return choice(encoding, false);
    }
    if head.iter().take(64).any(|byte| *byte == 0) {
        return Err(not_text());
    }
    let end = head.len().min(Encoding::ascii_valid_up_to(head) + SAMPLE_BYTES);
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&head[..end], is_whole && end == head.len());
    let guess = detector.guess(Some(DOMAIN_HINT), Utf8Detection::Allow);
    match named {
        _ if guess == UTF_8 => choice(UTF_8, false),
        Some(named) => choice(named, true),
        None if guess == WINDOWS_1252 => choice(WINDOWS_1252, true),
        // The detector calls GB18030 by the name of its subset.
        None if guess == GBK => choice(GB18030, true),
        None => Err(io::Error::other(message!("import.unknown_encoding", guess.name()))),
    }
}

pub(crate) fn not_text() -> io::Error {
    crate::unsupported("not text, or is UTF-16 without a byte order mark")
}

#[cfg(test)]
mod tests {
    use encoding_rs::WINDOWS_1251;

    use super::*;
    use crate::{Options, Table};

    /// Returns the last cell and the legacy encoding, or the error.
    fn read(file: &[u8], encoding: Option<&'static Encoding>) -> String {
        let options = Options { encoding, ..Options::default() };
        match Table::read(file, &[], &options) {
            Ok(Table { sheet, .. }) => {
                let last = &sheet.cells.last().unwrap().text;
                format!("{last} {}", sheet.legacy_encoding.unwrap_or("known"))
            }
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn one_western_name_is_read_as_windows_1252() {
        for name in ["Café", "Müller", "Hélène", "Loïc", "Anaïs", "Søren", "João Conceição", "O’Brien", "£12"]
        {
            let text = format!("name\r\n{name}");
            let file = WINDOWS_1252.encode(&text).0;
            assert_eq!(read(&file, None), format!("{name} windows-1252"));
        }
    }

    #[test]
    fn short_chinese_list_is_read_as_gb18030() {
        for text in ["姓名\n李四", "姓名\n刘洋", "name\n张三\n李四\n王伟", "姓名\nZoë Groß\n刘䶮\n𠮷田"]
        {
            let (file, last) = (GB18030.encode(text).0, text.lines().last().unwrap());
            assert_eq!(read(&file, None), format!("{last} gb18030"));
        }
    }

    #[test]
    fn any_other_guess_is_refused_until_the_encoding_is_named() {
        for (encoding, name) in [(GB18030, "李四"), (WINDOWS_1251, "Иван Петров")] {
            let text = format!("name\n{name}\n");
            let file = encoding.encode(&text).0;
            assert!(read(&file, None).contains("encoding is unclear"), "{name}");
            assert_eq!(read(&file, Some(encoding)), format!("{name} {}", encoding.name()));
        }
    }

    #[test]
    fn unicode_takes_precedence_over_a_named_encoding() {
        let marked = "\u{feff}name\nZoë";
        let wide = Vec::from_iter(marked.encode_utf16().flat_map(u16::to_be_bytes));
        for file in ["name\nZoë".as_bytes(), marked.as_bytes(), &wide] {
            assert_eq!(read(file, Some(WINDOWS_1251)), "Zoë known");
        }
    }

    #[test]
    fn undecodable_file_is_refused_with_its_cause() {
        let unmarked = Vec::from_iter("name\nZoë".encode_utf16().flat_map(u16::to_le_bytes));
        assert!(read(&unmarked, None).contains("UTF-16 without a byte order mark"));
        let error = read(b"\xef\xbb\xbfname\nZo\xeb\nBo\n", None);
        assert!(error.contains("line 2 is not valid UTF-8"), "{error}");
    }
}
