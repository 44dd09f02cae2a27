//! Merges the recorded results from after a restore point into a running event.
//!
//! The event is rewritten during a move to another group. So all of it changes at once or not at all, on every replica,
//! and the log needs no new kind of entry.

use std::collections::BTreeMap;

use cluster::map::Map;
use cluster::types::GroupId;
use domain::ids::SaleId;
use domain::{Feature, SaleImage};
use onsale_api::operation::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::Reapply;
use onsale_api::responses::Reapplied;
use onsale_api::text::id_text;
use onsale_backup::reapply::Report;
use tokio::sync::oneshot;

use crate::Admin;

impl Admin {
    pub async fn reapply(&self, event_id: u64, ask: Reapply) -> Answer<Reapplied> {
        self.require_feature(Feature::Moves)?;
        self.leading_replica(event_id)?;
        let (image, is_dry_run) = (
            self.report(event_id, |sale, _| sale.image()).await?,
            ask.dry_run,
        );
        let tried = tokio::task::spawn_blocking(move || {
            let (recording, choices) = onsale_backup::reapply::read_request(&ask)?;
            let merged = recording.merge(&image.state(), &choices);
            let (_, report) =
                merged.map_err(|why| Problem::new(Reason::Conflict, format!("{why:#}")))?;
            Ok::<_, Problem>((recording, choices, report))
        });
        let broke_off = || Problem::new(Reason::Internal, "the merge was interrupted");
        let (recording, choices, report) = tried.await.map_err(|_| broke_off())??;
        if is_dry_run || report.changes_nothing() {
            return Ok(view(report));
        }

        let to = target(&self.parts.cluster.map(), event_id)?;
        let (done, report) = oneshot::channel();
        // The event may have changed since the first merge.
        let rewrite = move |image: &SaleImage| {
            let merged = recording.merge(&image.state(), &choices);
            let (sale, report) = merged.map_err(|why| format!("{why:#}"))?;
            // The caller may have gone.
            drop(done.send(report));
            Ok(sale)
        };
        let moved = self
            .parts
            .mover
            .rewrite_sale(SaleId(event_id), to, Box::new(rewrite))
            .await;
        moved.map_err(|failure| self.move_failed(event_id, failure))?;
        Ok(view(report.await.map_err(|_| broke_off())?))
    }
}

/// Returns the other sale group with the fewest events.
fn target(map: &Map, event_id: u64) -> Result<GroupId, Problem> {
    let stay = map
        .stay(event_id)
        .ok_or_else(|| Problem::unknown_event(event_id))?;
    if stay.moving.is_some() {
        return Err(Problem::new(
            Reason::Busy,
            "the event is still being moved. Try again in a few seconds",
        ));
    }
    let mut events: BTreeMap<GroupId, usize> = map.groups.keys().map(|group| (*group, 0)).collect();
    for sale in map.sales.values() {
        *events.entry(sale.group).or_default() += 1;
    }
    events.remove(&stay.group);
    let emptiest = events.into_iter().min_by_key(|(_, events)| *events);
    let why = "the cluster has only one sale group, and two are needed. Use the cluster from the \
         restore that wrote the recording, which has a second group";
    Ok(emptiest
        .ok_or_else(|| Problem::new(Reason::Conflict, why))?
        .0)
}

fn view(report: Report) -> Reapplied {
    let changed = report
        .changed
        .iter()
        .map(|id| id.0)
        .chain(report.released.iter().map(|id| id.0));
    Reapplied {
        changed: changed.map(id_text).collect(),
        new_codes: report.renumbered.iter().map(|id| id_text(id.0)).collect(),
        unfit: report
            .unfit
            .into_iter()
            .map(|(id, why)| (id_text(id.0), why))
            .collect(),
        repeat_erasures: report.has_missed_erasures,
    }
}
