//! The reference model of a plan revision: it copies the state of each place into the new venue.

use onsale_core::outcome::Outcome;
use onsale_core::rejection::Rejection;
use onsale_domain::administration::plan::PlanRevision;

use super::Reference;
use crate::model::seating::{self, Section, State};

fn available(sections: &[Section]) -> u32 {
    let counts = sections.iter().map(|section| match section {
        Section::Seats(seats) => seats.iter().filter(|it| it.state == State::Free).count() as u32,
        Section::General { capacity, held, sold } => capacity - held - sold,
    });
    counts.sum()
}

impl Reference {
    pub(super) fn revise(&mut self, revision: &PlanRevision) -> Result<Outcome, Rejection> {
        if revision.replaces != self.plan_version {
            return Err(Rejection::PlanChanged);
        }
        let mut sections = seating::sections(&revision.venue);
        if self.rules.channels.iter().map(|it| it.floor).sum::<u32>() > available(&sections) {
            return Err(Rejection::RulesInvalid);
        }
        let mut fits = true;
        for pair in self.sections.iter().zip(&mut sections) {
            match pair {
                (Section::Seats(old), Section::Seats(new)) => {
                    old.iter().zip(new).for_each(|(old, new)| new.state = old.state);
                }
                (
                    Section::General { held: was_held, sold: was_sold, .. },
                    Section::General { capacity, held, sold },
                ) => {
                    (*held, *sold) = (*was_held, *was_sold);
                    fits &= *held + *sold <= *capacity;
                }
                _ => return Err(Rejection::RulesInvalid),
            }
        }
        for seat in &revision.retired_seats {
            if let Section::Seats(seats) = &mut sections[usize::from(seat.section)] {
                let state = std::mem::replace(&mut seats[seat.seat as usize].state, State::Blocked);
                fits &= matches!(state, State::Free | State::Blocked);
            }
        }
        if !fits {
            return Err(Rejection::InventoryInUse);
        }
        let usage = self.usage();
        let used = |channel| usage.iter().filter(|it| it.1 == channel).map(|it| it.2).sum::<u32>();
        let promised: u32 = self.rules.channels.iter().map(|it| it.floor.saturating_sub(used(it.channel.0))).sum();
        if available(&sections) < promised && available(&sections) < available(&self.sections) {
            return Err(Rejection::RulesInvalid);
        }
        self.sections = sections;
        self.retired.extend(&revision.retired_seats);
        self.retired.sort();
        self.retired.dedup();
        self.plan_version += 1;
        self.revision += 1;
        Ok(self.done(0, &[]))
    }
}
