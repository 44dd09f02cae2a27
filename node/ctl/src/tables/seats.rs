//! Renders the seats that a command affected, an event's blocked seats, and the rows of a seating plan.

use onsale_api::requests::Span;
use onsale_api::responses::{Applied, Blocked, Layout, Place, Seat};

use super::{align_right, new_table, pluralise};

pub fn applied(applied: &Applied, outcome: &str) -> String {
    let event_id = applied.event_id;
    let seats = match (applied.seats, names(&applied.places)) {
        (0, _) => String::new(),
        (seats, names) if names.is_empty() => format!(", {}", pluralise(seats, "seat")),
        (seats, names) => format!(", {}: {names}", pluralise(seats, "seat")),
    };
    format!("event {event_id}: {outcome}{seats}")
}

pub fn blocked(blocked: &Blocked) -> String {
    let mut table = new_table(&["reason", "count", "seats"]);
    for group in &blocked.purposes {
        // A node of an earlier release reports only seat numbers.
        let seats = if group.places.is_empty() {
            Vec::from_iter(group.spans.iter().map(span_text)).join(", ")
        } else {
            all_names(&group.places).join(", ")
        };
        table.add_row([group.purpose.clone(), group.seats.to_string(), seats]);
    }
    if blocked.without_purpose > 0 {
        table.add_row([String::new(), blocked.without_purpose.to_string()]);
    }
    align_right(&mut table, &[1]);
    format!("{table}\n{} blocked.", pluralise(blocked.seats, "seat"))
}

/// The maximum number of seat names on one line.
const NAMES_MAX: usize = 12;

fn names(places: &[Place]) -> String {
    let names = all_names(places);
    match names.get(..NAMES_MAX) {
        Some(first) if names.len() > NAMES_MAX => first.join(", ") + " and more",
        _ => names.join(", "),
    }
}

fn all_names(places: &[Place]) -> Vec<&str> {
    places.iter().map(|place| &*place.name).collect()
}

/// Names the seats of an order or a hold.
pub fn seat_list(places: &[Place]) -> String {
    match places {
        [] => String::new(),
        places => format!("\nseats: {}", names(places)),
    }
}

/// Lists the rows of a plan, with the names and numbers that `onsale ctl events block` accepts.
pub fn layout(layout: &Layout) -> String {
    let mut table = new_table(&["row", "seats", "first", "last", "numbers"]);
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
    align_right(&mut table, &[1]);
    table.to_string()
}

/// Formats a range of seats in the syntax of `onsale ctl events unblock`.
fn span_text(span: &Span) -> String {
    let Span { section, seat, .. } = span;
    match span.count {
        1 => format!("{section}:{seat}"),
        count => format!("{section}:{seat}-{}", seat + count - 1),
    }
}
