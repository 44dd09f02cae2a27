//! Tracks which uploads are in use, and frees the others. Both happen in the root log, so they cannot race: a use
//! either comes first and keeps the picture, or is refused.

use std::collections::BTreeSet;

use onsale_log::v1::{FreeUploads, PinUploads, PutListing, PutUpload};

use crate::{Map, MapRejection};

enum Step {
    MarkShown,
    /// Starts the delay after which the upload is freed, or cancels it with 0.
    SetUnusedSince(u64),
    Free,
}

impl Map {
    pub fn uploads_in_use(&self) -> BTreeSet<&str> {
        let media = self.listings.values().flat_map(|listing| &listing.0.media);
        let logos = self.profiles.values().map(|profile| &profile.0.logo_id);
        let series = self.possible_series();
        let pins = self.uploads.pins.values().filter(|pin| series.contains(&pin.series_id));
        let ids = media.map(|medium| &medium.upload_id).chain(logos);
        ids.chain(pins.flat_map(|pin| &pin.ids)).map(String::as_str).collect()
    }

    /// Returns the IDs that a series has or may get. A series takes the ID of its first event, and outlives that event.
    fn possible_series(&self) -> BTreeSet<u64> {
        let existing = self.series.values().map(|member| member.series_id);
        existing.chain(self.sales.keys().copied()).collect()
    }

    /// Returns an organiser's pictures that were shown and no longer are, oldest first.
    pub(super) fn replaced_uploads(&self, organiser: &str) -> Vec<&PutUpload> {
        let used = self.uploads_in_use();
        let mut replaced =
            Vec::from_iter(self.uploads.entries().filter(|upload| {
                upload.was_shown && upload.organiser == organiser && !used.contains(upload.id.as_str())
            }));
        replaced.sort_by_key(|upload| (upload.unused_since_ms == 0, upload.unused_since_ms));
        replaced
    }

    pub(crate) fn note_upload_shown(&mut self, id: &str) {
        if self.has_upload_files() {
            self.uploads.update(id, |upload| {
                (upload.was_shown, upload.unused_since_ms) = (true, 0);
            });
        }
    }

    /// Records the uploads of a listing that is about to be stored, and refuses it if it adds one that does not exist.
    pub(crate) fn note_listing_uploads(&mut self, put: &PutListing) -> Result<(), MapRejection> {
        if !self.has_upload_files() || !self.sales.contains_key(&put.sale_id) {
            return Ok(());
        }
        let old = self.listings.get(&put.sale_id);
        let was_listed = |id: &str| old.is_some_and(|old| old.0.media.iter().any(|it| it.upload_id == id));
        let ids = || put.media.iter().map(|medium| medium.upload_id.as_str());
        if ids().any(|id| !id.is_empty() && self.upload_entry(id).is_none() && !was_listed(id)) {
            return Err(MapRejection::UnknownUpload);
        }
        ids().for_each(|id| self.note_upload_shown(id));
        Ok(())
    }

    pub fn pinned_uploads(&self, series_id: u64) -> BTreeSet<String> {
        let pin = self.uploads.pins.get(&series_id);
        pin.into_iter().flat_map(|pin| pin.ids.clone()).collect()
    }

    pub(crate) fn pin_uploads(&mut self, pin: &PinUploads) -> Result<(), MapRejection> {
        if pin.ids.iter().any(|id| self.upload_entry(id).is_none()) {
            return Err(MapRejection::UnknownUpload);
        }
        pin.ids.iter().for_each(|id| self.note_upload_shown(id));
        let series = self.possible_series();
        let pins = &mut self.uploads.pins;
        pins.insert(pin.series_id, pin.clone());
        pins.retain(|id, pin| series.contains(id) && !pin.ids.is_empty());
        Ok(())
    }

    /// Returns when an upload will be freed, if it is waiting for that.
    pub fn upload_freed_at_ms(&self, upload: &PutUpload) -> Option<u64> {
        let keep_ms = u64::from(self.upload_settings().keep_unused_hours) * 3_600_000;
        (upload.unused_since_ms > 0).then(|| upload.unused_since_ms.saturating_add(keep_ms))
    }

    pub fn has_uploads_to_free(&self, now_ms: u64) -> bool {
        !self.freeing_steps(now_ms).is_empty()
    }

    pub(crate) fn free_uploads(&mut self, free: &FreeUploads) -> Result<(), MapRejection> {
        for (id, step) in self.freeing_steps(free.now_ms) {
            match step {
                Step::MarkShown => self.note_upload_shown(&id),
                Step::SetUnusedSince(ms) => self.uploads.update(&id, |it| it.unused_since_ms = ms),
                Step::Free => self.uploads.remove(&id),
            }
        }
        Ok(())
    }

    fn freeing_steps(&self, now_ms: u64) -> Vec<(String, Step)> {
        let (used, settings) = (self.uploads_in_use(), self.upload_settings());
        let steps = self.uploads.entries().filter_map(|upload| {
            let due_ms = self.upload_freed_at_ms(upload);
            let step = if used.contains(upload.id.as_str()) {
                // An upgrade or a restore can leave a used picture unmarked.
                (!upload.was_shown || due_ms.is_some()).then_some(Step::MarkShown)
            } else if !upload.was_shown && !settings.free_never_shown {
                due_ms.map(|_| Step::SetUnusedSince(0))
            } else if let Some(due_ms) = due_ms {
                (due_ms <= now_ms).then_some(Step::Free)
            } else {
                Some(Step::SetUnusedSince(now_ms))
            };
            step.map(|step| (upload.id.clone(), step))
        });
        steps.collect()
    }
}
