//! Seats in tables: what a command did to them, which are blocked, and how a plan names and numbers them.

use onsale_api::requests::Span;
use onsale_api::responses::{Applied, Blocked, Layout, Place, Seat};

use super::{counted, numbers, with};

pub fn applied(applied: &Applied, outcome: &str) -> String {
    let Applied {
        event_id,
        seats,
        places,
        ..
    } = applied;
    let seats = match (seats, names(places)) {
        (0, _) => String::new(),
        (seats, names) if names.is_empty() => format!(", {}", counted(seats, "seat")),
        (seats, names) => format!(", {}: {names}", counted(seats, "seat")),
    };
    format!("event {event_id}: {outcome}{seats}")
}

pub fn blocked(blocked: &Blocked) -> String {
    let mut table = with(&["reason", "count", "seats"]);
    for kept in &blocked.purposes {
        // A node of an older version tells numbers only.
        let which = match kept.places.is_empty() {
            true => kept
                .spans
                .iter()
                .map(span_text)
                .collect::<Vec<_>>()
                .join(", "),
            false => all(&kept.places).join(", "),
        };
        table.add_row([kept.purpose.clone(), kept.seats.to_string(), which]);
    }
    if blocked.without_purpose > 0 {
        table.add_row([String::new(), blocked.without_purpose.to_string()]);
    }
    numbers(&mut table, &[1]);
    format!("{table}\n{} blocked.", counted(blocked.seats, "seat"))
}

/// Names that a line has room for.
const NAMES_MAX: usize = 12;

fn names(places: &[Place]) -> String {
    let names = all(places);
    match names.get(..NAMES_MAX) {
        Some(first) if names.len() > NAMES_MAX => first.join(", ") + " and more",
        _ => names.join(", "),
    }
}

fn all(places: &[Place]) -> Vec<&str> {
    places.iter().map(|place| &*place.name).collect()
}

/// Names the seats of an order or a hold.
pub fn which(places: &[Place]) -> String {
    match places {
        [] => String::new(),
        places => format!("\nseats: {}", names(places)),
    }
}

/// The rows of a plan, as `onsale ctl events block` takes them.
pub fn layout(layout: &Layout) -> String {
    let mut table = with(&["row", "seats", "first", "last", "numbers"]);
    for (number, section) in layout.sections.iter().enumerate() {
        let mut first = 0;
        for row in &section.rows {
            let (from, to) = (row.seats.first(), row.seats.last());
            let printed = |seat: Option<&Seat>| seat.map(|seat| seat.number.clone());
            let count = row.seats.len() as u32;
            let span = Span {
                section: number as u16,
                seat: first,
                count,
            };
            table.add_row([
                format!("{}/{}", section.name, row.label),
                count.to_string(),
                printed(from).unwrap_or_default(),
                printed(to).unwrap_or_default(),
                span_text(&span),
            ]);
            first += count;
        }
        if section.rows.is_empty() {
            table.add_row([
                section.name.clone(),
                format!("{} standing", section.capacity),
            ]);
        }
    }
    numbers(&mut table, &[1]);
    table.to_string()
}

/// As `onsale ctl events unblock` takes it.
fn span_text(span: &Span) -> String {
    let Span {
        section,
        seat,
        count,
    } = span;
    match count {
        1 => format!("{section}:{seat}"),
        count => format!("{section}:{seat}-{}", seat + count - 1),
    }
}
