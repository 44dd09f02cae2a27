//! Reads the cells of an Excel 97 to 2003 workbook: a stream of BIFF8 records in a compound file, as in [MS-XLS].

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Cursor};
use std::sync::Arc;

use crate::workbook::{Value, Workbook};
use crate::{BYTES_MAX, check_cell_count, damaged, trimmed, unsupported};

const FORMULA: u16 = 0x06;
const EOF: u16 = 0x0a;
const DATE_1904: u16 = 0x22;
const FILE_PASS: u16 = 0x2f;
const CONTINUE: u16 = 0x3c;
const BOUND_SHEET: u16 = 0x85;
const MUL_RK: u16 = 0xbd;
const RICH_STRING: u16 = 0xd6;
const XF: u16 = 0xe0;
const MERGE_CELLS: u16 = 0xe5;
const SST: u16 = 0xfc;
const LABEL_SST: u16 = 0xfd;
const NUMBER: u16 = 0x203;
const LABEL: u16 = 0x204;
const BOOL_ERR: u16 = 0x205;
const STRING: u16 = 0x207;
const RK: u16 = 0x27e;
const FORMAT: u16 = 0x41e;
const BOF: u16 = 0x809;

pub(crate) fn read(file: &[u8], book: &mut Workbook) -> io::Result<()> {
    let foreign = || unsupported("an encrypted workbook, one from before Excel 97, or another Office document");
    let mut container = cfb::CompoundFile::open(Cursor::new(file)).map_err(damaged)?;
    let stream = container.open_stream("Workbook").map_err(|_| foreign())?;
    let stream = onsale_units::file::read_from(stream, BYTES_MAX).map_err(damaged)?;
    // The first record is a BOF with the version.
    if !matches!(stream[..], [9, 8, _, _, 0, 6, ..]) {
        return Err(foreign());
    }
    let (mut rest, mut strings) = (&stream[..], Vec::new());
    // The names of the visible worksheets, by their offsets in the stream.
    let mut sheets = BTreeMap::new();
    loop {
        let (kind, mut record) = Record::next(&mut rest)?;
        match kind {
            FILE_PASS => return Err(foreign()),
            DATE_1904 => book.counts_from_1904 = record.u16()? == 1,
            FORMAT => book.add_format(record.u16()?.into(), &record.string()?),
            // The font's index is in the low half, and the number format's in the high half.
            XF => book.add_style(record.u32()? >> 16)?,
            BOUND_SHEET => {
                let (offset, [state, kind, length]) = (record.u32()?, record.bytes()?);
                let is_visible_worksheet = state & 3 == 0 && kind == 0;
                if is_visible_worksheet {
                    sheets.insert(offset as usize, record.characters(length.into())?);
                }
            }
            SST => {
                // Some writers get the counts wrong.
                record.skip(8)?;
                while !record.is_empty() {
                    strings.push(record.string()?);
                    check_cell_count(strings.len())?;
                }
            }
            EOF => break,
            _ => {}
        }
    }
    for (offset, name) in sheets {
        // Sheets may not overlap, so that each byte is read once.
        let gap = offset.checked_sub(stream.len() - rest.len());
        rest = gap.and_then(|gap| rest.get(gap..)).ok_or_else(cut_off)?;
        book.add_sheet(name.to_string())?;
        read_sheet(&mut rest, &strings, book)?;
    }
    Ok(())
}

fn read_sheet(rest: &mut &[u8], strings: &[Arc<str>], book: &mut Workbook) -> io::Result<()> {
    let (mut depth, mut row, mut column) = (0, 0, 0);
    // Libraries leave the result of every formula empty.
    let (mut empty_formulas, mut is_calculated) = (Vec::new(), false);
    loop {
        let (kind, mut record) = Record::next(rest)?;
        match kind {
            BOF => depth += 1,
            EOF if depth <= 1 => break,
            EOF => depth -= 1,
            // An embedded chart has cells of its own.
            _ if depth > 1 => {}
            FORMULA | MUL_RK | RICH_STRING | LABEL_SST | NUMBER | LABEL | BOOL_ERR | RK => {
                (row, column) = (record.position()?, record.position()?);
                if kind == FORMULA {
                    let is_empty_string = matches!(record.data.get(2..10), Some([3, .., 0xff, 0xff]));
                    if is_empty_string {
                        empty_formulas.push((row, column));
                    } else {
                        is_calculated = true;
                    }
                }
                // A run has six bytes for each cell.
                let count = if kind == MUL_RK { record.data.len() as u32 / 6 } else { 1 };
                for column in column..column + count {
                    book.add_cell(row, column, value(kind, &mut record, strings, book)?)?;
                }
            }
            // The result of the previous formula.
            STRING => book.add_cell(row, column, Value::Exact(record.string()?))?,
            MERGE_CELLS => {
                for _ in 0..record.u16()? {
                    let (first, last) = (record.position()?, record.position()?);
                    book.merge(record.position()?, first, last)?;
                    record.skip(2)?;
                }
            }
            _ => {}
        }
    }
    for (row, column) in empty_formulas.into_iter().filter(|_| !is_calculated) {
        book.add_cell(row, column, Value::Inexact("=…".into()))?;
    }
    Ok(())
}

fn value(kind: u16, record: &mut Record<'_>, strings: &[Arc<str>], book: &Workbook) -> io::Result<Value> {
    let style = record.u16()?.into();
    // Unlike `Display`, `Debug` writes extreme numbers with an exponent.
    let number = |number: f64| book.number(format!("{number:?}").trim_end_matches(".0"), style);
    let boolean = |value: u8| Value::Inexact(value.to_string().into());
    let error = || Value::Inexact("#ERROR".into());
    Ok(match kind {
        LABEL | RICH_STRING => Value::Exact(record.string()?),
        LABEL_SST => Value::Exact(strings.get(record.u32()? as usize).cloned().ok_or_else(cut_off)?),
        BOOL_ERR => match record.bytes()? {
            [value, 0] => boolean(value),
            _ => error(),
        },
        RK | MUL_RK => {
            // Bit 1 marks an integer, as opposed to the top of a float. Bit 0 marks hundredths.
            let bits = record.u32()?;
            let value = if bits & 2 == 0 {
                f64::from_bits(u64::from(bits & !3) << 32)
            } else {
                f64::from(bits.cast_signed() >> 2)
            };
            number(if bits & 1 == 0 { value } else { value / 100.0 })
        }
        // A formula's result ends in 0xffff unless it is a number. Its first byte is then its type.
        _ => match record.bytes::<8>()? {
            [1, _, value, .., 0xff, 0xff] => boolean(value),
            [2, .., 0xff, 0xff] => error(),
            // Any text follows in another record.
            [.., 0xff, 0xff] => Value::Exact("".into()),
            bytes => number(f64::from_le_bytes(bytes)),
        },
    })
}

fn cut_off() -> io::Error {
    damaged("a record is incomplete")
}

/// The unread bytes of a record, and of the records that continue it.
struct Record<'a> {
    data: &'a [u8],
    continuations: VecDeque<&'a [u8]>,
}

impl<'a> Record<'a> {
    fn next(rest: &mut &'a [u8]) -> io::Result<(u16, Record<'a>)> {
        let split = |rest: &mut &'a [u8]| {
            let [a, b, c, d] = *rest.first_chunk()?;
            let record = rest.split_off(..4 + usize::from(u16::from_le_bytes([c, d])))?;
            Some((u16::from_le_bytes([a, b]), &record[4..]))
        };
        let (kind, data) = split(rest).ok_or_else(cut_off)?;
        let mut continuations = VecDeque::new();
        while rest.starts_with(&CONTINUE.to_le_bytes()) {
            let (_, more) = split(rest).ok_or_else(cut_off)?;
            continuations.extend((!more.is_empty()).then_some(more));
        }
        Ok((kind, Record { data, continuations }))
    }

    fn is_empty(&self) -> bool {
        self.data.is_empty() && self.continuations.is_empty()
    }

    fn u8(&mut self) -> io::Result<u8> {
        if self.data.is_empty() {
            self.data = self.continuations.pop_front().unwrap_or_default();
        }
        self.data.split_off_first().copied().ok_or_else(cut_off)
    }

    fn bytes<const N: usize>(&mut self) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        for byte in &mut bytes {
            *byte = self.u8()?;
        }
        Ok(bytes)
    }

    fn skip(&mut self, count: u32) -> io::Result<()> {
        (0..count).try_for_each(|_| self.u8().map(drop))
    }

    fn u16(&mut self) -> io::Result<u16> {
        self.bytes().map(u16::from_le_bytes)
    }

    fn u32(&mut self) -> io::Result<u32> {
        self.bytes().map(u32::from_le_bytes)
    }

    /// Reads a row or column, which the file counts from 0.
    fn position(&mut self) -> io::Result<u32> {
        Ok(u32::from(self.u16()?) + 1)
    }

    fn string(&mut self) -> io::Result<Arc<str>> {
        match self.u16()? {
            // Some writers omit the flags of an empty string.
            0 if self.is_empty() => Ok("".into()),
            length => self.characters(length),
        }
    }

    /// Reads a string after its length. Its flags announce wide characters (1), phonetic data (4) and formatting (8).
    fn characters(&mut self, length: u16) -> io::Result<Arc<str>> {
        let mut flags = self.u8()?;
        let formatting_runs = if flags & 8 == 0 { 0 } else { self.u16()? };
        let phonetic_bytes = if flags & 4 == 0 { 0 } else { self.u32()? };
        let mut units = Vec::new();
        for _ in 0..length {
            // The width can change where a string continues in the next record.
            if self.data.is_empty() {
                flags = self.u8()?;
            }
            units.push(if flags & 1 == 0 { self.u8()?.into() } else { self.u16()? });
        }
        self.skip(4 * u32::from(formatting_runs))?;
        self.skip(phonetic_bytes)?;
        Ok(trimmed(&String::from_utf16_lossy(&units)))
    }
}
