//! Renders the replay's report as one HTML page with inline charts. It has no script and loads nothing.

mod bars;
mod curves;
mod seat_map;

use maud::{DOCTYPE, Markup, PreEscaped, html};
use onsale_core::venue::Venue;

use super::study::Study;
use super::table::{self, column_label};

const STYLE: &str = include_str!("page/style.css");

pub fn write(study: &Study, venue: &Venue) -> String {
    let opened = study.opened_at.iter().map(|at| format!("opened {at}"));
    let about = [study.venue.clone(), format!("event {}", study.event_id)];
    let about = about.into_iter().chain(opened).filter(|part| !part.is_empty());
    let about = about.collect::<Vec<_>>().join(" · ");
    let heading = match study.scenarios.len() {
        1 => "replay",
        _ => "what if?",
    };
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            meta charset="utf-8";
            meta name="viewport" content="width=device-width, initial-scale=1";
            meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'";
            title { (study.event) ": " (heading) }
            style { (PreEscaped(STYLE)) }
            main {
                h1 { (study.event) ": " (heading) }
                p.about { (about) }
                (cards(study))
                (curves::draw(study, curves::span_ms(study)))
                (seat_map::draw(study, venue))
                (bars::draw(study))
                h2 { "All results" }
                (side_by_side(study))
                h2 { "Checks" }
                (list(&study.checks))
                h2 { "Assumptions" }
                (list(&study.assumptions))
            }
        }
    };
    page.into_string()
}

fn cards(study: &Study) -> Markup {
    html! {
        div.cards {
            @for (number, scenario) in study.scenarios.iter().enumerate() {
                @let (headline, rest) = scenario.summary.split_at(scenario.summary.len().min(1));
                section class={ "card n" (number) } {
                    h3 { (label(study, number)) }
                    p.headline { (no_wrap(&headline.concat())) }
                    (list(rest))
                }
            }
        }
    }
}

/// Returns a scenario's badge, in its colour.
fn badge(number: usize) -> Markup {
    html! { b class={ "badge n" (number) } { (column_label(number)) } }
}

fn label(study: &Study, number: usize) -> Markup {
    html! { (badge(number)) " " (study.scenarios[number].title) }
}

fn side_by_side(study: &Study) -> Markup {
    html! {
        div.wide { table {
            tr {
                td {}
                @for (number, scenario) in study.scenarios.iter().enumerate() {
                    th { (badge(number)) br; (scenario.set) }
                }
            }
            @for row in table::rows(study) {
                @let class = match (row.is_indented, row.cells.is_empty()) {
                    (true, _) => "part",
                    (_, true) => "channel",
                    _ => "whole",
                };
                tr class=(class) {
                    th scope="row" { (row.label) }
                    @for cell in &row.cells { td class=[(*cell != row.cells[0]).then_some("other")] { (cell) } }
                }
            }
        } }
    }
}

fn list(sentences: &[String]) -> Markup {
    html! { ul { @for sentence in sentences { li { (no_wrap(sentence)) } } } }
}

/// Formats a coordinate of a chart.
fn rounded(value: f64) -> String {
    format!("{value:.1}")
}

/// Keeps each number on the same line as the word that follows it.
fn no_wrap(text: &str) -> String {
    let words = text.split_inclusive(' ').map(|word| match word.strip_suffix(' ') {
        Some(number) if number.ends_with(|last: char| last.is_ascii_digit()) => {
            format!("{number}\u{a0}")
        }
        _ => word.to_owned(),
    });
    words.collect()
}
