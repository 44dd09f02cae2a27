//! Draws line charts of the sale over time, with one line for each scenario. Scenario 0 is the real sale.

use maud::{Markup, html};

use super::{label, rounded};
use crate::replay::formatting::{duration, format_count};
use crate::replay::study::Study;
use crate::replay::tally::{Point, SaleResult};

/// The plot area within a chart of 560 by 290 units.
const LEFT: f64 = 62.0;
const WIDTH: f64 = 474.0;
const BOTTOM: f64 = 262.0;
const HEIGHT: f64 = 250.0;
const SAMPLES: u64 = 300;
const STEPS_S: [u64; 16] = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 21_600, 43_200];

/// Returns the length of the rush: the time from the opening until sales reached 99% of their peak.
pub(crate) fn main_selling_ms(result: &SaleResult) -> u64 {
    let max = result.timeline.iter().map(|point| point.sold).max();
    let max = u64::from(max.unwrap_or(0));
    let reached = result.timeline.iter().find(|point| u64::from(point.sold) * 100 >= max * 99);
    reached.zip(result.opened_ms).map_or(0, |(point, opened_ms)| point.at_ms.saturating_sub(opened_ms))
}

/// Returns the charts' time range. It covers the longest rush, but not the weeks of returns that may follow.
pub fn span_ms(study: &Study) -> u64 {
    let longest = study.scenarios.iter().map(|it| main_selling_ms(&it.result)).max();
    (longest.unwrap_or(0) * 11 / 10).max(1_000)
}

pub fn draw(study: &Study, span_ms: u64) -> Markup {
    let sold = |point: &Point| u64::from(point.sold);
    let real = &study.scenarios[0].result;
    let real_ms = (main_selling_ms(real) * 3 / 2).max(1_000);
    html! {
        h2 { "Sales over time" }
        p.legend { @for number in 0..study.scenarios.len() { span { (label(study, number)) } } }
        div.figures.large {
            (chart(study, "Seats sold", span_ms, sold))
            (chart(study, "Seats on hold", span_ms, |point| point.held.into()))
            @if real.metrics.visitors > 0 { (chart(study, "Visitors admitted", span_ms, |point| point.admitted)) }
            // A much slower scenario squeezes the real sale into a corner, so add a close-up.
            @if real_ms * 2 < span_ms {
                (chart(study, &format!("Seats sold in the first {}", duration(real_ms)), real_ms, sold))
            }
        }
    }
}

fn chart(study: &Study, title: &str, span_ms: u64, metric: impl Fn(&Point) -> u64) -> Markup {
    let lines: Vec<Vec<u64>> = study.scenarios.iter().map(|it| sample(&it.result, span_ms, &metric)).collect();
    let max = lines.iter().flatten().copied().max().unwrap_or(0).max(1);
    let step = round_step(max);
    let top = max.div_ceil(step) * step;
    let y = |value: u64| rounded(BOTTOM - HEIGHT * value as f64 / top as f64);
    let x = |part: u64, whole: u64| rounded(LEFT + WIDTH * part as f64 / whole as f64);
    html! {
        figure {
            figcaption { (title) }
            svg viewBox="0 0 560 290" role="img" aria-label={ (title) ", by the time since the opening" } {
                @for value in (0..=top).step_by(step as usize) {
                    path.grid d={ "M" (LEFT) " " (y(value)) "h" (WIDTH) } {}
                    text x="54" y=(y(value)) dy="4" text-anchor="end" { (format_count(value)) }
                }
                @for at_ms in (0..=span_ms).step_by(time_step_ms(span_ms, 6) as usize) {
                    path.grid d={ "M" (x(at_ms, span_ms)) " " (BOTTOM) "v5" } {}
                    text x=(x(at_ms, span_ms)) y="283" text-anchor="middle" { (duration(at_ms)) }
                }
                @for (number, line) in lines.iter().enumerate() {
                    polyline class={ "curve n" (number) }
                        points={ @for (at, value) in (0..).zip(line) { (x(at, SAMPLES)) "," (y(*value)) " " } } {}
                }
            }
        }
    }
}

fn sample(result: &SaleResult, span_ms: u64, metric: impl Fn(&Point) -> u64) -> Vec<u64> {
    let at = |sample: u64| {
        let at_ms = result.opened_ms.unwrap_or(0) + span_ms * sample / SAMPLES;
        let before = result.timeline.partition_point(|point| point.at_ms <= at_ms);
        result.timeline[..before].last().map_or(0, &metric)
    };
    (0..=SAMPLES).map(at).collect()
}

/// Returns the smallest axis step of 1, 2 or 5 times a power of ten that reaches `max` in five steps.
fn round_step(max: u64) -> u64 {
    let powers = (0..18).map(|exponent| 10_u64.pow(exponent));
    let mut steps = powers.flat_map(|power| [power, 2 * power, 5 * power]);
    steps.find(|step| step * 5 >= max).unwrap_or(max)
}

/// Returns a round time step that covers `span_ms` in at most `steps` steps.
pub(crate) fn time_step_ms(span_ms: u64, steps: u64) -> u64 {
    let min_s = span_ms.div_ceil(steps * 1_000);
    // Beyond the listed steps, use whole days.
    let round = STEPS_S.into_iter().find(|step_s| *step_s >= min_s);
    round.unwrap_or(min_s.next_multiple_of(86_400)) * 1_000
}
