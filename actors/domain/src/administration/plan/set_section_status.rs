//! `SetSectionStatus`: closes, reopens or cancels sections, such as the time slots of one day.
//!
//! A cancellation ends the sections' holds and invalidates their tickets at once. `SweepOrders` then refunds them.

use std::collections::{BTreeMap, BTreeSet};

use onsale_core::change::{Change, Fact};
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::event::sections::SectionStatus;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn set_section_status(
        &mut self,
        sections: &[u16],
        status: SectionStatus,
        keeps_passes: bool,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let changed = self.check_section_status(sections, status, keeps_passes)?;

        self.checks_passed = true;
        let statuses = &mut self.plan_mut().statuses;
        statuses.extend(&changed);
        statuses.retain(|_, it| *it != SectionStatus::Open);
        self.index_plan();
        self.index_entry();
        self.emit(changes, Fact::RulesSet);
        if status == SectionStatus::Cancelled {
            self.release_cancelled_holds(changes);
            self.queue_cancelled_orders();
            self.notify_pass_holders(&changed);
        }
        success()
    }

    /// Returns the sections whose status would change. Cancelled and retired ones keep theirs.
    ///
    /// A pass that includes a cancelled section is cancelled too. With `keeps_passes` it is only closed, as long as one
    /// of its days remains.
    pub(crate) fn check_section_status(
        &self,
        sections: &[u16],
        status: SectionStatus,
        keeps_passes: bool,
    ) -> Result<BTreeMap<u16, SectionStatus>, Rejection> {
        use SectionStatus::{Cancelled, Closed, Retired};
        self.after_sale.header.check_not_cancelled()?;
        if status == Retired {
            return Err(Rejection::RulesInvalid);
        }
        let named = BTreeSet::from_iter(sections.iter().copied());
        if let Some(&section) = named.last().filter(|it| usize::from(**it) >= self.venue.sections.len()) {
            return Err(Rejection::UnknownSection { section });
        }
        let mut changed = BTreeMap::from_iter(named.iter().map(|it| (*it, status)));
        if status == Cancelled {
            self.check_no_import()?;
            self.stored_value().check_not_gift_cards()?;
            let remains = |day: &u16| !named.contains(day) && self.section_status(*day) < Cancelled;
            let is_lost = |day: &u16| named.contains(day) && self.section_status(*day) < Cancelled;
            for pass in self.inventory().passes.iter().filter(|it| it.includes.iter().any(is_lost)) {
                let is_kept = keeps_passes && pass.includes.iter().any(remains);
                changed.entry(pass.section).or_insert(if is_kept { Closed } else { Cancelled });
            }
        }
        changed.retain(|section, new| {
            let old = self.section_status(*section);
            old < Cancelled && old != *new
        });
        Ok(changed)
    }
}
