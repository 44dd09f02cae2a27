//! Finds the stage, pitch or screen in a plan. The best seats are those closest to it, so the import reports which one
//! it detected, and the user can override that.

use std::fmt;

use serde::Serialize;

use super::convention;
use super::error::{PlanError, invalid};
use super::model::{Area, Plan, Point, Zone};

#[derive(Clone, Debug, PartialEq)]
pub enum StageChoice {
    /// A point, in the plan's unit.
    At(Point),
    /// The text of an area, or the name of a zone.
    Called(String),
}

/// The point that the best seats are closest to.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Stage {
    /// The stage's name in the plan. `None` for explicit coordinates, and for the fallback to the middle of the plan.
    pub label: Option<String>,
    pub is_chosen: bool,
    /// In the plan's unit.
    pub x: f64,
    pub y: f64,
}

/// Lowercase words for a stage, with and without accents. Words that mean something else in another language are
/// omitted: `oder` is a stage in Slovenian but "or" in German, and a German `Ring` is a tier.
const WORDS: &[&str] = &[
    // English
    "stage pitch field court rink screen podium",
    // German
    "bühne buhne buehne spielfeld leinwand manege",
    // French, Spanish, Catalan, Portuguese
    "scène scene terrain écran ecran escenario escenari cancha pantalla palco",
    // Italian, Romanian
    "palcoscenico schermo campo scenă",
    // Dutch, Swedish, Danish, Norwegian, Finnish
    "toneel speelveld scen lava näyttämö nayttamo",
    // Polish, Czech, Slovak, Hungarian, Croatian, Turkish
    "scena boisko jeviště jeviste javisko pódium színpad szinpad pozornica sahne",
    // Greek, Russian, Ukrainian, Bulgarian, Hebrew, Arabic
    "σκηνή σκηνη сцена экран поле במה מסך مسرح المسرح خشبة",
    // Japanese, Chinese, Korean
    "ステージ 舞台 舞臺 무대 スクリーン",
];
/// Suffixes of compound words that mean a stage, such as `Hauptbühne`.
const SUFFIXES: &[&str] = &["bühne", "buhne", "buehne", "stage", "ステージ", "舞台"];
/// Words with such a suffix that do not mean the stage.
const BACKSTAGE: &str = "backstage offstage hinterbühne hinterbuhne hinterbuehne seitenbühne seitenbuhne seitenbuehne";
/// The maximum number of labels that an error suggests.
const SUGGESTIONS_MAX: usize = 10;
const LABEL_CHARS_MAX: usize = 100;

impl From<&str> for StageChoice {
    /// Parses `120,30` and `120.5; 30` as points, and anything else as a name.
    fn from(text: &str) -> Self {
        let parts: Vec<String> = if text.contains(';') {
            text.split(';').map(|part| part.replace(',', ".")).collect()
        } else {
            text.split(',').map(str::to_owned).collect()
        };
        let number = |part: &String| part.trim().parse::<f64>().ok().filter(|value| value.is_finite());
        if let [x, y] = parts.as_slice()
            && let (Some(x), Some(y)) = (number(x), number(y))
        {
            return StageChoice::At(Point { x, y });
        }
        StageChoice::Called(text.to_owned())
    }
}

impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Stage { x, y, .. } = self;
        match &self.label {
            Some(label) => write!(f, "{label:?} at {x:.0}, {y:.0}"),
            None if self.is_chosen => write!(f, "the point {x}, {y}"),
            None => f.write_str("the middle of the plan, because no stage was found; set `stage` to choose one"),
        }
    }
}

pub(super) fn find(plan: &Plan, choice: Option<&StageChoice>) -> Result<Stage, PlanError> {
    match choice {
        Some(StageChoice::At(point)) => Ok(Stage { label: None, is_chosen: true, x: point.x, y: point.y }),
        Some(StageChoice::Called(name)) if !name.trim().is_empty() => find_by_name(plan, name),
        _ => Ok(detect(plan)),
    }
}

fn find_by_name(plan: &Plan, name: &str) -> Result<Stage, PlanError> {
    let wanted = fold(name);
    let stage = |label: &str, point: Point| Stage { is_chosen: true, ..stage_at(label, point) };
    if let Some((zone, area)) = areas(plan).find(|(_, area)| fold(text_of(area)) == wanted) {
        return Ok(stage(text_of(area), centre_of(zone, area)));
    }
    let zone = plan.zones.iter().find(|zone| fold(&zone.name) == wanted);
    if let Some((zone, middle)) = zone.and_then(|zone| Some((zone, middle_of(zone)?))) {
        return Ok(stage(&zone.name, middle));
    }
    let mut labels: Vec<String> = areas(plan)
        .map(|(_, area)| text_of(area))
        .chain(plan.zones.iter().map(|zone| zone.name.as_str()))
        .filter(|label| !label.trim().is_empty())
        .map(|label| format!("{:?}", shorten(label)))
        .collect();
    labels.dedup();
    let is_truncated = labels.len() > SUGGESTIONS_MAX;
    let more = if is_truncated { ", …" } else { "" };
    labels.truncate(SUGGESTIONS_MAX);
    Err(invalid("stage", format!("nothing in the plan is called {name:?}; it has {}{more}", labels.join(", "))))
}

/// Returns the stage that a seat map shows, or `None` if its position is only assumed.
///
/// A copied event passes its focal point as coordinates rounded to tenths, so this looks for a stage at that point.
pub(super) fn visible(plan: &Plan, focus: &Stage) -> Option<Stage> {
    // A labelled stage is shown as it is, and the fallback to the plan's middle never is. Only chosen coordinates need
    // the search below.
    if focus.label.is_some() || !focus.is_chosen {
        return focus.label.is_some().then(|| focus.clone());
    }
    let is_at_focus = |stage: &Stage| (stage.x - focus.x).hypot(stage.y - focus.y) < 0.15;
    let detected = detect(plan);
    if is_at_focus(&detected) {
        return detected.label.is_some().then_some(detected);
    }
    let labelled = areas(plan)
        .map(|(zone, area)| (text_of(area), centre_of(zone, area)))
        .filter(|(text, _)| !text.trim().is_empty() && convention::parse_standing(text).is_none())
        .map(|(text, centre)| stage_at(text, centre))
        .find(is_at_focus);
    // Prefer a labelled area at the point, then a stage drawn elsewhere, and finally the bare point.
    labelled.or(detected.label.is_some().then_some(detected)).or_else(|| Some(focus.clone()))
}

/// Returns the area that is marked as the stage, or else the first whose label ranks best, or else the plan's middle.
fn detect(plan: &Plan) -> Stage {
    let candidates = areas(plan).filter(|(_, area)| convention::parse_standing(text_of(area)).is_none());
    let ranked = candidates.filter_map(|(zone, area)| {
        // A lower rank is better. Doubling makes an area's own text beat an equally clear zone name.
        let text = rank(text_of(area)).map(|rank| (rank * 2, text_of(area)));
        let zone_name = rank(&zone.name).map(|rank| (rank * 2 + 1, zone.name.as_str()));
        let (rank, label) = text
            .into_iter()
            .chain(zone_name)
            .chain(area.stage.then(|| (u8::MAX, text_of(area))))
            .min_by_key(|(rank, _)| *rank)?;
        // The zone's name must not replace the text of a marked stage.
        let label = Some(text_of(area)).filter(|text| area.stage && !text.is_empty()).unwrap_or(label);
        // `false` sorts first, so a marked stage wins whatever its rank.
        Some(((!area.stage, rank), label, centre_of(zone, area)))
    });
    match ranked.min_by_key(|(rank, ..)| *rank) {
        Some((_, label, point)) => stage_at(label, point),
        None => Stage { label: None, is_chosen: false, x: plan.size.width / 2.0, y: plan.size.height / 2.0 },
    }
}

/// Ranks how clearly a text names a stage: 0 for just a stage word, 1 for one among other words, and 2 for a suffix.
fn rank(text: &str) -> Option<u8> {
    let text = fold(text);
    let words: Vec<&str> = text.split(' ').collect();
    // Join letter-spaced text such as "S T A G E".
    let spaced = words.len() > 1 && words.iter().all(|word| word.chars().count() == 1);
    let words = if spaced { vec![words.concat()] } else { words.into_iter().map(str::to_owned).collect() };
    let is_stage_word = |word: &String| WORDS.iter().flat_map(|group| group.split(' ')).any(|known| known == word);
    let has_suffix = |word: &String| {
        SUFFIXES.iter().any(|end| word.ends_with(end)) && !BACKSTAGE.split(' ').any(|known| known == word)
    };
    match words.as_slice() {
        [word] if is_stage_word(word) => Some(0),
        words if words.iter().any(is_stage_word) => Some(1),
        words if words.iter().any(has_suffix) => Some(2),
        _ => None,
    }
}

/// Returns the lowercase words, separated by single spaces. Drops combining marks, because some programs decompose `ü`.
fn fold(text: &str) -> String {
    let is_mark = |c: char| ('\u{300}'..='\u{36f}').contains(&c);
    let text = text.to_lowercase().replace(is_mark, "");
    let words: Vec<&str> = text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    words.join(" ")
}

fn stage_at(label: &str, point: Point) -> Stage {
    Stage { label: Some(shorten(label)), is_chosen: false, x: point.x, y: point.y }
}

pub(super) fn shorten(label: &str) -> String {
    let words: Vec<&str> = label.split_whitespace().collect();
    words.join(" ").chars().take(LABEL_CHARS_MAX).collect()
}

pub(super) fn areas(plan: &Plan) -> impl Iterator<Item = (&Zone, &Area)> {
    plan.zones.iter().flat_map(|zone| zone.areas.iter().map(move |area| (zone, area)))
}

pub(super) fn text_of(area: &Area) -> &str {
    area.text.as_ref().map_or("", |text| text.text.as_str())
}

pub(super) fn centre_of(zone: &Zone, area: &Area) -> Point {
    zone.position.plus(area.centre())
}

fn middle_of(zone: &Zone) -> Option<Point> {
    let areas = zone.areas.iter().map(|area| centre_of(zone, area));
    let seats = zone.rows.iter().flat_map(|row| {
        let origin = zone.position.plus(row.position);
        row.seats.iter().map(move |seat| origin.plus(seat.position))
    });
    let (low, high) = Point::bounds(areas).or_else(|| Point::bounds(seats))?;
    Some(Point::new((low.x + high.x) / 2.0, (low.y + high.y) / 2.0))
}

#[cfg(test)]
mod tests;
