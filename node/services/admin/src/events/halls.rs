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
    pub fn list_halls(&self, named: Option<String>, by: &Operator) -> Answer<HallList> {
        let (owner, map) = (organiser(named, by)?, self.parts.cluster.map());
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
        by: &Operator,
    ) -> Answer<SavedHall> {
        let map = self.parts.cluster.map();
        let owner = match map.halls.get(&id) {
            Some(_) => self.hall(&id, by)?.organiser.clone(),
            None => organiser(hall.organiser.take(), by)?.unwrap_or_default(),
        };
        let (organiser, now_ms) = (owner.clone(), self.now_ms());
        let (put, warnings) = self
            .parse_for(&owner, move || hall.into_stored(id, organiser, now_ms))
            .await??;
        // Apply decides, but a hall beyond the quota should not be written to every node's log.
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
        by: &Operator,
        read: impl FnOnce(&PutHall) -> Result<T, Problem> + Send + 'static,
    ) -> Answer<T> {
        let hall = self.hall(id, by)?;
        let owner = hall.organiser.clone();
        Ok(self.parse_for(&owner, move || read(&hall)).await??)
    }

    pub async fn remove_hall(&self, id: String, by: &Operator) -> Answer<()> {
        let owner = &self.hall(&id, by)?.organiser.clone();
        self.change_for_organiser(
            owner,
            Change::RemoveHall(RemoveHall {
                id,
                organiser: owner.clone(),
            }),
        )
        .await
    }

    pub async fn convert_plan(
        &self,
        file: Bytes,
        name: String,
        by: &Operator,
    ) -> Answer<ConvertedPlan> {
        let owner = by.organiser.as_deref().unwrap_or_default();
        Ok(self
            .parse_for(owner, move || ConvertedPlan::of(file.into(), name))
            .await??)
    }

    /// Another organiser's hall is not found.
    fn hall(&self, id: &str, by: &Operator) -> Result<Arc<PutHall>, Problem> {
        let map = self.parts.cluster.map();
        let hall = map.halls.get(id).filter(|hall| by.knows(&hall.organiser));
        hall.cloned()
            .ok_or_else(|| Problem::new(Reason::UnknownHall, units::message!("plan.unknown")))
    }
}
