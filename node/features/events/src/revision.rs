//! Previews and applies revisions of an event's seating plan.
//!
//! The wanted plan is merged with the current one, and the price list and the policy are compiled for the result. One
//! command carries all three. Edits of products and moves to another hall are revisions too.

mod request;
mod terms;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_actors::SaleHandle;
use onsale_admin::refusals::{conflict, internal};
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::revision::{CategoryPrice, PlanConflict, Revised};
use onsale_api::text::id_text;
use onsale_core::features::Feature;
use onsale_core::ids::{IdempotencyKey, SaleId, SeatRef};
use onsale_core::outcome::SeatRun;
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::administration::plan::{NewNames, PlanRevision};
use onsale_domain::command::Service;
use onsale_domain::packages::seasons::renewal;
use onsale_engine::seat_names::place_name;
use onsale_plan::revision::{Hints, Merged, Wanted, capacity, seats};
use onsale_plan::slots::product_name;
use onsale_proto::channel::v1::SeatMap;
use onsale_units::message;
use onsale_units::text::fold;

pub(crate) use self::request::routes;
use crate::EventAdmin;
use crate::seats::{has_seat, seats_in};

const CHANGES_MAX: usize = 200;
const CONFLICTS_MAX: usize = 100;
/// The most orders that the text of a refusal names.
const NAMED_MAX: usize = 10;

#[derive(Default)]
pub(crate) struct Revision {
    pub plan: Wanted,
    pub hints: Hints,
    /// The texts of a new price list and a new policy.
    pub prices: Option<String>,
    pub policy: Option<String>,
    /// Prices for the categories that the price list lacks.
    pub new_prices: BTreeMap<String, CategoryPrice>,
    /// The version that the caller has seen.
    pub plan_version: Option<u32>,
}

/// A revision that is ready to be previewed or applied.
pub(crate) struct Prepared {
    pub before: Arc<SeatMap>,
    pub merged: Merged,
    pub command: PlanRevision,
    report: Revised,
}

/// Maps the normalised old name of each renamed product to its new name.
fn renamed_products(before: &SeatMap, after: &SeatMap) -> BTreeMap<String, String> {
    let pairs = before.sections.iter().zip(&after.sections);
    pairs
        .map(|(old, new)| (fold(product_name(old)), product_name(new).to_owned()))
        .filter(|(old, new)| *old != fold(new))
        .collect()
}

/// Lists the sections and seats whose names differ, so that the sale can tell their buyers.
fn new_names(before: &SeatMap, after: &SeatMap) -> NewNames {
    let mut names = NewNames::default();
    for (section, (old, new)) in (0..=u16::MAX).zip(before.sections.iter().zip(&after.sections)) {
        if new.retired {
            continue;
        }
        if old.name == new.name {
            let [old, new] = [old, new].map(|it| seats(it).map(|(row, seat)| (row, &seat.number)));
            let relabelled = (0_u32..).zip(old.zip(new)).filter(|(_, (old, new))| old != new);
            names.seats.extend(relabelled.map(|(seat, _)| SeatRef { section, seat }));
        } else {
            names.sections.insert(section);
        }
    }
    names
}

impl EventAdmin {
    /// Applies a revision, or previews it if there is no key. The caller holds the event's lock.
    pub(crate) async fn revise(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: Option<IdempotencyKey>,
        revision: Revision,
    ) -> Answer<Revised> {
        let prepared = Box::pin(self.prepare_revision(caller, event_id, revision)).await?;
        Box::pin(self.finish_revision(event_id, key, prepared)).await
    }

    pub(crate) async fn prepare_revision(
        &self,
        caller: &Caller,
        event_id: SaleId,
        mut revision: Revision,
    ) -> Answer<Prepared> {
        self.require_created(event_id).await?;
        let replica = self.node.fresh_replica(event_id).await?;
        self.flush_schedule(event_id).await?;
        // If the plan changes between these reads, the sale refuses the command for its outdated version.
        let before = self.whole_map(&replica).await?;
        let venue = self.node.read(&replica, |sale, _| sale.venue().clone()).await?;
        let (current, wanted, hints) =
            (Arc::clone(&before), std::mem::take(&mut revision.plan), revision.hints.clone());
        let lists_names = Feature::ChangedTickets.is_active_at(self.node.map().log_level());
        let merge = move || {
            let merged = onsale_plan::revision::merge(&current, &venue, wanted, &hints);
            let mut merged = merged.map_err(|error| Problem::new(Reason::InvalidPlan, error))?;
            let changed = merged.seat_map != *current;
            let report = Revised { changed, ..summarise(&current, &merged) };
            merged.seat_map.version += 1;
            let map = &merged.seat_map;
            let retired = (0..=u16::MAX).zip(&map.sections).filter(|(_, it)| it.retired);
            let command = PlanRevision {
                replaces: current.version,
                venue: merged.venue.clone(),
                layout: Arc::new(onsale_plan::layout_bytes(map).map_err(internal)?.1.into()),
                retired_seats: onsale_plan::revision::retired(map)
                    .filter(|it| !map.sections[usize::from(it.section)].retired)
                    .collect(),
                retired_sections: retired.map(|(index, _)| index).collect(),
                blocked: merged.blocked.clone(),
                new_names: if lists_names { new_names(&current, map) } else { NewNames::default() },
                ..PlanRevision::default()
            };
            Ok::<_, Problem>(Prepared { before: current, merged, command, report })
        };
        let mut prepared = self.node.parse(event_id, merge).await??;
        if prepared.report.capacity == 0 {
            return Err(Problem::new(Reason::InvalidPlan, message!("revision.empty")).into());
        }
        self.block_existing_seats(&replica, &mut prepared).await?;
        let is_outdated = revision.plan_version.is_some_and(|seen| seen != before.version);
        self.revise_terms(caller, &replica, revision, &mut prepared).await?;
        // A retry of a revision that was applied has an outdated version too, but changes nothing.
        if is_outdated && prepared.report.changed {
            return Err(Problem::rejected(Rejection::PlanChanged).into());
        }
        Ok(prepared)
    }

    /// Adds the existing seats that the plan blocks to a revision, unless they are off sale already. A held seat
    /// then prevents the revision, because it would go back on sale if it were released.
    async fn block_existing_seats(&self, replica: &SaleHandle, prepared: &mut Prepared) -> Answer<()> {
        let Prepared { merged, command, report, .. } = prepared;
        if merged.blocked_existing.is_empty() {
            return Ok(());
        }
        let linearizable = false; // The caller has checked that the replica is up to date.
        let view = replica.seats(linearizable).await.map_err(|failure| self.node.read_failed(failure))?;
        let mut sold = 0usize;
        for at in &merged.blocked_existing {
            let Some(section) = view.sections.get(usize::from(at.section)) else { continue };
            if has_seat(&section.sold, at.seat) {
                sold += 1;
            } else if !has_seat(&section.blocked, at.seat) {
                command.blocked.push(*at);
                report.newly_blocked += 1;
            }
        }
        if report.newly_blocked > 0 {
            report.changed = true;
            report.warnings.push(message!("revision.blocks", report.newly_blocked));
        }
        if sold > 0 {
            report.warnings.push(message!("revision.blocks_sold", sold));
        }
        Ok(())
    }

    pub(crate) async fn finish_revision(
        &self,
        event_id: SaleId,
        key: Option<IdempotencyKey>,
        prepared: Prepared,
    ) -> Answer<Revised> {
        let Prepared { before, merged, command, mut report } = prepared;
        let revision = Arc::new(command);
        if !report.changed {
            return Ok(report);
        }
        self.find_conflicts(event_id, &before, &revision, &mut report).await?;
        let wanted = Arc::clone(&revision);
        let kept = self.node.query(event_id, move |sale: &Sale, _| retired_renewal_seats(sale, &wanted)).await?;
        if !kept.is_empty() {
            let names = kept.iter().take(NAMED_MAX).map(|it| place_name(&before, *it));
            let names = Vec::from_iter(names).join(", ");
            return Err(conflict(message!("revision.renewals", names)));
        }
        let Some(key) = key else { return Ok(report) };
        refuse_conflicts(&report)?;
        if !report.unpriced.is_empty() {
            return Err(Problem::bad_request(message!("revision.unpriced", report.unpriced.join(", "))).into());
        }
        if revision.policy.is_some() {
            // A policy may send notifications, whose barcodes need the event's ticket secret.
            self.box_office.venue(&self.node.replica(event_id)?, key).await?;
        }
        let previous = self.file_warnings(event_id).await.unwrap_or_default();
        let command = Service::RevisePlan { revision: Arc::clone(&revision) };
        let result = self.node.run_service(event_id, key, command).await;
        // Somebody may have taken a place since the check.
        if matches!(&result, Err(Refusal::Problem(problem)) if problem.reason == "INVENTORY_IN_USE") {
            self.find_conflicts(event_id, &before, &revision, &mut report).await?;
            refuse_conflicts(&report)?;
        }
        let warnings = self.with_file_warnings(result?).await.warnings;
        report.warnings.extend(crate::terms::new_warnings(warnings, &previous));
        let renames = renamed_products(&before, &merged.seat_map);
        if !renames.is_empty() && self.customers.rename_tagged_products(event_id, key, &renames).await.is_err() {
            let warning = "the rules of customer tags may still have a product's old name. Check them under Customers";
            report.warnings.push(warning.into());
        }
        (report.applied, report.plan_version) = (true, before.version + 1);
        Ok(report)
    }

    /// Returns the seat map with its seats' IDs, which the cached one lacks.
    pub(crate) async fn whole_map(&self, replica: &SaleHandle) -> Answer<Arc<SeatMap>> {
        let packed = replica.layout().await.map_err(|failure| self.node.read_failed(failure))?;
        let decoded = self.node.parse(replica.id(), move || onsale_plan::layout_from_bytes(&packed));
        Ok(Arc::new(decoded.await?.map_err(internal)?.1))
    }

    async fn find_conflicts(
        &self,
        event_id: SaleId,
        map: &SeatMap,
        revision: &Arc<PlanRevision>,
        report: &mut Revised,
    ) -> Answer<()> {
        let revision = Arc::clone(revision);
        let check = self.node.query(event_id, move |sale: &Sale, _| {
            let found = sale.check_revision(&revision)?;
            let orders = found
                .orders
                .iter()
                .filter_map(|id| Some((Some(id.0), None, sale.order(*id)?.seats.as_slice().to_vec())));
            let holds =
                found.holds.iter().filter_map(|id| Some((None, Some(id.0), sale.hold(*id)?.seats.as_slice().to_vec())));
            let listed: Vec<(_, _, Vec<SeatRun>)> = orders.chain(holds).take(CONFLICTS_MAX).collect();
            Ok::<_, Rejection>((listed, found))
        });
        let (listed, found) = check.await?.map_err(|rejection| match rejection {
            Rejection::RulesInvalid => Problem { detail: message!("revision.rules"), ..Problem::rejected(rejection) },
            _ => Problem::rejected(rejection),
        })?;
        let conflicts = listed.into_iter().map(|(order, hold, seats)| PlanConflict {
            order_id: order.map(id_text),
            hold_id: hold.map(id_text),
            places: onsale_admin::places::places(map, &seats).into_iter().take(NAMED_MAX).map(|it| it.name).collect(),
        });
        report.conflicts = conflicts.collect();
        report.conflict_count = found.orders.len() + found.holds.len();
        let overfull = found.overfull.iter().take(NAMED_MAX);
        let overfull = overfull
            .filter_map(|(section, taken)| Some((map.sections.get(usize::from(*section))?.name.clone(), *taken)));
        report.overfull = overfull.collect();
        Ok(())
    }
}

/// Returns the seats that a revision would retire although they are kept for the holders of season tickets.
fn retired_renewal_seats(sale: &Sale, revision: &PlanRevision) -> Vec<SeatRef> {
    let retired = BTreeSet::from_iter(revision.retired_seats.iter().copied());
    let renewals = sale.blocked_by_purpose().into_iter().filter(|it| it.name == renewal::PURPOSE);
    let runs = Vec::from_iter(renewals.flat_map(|it| it.seats));
    seats_in(&runs).filter(|it| retired.contains(it) || revision.retired_sections.contains(&it.section)).collect()
}

fn summarise(before: &SeatMap, merged: &Merged) -> Revised {
    let total = |map: &SeatMap| map.sections.iter().map(|it| u64::from(capacity(it))).sum::<u64>();
    let mut warnings = Vec::new();
    if merged.changes.iter().any(|it| it.relabelled > 0) {
        warnings.push(message!("revision.labels"));
    }
    Revised {
        plan_version: before.version,
        capacity_before: total(before),
        capacity: total(&merged.seat_map),
        changes: merged.changes.iter().take(CHANGES_MAX).map(Into::into).collect(),
        changed_sections: merged.changes.len(),
        warnings,
        ..Revised::default()
    }
}

fn refuse_conflicts(report: &Revised) -> Result<(), Problem> {
    if report.conflict_count == 0 {
        return Ok(());
    }
    let all = report.conflicts.iter();
    let named = all.clone().take(NAMED_MAX).filter_map(|it| {
        let id = it.order_id.as_ref().or(it.hold_id.as_ref())?;
        Some(format!("{id} ({})", it.places.join(", ")))
    });
    let named = Vec::from_iter(named).join("; ");
    let detail = match report.overfull.first_key_value() {
        Some((section, taken)) => message!("revision.overfull", section, taken, named),
        None => message!("revision.conflicts", report.conflict_count, named),
    };
    let orders = Vec::from_iter(all.clone().filter_map(|it| it.order_id.as_deref()));
    let holds = Vec::from_iter(all.filter_map(|it| it.hold_id.as_deref()));
    let problem = Problem { detail, ..Problem::rejected(Rejection::InventoryInUse) };
    let lists = [("orders", orders), ("holds", holds)].into_iter().filter(|(_, ids)| !ids.is_empty());
    Err(lists.fold(problem, |problem, (name, ids)| problem.with(name, ids.join(","))))
}
