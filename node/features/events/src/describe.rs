//! Changes an event's description, and deletes an event that is not in use.

use std::time::Duration;

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, EventChange};
use onsale_api::operations::events::lifecycle::DeleteEvent;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses;
use onsale_cluster::group::ProposalOutcome;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Phase;
use onsale_log::v1::RemoveSale;
use onsale_log::v1::map_change::Change;
use onsale_map::SaleEntry;
use tokio::time::{Instant, sleep};

use crate::EventAdmin;
use crate::create::leader_disk_full;
use crate::moves::still_moving;

const DELIVERY_WAIT: Duration = Duration::from_secs(3);

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::delete_event);
}

impl EventAdmin {
    /// Stores an event's description. Unless `change` sets the time zone, the cluster map keeps its own, which a
    /// catalogue listing may have changed since `entry` was read.
    pub(crate) async fn store_description(&self, mut entry: SaleEntry, change: &EventChange) -> Answer<()> {
        Box::pin(self.add_past_period(&mut entry, change.takes_over_orders)).await?;
        if change.details.time_zone.is_none() {
            entry.details.zone.clear();
        }
        let event_id = SaleId(entry.sale_id);
        let had_organiser = !self.node.event_entry(event_id)?.organiser.is_empty();
        let describe = self.node.change_map(Change::DescribeSale(entry.to_describe_change()));
        let choice = change.takes_over_orders.then_some("the new organiser pays the refunds of earlier orders");
        self.node.choose_unsafely(&entry.organiser, choice.as_slice(), describe).await?;
        // An event that gets its first organiser before it has sold anything gets that organiser's default too.
        if !had_organiser
            && onsale_api::defaults::is_invited_only(&entry.organiser)
            && self.node.has_safe_defaults()
            && self.node.query(event_id, |sale, _| sale.orders_placed() == 0).await.unwrap_or(false)
        {
            self.set_invited_only(event_id, true).await?;
        }
        Ok(())
    }

    /// Deletes the sale from its group, and then from the cluster map. A retry completes an interrupted deletion.
    async fn delete_event(&self, _: &Call, DeleteEvent { event_id }: DeleteEvent) -> Answer<()> {
        let (cluster, sales) = (&self.node.parts.cluster, &self.node.router().sales);
        let entry = self.node.event_entry(event_id)?;
        let assignment = cluster.map().assignment(event_id.0);
        let assignment = assignment.ok_or_else(|| Problem::unknown_event(event_id))?;
        let group = assignment.group;
        if assignment.moving.is_some() {
            return Err(still_moving(event_id).into());
        }
        if cluster.leader(group) != Some(cluster.node_id()) {
            return Err(self.node.redirect_to_leader(group));
        }
        if let Some(handle) = self.node.router().assigned_replica(event_id) {
            // A sale with an undelivered message refuses to be deleted, so wait briefly for the delivery.
            let deadline = Instant::now() + DELIVERY_WAIT;
            while Instant::now() < deadline
                && let Ok(false) = handle.read(|sale| sale.protocol().is_idle()).await
            {
                sleep(DELIVERY_WAIT / 100).await;
            }
            // The sale refuses this too, but it does not know its organisers, whose balances can add up to zero.
            let was_moved = entry.details.past.iter().any(|it| it.organiser != entry.organiser);
            let has_records = handle.read(move |sale| {
                let has_postings = !sale.rules().test_mode && sale.ledger().postings_len() > 0;
                sale.has_financial_records() || was_moved && has_postings
            });
            if let Ok(true) = has_records.await {
                return Err(self.why_undeletable(event_id).await?.into());
            }
            match sales.delete(&handle).await {
                // The sale decides when it applies the entry. If it still exists afterwards, it has refused.
                ProposalOutcome::Committed { .. } if sales.get(event_id).is_none() => {}
                ProposalOutcome::Committed { .. } => return Err(self.why_undeletable(event_id).await?.into()),
                ProposalOutcome::NotLeader { .. } => return Err(self.node.redirect_to_leader(group)),
                ProposalOutcome::DiskFull => return Err(leader_disk_full().into()),
                ProposalOutcome::TooLarge { .. } | ProposalOutcome::Unknown => {
                    return Err(Problem::unknown_outcome().into());
                }
            }
        }
        // Any copy that remains in the group belongs to an unfinished move.
        if sales.has_copy(group, event_id).await {
            return Err(still_moving(event_id).into());
        }
        let remove = Change::RemoveSale(RemoveSale { sale_id: event_id.0, moves: assignment.moves });
        let organiser = self.organiser_of(event_id)?;
        let is_in_series = self.node.map().series_of(event_id.0).is_some();
        self.node.change_map(remove).await?;
        if is_in_series {
            self.leave_series(&organiser, event_id).await;
        }
        Ok(())
    }

    async fn why_undeletable(&self, event_id: SaleId) -> Answer<Problem> {
        let responses::EventSummary { phase, holds, orders, frozen, .. } = self.summary(event_id).await?;
        let is_busy = |sale: &onsale_domain::Sale, _| !sale.protocol().is_idle();
        let reason = if frozen.is_some() {
            "cannot delete the event: its sale is frozen. Unfreeze it with `onsale ctl events release`".into()
        } else if orders > 0 {
            "cannot delete the event: it has orders. To end its sale, use `onsale ctl events close`".into()
        } else if phase == "open" || phase == "paused" {
            "cannot delete the event: it is on sale. Close it first with `onsale ctl events close`".into()
        } else if self.node.query(event_id, |sale, _| matches!(sale.phase(), Phase::Open | Phase::Paused)).await? {
            // The summary's phase accounts for the sales window, but the stored phase does not.
            "cannot delete the event: only its sales window keeps it off sale. Close it first with `onsale ctl events \
             close`"
                .into()
        } else if self.node.query(event_id, is_busy).await? {
            "cannot delete the event yet: it has unfinished work with another event or its organiser. Try again shortly"
                .into()
        } else if holds == 0 {
            "cannot delete the event: buyers still have money at a payment provider or on \
             vouchers, or its ledger has a balance or a closed period. See `onsale ctl payments list` and \
             `onsale ctl money balances`"
                .into()
        } else {
            onsale_units::message!("event.holds")
        };
        let problem = Problem::new(Reason::Conflict, reason).permanent().with("phase", phase);
        Ok(problem.with("orders", orders).with("holds", holds))
    }
}
