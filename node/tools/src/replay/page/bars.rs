//! Pictures of single figures, one bar for each night. The pale end of a bar is its assumed part.

use super::escape;
use crate::replay::study::Study;
use crate::replay::table::letter;
use crate::replay::tally::Figures;
use crate::replay::words::{duration, grouped, money};

const LEFT: f64 = 38.0;
const WIDTH: f64 = 150.0;
const ROW: usize = 26;
/// Further channels are in the table only.
const CHANNELS_MAX: usize = 6;

pub fn draw(study: &Study) -> String {
    if study.nights.len() < 2 {
        return String::new();
    }
    let mut pictures = picture(study, "Seats sold", grouped, |of| {
        (of.all.seats_sold, of.all.seats_sold_assumed)
    });
    if let Some(code) = &study.nights[0].night.currency {
        let show = |amount| money(amount, code);
        pictures += &picture(study, "Revenue with fees and taxes", show, |of| {
            let all = &of.all;
            (all.money.unsigned_abs(), all.money_assumed.unsigned_abs())
        });
    }
    pictures += &picture(study, "Holds expired", grouped, |of| (of.holds_lapsed, 0));
    pictures += &picture(study, "Buyers turned away", grouped, |of| {
        (of.all.turned_away, of.all.turned_away_assumed)
    });
    pictures += &picture(study, "Wait, median", duration, |of| {
        (of.all.wait_median_ms.unwrap_or(0), 0)
    });
    pictures += &picture(study, "Wait, 90th percentile", duration, |of| {
        (of.all.wait_p90_ms.unwrap_or(0), 0)
    });
    let channels = study.busy_channels();
    for channel in channels
        .iter()
        .filter(|_| channels.len() > 1)
        .take(CHANNELS_MAX)
    {
        let title = format!("Seats sold by {}", study.channel_name(*channel));
        pictures += &picture(study, &title, grouped, |of| {
            let share = of.channels.get(channel);
            share.map_or((0, 0), |it| (it.seats_sold, it.seats_sold_assumed))
        });
    }
    format!(
        "<h2>Comparison</h2>\n<p class=\"note\">The pale end of a bar shows assumed requests, which are not in the log.</p>\n\
         <div class=\"figures\">{pictures}</div>"
    )
}

/// `of` gives a night's figure and its assumed part.
fn picture(
    study: &Study,
    title: &str,
    show: impl Fn(u64) -> String,
    of: impl Fn(&Figures) -> (u64, u64),
) -> String {
    let nights = study.nights.iter();
    let values: Vec<(u64, u64)> = nights.map(|one| of(&one.night.figures)).collect();
    let most = values.iter().map(|(all, _)| *all).max().unwrap_or(0).max(1);
    let long = |value: u64| WIDTH * value as f64 / most as f64;
    let bars = values.iter().enumerate().map(|(number, (all, assumed))| {
        let (y, known) = (number * ROW + 3, long(all - assumed));
        format!(
            "<text y=\"{y}\" dy=\"14\">{}</text>\
             <rect class=\"bar n{number}\" x=\"{LEFT}\" y=\"{y}\" width=\"{known:.1}\" height=\"19\"/>\
             <rect class=\"bar assumed n{number}\" x=\"{:.1}\" y=\"{y}\" width=\"{:.1}\" height=\"19\"/>\
             <text x=\"{:.1}\" y=\"{y}\" dy=\"14\">{}</text>",
            letter(number),
            LEFT + known,
            long(*assumed),
            LEFT + long(*all) + 6.0,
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
