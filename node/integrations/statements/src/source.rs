//! Unpacks and decodes a file, and passes the text to the reader for its format, which is detected from the content.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek};
use std::path::Path;

use encoding_rs::GB18030;
use encoding_rs_io::DecodeReaderBytesBuilder;
use jiff::tz::TimeZone;
use onsale_sheets::encoding::{self, Choice};
use onsale_sheets::mapping::Mappings;

use crate::formats::{self, Context, camt, unionpay};
use crate::statement::Reading;
use crate::{Error, Item, Options, workbook};

const UNKNOWN: &str = "unknown format: expected a Stripe, Alipay, WeChat Pay, PayPal or sandbox statement with \
     its header line, a UnionPay ZM file, camt.053, or a bank's table with the columns Date, Amount and Reference";

/// Reads one statement as a stream and passes each finding to `emit`.
///
/// Fails if the file as a whole cannot be read. A broken row is an [`Item`], and reading goes on.
pub fn read(path: &Path, options: &Options, mappings: &Mappings, mut emit: impl FnMut(Item)) -> Result<Reading, Error> {
    let zone = match &options.time_zone {
        Some(name) => TimeZone::get(name)
            .map_err(|_| Error::Options(format!("{name:?} is not a time zone like Europe/Berlin")))?,
        None => TimeZone::UTC,
    };
    let mut context = Context::new(zone, options, mappings, &mut emit);
    let cause = match File::open(path).and_then(|file| unpack(BufReader::new(file), &mut context)) {
        Ok(true) => return Ok(context.reading),
        Ok(false) => io::Error::other(match context.reading.refusal() {
            Some(refusal) => format!("unknown format. If this is a bank's table, {refusal}"),
            None => UNKNOWN.into(),
        }),
        Err(cause) => cause,
    };
    Err(Error::Statement { file: path.into(), cause })
}

/// Returns false if the format is unknown, as do the functions below.
pub fn unpack(mut file: impl BufRead + Seek, context: &mut Context<'_>) -> io::Result<bool> {
    // The magic numbers are those of gzip, ZIP, XLS and PDF.
    match file.fill_buf()? {
        [] => Err(io::Error::other(onsale_units::message!("import.empty"))),
        [0x1f, 0x8b, ..] => decode(&mut flate2::bufread::MultiGzDecoder::new(file), context),
        [b'P', b'K', 3, 4, ..] => unzip(file, context),
        [0xd0, 0xcf, 0x11, 0xe0, ..] => read_workbook(file, context),
        [b'%', b'P', b'D', b'F', ..] => {
            Err(io::Error::other("PDF files are not supported. Export the statement as CSV, XLSX or camt.053"))
        }
        _ => decode(&mut file, context),
    }
}

fn unzip(file: impl Read + Seek, context: &mut Context<'_>) -> io::Result<bool> {
    let mut archive = zip::ZipArchive::new(file)?;
    if archive.file_names().flatten().any(|name| onsale_sheets::is_workbook_part(&name)) {
        let mut file = archive.into_inner();
        file.rewind()?;
        return read_workbook(file, context);
    }
    let mut statements = Vec::new();
    let mut unionpay_files = Vec::new();
    let mut are_xml = true;
    for index in 0..archive.len() {
        let member = archive.by_index(index)?;
        let name = String::from_utf8_lossy(member.name_raw());
        // UnionPay's transaction files have both of these markers in their names.
        if name.contains("INN") && name.contains("ZM_") && !name.contains("__MACOSX") {
            unionpay_files.push(index);
        }
        // Alipay's summary (汇总) repeats the totals of the details. Alipay writes names in GBK, without saying so.
        let is_summary = name.contains("汇总") || GB18030.decode(member.name_raw()).0.contains("汇总");
        if member.is_file() && !is_summary && !name.contains("__MACOSX") && !name.contains(".DS_Store") {
            statements.push(index);
            are_xml &= name.to_lowercase().ends_with(".xml");
        }
    }
    // UnionPay packs summaries and lists of corrections beside its transactions.
    if !unionpay_files.is_empty() {
        statements = unionpay_files;
    }
    match statements[..] {
        [index] => decode(&mut archive.by_index(index)?, context),
        // Banks pack one camt file for each day.
        [_, ..] if are_xml => {
            for index in statements {
                context.begin_member();
                if !decode(&mut archive.by_index(index)?, context)? {
                    return Err(io::Error::other(UNKNOWN));
                }
            }
            Ok(true)
        }
        _ => Err(io::Error::other(format!(
            "the archive holds {} files besides summaries. Unpack it and pass each statement separately",
            statements.len()
        ))),
    }
}

/// Reads the one sheet that holds a statement.
fn read_workbook(file: impl Read, context: &mut Context<'_>) -> io::Result<bool> {
    let mut is_known = false;
    for sheet in onsale_sheets::read_bookings(&onsale_units::file::read_from(file, onsale_sheets::BYTES_MAX)?)? {
        let text = workbook::to_csv(&sheet)?;
        let is_statement = decode(&mut text.as_bytes(), context)?;
        if is_statement && is_known {
            return Err(io::Error::other("the workbook has several statements. Save each sheet as a separate file"));
        }
        is_known |= is_statement;
    }
    Ok(is_known)
}

fn decode(bytes: &mut dyn Read, context: &mut Context<'_>) -> io::Result<bool> {
    let mut bytes = bytes.take(context.bytes_left);
    let is_known = read_text(&mut bytes, context);
    context.bytes_left = bytes.limit();
    if context.bytes_left == 0 {
        return Err(io::Error::other("the unpacked file is too large. Export a shorter period"));
    }
    is_known
}

fn read_text(bytes: &mut dyn Read, context: &mut Context<'_>) -> io::Result<bool> {
    let mut head = Vec::new();
    bytes.take(1 << 16).read_to_end(&mut head)?;
    // UnionPay writes GBK, and too little of it for the detector.
    let named =
        if unionpay::is_start(&String::from_utf8_lossy(&head)) { Some(GB18030) } else { context.named_encoding(&head) };
    // A download may be cut off within a character, so the head never counts as the whole text.
    let Choice { encoding, is_legacy } = encoding::choose(&head, false, named)?;
    let (start, ..) = encoding.decode(&head);
    let text =
        DecodeReaderBytesBuilder::new().encoding(Some(encoding)).bom_override(true).build(head.as_slice().chain(bytes));
    let mut text = BufReader::new(text);
    if start.trim_start().starts_with('<') {
        return camt::read(&mut text, context);
    }
    let is_known = unionpay::read(&start, &mut text, context)? || formats::read(&start, &mut text, context)?;
    // Staff read the payers' names and messages in a bank's table.
    if is_legacy
        && context.reading.mapping.is_some()
        && let Some(cell) = start.split([',', ';', '\t', '|', '"', '\r', '\n']).find(|it| !it.is_ascii())
    {
        context.reading.notes.push(onsale_units::message!("import.encoding", encoding.name(), cell));
    }
    Ok(is_known)
}
