//! Reads delimited text, and detects its delimiter.

use std::io;

use csv_core::{ReadFieldResult, ReaderBuilder};
use onsale_units::file::first_line_with;

use crate::encoding::{self, Choice, Encoding};
use crate::{Cell, Sheet, check_cell_count, trimmed, unsupported};

pub(crate) fn read(file: &[u8], named: Option<&'static Encoding>) -> io::Result<Sheet> {
    let Choice { encoding, is_legacy } = encoding::choose(file, true, named)?;
    let (text, _, is_malformed) = encoding.decode(file);
    if text.contains('\0') {
        return Err(encoding::not_text());
    }
    if is_malformed {
        let line = first_line_with(&text, char::REPLACEMENT_CHARACTER);
        return Err(io::Error::other(onsale_units::message!("import.undecodable", line, encoding.name())));
    }
    if text.trim_start().starts_with(['<', '{', '[']) {
        return Err(unsupported("HTML, XML or JSON"));
    }
    let text = text.replace("\r\n", "\n").replace('\r', "\n") + "\n";
    let (delimiter, mut rest) = match text.as_bytes() {
        // Excel's convention: a first line such as `sep=;` sets the delimiter.
        [b's', b'e', b'p', b'=', delimiter, rest @ ..] => (*delimiter, rest),
        all => (delimiter(&text), all),
    };
    let mut reader = ReaderBuilder::new().delimiter(delimiter).build();
    let (mut field, mut cells) = (vec![0; text.len()], Vec::<Cell>::new());
    let (mut column, mut row_start) = (0, 0);
    loop {
        let line = reader.line();
        let (result, read, written) = reader.read_field(rest, &mut field);
        rest = &rest[read..];
        let record_end = match result {
            ReadFieldResult::Field { record_end } => record_end,
            // The text ends with a newline, so a field is unfinished at the end only if a quote was never closed.
            _ if written == 0 => break,
            _ => return Err(io::Error::other(onsale_units::message!("import.quote", line))),
        };
        column += 1;
        let text = trimmed(&String::from_utf8_lossy(&field[..written]));
        if !text.is_empty() {
            cells.push(Cell { row: 0, row_width: 0, column, text, is_exact: true, is_date: false });
            check_cell_count(cells.len())?;
        }
        if record_end {
            // The row's number and width are known only now. The reader has already moved to the next line.
            for cell in &mut cells[row_start..] {
                cell.row = reader.line() as u32 - 1;
                cell.row_width = column;
            }
            (column, row_start) = (0, cells.len());
        }
    }
    Ok(Sheet { name: String::new(), cells, legacy_encoding: is_legacy.then(|| encoding.name()) })
}

/// Returns the delimiter that most of the first lines have outside quotes. Commas lose a tie, as they occur in names.
fn delimiter(text: &str) -> u8 {
    let lines_with = |delimiter: &u8| {
        let has_unquoted = |line: &&str| line.split('"').step_by(2).any(|part| part.as_bytes().contains(delimiter));
        text.lines().take(100).filter(has_unquoted).count()
    };
    b"|,;\t".iter().copied().max_by_key(lines_with).unwrap_or(b',')
}
