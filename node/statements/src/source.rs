//! Unpacks and decodes a file, and passes the text to the reader of its format. File names decide nothing.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

use encoding_rs_io::DecodeReaderBytesBuilder;
use jiff::tz::TimeZone;
use sheets::encoding;

use crate::formats::{self, Context, camt, unionpay};
use crate::{Error, Item, Options};

const UNKNOWN: &str = "unknown format: expected a Stripe, Alipay, WeChat Pay, PayPal or sandbox statement with \
     its header line, a UnionPay ZM file, or camt.053";

/// Reads one statement as a stream and passes each finding to `emit`.
///
/// Fails if the file as a whole cannot be read. A broken row is an [`Item`], and reading goes on.
pub fn read(path: &Path, options: &Options, mut emit: impl FnMut(Item)) -> Result<(), Error> {
    let zone = match &options.time_zone {
        Some(name) => TimeZone::get(name).map_err(|_| {
            Error::Options(format!("{name:?} is not a time zone like Europe/Berlin"))
        })?,
        None => TimeZone::UTC,
    };
    let mut context = Context {
        zone,
        options,
        emit: &mut emit,
        line: 0,
        has_broken_rows: false,
    };
    unpack(path, &mut context).map_err(|cause| Error::Statement {
        file: path.into(),
        cause,
    })
}

fn unpack(path: &Path, context: &mut Context<'_>) -> io::Result<()> {
    let mut file = BufReader::new(File::open(path)?);
    match file.fill_buf()? {
        [] => Err(io::Error::other("the file is empty")),
        [0x1f, 0x8b, ..] => decode(&mut flate2::bufread::MultiGzDecoder::new(file), context),
        [b'P', b'K', 3, 4, ..] => unzip(file, context),
        _ => decode(&mut file, context),
    }
}

fn unzip(file: BufReader<File>, context: &mut Context<'_>) -> io::Result<()> {
    let mut archive = zip::ZipArchive::new(file)?;
    if archive.index_for_name("xl/workbook.xml").is_some() {
        return Err(io::Error::other(
            "this is an Excel workbook: use the provider's file, or save it as CSV",
        ));
    }
    let mut statements = Vec::new();
    let mut of_unionpay = Vec::new();
    for index in 0..archive.len() {
        let member = archive.by_index(index)?;
        let (name, ..) = encoding(member.name_raw()).decode(member.name_raw());
        if name.contains("INN") && name.contains("ZM_") && !name.contains("__MACOSX") {
            of_unionpay.push(index);
        }
        // Alipay's summary (汇总) repeats the totals of the details.
        if member.is_file()
            && !["汇总", "__MACOSX", ".DS_Store"]
                .iter()
                .any(|word| name.contains(word))
        {
            statements.push(index);
        }
    }
    // UnionPay packs summaries and lists of corrections beside its transactions.
    if !of_unionpay.is_empty() {
        statements = of_unionpay;
    }
    match statements[..] {
        [index] => decode(&mut archive.by_index(index)?, context),
        _ => Err(io::Error::other(format!(
            "the archive holds {} files besides summaries. Unpack it and pass each \
             statement separately",
            statements.len()
        ))),
    }
}

fn decode(bytes: &mut dyn Read, context: &mut Context<'_>) -> io::Result<()> {
    let mut head = Vec::new();
    bytes.take(1 << 16).read_to_end(&mut head)?;
    let encoding = encoding(&head);
    let (start, ..) = encoding.decode(&head);
    let text = DecodeReaderBytesBuilder::new()
        .encoding(Some(encoding))
        .bom_override(true)
        .build(head.as_slice().chain(bytes));
    let mut text = BufReader::new(text);
    let is_known = if start.trim_start().starts_with('<') {
        camt::read(&mut text, context)?
    } else {
        unionpay::read(&start, &mut text, context)? || formats::read(&start, &mut text, context)?
    };
    if is_known {
        Ok(())
    } else {
        Err(io::Error::other(UNKNOWN))
    }
}
