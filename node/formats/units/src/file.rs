//! Reads user-specified files with a size limit, so that a wrong path cannot exhaust memory, and decodes their text.

use std::borrow::Cow;
use std::fmt;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// The limit for configuration files, keys and certificates.
pub const SETTINGS_BYTES_MAX: usize = 4 << 20;

/// Reads a whole file. A regular file over the limit is refused unread, and a pipe as soon as it passes the limit.
pub fn read(path: impl AsRef<Path>, bytes_max: usize) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    if file.metadata()?.len() > bytes_max as u64 {
        return Err(too_large(bytes_max));
    }
    read_from(file, bytes_max)
}

/// Reads a stream to its end, unless it is longer than the limit.
pub fn read_from(source: impl Read, bytes_max: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut source = source.take(bytes_max as u64);
    source.read_to_end(&mut bytes)?;
    // Probe for an extra byte separately, because appending it could double the buffer.
    source.set_limit(1);
    if io::copy(&mut source, &mut io::sink())? > 0 {
        return Err(too_large(bytes_max));
    }
    Ok(bytes)
}

/// Reads a whole file, and [`decode`]s it.
pub fn read_to_string(path: impl AsRef<Path>, bytes_max: usize) -> io::Result<String> {
    let text = decode(&read(path, bytes_max)?).map(Cow::into_owned);
    text.map_err(|cause| io::Error::new(io::ErrorKind::InvalidData, cause))
}

/// Decodes UTF-8, or UTF-16 that begins with a byte order mark. The text does not include the mark.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, NotText> {
    if let Some(format) = binary_format(bytes) {
        return Err(NotText::Binary { format });
    }
    let (text, _, is_malformed) = encoding_rs::UTF_8.decode(bytes);
    if text.contains('\0') {
        let line = first_line_with(&text, '\0');
        Err(NotText::ZeroByte { line })
    } else if is_malformed {
        let line = first_line_with(&text, char::REPLACEMENT_CHARACTER);
        Err(NotText::Malformed { line })
    } else {
        Ok(text)
    }
}

/// The reason why a file cannot be decoded. Lines start at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NotText {
    Binary { format: &'static str },
    ZeroByte { line: usize },
    Malformed { line: usize },
}

impl fmt::Display for NotText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NotText::Binary { format } => {
                write!(f, "the file is {format}, but plain text in UTF-8 or UTF-16 is expected")
            }
            NotText::ZeroByte { line } => write!(
                f,
                "line {line} has a zero byte, so the file is not text, or is UTF-16 without a byte order mark: \
                 save it as UTF-8"
            ),
            NotText::Malformed { line } => write!(f, "line {line} is neither UTF-8 nor UTF-16: save it as UTF-8"),
        }
    }
}

impl std::error::Error for NotText {}

pub fn first_line_with(text: &str, character: char) -> usize {
    text.split(character).next().unwrap_or_default().split('\n').count()
}

/// Recognises, by their magic bytes, the formats that users commonly supply instead of a text file.
fn binary_format(bytes: &[u8]) -> Option<&'static str> {
    let formats: [(&[u8], &str); 9] = [
        (b"PK\x03\x04", "a spreadsheet (XLSX, ODS) or another ZIP archive"),
        (b"\xD0\xCF\x11\xE0", "a spreadsheet (XLS) or another Office document"),
        (b"%PDF", "a PDF document"),
        (b"{\\rtf", "a rich text (RTF) document"),
        (b"\x89PNG", "a PNG image"),
        (b"\xFF\xD8\xFF", "a JPEG image"),
        (b"\x1F\x8B", "a gzip archive"),
        (b"\xFF\xFE\0\0", "in UTF-32"),
        (b"\0\0\xFE\xFF", "in UTF-32"),
    ];
    formats.into_iter().find_map(|(start, name)| bytes.starts_with(start).then_some(name))
}

fn too_large(bytes_max: usize) -> io::Error {
    let limit = match bytes_max.trailing_zeros() {
        20.. => format!("{} MiB", bytes_max >> 20),
        10.. => format!("{} KiB", bytes_max >> 10),
        _ => format!("{bytes_max} bytes"),
    };
    let message = format!("the file is larger than the limit of {limit}. Check that it is the right file");
    io::Error::new(io::ErrorKind::FileTooLarge, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_holds_for_files_and_endless_streams() {
        assert_eq!(read_from(&b"four"[..], 4).unwrap(), b"four");
        for result in [read_from(&b"four"[..], 3), read("/dev/zero", 9), read("Cargo.toml", 9)] {
            assert_eq!(result.unwrap_err().kind(), io::ErrorKind::FileTooLarge);
        }
    }

    #[test]
    fn byte_order_mark_selects_the_encoding() {
        let text = "{\"name\": \"Große Bühne 🎭\"}";
        let marked = format!("\u{feff}{text}");
        for bytes in [
            text.as_bytes().to_vec(),
            marked.as_bytes().to_vec(),
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        ] {
            assert_eq!(decode(&bytes).unwrap(), text, "{bytes:?}");
        }
        assert_eq!(decode(b"").unwrap(), "");
    }

    #[test]
    fn other_encodings_are_refused_with_their_cause() {
        for (bytes, cause) in [
            (&b"a\nTh\xe9\xe2tre\n"[..], "line 2 is neither UTF-8"),
            (b"\xff\xfea\0\n\0\0\xd8", "line 2 is neither UTF-8"),
            (b"a\0=\0\xe9\0", "UTF-16 without a byte order mark"),
            (b"\0a\0=", "UTF-16 without a byte order mark"),
            (b"\xff\xfe\0\0a\0\0\0", "UTF-32"),
            (b"%PDF-1.7", "a PDF document"),
        ] {
            let error = decode(bytes).unwrap_err().to_string();
            assert!(error.contains(cause), "{bytes:?}: {error}");
        }
    }
}
