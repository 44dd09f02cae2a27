//! `RevisePlan`: replaces the venue during a sale, together with the price list and the policy that refer to it.
//!
//! Holds and orders keep their places and prices. If one of them cannot, nothing changes.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::ids::SeatRef;
use onsale_core::rejection::Rejection;
use onsale_core::seating::{Owner, RevisedSeating};
use onsale_core::venue::{RowPlan, SectionPlan};
use xxhash_rust::xxh3::xxh3_64;

use super::reseating::Party;
use super::{Conflicts, PlanRevision};
use crate::command::service::{CommandResult, success};
use crate::event::sections::SectionStatus;
use crate::sale::Sale;
use crate::sale::parts::Catalogue;

impl Sale {
    /// Returns the orders and holds because of which `RevisePlan` would be refused.
    pub fn check_revision(&self, revision: &PlanRevision) -> Result<Conflicts, Rejection> {
        let (seating, _) = self.prepare_revision(revision)?;
        let mut conflicts = Conflicts {
            sections: seating.sections.into_iter().collect(),
            overfull: seating.overfull.into_iter().collect(),
            ..Conflicts::default()
        };
        for owner in seating.obstacles {
            match owner {
                Owner::Order(number) => conflicts.orders.extend(self.nth_order(number.index())),
                Owner::Hold(id) => conflicts.holds.push(id),
            }
        }
        Ok(conflicts)
    }

    pub(crate) fn revise_plan(&mut self, revision: &PlanRevision, changes: &mut Vec<Change>) -> CommandResult {
        let (seating, parties) = self.prepare_revision(revision)?;
        if !seating.sections.is_empty() {
            return Err(Rejection::InventoryInUse);
        }

        self.checks_passed = true;
        self.install_seating(revision, seating, changes);
        if let Some(new) = &revision.policy {
            let done = self.replace_policy(&new.policy, &new.options);
            assert!(done.is_ok(), "the revision's policy was checked");
        }
        if let Some(new) = &revision.prices {
            let done = self.set_prices(&new.list);
            assert!(done.is_ok(), "the revision's price list was checked");
        }
        self.index_entry();
        if let Some(moves) = &revision.moves {
            self.finish_move(parties, moves, changes);
        }
        success()
    }

    fn prepare_revision(&self, revision: &PlanRevision) -> Result<(RevisedSeating, Vec<Party>), Rejection> {
        self.check_revised_terms(revision)?;
        let retired = self.catalogue().check_revised_venue(revision)?;
        let policy = revision.policy.as_ref().map_or(self.policy(), |it| &it.policy);
        let parties = self.plan_move(revision)?;
        let seating = self.seating.refit(
            &revision.venue,
            &policy.inventory,
            retired,
            &revision.blocked,
            &self.order_book().places_after_move(&parties),
        )?;
        Ok((seating, parties))
    }

    /// Checks that the revision is based on the current state, and that the prices and the policy will be accepted.
    fn check_revised_terms(&self, revision: &PlanRevision) -> Result<(), Rejection> {
        self.after_sale.header.check_not_cancelled()?;
        self.check_no_import()?;
        let (prices, policy) = (revision.prices.as_ref(), revision.policy.as_ref());
        let (version, current) = self.price_list().unzip();
        if revision.replaces != self.plan_version()
            || prices.is_some_and(|it| it.replaces != version.unwrap_or(0))
            || policy.is_some_and(|it| it.replaces != self.policy_fingerprint())
        {
            return Err(Rejection::PlanChanged);
        }
        if let Some(list) = prices.map(|it| &it.list).or(current.as_ref()) {
            self.check_price_list(list, &revision.venue)?;
        }
        match policy {
            Some(new) if !new.options.is_valid() => Err(Rejection::RulesInvalid),
            Some(new) => self.check_policy(&new.policy),
            None => Ok(()),
        }
    }

    fn install_seating(&mut self, revision: &PlanRevision, seating: RevisedSeating, changes: &mut Vec<Change>) {
        let (retired, changed) = (seating.retired().to_vec(), self.seating.changed_owners(&seating));
        let (mut categories, places_before) = (self.catalogue().categories_in_use(), self.seating.seats_total());
        self.seating.install(seating);
        self.venue = Arc::new(revision.venue.clone());
        categories.retain(|place, category| self.catalogue().category(*place) != *category);
        let (now_ms, places) = (self.now_ms, self.seating.seats_total().max(places_before));
        let version = revision.replaces.saturating_add(1);
        let plan = self.plan_mut();
        plan.revisions.push(xxh3_64(&revision.layout));
        plan.retired = retired;
        plan.layout = Arc::clone(&revision.layout);
        plan.places_max = plan.places_max.max(places);
        plan.statuses.extend(revision.retired_sections.iter().map(|it| (*it, SectionStatus::Retired)));
        for (place, category) in categories {
            Arc::make_mut(&mut plan.former_categories).entry((place, now_ms)).or_insert(category);
        }
        self.index_plan();
        self.emit(changes, Fact::PlanRevised { version });
        for (owner, seats) in changed {
            match owner {
                Owner::Order(number) => {
                    if let Some(order) = self.nth_order(number.index()) {
                        self.mark_order_changed(order);
                        self.emit(changes, Fact::OrderShrunk { order, seats });
                    }
                }
                Owner::Hold(hold) => {
                    let deadline_ms = self.hold(hold).map_or(0, |it| it.deadline_ms);
                    self.emit(changes, Fact::HoldChanged { hold, seats, deadline_ms });
                }
            }
        }
    }
}

impl Catalogue<'_> {
    /// Checks that no index is lost or reused, and returns the seats to retire.
    fn check_revised_venue(self, revision: &PlanRevision) -> Result<Vec<SeatRef>, Rejection> {
        use SectionPlan::{General, Seated};
        let (old, new) = (&self.venue.sections, &revision.venue.sections);
        let seats = |rows: &[RowPlan]| rows.iter().map(|row| row.seats.len()).sum::<usize>();
        let is_kept = |pair: (&SectionPlan, &SectionPlan)| match pair {
            (Seated { rows: old, .. }, Seated { rows, .. }) => seats(old) <= seats(rows),
            (General { .. }, General { .. }) => true,
            _ => false,
        };
        if new.len() < old.len() || !old.iter().zip(new).all(is_kept) {
            return Err(Rejection::RulesInvalid);
        }
        let mut sections = revision.retired_sections.clone();
        sections.extend(self.plan.sections(SectionStatus::Retired));
        sections.sort_unstable();
        sections.dedup();
        let mut retired = revision.retired_seats.clone();
        for section in sections {
            match new.get(usize::from(section)) {
                Some(Seated { rows, .. }) => {
                    retired.extend((0..seats(rows) as u32).map(|seat| SeatRef { section, seat }))
                }
                Some(General { capacity: 0, .. }) => {}
                Some(General { .. }) => return Err(Rejection::RulesInvalid),
                None => return Err(Rejection::UnknownSection { section }),
            }
        }
        Ok(retired)
    }

    fn categories_in_use(self) -> BTreeMap<SeatRef, u16> {
        let taken = self.seating.owners().filter(|(.., state)| *state != SeatState::Free);
        taken
            .flat_map(|(_, places, _)| self.seats().places_of(places))
            .map(|place| (place, self.category(place)))
            .collect()
    }
}
