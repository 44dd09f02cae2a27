//! Pins the pictures of a series in the cluster map, so that they are kept even if no performance shows them.

use std::collections::BTreeSet;

use onsale_api::call::Answer;
use onsale_api::series::details::SharedDetails;
use onsale_core::ids::IdempotencyKey;
use onsale_domain::administration::series::{GetSeries, SeriesChange, Values};
use onsale_domain::command::Service;
use onsale_log::v1::PinUploads;
use onsale_log::v1::map_change::Change;

use crate::EventAdmin;

/// A concurrent change may overwrite the pins, so they are compared again after each write.
const ATTEMPTS: usize = 3;

impl EventAdmin {
    /// Sends a change to the organiser. Its pictures are pinned first, so a crash can only keep too many.
    pub(super) async fn submit_series_change(
        &self,
        organiser: &str,
        key: IdempotencyKey,
        change: Box<SeriesChange>,
    ) -> Answer<()> {
        let series = change.series;
        let mut ids = self.node.map().pinned_uploads(series);
        ids.extend(pictures(&change.initial).chain(pictures(&change.set)));
        let has_pictures = !ids.is_empty();
        self.pin_uploads(organiser, series, ids).await?;
        self.node.run_for_organiser(organiser, key, Service::ChangeSeries { change }).await?;
        if has_pictures {
            // The change is committed. If this fails, the next one releases the old pictures.
            let _ = self.release_old_pictures(organiser, series).await;
        }
        Ok(())
    }

    async fn release_old_pictures(&self, organiser: &str, series: u64) -> Answer<()> {
        for _ in 0..ATTEMPTS {
            let stored = self.node.query_organiser(organiser, &GetSeries { series }).await?;
            let map = self.node.map();
            // Some performances may have been transferred to another organiser, which has its own details.
            let mut ids = map.pinned_uploads(series);
            ids.retain(|id| map.upload_entry(id).is_some_and(|it| it.organiser != organiser));
            ids.extend(pictures(&stored.unwrap_or_default().details.values));
            if !self.pin_uploads(organiser, series, ids).await? {
                break;
            }
        }
        Ok(())
    }

    /// Returns whether the pins had to change.
    async fn pin_uploads(&self, organiser: &str, series_id: u64, mut ids: BTreeSet<String>) -> Answer<bool> {
        let map = self.node.map();
        ids.retain(|id| map.upload_entry(id).is_some());
        if ids == map.pinned_uploads(series_id) {
            return Ok(false);
        }
        let ids = Vec::from_iter(ids);
        self.node.change_for_organiser(organiser, Change::PinUploads(PinUploads { series_id, ids })).await?;
        Ok(true)
    }
}

fn pictures(values: &Values) -> impl Iterator<Item = String> + use<> {
    SharedDetails::from_values(values).media.into_iter().map(|it| it.upload).filter(|id| !id.is_empty())
}
