//! Re-applies the changes that were recorded after a restore point, by merging them into a running event.
//!
//! The event is rewritten while it moves to another group. That makes the change atomic on every replica, and needs no
//! new kind of log entry.

use std::collections::BTreeMap;

use onsale_actors::moves::{MoveFailure, Rewrite};
use onsale_admin::refusals::{internal, no_leader};
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::Answer;
use onsale_api::operations::platform::reinstate::ReapplyChanges;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::Reapplied;
use onsale_api::text::id_text;
use onsale_backup::reapply::Report;
use onsale_core::ids::SaleId;
use onsale_domain::sale::SaleImage;
use onsale_map::{GroupId, Map};
use tokio::sync::oneshot;

use crate::PlatformAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::reapply);
}

impl PlatformAdmin {
    async fn reapply(&self, _: &Call, ReapplyChanges { event_id, body: request }: ReapplyChanges) -> Answer<Reapplied> {
        self.node.leading_replica(event_id)?;
        let image = self.node.query(event_id, |sale, _| sale.image()).await?;
        let (is_dry_run, now_ms) = (request.dry_run, self.node.confirmed_ms());
        let dry_run = blocking(move || {
            let (recording, choices) = onsale_backup::reapply::read_request(&request)?;
            let merged = recording.merge(&image.state(), &choices, now_ms);
            let (_, report) = merged.map_err(|error| Problem::new(Reason::Conflict, format!("{error:#}")))?;
            Ok::<_, Problem>((recording, choices, report))
        });
        let interrupted = || internal("the merge was interrupted");
        let (recording, choices, report) = dry_run.await.map_err(|_| interrupted())??;
        if is_dry_run || report.changes_nothing() {
            return Ok(view(report));
        }

        let (sender, report) = oneshot::channel();
        // The event may have changed since the first merge.
        let rewrite = move |image: &SaleImage| {
            let merged = recording.merge(&image.state(), &choices, now_ms);
            let (sale, report) = merged.map_err(|error| format!("{error:#}"))?;
            // The request may have been cancelled.
            drop(sender.send(report));
            Ok(sale)
        };
        self.rewrite_event(event_id, Box::new(rewrite)).await?;
        Ok(view(report.await.map_err(|_| interrupted())?))
    }

    /// Replaces the state of an event that this node leads, by moving it to another group.
    pub(crate) async fn rewrite_event(&self, event_id: SaleId, rewrite: Rewrite) -> Answer<()> {
        let to = target(&self.node.map(), event_id)?;
        let result = self.node.parts.mover.rewrite_sale(event_id, to, rewrite).await;
        result.map(drop).map_err(|failure| match failure {
            // Leaders are rebalanced just after a restore. Nothing has changed, so the caller can retry.
            MoveFailure::Undone(cause) if cause.contains("no longer leads") => no_leader(),
            failure => self.events.move_failed(event_id, failure),
        })
    }
}

/// Returns the other sale group with the fewest events.
fn target(map: &Map, event_id: SaleId) -> Result<GroupId, Problem> {
    let assignment = map
        .assignment(event_id.0)
        .filter(|_| map.sales.contains_key(&event_id.0))
        .ok_or_else(|| Problem::unknown_event(event_id))?;
    if assignment.moving.is_some() {
        return Err(Problem::new(Reason::Busy, "the event is still being moved. Try again in a few seconds"));
    }
    let mut events: BTreeMap<GroupId, usize> = map.groups.keys().map(|group| (*group, 0)).collect();
    for sale in map.sales.values() {
        *events.entry(sale.group).or_default() += 1;
    }
    events.remove(&assignment.group);
    let emptiest = events.into_iter().min_by_key(|(_, events)| *events);
    let reason = "the cluster has only one sale group, and two are needed. Use the cluster from the \
         restore that wrote the recording, which has a second group";
    let (group, _) = emptiest.ok_or_else(|| Problem::new(Reason::Conflict, reason).permanent())?;
    Ok(group)
}

fn view(report: Report) -> Reapplied {
    let orders = report.changed.iter().map(|id| id.0);
    let holds = report.released.iter().map(|id| id.0);
    let rejected = report.unfit.into_iter();
    Reapplied {
        changed: orders.chain(holds).map(id_text).collect(),
        new_codes: report.renumbered.iter().map(|id| id_text(id.0)).collect(),
        unfit: rejected.map(|(id, cause)| (id_text(id.0), cause)).collect(),
        repeat_erasures: report.has_missed_erasures,
    }
}
