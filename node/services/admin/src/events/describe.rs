//! Changing what people read of an event, and deleting one that nobody has anything of.

use cluster::group::Proposed;
use cluster::map::SaleEntry;
use domain::Feature;
use domain::ids::SaleId;
use domain::rejection::Phase;
use onsale_api::operation::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses;
use proto::log::v1::RemoveSale;
use proto::log::v1::map_change::Change;

use crate::Admin;
use crate::events::moves::moving;
use crate::refusals::map_failed;

impl Admin {
    /// Stores an event's description. Unless `sets_zone`, the map keeps its time zone, which a listing may have changed.
    pub(crate) async fn describe(&self, mut entry: SaleEntry, sets_zone: bool) -> Answer<()> {
        if !sets_zone {
            entry.details.zone.clear();
        }
        let describe = Change::DescribeSale(entry.describe());
        let described = self.parts.cluster.change_map(describe).await;
        described.map(drop).map_err(map_failed)
    }

    /// First its group forgets the sale, then the map: a deletion that broke off is finished by repeating it.
    pub async fn delete(&self, event_id: u64) -> Answer<()> {
        self.require_feature(Feature::EventEditing)?;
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
        } else if self
            .report(event_id, |sale, _| {
                matches!(sale.phase(), Phase::Open | Phase::Paused)
            })
            .await?
        {
            "cannot delete the event: only its sales window keeps it off sale. Close it first with `onsale ctl events \
             close`"
        } else if holds == 0 {
            "cannot delete the event: buyers still have money at a payment provider or on \
             vouchers. See `onsale ctl payments list` and `onsale ctl money balances`"
        } else {
            units::message!("event.holds")
        };
        let problem = Problem::new(Reason::Conflict, why).with("phase", phase);
        Ok(problem.with("orders", orders).with("holds", holds))
    }
}
