//! Generates a plan from a *sketch*: a short TOML file that lists sections. See `docs/reference/seating-plans.md`.
//!
//! A section is repeated for each leg of a journey or for each time slot. The copies are named like `Bus (A – B)` or
//! `Tour 2027-03-02 09:30`, because a plan file has no fields for legs or slots.

mod rows;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

use self::rows::{Band, List, Numbering};
use super::auditorium::{self, AISLE, MARGIN, ROW_PITCH, SEAT_PITCH, STANDING_SIZE};
use super::bands::PriceBands;
use super::error::invalid;
use super::model::{Plan, Point, Size, Zone};
use super::parse::{TEXT_CHARS_MAX, check_format, not_text};
use super::{Options, PlanError, seat_list, toml_error};

const BYTES_MAX: usize = 2 << 20;
const SECTIONS_MAX: usize = 20_000;
/// The number of sections side by side, unless the stops or times determine it.
const COLUMNS: usize = 4;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Sketch {
    #[serde(default)]
    name: String,
    #[serde(default)]
    stops: Vec<String>,
    /// The stage's label, or a boolean that says whether to draw a stage.
    stage: Option<toml::Value>,
    section: Vec<Section>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Section {
    #[serde(default)]
    name: String,
    category: Option<String>,
    places: Option<u32>,
    rows: Option<u16>,
    seats: Option<u16>,
    first_row: Option<toml::Value>,
    #[serde(default)]
    skip_rows: List<toml::Value>,
    #[serde(default)]
    numbering: Numbering,
    #[serde(default)]
    aisle_after: List<u16>,
    #[serde(default)]
    bands: Vec<Band>,
    #[serde(default)]
    wheelchair: List<String>,
    #[serde(default)]
    companion: List<String>,
    #[serde(default)]
    restricted_view: List<String>,
    #[serde(default)]
    blocked: List<String>,
    #[serde(default)]
    days: Vec<toml::Value>,
    #[serde(default)]
    times: Vec<toml::Value>,
}

/// Deserialises a list and rejects an empty one, for keys where that would have a surprising meaning.
pub fn non_empty<'de, D: Deserializer<'de>, T: Deserialize<'de>>(deserializer: D) -> Result<Vec<T>, D::Error> {
    let list = Vec::deserialize(deserializer)?;
    if list.is_empty() {
        return Err(D::Error::custom("the list is empty: add an entry, or remove the key"));
    }
    Ok(list)
}

/// Converts a sketch or a seat list to a plan's JSON, in UTF-8. A file that may already be a plan is only decoded.
pub fn to_plan_json(file: Vec<u8>) -> Result<Vec<u8>, PlanError> {
    // `seat_list::read` returns `None` if the file is not a seat list either. The error then stands.
    let seat_list_or = |error: PlanError| {
        let plan = seat_list::read(&file).unwrap_or(Err(error));
        plan.map(|plan| plan.to_json())
    };
    let text = match onsale_units::file::decode(&file) {
        Ok(text) => text,
        Err(cause) => return seat_list_or(not_text(cause)),
    };
    if !is_sketch(&text) {
        return check_format(&text).map_or_else(seat_list_or, |()| Ok(text.into_owned().into_bytes()));
    }
    let plan = draw(&text, Options::default().seats_max).map_err(|reason| invalid("sketch", reason))?;
    Ok(plan.to_json())
}

fn is_sketch(text: &str) -> bool {
    let is_json = text.trim_ascii_start().starts_with('{');
    let mut lines = text.split(['\n', '\r']);
    !is_json && lines.any(|line| line.trim_ascii_start().starts_with("[[section"))
}

fn draw(text: &str, seats_max: u32) -> Result<Plan, String> {
    if text.len() > BYTES_MAX {
        return Err("a sketch can be at most 2 MiB".into());
    }
    let sketch: Sketch = toml::from_str(text).map_err(|error| toml_error(text, &error))?;
    sketch.check_lengths()?;
    if sketch.stops.len() == 1 {
        return Err("stops: a line needs at least two stops".into());
    }
    let mut plan = Plan { name: sketch.name.clone(), ..Plan::default() };
    // Lay the sections out in a grid. If there is a stage, they are rearranged to face it at the end.
    let (mut cursor, mut seats) = (Point::default(), 0_u64);
    let (mut column, mut bands) = (0, PriceBands::default());
    for (number, section) in (1..).zip(&sketch.section) {
        let error = |reason: &str| format!("section {number} ({:?}): {reason}", section.name);
        section.check_lists().map_err(|reason| error(&reason))?;
        let size = section.size().map_err(error)?;
        let (names, columns) = section.names(&sketch.stops).map_err(|reason| error(&reason))?;
        let seats_each = u64::from(section.rows.unwrap_or(0)) * u64::from(section.seats.unwrap_or(0));
        seats += seats_each * names.len() as u64;
        if plan.zones.len() + names.len() > SECTIONS_MAX || seats > seats_max.into() {
            let limit = format!("a sketch can have at most {SECTIONS_MAX} sections and {seats_max} seats");
            return Err(error(&limit));
        }
        let category = section.category.as_ref().unwrap_or(&section.name);
        if category.trim().is_empty() {
            return Err(error("needs a name or a category"));
        }
        let is_repeated = names.len() > 1;
        for (copy, name) in names.into_iter().enumerate() {
            // Start a new line of the grid when this one is full, or for the first copy of a repeated section.
            if column >= columns || is_repeated && copy == 0 && column > 0 {
                (cursor.x, cursor.y, column) = (0.0, plan.size.height, 0);
            }
            let corner = cursor.plus(Point::new(MARGIN, MARGIN));
            let rows = section.draw_rows(plan.zones.len(), category, &mut bands);
            let standing =
                section.places.map(|places| auditorium::standing_area(&name, places, &bands.declare(category)));
            plan.zones.push(Zone {
                name,
                position: corner,
                rows: rows.map_err(|reason| error(&reason))?,
                areas: standing.into_iter().collect(),
                ..Zone::default()
            });
            (cursor.x, column) = (corner.x + size.width, column + 1);
            plan.size.width = plan.size.width.max(cursor.x + MARGIN);
            plan.size.height = plan.size.height.max(corner.y + size.height);
        }
    }
    plan.size.height += MARGIN;
    let mut names = Vec::from_iter(plan.zones.iter().map(|zone| zone.name.to_lowercase()));
    names.sort_unstable();
    if let Some(pair) = names.windows(2).find(|pair| pair[0] == pair[1]) {
        return Err(format!("two sections are called {:?}", pair[0]));
    }
    plan.categories = bands.declared;
    if let Some(label) = sketch.stage()? {
        auditorium::arrange(&mut plan, label);
    }
    Ok(plan)
}

impl Sketch {
    /// Returns the stage's label. By default, trains, time slots and mostly standing venues have no stage.
    fn stage(&self) -> Result<Option<&str>, &'static str> {
        let seated = self.section.iter().filter(|section| section.rows.is_some()).count();
        let is_repeated = !self.stops.is_empty() || self.section.iter().any(|section| !section.days.is_empty());
        match &self.stage {
            None => Ok((!is_repeated && seated * 2 >= self.section.len()).then_some("Stage")),
            Some(toml::Value::Boolean(has)) => Ok(has.then_some("Stage")),
            Some(toml::Value::String(label)) => Ok(Some(label)),
            Some(_) => Err("stage: must be a label such as \"Screen\", true or false"),
        }
    }

    /// Limits the names before drawing copies them into every seat, leg and slot.
    fn check_lengths(&self) -> Result<(), String> {
        if self.stops.len() > SECTIONS_MAX + 1 {
            return Err(format!("stops: a sketch can have at most {SECTIONS_MAX} sections"));
        }
        let names = self.section.iter().flat_map(|section| {
            section.bands.iter().map(|band| &band.category).chain(&section.category).chain([&section.name])
        });
        let mut names = names.chain(&self.stops).chain([&self.name]);
        match names.find(|name| name.chars().count() > TEXT_CHARS_MAX) {
            Some(name) => {
                Err(format!("the name {:?} is longer than {TEXT_CHARS_MAX} characters", format!("{name:.40}…")))
            }
            None => Ok(()),
        }
    }
}

impl Section {
    fn size(&self) -> Result<Size, &'static str> {
        let is_outside = |&last: &u16| last == 0 || Some(last) >= self.seats;
        match (self.places, self.rows, self.seats) {
            (Some(1..), None, None) if self.aisle_after.len() <= 1 => Ok(STANDING_SIZE),
            // A single `aisle_after` that is outside the row is ignored.
            _ if self.aisle_after.len() > 1 && self.aisle_after.iter().any(is_outside) => {
                Err("`aisle_after` must be at least 1 and less than `seats`")
            }
            (None, Some(rows @ 1..), Some(seats @ 1..)) => {
                Ok(Size { width: self.x(seats).max(STANDING_SIZE.width), height: (f64::from(rows) + 1.0) * ROW_PITCH })
            }
            _ => Err("needs either `places`, or `rows` and `seats`, each at least 1"),
        }
    }

    /// Returns the x coordinate of the seat at this position in its row, counted from 1.
    fn x(&self, seat: u16) -> f64 {
        let aisles = self.aisle_after.iter().filter(|last| seat > **last).count();
        f64::from(seat) * SEAT_PITCH + aisles as f64 * AISLE
    }

    /// Returns a name for each leg or slot, and the number of sections to draw side by side.
    fn names(&self, stops: &[String]) -> Result<(Vec<String>, usize), String> {
        let name = self.name.trim();
        if self.days.is_empty() != self.times.is_empty() {
            return Err("time slots need both `days` and `times`".into());
        }
        if !stops.is_empty() {
            if !self.days.is_empty() {
                return Err("a sketch with `stops` cannot have time slots".into());
            }
            let legs = stops.windows(2).map(|leg| format!("{name} ({} – {})", leg[0].trim(), leg[1].trim()));
            return Ok((legs.collect(), stops.len() - 1));
        }
        if self.days.is_empty() {
            return Ok((vec![name.to_owned()], COLUMNS));
        }
        if self.days.len().saturating_mul(self.times.len()) > SECTIONS_MAX {
            return Err(format!("a sketch can have at most {SECTIONS_MAX} sections"));
        }
        let mut names = Vec::new();
        for day in &self.days {
            for time in &self.times {
                let start = format!("{} {}", read_day(day)?, read_time(time)?);
                names.push(format!("{name} {start}").trim_start().to_owned());
            }
        }
        Ok((names, self.times.len()))
    }
}

/// Returns the text of a date or time, quoted or not, and its numeric components.
fn numbers(value: &toml::Value, separators: &[char]) -> (String, Vec<u32>) {
    let text = match value {
        toml::Value::String(text) => text.trim().to_owned(),
        toml::Value::Datetime(datetime) => datetime.to_string(),
        other => other.to_string(),
    };
    let numbers = text.split(separators).map(|part| part.parse().ok()).collect::<Option<_>>().unwrap_or_default();
    (text, numbers)
}

fn read_day(value: &toml::Value) -> Result<String, String> {
    let (text, numbers) = numbers(value, &['-', '/', '.']);
    let day = match numbers[..] {
        [year @ 1000..=9999, month, day] => Some(format!("{year}-{month:02}-{day:02}")),
        _ => None,
    };
    day.filter(|day| day.parse::<toml::value::Datetime>().is_ok())
        .ok_or_else(|| format!("{text:?} is not a valid date: write it like 2027-03-02"))
}

fn read_time(value: &toml::Value) -> Result<String, String> {
    let (text, numbers) = numbers(value, &[':', '.']);
    match numbers[..] {
        // Zero seconds are allowed. A float is refused, because an unquoted `10.30` arrives as 10.3 and would read as
        // 10:03.
        [hour @ 0..24, minute @ 0..60] | [hour @ 0..24, minute @ 0..60, 0] if !value.is_float() => {
            Ok(format!("{hour:02}:{minute:02}"))
        }
        _ => Err(format!("{text:?} is not a valid time of day: write it like \"10:30\"")),
    }
}

#[cfg(test)]
mod tests;
