//! Draws a bar chart for each key metric, with one bar per scenario. The pale end of a bar is the part that is assumed
//! rather than logged.

use maud::{Markup, html};

use super::rounded;
use crate::replay::formatting::{duration, format_count, money};
use crate::replay::study::Study;
use crate::replay::table::column_label;
use crate::replay::tally::Metrics;

const LEFT: f64 = 38.0;
const WIDTH: f64 = 150.0;
const ROW: usize = 26;
/// Further channels are in the table only.
const CHANNELS_MAX: usize = 6;

pub fn draw(study: &Study) -> Markup {
    if study.scenarios.len() < 2 {
        return Markup::default();
    }
    let mut charts =
        vec![chart(study, "Seats sold", format_count, |it| (it.all.seats_sold, it.all.seats_sold_assumed))];
    if let Some(code) = &study.scenarios[0].result.currency {
        let show = |amount| money(amount, code);
        charts.push(chart(study, "Revenue with fees and taxes", show, |it| {
            let all = &it.all;
            (all.money.unsigned_abs(), all.money_assumed.unsigned_abs())
        }));
    }
    charts.push(chart(study, "Holds expired", format_count, |it| (it.holds_expired, 0)));
    charts
        .push(chart(study, "Buyers turned away", format_count, |it| (it.all.turned_away, it.all.turned_away_assumed)));
    charts.push(chart(study, "Wait, median", duration, |it| (it.all.wait_median_ms.unwrap_or(0), 0)));
    charts.push(chart(study, "Wait, 90th percentile", duration, |it| (it.all.wait_p90_ms.unwrap_or(0), 0)));
    let channels = study.active_channels();
    for channel in channels.iter().filter(|_| channels.len() > 1).take(CHANNELS_MAX) {
        let title = format!("Seats sold by {}", study.channel_name(*channel));
        charts.push(chart(study, &title, format_count, |it| {
            it.channels.get(channel).map_or((0, 0), |it| (it.seats_sold, it.seats_sold_assumed))
        }));
    }
    html! {
        h2 { "Comparison" }
        p.note { "The pale end of a bar shows assumed requests, which are not in the log." }
        div.figures { @for chart in charts { (chart) } }
    }
}

/// `metric` returns a scenario's value and the assumed part of it.
fn chart(study: &Study, title: &str, show: impl Fn(u64) -> String, metric: impl Fn(&Metrics) -> (u64, u64)) -> Markup {
    let values: Vec<(u64, u64)> = study.scenarios.iter().map(|it| metric(&it.result.metrics)).collect();
    let max = values.iter().map(|(all, _)| *all).max().unwrap_or(0).max(1);
    let length = |value: u64| WIDTH * value as f64 / max as f64;
    html! {
        figure {
            figcaption { (title) }
            svg viewBox={ "0 0 325 " (values.len() * ROW) } role="img" aria-label=(title) {
                @for (number, &(all, assumed)) in values.iter().enumerate() {
                    @let (y, logged) = (number * ROW + 3, length(all - assumed));
                    text y=(y) dy="14" { (column_label(number)) }
                    rect class={ "bar n" (number) } x=(LEFT) y=(y) width=(rounded(logged)) height="19" {}
                    rect class={ "bar assumed n" (number) } x=(rounded(LEFT + logged)) y=(y)
                        width=(rounded(length(assumed))) height="19" {}
                    text x=(rounded(LEFT + length(all) + 6.0)) y=(y) dy="14" { (show(all)) }
                }
            }
        }
    }
}
