//! Keeps control characters in logged values from forging lines or reaching the reader's terminal.

use std::{fmt, io};

use onsale_units::text::{safe_json, safe_line};
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::fmt::format::{DefaultFields, Writer};
use tracing_subscriber::fmt::{FormatFields, MakeWriter};

/// Formats the message and fields of a text log as one line.
pub(crate) struct SafeFields;

impl<'w> FormatFields<'w> for SafeFields {
    fn format_fields<R: RecordFields>(&self, mut writer: Writer<'w>, fields: R) -> fmt::Result {
        let mut text = String::new();
        DefaultFields::new().format_fields(Writer::new(&mut text), fields)?;
        writer.write_str(&safe_line(&text))
    }
}

/// Escapes the lines of a JSON log. The subscriber writes each line with one call.
pub struct SafeJson<W>(pub W);

impl<'w, W: MakeWriter<'w>> MakeWriter<'w> for SafeJson<W> {
    type Writer = SafeJson<W::Writer>;

    fn make_writer(&'w self) -> Self::Writer {
        SafeJson(self.0.make_writer())
    }
}

impl<W: io::Write> io::Write for SafeJson<W> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.0.write_all(safe_json(&String::from_utf8_lossy(line)).as_bytes())?;
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}
