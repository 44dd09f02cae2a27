//! Pictures of the nights over time, one line for each.

use super::named;
use crate::replay::study::Study;
use crate::replay::tally::{Night, Point};
use crate::replay::words::{duration, grouped};

/// The plot within a picture of 560 by 290.
const LEFT: f64 = 62.0;
const WIDTH: f64 = 474.0;
const BOTTOM: f64 = 262.0;
const HEIGHT: f64 = 250.0;
const SAMPLES: u64 = 300;
const STEPS_S: [u64; 16] = [
    1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 21_600, 43_200,
];

/// Returns the time from the opening until a night had sold 99 of 100 of the most that it ever had.
pub fn rush_ms(night: &Night) -> u64 {
    let most = night.course.iter().map(|point| point.sold).max();
    let most = u64::from(most.unwrap_or(0));
    let mut course = night.course.iter();
    let reached = course.find(|point| u64::from(point.sold) * 100 >= most * 99);
    let reached = reached.zip(night.opened_ms);
    reached.map_or(0, |(point, opened_ms)| {
        point.at_ms.saturating_sub(opened_ms)
    })
}

/// Returns the time that the pictures show: the longest rush, without the weeks of returns behind it.
pub fn span_ms(study: &Study) -> u64 {
    let longest = study.nights.iter().map(|one| rush_ms(&one.night)).max();
    (longest.unwrap_or(0) * 11 / 10).max(1_000)
}

pub fn draw(study: &Study, span_ms: u64) -> String {
    let names = (0..study.nights.len()).map(|n| format!("<span>{}</span>", named(study, n)));
    let sold = |point: &Point| u64::from(point.sold);
    let mut pictures = picture(study, "Seats sold", span_ms, sold);
    pictures += &picture(study, "Seats on hold", span_ms, |point| point.held.into());
    if study.nights[0].night.figures.visitors > 0 {
        pictures += &picture(study, "Visitors admitted", span_ms, |point| point.let_in);
    }
    // A night that is ten times as long squeezes the real one into a corner.
    let real_ms = (rush_ms(&study.nights[0].night) * 3 / 2).max(1_000);
    if real_ms * 2 < span_ms {
        let title = format!("Seats sold in the first {}", duration(real_ms));
        pictures += &picture(study, &title, real_ms, sold);
    }
    format!(
        "<h2>Sales over time</h2>\n<p class=\"legend\">{}</p>\n<div class=\"figures large\">{pictures}</div>",
        names.collect::<String>()
    )
}

fn picture(study: &Study, title: &str, span_ms: u64, of: impl Fn(&Point) -> u64) -> String {
    let nights = study.nights.iter();
    let lines: Vec<Vec<u64>> = nights.map(|one| sample(&one.night, span_ms, &of)).collect();
    let most = lines.iter().flatten().copied().max().unwrap_or(0).max(1);
    let step = round_step(most);
    let top = most.div_ceil(step) * step;
    let y = |value: u64| BOTTOM - HEIGHT * value as f64 / top as f64;
    let x = |part: u64, whole: u64| LEFT + WIDTH * part as f64 / whole as f64;
    let mut svg = String::new();
    for value in (0..=top).step_by(step as usize) {
        let (y, label) = (y(value), grouped(value));
        svg += &format!("<path class=\"grid\" d=\"M{LEFT} {y:.1}h{WIDTH}\"/>");
        svg += &format!("<text x=\"54\" y=\"{y:.1}\" dy=\"4\" text-anchor=\"end\">{label}</text>");
    }
    for at_ms in (0..=span_ms).step_by(time_step_ms(span_ms, 6) as usize) {
        let (x, label) = (x(at_ms, span_ms), duration(at_ms));
        svg += &format!("<path class=\"grid\" d=\"M{x:.1} {BOTTOM}v5\"/>");
        svg += &format!("<text x=\"{x:.1}\" y=\"283\" text-anchor=\"middle\">{label}</text>");
    }
    for (number, line) in lines.iter().enumerate() {
        let points = (0..).zip(line);
        let points = points.map(|(at, value)| format!("{:.1},{:.1} ", x(at, SAMPLES), y(*value)));
        let points: String = points.collect();
        svg += &format!("<polyline class=\"curve n{number}\" points=\"{points}\"/>");
    }
    format!(
        "<figure><figcaption>{title}</figcaption>\
         <svg viewBox=\"0 0 560 290\" role=\"img\" aria-label=\"{title}, by the time since the opening\">{svg}</svg></figure>\n"
    )
}

fn sample(night: &Night, span_ms: u64, of: impl Fn(&Point) -> u64) -> Vec<u64> {
    let at = |sample: u64| {
        let at_ms = night.opened_ms.unwrap_or(0) + span_ms * sample / SAMPLES;
        let before = night.course.partition_point(|point| point.at_ms <= at_ms);
        night.course[..before].last().map_or(0, &of)
    };
    (0..=SAMPLES).map(at).collect()
}

/// Returns 1, 2 or 5 times a power of ten, of which at most five reach `most`.
fn round_step(most: u64) -> u64 {
    let powers = (0..18).map(|exponent| 10_u64.pow(exponent));
    let mut steps = powers.flat_map(|power| [power, 2 * power, 5 * power]);
    steps.find(|step| step * 5 >= most).unwrap_or(most)
}

/// Returns a round time of which at most `steps` reach `span_ms`.
pub fn time_step_ms(span_ms: u64, steps: u64) -> u64 {
    let least_s = span_ms.div_ceil(steps * 1_000);
    let round = STEPS_S.into_iter().find(|step_s| *step_s >= least_s);
    round.unwrap_or(least_s.next_multiple_of(86_400)) * 1_000
}
