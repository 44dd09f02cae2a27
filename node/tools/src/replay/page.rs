//! Renders the replay's report as one HTML page with inline charts. It has no script and loads nothing.

mod bars;
mod curves;
mod seat_map;

use onsale_domain::venue::Venue;

use super::study::Study;
use super::table::{self, column_label};

const STYLE: &str = include_str!("page/style.css");

pub fn write(study: &Study, venue: &Venue) -> String {
    let event = escape(&study.event);
    let opened = study.opened_at.iter().map(|at| format!("opened {at}"));
    let about = [study.venue.clone(), format!("event {}", study.event_id)];
    let about = about
        .into_iter()
        .chain(opened)
        .filter(|part| !part.is_empty());
    let about = escape(&about.collect::<Vec<_>>().join(" · "));
    let heading = match study.scenarios.len() {
        1 => "replay",
        _ => "what if?",
    };
    let span_ms = curves::span_ms(study);
    format!(
        "<!doctype html>\n<html lang=\"en\"><meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n\
         <title>{event}: {heading}</title>\n<style>\n{STYLE}</style>\n<main>\n\
         <h1>{event}: {heading}</h1>\n<p class=\"about\">{about}</p>\n\
         <div class=\"cards\">{}</div>\n{}\n{}\n{}\n<h2>All results</h2>\n{}\n\
         <h2>Checks</h2>\n{}\n<h2>Assumptions</h2>\n{}\n</main></html>\n",
        cards(study),
        curves::draw(study, span_ms),
        seat_map::draw(study, venue),
        bars::draw(study),
        side_by_side(study),
        list(&study.checks),
        list(&study.assumptions),
    )
}

fn cards(study: &Study) -> String {
    let cards = study.scenarios.iter().enumerate().map(|(number, scenario)| {
        let (headline, rest) = scenario.summary.split_at(scenario.summary.len().min(1));
        format!(
            "<section class=\"card n{number}\"><h3>{}</h3><p class=\"headline\">{}</p>{}</section>\n",
            label_html(study, number),
            no_wrap(&escape(&headline.concat())),
            list(rest)
        )
    });
    cards.collect()
}

/// Returns a scenario's badge, in its colour.
fn badge(number: usize) -> String {
    format!("<b class=\"badge n{number}\">{}</b>", column_label(number))
}

fn label_html(study: &Study, number: usize) -> String {
    format!(
        "{} {}",
        badge(number),
        escape(&study.scenarios[number].title)
    )
}

fn side_by_side(study: &Study) -> String {
    let scenarios = study.scenarios.iter().enumerate();
    let heads = scenarios.map(|(number, scenario)| {
        format!("<th>{}<br>{}</th>", badge(number), escape(&scenario.set))
    });
    let rows = table::rows(study).into_iter().map(|row| {
        let class = match (row.is_indented, row.cells.is_empty()) {
            (true, _) => "part",
            (_, true) => "channel",
            _ => "whole",
        };
        let cells = row.cells.iter().map(|cell| {
            let class = if *cell == row.cells[0] {
                ""
            } else {
                " class=\"other\""
            };
            format!("<td{class}>{}</td>", escape(cell))
        });
        let (label, cells) = (escape(&row.label), cells.collect::<String>());
        format!("<tr class=\"{class}\"><th scope=\"row\">{label}</th>{cells}</tr>\n")
    });
    let (heads, rows) = (heads.collect::<String>(), rows.collect::<String>());
    format!("<div class=\"wide\"><table><tr><td></td>{heads}</tr>\n{rows}</table></div>")
}

fn list(sentences: &[String]) -> String {
    let items = sentences
        .iter()
        .map(|it| format!("<li>{}</li>", no_wrap(&escape(it))));
    format!("<ul>{}</ul>", items.collect::<String>())
}

/// Keeps each number on the same line as the word that follows it.
fn no_wrap(text: &str) -> String {
    let words = text
        .split_inclusive(' ')
        .map(|word| match word.strip_suffix(' ') {
            Some(number) if number.ends_with(|last: char| last.is_ascii_digit()) => {
                format!("{number}&nbsp;")
            }
            _ => word.to_owned(),
        });
    words.collect()
}

fn escape(text: &str) -> String {
    maud::Render::render(text).into_string()
}
