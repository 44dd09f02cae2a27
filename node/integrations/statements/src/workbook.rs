//! Writes a workbook's sheet as CSV, so that the same readers serve both. Row numbers become line numbers.

use std::io;

use onsale_sheets::{Cell, Sheet};

/// Limits the CSV, which a small workbook can inflate by repeating a long text or having one very distant cell.
const TEXT_BYTES_MAX: usize = 64 << 20;
const ROWS_MAX: u32 = 1 << 20;

pub(crate) fn to_csv(sheet: &Sheet) -> io::Result<String> {
    let width = sheet.cells.iter().map(|it| it.column).max().unwrap_or(0);
    let (mut text, mut line) = (String::new(), 1);
    for row in sheet.cells.chunk_by(|cell, next| cell.row == next.row) {
        let mut column = 1;
        for cell in row {
            if text.len() > TEXT_BYTES_MAX || cell.row > ROWS_MAX {
                return Err(io::Error::other("the workbook is too large. Save it as CSV"));
            }
            text.extend((line..cell.row).map(|_| '\n'));
            text.extend((column..cell.column).map(|_| ','));
            text.extend(["\"", &value(cell), "\""]);
            (line, column) = (cell.row, cell.column);
        }
        text.extend((column..width).map(|_| ','));
    }
    Ok(text)
}

fn value(cell: &Cell) -> String {
    match cell.text.parse::<f64>().ok().filter(|_| !cell.is_exact) {
        // Digits are lost, so it is written as a spreadsheet writes a rounded ID.
        Some(number) if number.abs() >= 1e15 => format!("{number:E}").replace('E', "E+"),
        // A workbook stores 44.07 as 44.070000000000007.
        Some(number) => ((number * 1e6).round() / 1e6).to_string(),
        None => cell.text.replace('"', "\"\"").replace(['\r', '\n'], " "),
    }
}
