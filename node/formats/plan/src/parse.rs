//! JSON text to `Plan`, in one pass with bounded memory. Every fault carries its place in the file;
//! what the format does not know is skipped and warned about. Called by `plan::read` alone; what
//! the fields mean together is for `convert`.

mod envelope;
mod fields;
mod object;
mod place;

use super::encoding;
use super::fault::PlanFault;
use super::model::{Plan, Size};
use super::report::Warnings;
use object::ObjectSeed;
pub(super) use object::TEXT_CHARS_MAX;
use place::Place;
use serde::de::DeserializeSeed as _;

/// Longest explanation of what is wrong: it may quote the file.
const WHAT_CHARS_MAX: usize = 200;

pub(super) fn parse(bytes: &[u8], seats_max: u32) -> Result<(Plan, Warnings), PlanFault> {
    if bytes.len() > super::BYTES_MAX {
        return Err(PlanFault::TooLong {
            bytes: bytes.len(),
            max: super::BYTES_MAX,
        });
    }
    check_format(bytes)?;
    let bytes = &*encoding::utf8(bytes);
    let fault = match read(bytes, seats_max) {
        Err(fault @ PlanFault::Malformed { .. }) => fault,
        read => return read,
    };
    if let Some(plan) = envelope::open(bytes)? {
        let read = read(plan.text.as_bytes(), seats_max);
        return read.map_err(|fault| plan.in_file(fault));
    }
    Err(explained(fault, bytes))
}

/// Refuses a spreadsheet, an image or the like, and says which formats are accepted.
pub(super) fn check_format(bytes: &[u8]) -> Result<(), PlanFault> {
    let head = encoding::utf8(&bytes[..bytes.len().min(4_096)]);
    let head = String::from_utf8_lossy(&head);
    let head = head.trim_start();
    let text_format = if head.contains("[[section") && !head.starts_with('{') {
        Some("a sketch, which must first be converted with POST /v1/plans/convert")
    } else if head.starts_with(['{', '[', '<']) || head.starts_with("\"{") || head.contains("\":") {
        None
    } else if head.contains('=') && !head.starts_with("sep=") {
        Some("TOML without a [[section]] header")
    } else {
        head.contains([',', ';', '\t']).then_some("a table (CSV)")
    };
    match encoding::binary_format(bytes).or(text_format) {
        None => Ok(()),
        Some(format) => Err(PlanFault::Invalid {
            place: "plan".into(),
            what: format!(
                "the file is {format}. A seating plan is either JSON from the seats.pretix.eu editor, or is \
                 converted from a sketch in TOML or a seat list with the columns section, row and seat: \
                 see docs/reference/seating-plans.md"
            ),
        }),
    }
}

/// A fault with its cause, where somebody took another file for a plan or saved one in another encoding.
fn explained(mut fault: PlanFault, bytes: &[u8]) -> PlanFault {
    let cause = match bytes.trim_ascii() {
        [] => units::message!("import.empty"),
        [b'<', ..] => "the file is HTML, SVG or XML, but a seating plan must be JSON",
        _ if std::str::from_utf8(bytes).is_err() => {
            "the text is neither UTF-8 nor UTF-16: save it as UTF-8"
        }
        _ => return fault,
    };
    if let PlanFault::Malformed { what, .. } = &mut fault {
        *what = cause.into();
    }
    fault
}

fn read(bytes: &[u8], seats_max: u32) -> Result<(Plan, Warnings), PlanFault> {
    let place = Place::new(seats_max);
    // It refuses nesting deeper than 128, also in what is skipped, and numbers beyond f64.
    let mut json = serde_json::Deserializer::from_slice(bytes);
    let mut plan = ObjectSeed::<Plan>::new(&place)
        .deserialize(&mut json)
        .and_then(|plan| json.end().map(|()| plan))
        .map_err(|error| explain(error, &place))?;
    if plan.size == Size::default() {
        plan.size = extent(&plan);
    }
    Ok((plan, place.into_warnings()))
}

/// Returns a size that covers all seats and areas, for a plan that states none.
fn extent(plan: &Plan) -> Size {
    const MARGIN: f64 = 20.0;
    let mut size = Size::default();
    for zone in &plan.zones {
        let seats = zone.rows.iter().flat_map(|row| {
            row.seats
                .iter()
                .map(|seat| row.position.plus(seat.position))
        });
        for point in seats.chain(zone.areas.iter().flat_map(|area| area.outline())) {
            let point = zone.position.plus(point);
            size.width = (point.x + MARGIN).clamp(size.width, object::COORDINATE_MAX);
            size.height = (point.y + MARGIN).clamp(size.height, object::COORDINATE_MAX);
        }
    }
    size
}

fn explain(error: serde_json::Error, place: &Place) -> PlanFault {
    if let Some(fault) = place.take_fault() {
        return fault;
    }
    let (line, column) = (error.line(), error.column());
    let text = error.to_string();
    let mut what = match text.strip_suffix(&format!(" at line {line} column {column}")) {
        Some(what) => what.to_owned(),
        None => text,
    };
    if let Some((end, _)) = what.char_indices().nth(WHAT_CHARS_MAX) {
        what.truncate(end);
        what.push('…');
    }
    PlanFault::Malformed {
        place: place.text(),
        what,
        line,
        column,
    }
}

#[cfg(test)]
mod tests;
