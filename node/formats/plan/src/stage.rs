//! The stage, or whatever else the audience looks at. Best seats are close to it, so an import says what was taken for
//! it, and people can choose.

use std::fmt;

use serde::Serialize;

use super::fault::PlanFault;
use super::model::{Area, Plan, Point, Zone};
use super::{convention, model};

/// What somebody says the audience looks at.
#[derive(Clone, Debug, PartialEq)]
pub enum StageChoice {
    /// A point, in the plan's unit.
    At(Point),
    /// What an area or a zone of the plan is called.
    Called(String),
}

/// The place that best seats are close to.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Stage {
    /// What the plan calls it. Without one it is a point that was chosen, or the middle of the plan.
    pub label: Option<String>,
    pub is_chosen: bool,
    /// In the plan's unit.
    pub x: f64,
    pub y: f64,
}

/// Words for it, in small letters; both with and without the marks on letters. A word that means something else in
/// another language's halls stays out: `oder` is a stage in Slovenian and "or" in German, and a `Ring` is a tier there.
const WORDS: &[&str] = &[
    // English
    "stage",
    "pitch",
    "field",
    "court",
    "rink",
    "screen",
    "podium",
    // German
    "bühne",
    "buhne",
    "buehne",
    "spielfeld",
    "leinwand",
    "manege",
    // French, Spanish, Catalan, Portuguese
    "scène",
    "scene",
    "terrain",
    "écran",
    "ecran",
    "escenario",
    "escenari",
    "cancha",
    "pantalla",
    "palco",
    // Italian, Romanian
    "palcoscenico",
    "schermo",
    "campo",
    "scenă",
    // Dutch, Swedish, Danish, Norwegian, Finnish
    "toneel",
    "speelveld",
    "scen",
    "lava",
    "näyttämö",
    "nayttamo",
    // Polish, Czech, Slovak, Hungarian, Croatian, Turkish
    "scena",
    "boisko",
    "jeviště",
    "jeviste",
    "javisko",
    "pódium",
    "színpad",
    "szinpad",
    "pozornica",
    "sahne",
    // Greek, Russian, Ukrainian, Bulgarian, Hebrew, Arabic
    "σκηνή",
    "σκηνη",
    "сцена",
    "экран",
    "поле",
    "במה",
    "מסך",
    "مسرح",
    "المسرح",
    "خشبة",
    // Japanese, Chinese, Korean
    "ステージ",
    "舞台",
    "舞臺",
    "무대",
    "スクリーン",
];
/// Ends of longer words that mean a stage, as in `Hauptbühne`.
const ENDS: &[&str] = &["bühne", "buhne", "buehne", "stage", "ステージ", "舞台"];
/// Longer words that end alike, and are where nobody looks.
const BEHIND: &[&str] = &[
    "backstage",
    "offstage",
    "hinterbühne",
    "hinterbuhne",
    "hinterbuehne",
    "seitenbühne",
    "seitenbuhne",
    "seitenbuehne",
];
/// Most labels that a refusal lists.
const TOLD_MAX: usize = 10;
const LABEL_CHARS_MAX: usize = 100;

impl From<&str> for StageChoice {
    /// `120,30` and `120.5; 30` are points; whatever else is a name.
    fn from(text: &str) -> Self {
        let parts: Vec<String> = match text.contains(';') {
            true => text.split(';').map(|part| part.replace(',', ".")).collect(),
            false => text.split(',').map(str::to_owned).collect(),
        };
        let number = |part: &String| {
            part.trim()
                .parse()
                .ok()
                .filter(|number: &f64| number.is_finite())
        };
        match parts.as_slice() {
            [x, y] => match (number(x), number(y)) {
                (Some(x), Some(y)) => StageChoice::At(Point { x, y }),
                _ => StageChoice::Called(text.to_owned()),
            },
            _ => StageChoice::Called(text.to_owned()),
        }
    }
}

impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Stage { x, y, .. } = self;
        match &self.label {
            Some(label) => write!(f, "{label:?} at {x:.0}, {y:.0}"),
            None if self.is_chosen => write!(f, "the point {x}, {y}"),
            None => write!(
                f,
                "the middle of the plan, because no stage was found; set `stage` to choose \
                 one"
            ),
        }
    }
}

/// What was chosen, or what is called like a stage, or the middle of the plan.
pub(super) fn find(plan: &Plan, choice: Option<&StageChoice>) -> Result<Stage, PlanFault> {
    match choice {
        Some(StageChoice::At(point)) => Ok(Stage {
            label: None,
            is_chosen: true,
            x: point.x,
            y: point.y,
        }),
        Some(StageChoice::Called(name)) if !name.trim().is_empty() => called(plan, name),
        _ => Ok(known(plan)),
    }
}

fn called(plan: &Plan, name: &str) -> Result<Stage, PlanFault> {
    let wanted = plain(name);
    let stage = |label: &str, point: Point| Stage {
        is_chosen: true,
        ..named(label, point)
    };
    let mut areas = areas(plan);
    if let Some((zone, area)) = areas.find(|(_, area)| plain(text_of(area)) == wanted) {
        return Ok(stage(text_of(area), centre_of(zone, area)));
    }
    let zone = plan.zones.iter().find(|zone| plain(&zone.name) == wanted);
    if let Some((zone, middle)) = zone.and_then(|zone| Some((zone, middle_of(zone)?))) {
        return Ok(stage(&zone.name, middle));
    }
    let mut labels: Vec<String> = self::areas(plan)
        .map(|(_, area)| text_of(area))
        .chain(plan.zones.iter().map(|zone| zone.name.as_str()))
        .filter(|label| !label.trim().is_empty())
        .map(|label| format!("{:?}", short(label)))
        .collect();
    labels.dedup();
    let more = if labels.len() > TOLD_MAX { ", …" } else { "" };
    labels.truncate(TOLD_MAX);
    Err(PlanFault::Invalid {
        place: "stage".into(),
        what: format!(
            "nothing in the plan is called {name:?}; it has {}{more}",
            labels.join(", ")
        ),
    })
}

/// Returns the stage that a seat map shows, or `None` if its position is only assumed.
///
/// The copy of an event gives the focal point as coordinates, rounded to tenths, however the original found it.
pub(super) fn shown(plan: &Plan, found: &Stage) -> Option<Stage> {
    if found.label.is_some() || !found.is_chosen {
        return found.label.is_some().then(|| found.clone());
    }
    let is_there = |stage: &Stage| (stage.x - found.x).hypot(stage.y - found.y) < 0.15;
    let drawn = known(plan);
    if is_there(&drawn) {
        return drawn.label.is_some().then_some(drawn);
    }
    let labelled = areas(plan)
        .map(|(zone, area)| (text_of(area), centre_of(zone, area)))
        .filter(|(text, _)| !text.trim().is_empty() && convention::standing(text).is_none())
        .map(|(text, centre)| named(text, centre))
        .find(is_there);
    labelled
        .or(drawn.label.is_some().then_some(drawn))
        .or_else(|| Some(found.clone()))
}

/// The area that is marked as the stage, or else is most clearly called a stage; of several the first.
fn known(plan: &Plan) -> Stage {
    let seen = areas(plan).filter(|(_, area)| convention::standing(text_of(area)).is_none());
    let ranked = seen.filter_map(|(zone, area)| {
        let text = rank(text_of(area)).map(|rank| (rank * 2, text_of(area)));
        let zone_name = rank(&zone.name).map(|rank| (rank * 2 + 1, zone.name.as_str()));
        let (rank, label) = text
            .into_iter()
            .chain(zone_name)
            .chain(area.stage.then(|| (u8::MAX, text_of(area))))
            .min_by_key(|(rank, _)| *rank)?;
        // The zone's name must not replace the text of a marked stage.
        let label = Some(text_of(area))
            .filter(|text| area.stage && !text.is_empty())
            .unwrap_or(label);
        Some(((!area.stage, rank), label, centre_of(zone, area)))
    });
    match ranked.min_by_key(|(rank, ..)| *rank) {
        Some((_, label, point)) => named(label, point),
        None => Stage {
            label: None,
            is_chosen: false,
            x: plan.size.width / 2.0,
            y: plan.size.height / 2.0,
        },
    }
}

/// How clearly a text names what people look at: 0 says nothing else, 2 is a part of a longer word.
fn rank(text: &str) -> Option<u8> {
    let text = plain(text);
    let words: Vec<&str> = text.split(' ').collect();
    // S T A G E
    let spaced = words.len() > 1 && words.iter().all(|word| word.chars().count() == 1);
    let words = match spaced {
        true => vec![words.concat()],
        false => words.into_iter().map(str::to_owned).collect(),
    };
    let is_known = |word: &String| WORDS.contains(&word.as_str());
    let ends_alike = |word: &String| {
        ENDS.iter().any(|end| word.ends_with(end)) && !BEHIND.contains(&word.as_str())
    };
    match words.as_slice() {
        [word] if is_known(word) => Some(0),
        words if words.iter().any(is_known) => Some(1),
        words if words.iter().any(ends_alike) => Some(2),
        _ => None,
    }
}

/// In small letters, words parted by one space. Marks that stand beside their letter go: some programs save `ü` as two.
fn plain(text: &str) -> String {
    let is_mark = |c: &char| ('\u{300}'..='\u{36f}').contains(c);
    let text: String = text
        .to_lowercase()
        .chars()
        .filter(|c| !is_mark(c))
        .collect();
    let words = text.split(|c: char| !c.is_alphanumeric());
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    words.join(" ")
}

fn named(label: &str, point: Point) -> Stage {
    Stage {
        label: Some(short(label)),
        is_chosen: false,
        x: point.x,
        y: point.y,
    }
}

pub(super) fn short(label: &str) -> String {
    let words: Vec<&str> = label.split_whitespace().collect();
    words.join(" ").chars().take(LABEL_CHARS_MAX).collect()
}

pub(super) fn areas(plan: &Plan) -> impl Iterator<Item = (&Zone, &Area)> {
    let zones = plan.zones.iter();
    zones.flat_map(|zone| zone.areas.iter().map(move |area| (zone, area)))
}

pub(super) fn text_of(area: &Area) -> &str {
    area.text.as_ref().map_or("", |text| text.text.as_str())
}

pub(super) fn centre_of(zone: &Zone, area: &Area) -> Point {
    zone.position.plus(area.centre())
}

/// The middle of what is drawn in a zone, or else of its seats.
fn middle_of(zone: &Zone) -> Option<Point> {
    let drawn: Vec<Point> = zone
        .areas
        .iter()
        .map(|area| centre_of(zone, area))
        .collect();
    let of_row = |row: &model::Row| {
        let at = zone.position.plus(row.position);
        let seats = row.seats.iter();
        seats.map(|seat| at.plus(seat.position)).collect::<Vec<_>>()
    };
    let points = match drawn.is_empty() {
        true => zone.rows.iter().flat_map(of_row).collect(),
        false => drawn,
    };
    let first = *points.first()?;
    let (low, high) = points.iter().fold((first, first), |(low, high), at| {
        let low = Point {
            x: low.x.min(at.x),
            y: low.y.min(at.y),
        };
        (
            low,
            Point {
                x: high.x.max(at.x),
                y: high.y.max(at.y),
            },
        )
    });
    Some(Point {
        x: (low.x + high.x) / 2.0,
        y: (low.y + high.y) / 2.0,
    })
}

#[cfg(test)]
mod tests;
