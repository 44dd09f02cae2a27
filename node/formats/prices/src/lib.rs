//! Price lists as organisers write them, in TOML: read as a whole, each fault with its line and column, and explained
//! ticket by ticket. The arithmetic is that of `domain::price`. Reads no files and knows no event.
//!
//! **Amounts are written as people do**: `65`, `"65.00"`, `"65,00 €"`, `"1.234,50"`. What could be read in two ways is
//! refused. They are whole minor units from then on, never floating point.

mod amount;
mod change;
mod currency;
pub mod dates;
mod describe;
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
pub use change::{Change, Unchanged};
pub use currency::Currency;
pub use describe::show_percent;
pub use fields::lower;
pub use list::{Event, PriceList, Unmatched};
pub use quote::{Ask, Asked, NoPrice, Preview, Quote, Quoted, Skipped, said};
pub use redact::{is_redacted, redact};
pub use section::Section;

/// Longest file that is read.
pub const BYTES_MAX: usize = 1 << 20;

/// Reads a moment as Unix milliseconds; `None` if it is none.
pub type Moment = fn(&str) -> Option<i64>;

/// One thing that is wrong in a file, both counted from 1.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    pub line: usize,
    pub column: usize,
    pub what: String,
}

/// All that is wrong in a file, from its beginning to its end.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", told(.0))]
pub struct Faults(pub Vec<Fault>);

/// Most faults that a person is told at once.
const TOLD_MAX: usize = 50;

fn told(faults: &[Fault]) -> String {
    let lines = faults.iter().take(TOLD_MAX).map(|fault| {
        let Fault { line, column, what } = fault;
        format!("line {line}, column {column}: {what}")
    });
    let mut lines: Vec<String> = lines.collect();
    match faults.len().saturating_sub(TOLD_MAX) {
        0 => {}
        more => lines.push(format!("and {more} more")),
    }
    lines.join("\n")
}

impl PriceList {
    /// Reads a price list, or tells all that is wrong with it.
    pub fn read(text: &str, moment: Moment) -> Result<PriceList, Faults> {
        read::read(text, fields::Reader::new(text, moment))
    }

    /// Works like `read`, but also refuses likely mistakes. It is for forms.
    #[doc(hidden)]
    pub fn read_strictly(text: &str, moment: Moment) -> Result<PriceList, Faults> {
        read::read(text, fields::Reader::strict(text, moment))
    }

    /// Reads the source of a list that a sale already has. What an earlier release accepted keeps its meaning.
    pub fn read_stored(text: &str, moment: Moment) -> Result<PriceList, Faults> {
        read::read(text, fields::Reader::stored(text, moment))
    }
}
