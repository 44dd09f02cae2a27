//! The request and the responses for closing, reopening and cancelling sections.

use onsale_domain::event::sections::SectionStatus;
use onsale_proto::channel::v1::SeatMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::{Problem, invalid};
use crate::revision::SectionChoice;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum NewSectionStatus {
    Open,
    Closed,
    Cancelled,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetSectionStatus {
    /// A closed section is off sale, and its tickets stay valid. A cancelled one refunds them, and cannot be reopened.
    pub status: NewSectionStatus,
    /// Sections by index or name.
    #[serde(default)]
    pub sections: Vec<SectionChoice>,
    /// Local dates such as `2027-03-02`. Each selects all time slots of that day.
    #[serde(default)]
    pub days: Vec<String>,
    /// Whether the passes that include a cancelled day stay valid for their other days, or are refunded in full.
    /// Required if any is sold or held.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep_passes: Option<bool>,
    /// Reports the effects without changing anything.
    #[serde(default)]
    pub preview: bool,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct SectionStatusChange {
    pub applied: bool,
    /// The indices of the sections whose status changes, including passes.
    pub sections: Vec<u16>,
    /// The names of the passes that are affected because they include a cancelled day.
    pub passes: Vec<String>,
    /// The orders, tickets and unpaid holds in the sections. Only a cancellation ends them.
    pub orders: usize,
    pub tickets: u64,
    pub holds: usize,
    /// The total refund of a cancellation in minor units, without open leases.
    pub refund: i64,
    pub decimals: u8,
    pub currency: String,
}

/// The indices of the sections that are not open.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct SectionStatuses {
    pub closed: Vec<u16>,
    pub cancelled: Vec<u16>,
    pub retired: Vec<u16>,
    /// The orders whose cancelled tickets have yet to be refunded.
    pub orders_to_refund: usize,
}

impl From<NewSectionStatus> for SectionStatus {
    fn from(status: NewSectionStatus) -> SectionStatus {
        match status {
            NewSectionStatus::Open => SectionStatus::Open,
            NewSectionStatus::Closed => SectionStatus::Closed,
            NewSectionStatus::Cancelled => SectionStatus::Cancelled,
        }
    }
}

/// Each day costs a pass over all sections.
const DAYS_MAX: usize = 400;
const DAY_MS: i64 = 86_400_000;

impl SetSectionStatus {
    /// Returns the sorted indices of the selected sections.
    pub fn indices(&self, map: &SeatMap) -> Result<Vec<u16>, Problem> {
        if self.days.len() > DAYS_MAX {
            return invalid(format!("days: must have at most {DAYS_MAX} dates"));
        }
        let mut found = section_indices(&self.sections, map)?;
        for day in &self.days {
            let Ok(date) = day.parse::<jiff::civil::Date>() else {
                return invalid(format!("days: {day:?} is not a date such as 2027-03-02"));
            };
            let from_ms = onsale_units::slot::to_local_ms(date.at(0, 0, 0, 0));
            let before = found.len();
            found.extend((0..=u16::MAX).zip(&map.sections).filter_map(|(index, section)| {
                let start_ms = section.slot.as_ref()?.local_start_ms;
                (!section.retired && (from_ms..from_ms + DAY_MS).contains(&start_ms)).then_some(index)
            }));
            if found.len() == before {
                return invalid(format!("days: the event has no time slot on {day}"));
            }
        }
        if found.is_empty() {
            return invalid("sections: name at least one section or day");
        }
        found.sort_unstable();
        found.dedup();
        Ok(found)
    }
}

pub(crate) fn section_indices(choices: &[SectionChoice], map: &SeatMap) -> Result<Vec<u16>, Problem> {
    let names = onsale_units::text::Names::new(onsale_plan::revision::section_names(map));
    let mut found = Vec::new();
    for choice in choices {
        found.push(match choice {
            SectionChoice::Index(index) => *index,
            SectionChoice::Name(name) => match names.find(name) {
                Some(index) => index as u16,
                None => return invalid(format!("sections: the event has no section {name:?}")),
            },
        });
    }
    Ok(found)
}
