//! Saved halls: seating plans that belong to an organiser, and that events copy when they are created.

use onsale_admin::caller::organiser;
use onsale_admin::records::legacy::{hall_from_proto, hall_to_proto};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::halls::{ConvertedPlan, Hall, HallList, HallSummary, SavedHall, plan_of};
use onsale_api::operation::Reply;
use onsale_api::operations::events::halls::{
    ConvertPlan, DeleteHall, GetHall, GetHallLayout, GetHallPlan, ListHalls, SaveHall,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::Layout;
use onsale_api::text::id_text;
use onsale_core::ids::SaleId;
use onsale_domain::administration::halls;
use onsale_domain::command::Service;
use onsale_engine::organisers::Freshness;
use onsale_log::v1::PutHall;
use onsale_map::{Halls, MapRejection};

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::list_halls);
    routes.add(EventAdmin::save_hall);
    routes.add(EventAdmin::delete_hall);
    routes.add(EventAdmin::convert_plan);
    routes.add(EventAdmin::get_hall);
    routes.add(EventAdmin::get_hall_plan);
    routes.add(EventAdmin::get_hall_layout);
}

impl EventAdmin {
    async fn get_hall(&self, call: &Call, GetHall { hall_id }: GetHall) -> Answer<Hall> {
        self.read_hall(&id_text(hall_id.0), &call.caller, Hall::of).await
    }

    async fn get_hall_plan(&self, call: &Call, GetHallPlan { hall_id, query }: GetHallPlan) -> Answer<Reply> {
        let read = move |hall: &PutHall| {
            let plan = plan_of(hall)?.plan;
            Ok(if query.form.is_some() { plan.for_pretix() } else { plan })
        };
        let plan = self.read_hall(&id_text(hall_id.0), &call.caller, read).await?;
        Ok(call.json(&plan)?)
    }

    async fn get_hall_layout(&self, call: &Call, GetHallLayout { hall_id, query }: GetHallLayout) -> Answer<Layout> {
        let positions_only = query.wants_positions_only()?;
        let read =
            move |hall: &PutHall| Ok(crate::layout::view(SaleId::default(), plan_of(hall)?.seat_map, positions_only));
        self.read_hall(&id_text(hall_id.0), &call.caller, read).await
    }

    async fn list_halls(&self, call: &Call, ListHalls { query }: ListHalls) -> Answer<HallList> {
        let only = organiser(query.organiser, &call.caller)?;
        let owners = self.node.record_owners(only.as_deref());
        let quota = halls::QUOTA_BYTES as usize;
        let quota_bytes = match only {
            Some(_) => quota,
            None => Halls::CLUSTER_BYTES_MAX.max(owners.len() * quota),
        };
        let (mut halls, mut used_bytes) = (Vec::new(), 0);
        for (_, listed) in self.node.read_each(owners, &halls::ListHalls, Freshness::PreferLatest).await {
            for (hall, bytes) in listed? {
                halls.push(HallSummary::from(&hall_to_proto(&hall)?));
                used_bytes += bytes as usize;
            }
        }
        halls.sort_by_cached_key(|hall| (hall.name.to_lowercase(), hall.hall_id.clone()));
        Ok(HallList { halls, used_bytes, quota_bytes })
    }

    async fn save_hall(&self, call: &Call, SaveHall { hall_id, body: mut hall }: SaveHall) -> Answer<SavedHall> {
        let id = id_text(hall_id.0);
        // An existing hall keeps its owner, whichever organiser the request names.
        let (query, named) = (halls::GetHall { id: id.clone() }, hall.organiser.take());
        let likely = call.caller.organiser.as_deref().or(named.as_deref()).unwrap_or_default().to_owned();
        let stored = self.node.read_records(&likely, &query, Freshness::PreferLatest);
        let owner = if stored.await?.is_some() {
            likely
        } else {
            match self.node.other_owner(&likely, &query).await {
                Some(owner) if call.caller.can_access(&owner) => owner,
                Some(_) => return Err(unknown_hall().into()),
                None => organiser(named, &call.caller)?.unwrap_or_default(),
            }
        };
        let (organiser, now_ms) = (owner.clone(), self.node.now_ms());
        let (put, warnings) = self.node.parse_for(&owner, move || hall.into_stored(id, organiser, now_ms)).await??;
        let (summary, hall) = (HallSummary::from(&put), hall_from_proto(&put).into());
        let errors =
            [(halls::CHANGED, MapRejection::HallChanged), (halls::QUOTA_EXCEEDED, MapRejection::HallQuotaExceeded)];
        self.node.write_record(&owner, Service::PutHall { hall }, &errors).await?;
        Ok(SavedHall { summary, warnings })
    }

    /// Unpacks a hall on a blocking thread.
    pub(crate) async fn read_hall<T: Send + 'static>(
        &self,
        id: &str,
        caller: &Caller,
        read: impl FnOnce(&PutHall) -> Result<T, Problem> + Send + 'static,
    ) -> Answer<T> {
        let hall = self.hall(id, caller).await?;
        let owner = hall.organiser.clone();
        Ok(self.node.parse_for(&owner, move || read(&hall)).await??)
    }

    async fn delete_hall(&self, call: &Call, DeleteHall { hall_id }: DeleteHall) -> Answer<()> {
        let id = id_text(hall_id.0);
        let owner = self.hall(&id, &call.caller).await?.organiser;
        self.node.write_record(&owner, Service::RemoveHall { id }, &[]).await
    }

    async fn convert_plan(&self, call: &Call, ConvertPlan { query, file }: ConvertPlan) -> Answer<ConvertedPlan> {
        let convert = move || ConvertedPlan::of(file.into(), query.name, query.wheelchair_marks.as_deref());
        Ok(self.node.parse_for(call.caller.tenant(), convert).await??)
    }

    /// Looks up a hall. Another organiser's hall is reported as not found.
    async fn hall(&self, id: &str, caller: &Caller) -> Result<PutHall, Problem> {
        let query = halls::GetHall { id: id.to_owned() };
        let found = self.node.find_record(caller.organiser.as_deref(), "", &query);
        hall_to_proto(&found.await?.ok_or_else(unknown_hall)?.1)
    }
}

fn unknown_hall() -> Problem {
    Problem::new(Reason::UnknownHall, onsale_units::message!("plan.unknown"))
}
