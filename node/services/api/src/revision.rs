//! JSON types for revisions, which change the seating plan of an existing event.

mod files;

use std::collections::BTreeMap;

use onsale_plan::revision::SectionChange;
use onsale_proto::channel::v1::SeatMap;
use onsale_units::Message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

pub use self::files::{add_prices, admit_new_sections, rename_sections, without_retired};
use crate::problem::{Problem, invalid};
use crate::responses::Layout;

/// A change to an event's seating plan. Set exactly one of `plan`, `hall_id` and `capacities`.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RevisePlan {
    /// The whole new plan, in the JSON format of seats.pretix.eu. Seats and sections that it lacks are retired.
    pub plan: Option<Box<RawValue>>,
    /// A saved hall to use as the plan. Passes, add-ons and time slots stay, even if the hall lacks them.
    pub hall_id: Option<String>,
    /// New capacities of standing sections.
    pub capacities: Vec<NewCapacity>,
    /// Whether seats with the same ID are always the same seat. By default, labels win over IDs that are not UUIDs.
    pub match_ids: bool,
    /// The new names of renamed sections, by their current names.
    pub renames: BTreeMap<String, String>,
    /// Prices for the categories that have none yet.
    pub prices: BTreeMap<String, CategoryPrice>,
    /// Refuses the revision if the plan no longer has this version.
    pub plan_version: Option<u32>,
    /// Reports the effects without changing anything.
    pub preview: bool,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewCapacity {
    pub section: SectionChoice,
    pub capacity: u32,
}

/// A section's index or name.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum SectionChoice {
    Index(u16),
    Name(String),
}

/// One amount such as `"12.50"` for all ticket types, or an amount for each type that is sold.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum CategoryPrice {
    Same(String),
    ByType(BTreeMap<String, String>),
}

/// The effects of a revision.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Revised {
    /// False for a preview, and if nothing differs.
    pub applied: bool,
    /// Whether the plan, the prices or the policy differ from the event's.
    pub changed: bool,
    /// The version that the event's plan has now.
    pub plan_version: u32,
    pub capacity_before: u64,
    pub capacity: u64,
    /// The first 200 changed sections.
    pub changes: Vec<RevisedSection>,
    pub changed_sections: usize,
    /// The number of existing seats that are on sale, and that the plan blocks.
    #[serde(default)]
    pub newly_blocked: usize,
    /// The categories that need a price before the revision can be applied.
    pub unpriced: Vec<String>,
    /// The first 100 orders and holds that prevent the revision.
    pub conflicts: Vec<PlanConflict>,
    pub conflict_count: usize,
    /// The number of sold and held places in each standing section that would become too small.
    pub overfull: BTreeMap<String, u32>,
    pub warnings: Vec<Message>,
}

/// The changes in one section. The numbers count seats or standing places.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RevisedSection {
    pub section: u16,
    pub name: String,
    /// Set if the section is renamed.
    pub previous_name: Option<String>,
    pub capacity: u32,
    pub added: u32,
    pub retired: u32,
    pub relabelled: u32,
    /// Those with another price category or other attributes.
    pub recategorised: u32,
}

/// An order or a hold that has a place which the revision would take away.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PlanConflict {
    pub order_id: Option<String>,
    /// Set if there is no order yet.
    pub hold_id: Option<String>,
    /// The names of its places.
    pub places: Vec<String>,
}

/// An event's layout. Retired seats and sections keep their indices in it, and should not be drawn.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct EventLayout {
    #[serde(flatten)]
    pub layout: Layout,
    /// Starts at 0 and rises with each revision.
    #[serde(default)]
    pub plan_version: u32,
    /// The indices of the section and the seat.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub retired_seats: Vec<[u32; 2]>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub retired_sections: Vec<u32>,
}

impl From<&SectionChange> for RevisedSection {
    fn from(change: &SectionChange) -> RevisedSection {
        RevisedSection {
            section: change.section,
            name: change.name.clone(),
            previous_name: change.previous_name.clone(),
            capacity: change.capacity,
            added: change.added,
            retired: change.retired,
            relabelled: change.relabelled,
            recategorised: change.recategorised,
        }
    }
}

pub fn set_capacities(map: &mut SeatMap, capacities: &[NewCapacity]) -> Result<(), Problem> {
    let names = onsale_units::text::Names::new(onsale_plan::revision::section_names(map));
    for NewCapacity { section, capacity } in capacities {
        let (index, name) = match section {
            SectionChoice::Index(index) => (Some(usize::from(*index)), index.to_string()),
            SectionChoice::Name(name) => (names.find(name), name.clone()),
        };
        let section = index.and_then(|index| map.sections.get_mut(index));
        let Some(section) = section.filter(|it| it.rows.is_empty() && !it.retired) else {
            return invalid(onsale_units::message!("revision.standing", name));
        };
        if !(1..=onsale_core::venue::SEATS_MAX).contains(capacity) {
            return invalid(onsale_units::message!("revision.capacity"));
        }
        section.capacity = *capacity;
    }
    Ok(())
}
