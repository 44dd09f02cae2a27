//! Changing what people read of an event, and deleting one that nobody has anything of.

use cluster::group::Proposed;
use cluster::level::Level;
use cluster::map::SaleEntry;
use domain::ids::{IdempotencyKey, SaleId};
use onsale_api::operation::{Answer, EventChange, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses;
use proto::log::v1::RemoveSale;
use proto::log::v1::map_change::Change;

use crate::Admin;
use crate::moves::moving;
use crate::refusals::map_failed;

/// Older versions know neither of the two changes.
const LEVEL: Level = 2;

impl Admin {
    /// An event that is put off may have other prices from then on. Should that fail, repeating the change does it.
    pub async fn change(
        &self,
        by: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        change: EventChange,
    ) -> Answer<responses::EventEntry> {
        self.must_have_reached(LEVEL)?;
        // Its creation is finished by repeating it as it was.
        self.must_be_finished(event_id).await?;
        let Some(starts_at_ms) = change.starts_at_ms else {
            return self.describe(event_id, change).await;
        };
        self.leading_replica(event_id)?;
        let _turn = self.editing.lock(event_id).await;
        self.check_funded_start(by, event_id, starts_at_ms).await?;
        let described = self.describe(event_id, change).await?;
        self.sync_schedule(event_id).await?;
        self.follow_start(event_id, key).await?;
        self.move_policy(event_id, key, starts_at_ms).await?;
        Ok(described)
    }

    async fn describe(&self, event_id: u64, change: EventChange) -> Answer<responses::EventEntry> {
        let known = self.entry(event_id)?;
        let EventChange {
            name,
            venue,
            organiser,
            starts_at_ms,
        } = change;
        let changed = SaleEntry {
            name: name.unwrap_or(known.name),
            venue: venue.unwrap_or(known.venue),
            organiser: organiser.unwrap_or(known.organiser),
            starts_at_ms: starts_at_ms.unwrap_or(known.starts_at_ms),
            ..known
        };
        let describe = Change::DescribeSale(changed.describe());
        let described = self.parts.cluster.change_map(describe).await;
        described.map_err(map_failed)?;
        Ok(self.view(&changed))
    }

    /// First its group forgets the sale, then the map: a deletion that broke off is finished by repeating it.
    pub async fn delete(&self, event_id: u64) -> Answer<()> {
        self.must_have_reached(LEVEL)?;
        let (cluster, sales) = (&self.parts.cluster, &self.parts.place.sales);
        let stay = cluster.map().stay(event_id);
        let stay = stay.ok_or_else(|| Problem::unknown_event(event_id))?;
        let group = stay.group;
        if stay.moving.is_some() {
            return Err(moving(event_id).into());
        }
        if cluster.leader(group) != Some(cluster.node_id()) {
            return Err(self.at_leader(group));
        }
        let sale = SaleId(event_id);
        if let Some(handle) = self.parts.place.placed(sale) {
            match sales.delete(&handle).await {
                Proposed::Committed { .. } if sales.get(sale).is_none() => {}
                Proposed::Committed { .. } => return Err(self.in_use(event_id).await?.into()),
                Proposed::NotLeader { .. } => return Err(self.at_leader(group)),
                Proposed::DiskFull => {
                    let why = "the disk of the group's leader is full, so no changes were made. Free \
                         some disk space and try again";
                    return Err(Problem::new(Reason::DiskFull, why).into());
                }
                Proposed::TooLarge { .. } | Proposed::Unknown => {
                    return Err(Problem::unknown_outcome().into());
                }
            }
        }
        if sales.has_copy(group, sale).await {
            return Err(moving(event_id).into());
        }
        let remove = Change::RemoveSale(RemoveSale {
            sale_id: event_id,
            moves: stay.moves,
        });
        let removed = cluster.change_map(remove).await;
        removed.map(drop).map_err(map_failed)
    }

    /// Says what keeps an event.
    async fn in_use(&self, event_id: u64) -> Answer<Problem> {
        let responses::EventSummary {
            phase,
            holds,
            orders,
            frozen,
            ..
        } = self.summary(event_id).await?;
        let why = if frozen.is_some() {
            "cannot delete the event: its sale is frozen. Unfreeze it with `onsale ctl \
             events release`"
        } else if orders > 0 {
            "cannot delete the event: it has orders. To end its sale, use `onsale ctl \
             events close`"
        } else if phase == "open" || phase == "paused" {
            "cannot delete the event: it is on sale. Close it first with `onsale ctl events \
             close`"
        } else if holds == 0 {
            "cannot delete the event: buyers still have money at a payment provider or on \
             vouchers. See `onsale ctl payments list` and `onsale ctl money balances`"
        } else {
            "cannot delete the event: buyers are holding seats. Try again when their holds \
             have ended"
        };
        let problem = Problem::new(Reason::Conflict, why).with("phase", phase);
        Ok(problem.with("orders", orders).with("holds", holds))
    }
}
