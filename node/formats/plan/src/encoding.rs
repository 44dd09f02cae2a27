//! Decodes text as editors, spreadsheets and shells save it: UTF-8 or UTF-16, with or without a byte order mark (BOM).

use std::borrow::Cow;

/// Returns the text as UTF-8 without a BOM. Other encodings pass through unchanged, for the parser to reject.
pub fn utf8(bytes: &[u8]) -> Cow<'_, [u8]> {
    match bytes {
        [0xEF, 0xBB, 0xBF, text @ ..] => Cow::Borrowed(text),
        [0xFF, 0xFE, text @ ..] => utf16(text, u16::from_le_bytes),
        [0xFE, 0xFF, text @ ..] => utf16(text, u16::from_be_bytes),
        // JSON starts with an ASCII character, so a zero byte reveals UTF-16 without a BOM.
        [first, 0, ..] if *first != 0 => utf16(bytes, u16::from_le_bytes),
        [0, first, ..] if *first != 0 => utf16(bytes, u16::from_be_bytes),
        _ => Cow::Borrowed(bytes),
    }
}

/// Decodes a text file, or says why it is not one.
pub fn text(bytes: &[u8]) -> Result<String, String> {
    if let Some(format) = binary_format(bytes) {
        return Err(format!(
            "the file is {format}, but plain text in UTF-8 or UTF-16 is expected"
        ));
    }
    let text = String::from_utf8(utf8(bytes).into_owned()).map_err(|error| {
        let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = valid.split(|byte| *byte == b'\n').count();
        format!("line {line} is neither UTF-8 nor UTF-16: save it as UTF-8")
    })?;
    // Some Mac programs end lines with a carriage return alone.
    Ok(if text.contains('\n') {
        text
    } else {
        text.replace('\r', "\n")
    })
}

/// Recognises, by their magic bytes, the formats that users commonly supply instead of a text file.
pub(crate) fn binary_format(bytes: &[u8]) -> Option<&'static str> {
    let formats: [(&[u8], &str); 9] = [
        (
            b"PK\x03\x04",
            "a spreadsheet (XLSX, ODS) or another ZIP archive",
        ),
        (
            b"\xD0\xCF\x11\xE0",
            "a spreadsheet (XLS) or another Office document",
        ),
        (b"%PDF", "a PDF document"),
        (b"{\\rtf", "a rich text (RTF) document"),
        (b"\x89PNG", "a PNG image"),
        (b"\xFF\xD8\xFF", "a JPEG image"),
        (b"\x1F\x8B", "a gzip archive"),
        (b"\xFF\xFE\0\0", "in UTF-32"),
        (b"\0\0\xFE\xFF", "in UTF-32"),
    ];
    formats
        .into_iter()
        .find_map(|(start, name)| bytes.starts_with(start).then_some(name))
}

/// Describes a TOML error. It quotes the start of the line, because the parser's message may not name the key.
pub fn toml_error(text: &str, error: &toml::de::Error) -> String {
    let start = error.span().map_or(0, |span| span.start);
    let line = text.get(..start).unwrap_or_default().split('\n').count();
    let source = text.lines().nth(line - 1).unwrap_or_default().trim();
    format!("line {line} (`{source:.120}`): {:.400}", error.message())
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Cow<'_, [u8]> {
    let (pairs, _odd) = bytes.as_chunks::<2>();
    let units = pairs.iter().map(|pair| unit(*pair));
    let text: String = char::decode_utf16(units)
        .map(|result| result.unwrap_or(char::REPLACEMENT_CHARACTER))
        .collect();
    Cow::Owned(text.into_bytes())
}

#[cfg(test)]
mod tests {
    use super::utf8;

    #[test]
    fn all_encodings_decode_to_the_same_text() {
        let text = "{\"name\": \"Große Bühne 🎭\"}";
        let units = || text.encode_utf16();
        let little: Vec<u8> = units().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = units().flat_map(u16::to_be_bytes).collect();
        let saved = [
            text.as_bytes().to_vec(),
            [b"\xEF\xBB\xBF", text.as_bytes()].concat(),
            [b"\xFF\xFE", &little[..]].concat(),
            [b"\xFE\xFF", &big[..]].concat(),
            little,
            big,
        ];
        for bytes in saved {
            assert_eq!(utf8(&bytes), text.as_bytes(), "{bytes:?}");
        }
        assert!(utf8(b"").is_empty());
        assert_eq!(utf8(b"\xFF\xFF"), &b"\xFF\xFF"[..]);
    }
}
