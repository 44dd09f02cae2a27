//! JSON types for halls (saved, reusable seating plans), and their conversion to and from the stored form.

use onsale_log::v1::{HallCategory, PutHall};
use onsale_map::Halls;
use onsale_plan::{Normalised, Options, PlanError};
use onsale_units::Message;
use prost::Message as _;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};

use crate::problem::{Problem, Reason};
use crate::requests;
use crate::responses::Category;
use crate::text::time_text;

const DOCUMENT_BYTES_MAX: usize = 16 << 20;

/// A new hall, or its next version.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SaveHall {
    name: String,
    /// The owner of a new hall. Defaults to the key's organiser.
    pub organiser: Option<String>,
    /// The version that this one replaces, or 0 for a new hall.
    #[serde(default)]
    version: u32,
    /// The seating plan, in the JSON format of seats.pretix.eu. It may have no seats yet.
    plan: Box<RawValue>,
    /// The editor's own data, with its background picture. Omit it if you change the plan in another way.
    document: Option<Box<RawValue>>,
}

#[derive(Serialize, JsonSchema)]
pub struct HallSummary {
    pub hall_id: String,
    pub organiser: String,
    pub name: String,
    /// Starts at 1 and rises with each save.
    pub version: u32,
    pub saved_at: String,
    pub seats: u32,
    /// The capacity of the standing areas.
    pub standing: u32,
    /// The number of seats that are wheelchair places.
    pub wheelchair: u32,
    pub sections: u32,
    /// The price categories, the most expensive first.
    pub categories: Vec<Category>,
}

#[derive(Serialize, JsonSchema)]
pub struct HallList {
    /// Sorted by name.
    pub halls: Vec<HallSummary>,
    /// How much of the quota is used. A hall counts as at least 32 KiB.
    pub used_bytes: usize,
    /// The organiser's quota, or the cluster's if the list covers all organisers.
    pub quota_bytes: usize,
}

#[derive(Serialize, JsonSchema)]
pub struct SavedHall {
    #[serde(flatten)]
    pub summary: HallSummary,
    pub warnings: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct Hall {
    #[serde(flatten)]
    pub summary: HallSummary,
    /// The editor's own data, or null.
    pub document: Box<RawValue>,
}

#[derive(Serialize, JsonSchema)]
pub struct ConvertedPlan {
    /// The plan in the format from which halls and events are created.
    pub plan: Box<RawValue>,
    pub warnings: Vec<Message>,
}

impl SaveHall {
    /// Checks and compresses the hall, which is slow for a large one. Also returns the plan's warnings.
    pub fn into_stored(
        self,
        id: String,
        organiser: String,
        saved_at_ms: u64,
    ) -> Result<(PutHall, Vec<String>), Problem> {
        requests::require_text("name", &self.name)?;
        let document = self.document.as_deref().map_or("null", RawValue::get);
        if document.len() > DOCUMENT_BYTES_MAX {
            return Err(too_large());
        }
        let options = Options { requires_wheelchair_choice: true, ..Options::default() };
        let result = onsale_plan::normalise(self.plan.get().as_bytes(), &options);
        let Normalised { mut plan, seat_map, report } = result.map_err(invalid)?;
        plan.name = self.name.trim().into();
        let json = plan.to_json();
        let categories = seat_map.categories.into_iter().map(|it| HallCategory { name: it.name, color: it.color });
        let put = PutHall {
            id,
            organiser,
            name: plan.name,
            version: self.version.wrapping_add(1),
            saved_at_ms,
            seats: report.seats,
            standing: report.standing,
            wheelchair: report.accessible,
            sections: report.sections,
            categories: categories.collect(),
            plan: onsale_plan::pack(&json).map_err(Problem::internal)?,
            document: onsale_plan::pack(document.as_bytes()).map_err(Problem::internal)?,
        };
        if put.encoded_len() > Halls::HALL_BYTES_MAX || json.len() > onsale_plan::BYTES_MAX {
            return Err(too_large());
        }
        Ok((put, report.warnings))
    }
}

impl From<&PutHall> for HallSummary {
    fn from(hall: &PutHall) -> HallSummary {
        let categories = hall.categories.iter().map(|it| Category { name: it.name.clone(), color: it.color.clone() });
        HallSummary {
            hall_id: hall.id.clone(),
            organiser: hall.organiser.clone(),
            name: hall.name.clone(),
            version: hall.version,
            saved_at: time_text(hall.saved_at_ms),
            seats: hall.seats,
            standing: hall.standing,
            wheelchair: hall.wheelchair,
            sections: hall.sections,
            categories: categories.collect(),
        }
    }
}

impl Hall {
    pub fn of(hall: &PutHall) -> Result<Hall, Problem> {
        let document = serde_json::from_slice(&onsale_plan::unpack(&hall.document).map_err(Problem::internal)?);
        Ok(Hall { summary: hall.into(), document: document.map_err(Problem::internal)? })
    }
}

pub fn plan_of(hall: &PutHall) -> Result<Normalised, Problem> {
    let json = onsale_plan::unpack(&hall.plan).map_err(Problem::internal)?;
    onsale_plan::normalise(&json, &Options::default()).map_err(Problem::internal)
}

impl ConvertedPlan {
    /// Reads a pretix plan, a sketch or a seat list. `name` is used if the file has none.
    pub fn of(file: Vec<u8>, name: String, wheelchair_marks: Option<&str>) -> Result<ConvertedPlan, Problem> {
        requests::validate_text("name", &name)?;
        let wheelchair_marks = wheelchair_marks.map(str::parse).transpose();
        let wheelchair_marks =
            wheelchair_marks.map_err(|why| Problem::bad_request(format!("wheelchair_marks: {why}")))?;
        let options =
            Options { dedupe: true, requires_wheelchair_choice: true, wheelchair_marks, ..Options::default() };
        let result = onsale_plan::to_plan_json(file).and_then(|json| onsale_plan::normalise(&json, &options));
        let Normalised { mut plan, report, .. } = result.map_err(invalid)?;
        if plan.name.trim().is_empty() {
            plan.name = name;
        }
        let mut warnings = Vec::from_iter(report.warnings.into_iter().map(Message::from));
        if report.duplicate_seats > 0 {
            warnings.push(onsale_units::message!("plan.ids", report.duplicate_seats));
        }
        Ok(ConvertedPlan { plan: to_raw_value(&plan).map_err(Problem::internal)?, warnings })
    }
}

fn too_large() -> Problem {
    Problem::new(Reason::TooLarge, onsale_units::message!("plan.large"))
}

fn invalid(error: PlanError) -> Problem {
    Problem::new(Reason::InvalidPlan, error)
}
