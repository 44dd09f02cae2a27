//! Writes to the terminal. Output includes text that other people typed, so control characters are neutralised here.

use std::io::{self, Write as _};

use onsale_units::text::{safe_json, safe_lines};

/// Shadows the standard macro in this crate, so that no warning can bypass the filter.
macro_rules! eprintln {
    ($($argument:tt)+) => {
        std::eprintln!("{}", onsale_units::text::safe_lines(&format!($($argument)+)))
    };
}

/// Prints text or JSON on standard output. A closed pipe, as after `| head`, is not an error.
pub(crate) fn print(text: &str, is_json: bool) -> anyhow::Result<()> {
    let text = if is_json { safe_json(text) } else { safe_lines(text) };
    match writeln!(io::stdout(), "{text}") {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => Ok(result?),
    }
}

pub(crate) fn warn(warnings: &[impl std::fmt::Display]) {
    for warning in warnings {
        eprintln!("warning: {warning}");
    }
}
