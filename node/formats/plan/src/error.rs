//! Errors from importing a plan. Where possible, an error has the path of the offending field.

use onsale_units::Message;

use super::report::Duplicate;

#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum PlanError {
    #[error("the file has {bytes} bytes, but the limit is {max}")]
    TooLong { bytes: usize, max: usize },
    /// Not JSON, or JSON of the wrong shape.
    #[error("{place}: {what} (line {line}, column {column})")]
    Malformed {
        /// The JSON path, such as `zones[2].rows[5].seats[3].category`. The root is `plan`.
        place: String,
        what: String,
        line: usize,
        column: usize,
    },
    #[error("{place}: more than {max} {what}")]
    TooMany { place: String, what: &'static str, max: u32 },
    /// The JSON has the right shape, but a value is not acceptable.
    #[error("{place}: {what}")]
    Invalid { place: String, what: Message },
    #[error(
        "{seats} seats share {ids} ids, but each seat needs its own: {}. Import with the \
         dedupe option to give them unique ids",
        name_duplicates(.ids, .sample)
    )]
    Duplicates {
        /// The number of IDs (`seat_guid` or `uuid`) that more than one seat has.
        ids: u32,
        seats: u32,
        /// The first duplicates, in file order.
        sample: Vec<Duplicate>,
    },
    #[error("the plan has neither seats nor standing areas")]
    Empty,
}

pub(crate) fn invalid(path: impl Into<String>, reason: impl Into<Message>) -> PlanError {
    PlanError::Invalid { place: path.into(), what: reason.into() }
}

impl From<PlanError> for Message {
    fn from(error: PlanError) -> Message {
        match error {
            PlanError::Invalid { place, what } => what.prefixed(place),
            other => other.to_string().into(),
        }
    }
}

/// Keeps the message short enough for a terminal. `ctl plan check --dedupe` lists the remaining duplicates.
const SHOWN_MAX: usize = 20;

fn name_duplicates(ids: &u32, sample: &[Duplicate]) -> String {
    let examples: Vec<String> = sample.iter().take(SHOWN_MAX).map(Duplicate::to_string).collect();
    match (*ids as usize).saturating_sub(examples.len()) {
        0 => examples.join("; "),
        omitted => format!("{}; and {omitted} more", examples.join("; ")),
    }
}

/// Describes a TOML error. It quotes the start of the line, because the parser's message may not name the key.
pub fn toml_error(text: &str, error: &toml::de::Error) -> String {
    let start = error.span().map_or(0, |span| span.start);
    let line = text.get(..start).unwrap_or_default().split('\n').count();
    let source = text.lines().nth(line - 1).unwrap_or_default().trim();
    format!("line {line} (`{source:.120}`): {:.400}", error.message())
}
