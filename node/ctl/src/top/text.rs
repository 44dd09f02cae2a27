//! Draws the dashboard as plain text: first problems, then nodes, then events.

use std::time::UNIX_EPOCH;

use onsale_api::responses::SeatCounts;
use onsale_api::text::time_text;

use super::dashboard::{Dashboard, EventRow, NodeRow};
use crate::tables::{align_right, new_table, number};

const BAR_CELLS: u64 = 12;
const NAME_CHARACTERS: usize = 24;
const MESSAGE_CHARACTERS: usize = 76;

pub fn draw(dashboard: &Dashboard) -> String {
    let now_s = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
    let time = time_text(now_s * 1000);
    let mut text = format!(" {} at {time}\n\n", sanitise(&dashboard.url));
    if dashboard.attention.is_empty() {
        text += " Nothing needs attention.\n";
    }
    for line in &dashboard.attention {
        text += &format!(" ! {}\n", wrap(&sanitise(line)));
    }
    text += &format!("\n{}\n\n", nodes(&dashboard.nodes));
    if dashboard.events.is_empty() {
        text += " No events.";
    } else {
        text += &events(&dashboard.events);
    }
    if dashboard.other_events > 0 {
        let others = dashboard.other_events;
        text += &format!("\n {others} more not checked. Choose events with `onsale ctl top EVENT…`");
    }
    text
}

/// Replaces control characters, so that an event's name cannot inject terminal escape sequences.
pub(crate) fn sanitise(text: &str) -> String {
    onsale_units::text::safe_line(text).into_owned()
}

/// Wraps a long message between words, because the screen truncates wide lines.
fn wrap(message: &str) -> String {
    let (mut text, mut column) = (String::new(), 0);
    for word in message.split_inclusive(' ') {
        let characters = word.chars().count();
        if column > 0 && column + characters > MESSAGE_CHARACTERS {
            text += "\n   ";
            column = 0;
        }
        text += word;
        column += characters;
    }
    text
}

fn nodes(rows: &[NodeRow]) -> String {
    let mut table = new_table(&[
        "node",
        "state",
        "leads",
        "lag",
        "calls/s",
        "rejected",
        "undecided",
        "p99 ms",
        "sync ms",
        "cpu",
        "memory",
        "disk free",
    ]);
    for row in rows {
        table.add_row([
            row.node_id.to_string(),
            row.state.replace("silent", "unreachable"),
            row.leads.to_string(),
            number(row.lag),
            cell(row.calls_per_s, rate),
            cell(row.rejected_per_s, rate),
            cell(row.undecided_per_s, rate),
            cell(row.answer_p99_s, bound_ms),
            cell(row.sync_p99_s, bound_ms),
            cell(row.cpus, |cpus| format!("{:.0}%", cpus * 100.0)),
            cell(row.resident_bytes, size),
            cell(row.disk_free_bytes, size),
        ]);
    }
    align_right(&mut table, &[0, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
    table.trim_fmt()
}

fn events(rows: &[EventRow]) -> String {
    let mut table = new_table(&[
        "event",
        "name",
        "starts at",
        "state",
        "seats",
        "sold",
        "held",
        "available",
        "orders/s",
        "waiting",
    ]);
    for row in rows {
        table.add_row([
            row.event_id.to_string(),
            sanitise(&row.name).chars().take(NAME_CHARACTERS).collect(),
            row.starts_at.clone(),
            if row.is_cancelled { "cancelled".to_owned() } else { row.phase.clone().unwrap_or_else(|| "-".to_owned()) },
            row.seats.map(bar).unwrap_or_default(),
            number(row.seats.map(|seats| seats.sold)),
            number(row.seats.map(|seats| seats.held)),
            number(row.seats.map(|seats| seats.free)),
            cell(row.orders_per_s, rate),
            number(row.waiting),
        ]);
    }
    align_right(&mut table, &[0, 5, 6, 7, 8, 9]);
    table.trim_fmt()
}

/// Shows the sold, held and free parts of what is for sale. Only a sold-out event has a full bar.
fn bar(seats: SeatCounts) -> String {
    let cells = |part: u64| {
        let for_sale = seats.sold + seats.held + seats.free;
        (part * BAR_CELLS).checked_div(for_sale).unwrap_or(0) as usize
    };
    // Round the running totals down, so that the parts always add up to `BAR_CELLS`. 50 sold, 25 held and 25 free seats
    // give 6 sold and 9 taken cells: `######+++...`.
    let (sold, taken) = (cells(seats.sold), cells(seats.sold + seats.held));
    let free = BAR_CELLS as usize - taken;
    "#".repeat(sold) + &"+".repeat(taken - sold) + &".".repeat(free)
}

fn cell(value: Option<f64>, show: fn(f64) -> String) -> String {
    value.map_or_else(|| "-".to_owned(), show)
}

fn rate(per_s: f64) -> String {
    let decimals = usize::from(per_s > 0.0 && per_s < 10.0);
    format!("{per_s:.decimals$}")
}

/// Formats a histogram bucket's upper bound in milliseconds, with at most two decimals: 0.0025 s is `<2.5`.
fn bound_ms(seconds: f64) -> String {
    if seconds.is_infinite() {
        return "off scale".to_owned();
    }
    format!("<{}", (seconds * 100_000.0).round() / 100.0)
}

fn size(bytes: f64) -> String {
    let mib = bytes / f64::from(1 << 20);
    if mib < 1024.0 { format!("{mib:.0} MiB") } else { format!("{:.1} GiB", mib / 1024.0) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_cannot_inject_escape_sequences() {
        let name = "Aïda\x1b[2J\u{9b}H\r\n";
        let text = draw(&Dashboard {
            url: String::new(),
            attention: vec![name.into()],
            nodes: Vec::new(),
            events: vec![EventRow {
                event_id: 1,
                name: name.into(),
                starts_at: String::new(),
                is_cancelled: false,
                phase: None,
                seats: None,
                orders_per_s: None,
                waiting: None,
            }],
            other_events: 0,
        });
        assert_eq!(text.matches("Aïda [2J H").count(), 2, "{text}");
        assert!(!text.contains(['\x1b', '\u{9b}', '\r']));
    }

    #[test]
    fn long_message_wraps_between_words() {
        let text = wrap(&"seven77 ".repeat(20));
        let words = text.lines().map(|line| line.split_whitespace().count());
        assert_eq!(words.collect::<Vec<_>>(), [9, 9, 2]);
    }

    #[test]
    fn a_bar_is_full_only_when_all_is_sold() {
        let bar_of = |sold, held, free| bar(SeatCounts { sold, held, free, ..SeatCounts::default() });
        assert_eq!(bar_of(50, 25, 25), "######+++...");
        assert_eq!(bar_of(9_999, 0, 1), "###########.");
        assert_eq!(bar_of(7, 0, 0), "############");
        assert_eq!(bar_of(0, 0, 0), "............");
    }
}
