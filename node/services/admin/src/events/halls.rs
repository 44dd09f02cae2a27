//! Saved halls: seating plans that belong to an organiser, and that events copy when they are created.

use bytes::Bytes;
use onsale_api::halls::{ConvertedPlan, HallList, HallSummary, SaveHall, SavedHall};
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_cluster::map::{Halls, MapRejection};
use onsale_domain::command::Service;
use onsale_domain::organiser::halls::{self, GetHall, ListHalls};
use onsale_engine::organisers::Freshness;
use onsale_proto::log::v1::PutHall;

use crate::records::legacy::{hall_from_proto, hall_to_proto};
use crate::{Admin, organiser};

impl Admin {
    /// Lists the halls of one organiser, or all that the caller may see.
    pub async fn halls(&self, filter: Option<String>, caller: &Operator) -> Answer<HallList> {
        let only = organiser(filter, caller)?;
        let owners = self.record_owners(only.as_deref());
        let quota = halls::QUOTA_BYTES as usize;
        let quota_bytes = match only {
            Some(_) => quota,
            None => Halls::CLUSTER_BYTES_MAX.max(owners.len() * quota),
        };
        let (mut halls, mut used_bytes) = (Vec::new(), 0);
        for (_, listed) in self.read_each(owners, &ListHalls, Freshness::PreferLatest).await {
            for (hall, bytes) in listed? {
                halls.push(HallSummary::from(&hall_to_proto(&hall)?));
                used_bytes += bytes as usize;
            }
        }
        halls.sort_by_cached_key(|hall| (hall.name.to_lowercase(), hall.hall_id.clone()));
        Ok(HallList { halls, used_bytes, quota_bytes })
    }

    pub async fn save_hall(&self, id: String, mut hall: SaveHall, caller: &Operator) -> Answer<SavedHall> {
        // An existing hall keeps its owner, whichever organiser the request names.
        let (query, named) = (GetHall { id: id.clone() }, hall.organiser.take());
        let likely = caller.organiser.as_deref().or(named.as_deref());
        let likely = likely.unwrap_or_default().to_owned();
        let stored = self.read_records(&likely, &query, Freshness::PreferLatest);
        let owner = if stored.await?.is_some() {
            likely
        } else {
            match self.other_owner(&likely, &query).await {
                Some(owner) if caller.can_access(&owner) => owner,
                Some(_) => return Err(unknown_hall().into()),
                None => organiser(named, caller)?.unwrap_or_default(),
            }
        };
        let (organiser, now_ms) = (owner.clone(), self.now_ms());
        let (put, warnings) = self.parse_for(&owner, move || hall.into_stored(id, organiser, now_ms)).await??;
        let (summary, hall) = (HallSummary::from(&put), hall_from_proto(&put).into());
        let errors =
            [(halls::CHANGED, MapRejection::HallChanged), (halls::QUOTA_EXCEEDED, MapRejection::HallQuotaExceeded)];
        self.write_record(&owner, Service::PutHall { hall }, &errors).await?;
        Ok(SavedHall { summary, warnings })
    }

    /// Unpacks a hall on a blocking thread.
    pub async fn read_hall<T: Send + 'static>(
        &self,
        id: &str,
        caller: &Operator,
        read: impl FnOnce(&PutHall) -> Result<T, Problem> + Send + 'static,
    ) -> Answer<T> {
        let hall = self.hall(id, caller).await?;
        let owner = hall.organiser.clone();
        Ok(self.parse_for(&owner, move || read(&hall)).await??)
    }

    pub async fn remove_hall(&self, id: String, caller: &Operator) -> Answer<()> {
        let owner = self.hall(&id, caller).await?.organiser;
        self.write_record(&owner, Service::RemoveHall { id }, &[]).await
    }

    pub async fn convert_plan(
        &self,
        file: Bytes,
        name: String,
        wheelchair_marks: Option<String>,
        caller: &Operator,
    ) -> Answer<ConvertedPlan> {
        let owner = caller.organiser.as_deref().unwrap_or_default();
        let convert = move || ConvertedPlan::of(file.into(), name, wheelchair_marks.as_deref());
        Ok(self.parse_for(owner, convert).await??)
    }

    /// Looks up a hall. Another organiser's hall is reported as not found.
    async fn hall(&self, id: &str, caller: &Operator) -> Result<PutHall, Problem> {
        let query = GetHall { id: id.to_owned() };
        let found = self.find_record(caller.organiser.as_deref(), "", &query);
        hall_to_proto(&found.await?.ok_or_else(unknown_hall)?.1)
    }
}

fn unknown_hall() -> Problem {
    Problem::new(Reason::UnknownHall, onsale_units::message!("plan.unknown"))
}
