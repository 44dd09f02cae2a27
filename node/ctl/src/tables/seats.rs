//! Renders the seats that a command affected, an event's blocked seats, and the rows of a seating plan.

use onsale_api::requests::Span;
use onsale_api::responses::{Applied, Blocked, Place};
use onsale_api::revision::EventLayout;
use onsale_api::sets::set_of;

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
        let seats = all_names(&group.places).join(", ");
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
    if names.len() > NAMES_MAX { names[..NAMES_MAX].join(", ") + " and more" } else { names.join(", ") }
}

fn all_names(places: &[Place]) -> Vec<&str> {
    places.iter().map(|place| &*place.name).collect()
}

pub(crate) fn seat_list(places: &[Place]) -> String {
    if places.is_empty() { String::new() } else { format!("\nseats: {}", names(places)) }
}

/// Lists the rows of a plan, with the names and numbers that `onsale ctl events block` accepts. Retired seats are left
/// out, so a row may take several lines.
pub fn layout(plan: &EventLayout) -> String {
    let mut table = new_table(&["row", "seats", "first", "last", "numbers"]);
    let retired = set_of(plan.retired_seats.iter().copied());
    for (number, section) in (0_u32..).zip(&plan.layout.sections) {
        let mut indices = 0_u32..;
        for row in &section.rows {
            let seats = Vec::from_iter(row.seats.iter().zip(&mut indices));
            for run in seats.split(|(_, index)| retired.contains(&[number, *index])) {
                let Some(((first, index), (last, _))) = run.first().zip(run.last()) else {
                    continue;
                };
                let span = Span { section: number as u16, seat: *index, count: run.len() as u32 };
                table.add_row([
                    format!("{}/{}", section.name, row.label),
                    span.count.to_string(),
                    first.number.clone(),
                    last.number.clone(),
                    span_text(&span),
                ]);
            }
        }
        if section.rows.is_empty() && !plan.retired_sections.contains(&number) {
            table.add_row([section.name.clone(), format!("{} standing", section.capacity)]);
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn retired_seats_and_sections_are_left_out() {
        let seats =
            ["1", "2", "3"].map(|number| json!({ "guid": "", "number": number, "x": 0, "y": 0, "category": 0 }));
        let rows = ["A", "B"].map(|label| json!({ "label": label, "seats": seats }));
        let plan = json!({
            "event_id": 1, "name": "", "width": 0, "height": 0, "categories": [],
            "sections": [
                { "name": "Box", "capacity": 0, "category": 0, "rows": rows },
                { "name": "Pit", "capacity": 0, "category": 0 },
            ],
            "retired_seats": [[0, 0], [0, 1], [0, 2], [0, 4]], "retired_sections": [1],
        });
        let table = super::layout(&serde_json::from_value(plan).unwrap());
        let cells = Vec::from_iter(table.split_whitespace().skip(5));
        assert_eq!(cells.join(" "), "Box/B 1 1 1 0:3 Box/B 1 3 3 0:5");
    }
}
