//! Parses price lists and event policies from TOML, and explains a quote ticket by ticket. All errors in a file are
//! reported together, with line and column. The crate does no I/O, and the price calculation is in `onsale_core::price`.
//!
//! Amounts may use local formats: `65`, `"65.00"`, `"65,00 €"` or `"1.234,50"`. Ambiguous ones are rejected. After
//! parsing, amounts are integers in minor units, never floating point.

mod amount;
mod change;
mod codes;
mod currency;
pub mod dates;
mod describe;
mod empty;
mod fee;
mod fields;
mod idle;
pub mod lint;
mod list;
pub mod policy;
mod quote;
mod reach;
mod read;
mod redact;
mod rule;
mod section;
mod slot;

pub use amount::{amount, percent, signed_amount};
pub use change::{Change, ChangeError};
pub use codes::{revealing_types, without_codes};
pub use currency::Currency;
pub use describe::show_percent;
pub use empty::check_policy_conditions;
pub use fields::lowercase_non_ascii;
pub use list::{Event, PriceList, Unmatched};
use onsale_units::Message;
pub use onsale_units::slot::SlotStart;
pub use quote::{Preview, Quote, QuoteError, QuoteRequest, Quoted, Skipped, TicketRequest, skip_message};
pub use redact::{is_redacted, redact};
pub use rule::personal_code_size;
pub use section::Section;

/// The size limit of a price list.
pub const BYTES_MAX: usize = 1 << 20;

/// Parses a timestamp as Unix milliseconds, or returns `None` if it is invalid.
pub type TimeParser = fn(&str) -> Option<i64>;

/// A message (`what`) about a position in a file. Lines and columns start at 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnostic {
    pub line: usize,
    pub column: usize,
    pub what: Message,
}

/// All errors in a file, in file order.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", self.join("\n"))]
pub struct ParseErrors(pub Vec<Diagnostic>);

/// The most errors that are displayed at once.
const SHOWN_MAX: usize = 50;

impl ParseErrors {
    /// Returns the first errors, each with its position. `separator` replaces every line break.
    pub fn join(&self, separator: &str) -> Message {
        let shown = self.0.iter().take(SHOWN_MAX).map(|error| {
            let Diagnostic { line, column, what } = error.clone();
            what.prefixed(format_args!("line {line}, column {column}"))
        });
        let more = self.0.len().saturating_sub(SHOWN_MAX);
        let rest = (more > 0).then(|| format!("and {more} more").into());
        let lines = Message::join(shown.chain(rest), "\n");
        Message::quoting(lines.replace('\n', separator), lines.ids())
    }
}

impl PriceList {
    /// Parses a price list, or returns all of its errors.
    pub fn read(text: &str, parse_time: TimeParser) -> Result<PriceList, ParseErrors> {
        read::read(text, fields::Reader::new(text, parse_time))
    }

    /// Works like `read`, but also refuses likely mistakes. It is for forms.
    pub fn read_strictly(text: &str, parse_time: TimeParser) -> Result<PriceList, ParseErrors> {
        read::read(text, fields::Reader::strict(text, parse_time))
    }

    /// Parses a list that a sale has stored. Input that an earlier release accepted keeps its meaning.
    pub fn read_stored(text: &str, parse_time: TimeParser) -> Result<PriceList, ParseErrors> {
        read::read(text, fields::Reader::stored(text, parse_time))
    }
}
