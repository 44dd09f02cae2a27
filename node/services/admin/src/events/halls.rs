//! Saved halls: seating plans that belong to an organiser, and that events copy when they are created.

use std::sync::Arc;

use bytes::Bytes;
use cluster::map::Halls;
use onsale_api::halls::{ConvertedPlan, HallList, HallSummary, SaveHall, SavedHall};
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use proto::log::v1::map_change::Change;
use proto::log::v1::{PutHall, RemoveHall};

use crate::refusals::rejected;
use crate::{Admin, organiser};

impl Admin {
    pub fn list_halls(&self, filter: Option<String>, caller: &Operator) -> Answer<HallList> {
        let (owner, map) = (organiser(filter, caller)?, self.map());
        let owner = owner.as_deref();
        let mut halls = Vec::from_iter(map.halls.of(owner).map(HallSummary::from));
        halls.sort_by_cached_key(|hall| hall.name.to_lowercase());
        Ok(HallList {
            halls,
            used_bytes: map.halls.used_bytes(owner),
            quota_bytes: owner.map_or(Halls::CLUSTER_BYTES_MAX, |_| Halls::ORGANISER_BYTES_MAX),
        })
    }

    pub async fn save_hall(
        &self,
        id: String,
        mut hall: SaveHall,
        caller: &Operator,
    ) -> Answer<SavedHall> {
        let map = self.map();
        let owner = match map.halls.get(&id) {
            Some(_) => self.hall(&id, caller)?.organiser.clone(),
            None => organiser(hall.organiser.take(), caller)?.unwrap_or_default(),
        };
        let (organiser, now_ms) = (owner.clone(), self.now_ms());
        let (put, warnings) = self
            .parse_for(&owner, move || hall.into_stored(id, organiser, now_ms))
            .await??;
        // The map enforces the quota, but checking it here keeps an oversized hall out of every node's log.
        map.halls.check(&put).map_err(rejected)?;
        let summary = HallSummary::from(&put);
        self.change_for_organiser(&owner, Change::PutHall(put))
            .await?;
        Ok(SavedHall { summary, warnings })
    }

    /// Unpacks a hall on a blocking thread.
    pub async fn read_hall<T: Send + 'static>(
        &self,
        id: &str,
        caller: &Operator,
        read: impl FnOnce(&PutHall) -> Result<T, Problem> + Send + 'static,
    ) -> Answer<T> {
        let hall = self.hall(id, caller)?;
        let owner = hall.organiser.clone();
        Ok(self.parse_for(&owner, move || read(&hall)).await??)
    }

    pub async fn remove_hall(&self, id: String, caller: &Operator) -> Answer<()> {
        let owner = &self.hall(&id, caller)?.organiser.clone();
        let organiser = owner.clone();
        let remove = Change::RemoveHall(RemoveHall { id, organiser });
        self.change_for_organiser(owner, remove).await
    }

    pub async fn convert_plan(
        &self,
        file: Bytes,
        name: String,
        caller: &Operator,
    ) -> Answer<ConvertedPlan> {
        let owner = caller.organiser.as_deref().unwrap_or_default();
        let convert = move || ConvertedPlan::of(file.into(), name);
        Ok(self.parse_for(owner, convert).await??)
    }

    /// Looks up a hall. Another organiser's hall is reported as not found.
    fn hall(&self, id: &str, caller: &Operator) -> Result<Arc<PutHall>, Problem> {
        let map = self.map();
        let hall = map.halls.get(id);
        let hall = hall.filter(|hall| caller.can_access(&hall.organiser));
        hall.cloned()
            .ok_or_else(|| Problem::new(Reason::UnknownHall, units::message!("plan.unknown")))
    }
}
