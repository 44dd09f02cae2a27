//! Makes a revision from a plan file, a saved hall or new capacities.

use std::sync::Arc;

use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::events::revision::RevisePlan;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests;
use onsale_api::revision::{Revised, set_capacities};
use onsale_api::text::id_text;
use onsale_core::ids::SaleId;
use onsale_plan::revision::{Hints, Wanted};
use onsale_plan::{Imported, Options, unpack};
use onsale_proto::channel::v1::SeatMap;
use onsale_units::message;
use onsale_units::text::same_in_order;
use serde_json::value::RawValue;

use super::Revision;
use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::revise_plan);
}

impl EventAdmin {
    async fn revise_plan(&self, call: &Call, RevisePlan { event_id, body: request }: RevisePlan) -> Answer<Revised> {
        self.node.leading_replica(event_id)?;
        let sources = [request.plan.is_some(), request.hall_id.is_some(), !request.capacities.is_empty()];
        if sources.iter().filter(|is_set| **is_set).count() != 1 {
            return Err(Problem::bad_request("set exactly one of plan, hall_id and capacities").into());
        }
        let _guard = self.node.event_locks.lock(event_id).await;
        let replica = self.node.fresh_replica(event_id).await?;
        let map = self.whole_map(&replica).await?;
        let mut hints =
            Hints { keep: Vec::new(), renames: request.renames.into_iter().collect(), trusts_ids: request.match_ids };
        if request.hall_id.is_some() {
            // Passes, add-ons and time slots belong to no hall, so they stay.
            let policy = self.node.read(&replica, |sale, _| Arc::clone(sale.policy())).await?;
            let inventory = &policy.inventory;
            hints.keep.extend(inventory.passes.iter().flat_map(|it| &it.includes));
            hints.keep.extend(inventory.passes.iter().map(|it| it.section));
            hints.keep.extend(inventory.additions.iter().map(|it| it.section));
            hints.keep.extend(inventory.slots.iter().map(|it| it.section));
        }
        let plan_version = request.plan_version.or(Some(map.version));
        let plan = if request.capacities.is_empty() {
            let plan = self.wanted_plan(&call.caller, event_id, request.plan, request.hall_id).await?;
            // A change that is meant for a whole series or venue must not bring back the hall that this event has left.
            let has_moved = self.node.read(&replica, |sale, _| sale.extensions().moved.last_request.is_some()).await?;
            if has_moved && !same_in_order(&plan.seat_map.name, &map.name) {
                let reason = message!("revision.hall", map.name, plan.seat_map.name);
                return Err(Problem::new(Reason::Conflict, reason).permanent().into());
            }
            // An outdated request is refused for its version, not for its names.
            if plan_version == Some(map.version) {
                check_renames(&hints.renames, &map, &plan.seat_map)?;
            }
            Wanted::Plan(plan.into())
        } else {
            let capacities = request.capacities;
            let edit = move || {
                let mut map = Arc::unwrap_or_clone(map);
                set_capacities(&mut map, &capacities).map(|()| map)
            };
            Wanted::Edited(self.node.parse(event_id, edit).await??)
        };
        let revision = Revision { plan, hints, new_prices: request.prices, plan_version, ..Revision::default() };
        self.revise(&call.caller, event_id, (!request.preview).then_some(call.key), revision).await
    }

    /// Reads a plan from a request, or from a hall that the caller may see.
    pub(crate) async fn wanted_plan(
        &self,
        caller: &Caller,
        event_id: SaleId,
        plan: Option<Box<RawValue>>,
        hall_id: Option<String>,
    ) -> Answer<Imported> {
        match (plan, hall_id) {
            (Some(plan), None) => {
                Ok(self.node.parse(event_id, move || import(plan.get().as_bytes(), Source::Request)).await??)
            }
            (None, Some(id)) => {
                let id = id_text(requests::id("hall_id", &id)?);
                self.read_hall(&id, caller, |hall| import(&unpack(&hall.plan).map_err(internal)?, Source::Hall)).await
            }
            _ => Err(Problem::bad_request("set exactly one of plan and hall_id").into()),
        }
    }
}

/// Refuses a rename that would be ignored. One that was already applied is accepted, so that a retry succeeds.
fn check_renames(renames: &[(String, String)], current: &SeatMap, wanted: &SeatMap) -> Result<(), Problem> {
    let has = |map: &SeatMap, name: &str| {
        let name = name.trim().to_lowercase();
        map.sections.iter().any(|it| !it.retired && it.name.trim().to_lowercase() == name)
    };
    match renames.iter().find(|(old, new)| !(has(wanted, new) && (has(current, old) || has(current, new)))) {
        Some((old, new)) => Err(Problem::bad_request(format!(
            "renames: cannot rename {old:?} to {new:?}. The event must have the first section, and the plan the second"
        ))),
        None => Ok(()),
    }
}

enum Source {
    Request,
    /// It was checked when it was saved.
    Hall,
}

fn import(json: &[u8], source: Source) -> Result<Imported, Problem> {
    let is_new = matches!(source, Source::Request);
    // The event may have been created from a file with duplicate IDs. Such seats are matched by their labels.
    let options = Options { dedupe: true, requires_wheelchair_choice: is_new, ..Options::default() };
    onsale_plan::read(json, &options).map_err(|error| Problem::new(Reason::InvalidPlan, error))
}
