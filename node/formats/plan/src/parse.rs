//! Parses JSON into a `Plan` in one pass, with bounded memory. Every error has its location in the file, and unknown
//! fields are skipped with a warning. Checks that involve several fields are in `convert`.

mod context;
mod envelope;
mod fields;
mod object;

use onsale_units::file::{self, NotText};

use super::error::{PlanError, invalid};
use super::model::{Plan, Size, Zone};
use super::report::Warnings;
use context::Context;
use object::ObjectSeed;
pub(super) use object::TEXT_CHARS_MAX;
use serde::de::DeserializeSeed as _;

/// Error messages are truncated to this length, because they may quote the file.
const MESSAGE_CHARS_MAX: usize = 200;

pub(super) fn parse(bytes: &[u8], seats_max: u32) -> Result<(Plan, Warnings), PlanError> {
    if bytes.len() > super::BYTES_MAX {
        return Err(PlanError::TooLong { bytes: bytes.len(), max: super::BYTES_MAX });
    }
    let text = file::decode(bytes).map_err(not_text)?;
    check_format(&text)?;
    let bytes = text.as_bytes();
    let error = match parse_json(bytes, seats_max) {
        Err(error @ PlanError::Malformed { .. }) => error,
        result => return result,
    };
    // The plan may be wrapped in another JSON document. If so, report errors at their position in that file.
    if let Some(plan) = envelope::extract(bytes)? {
        return parse_json(plan.text.as_bytes(), seats_max).map_err(|error| plan.relocate(error));
    }
    Err(with_likely_cause(error, bytes))
}

/// Refuses a table, a sketch or other TOML, and says which formats are accepted.
pub(super) fn check_format(text: &str) -> Result<(), PlanError> {
    let head = format!("{text:.4096}");
    let head = head.trim_start();
    let text_format = if head.contains("[[section") && !head.starts_with('{') {
        Some("a sketch, which must first be converted with POST /v1/plans/convert")
    } else if head.starts_with(['{', '[', '<']) || head.starts_with("\"{") || head.contains("\":") {
        // This looks like JSON or markup, for which the JSON parser gives a better error.
        None
    } else if head.contains('=') && !head.starts_with("sep=") {
        // `sep=` is excluded because it is Excel's first line of a CSV file.
        Some("TOML without a [[section]] header")
    } else {
        head.contains([',', ';', '\t']).then_some("a table (CSV)")
    };
    text_format.map_or(Ok(()), |format| Err(wrong_format(format)))
}

pub(super) fn not_text(cause: NotText) -> PlanError {
    match cause {
        NotText::Binary { format } => wrong_format(format),
        NotText::ZeroByte { .. } | NotText::Malformed { .. } => invalid("plan", cause.to_string()),
    }
}

fn wrong_format(format: &str) -> PlanError {
    let reason = format!(
        "the file is {format}. A seating plan is either JSON from the seats.pretix.eu editor, or is converted from a \
         sketch in TOML or a seat list with the columns section, row and seat: see docs/reference/seating-plans.md"
    );
    invalid("plan", reason)
}

/// Replaces the parser's message if the file is empty or is markup.
fn with_likely_cause(mut error: PlanError, bytes: &[u8]) -> PlanError {
    let cause = match bytes.trim_ascii() {
        [] => onsale_units::message!("import.empty"),
        [b'<', ..] => "the file is HTML, SVG or XML, but a seating plan must be JSON".into(),
        _ => return error,
    };
    if let PlanError::Malformed { what, .. } = &mut error {
        *what = cause.into_text();
    }
    error
}

fn parse_json(bytes: &[u8], seats_max: u32) -> Result<(Plan, Warnings), PlanError> {
    let cx = Context::new(seats_max);
    // serde_json rejects numbers beyond `f64`, and nesting deeper than 128 levels, even in skipped values.
    let mut json = serde_json::Deserializer::from_slice(bytes);
    let mut plan = ObjectSeed::<Plan>::new(&cx)
        .deserialize(&mut json)
        .and_then(|plan| json.end().map(|()| plan))
        .map_err(|error| to_plan_error(error, &cx))?;
    if plan.size == Size::default() {
        plan.size = extent(&plan);
    }
    Ok((plan, cx.into_warnings()))
}

/// Returns a size that covers all seats and areas, for a plan that states none.
fn extent(plan: &Plan) -> Size {
    const MARGIN: f64 = 20.0;
    let mut size = Size::default();
    for point in plan.zones.iter().flat_map(Zone::points) {
        size.width = (point.x + MARGIN).clamp(size.width, object::COORDINATE_MAX);
        size.height = (point.y + MARGIN).clamp(size.height, object::COORDINATE_MAX);
    }
    size
}

fn to_plan_error(error: serde_json::Error, cx: &Context) -> PlanError {
    if let Some(exceeded) = cx.take_error() {
        return exceeded;
    }
    let (line, column) = (error.line(), error.column());
    let text = error.to_string();
    let mut message = text.strip_suffix(&format!(" at line {line} column {column}")).unwrap_or(&text).to_owned();
    if let Some((end, _)) = message.char_indices().nth(MESSAGE_CHARS_MAX) {
        message.truncate(end);
        message.push('…');
    }
    PlanError::Malformed { place: cx.path(), what: message, line, column }
}

#[cfg(test)]
mod tests;
