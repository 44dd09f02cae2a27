//! Draws a bar chart for each key metric, with one bar per scenario. The pale end of a bar is the part that is assumed
//! rather than logged.

use super::escape;
use crate::replay::formatting::{duration, format_count, money};
use crate::replay::study::Study;
use crate::replay::table::column_label;
use crate::replay::tally::Metrics;

const LEFT: f64 = 38.0;
const WIDTH: f64 = 150.0;
const ROW: usize = 26;
/// Further channels are in the table only.
const CHANNELS_MAX: usize = 6;

pub fn draw(study: &Study) -> String {
    if study.scenarios.len() < 2 {
        return String::new();
    }
    let mut charts = chart(study, "Seats sold", format_count, |it| {
        (it.all.seats_sold, it.all.seats_sold_assumed)
    });
    if let Some(code) = &study.scenarios[0].result.currency {
        let show = |amount| money(amount, code);
        charts += &chart(study, "Revenue with fees and taxes", show, |it| {
            let all = &it.all;
            (all.money.unsigned_abs(), all.money_assumed.unsigned_abs())
        });
    }
    charts += &chart(study, "Holds expired", format_count, |it| {
        (it.holds_lapsed, 0)
    });
    charts += &chart(study, "Buyers turned away", format_count, |it| {
        (it.all.turned_away, it.all.turned_away_assumed)
    });
    charts += &chart(study, "Wait, median", duration, |it| {
        (it.all.wait_median_ms.unwrap_or(0), 0)
    });
    charts += &chart(study, "Wait, 90th percentile", duration, |it| {
        (it.all.wait_p90_ms.unwrap_or(0), 0)
    });
    let channels = study.active_channels();
    for channel in channels
        .iter()
        .filter(|_| channels.len() > 1)
        .take(CHANNELS_MAX)
    {
        let title = format!("Seats sold by {}", study.channel_name(*channel));
        charts += &chart(study, &title, format_count, |it| {
            let share = it.channels.get(channel);
            share.map_or((0, 0), |it| (it.seats_sold, it.seats_sold_assumed))
        });
    }
    format!(
        "<h2>Comparison</h2>\n<p class=\"note\">The pale end of a bar shows assumed requests, which are not in the log.</p>\n\
         <div class=\"figures\">{charts}</div>"
    )
}

/// `metric` returns a scenario's value and the assumed part of it.
fn chart(
    study: &Study,
    title: &str,
    show: impl Fn(u64) -> String,
    metric: impl Fn(&Metrics) -> (u64, u64),
) -> String {
    let scenarios = study.scenarios.iter();
    let values: Vec<(u64, u64)> = scenarios.map(|it| metric(&it.result.metrics)).collect();
    let max = values.iter().map(|(all, _)| *all).max().unwrap_or(0).max(1);
    let length = |value: u64| WIDTH * value as f64 / max as f64;
    let bars = values.iter().enumerate().map(|(number, (all, assumed))| {
        let (y, logged) = (number * ROW + 3, length(all - assumed));
        format!(
            "<text y=\"{y}\" dy=\"14\">{}</text>\
             <rect class=\"bar n{number}\" x=\"{LEFT}\" y=\"{y}\" width=\"{logged:.1}\" height=\"19\"/>\
             <rect class=\"bar assumed n{number}\" x=\"{:.1}\" y=\"{y}\" width=\"{:.1}\" height=\"19\"/>\
             <text x=\"{:.1}\" y=\"{y}\" dy=\"14\">{}</text>",
            column_label(number),
            LEFT + logged,
            length(*assumed),
            LEFT + length(*all) + 6.0,
            escape(&show(*all))
        )
    });
    let (title, height) = (escape(title), values.len() * ROW);
    format!(
        "<figure><figcaption>{title}</figcaption>\
         <svg viewBox=\"0 0 325 {height}\" role=\"img\" aria-label=\"{title}\">{}</svg></figure>\n",
        bars.collect::<String>()
    )
}
