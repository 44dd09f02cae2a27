//! Halls, which are saved seating plans, and the conversion of files to seating plans.

use onsale_auth::role::Right::*;
use schemars::JsonSchema;
use serde::Deserialize;

use super::lifecycle::LayoutQuery;
use crate::halls::{self, ConvertedPlan, Hall, HallList, SavedHall};
use crate::operation::{Id, Recording, needs, operations};
use crate::profile::OrganiserQuery;
use crate::responses::Layout;

operations! {
    /// Lists the saved halls of one organiser, or all that the key may see.
    ListHalls: GET "/v1/halls" {
        policy: needs(ReadEvents).organiser_scoped(),
        query: OrganiserQuery,
        response: HallList,
    }

    /// Returns a hall with the editor's data.
    GetHall: GET "/v1/halls/{hall_id}" {
        policy: needs(ReadEvents).organiser_scoped(),
        path: { hall_id: Id },
        response: Hall,
    }

    /// Saves a hall under a UUID of your choice. Existing events keep their own plans.
    SaveHall: PUT "/v1/halls/{hall_id}" {
        policy: needs(ManageEvents).large_body().organiser_scoped(),
        path: { hall_id: Id },
        body: halls::SaveHall,
        response: SavedHall,
    }

    /// Deletes a hall. Existing events keep their own plans.
    DeleteHall: DELETE "/v1/halls/{hall_id}" {
        policy: needs(ManageEvents).organiser_scoped(),
        path: { hall_id: Id },
    }

    /// Returns a hall's seating plan in the format from which events are created.
    GetHallPlan: GET "/v1/halls/{hall_id}/plan" {
        policy: needs(ReadEvents).organiser_scoped(),
        path: { hall_id: Id },
        query: PlanQuery,
        response: serde_json::Map<String, serde_json::Value>,
        output: Reply,
    }

    /// Returns the layout that an event in this hall would have, with the event ID 0.
    GetHallLayout: GET "/v1/halls/{hall_id}/layout" {
        policy: needs(ReadEvents).organiser_scoped(),
        path: { hall_id: Id },
        query: LayoutQuery,
        response: Layout,
    }

    /// Converts a pretix plan, a sketch or a seat list to a seating plan. Nothing is saved.
    ConvertPlan: POST "/v1/plans/convert" {
        policy: needs(ManageEvents).large_body().organiser_scoped().recorded(Recording::Quiet),
        query: ConvertQuery,
        file: ["application/octet-stream"],
        response: ConvertedPlan,
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PlanQuery {
    /// `pretix` leaves out the fields that only Onsale reads.
    pub form: Option<PlanForm>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PlanForm {
    Pretix,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConvertQuery {
    /// The plan's name, if the file has none.
    #[serde(default)]
    pub name: String,
    /// `wheelchair` or `ordinary`: what the seats are that have another tool's mark of a wheelchair place.
    pub wheelchair_marks: Option<String>,
}
