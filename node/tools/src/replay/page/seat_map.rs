//! Draws the seat map for each scenario, with every seat coloured by the time at which it was sold.

use maud::{Markup, html};
use onsale_core::venue::{SeatPlan, SectionPlan, Venue};

use super::curves::{main_selling_ms, time_step_ms};
use super::label;
use crate::replay::formatting::duration;
use crate::replay::study::Study;
use crate::replay::tally::SaleResult;

/// One colour for each time step, followed by the colours for "later" and "not sold".
const COLOURS: [&str; 6] = ["#fcd34d", "#86c94f", "#22a394", "#3069b0", "#2b1a5e", "#e11d48"];
const STEPS: usize = COLOURS.len() - 2;
/// In a larger venue, only a sample of the seats is drawn.
const SEATS_MAX: usize = 30_000;
/// Seat coordinates are scaled to this range.
const GRID: i64 = 1_000;

/// A seat as it is drawn.
struct Dot {
    section: usize,
    seat: usize,
    x: i64,
    y: i64,
}

pub fn draw(study: &Study, venue: &Venue) -> Markup {
    let dots = dots(venue);
    let width = dots.iter().map(|dot| dot.x).max().unwrap_or(0);
    let height = dots.iter().map(|dot| dot.y).max().unwrap_or(0);
    if width + height == 0 {
        return Markup::default();
    }
    let step_ms = time_step_ms(main_selling_ms(&study.scenarios[0].result), STEPS as u64);
    let size = dot_size(&dots);
    let view = format!("-{size} -{size} {} {}", width + 2 * size, height + 2 * size);
    let steps = (1..=STEPS as u64).map(|step| format!("within {}", duration(step * step_ms)));
    let labels = steps.chain(["later", "not sold, or blocked"].map(str::to_owned));
    html! {
        h2 { "When each seat was sold" }
        p.legend {
            @for (colour, text) in COLOURS.iter().zip(labels) {
                span { svg viewBox="0 0 12 12" { circle cx="6" cy="6" r="6" fill=(colour) {} } " " (text) }
            }
        }
        div.figures {
            @for (number, scenario) in study.scenarios.iter().enumerate() {
                figure {
                    figcaption { (label(study, number)) }
                    svg.house viewBox=(view) stroke-width=(size) role="img"
                        aria-label="The seats by the time of their sale" {
                        (paths(&scenario.result, venue, &dots, step_ms))
                    }
                }
            }
        }
    }
}

fn seats(section: &SectionPlan) -> impl Iterator<Item = &SeatPlan> {
    let rows = match section {
        SectionPlan::Seated { rows, .. } => &rows[..],
        SectionPlan::General { .. } => &[],
    };
    rows.iter().flat_map(|row| &row.seats)
}

fn dots(venue: &Venue) -> Vec<Dot> {
    let all = || {
        let sections = venue.sections.iter().enumerate();
        sections.flat_map(|(section, plan)| {
            seats(plan).enumerate().map(move |(seat, at)| Dot { section, seat, x: at.x.into(), y: at.y.into() })
        })
    };
    let stride = all().count().div_ceil(SEATS_MAX).max(1);
    let mut dots: Vec<Dot> = all().step_by(stride).collect();
    let left = dots.iter().map(|dot| dot.x).min().unwrap_or(0);
    let top = dots.iter().map(|dot| dot.y).min().unwrap_or(0);
    let extent = dots.iter().map(|dot| (dot.x - left).max(dot.y - top)).max();
    let extent = extent.unwrap_or(0).max(1);
    for dot in &mut dots {
        dot.x = (dot.x - left) * GRID / extent;
        dot.y = (dot.y - top) * GRID / extent;
    }
    dots
}

/// Returns the median distance between neighbouring seats.
fn dot_size(dots: &[Dot]) -> i64 {
    let distance = |two: &[Dot]| ((two[0].x - two[1].x).pow(2) + (two[0].y - two[1].y).pow(2)).isqrt();
    let mut distances: Vec<i64> = dots.windows(2).map(distance).collect();
    distances.sort_unstable();
    distances.get(distances.len() / 2).map_or(5, |median| (*median).clamp(5, 40))
}

/// Draws all seats of one colour as one path. Unsold ones come last, so that they show.
fn paths(result: &SaleResult, venue: &Venue, dots: &[Dot], step_ms: u64) -> Markup {
    let unsold = |section| vec![COLOURS.len() - 1; seats(section).count()];
    let mut colours: Vec<Vec<usize>> = venue.sections.iter().map(unsold).collect();
    for (run, at_ms) in &result.sold {
        let after_ms = at_ms.saturating_sub(result.opened_ms.unwrap_or(0));
        let range = run.first as usize..run.first as usize + usize::from(run.count);
        if let Some(seats) = colours.get_mut(usize::from(run.section)).and_then(|it| it.get_mut(range)) {
            seats.fill(((after_ms / step_ms) as usize).min(STEPS));
        }
    }
    let mut paths = COLOURS.map(|_| String::new());
    for dot in dots {
        paths[colours[dot.section][dot.seat]] += &format!("M{} {}h0", dot.x, dot.y);
    }
    let coloured = COLOURS.iter().zip(paths);
    let used = coloured.filter(|(_, path)| !path.is_empty());
    html! { @for (colour, outline) in used { path stroke=(colour) d=(outline) {} } }
}
