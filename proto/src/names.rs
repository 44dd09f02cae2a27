//! Builds the names of sections from their parts.

use crate::channel::v1::{Leg, NamedSeats, Section};

impl Leg {
    /// Returns the name of the leg's section, such as `Coach 1 (Ulm – Paris)`.
    pub fn name(&self) -> String {
        format!("{} ({} – {})", self.vehicle, self.from_stop, self.to_stop)
    }
}

impl NamedSeats {
    /// Names a section without any of its seats.
    pub fn of_section(section: &Section) -> NamedSeats {
        NamedSeats {
            section: section.name.clone(),
            slot: section.slot.clone(),
            leg: section.leg.clone(),
            ..NamedSeats::default()
        }
    }

    /// Turns the name of a trip's first leg into that of the whole trip, whose last leg is `last`.
    pub fn extend_to(&mut self, last: &NamedSeats) {
        if self.section == last.section {
            return;
        }
        match self.leg.as_mut().zip(last.leg.as_ref()) {
            Some((leg, last_leg)) => {
                leg.to_stop.clone_from(&last_leg.to_stop);
                self.section = leg.name();
            }
            None => {
                self.section = format!("{} … {}", self.section, last.section);
                self.leg = None;
            }
        }
    }
}
